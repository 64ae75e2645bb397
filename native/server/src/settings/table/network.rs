//! The identity of a server, its addresses, and the other members.

use core::time::Duration;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Span;
use otterkeeper_node::members::named_with_election_port;

use super::DAY_MS;
use crate::api::zookeeper::four_letter_words;
use crate::os::address::{host_port, host_port_of, is_any};
use crate::security::PortTls;
use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "id",
        placeholder: "NUMBER",
        default: Preset::Required,
        purpose: "ID of this member, unique within the cluster.",
        caution: "It cannot change once the data directory has joined a cluster.",
        value: Value::Number(&(0..=NodeId::MAX_SERVER_ID), |server, id| {
            server.node.id = NodeId::of_server(id)
        }),
    },
    Setting {
        name: "data",
        placeholder: "DIR",
        default: Preset::Required,
        purpose: "Directory for this member's log, snapshots and identity, created if necessary.",
        caution: "It must not contain unrelated files or another member's data.",
        value: Value::Path(|server, path| server.data = path),
    },
    Setting {
        name: "listen",
        placeholder: "HOST:PORT",
        default: Preset::Is("127.0.0.1:8080"),
        purpose: "Address for HTTP, WebSockets and the other members.",
        caution: "Other machines cannot reach a loopback address.",
        value: Value::Address(|server, address| server.listen = address),
    },
    Setting {
        name: "zk-listen",
        placeholder: "HOST:PORT",
        default: Preset::Is("127.0.0.1:2181"),
        purpose: "Address for ZooKeeper clients, or `off`.",
        caution: "Other machines cannot reach a loopback address.",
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
        purpose: "TLS mode of --zk-listen: off, optional or required. A certificate makes it \
                  required by default, unless --allow-plain includes `clients`.",
        caution: "Plaintext can be read and modified in transit.",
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
        purpose: "Second, TLS-only address for ZooKeeper clients, like secureClientPort.",
        caution: "Requires --tls-cert.",
        value: Value::Address(|server, address| server.zk_tls_listen = Some(address)),
    },
    Setting {
        name: "zk-listen-backlog",
        placeholder: "NUMBER",
        default: Preset::Off,
        purpose: "Maximum number of connections that wait to be accepted on each ZooKeeper port; \
                  by default 65535.",
        caution: "Linux lowers it to net.core.somaxconn. If it is too low, clients that reconnect \
                  together lose seconds.",
        value: Value::Number(&(1..=i32::MAX as u64), |server, number| {
            server.zk_listen_backlog = i32::try_from(number).ok()
        }),
    },
    Setting {
        name: "zk-advertise",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address to publish for ZooKeeper clients in /zookeeper/config, once every voter \
                  has one.",
        caution: "Some clients use these addresses instead of their own, and lose the cluster if \
                  they are unreachable.",
        value: Value::Text(|server, address| {
            let address = host_port(address)?;
            if is_any(&address) {
                return Err(format!(
                    "{address} is a wildcard address: specify the address that clients connect to"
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
        purpose: "Election port and client address to publish in /zookeeper/config, as in a \
                  server.N line.",
        caution: "--zk-advertise takes precedence.",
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
        purpose: "A cluster member, as ID=ws://HOST:PORT. Repeat for every member, or omit for a \
                  single-member cluster.",
        caution: "A new cluster forms only when all listed servers are running, are empty and have \
                  the same list. Any other empty server waits to be added.",
        value: Value::List(|server, peer| {
            let (id, address) =
                parse_peer(peer).ok_or_else(|| format!("{peer} is not ID=ws://HOST:PORT"))?;
            let same = server.members.iter().find(|(_, other)| **other == address);
            let same =
                same.map(|(other, _)| format!("lists {address} for both members {other} and {id}"));
            if server.members.insert(id, address).is_some() {
                return Err(format!("lists member {id} twice"));
            }
            same.map_or(Ok(()), Err)
        }),
    },
    Setting {
        name: "join",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Never form a new cluster; wait to be added with `otterkeeper cluster add`.",
        caution: "Without --peer, `cluster add` needs the server's address.",
        value: Value::Switch(|server, joins| server.joins = joins),
    },
    Setting {
        name: "cluster-id",
        placeholder: "ID",
        default: Preset::Off,
        purpose: "ID of the only cluster that this server may belong to, as logged when it joins. \
                  With it, an empty server never founds a cluster.",
        caution: "A restore, a recovery or an import creates a new ID, so change it on every \
                  server.",
        value: Value::Text(|server, text| {
            let id = text
                .to_owned()
                .try_into()
                .map_err(|why| format!("{text} is not a cluster ID: {why}"))?;
            server.cluster_id = Some(id);
            Ok(())
        }),
    },
    Setting {
        name: "discovery-ms",
        placeholder: "MS",
        default: Preset::Is("1000"),
        purpose: "How long an empty server listens for an existing cluster before it founds one; \
                  at least 2000 with --auto-join.",
        caution: "If it is too short, a member that has lost its disk can briefly serve an empty \
                  tree, unless --cluster-id is set.",
        value: Value::Number(&(0..=DAY_MS), |server, ms| {
            server.discovery = Span::from_ms(ms);
        }),
    },
    Setting {
        name: "learner",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "Like --join, but ask to be added as a non-voting member.",
        caution: "An existing member keeps its role.",
        value: Value::Switch(|server, is_on| {
            server.is_learner = is_on;
            server.joins |= is_on;
        }),
    },
    Setting {
        name: "advertise",
        placeholder: "HOST:PORT",
        default: Preset::Off,
        purpose: "Address to advertise to the other members, instead of this member's --peer entry \
                  or --listen.",
        caution: "Required if --listen is 0.0.0.0 and this server is not in --peer.",
        value: Value::Text(|server, address| {
            let address = host_port(address)?;
            if is_any(&address) {
                return Err(format!(
                    "{address} is a wildcard address: specify the address that members connect to"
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
        purpose: "Automatically add empty servers and replace members that have lost their disks. \
                  Set it on all servers.",
        caution: "Requires --member-secret or --member-ca. Anyone with those credentials can add \
                  voters.",
        value: Value::Switch(|server, is_on| server.auto_join = is_on),
    },
    Setting {
        name: "replace-after-ms",
        placeholder: "MS",
        default: Preset::Is("30000"),
        purpose: "How long a member must be unreachable before --auto-join replaces it.",
        caution: "If it is too short, a server with the wrong --id can displace a restarting \
                  member.",
        value: Value::Number(&(1_000..=DAY_MS), |server, ms| {
            server.replace_after = Duration::from_millis(ms);
        }),
    },
    Setting {
        name: "host-name",
        placeholder: "NAME",
        default: Preset::Off,
        purpose: "Host name that browsers may use for this server, in addition to IP addresses, \
                  private names such as *.internal, and its names in --listen and --peer.",
        caution: "Other names are refused to prevent DNS rebinding, also for HTTP libraries that \
                  send Accept-Encoding.",
        value: Value::List(|server, name| {
            server.host_names.push(name.to_owned());
            Ok(())
        }),
    },
    Setting {
        name: "allowed-origins",
        placeholder: "ORIGIN",
        default: Preset::Off,
        purpose: "Origin whose pages may use the WebSocket and the HTTP API, such as \
                  https://app.example:3000.",
        caution: "They can do whatever a program on their visitor's machine can, so set ACLs and \
                  --admin-token too.",
        value: Value::List(|server, origins| {
            for text in origins.split(',') {
                server.security.allowed_origins.push(origin(text)?);
            }
            Ok(())
        }),
    },
    Setting {
        name: "four-letter-words",
        placeholder: "LIST",
        default: Preset::Is("envi,isro,mntr,ruok,srvr,stat"),
        purpose: "Comma-separated ZooKeeper four-letter words to enable, or `*` for all.",
        caution: "Some words let any client list sessions and paths, or reset statistics.",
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
        purpose: "Serve all read-only /commands regardless of --four-letter-words, as ZooKeeper \
                  does.",
        caution: "Some list sessions and paths. --admin-only still applies.",
        value: Value::Switch(|server, on| server.words.open_commands(on)),
    },
];

pub(in crate::settings) fn parse_peer(text: &str) -> Option<(NodeId, String)> {
    let (id, url) = text.split_once('=')?;
    let id = NodeId::of_server(id.trim().parse().ok()?);
    id.is_valid().then_some((id, host_port_of(url.trim())?))
}

/// Parses an origin into the form that browsers send.
fn origin(text: &str) -> Result<String, String> {
    let text = text.trim().trim_end_matches('/').to_ascii_lowercase();
    let is_plain = |part: &str| {
        !part.is_empty()
            && part
                .chars()
                .all(|letter| letter.is_ascii_alphanumeric() || "-_.:[]".contains(letter))
    };
    let Some((scheme, _)) = text
        .split_once("://")
        .filter(|(scheme, host)| is_plain(scheme) && is_plain(host))
    else {
        return Err("must be SCHEME://HOST[:PORT], without a path or wildcards".into());
    };
    let default_port = if scheme == "https" { ":443" } else { ":80" };
    Ok(text.strip_suffix(default_port).unwrap_or(&text).to_owned())
}
