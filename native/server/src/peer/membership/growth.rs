//! Tells operators which command brings the members in line with the settings. ZooKeeper takes its members from
//! `zoo.cfg` at every start, but here only the log decides, so an edited list changes nothing by itself.

use core::cell::{Cell, RefCell};
use core::time::Duration;

use otterkeeper_node::base::id::NodeId;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::peer::wire::handshake::Hello;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// This server before it is added to a running cluster.
#[derive(Default)]
pub(in crate::peer) struct Newcomer {
    pub(in crate::peer) is_learner: Cell<bool>,
    /// How to add it, once it has met a cluster in which no member has its number.
    pub(in crate::peer) advice: RefCell<Option<String>>,
}

/// The command that adds a server, without `--server`. `address` is empty if it is unknown.
pub(in crate::peer) fn add_command(id: NodeId, address: &str, is_learner: bool) -> String {
    let address = if address.is_empty() {
        "HOST:PORT"
    } else {
        address
    };
    let role = if is_learner { " --learner" } else { "" };
    format!("otterkeeper cluster add {id} ws://{address}{role}")
}

impl Peers {
    /// Sets whether this server asks to be added as a learner. Call it before `dial`.
    pub(crate) fn set_learner(&self, is_learner: bool) {
        self.0.newcomer.is_learner.set(is_learner);
    }

    /// Learns from a member's handshake how this empty server can be added.
    pub(in crate::peer) fn note_running_cluster(&self, hello: &Hello) {
        let (own, newcomer) = (self.own_id(), &self.0.newcomer);
        let Some(configured) = hello.members.get(&hello.from) else {
            return; // The sender's node has not started, or it was removed.
        };
        if !hello.awaited.is_empty() || hello.members.contains_key(&own) {
            newcomer.advice.take();
            return;
        }
        let address = &self.0.said.borrow().address;
        let command = add_command(own, address, newcomer.is_learner.get());
        let known = [&hello.admin, &hello.address]
            .into_iter()
            .find(|it| !it.is_empty());
        let server = known.unwrap_or(configured);
        newcomer.advice.replace(Some(format!(
            "the cluster is running, and server {own} is not a member yet: add it with `{command} --server {server}`, \
             or with ZooKeeper's reconfig"
        )));
    }

    /// HOST:PORT at which `otterkeeper cluster` reaches this member.
    pub(in crate::peer) fn own_admin_address(&self) -> String {
        let (said, members) = (self.0.said.borrow(), self.0.members.borrow());
        let configured = members.member(self.own_id()).map(|own| &own.address);
        let mut known = [&said.admin, &said.address].into_iter().chain(configured);
        let address = known.find(|it| !it.is_empty());
        address.map_or("HOST:PORT", String::as_str).to_owned()
    }

    /// Logs once how the peer list differs from the members, and keeps naming the servers that wait.
    pub(in crate::peer) async fn advise_on_growth(self, hub: NodeHandle) {
        let mut has_compared = false;
        loop {
            sleep(CHECK_EVERY).await;
            let is_settled = hub.with_view(|view| {
                view.outage().is_none() && view.machine().members().pending().is_none()
            });
            if !is_settled || self.is_provisional() {
                continue;
            }
            if !core::mem::replace(&mut has_compared, true) {
                self.compare_peer_list();
            }
            for applicant in self.applicants() {
                self.0.warnings.warn(&self.advice_on(&applicant));
            }
        }
    }

    fn compare_peer_list(&self) {
        let (listed, members) = (&self.0.listed, self.0.members.borrow());
        // A server without a peer list has only itself in it.
        if listed.len() == 1 || members.members().is_empty() {
            return;
        }
        let (own, server) = (self.own_id(), self.own_admin_address());
        for (id, address) in listed {
            if *id != own && members.member(*id).is_none() {
                tracing::warn!(
                    "the settings list server {id}, which is not a member: to add it, start it and run `{} --server {server}`",
                    add_command(*id, address, false)
                );
            }
        }
        for id in members.voters().filter(|id| !listed.contains_key(id)) {
            tracing::warn!(
                "member {id} is a voter, but the settings do not list it as one: list it, or remove it with \
                 `otterkeeper cluster remove {id} --server {server}`"
            );
        }
    }
}
