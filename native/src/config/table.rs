//! The settings of a server, one entry each. Flags, TOML keys, environment variables, checks, `--help` and
//! the documentation all come from this table.

use core::fmt::Write as _;
use core::ops::RangeInclusive;
use core::time::Duration;

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::MAX_REQUEST_BYTES;
use otterkeeper_core::raft::configuration::named_with_election_port;

use super::setup::Setup;
use crate::address::{host_port, host_port_of, is_any};
use crate::security::{ClientCertificates, Part, PortTls, Secret};
use crate::zk::four_letter_words;

/// One setting of a server.
pub struct Setting {
    /// Name of the flag, without its dashes, and of the key in the TOML file.
    pub name: &'static str,
    /// Name of the value in `--help`, such as `HOST:PORT`.
    pub placeholder: &'static str,
    /// The value of a server that is started without this setting.
    pub default: Preset,
    /// What the setting is for.
    pub purpose: &'static str,
    /// What goes wrong with a bad value.
    pub caution: &'static str,
    /// Type and range of the value, and the function that puts it into a [`Setup`].
    pub(super) value: Value,
}

/// What applies if a setting is given nowhere.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preset {
    /// The server does not start without the setting.
    Required,
    /// The feature is off.
    Off,
    /// The setting has this value.
    Is(&'static str),
}

/// The type of a setting's value. A function that refuses a value says why; the name of the flag stands
/// before its words.
pub(super) enum Value {
    /// A number in this range.
    Number(RangeInclusive<u64>, fn(&mut Setup, u64)),
    /// `true` or `false`. The bare flag means `true`.
    Switch(fn(&mut Setup, bool)),
    /// A flag without a value, for a feature that flags can only turn on.
    Flag(fn(&mut Setup, bool)),
    /// A text.
    Text(fn(&mut Setup, &str) -> Result<(), String>),
    /// A text that must not be shown, or `@FILE` for a file that holds it.
    Secret(fn(&mut Setup, Secret)),
    /// A list of texts. The function is called for each text.
    List(fn(&mut Setup, &str) -> Result<(), String>),
}

/// A day, the longest time that a setting can have.
const DAY_MS: u64 = 86_400_000;
const MAX_U32: u64 = u32::MAX as u64;

