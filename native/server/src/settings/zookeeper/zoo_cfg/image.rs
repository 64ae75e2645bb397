//! The variables from which the official and the Bitnami container image of ZooKeeper write their
//! `zoo.cfg`.

use std::collections::BTreeMap;
use std::path::Path;

use super::draft::{Draft, Entry};
use super::{jaas, latin1};

/// Variables of the official image and their keys. Bitnami's has some of them too.
const OFFICIAL: [(&str, &str); 11] = [
    ("ZOO_DATA_DIR", "dataDir"),
    ("ZOO_DATA_LOG_DIR", "dataLogDir"),
    ("ZOO_TICK_TIME", "tickTime"),
    ("ZOO_INIT_LIMIT", "initLimit"),
    ("ZOO_SYNC_LIMIT", "syncLimit"),
    ("ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns"),
    ("ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval"),
    ("ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount"),
    ("ZOO_STANDALONE_ENABLED", "standaloneEnabled"),
    ("ZOO_ADMINSERVER_ENABLED", "admin.enableServer"),
    ("ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist"),
];
/// Variables that only Bitnami's image has, and their keys.
const BITNAMI: [(&str, &str); 22] = [
    ("ZOO_PORT_NUMBER", "clientPort"),
    ("ZOO_ENABLE_ADMIN_SERVER", "admin.enableServer"),
    ("ZOO_ADMIN_SERVER_PORT_NUMBER", "admin.serverPort"),
    ("ZOO_PEER_TYPE", "peerType"),
    ("ZOO_MAX_CNXNS", "maxCnxns"),
    ("ZOO_AUTOPURGE_INTERVAL", "autopurge.purgeInterval"),
    ("ZOO_AUTOPURGE_RETAIN_COUNT", "autopurge.snapRetainCount"),
    ("ZOO_RECONFIG_ENABLED", "reconfigEnabled"),
    ("ZOO_LISTEN_ALLIPS_ENABLED", "quorumListenOnAllIPs"),
    ("ZOO_MAX_SESSION_TIMEOUT", "maxSessionTimeout"),
    ("ZOO_PRE_ALLOC_SIZE", "preAllocSize"),
    ("ZOO_SNAPCOUNT", "snapCount"),
    ("ZOO_FIPS_MODE", "fips-mode"),
    ("ZOO_ENABLE_PROMETHEUS_METRICS", "metricsProvider.className"),
    (
        "ZOO_PROMETHEUS_METRICS_PORT_NUMBER",
        "metricsProvider.httpPort",
    ),
    ("ZOO_ENABLE_QUORUM_AUTH", "quorum.auth.enableSasl"),
    ("ZOO_TLS_QUORUM_ENABLE", "sslQuorum"),
    ("ZOO_TLS_CLIENT_AUTH", "ssl.clientAuth"),
    ("ZOO_TLS_QUORUM_CLIENT_AUTH", "ssl.quorum.clientAuth"),
    // The rest need more than renaming.
    ("ZOO_TLS_CLIENT_ENABLE", "ZOO_TLS_CLIENT_ENABLE"),
    ("ZOO_TLS_PORT_NUMBER", "ZOO_TLS_PORT_NUMBER"),
    ("ZOO_ENABLE_AUTH", "ZOO_ENABLE_AUTH"),
];
/// Variables that hold this server's ID if there is no `myid`.
pub(super) const OWN_ID: [&str; 2] = ["ZOO_MY_ID", "ZOO_SERVER_ID"];

/// Where the two images keep data.
const VOLUMES: [&str; 3] = ["/data", "/datalog", "/bitnami/zookeeper/data"];

type Variables = BTreeMap<String, Entry>;

/// Whether the environment is meant for one of the images.
pub(super) fn is_configured(draft: &Draft) -> bool {
    let names = OFFICIAL.iter().chain(&BITNAMI).map(|(name, _)| *name);
    let mut names = names.chain(OWN_ID).chain(["ZOO_SERVERS", "ZOO_CFG_EXTRA"]);
    names.any(|name| draft.variable(name).is_some())
}

/// Adds the keys that the image would write. A variable that neither image has is treated as an
/// unknown key.
pub(super) fn add_variables(draft: &mut Draft) -> anyhow::Result<()> {
    let mut variables = read_variables(draft)?;
    let servers = variables.remove("ZOO_SERVERS");
    let is_bitnami = match &servers {
        Some(servers) => !servers.value.contains('='),
        None => {
            let has = |name: &str| variables.contains_key(name);
            has("ZOO_SERVER_ID")
                || draft.variable("ALLOW_ANONYMOUS_LOGIN").is_some()
                || BITNAMI.iter().any(|(name, _)| has(name))
        }
    };
    draft.predecessor.elsewhere.extend(VOLUMES.map(Into::into));
    // The official image sets this itself, so it vanishes with that image.
    if !is_bitnami
        && !variables.contains_key("ZOO_DATA_LOG_DIR")
        && Path::new("/datalog/version-2").exists()
    {
        let logs = Entry::new("dataLogDir", "/datalog", "the image's default");
        if draft.predecessor.is_inherited {
            draft.note(
                &logs,
                "was not read by 0.1.2, so the writes in /datalog may be missing",
            );
        } else {
            draft.add(logs);
        }
    }
    let mut preset = |key, value| draft.add(Entry::new(key, value, "the image's default"));
    preset("tickTime", "2000");
    if is_bitnami {
        preset("dataDir", "/bitnami/zookeeper/data");
        preset("4lw.commands.whitelist", "srvr,mntr");
        preset("maxSessionTimeout", "40000");
    } else {
        preset("dataDir", "/data")
    }
    if is_bitnami || servers.is_none() {
        preset("clientPort", "2181");
    }
    if !is_bitnami {
        rename(draft, variables.remove("ZOO_PORT"), "clientPort");
    }
    for (name, key) in OFFICIAL.iter().chain(&BITNAMI) {
        if name != key {
            rename(draft, variables.remove(*name), key);
        }
    }
    match servers {
        Some(servers) if is_bitnami => add_bitnami_servers(draft, &servers),
        servers => add_pairs(draft, servers),
    }
    add_pairs(draft, variables.remove("ZOO_CFG_EXTRA"));
    add_tls(draft, &mut variables);
    add_users(draft, &mut variables);
    for (name, entry) in variables {
        // The images log in with these; the server has no use for them.
        let is_login = name.starts_with("ZOO_CLIENT_") || name.starts_with("ZOO_QUORUM_");
        match name.strip_prefix("ZOO_CFG_") {
            Some(key) => rename(draft, Some(entry), &key.replace('_', ".")),
            None if is_login || OWN_ID.contains(&&*name) => {}
            None => draft.add(entry),
        }
    }
    Ok(())
}

