//! The system properties among Java's flags that concern ZooKeeper.

use std::collections::BTreeMap;

use super::draft::{Draft, Entry};
use super::shell::UNKNOWN;

/// The prefixes of the properties that concern ZooKeeper although they lack its own prefix.
const UNPREFIXED: [&str; 8] = [
    "java.net.preferIPv4Stack",
    "jute.",
    "readonlymode.",
    "znode.",
    "java.security.auth.login.config",
    "java.security.krb5.",
    "sun.security.jgss.",
    "com.sun.net.ssl.checkRevocation",
];
/// The prefixes of the keys that ZooKeeper reads from its file only. As properties they must not
/// open or permit anything.
const FILE_ONLY: [&str; 16] = [
    "dataDir",
    "dataLogDir",
    "dynamicConfigFile",
    "clientPort",
    "secureClientPort",
    "server.",
    "tickTime",
    "maxClientCnxns",
    "minSessionTimeout",
    "maxSessionTimeout",
    "quorumListenOnAllIPs",
    "quorum.auth.",
    "standaloneEnabled",
    "reconfigEnabled",
    "sslQuorum",
    "portUnification",
];

/// Adds the properties. As in ZooKeeper, a key of the file wins over `-Dzookeeper.KEY`.
pub(super) fn add_properties(draft: &mut Draft, flags: &[Entry]) {
    let mut properties = BTreeMap::new();
    for flag in flags {
        let property = flag.value.strip_prefix("-D").unwrap_or_default();
        let (key, value) = property.split_once('=').unwrap_or((property, ""));
        if flag.value.starts_with([UNKNOWN, '@']) || key.contains(UNKNOWN) {
            draft.refuse(
                flag,
                "has flags that only a shell or Java can expand: use literal values in a \
                 plain assignment, outside any condition",
            );
        } else if flag.value.starts_with("-XX:VMOptionsFile") {
            draft.refuse_unless_inherited(
                flag,
                "names a file of flags, which is not read: list them instead",
            );
        } else {
            properties.insert(key, (value, &flag.origin));
        }
    }
    let begins = |key: &str, starts: &[&str]| starts.iter().any(|start| key.starts_with(start));
    // ZooKeeper prefixes the keys of its file, so these never reach the code that reads them.
    for entry in draft.take_all(|key| begins(key, &UNPREFIXED) && !properties.contains_key(key)) {
        if entry.key.starts_with("java.security.") {
            draft.refuse_unless_inherited(
                &entry,
                "is ignored by ZooKeeper in this file: move it to SERVER_JVMFLAGS, or ignore it",
            );
        } else {
            draft.differs(format_args!(
                "{} takes effect, although ZooKeeper ignores it in zoo.cfg",
                entry.key
            ));
        }
        draft.add(entry);
    }
    for (name, (value, origin)) in properties {
        let key = match name.strip_prefix("zookeeper.") {
            Some(key) => key,
            None if begins(name, &UNPREFIXED) => name,
            None => continue,
        };
        let entry = Entry::new(key, value, origin);
        if begins(key, &FILE_ONLY) {
            draft.unused(&entry, "ZooKeeper reads it from zoo.cfg only");
        } else if key != name && draft.has(key) {
            draft.unused(&entry, "zoo.cfg overrides it");
        } else if value.contains(UNKNOWN) && !draft.is_ignored(key) {
            draft.refuse(
                &entry,
                "is computed by the shell, or needs a variable of zkServer.sh such as ZOOBINDIR: \
             use a literal value",
            );
        } else {
            draft.add(entry);
        }
    }
}
