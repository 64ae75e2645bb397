//! Notices, second by second, peers that are lost and clocks that are wrong.

use core::time::Duration;
use std::collections::BTreeMap;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::check_quorum;
use otterkeeper_node::members::{Configuration, MemberRole};
use otterkeeper_node::node::{NodeInput, Outage};
use tokio::time::sleep;

use super::Peers;
use super::wire::pulse::Pulse;
use crate::driver::NodeHandle;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Checks in a row after which a peer without connections is reported as lost.
const LOST_AFTER: u32 = 3;

/// Checks in a row after which a clock is reported. A member that was suspended tells an old time at first.
const WRONG_AFTER: u32 = 5;

/// Difference up to which two clocks agree, in microseconds.
const TOLERANCE: i64 = 10_000_000;

/// Difference from which on a member leaves the leadership to others, in microseconds.
const UNFIT_TO_LEAD: i64 = 60_000_000;

/// A member's clock, in microseconds ahead of that of this member.
type Clock = (NodeId, i64);

impl Peers {
    /// Reports lost peers, wrong clocks and outages for as long as it is polled.
    pub(super) async fn watch_health(self, hub: NodeHandle) {
        let (mut wrong, mut outage) = (BTreeMap::new(), None);
        loop {
            sleep(CHECK_EVERY).await;
            let leads = hub.with_view(|view| view.leader() == Some(view.id()));
            self.report_lost_peers(leads);
            if let Some(unfit) = self.check_clocks(&mut wrong) {
                hub.notify(NodeInput::WrongClocks(unfit));
            }
            if let Some(sentence) = hub.with_view(|view| self.distance_warning(view)) {
                self.0.warnings.warn_of("distance", &sentence);
            }
            hub.notify(NodeInput::ProbeLeader);
            let present = hub.with_view(|view| view.outage());
            if let Some(new) = present.filter(|it| present != outage && *it != Outage::NoLeader) {
                tracing::warn!("this member is not serving clients: {new}");
            }
            outage = present;
        }
    }

    /// Checks that this member reaches a majority of the voters in `target`.
    ///
    /// # Errors
    /// Which members are missing.
    pub fn check_quorum(&self, target: &Configuration) -> Result<(), String> {
        let reaches = |id| id == self.own_id() || self.is_connected(id);
        check_quorum(&self.0.members.borrow(), target, reaches)
    }

    /// The leader logs which peers are lost, and when they are back.
    fn report_lost_peers(&self, leads: bool) {
        let members = self.0.members.borrow();
        for member in members.members() {
            let Some(peer) = self.peer(member.id) else {
                continue;
            };
            let name = match member.standing {
                MemberRole::Learner => format!("learner {}", member.id),
                _ => format!("member {}", member.id),
            };
            let silent = match peer.is_up() {
                true => 0,
                false => peer.silent.get().saturating_add(1),
            };
            peer.silent.set(silent);
            if LOST_AFTER <= silent && leads && !peer.is_reported.get() {
                let sentence = format!(
                    "{name} is unreachable: there is no connection to {}",
                    peer.reached_at()
                );
                let is_logged = self
                    .0
                    .warnings
                    .warn_of(&format!("{name} is unreachable"), &sentence);
                peer.is_reported.set(is_logged);
            } else if silent == 0 && peer.is_reported.replace(false) {
                tracing::info!("{name} is reachable again");
            }
        }
    }

