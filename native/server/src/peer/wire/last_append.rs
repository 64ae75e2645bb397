//! Caches the encoding of a step's last append. Followers at the same position get the same
//! entries, which are encoded once.

use core::cell::RefCell;

use bytes::Bytes;
use otterkeeper_node::base::id::{Index, LogId, Term};
use otterkeeper_node::raft::message::Message as RaftMessage;
use otterkeeper_node::wire;
use otterkeeper_node::wire::message::PeerMessage;

/// What distinguishes the appends of one step: the leader's term, the entry before the first, the
/// number of entries, and the commit index. All of them come from the log of one leader.
type Key = (Term, LogId, usize, Index);

#[derive(Default)]
pub(in crate::peer) struct LastAppend(RefCell<Option<(Key, Bytes)>>);

impl LastAppend {
    /// The message as bytes.
    pub(in crate::peer) fn encode(&self, message: &PeerMessage) -> Bytes {
        let &PeerMessage::Raft(RaftMessage::Append {
            term,
            prev,
            ref entries,
            commit,
        }) = message
        else {
            return wire::encode_peer_message(message);
        };
        let key = (term, prev, entries.len(), commit);
        match &mut *self.0.borrow_mut() {
            Some((last, bytes)) if *last == key => bytes.clone(),
            last => last
                .insert((key, wire::encode_peer_message(message)))
                .1
                .clone(),
        }
    }

    /// Forgets the bytes at the end of a step.
    pub(in crate::peer) fn clear(&self) {
        self.0.take();
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::time::Time;
    use otterkeeper_node::raft::message::{Entry, Payload};

    use super::*;

    fn append(prev: u64, count: u64, commit: u64) -> PeerMessage {
        let id = |index| LogId {
            term: Term(3),
            index: Index(index),
        };
        let entry = |index| Entry {
            id: id(index),
            stamp: Time(index),
            payload: Payload::Command(vec![index as u8; 9].into()),
        };
        PeerMessage::Raft(RaftMessage::Append {
            term: Term(3),
            prev: id(prev),
            entries: (prev + 1..=prev + count).map(entry).collect(),
            commit: Index(commit),
        })
    }

    #[test]
    fn equal_appends_share_their_bytes() {
        let last = LastAppend::default();
        let messages = [(5, 2, 5), (5, 2, 5), (5, 2, 6), (5, 1, 6), (4, 2, 6)];
        let encoded = messages.map(|(prev, count, commit)| {
            let message = append(prev, count, commit);
            let bytes = last.encode(&message);
            assert_eq!(bytes, wire::encode_peer_message(&message));
            bytes
        });
        assert_eq!(encoded[0].as_ptr(), encoded[1].as_ptr());
        assert_ne!(encoded[1].as_ptr(), encoded[2].as_ptr());
    }
}
