//! Room on the members' disks. A server takes no new data from clients while fewer than a majority of the voters have room
//! left, so that no disk fills up: reads, deletes and sessions go on, and so does everything once there is room again. A
//! leader without room leaves the leadership to a member that has some.

use core::cell::Cell;
use core::time::Duration;
use std::path::PathBuf;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::internal::snapshot_gain;
use otterkeeper_node::node::Admin;
use tokio::time::sleep;

use super::Peers;
use crate::driver::NodeHandle;
use crate::os::free_bytes;
use crate::storage::wal::reusable_bytes;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Checks in a row that must find the reserve free to end a shortage, if little else is.
const STEADY_CHECKS: u32 = 5;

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
        let mut shortage = Shortage::default();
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
            let gain = hub.with_view(snapshot_gain);
            if is_low
                && free_bytes(&reserve.data).is_some_and(|free| gain.is_due_on_full_disk(free))
            {
                // The next check asks again if one is under way.
                let _ = hub.admin(Admin::TakeSnapshot).await;
            }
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
            if is_low && !is_closed {
                self.hand_over(&hub, "disk is nearly full").await;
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
