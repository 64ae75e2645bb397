//! Refuses a plan that describes a different server from the ZooKeeper that it would replace. Such
//! a swap could split an ensemble, or import old data.

use std::collections::BTreeSet;
use std::path::{Path, absolute};

use anyhow::bail;

use crate::migration::probe::ClientPort;
use crate::os::is_same_file;
use crate::settings::{Running, Setup};

/// `ignored` has the keys that the operator has chosen to do without.
pub(super) fn check(
    server: &Setup,
    clients: Option<&ClientPort>,
    running: Option<&Running>,
    ignored: &[String],
) -> anyhow::Result<()> {
    let mut differences = Vec::new();
    let answer = clients.and_then(ClientPort::mode);
    differences.extend(answer.and_then(|answer| mode(server, &answer)));
    if let Some(running) = running {
        differences.extend(members(server, running, ignored));
        differences.extend(id(server, running));
        differences.extend(directories(server, running));
    }
    if differences.is_empty() {
        return Ok(());
    }
    let remedy = match running {
        Some(Running { process, name, .. }) => format!(
            "Process {} was started with {name} in {}. Check that file in that directory, and undo \
             any edit that ZooKeeper has not read",
            process.pid,
            process.directory.display()
        ),
        None => "Check the file that ZooKeeper was started with, as it was then".into(),
    };
    bail!(
        "the plan is not that of the running ZooKeeper:\n  {}\n{remedy}",
        differences.join("\n  ")
    )
}

fn mode(server: &Setup, mode: &str) -> Option<String> {
    let has_others = server.members.len() > 1;
    let fits = match mode {
        "standalone" => !has_others,
        "leader" => !server.is_alone && !server.is_learner,
        "follower" => has_others && !server.is_learner,
        "observer" => server.is_learner,
        "read-only" => !server.is_alone,
        _ => true,
    };
    let planned = if server.is_alone {
        "a standalone server"
    } else if server.is_learner {
        "an observer"
    } else if has_others {
        "one of several voters"
    } else {
        "the only voter"
    };
    (!fits).then(|| format!("ZooKeeper's mode is {mode}, and the plan is for {planned}"))
}

/// Their addresses may differ if the operator accepts that, so `losses` compares those.
fn members(server: &Setup, running: &Running, ignored: &[String]) -> Option<String> {
    let observers = &server.predecessor.observers;
    let planned = server.members.keys().chain(observers.keys());
    let ours = BTreeSet::from_iter(planned.map(|id| (id.server_id(), observers.contains_key(id))));
    let listed = running.placement.servers.iter();
    let listed = listed.filter(|(id, _)| !ignored.contains(&format!("server.{id}")));
    let theirs = BTreeSet::from_iter(listed.map(|(id, listed)| (*id, listed.is_observer)));
    let describe = |servers: &BTreeSet<(u64, bool)>| {
        if servers.len() < 2 {
            return "no other server".to_owned();
        }
        let names = servers.iter().map(|(id, is_observer)| {
            format!("{id}{}", if *is_observer { " (observer)" } else { "" })
        });
        format!("servers {}", Vec::from_iter(names).join(", "))
    };
    let (theirs, ours) = (describe(&theirs), describe(&ours));
    (theirs != ours).then(|| format!("ZooKeeper has {theirs}, and the plan has {ours}"))
}

/// A server without others needs no particular ID.
fn id(server: &Setup, running: &Running) -> Option<String> {
    let (theirs, ours) = (running.placement.id?, server.node.id.server_id());
    (running.placement.servers.len() > 1 && theirs != ours)
        .then(|| format!("ZooKeeper's ID is {theirs}, and the plan's is {ours}"))
}

fn directories(server: &Setup, running: &Running) -> Option<String> {
    let (process, placement) = (&running.process, &running.placement);
    let data_dir = server.predecessor.data_dir.as_deref()?;
    let log_dir = server.predecessor.log_dir.as_deref().unwrap_or(data_dir);
    let compare = |what: &str, theirs: &str, ours: &Path| {
        (!is_same_file(&process.resolve(theirs), ours)).then(|| {
            format!(
                "ZooKeeper keeps its {what} in {}, and the plan reads {}",
                process.directory.join(theirs).display(),
                absolute(ours).as_deref().unwrap_or(ours).display()
            )
        })
    };
    compare("data", &placement.data_dir, data_dir)
        .or_else(|| compare("logs", &placement.log_dir, log_dir))
}