    /// Reports clocks that are wrong for some time, which `wrong` counts. Returns the clocks that are too far off
    /// for their members to lead, or `None` while that is uncertain.
    fn check_clocks(&self, wrong: &mut BTreeMap<NodeId, u32>) -> Option<Vec<Clock>> {
        let own = self.own_id();
        let peers = self.0.peers.borrow();
        let known = peers.iter().filter(|(_, peer)| peer.is_up());
        let known = known.filter_map(|(id, peer)| Some((*id, peer.clock.get()?)));
        let clocks: Vec<Clock> = known.chain([(own, 0)]).collect();
        let (off, have_majority) = wrong_clocks(&clocks);
        wrong.retain(|id, _| off.iter().any(|(other, _)| other == id));
        let (mut unfit, mut is_settled) = (Vec::new(), true);
        for (id, ahead) in &off {
            let checks = wrong.entry(*id).or_default();
            *checks = checks.saturating_add(1);
            if *checks < WRONG_AFTER {
                is_settled = false;
                continue;
            }
            let seconds = ahead.unsigned_abs() / 1_000_000;
            let side = if *ahead < 0 { "behind" } else { "ahead of" };
            let sentence = match have_majority {
                true => format!(
                    "the clock of member {id} is {seconds} s {side} the other members' clocks: correct the time on its machine"
                ),
                false => format!(
                    "the clock of member {id} is {seconds} s {side} that of another member: correct whichever is wrong"
                ),
            };
            let subject = format!("the clock of member {id}");
            self.0.warnings.warn_of(&subject, &sentence);
            if UNFIT_TO_LEAD < ahead.abs() {
                unfit.push((*id, *ahead));
            }
        }
        // A member that has lost its peers agrees with itself, which proves nothing.
        let is_representative =
            self.0.members.borrow().members().len() < 2 * (clocks.len() - off.len());
        (have_majority && is_representative && is_settled).then_some(unfit)
    }

    /// What this member tells its peers.
    pub(super) fn pulse(&self) -> Option<Pulse> {
        let hub = self.0.hub.borrow();
        let hub = hub.as_ref()?;
        Some(Pulse {
            now: hub.now(),
            lacks_room: self.0.room.own_is_low.get(),
            acknowledged: hub.with_view(|view| self.0.life.borrow_mut().share_acknowledged(view)),
        })
    }

    /// Takes what peer `from` tells.
    pub(super) fn felt(&self, from: NodeId, pulse: &Pulse) {
        let Some(peer) = self.peer(from) else { return };
        peer.lacks_room.set(pulse.lacks_room);
        if let Some(hub) = &*self.0.hub.borrow() {
            let own = hub.now();
            peer.clock.set(Some(
                pulse.now.0.cast_signed().wrapping_sub(own.0.cast_signed()),
            ));
            let mut life = self.0.life.borrow_mut();
            hub.with_view(|view| life.learn_acknowledged(&pulse.acknowledged, view));
        }
    }
}

/// The clocks that differ from most others, by how much, and whether those agree with each other. If no clock
/// agrees with a majority, the first one that differs from this member's is named.
fn wrong_clocks(clocks: &[Clock]) -> (Vec<Clock>, bool) {
    let agrees = |one: i64, other: i64| (one - other).abs() <= TOLERANCE;
    let is_common = |(_, clock): &&Clock| {
        let same = clocks.iter().filter(|(_, other)| agrees(*clock, *other));
        clocks.len() < 2 * same.count()
    };
    let common = clocks.iter().find(is_common);
    let reference = common.map_or(0, |(_, clock)| *clock);
    let off = clocks
        .iter()
        .filter(|(_, clock)| !agrees(*clock, reference));
    let off = off.map(|(id, clock)| (*id, clock - reference));
    match common {
        Some(_) => (off.collect(), true),
        None => (off.take(1).collect(), false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(seconds: &[i64], wrong: &[(u64, i64)], have_majority: bool) {
        let clock = |(id, second): (u64, &i64)| (NodeId(id), second * 1_000_000);
        let clocks: Vec<Clock> = (1..).zip(seconds).map(clock).collect();
        let wrong: Vec<Clock> = wrong
            .iter()
            .map(|(id, second)| clock((*id, second)))
            .collect();
        assert_eq!(wrong_clocks(&clocks), (wrong, have_majority), "{seconds:?}");
    }

    #[test]
    fn the_majority_is_right() {
        check(&[0], &[], true);
        check(&[0, 9, -1], &[], true);
        check(&[0, 0, 86_400], &[(3, 86_400)], true);
        check(&[0, -3_600, -3_601], &[(1, 3_600)], true);
        check(&[0, 0, 0, 50, -50], &[(4, 50), (5, -50)], true);
        check(&[0, 80], &[(2, 80)], false);
        check(&[0, 80, 160], &[(2, 80)], false);
    }
}
