//! A mirror adds the servers of its peer list by itself. That trusts no more than the first start of a cluster does: only
//! listed numbers join, at their listed addresses, and no member is replaced.

use core::time::Duration;

use otterkeeper_node::base::time::Span;
use otterkeeper_node::members::Member;
use otterkeeper_node::node::{Admin, Objection};
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::Peers;

const ADD_EVERY: Duration = Duration::from_millis(250);
/// No member has been silent for this long, so none is replaced.
const FOREVER: Span = Span(u64::MAX);

impl Peers {
    /// Adds the listed servers that wait, whenever this member leads, if the cluster is a mirror.
    pub(crate) async fn complete_mirror(self, hub: NodeHandle) {
        while !hub.with_view(|view| view.machine().initialised()) {
            sleep(ADD_EVERY).await;
        }
        let is_mirror = || hub.with_view(|view| view.machine().is_mirror());
        if !is_mirror() {
            return;
        }
        // The take-over waits only for a majority, so the last servers may come after it.
        let mut awaited = Vec::from_iter(self.0.listed.keys().copied());
        while is_mirror() || !awaited.is_empty() {
            let settled = hub.with_view(|view| view.machine().members().settled().clone());
            awaited.retain(|id| settled.member(*id).is_none());
            for applicant in self.applicants() {
                let id = applicant.member.id;
                if (is_mirror() || awaited.contains(&id))
                    && let Err(why) = self.add_listed(&hub, applicant.member).await
                {
                    let sentence = format!("server {id} is waiting to be added: {why}");
                    self.0.warnings.warn(&sentence);
                }
            }
            sleep(ADD_EVERY).await;
        }
    }

    async fn add_listed(&self, hub: &NodeHandle, applicant: Member) -> Result<(), String> {
        let Some(address) = self.0.listed.get(&applicant.id).cloned() else {
            return Ok(());
        };
        let member = Member {
            address,
            ..applicant
        };
        let request = match hub.with_view(|view| view.auto_join(&member, FOREVER)) {
            Ok(request) => request,
            Err(Objection::Busy | Objection::Member | Objection::NotSilent) => return Ok(()),
            Err(objection) => return Err(objection.to_string()),
        };
        let Member { id, address, .. } = &member;
        self.check_no_rival().await?;
        if self.meet(*id, address).await?.replica.number() != member.replica {
            return Err(format!("another server answers at {address}"));
        }
        tracing::info!("the mirror is adding the listed server at {address} as member {id}");
        hub.admin(Admin::Reconfigure(request)).await
    }
}
