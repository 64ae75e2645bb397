//! Decides which clocks are wrong: those that disagree with a majority for some time.
// See docs/design-rules.md#clocks.

use alloc::vec::Vec;

use super::PeerReport;
use crate::base::id::NodeId;
use crate::node::replica::Replica;

/// The number of consecutive reports after which a clock counts as wrong. A member that was
/// suspended reports an old time at first.
const WRONG_AFTER: u32 = 5;
/// The difference up to which two clocks agree, in microseconds.
const TOLERANCE: u64 = 10_000_000;
/// The difference above which a member leaves the leadership to others, in microseconds.
const UNFIT_TO_LEAD: u64 = 60_000_000;

/// A member, and the microseconds by which its clock is ahead.
type Offset = (NodeId, i64);

/// A clock that needs correcting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WrongClock {
    /// Whose clock it is.
    pub member: NodeId,
    /// How far the clock is ahead, in microseconds.
    pub ahead: i64,
    /// Whether a majority agrees on the time. Otherwise, this member's clock may be the wrong one.
    pub is_outvoted: bool,
}

#[derive(Clone, Default)]
pub(super) struct Clocks {
    /// For how many reports in a row each clock has disagreed.
    streaks: Vec<(NodeId, u32)>,
}

impl Clocks {
    /// Returns the wrong clocks, and tells Raft which are too far off to lead if that is certain.
    pub(super) fn compare(
        &mut self,
        peers: &[PeerReport],
        replica: &mut Replica,
    ) -> Vec<WrongClock> {
        let known = peers
            .iter()
            .filter_map(|peer| Some((peer.id, peer.clock_ahead?)));
        let clocks = Vec::from_iter(known.chain([(replica.config.id, 0)]));
        let (off, is_outvoted) = disagreeing(&clocks);
        let streak = |id| {
            let before = self.streaks.iter().find(|(other, _)| *other == id);
            before.map_or(1, |(_, reports)| reports.saturating_add(1))
        };
        self.streaks = off.iter().map(|(id, _)| (*id, streak(*id))).collect();
        let lasting = off.iter().zip(&self.streaks);
        let lasting = lasting.filter(|(_, (_, reports))| *reports >= WRONG_AFTER);
        let wrong = Vec::from_iter(lasting.map(|(&(member, ahead), _)| WrongClock {
            member,
            ahead,
            is_outvoted,
        }));

        // A member that has lost its peers agrees with itself, which proves nothing.
        let members = replica.raft.configuration().members().len();
        let is_representative = 2 * (clocks.len() - off.len()) > members;
        if is_outvoted && is_representative && wrong.len() == off.len() {
            let is_unfit = |(_, ahead): &Offset| ahead.unsigned_abs() > UNFIT_TO_LEAD;
            let unfit = off.into_iter().filter(is_unfit).collect();
            replica.raft.set_wrong_clocks(unfit);
        }
        wrong
    }
}

/// The clocks that differ from most others, and whether those agree with each other. If no clock
/// agrees with a majority, this is the first one that differs from this member's.
fn disagreeing(clocks: &[Offset]) -> (Vec<Offset>, bool) {
    let agrees = |one: i64, other: i64| one.abs_diff(other) <= TOLERANCE;
    let common = clocks.iter().find(|(_, clock)| {
        let same = clocks.iter().filter(|(_, other)| agrees(*clock, *other));
        2 * same.count() > clocks.len()
    });
    let reference = common.map_or(0, |(_, clock)| *clock);
    let off = clocks
        .iter()
        .filter(|(_, clock)| !agrees(*clock, reference))
        .map(|(id, clock)| (*id, clock.saturating_sub(reference)));
    if common.is_some() {
        (off.collect(), true)
    } else {
        (off.take(1).collect(), false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(seconds: &[i64], wrong: &[(u64, i64)], is_outvoted: bool) {
        let clock = |(id, second): (u64, &i64)| (NodeId(id), second * 1_000_000);
        let clocks = Vec::from_iter((1..).zip(seconds).map(clock));
        let wrong = Vec::from_iter(wrong.iter().map(|(id, second)| clock((*id, second))));
        assert_eq!(disagreeing(&clocks), (wrong, is_outvoted), "{seconds:?}");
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
