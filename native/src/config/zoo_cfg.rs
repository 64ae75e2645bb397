//! The file with which a ZooKeeper server is started, and the variables of its container image, as settings of this server.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, anyhow, bail};

use super::properties;
use crate::text_file;

/// What a `zoo.cfg` says.
#[derive(Default, Debug)]
pub(crate) struct ZooCfg {
    /// Values by the names of this server's settings.
    pub(super) settings: BTreeMap<&'static str, Vec<String>>,
    /// What has no meaning here, each with the reason.
    pub(crate) notes: Vec<String>,
    /// The servers by their numbers.
    servers: BTreeMap<u64, ZooServer>,
    data: String,
}

/// A value of the form `server.N=HOST:PORT:PORT`, with an optional role and an optional address for clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ZooServer {
    /// HOST:PORT at which the leader takes the others.
    pub(crate) quorum: String,
    /// HOST:PORT for clients.
    pub(crate) clients: String,
    pub(crate) is_observer: bool,
}

/// Settings that keep their value, and their names here.
const SAME: [(&str, &str); 8] = [
    ("minSessionTimeout", "session-min-ms"),
    ("maxSessionTimeout", "session-max-ms"),
    ("4lw.commands.whitelist", "four-letter-words"),
    ("jute.maxbuffer", "request-bytes"),
    ("ssl.clientAuth", "tls-client-auth"),
    ("enforce.auth.schemes", "enforce-auth"),
    ("DigestAuthenticationProvider.superDigest", "super-digest"),
    ("X509AuthenticationProvider.superUser", "admin-cert"),
];
/// Keys that have no meaning here, and why. A star stands for any ending.
const WITHOUT_MEANING: [(&[&str], &str); 10] = [
    (
        &[
            "initLimit",
            "syncLimit",
            "connectToLearnerMasterLimit",
            "electionAlg",
            "cnxTimeout",
            "quorumListenOnAllIPs",
        ],
        "elections have settings of their own, such as --election-min-ms",
    ),
    (
        &["autopurge.*"],
        "old snapshots and logs are deleted by themselves",
    ),
    (
        &[
            "snapCount",
            "preAllocSize",
            "txnLogSizeLimitInKb",
            "snapSizeLimitInKb",
            "snapshot.*",
            "commitLogCount",
            "dataLogDir",
        ],
        "log and snapshots lie together, and --compact-bytes says when a snapshot is taken",
    ),
    (
        &["admin.*"],
        "the commands of the AdminServer are at the address of --listen",
    ),
    (
        &["metricsProvider.*"],
        "the metrics are at /metrics of the address of --listen",
    ),
    (
        &["forceSync", "fsync.*"],
        "every write is on the disks of a majority before it is acknowledged",
    ),
    (
        &[
            "standaloneEnabled",
            "localSessions*",
            "syncEnabled",
            "extendedTypesEnabled",
            "clientPortListenBacklog",
        ],
        "the server does it by itself",
    ),
    (
        &[
            "portUnification",
            "sslQuorumReloadCertFiles",
            "client.portUnification",
            "ssl.quorum.hostnameVerification",
        ],
        "certificates are read again by themselves, and --allow-plain says which programs need none",
    ),
    (
        &["authProvider.*"],
        "the schemes ip, digest, sasl and x509 are always there",
    ),
    (&["ssl.*"], "TLS 1.2 and 1.3 come with safe ciphers"),
];
/// Keys without which the service would be another one, and what to do.
const REFUSED: [(&[&str], &str); 5] = [
    (
        &["group*", "weight*", "oraclePath"],
        "a majority of all voters decides here, with one vote each: remove it",
    ),
    (
        &["skipACL"],
        "access control lists always count here: remove it, and name a user for --super-digest if one must pass them",
    ),
    (
        &["quorum.auth.*"],
        "members recognise each other by --member-secret or --member-ca: remove it, and set one of them",
    ),
    (
        &["ssl.crl", "ssl.ocsp", "ssl.quorum.crl", "ssl.quorum.ocsp"],
        "revoked certificates are not recognised here: remove it if authorities end them by short lives",
    ),
    (
        &["multiAddress.*"],
        "a member has one address here: remove it",
    ),
];
/// Variables of ZooKeeper's container image, which makes a file of them.
const OF_IMAGE: [(&str, &str); 9] = [
    ("ZOO_DATA_DIR", "dataDir"),
    ("ZOO_TICK_TIME", "tickTime"),
    ("ZOO_INIT_LIMIT", "initLimit"),
    ("ZOO_SYNC_LIMIT", "syncLimit"),
    ("ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns"),
    ("ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval"),
    ("ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount"),
    ("ZOO_STANDALONE_ENABLED", "standaloneEnabled"),
    ("ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist"),
];

