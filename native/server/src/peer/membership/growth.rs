//! Tells operators which command brings the members in line with the settings. ZooKeeper takes its members from
//! `zoo.cfg` at every start, but here only the log decides, so an edited list changes nothing by itself.

use core::time::Duration;

use otterkeeper_node::lifecycle::add_command;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::Peers;

const CHECK_EVERY: Duration = Duration::from_secs(1);

impl Peers {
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
            if !is_settled || self.0.life.borrow().is_provisional() {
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