/// All settings, in the order of `--help`.
pub const SETTINGS: &[Setting] = &[
    Setting {
        name: "id",
        placeholder: "NUMBER",
        default: Preset::Required,
        purpose: "Number of this member, different from that of every other member.",
        caution: "A data directory belongs to one number: the server does not start with another \
                  one.",
        value: Value::Number(0..=NodeId::MAX_SERVER_ID, |server, id| {
            server.node.id = NodeId::of_server(id)
        }),
    },
    Setting {
        name: "data",
        placeholder: "DIR",
        default: Preset::Required,
        purpose: "Directory for the log, the snapshots and the identity of this member. It is \
                  created if it is absent.",
        caution: "The server does not start if the directory holds other files or belongs to \
                  another member.",
        value: Value::Text(|server, path| {
            server.data = path.into();
            Ok(())
        }),
    },
    Setting {
        name: "listen",
        placeholder: "HOST:PORT",
        default: Preset::Is("127.0.0.1:8080"),
        purpose: "Address for HTTP, WebSockets and the other members.",
        caution: "With a loopback address, members and clients on other machines cannot connect.",
        value: Value::Text(|server, address| {
            server.listen = host_port(address)?;
            Ok(())
        }),
    },
    Setting {
        name: "zk-listen",
        placeholder: "HOST:PORT",
        default: Preset::Is("127.0.0.1:2181"),
        purpose: "Address for clients that speak ZooKeeper's protocol, or `off`.",
        caution: "With a loopback address, clients on other machines cannot connect.",
        value: Value::Text(|server, address| {
            server.zk_listen = match address {
                "off" => None,
                address => Some(host_port(address)?),
            };
            Ok(())
        }),
    },
    Setting {
        name: "zk-tls",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "Whether --zk-listen takes TLS: off, optional or required. By default a server with \
                  a certificate requires it, unless --allow-plain has `clients`.",
        caution: "What connections without TLS carry can be read and changed on its way.",
        value: Value::Text(|server, word| {
            server.security.zk_tls = Some(match word {
                "off" => PortTls::Off,
                "optional" => PortTls::Optional,
                "required" => PortTls::Required,
                _ => return Err("must be off, optional or required".into()),
            });
            Ok(())
        }),
    },
    Setting {
        name: "zk-tls-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a second port for ZooKeeper's clients, which always requires TLS, like \
                  ZooKeeper's secureClientPort.",
        caution: "It needs --tls-cert and --tls-key.",
        value: Value::Text(|server, address| {
            server.zk_tls_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "zk-advertise",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address at which ZooKeeper's clients reach this server. They find it in \
                  /zookeeper/config, and some connect to the addresses there instead of their own \
                  list.",
        caution: "The addresses are listed once every voter has one. If clients cannot reach them, \
                  those that follow the list lose the cluster.",
        value: Value::Text(|server, address| {
            let address = host_port(address)?;
            if is_any(&address) {
                return Err(format!(
                    "{address} is an address of every machine: name the one that clients connect to"
                ));
            }
            server.zk_advertise = Some(address);
            Ok(())
        }),
    },
    Setting {
        name: "zk-config-entry",
        placeholder: "PORT;HOST:PORT",
        default: Preset::Off,
        purpose: "Election port and client address that /zookeeper/config shows for this server. \
                  --zoo-cfg takes them from its server.N line.",
        caution: "It works like --zk-advertise, which takes precedence.",
        value: Value::Text(|server, entry| {
            let parts = entry.split_once(';');
            let parts = parts.and_then(|(port, address)| Some((port.parse().ok()?, address)));
            let (port, address) = parts.ok_or_else(|| format!("{entry} is not PORT;HOST:PORT"))?;
            let entry = named_with_election_port(port, &host_port(address)?);
            let is_used = server.zk_advertise.is_none() && server.zk_listen.is_some();
            server.zk_config_entry = is_used.then_some(entry);
            Ok(())
        }),
    },
    Setting {
        name: "peer",
        placeholder: "ID=URL",
        default: Preset::Off,
        purpose: "A member of the cluster as ID=ws://HOST:PORT. Give one for every member. Without \
                  any, the cluster consists of this member alone. An empty server that is not \
                  listed, or finds that the cluster exists, waits to be added.",
        caution: "A new cluster forms only when all listed servers run, are empty, and have the \
                  same list.",
        value: Value::List(|server, peer| {
            let (id, address) =
                parse_peer(peer).ok_or_else(|| format!("{peer} is not ID=ws://HOST:PORT"))?;
            let same = server.members.iter().find(|(_, other)| **other == address);
            let same = same.map(|(other, _)| format!("has {address} for members {other} and {id}"));
            if server.members.insert(id, address).is_some() {
                return Err(format!("names member {id} twice"));
            }
            same.map_or(Ok(()), Err)
        }),
    },
    Setting {
        name: "join",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Never form a new cluster: wait until `otterkeeper cluster add` adds this server.",
        caution: "Without --peer the server cannot announce itself, so `cluster add` needs its \
                  address.",
        value: Value::Switch(|server, joins| server.joins = joins),
    },
    Setting {
        name: "learner",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Like --join, but ask to be added as a learner, which does not vote.",
        caution: "It does not change the role of a server that is a member already.",
        value: Value::Switch(|server, is_on| {
            server.is_learner = is_on;
            server.joins |= is_on;
        }),
    },
    Setting {
        name: "advertise",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address at which the other members reach this server. It takes precedence over \
                  this member's --peer, and over --listen.",
        caution: "A server that is not in --peer needs it if --listen is 0.0.0.0.",
        value: Value::Text(|server, address| {
            let address = host_port(address)?;
            if is_any(&address) {
                return Err(format!(
                    "{address} is an address of every machine: name the one that members connect to"
                ));
            }
            server.advertise = Some(address);
            Ok(())
        }),
    },
    Setting {
        name: "auto-join",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Add empty servers and replace lost disks without an operator. The leader and \
                  the empty server must both have it.",
        caution: "It needs --member-secret or --member-ca: whoever has those can add voters.",
        value: Value::Switch(|server, is_on| server.auto_join = is_on),
    },
    Setting {
        name: "replace-after-ms",
        placeholder: "MS",
        default: Preset::Is("30000"),
        purpose: "How long a member must be silent before --auto-join replaces it by an empty \
                  server with its number.",
        caution: "If it is too short, a server that was given a wrong --id can displace a member \
                  that is only restarting.",
        value: Value::Number(1_000..=DAY_MS, |server, ms| {
            server.replace_after = Duration::from_millis(ms);
        }),
    },
    Setting {
        name: "host-name",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "Another host name under which browsers may reach this server. IP addresses, \
                  localhost and the names in --listen and in this member's --peer are always \
                  allowed.",
        caution: "Requests of browsers under other names are refused, as a protection against DNS \
                  rebinding. Other programs may use any name.",
        value: Value::List(|server, name| {
            server.host_names.push(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "four-letter-words",
        placeholder: "LIST",
        default: Preset::Is("envi,isro,mntr,ruok,srvr,stat"),
        purpose: "ZooKeeper's four-letter words that the server answers, with commas between \
                  them, or `*` for all.",
        caution: "Some other words list sessions and paths, or reset statistics, for every client \
                  that can connect.",
        value: Value::Text(|server, list| {
            server.words = four_letter_words::Allowed::parse(list);
            Ok(())
        }),
    },
    // After `four-letter-words`, which replaces `words`.
    Setting {
        name: "open-commands",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Answer all read-only /commands as ZooKeeper's AdminServer does, whatever \
                  --four-letter-words allows.",
        caution: "Some list sessions and paths. --admin-only still applies.",
        value: Value::Switch(|server, on| server.words.open_commands(on)),
    },
    // This comes first, because the check of `super-digest` depends on it.
    Setting {
        name: "digest-algorithm",
        placeholder: "NAME",
        default: Preset::Is("SHA-1"),
        purpose: "Hash function of the digest scheme, such as SHA-256 or SHA3-256.",
        caution: "Give all members the same one. ACLs with hashes of another function match \
                  nobody.",
        value: Value::Text(|server, name| {
            server.security.logins.schemes.algorithm = name.parse()?;
            Ok(())
        }),
    },
    Setting {
        name: "super-digest",
        placeholder: "USER:HASH",
        default: Preset::Off,
        purpose: "A user that no ACL restricts, in the form that `otterkeeper acl digest \
                  USER:PASSWORD` prints.",
        caution: "The user may read and change everything on this server.",
        value: Value::Text(|server, digest| {
            let schemes = &mut server.security.logins.schemes;
            if !schemes.algorithm.fits(digest) {
                return Err(
                    "is not USER:HASH by --digest-algorithm; `otterkeeper acl digest USER:PASSWORD` makes one".into(),
                );
            }
            schemes.super_digest = Some(digest.to_owned());
            server.node.super_digest = Some(digest.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "reconfig",
        placeholder: "",
        default: Preset::Is("false"),
        purpose: "Let ZooKeeper's clients change the members of the cluster through this server, \
                  if the ACL of /zookeeper/config permits it.",
        caution: "A client with that permission can remove members.",
        value: Value::Flag(|server, on| server.node.reconfig = on),
    },
    Setting {
        name: "sasl-user",
        placeholder: "USER:PASSWORD",
        default: Preset::Off,
        purpose: "A user who can authenticate by SASL with DIGEST-MD5. Give one for each user.",
        caution: "Prefer the variable or `@FILE`, a file with one user a line: other users of the \
                  machine may see the arguments of a process before it has hidden them.",
        value: Value::List(|server, user| match user.starts_with('@') {
            true => {
                let users = Secret::read(user)?;
                let mut users = users.text().lines().filter(|line| !line.trim().is_empty());
                users.try_for_each(|user| add_user(server, user.trim()))
            }
            false => add_user(server, user),
        }),
    },
    Setting {
        name: "sasl-super-user",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "A SASL identity that no ACL restricts, as `whoAmI` shows it.",
        caution: "The user may read and change everything on this server.",
        value: Value::List(|server, name| {
            if name.is_empty() {
                return Err("is empty".into());
            }
            server.security.logins.super_users.push(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "sasl-allow-failed",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Keep a client whose SASL login fails connected, without a SASL identity.",
        caution: "It has no effect if --enforce-auth lists sasl.",
        value: Value::Switch(|server, on| server.security.logins.keeps_failed = on),
    },
    Setting {
        name: "kerberos-keytab",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Keytab with the key of --kerberos-principal. With it, clients can log in by SASL \
                  with Kerberos.",
        caution: "The server then needs MIT's library libgssapi_krb5.so.2. It reads the keytab \
                  again for each login.",
        value: Value::Text(|server, file| {
            server.security.logins.keytab = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-principal",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "Kerberos principal of this server, usually zookeeper/HOST@REALM.",
        caution: "Clients ask for a ticket for the host name that they connect to, and tickets for \
                  other principals are refused.",
        value: Value::Text(|server, name| {
            server.security.logins.principal = Some(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-config",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "The krb5.conf to read instead of KRB5_CONFIG or /etc/krb5.conf.",
        caution: "Its default realm decides which principals the rule DEFAULT maps.",
        value: Value::Text(|server, file| {
            server.security.logins.krb5_conf = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-rules",
        placeholder: "RULES",
        default: Preset::Is("DEFAULT"),
        purpose: "Rules that give Kerberos principals their short names, in the form of \
                  ZooKeeper's auth_to_local.",
        caution: "A principal that no rule maps keeps its full name.",
        value: Value::Text(|server, rules| {
            server.security.logins.naming.rules = rules.parse()?;
            Ok(())
        }),
    },
    Setting {
        name: "kerberos-remove-host",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Leave the host out of the identity of a Kerberos client.",
        caution: "A service then has the same rights from all hosts.",
        value: Value::Switch(|server, on| server.security.logins.naming.removes_host = on),
    },
    Setting {
        name: "kerberos-remove-realm",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Leave the realm out of the identity of a Kerberos client.",
        caution: "A principal then has the rights of a --sasl-user with the same name.",
        value: Value::Switch(|server, on| server.security.logins.naming.removes_realm = on),
    },
    Setting {
        name: "ensemble-name",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "A name of this cluster for the ensemble scheme, or `*` for any.",
        caution: "A client that names another cluster is disconnected. One that names none is \
                  served.",
        value: Value::List(|server, name| {
            server
                .security
                .logins
                .schemes
                .ensembles
                .push(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "enforce-auth",
        placeholder: "SCHEME",
        default: Preset::Off,
        purpose: "Serve only clients that have authenticated by this scheme: digest, sasl, x509 \
                  or ip. With several schemes, one of them is enough.",
        caution: "The connection of a client is closed if it sends requests before it has authenticated.",
        value: Value::List(|server, scheme| {
            if !["digest", "sasl", "x509", "ip"].contains(&scheme) {
                return Err(format!("{scheme} is not digest, sasl, x509 or ip"));
            }
            server.node.enforce_auth.push(scheme.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "tls-cert",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Certificate of this server in PEM, followed by those that lead to its authority. \
                  With it, both ports take TLS, and members connect to each other with TLS.",
        caution: "Clients refuse a server whose certificate does not have the name or the address \
                  that they connect to. The server reads the file again when it changes.",
        value: Value::Text(|server, file| {
            server.security.certificate = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "tls-key",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Private key of --tls-cert in PEM. For a key store in PKCS12 or JKS, name it in both \
                  settings.",
        caution: "A program that can read it can pose as this server.",
        value: Value::Text(|server, file| {
            server.security.key = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "tls-key-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --tls-key and --tls-cert, for a key store or an encrypted key.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| server.security.passwords.key = Some(secret)),
    },
    Setting {
        name: "zk-key-store",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Certificate and key that the ports for ZooKeeper's clients show in place of \
                  --tls-cert, in one file: PEM, PKCS12 or JKS.",
        caution: "It must hold exactly one key.",
        value: Value::Text(|server, file| {
            server.security.zk_key_store = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "zk-key-store-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --zk-key-store.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| {
            server.security.passwords.zk_key_store = Some(secret)
        }),
    },
    Setting {
        name: "tls-ca",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Authorities in PEM whose certificates clients may show. The subject of the \
                  certificate is then an identity of the client in the scheme x509.",
        caution: "These authorities decide which names clients have.",
        value: Value::Text(|server, file| {
            server.security.authorities = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "tls-ca-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --tls-ca, if that is a trust store in PKCS12 or JKS.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| server.security.passwords.authorities = Some(secret)),
    },
    Setting {
        name: "tls-client-auth",
        placeholder: "WORD",
        default: Preset::Is("want"),
        purpose: "Whether clients are asked for a certificate, in ZooKeeper's words: none, want or \
                  need.",
        caution: "With `need`, clients without a certificate get no answer but that of /healthz and \
                  /readyz.",
        value: Value::Text(|server, word| {
            server.security.client_certificates = match word {
                "none" => ClientCertificates::None,
                "want" => ClientCertificates::Want,
                "need" => ClientCertificates::Need,
                _ => return Err("must be none, want or need".into()),
            };
            Ok(())
        }),
    },
    Setting {
        name: "allow-plain",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "Programs that may connect without TLS although this server has a certificate: \
                  clients, members or both. With `members`, members need no secret and no certificate \
                  either.",
        caution: "It is for the time in which a running cluster changes over to TLS. What such \
                  connections carry can be read and changed on its way.",
        value: Value::List(|server, word| {
            match word {
                "clients" => server.security.allows_plain_clients = true,
                "members" => server.security.allows_plain_members = true,
                _ => return Err(format!("{word} is not clients or members")),
            }
            Ok(())
        }),
    },
    Setting {
        name: "member-secret",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Text by which the members recognise each other, the same on all of them. `@FILE` \
                  names a file that holds it.",
        caution: "Without it or --member-ca, every program that reaches --listen can pose as a \
                  member and change all data.",
        value: Value::Secret(|server, secret| server.security.member_secret = Some(secret)),
    },
    Setting {
        name: "member-ca",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "Authorities in PEM whose certificates only members have. The members then recognise \
                  each other by their --tls-cert.",
        caution: "Every program with a certificate of these authorities can pose as a member.",
        value: Value::Text(|server, file| {
            server.security.member_authorities = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "member-ca-password",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Password of --member-ca, if that is a trust store in PKCS12 or JKS.",
        caution: "It is read once, at the start.",
        value: Value::Secret(|server, secret| {
            server.security.passwords.member_authorities = Some(secret)
        }),
    },
    Setting {
        name: "member-verify-host",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Accept a member's certificate only if it names the member's IP address or host \
                  name, like ZooKeeper's ssl.quorum.hostnameVerification.",
        caution: "The name of a member that connects comes from reverse DNS, so members behind NAT \
                  are refused.",
        value: Value::Switch(|server, is_on| server.security.verifies_member_hosts = is_on),
    },
    Setting {
        name: "admin-token",
        placeholder: "@FILE",
        default: Preset::Off,
        purpose: "Text that an HTTP request needs to change the members, or to get a backup or a recording. `@FILE` \
                  names a file that holds it. The command line has an option and a variable of the \
                  same name.",
        caution: "Without it, --admin-cert or --admin-listen, every program that reaches --listen can \
                  remove members.",
        value: Value::Secret(|server, secret| server.security.admin_token = Some(secret)),
    },
    Setting {
        name: "admin-cert",
        placeholder: "SUBJECT",
        default: Preset::Off,
        purpose: "Subject of a client's certificate that makes the client an administrator, whom no ACL \
                  restricts.",
        caution: "Write it as `otterkeeper whoami` shows it, as CN=ann,O=otter. In the variable, commas \
                  separate subjects: use the file for one with several parts.",
        value: Value::List(|server, subject| {
            server.security.admin_certificates.push(subject.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "admin-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a second HTTP port, which alone takes what administrators do. All \
                  members need one.",
        caution: "Without --admin-token and --admin-cert, every program that reaches it is an \
                  administrator.",
        value: Value::Text(|server, address| {
            server.security.admin_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "commands-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a port that serves only /commands, like ZooKeeper's AdminServer.",
        caution: "It needs no TLS. If the port is taken, the server warns and runs without it.",
        value: Value::Text(|server, address| {
            server.commands_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "metrics-listen",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address of a port that serves only /metrics, like ZooKeeper's Prometheus provider.",
        caution: "It needs no TLS.",
        value: Value::Text(|server, address| {
            server.metrics_listen = Some(host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "admin-only",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "What only administrators see, over HTTP and by four-letter words: metrics, page or status.",
        caution: "Monitoring then needs the token too.",
        value: Value::List(|server, word| {
            server.security.closed.push(match word {
                "metrics" => Part::Metrics,
                "page" => Part::Page,
                "status" => Part::Status,
                _ => return Err(format!("{word} is not metrics, page or status")),
            });
            Ok(())
        }),
    },
    Setting {
        name: "election-min-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Shortest election timeout in milliseconds: how long a follower waits for its \
                  leader before it starts an election.",
        caution: "It must be at least twice --heartbeat-ms. If it is too short, slow networks and \
                  disks cause elections; if it is too long, the cluster notices late that its \
                  leader failed.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.node.election_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "election-spread-ms",
        placeholder: "MS",
        default: Preset::Is("200"),
        purpose: "Longest random time in milliseconds that is added to each election timeout.",
        caution: "If it is too short, several followers start elections at once and split the \
                  votes.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.node.election_spread = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "heartbeat-ms",
        placeholder: "MS",
        default: Preset::Is("50"),
        purpose: "Time between two heartbeats of the leader in milliseconds.",
        caution: "If it is too long, a single lost heartbeat causes an election; if it is too \
                  short, an idle cluster sends many messages.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.node.heartbeat = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "batch-wait-ms",
        placeholder: "MS",
        default: Preset::Is("2"),
        purpose: "Longest time in milliseconds for which a server lets writes wait for those of \
                  other busy clients, so that they share one sync. 0 turns it off.",
        caution: "If it is shorter than a write takes, busy clients need more syncs; if it is \
                  long, a few writes are that much slower.",
        value: Value::Number(0..=50, |server, ms| {
            server.node.batch_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "reserve-wait-ms",
        placeholder: "MS",
        default: Preset::Is("10"),
        purpose: "Longest time in milliseconds for which a follower postpones the sync of writes \
                  that a majority has on disk already. With 0, each member syncs a write at \
                  once, and before its clients see it.",
        caution: "If it is shorter than a write takes, it saves no syncs; if it is long, the \
                  copies beyond a majority are that much behind.",
        value: Value::Number(0..=50, |server, ms| {
            server.node.reserve_wait = Span::from_ms(ms)
        }),
    },
    Setting {
        name: "lease-reads",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Let the leader answer linearizable reads under a lease, without a round trip to \
                  its followers. It takes effect once a majority of the members has this setting.",
        caution: "If clocks differ by more than --clock-drift-per-mille, a read can return old \
                  data.",
        value: Value::Switch(|server, on| server.node.lease_reads = on),
    },
    Setting {
        name: "clock-drift-per-mille",
        placeholder: "PER MILLE",
        default: Preset::Is("100"),
        purpose: "How much faster the clock of one member may run than that of another, for \
                  --lease-reads.",
        caution: "If it is too low, a read under a lease can return old data; if it is high, \
                  leases are short.",
        value: Value::Number(0..=MAX_U32, |server, drift| {
            server.node.clock_drift_per_mille = drift as u32;
        }),
    },
    Setting {
        name: "session-min-ms",
        placeholder: "MS",
        default: Preset::Is("4000"),
        purpose: "Shortest session timeout in milliseconds. A client that asks for less gets \
                  this.",
        caution: "If it is too short, sessions expire during short interruptions of the network.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.node.session_min = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "session-max-ms",
        placeholder: "MS",
        default: Preset::Is("40000"),
        purpose: "Longest session timeout in milliseconds. A client that asks for more gets this.",
        caution: "It must not be below --session-min-ms. If it is too long, locks and ephemeral \
                  znodes of a client that failed stay for long.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.node.session_max = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "container-check-ms",
        placeholder: "MS",
        default: Preset::Is("60000"),
        purpose: "Time in milliseconds between two searches of the leader for empty containers \
                  and expired TTL znodes.",
        caution: "If it is long, such znodes are deleted late.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.node.container_check = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "read-only-mode",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Serve reads while there is no leader, to clients that accept a read-only \
                  session.",
        caution: "These reads can return old data.",
        value: Value::Switch(|server, on| server.node.read_only_mode = on),
    },
    Setting {
        name: "clickhouse-extensions",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Offer ClickHouse Keeper's extensions on ZooKeeper's port.",
        caution: "Give all members the same value.",
        value: Value::Switch(|server, on| server.clickhouse_extensions = on),
    },
    Setting {
        name: "connections",
        placeholder: "NUMBER",
        default: Preset::Is("20000"),
        purpose: "Limit on client connections that are open at the same time.",
        caution: "Connections beyond the limit are closed at once. Each one needs a file \
                  descriptor.",
        value: Value::Number(0..=MAX_U32, |server, number| {
            server.node.connections = number as u32
        }),
    },
    Setting {
        name: "connections-per-address",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Limit on the client connections of one IP address, like ZooKeeper's maxClientCnxns.",
        caution: "Connections beyond the limit are closed at once. Clients behind one router share an \
                  address.",
        value: Value::Number(0..=MAX_U32, |server, number| {
            server.limits.connections_per_address = number as u32
        }),
    },
    Setting {
        name: "login-ms",
        placeholder: "MS",
        default: Preset::Is("10000"),
        purpose: "Time in milliseconds in which a client must open a session on a new connection.",
        caution: "If it is too short, clients behind slow networks get no session.",
        value: Value::Number(1..=DAY_MS, |server, ms| {
            server.limits.login = Duration::from_millis(ms)
        }),
    },
    Setting {
        name: "unsent-bytes",
        placeholder: "BYTES",
        default: Preset::Is("67108864"),
        purpose: "Limit on the bytes of replies and events that one client has not taken yet.",
        caution: "A client that falls further behind loses its connection, but not its session. Its \
                  longest reply does not count.",
        value: Value::Number(0..=MAX_U32, |server, bytes| {
            server.limits.unsent_bytes = bytes as usize
        }),
    },
    Setting {
        name: "watches-per-connection",
        placeholder: "NUMBER",
        default: Preset::Is("1000000"),
        purpose: "Limit on the watches of one connection, or 0 for any number.",
        caution: "A read that would register one more is refused with QUOTA_EXCEEDED.",
        value: Value::Number(0..=MAX_U32, |server, number| {
            server.node.watches_per_connection = number as u32
        }),
    },
    Setting {
        name: "ephemerals-per-session",
        placeholder: "NUMBER",
        default: Preset::Is("100000"),
        purpose: "Limit on the ephemeral znodes of one session, or 0 for any number.",
        caution: "Writes that would create more are refused with QUOTA_EXCEEDED. Those under way at the \
                  same time may exceed it a little.",
        value: Value::Number(0..=MAX_U32, |server, number| {
            server.node.ephemerals_per_session = number as u32
        }),
    },
    Setting {
        name: "requests-per-connection",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Limit on the unanswered requests of one connection. A connection that exceeds \
                  it is closed.",
        caution: "The server stops reading from a connection with 1000 unanswered requests, so \
                  only a lower limit has an effect.",
        value: Value::Number(0..=MAX_U32, |server, number| {
            server.node.requests_per_connection = number as u32;
        }),
    },
    Setting {
        name: "requests-per-second",
        placeholder: "NUMBER",
        default: Preset::Is("0"),
        purpose: "Limit on the requests of one identity within a second at this server, or 0 for any number. The \
                  identity is the name in a client's certificate or its SASL user, else its IP address.",
        caution: "Requests beyond the limit are refused with THROTTLED_OP. With a limit, reads take more of the \
                  server's time.",
        value: Value::Number(0..=MAX_U32, |server, number| {
            server.node.requests_per_second = number as u32
        }),
    },
    Setting {
        name: "request-bytes",
        placeholder: "BYTES",
        default: Preset::Is("1048575"),
        purpose: "Limit on the size of one request in bytes, like ZooKeeper's jute.maxbuffer.",
        caution: "Larger requests are refused. A limit above 8 MiB needs feature level 3, and applies \
                  only to znode data. ZooKeeper's clients cannot read a reply above their own \
                  jute.maxbuffer.",
        value: Value::Number(0..=MAX_REQUEST_BYTES as u64, |server, bytes| {
            server.node.request_bytes = bytes as u32;
        }),
    },
    Setting {
        name: "compact-bytes",
        placeholder: "BYTES",
        default: Preset::Is("33554432"),
        purpose: "Size of the log in bytes at which the server takes a snapshot, if the log is \
                  also larger than the last snapshot and than twice --keep-bytes. While writes \
                  are rare, a quarter of this size can be enough.",
        caution: "If it is low, the disk is busy with snapshots; if it is high, the log needs \
                  memory and a start takes longer.",
        value: Value::Number(0..=u64::MAX, |server, bytes| {
            server.node.compact_bytes = bytes
        }),
    },
    Setting {
        name: "compact-entries",
        placeholder: "NUMBER",
        default: Preset::Is("1000000"),
        purpose: "Number of log entries at which the server takes a snapshot, whatever their \
                  size.",
        caution: "If it is low, the disk is busy with snapshots; if it is high, a start takes \
                  longer.",
        value: Value::Number(0..=u64::MAX, |server, number| {
            server.node.compact_entries = number
        }),
    },
    Setting {
        name: "keep-entries",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Number of log entries before a snapshot that are kept for slow followers.",
        caution: "A follower that needs older entries is sent the whole snapshot.",
        value: Value::Number(0..=u64::MAX, |server, number| {
            server.node.keep_entries = number
        }),
    },
    Setting {
        name: "keep-bytes",
        placeholder: "BYTES",
        default: Preset::Is("12582912"),
        purpose: "Limit in bytes on the log entries that --keep-entries keeps.",
        caution: "If it is low, slow followers are sent whole snapshots; if it is high, the log \
                  needs memory.",
        value: Value::Number(0..=u64::MAX, |server, bytes| server.node.keep_bytes = bytes),
    },
    Setting {
        name: "disk-reserve-bytes",
        placeholder: "BYTES",
        default: Preset::Is("134217728"),
        purpose: "Room that stays free on the disk beside the next snapshot. When fewer than a majority \
                  of the voters have that much, clients may only read and delete, until there is room again.",
        caution: "If it is low, the disk can fill up with what sessions and snapshots need, and the \
                  server then waits for room.",
        value: Value::Number(0..=u64::MAX, |server, bytes| server.disk_reserve = bytes),
    },
    Setting {
        name: "flight-bytes",
        placeholder: "BYTES",
        default: Preset::Is("67108864"),
        purpose: "Memory for the flight recorder, which keeps the last minutes of elections, messages \
                  and indexes without their data. `otterkeeper flight save` gathers them. 0 turns it off.",
        caution: "If it is low, a busy server keeps only the last seconds before an incident.",
        value: Value::Number(0..=u64::MAX, |server, bytes| {
            server.flight_bytes = bytes;
            server.node.notes = bytes != 0;
        }),
    },
    Setting {
        name: "backup-dir",
        placeholder: "DIR",
        default: Preset::Off,
        purpose: "Directory in which this member saves a backup every --backup-interval. It is created \
                  if it is absent.",
        caution: "It must be outside --data, and should be on another disk. Backups hold all data, \
                  whatever the ACLs say.",
        value: Value::Text(|server, path| {
            server.backups.directory = Some(path.into());
            Ok(())
        }),
    },
    Setting {
        name: "backup-interval",
        placeholder: "DURATION",
        default: Preset::Is("24h"),
        purpose: "Time between two backups in --backup-dir, such as `30m` or `6h`.",
        caution: "A restore loses what was written since the last backup.",
        value: Value::Text(|server, text| server.backups.set_interval(text)),
    },
    Setting {
        name: "backup-keep",
        placeholder: "NUMBER",
        default: Preset::Is("7"),
        purpose: "Number of its own backups that this member keeps in --backup-dir.",
        caution: "The directory needs room for one more, because the oldest is deleted only after a \
                  new one is verified.",
        value: Value::Number(1..=100_000, |server, number| {
            server.backups.keep = number as usize
        }),
    },
    Setting {
        name: "audit-log",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "File that gets a line for each change of a client and each request of an \
                  administrator, in ZooKeeper's form. After SIGHUP the server opens it again, for \
                  programs that move old logs away.",
        caution: "Each write makes a line. Lines that the disk does not take in time are lost, and \
                  counted.",
        value: Value::Text(|server, file| {
            server.audit_log = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "log-level",
        placeholder: "LEVEL",
        default: Preset::Is("info"),
        purpose: "The least serious lines of the log: error, warn, info, debug or trace.",
        caution: "With debug, the log has a line for many steps of the node.",
        value: Value::Text(|server, level| {
            let known = ["error", "warn", "info", "debug", "trace"];
            let level = known.contains(&level).then(|| level.parse().ok()).flatten();
            server.log_level = level.ok_or("must be error, warn, info, debug or trace")?;
            Ok(())
        }),
    },
    Setting {
        name: "log-format",
        placeholder: "FORMAT",
        default: Preset::Is("text"),
        purpose: "The form of the log on standard error: text, or json with one object a line.",
        caution: "Programs that read the text must expect other words in another version.",
        value: Value::Text(|server, format| {
            server.log_json = match format {
                "text" => false,
                "json" => true,
                _ => return Err("must be text or json".into()),
            };
            Ok(())
        }),
    },
];

impl Setting {
    /// Name of the environment variable: `OTTERKEEPER_HEARTBEAT_MS` for `heartbeat-ms`.
    #[must_use]
    pub fn variable(&self) -> String {
        format!("OTTERKEEPER_{}", self.name.to_uppercase().replace('-', "_"))
    }

    /// Type and range of the value.
    #[must_use]
    pub fn range(&self) -> String {
        match &self.value {
            Value::Number(range, _) if *range.end() == u64::MAX => "a number".into(),
            Value::Number(range, _) => format!("{} to {}", range.start(), range.end()),
            Value::Switch(_) | Value::Flag(_) => "true or false".into(),
            Value::Text(_) | Value::Secret(_) => self.placeholder.into(),
            Value::List(_) => format!("a list of {}", self.placeholder),
        }
    }

    /// Puts a value into `server`.
    ///
    /// # Errors
    /// A sentence that names the flag and says what is wrong with the value.
    pub(super) fn apply(&self, text: &str, server: &mut Setup) -> Result<(), String> {
        let outcome = match &self.value {
            Value::Number(range, set) => match text.parse() {
                Ok(number) if range.contains(&number) => {
                    set(server, number);
                    Ok(())
                }
                _ => Err(format!(
                    "{text} is not a number from {} to {}",
                    range.start(),
                    range.end()
                )),
            },
            Value::Switch(set) | Value::Flag(set) => {
                set(server, text == "true");
                Ok(())
            }
            Value::Text(set) | Value::List(set) => set(server, text),
            Value::Secret(set) => Secret::read(text).map(|secret| set(server, secret)),
        };
        outcome.map_err(|reason| format!("--{} {reason}", self.name))
    }
}

/// The settings as a table in Markdown, for the documentation.
#[must_use]
pub fn markdown() -> String {
    let mut text = String::from("| Setting | Value | Default | Purpose |\n|---|---|---|---|\n");
    for setting in SETTINGS {
        let default = match setting.default {
            Preset::Required => "required".into(),
            Preset::Off => "none".into(),
            Preset::Is(value) => format!("`{value}`"),
        };
        let (name, range) = (setting.name, setting.range());
        let (purpose, caution) = (setting.purpose, setting.caution);
        let _ = writeln!(
            text,
            "| `{name}` | {range} | {default} | {purpose} {caution} |"
        );
    }
    text
}

fn add_user(server: &mut Setup, user: &str) -> Result<(), String> {
    match user.split_once(':') {
        Some((name, password)) if !name.is_empty() && !name.contains(['"', '\\']) => {
            server.users.insert(name.to_owned(), password.to_owned());
            Ok(())
        }
        // Without the value, which may contain a password.
        _ => Err("has a value that is not USER:PASSWORD".into()),
    }
}

fn parse_peer(text: &str) -> Option<(NodeId, String)> {
    let (id, url) = text.split_once('=')?;
    let id = NodeId::of_server(id.trim().parse().ok()?);
    id.is_valid().then_some((id, host_port_of(url.trim())?))
}