impl ZooCfg {
    /// Reads the file, or without it the variables.
    ///
    /// # Errors
    /// If there is neither, and for what would make another service of it. All mistakes are named together.
    pub(crate) fn read(
        path: &Path,
        variable: impl Fn(&str) -> Option<String>,
    ) -> anyhow::Result<Self> {
        let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
        let image = OF_IMAGE.iter().any(|(name, _)| variable(name).is_some());
        let values = match text_file::read(path) {
            Ok(text) => properties::parse(&text),
            Err(_) if image || variable("ZOO_SERVERS").is_some() => of_variables(&variable),
            Err(error) => {
                return Err(error).with_context(|| format!("{} cannot be read", path.display()));
            }
        };
        Self::of(values, variable("ZOO_MY_ID"))
            .with_context(|| format!("{} cannot be taken over", path.display()))
    }

    /// The servers that the file names.
    ///
    /// # Errors
    /// If it cannot be read, or names servers in another form.
    pub(crate) fn servers(path: &Path) -> anyhow::Result<BTreeMap<u64, ZooServer>> {
        let unreadable = || format!("{} cannot be read", path.display());
        let mut values = properties::parse(&text_file::read(path).with_context(unreadable)?);
        add_dynamic(&mut values)?;
        let clients = ["clientPort", "secureClientPort"].map(|key| values.remove(key));
        let clients = clients.into_iter().flatten().next().unwrap_or_default();
        let (mut cfg, mut wrong) = (Self::default(), Vec::new());
        cfg.add_servers(&mut values, &clients, &mut wrong);
        if !wrong.is_empty() {
            return Err(anyhow!(wrong.join("; "))).with_context(unreadable);
        }
        Ok(cfg.servers)
    }

    fn of(mut values: BTreeMap<String, String>, own: Option<String>) -> anyhow::Result<Self> {
        add_dynamic(&mut values)?;
        let mut cfg = Self::default();
        let mut wrong = Vec::new();
        cfg.data = values.remove("dataDir").unwrap_or_default();
        if cfg.data.is_empty() {
            wrong.push("dataDir is missing".to_owned());
        }
        let port = values.remove("clientPort");
        let secure = values.remove("secureClientPort");
        let clients = port.as_ref().or(secure.as_ref());
        let clients = clients.map_or("2181", |port| port).to_owned();
        let host = ["clientPortAddress", "secureClientPortAddress"].map(|key| values.remove(key));
        let host = host.into_iter().flatten().next();
        cfg.add_servers(&mut values, &clients, &mut wrong);
        cfg.add_own(own, &mut wrong);
        if !cfg.settings.contains_key("zk-listen") {
            let host = host.unwrap_or_else(|| "0.0.0.0".into());
            cfg.set("zk-listen", format!("{host}:{clients}"));
        } else if let Some(host) = host {
            cfg.listen_for_clients_at(&host);
        }
        cfg.add_certificates(&mut values, (port.is_some(), secure), &mut wrong);
        for (key, value) in values {
            cfg.add(&key, value, &mut wrong);
        }
        if !wrong.is_empty() {
            bail!("\n  {}", wrong.join("\n  "));
        }
        Ok(cfg)
    }

    fn set(&mut self, setting: &'static str, value: impl Into<String>) {
        self.settings.insert(setting, vec![value.into()]);
    }

