//! Which server this is, where its data is stored, and who the other members are.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use otterkeeper_node::base::id::NodeId;

use crate::os::address::is_any;
use crate::settings::zookeeper::zoo_cfg::draft::{Draft, Entry};
use crate::settings::zookeeper::zoo_cfg::server_line::ServerLine;
use crate::settings::zookeeper::zoo_cfg::{image, latin1};

pub(in crate::settings::zookeeper::zoo_cfg) struct Ensemble {
    own: Option<u64>,
    servers: BTreeMap<u64, (ServerLine, Entry)>,
    /// False if ZooKeeper would run standalone, without a port for other servers.
    pub(in crate::settings::zookeeper::zoo_cfg) is_distributed: bool,
}

impl Ensemble {
    pub(in crate::settings::zookeeper::zoo_cfg) fn own_line(&self) -> Option<&(ServerLine, Entry)> {
        self.servers.get(&self.own?)
    }
}

/// Sets `id` and `data`.
pub(in crate::settings::zookeeper::zoo_cfg) fn identify(
    draft: &mut Draft,
) -> anyhow::Result<Ensemble> {
    let directory = data_directory(draft);
    let servers = servers(draft);
    let has_others = draft.is_given("peer") || draft.given("join").as_deref() == Some("true");
    let is_never_alone = draft.take_off("standaloneEnabled").is_some();
    let is_distributed = 1 < servers.len() || !servers.is_empty() && (is_never_alone || has_others);
    let mut named = own_id(draft, directory.as_deref())?;
    // Debian ships a sentence in this file, and a standalone 3.4 never reads it.
    let is_unused = |entry: &mut Entry| {
        servers.is_empty()
            && !has_others
            && entry.origin.ends_with("myid")
            && parse_id(&entry.value).is_none()
    };
    if let Some(entry) = named.take_if(is_unused) {
        draft.note(
            &entry,
            "is not a number, so this standalone server is member 1",
        );
    }
    let own = match named {
        Some(entry) => {
            let id = parse_id(&entry.value);
            match id {
                None => draft.refuse(
                    &entry,
                    "must be a non-negative number: correct it, or set --id",
                ),
                Some(id) if !servers.is_empty() && !servers.contains_key(&id) && !has_others => {
                    let remedy = "correct it, or set --join for a new member";
                    let why = format_args!("is {id}, but there is no server.{id}: {remedy}");
                    draft.refuse(&entry, why);
                }
                Some(_) => {}
            }
            id
        }
        None if 1 < servers.len() => {
            let file = directory.unwrap_or_default().join("myid");
            let why = format!("{} is missing: create it, or set --id", file.display());
            draft.wrong.push(why);
            None
        }
        None => Some(servers.keys().next().copied().unwrap_or(1)),
    };
    if let Some(id) = own {
        draft.set("id", id);
    }
    Ok(Ensemble {
        own,
        servers,
        is_distributed,
    })
}

fn data_directory(draft: &mut Draft) -> Option<PathBuf> {
    let entry = draft.take("dataDir");
    let Some(entry) = entry.filter(|entry| !entry.value.is_empty()) else {
        if !draft.is_given("data") {
            let why = "dataDir is missing: add it, or set --data";
            draft.wrong.push(why.into());
        }
        return None;
    };
    let has_drive =
        matches!(entry.value.as_bytes(), [drive, b':', ..] if drive.is_ascii_alphabetic());
    if has_drive && !draft.is_given("data") {
        draft.refuse(&entry, "is a Windows path: change it, or set --data");
    }
    let directory = PathBuf::from(&entry.value);
    if directory.is_relative() && !directory.exists() {
        draft.note(
            &entry,
            "is relative and does not exist: start in ZooKeeper's working directory",
        );
    }
    draft.set("data", directory.join("otterkeeper").display());
    draft.predecessor.data_dir = Some(directory.clone());
    if let Some(entry) = draft
        .take("dataLogDir")
        .filter(|entry| !entry.value.is_empty())
    {
        draft.note(
            &entry,
            "is used only for the import: the log is stored in --data",
        );
        draft.predecessor.log_dir = Some(entry.value.into());
    }
    Some(directory)
}

