//! The system properties that `zkServer.sh` passes to Java, from the environment and the scripts beside `zoo.cfg`.

use std::collections::BTreeMap;
use std::path::Path;

use super::draft::{Draft, Entry};
use super::latin1;
use super::shell::{Shell, UNKNOWN};

/// The scripts and the variables, in the order in which ZooKeeper applies them.
pub(super) const SCRIPTS: [&str; 2] = ["zookeeper-env.sh", "java.env"];
const VARIABLES: [&str; 2] = ["SERVER_JVMFLAGS", "JVMFLAGS"];
/// How the properties begin that concern ZooKeeper without having its prefix.
const UNPREFIXED: [&str; 7] = [
    "jute.",
    "readonlymode.",
    "znode.",
    "java.security.auth.login.config",
    "java.security.krb5.",
    "sun.security.jgss.",
    "com.sun.net.ssl.checkRevocation",
];
/// How the keys begin that ZooKeeper reads from its file only. As properties they must not open or permit anything.
const FILE_ONLY: [&str; 15] = [
    "dataDir",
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
pub(super) fn add_properties(draft: &mut Draft, zoo_cfg: &Path) -> anyhow::Result<()> {
    let shell = follow_scripts(draft, zoo_cfg)?;
    let mut properties = BTreeMap::new();
    for name in VARIABLES {
        let origin = shell.origins.get(name).map_or(name, String::as_str);
        let flags = shell.values.get(name).map_or("", String::as_str);
        if draft.is_ignored(name) {
            continue;
        }
        for flag in flags.split_whitespace() {
            let property = flag.strip_prefix("-D");
            let (key, value) = property.map_or(("", ""), |property| {
                property.split_once('=').unwrap_or((property, ""))
            });
            if flag.starts_with([UNKNOWN, '@']) || key.contains(UNKNOWN) {
                let why = "has flags that only a shell or Java can expand: use literal values";
                draft.refuse(&Entry::new(name, "", origin), why);
            } else {
                properties.insert(key, (value, origin));
            }
        }
    }
    for (name, (value, origin)) in properties {
        let begins = |key: &str, starts: &[&str]| starts.iter().any(|start| key.starts_with(start));
        let key = match name.strip_prefix("zookeeper.") {
            Some(key) => key,
            None if begins(name, &UNPREFIXED) => name,
            None => continue,
        };
        let entry = Entry::new(key, value, origin);
        if begins(key, &FILE_ONLY) {
            draft.note(
                &entry,
                "has no effect: ZooKeeper reads it from zoo.cfg only",
            );
        } else if key != name && draft.has(key) {
            draft.note(&entry, "has no effect: zoo.cfg overrides it");
        } else if value.contains(UNKNOWN) && !draft.is_ignored(key) {
            draft.refuse(&entry, "is computed by the shell: use a literal value");
        } else {
            draft.add(entry);
        }
    }
    Ok(())
}

fn follow_scripts(draft: &mut Draft, zoo_cfg: &Path) -> anyhow::Result<Shell> {
    let mut shell = Shell {
        values: draft.around.variables.clone(),
        origins: BTreeMap::new(),
    };
    let folder = zoo_cfg.with_file_name(".").display().to_string();
    shell.values.entry("ZOOCFGDIR".into()).or_insert(folder);
    for name in SCRIPTS {
        if draft.is_ignored(name) {
            continue;
        }
        let path = match draft.variable("ZOOCFGDIR") {
            Some(folder) => Path::new(folder).join(name),
            None => zoo_cfg.with_file_name(name),
        };
        let Some(script) = latin1::read_if_present(&path)? else {
            continue;
        };
        let file = path.display().to_string();
        if let Err(line) = shell.follow(&script, &file) {
            draft.refuse(
                &Entry::new(name, "", &format!("{file}:{line}")),
                "runs other code, which may set JVM flags: assign them here or in SERVER_JVMFLAGS",
            );
        }
    }
    Ok(shell)
}
