//! The identity of a server, its addresses, and the other members.

use core::time::Duration;

use otterkeeper_node::base::id::NodeId;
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
        purpose: "Number of this member, different from that of every other member.",
        caution: "A data directory belongs to one number: the server does not start with another \
                  one.",
        value: Value::Number(&(0..=NodeId::MAX_SERVER_ID), |server, id| {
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
        value: Value::Number(&(1_000..=DAY_MS), |server, ms| {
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
];

fn parse_peer(text: &str) -> Option<(NodeId, String)> {
    let (id, url) = text.split_once('=')?;
    let id = NodeId::of_server(id.trim().parse().ok()?);
    id.is_valid().then_some((id, host_port_of(url.trim())?))
}