    fn add_servers(
        &mut self,
        values: &mut BTreeMap<String, String>,
        clients: &str,
        wrong: &mut Vec<String>,
    ) {
        let servers: Vec<_> = values
            .extract_if(.., |key, _| key.starts_with("server."))
            .collect();
        for (key, value) in servers {
            let id = key.trim_start_matches("server.").parse();
            match (id, ZooServer::parse(&value, clients)) {
                (Ok(id), Some(server)) => {
                    if server.quorum.starts_with("0.0.0.0:") {
                        wrong.push(format!(
                            "{key}={value}: other members cannot reach 0.0.0.0, so write the name of the machine"
                        ));
                    }
                    self.servers.insert(id, server);
                }
                _ => wrong.push(format!(
                    "{key}={value} is not server.N=HOST:PORT:PORT with a number from 1 to 255"
                )),
            }
        }
    }

    /// Adds what follows from this server's number.
    fn add_own(&mut self, own: Option<String>, wrong: &mut Vec<String>) {
        let data = Path::new(&self.data);
        let file = text_file::read(&data.join("myid")).ok();
        let own = file.map(|text| text.trim().to_owned()).or(own);
        if own.is_none() && 1 < self.servers.len() {
            wrong.push(format!("{}/myid is missing", self.data));
        }
        let own = own.unwrap_or_else(|| "1".into());
        let inner = data.join("otterkeeper").display().to_string();
        self.set("data", inner);
        self.set("id", own.clone());
        let Some(server) = own
            .parse()
            .ok()
            .and_then(|id| self.servers.get(&id))
            .cloned()
        else {
            return;
        };
        self.set("zk-listen", server.clients.clone());
        let port = server.quorum.rsplit(':').next().unwrap_or_default();
        self.set("listen", format!("0.0.0.0:{port}"));
        if server.is_observer {
            self.set("join", "true");
            self.notes.push(format!(
                "server.{own} is an observer: it waits until `otterkeeper cluster add --learner` adds it"
            ));
            return;
        }
        let voters = self
            .servers
            .iter()
            .filter(|(_, server)| !server.is_observer);
        let peers = voters.map(|(id, server)| format!("{id}=ws://{}", server.quorum));
        self.settings.insert("peer", peers.collect());
    }

    /// Takes over the certificates of the port for clients, or those among the members.
    fn add_certificates(
        &mut self,
        values: &mut BTreeMap<String, String>,
        (has_plain_port, secure): (bool, Option<String>),
        wrong: &mut Vec<String>,
    ) {
        let among_members = values
            .remove("sslQuorum")
            .is_some_and(|value| is_true(&value));
        let mut store = |kind: &str| {
            let mut take = |prefix: &str| {
                let (place, form) = (
                    format!("{prefix}{kind}.location"),
                    format!("{prefix}{kind}.type"),
                );
                let password = values.remove(&format!("{prefix}{kind}.password"));
                (values.remove(&place), values.remove(&form), password)
            };
            let (of_clients, of_members) = (take("ssl."), take("ssl.quorum."));
            let (place, form, _) = if of_clients.0.is_some() {
                of_clients
            } else {
                of_members
            };
            let place = place?;
            let is_pem = match form {
                Some(form) => form.eq_ignore_ascii_case("PEM"),
                None => place.to_lowercase().ends_with(".pem"),
            };
            if !is_pem {
                wrong.push(format!("{place} is a store of Java: {}", as_pem(kind)));
            }
            Some(place)
        };
        let (own, trusted) = (store("keyStore"), store("trustStore"));
        if secure.is_none() && !among_members {
            return;
        }
        let Some(own) = own else {
            wrong.push("ssl.keyStore.location is missing, which TLS needs".into());
            return;
        };
        self.set("tls-cert", own.clone());
        self.set("tls-key", own);
        // ZooKeeper asks for certificates unless it is told otherwise.
        self.set("tls-client-auth", "need");
        if let Some(trusted) = trusted {
            if among_members {
                self.set("member-ca", trusted.clone());
            }
            self.set("tls-ca", trusted);
        }
        if has_plain_port {
            self.set("allow-plain", "clients");
            self.set("tls-client-auth", "want");
        }
        if let Some(secure) = secure.filter(|_| has_plain_port) {
            self.notes.push(format!(
                "secureClientPort={secure} is not opened: the port for clients takes TLS too"
            ));
        }
    }

