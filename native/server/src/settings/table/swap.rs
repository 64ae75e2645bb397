//! The ZooKeeper server that this one replaces. `serve --check --save` writes these.

use otterkeeper_node::base::id::NodeId;

use crate::os::address::host_port;
use crate::settings::setting::{Preset, Setting, Value};
use crate::settings::zookeeper::predecessor::PORTS;

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "pinned",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "In a settings file: refuse to start if a flag or a variable contradicts the \
                  file, or --zoo-cfg is set.",
        caution: "They can still add other settings.",
        // It takes effect when the sources are merged.
        value: Value::Switch(|_, _| {}),
    },
    Setting {
        name: "zookeeper-data-dir",
        placeholder: "DIR",
        default: Preset::Off,
        purpose: "ZooKeeper's dataDir, which is imported on the first start.",
        caution: "Later starts are refused if ZooKeeper has written to it again.",
        value: Value::Path(|server, path| server.predecessor.data_dir = Some(path)),
    },
    Setting {
        name: "zookeeper-log-dir",
        placeholder: "DIR",
        default: Preset::Off,
        purpose: "ZooKeeper's dataLogDir, if it has one.",
        caution: "Without its logs, the data is not imported.",
        value: Value::Path(|server, path| server.predecessor.log_dir = Some(path)),
    },
    Setting {
        name: "zookeeper-zxid",
        placeholder: "ZXID",
        default: Preset::Off,
        purpose: "A zxid that ZooKeeper's files must have reached, or they count as incomplete.",
        caution: "Without it, a volume that is not mounted looks like an empty ZooKeeper.",
        value: Value::Number(&(0..=u64::MAX), |server, zxid| {
            server.predecessor.least_zxid = zxid;
        }),
    },
    Setting {
        name: "import-once",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "File that permits the import, and is deleted when the server joins a cluster. An \
                  empty server then neither imports nor founds one.",
        caution: "Without it, servers that all lose their data import ZooKeeper's old files again.",
        value: Value::Path(|server, path| server.import_once = Some(path)),
    },
    Setting {
        name: "zookeeper-require",
        placeholder: "WORD",
        default: Preset::Off,
        purpose: "`directory` acts like ZooKeeper's datadir.autocreate=false, and `data` like \
                  db.autocreate=false.",
        caution: "A member that has lost its disk may then need --allow-incomplete.",
        value: Value::List(|server, word| {
            let cause = Some(format!("--zookeeper-require has `{word}`"));
            match word {
                "directory" => server.predecessor.needs_directory = cause,
                "data" => server.predecessor.needs_data = cause,
                _ => return Err(format!("{word} is neither directory nor data")),
            }
            Ok(())
        }),
    },
    Setting {
        name: "zookeeper-observer",
        placeholder: "ID=HOST:PORT",
        default: Preset::Off,
        purpose: "An observer, which becomes a learner when it is swapped.",
        caution: "Unlisted ones wait for `otterkeeper cluster add`.",
        value: Value::List(|server, text| {
            let (id, address) = text
                .split_once('=')
                .and_then(|(id, address)| Some((id.parse().ok()?, address)))
                .filter(|(id, _)| *id <= NodeId::MAX_SERVER_ID)
                .ok_or_else(|| format!("{text} is not ID=HOST:PORT"))?;
            let observers = &mut server.predecessor.observers;
            observers.insert(NodeId::of_server(id), host_port(address)?);
            Ok(())
        }),
    },
    Setting {
        name: "dual-stack",
        placeholder: "SETTING",
        default: Preset::Off,
        purpose: "A port, such as `zk-listen`, whose address 0.0.0.0 includes IPv6, as in Java.",
        caution: "Firewall rules must then cover both address families.",
        value: Value::List(|server, name| {
            let port = PORTS.into_iter().find(|port| *port == name);
            let port = port.ok_or_else(|| format!("{name} is not one of {}", PORTS.join(", ")))?;
            server.predecessor.dual_stack.push(port);
            Ok(())
        }),
    },
];
