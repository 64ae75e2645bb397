//! What a member tells a peer with each ping: its time, whether its disk has room, and which
//! entries the members have acknowledged.

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::lifecycle::Mark;

/// Limit on the pairs in one pulse. A WebSocket's ping carries at most 125 bytes.
const PAIRS: usize = 7;

/// A mark that belongs to no replica. A pair with it means that the sender's disk is nearly full.
const NO_ROOM: Mark = Mark(0);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::peer) struct Pulse {
    /// The time of the sender.
    pub(in crate::peer) now: Time,
    /// Whether the sender's disk is nearly full.
    pub(in crate::peer) is_disk_nearly_full: bool,
    /// The last committed entry that each replica has acknowledged, as far as the sender knows.
    pub(in crate::peer) acknowledged: Vec<(Mark, Index)>,
}

impl Pulse {
    /// The time, then a mark and an index for each replica, each in eight bytes.
    pub(in crate::peer) fn encode(&self) -> Bytes {
        let no_room = (NO_ROOM, Index(1));
        let pairs = self.is_disk_nearly_full.then_some(&no_room).into_iter();
        let pairs = pairs.chain(&self.acknowledged).take(PAIRS);
        let numbers = pairs.flat_map(|(mark, index)| [mark.0, index.0]);
        let numbers = core::iter::once(self.now.0).chain(numbers);
        numbers.flat_map(u64::to_be_bytes).collect()
    }

    /// Reads a pulse. 0.2.0 also sends empty pings.
    pub(in crate::peer) fn decode(bytes: &[u8]) -> Option<Self> {
        let (numbers, rest) = bytes.as_chunks::<8>();
        let numbers: Vec<u64> = numbers.iter().copied().map(u64::from_be_bytes).collect();
        let (now, replicas) = numbers.split_first()?;
        let (pairs, single) = replicas.as_chunks::<2>();
        let is_whole = rest.is_empty() && single.is_empty();
        let pair = |[mark, index]: &[u64; 2]| (Mark(*mark), Index(*index));
        let mut acknowledged: Vec<(Mark, Index)> = pairs.iter().map(pair).collect();
        let is_disk_nearly_full = acknowledged.iter().any(|(mark, _)| *mark == NO_ROOM);
        acknowledged.retain(|(mark, _)| *mark != NO_ROOM);
        is_whole.then_some(Self {
            now: Time(*now),
            is_disk_nearly_full,
            acknowledged,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pulse_fits_into_a_ping() {
        let replica = |number| (Mark(number), Index(number));
        let mut pulse = Pulse {
            now: Time(1_700_000_000_000_000),
            is_disk_nearly_full: false,
            acknowledged: (1..=9).map(replica).collect(),
        };
        for is_disk_nearly_full in [false, true] {
            pulse.is_disk_nearly_full = is_disk_nearly_full;
            let bytes = pulse.encode();
            assert!(bytes.len() <= 125);
            pulse
                .acknowledged
                .truncate(PAIRS - usize::from(is_disk_nearly_full));
            assert_eq!(Pulse::decode(&bytes), Some(pulse.clone()));
        }
        for bytes in [&[][..], &[1; 7], &[1; 16], &[1; 25]] {
            assert_eq!(Pulse::decode(bytes), None, "{bytes:?}");
        }
    }
}