    fn add(&mut self, key: &str, value: String, wrong: &mut Vec<String>) {
        if let Some((_, setting)) = SAME.iter().find(|(old, _)| *old == key) {
            return self.set(setting, value);
        }
        let is_meant = |keys: &&[&str]| {
            keys.iter().any(|known| match known.strip_suffix('*') {
                Some(begin) => key.starts_with(begin),
                None => key == *known,
            })
        };
        if let Some((_, why)) = REFUSED.iter().find(|(keys, _)| is_meant(keys)) {
            let is_off = ["false", "no"]
                .iter()
                .any(|word| value.eq_ignore_ascii_case(word));
            if !is_off {
                wrong.push(format!("{key}={value}: {why}"));
            }
            return;
        }
        match key {
            "tickTime" => {
                let tick: u64 = value.parse().unwrap_or(2_000);
                let mut set = |setting, ms: u64| {
                    let given = self.settings.entry(setting);
                    given.or_insert_with(|| vec![ms.to_string()]);
                };
                set("session-min-ms", tick * 2);
                set("session-max-ms", tick * 20);
            }
            // There, 0 stands for any number.
            "maxClientCnxns" | "maxCnxns" => {
                let setting = match key {
                    "maxCnxns" => "connections",
                    _ => "connections-per-address",
                };
                if value != "0" {
                    self.set(setting, value);
                }
            }
            "reconfigEnabled" => self.set("reconfig", is_true(&value).to_string()),
            "peerType" | "enforce.auth.enabled" => {}
            _ => {
                let known = WITHOUT_MEANING.iter().find(|(keys, _)| is_meant(keys));
                let why = known.map_or("this server does not know it", |(_, why)| why);
                self.notes.push(format!("{key} has no meaning here: {why}"));
            }
        }
    }

    /// Applies `clientPortAddress` to a member whose own line names no host for clients.
    fn listen_for_clients_at(&mut self, host: &str) {
        let own = self
            .settings
            .get("zk-listen")
            .and_then(|values| values.first());
        if let Some(port) = own.and_then(|own| own.strip_prefix("0.0.0.0:")) {
            self.set("zk-listen", format!("{host}:{port}"));
        }
    }
}

impl ZooServer {
    fn parse(text: &str, clients: &str) -> Option<Self> {
        let (servers, own) = match text.split_once(';') {
            Some((servers, own)) => (servers, own.trim()),
            None => (text, clients),
        };
        // A bracketed IPv6 address has colons of its own.
        let (host, rest) = match servers.trim().split_once("]:") {
            Some((host, rest)) => (format!("{host}]"), rest),
            None => {
                let (host, rest) = servers.trim().split_once(':')?;
                (host.to_owned(), rest)
            }
        };
        let mut parts = rest.split(':');
        let port: u16 = parts.next()?.parse().ok()?;
        let is_observer = parts.any(|part| part.eq_ignore_ascii_case("observer"));
        let clients = match own.contains(':') {
            true => own.to_owned(),
            false => format!("0.0.0.0:{own}"),
        };
        Some(Self {
            quorum: format!("{host}:{port}"),
            clients,
            is_observer,
        })
    }
}

/// Adds the file that holds the servers apart from the rest.
fn add_dynamic(values: &mut BTreeMap<String, String>) -> anyhow::Result<()> {
    if let Some(file) = values.remove("dynamicConfigFile") {
        let text = text_file::read(Path::new(&file));
        let text = text.with_context(|| format!("{file} cannot be read"))?;
        values.extend(properties::parse(&text));
        values.remove("version");
    }
    Ok(())
}

/// The values that ZooKeeper's container image makes of its variables.
fn of_variables(variable: &impl Fn(&str) -> Option<String>) -> BTreeMap<String, String> {
    let named = OF_IMAGE.iter();
    let named = named.filter_map(|(name, key)| Some(((*key).to_owned(), variable(name)?)));
    let mut values: BTreeMap<_, _> = named.collect();
    values
        .entry("dataDir".into())
        .or_insert_with(|| "/data".into());
    for list in ["ZOO_SERVERS", "ZOO_CFG_EXTRA"] {
        let list = variable(list).unwrap_or_default();
        let pairs = list
            .split_whitespace()
            .filter_map(|pair| pair.split_once('='));
        values.extend(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())));
    }
    values
}

fn is_true(value: &str) -> bool {
    ["true", "yes"]
        .iter()
        .any(|word| value.eq_ignore_ascii_case(word))
}