/// Operators set these so that a volume that failed to mount does not start an empty server.
pub(in crate::settings::zookeeper::zoo_cfg) fn guard_empty_start(draft: &mut Draft) {
    let mut cause = |key| {
        draft
            .take_off(key)
            .map(|entry| format!("{key} is false ({})", entry.origin))
    };
    let (directory, data) = (cause("datadir.autocreate"), cause("db.autocreate"));
    (
        draft.predecessor.needs_directory,
        draft.predecessor.needs_data,
    ) = (directory, data);
}

fn servers(draft: &mut Draft) -> BTreeMap<u64, (ServerLine, Entry)> {
    let mut servers = BTreeMap::new();
    for entry in draft.take_all(|key| key.starts_with("server.")) {
        let id = parse_id(entry.key.trim_start_matches("server."));
        let why = match (id, ServerLine::parse(&entry.value)) {
            (None, _) => "needs a non-negative server ID",
            (Some(id), _) if servers.contains_key(&id) => "has the same ID as another server",
            (_, None) => "must be HOST:PORT:PORT[:ROLE][;[HOST:]PORT]",
            (_, Some(line)) if line.has_more_addresses => {
                "has several addresses, but only one per member is supported: keep one"
            }
            (Some(id), Some(line)) => {
                servers.insert(id, (line, entry));
                continue;
            }
        };
        draft.refuse(&entry, why);
    }
    servers
}

/// The ID from `--id`, else from `myid`, else from the variables of an image.
fn own_id(draft: &Draft, directory: Option<&Path>) -> anyhow::Result<Option<Entry>> {
    let entry = |text: &str, origin: &str| Entry::new("the server ID", text.trim(), origin);
    if let Some(id) = draft.given("id") {
        return Ok(Some(entry(&id, "--id")));
    }
    if let Some(file) = directory.map(|directory| directory.join("myid"))
        && let Some(text) = latin1::read_if_present(&file)?
    {
        let first = text.lines().next().unwrap_or_default();
        return Ok(Some(entry(first, &file.display().to_string())));
    }
    let mut names = image::OWN_ID.into_iter();
    Ok(names.find_map(|name| Some(entry(draft.variable(name)?, name))))
}

fn parse_id(text: &str) -> Option<u64> {
    text.parse::<i64>().ok()?.try_into().ok()
}

/// Sets `peer`, and what this server's own line says about it.
pub(in crate::settings::zookeeper::zoo_cfg) fn translate(draft: &mut Draft, ensemble: &Ensemble) {
    if !ensemble.is_distributed {
        return;
    }
    let observers = ensemble
        .servers
        .iter()
        .filter(|(_, server)| server.0.is_observer);
    let observers = observers.map(|(id, (line, _))| (NodeId::of_server(*id), line.address()));
    draft.predecessor.observers = observers.collect();
    if let Some((line, _)) = ensemble.own_line() {
        publish_client_address(draft, line);
        if line.is_observer {
            draft.set("join", true);
            draft.set("learner", true);
        }
    }
    for (id, (line, entry)) in &ensemble.servers {
        let is_other = ensemble.own.is_some_and(|own| own != *id);
        // The voters form the cluster without the observers, which announce themselves.
        if line.is_observer && ensemble.own != Some(*id) {
            continue;
        }
        if is_other && is_any(&line.address()) && !draft.is_given("peer") {
            let why = "has a wildcard address, which this server cannot connect to: use the machine's host name or address";
            draft.refuse(entry, why);
        }
        draft.push("peer", format_args!("{id}=ws://{}", line.address()));
    }
}

/// Like ZooKeeper, shows clients the address after the semicolon, but never `clientPort`: clients
/// that follow `/zookeeper/config` would leave the addresses that work for them.
fn publish_client_address(draft: &mut Draft, line: &ServerLine) {
    let Some(port) = line.client_port else { return };
    let listens_there = match draft.given("zk-listen") {
        Some(address) => address.ends_with(&format!(":{port}")),
        None => !draft.is_ignored("clientPort"),
    };
    if listens_there {
        let host = line.client_host.as_deref().unwrap_or("0.0.0.0");
        let entry = format_args!("{};{host}:{port}", line.election_port);
        draft.set("zk-config-entry", entry);
    }
}
