//! What has become of the visitor's writes after a fault.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::{Call, CallEnd, SimAction};

use crate::clusters::WORKLOAD;
use crate::command;
use crate::state::Model;
use crate::state::clients::writes::value_of;

/// The fate of a write that was stuck until the last intervention.
pub(super) enum Aftermath {
    Discarded(String),
    Retried(String),
}

impl Model {
    pub(super) fn aftermath(&self, leader: NodeId) -> Option<Aftermath> {
        let done = self.run.interventions();
        let last = done.last().filter(|_| self.is_simulated())?;
        // One press of a button can be several interventions, and several presses one moment.
        let mut latest = done
            .iter()
            .filter(|it| it.time == last.time)
            .map(|it| &it.intervention);
        if latest
            .clone()
            .any(|it| matches!(it, SimAction::Client { .. }))
        {
            return None;
        }
        let has_healed = latest.any(|it| {
            matches!(
                it,
                SimAction::HealAll | SimAction::Heal { .. } | SimAction::Rejoin(_)
            )
        });
        let newest = self.newest_write(&[leader]);
        let is_late = |index| {
            self.entry(leader, index)
                .is_some_and(|it| it.stamp > last.time)
        };
        if let Some(write) = newest.filter(|it| is_late(it.id.index)) {
            let is_retry = has_healed || self.discarded_values().any(|it| it == write.value);
            return is_retry.then_some(Aftermath::Retried(write.value));
        }
        // A follower may have sent the same write to the new leader long ago.
        let is_lost = |value: &String| self.confirmed().all(|(_, it)| it != *value);
        let discarded = self.logs.discarded.iter().filter(|it| it.at >= last.time);
        discarded
            .filter_map(|it| command::written(&it.entry))
            .find(is_lost)
            .map(Aftermath::Discarded)
    }

    /// The value of the last write to the otters' znode whose client was told that it succeeded.
    pub(super) fn last_confirmed(&self) -> Option<String> {
        self.confirmed().max().map(|(_, value)| value)
    }

    fn confirmed(&self) -> impl Iterator<Item = (u64, String)> {
        let callers = self.sim().callers().filter(|id| id.0 < WORKLOAD);
        callers
            .flat_map(|id| self.sim().history(id))
            .filter_map(|call: &Call| match &call.end {
                Some(CallEnd::Returned { zxid, reply, .. }) if reply.result.is_ok() => {
                    Some((zxid.0, command::show(Some(value_of(&call.request)?))))
                }
                _ => None,
            })
    }
}
