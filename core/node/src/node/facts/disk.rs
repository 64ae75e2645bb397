//! Free space on the members' disks. Clients may add no data while fewer than a majority of the
//! voters have room, so that no disk fills up. Reads, deletes and sessions continue.

use super::{DiskSpace, Facts};
use crate::base::time::{Span, Time};
use crate::node::replica::Replica;

/// For how long the reserve must stay free to end a shortage, if little else is: five reports.
const STEADY: Span = Span::from_ms(4_500);

/// Adds hysteresis to the end of a shortage, so that the verdict does not flap every second.
#[derive(Clone, Default)]
pub(super) struct Shortage {
    ends_at: Time,
}

impl Shortage {
    /// Whether the disk lacks room. Without room for a snapshot, the log could not become shorter.
    pub(super) fn check(&mut self, space: DiskSpace, replica: &Replica) -> bool {
        let needed = space
            .reserve
            .saturating_add(replica.machine.tree.data_bytes());
        match space
            .free
            .saturating_add(space.reusable)
            .checked_sub(needed)
        {
            None => self.ends_at = replica.now + STEADY,
            Some(spare) if spare >= space.reserve / 4 => self.ends_at = Time(0),
            // A small disk may never have that much to spare, so time ends a shortage too.
            Some(_) => {}
        }
        replica.now < self.ends_at
    }
}

impl Facts {
    /// Whether so many voters lack room that the rest is not a majority. Unreachable ones count as
    /// they last reported, because a lost majority is not a full disk.
    pub(super) fn is_room_short(&self, replica: &Replica) -> bool {
        let voters = || replica.raft.configuration().voters();
        let is_disk_nearly_full = |id| {
            if id == replica.config.id {
                self.verdicts.is_disk_nearly_full
            } else {
                self.peers
                    .iter()
                    .any(|peer| peer.id == id && peer.lacks_room)
            }
        };
        let lacking = voters().filter(|id| is_disk_nearly_full(*id)).count();
        lacking > 0 && 2 * lacking >= voters().count()
    }
}