/// The `ZOO_*` variables. Bitnami's `NAME_FILE` names a file with the value of `NAME`.
fn read_variables(draft: &Draft) -> anyhow::Result<Variables> {
    let mut variables = Variables::new();
    for (name, value) in &draft.around.variables {
        // Kubernetes makes such variables for a service whose name begins with `zoo`.
        let is_service =
            name.contains("_SERVICE_") || name.contains("_TCP") || value.starts_with("tcp://");
        if !name.starts_with("ZOO_") || value.is_empty() || is_service {
            continue;
        }
        let entry = match name.strip_suffix("_FILE") {
            Some(of) if !of.ends_with("STORE") && of != "ZOO_CONF" && of != "ZOO_LOG" => {
                Entry::new(of, latin1::read(Path::new(value))?.trim(), name)
            }
            _ => Entry::new(name, value, name),
        };
        variables.insert(entry.key.clone(), entry);
    }
    Ok(variables)
}

fn rename(draft: &mut Draft, variable: Option<Entry>, key: &str) {
    if let Some(variable) = variable {
        draft.add(Entry::new(key, variable.value.trim(), &variable.origin));
    }
}

/// Adds `KEY=VALUE` words.
fn add_pairs(draft: &mut Draft, list: Option<Entry>) {
    let Some(list) = list else { return };
    for word in list.value.split_whitespace() {
        match word.split_once('=') {
            Some((key, value)) => draft.add(Entry::new(key, value, &list.origin)),
            None if draft.is_ignored(&list.key) => {}
            None => draft.refuse(&list, "has an item that is not KEY=VALUE"),
        }
    }
}

/// Adds `HOST:PORT:PORT` items, which are numbered by position unless they end with `::ID`.
fn add_bitnami_servers(draft: &mut Draft, list: &Entry) {
    for (position, item) in (1_u32..).zip(items(&list.value)) {
        let numbered = item.rsplit_once("::");
        let numbered = numbered.and_then(|(line, id)| Some((line, id.parse().ok()?)));
        let (line, id) = numbered.unwrap_or((item, position));
        let key = format!("server.{id}");
        if draft.has(&key) {
            draft.refuse(list, format_args!("lists server {id} twice"));
        }
        draft.add(Entry::new(&key, line, &list.origin));
    }
}

fn add_tls(draft: &mut Draft, variables: &mut Variables) {
    let port = variables.remove("ZOO_TLS_PORT_NUMBER");
    if let Some(switch) = take_unless_off(variables, "ZOO_TLS_CLIENT_ENABLE") {
        let port = port.unwrap_or_else(|| Entry::new("", "3181", &switch.origin));
        rename(draft, Some(port), "secureClientPort");
    }
    for (side, prefix) in [("CLIENT", "ssl"), ("QUORUM", "ssl.quorum")] {
        for store in ["keyStore", "trustStore"] {
            for (end, part) in [
                ("FILE", "location"),
                ("TYPE", "type"),
                ("PASSWORD", "password"),
            ] {
                let name = format!("ZOO_TLS_{side}_{}_{end}", store.to_uppercase());
                let key = format!("{prefix}.{store}.{part}");
                rename(draft, variables.remove(&name), &key);
            }
        }
    }
}

fn add_users(draft: &mut Draft, variables: &mut Variables) {
    let users = variables.remove("ZOO_SERVER_USERS");
    let passwords = variables.remove("ZOO_SERVER_PASSWORDS");
    let (Some(switch), Some(users)) = (take_unless_off(variables, "ZOO_ENABLE_AUTH"), users) else {
        return;
    };
    let passwords = passwords.map(|entry| entry.value).unwrap_or_default();
    if items(&users.value).count() != items(&passwords).count() {
        draft.refuse(
            &users,
            "needs one password per user in ZOO_SERVER_PASSWORDS",
        );
    }
    for (name, password) in items(&users.value).zip(items(&passwords)) {
        jaas::add_user(draft, &users, name, password);
    }
    // The image also changes an ACL, which the table of keys explains.
    draft.add(switch);
}

/// A misspelt value counts as on, so that it cannot turn a protection off.
fn take_unless_off(variables: &mut Variables, name: &str) -> Option<Entry> {
    let switch = variables.remove(name)?;
    (switch.truth() != Some(false)).then_some(switch)
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ';', ' ']).filter(|item| !item.is_empty())
}
