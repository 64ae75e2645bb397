//! ZooKeeper's AdminServer answers everyone who reaches it, whatever `4lw.commands.whitelist` says.

use crate::os::address::is_any;
use crate::settings::zookeeper::zoo_cfg::draft::{Draft, Entry};

/// Sets `open-commands`, unless that would answer someone whom the AdminServer would not. The keys
/// stay for later steps.
pub(in crate::settings::zookeeper::zoo_cfg) fn translate(draft: &mut Draft, is_distributed: bool) {
    let keys = draft.take_all(|key| key.starts_with("admin."));
    // A lone server's HTTP port stays on loopback.
    let is_local = !is_distributed && !draft.is_given("listen");
    let restricts = |entry: &Entry| match &*entry.key {
        "admin.enableServer" => entry.truth() != Some(true),
        "admin.forceHttps" | "admin.needClientAuth" => entry.truth() != Some(false),
        "admin.serverAddress" => !is_local && !is_any(&entry.value),
        _ => false,
    };
    if !keys.iter().any(restricts) {
        draft.set("open-commands", true);
    }
    keys.into_iter().for_each(|entry| draft.add(entry));
}
