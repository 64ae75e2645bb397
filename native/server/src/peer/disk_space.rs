//! Room on the members' disks. A server takes no new data from clients while fewer than a majority of the voters have room
//! left, so that no disk fills up: reads, deletes and sessions go on, and so does everything once there is room again. A
//! leader without room leaves the leadership to a member that has some.

use core::cell::Cell;
use core::time::Duration;
use std::path::PathBuf;

use otterkeeper_node::base::id::{LogId, NodeId};
use otterkeeper_node::node::Admin;
use tokio::time::sleep;

use super::Peers;
use crate::driver::NodeHandle;
use crate::os::free_bytes;
use crate::storage::wal::reusable_bytes;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Checks in a row that must find the reserve free to end a shortage, if little else is.
const STEADY_CHECKS: u32 = 5;

/// Bytes that are worth a snapshot when the disk is nearly full.
const WORTH_A_SNAPSHOT: u64 = 16 << 20;

/// Bytes that a snapshot may need beside those of the znodes.
const BESIDE_ZNODES: u64 = 32 << 20;

/// Where a member's data is, and how much room must stay beside it.
pub(crate) struct Reserve {
    pub(crate) data: PathBuf,
    pub(crate) bytes: u64,
}

impl Reserve {
    /// The bytes beyond the reserve and the next snapshot, without which the log cannot become shorter; `None` if those do
    /// not fit. A disk that does not say how full it is has room.
    fn spare(&self, znodes: u64) -> Option<u64> {
        let free = free_bytes(&self.data).unwrap_or(u64::MAX);
        let free = free.saturating_add(reusable_bytes());
        free.checked_sub(self.bytes.saturating_add(znodes))
    }

    /// Whether a snapshot fits that would free many bytes. What clients have deleted is on the disk until then: in the
    /// log, and in the last snapshot, of which `saved` tells.
    fn is_snapshot_due(&self, hub: &NodeHandle, saved: &mut Saved) -> bool {
        let (log, znodes) = hub.with_view(|view| {
            let znodes = view.machine().tree().data_bytes();
            let last = view.snapshot().map(|snapshot| snapshot.last);
            if saved.last != last {
                *saved = Saved { last, znodes };
            }
            (view.log_bytes(), znodes)
        });
        let freed = log + saved.znodes.saturating_sub(znodes);
        let wanted = znodes + znodes / 4 + BESIDE_ZNODES;
        WORTH_A_SNAPSHOT < freed && free_bytes(&self.data).is_some_and(|free| wanted <= free)
    }
}

/// Decides when a shortage is over, so that a server does not change its mind every second.
#[derive(Default)]
struct Shortage {
    checks_left: u32,
}

impl Shortage {
    /// Whether the disk lacks room after this check. A shortage ends at once with a quarter more than the reserve. A small
    /// disk may never have that much, so it also ends when the reserve has stayed free for a while.
    fn check(&mut self, spare: Option<u64>, reserve: u64) -> bool {
        self.checks_left = match spare {
            None => STEADY_CHECKS,
            Some(spare) if reserve / 4 <= spare => 0,
            Some(_) => self.checks_left.saturating_sub(1),
        };
        self.checks_left != 0
    }
}

/// The last snapshot, and about how many bytes of znodes it holds.
#[derive(Default)]
struct Saved {
    last: Option<LogId>,
    znodes: u64,
}

/// What is known of the room of all members.
#[derive(Default)]
pub(super) struct Room {
    /// Whether this member's disk lacks room.
    pub(super) own_is_low: Cell<bool>,
    /// Whether clients may only delete.
    pub(super) is_closed: Cell<bool>,
}

impl Peers {
    /// Whether this member's disk lacks room, and whether its clients may therefore only delete.
    pub(crate) fn lacks_room(&self) -> (bool, bool) {
        let room = &self.0.room;
        (room.own_is_low.get(), room.is_closed.get())
    }

    /// Watches the room on the disks for as long as it is polled.
    pub(crate) async fn watch_room(self, hub: NodeHandle, reserve: Reserve) {
        let (mut saved, mut shortage) = (Saved::default(), Shortage::default());
        loop {
            let was_low = self.0.room.own_is_low.get();
            let znodes = hub.with_view(|view| view.machine().tree().data_bytes());
            let is_low = shortage.check(reserve.spare(znodes), reserve.bytes);
            self.0.room.own_is_low.set(is_low);
            if is_low && !was_low {
                tracing::warn!(
                    "the disk that holds {} has less free space than --disk-reserve-bytes: free up space",
                    reserve.data.display()
                );
            } else if was_low && !is_low {
                tracing::info!("the disk has enough free space again");
            }
            if reserve.is_snapshot_due(&hub, &mut saved) && is_low {
                // The next check asks again if one is under way.
                let _ = hub.admin(Admin::TakeSnapshot).await;
            }
            let with_room = self.voters_with_room();
            let is_closed = self.is_room_short();
            if self.0.room.is_closed.replace(is_closed) != is_closed {
                hub.set_room(!is_closed);
                match is_closed {
                    true => tracing::error!(
                        "clients may only delete, because the disks of too many members are nearly full"
                    ),
                    false => tracing::info!("clients may write again"),
                }
            }
            let leads = hub.with_view(|view| view.leader() == Some(view.id()));
            if let Some(to) = with_room.first().copied()
                && is_low
                && leads
                && !is_closed
            {
                tracing::warn!(
                    "this leader's disk is nearly full: transferring leadership to member {to}"
                );
                if let Err(why) = hub.admin(Admin::Transfer { to: Some(to) }).await {
                    tracing::warn!("leadership transfer failed: {why}");
                }
            }
            sleep(CHECK_EVERY).await;
        }
    }

    /// Whether so many voters lack room that the rest is no majority. Those that cannot be reached count as they were last
    /// heard of: a lost majority is no full disk.
    fn is_room_short(&self) -> bool {
        let own = self.own_id();
        let lacks_room = |id: &NodeId| match *id == own {
            true => self.0.room.own_is_low.get(),
            false => self.peer(*id).is_some_and(|peer| peer.lacks_room.get()),
        };
        let members = self.0.members.borrow();
        let lacking = members.voters().filter(lacks_room).count();
        lacking != 0 && members.voters().count() - lacking <= members.voters().count() / 2
    }

    /// The voters that have room and can be reached.
    fn voters_with_room(&self) -> Vec<NodeId> {
        let own = self.own_id();
        let has_room = |id: &NodeId| match *id == own {
            true => !self.0.room.own_is_low.get(),
            false => self
                .peer(*id)
                .is_some_and(|peer| peer.is_up() && !peer.lacks_room.get()),
        };
        let members = self.0.members.borrow();
        members.voters().filter(has_room).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::Shortage;

    #[test]
    fn a_shortage_ends_with_ample_room_or_with_steady_room() {
        let mut shortage = Shortage::default();
        let mut check = |spare| shortage.check(spare, 100);
        assert_eq!(
            [Some(1), None, Some(25)].map(&mut check),
            [false, true, false]
        );
        assert_eq!([None, Some(24), Some(24), None].map(&mut check), [true; 4]);
        assert_eq!(
            [Some(24); 5].map(&mut check),
            [true, true, true, true, false]
        );
    }
}