/// How to turn a store of Java into PEM.
fn as_pem(kind: &str) -> &'static str {
    match kind {
        "keyStore" => {
            "convert it with `keytool -importkeystore -srckeystore STORE -destkeystore own.p12 -deststoretype PKCS12` and \
             `openssl pkcs12 -in own.p12 -nodes -out own.pem`, and name own.pem"
        }
        _ => {
            "convert it with `keytool -list -rfc -keystore STORE > trusted.pem`, and name trusted.pem"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> anyhow::Result<ZooCfg> {
        ZooCfg::of(properties::parse(text), Some("2".into()))
    }

    #[test]
    fn a_member_of_three_keeps_its_addresses_and_limits() {
        let cfg = read(
            "tickTime=3000\ndataDir=/none\nclientPort=2182\nmaxClientCnxns=0\nautopurge.purgeInterval=1\n\
             4lw.commands.whitelist=*\nserver.1=a:2888:3888\nserver.2=[::1]:2889:3889:participant;2183\n\
             server.3=c:2888:3888:OBSERVER\nmaxSessionTimeout=90000\nzookeeper.nonsense=1\nskipACL=no",
        )
        .unwrap();
        let expected = [
            ("data", &["/none/otterkeeper"][..]),
            ("four-letter-words", &["*"]),
            ("id", &["2"]),
            ("listen", &["0.0.0.0:2889"]),
            ("peer", &["1=ws://a:2888", "2=ws://[::1]:2889"]),
            ("session-max-ms", &["90000"]),
            ("session-min-ms", &["6000"]),
            ("zk-listen", &["0.0.0.0:2183"]),
        ];
        let found: Vec<_> = cfg
            .settings
            .iter()
            .map(|(key, values)| (*key, values.clone()))
            .collect();
        let expected = expected.map(|(key, values)| {
            (
                key,
                values
                    .iter()
                    .map(|&text| text.to_owned())
                    .collect::<Vec<_>>(),
            )
        });
        assert_eq!(found, expected);
        assert_eq!(cfg.notes.len(), 2, "{:?}", cfg.notes);
        assert_eq!(cfg.servers[&1].clients, "0.0.0.0:2182");
    }

    #[test]
    fn a_member_listens_for_clients_only_where_zookeeper_would() {
        let listens = |own: &str| {
            let text = format!(
                "dataDir=/none\nclientPort=2182\nclientPortAddress=127.0.0.1\nserver.1=a:1:2\nserver.2=b:1:2{own}"
            );
            read(&text).unwrap().settings["zk-listen"].concat()
        };
        assert_eq!(listens(""), "127.0.0.1:2182");
        assert_eq!(listens(";2182"), "127.0.0.1:2182");
        assert_eq!(listens(";10.0.0.2:2182"), "10.0.0.2:2182");
    }

    #[test]
    fn what_would_make_another_service_is_refused() {
        let error = read(
            "clientPort=2181\nskipACL=yes\ngroup.1=1:2\nserver.1=0.0.0.0:2888:3888\nserver.x=a\n\
             secureClientPort=2281\nssl.keyStore.location=/a/b.jks",
        );
        let error = format!("{:#}", error.unwrap_err());
        for part in [
            "dataDir is missing",
            "skipACL=yes",
            "group.1",
            "cannot reach 0.0.0.0",
            "server.x=a",
            "keytool",
        ] {
            assert!(error.contains(part), "{part}: {error}");
        }
    }

    #[test]
    fn the_variables_of_the_container_image_count_without_a_file() {
        let variable = |name: &str| {
            let value = match name {
                "ZOO_MY_ID" => "2",
                "ZOO_SERVERS" => "server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181",
                "ZOO_CFG_EXTRA" => "reconfigEnabled=true",
                _ => return None,
            };
            Some(value.to_owned())
        };
        let cfg = ZooCfg::read(Path::new("/none/zoo.cfg"), variable).unwrap();
        assert_eq!(cfg.settings["id"], ["2"]);
        assert_eq!(cfg.settings["peer"].len(), 2);
        assert_eq!(cfg.settings["reconfig"], ["true"]);
        assert!(ZooCfg::read(Path::new("/none/zoo.cfg"), |_| None).is_err());
    }
}
