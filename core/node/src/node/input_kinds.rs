//! The kinds of inputs, so that a test can demand that random runs send each of them. A new variant
//! of [`NodeInput`] does not compile until it is listed here. The same holds for [`RequestKind`],
//! which distinguishes client requests, and has no exceptions.

use otterkeeper_protocol::internal::{RequestKind, RequestKinds};

use super::NodeInput;
use crate::request::NodeRequest;

/// A set of kinds of inputs and requests.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct InputKinds {
    inputs: u64,
    requests: RequestKinds,
}

macro_rules! kinds {
    (simulated: $($simulated:ident),*; exempt: $($exempt:ident => $reason:literal),* $(,)?) => {
        enum Kind {
            $($simulated,)*
            $($exempt,)*
        }

        /// Each kind's name and, if the fixed seeds need not send it, the reason.
        const KINDS: &[(&str, Option<&str>)] = &[
            $((stringify!($simulated), None),)*
            $((stringify!($exempt), Some($reason)),)*
        ];

        const fn kind(input: &NodeInput) -> Kind {
            match input {
                $(NodeInput::$simulated { .. } => Kind::$simulated,)*
                $(NodeInput::$exempt { .. } => Kind::$exempt,)*
            }
        }
    };
}

kinds! {
    simulated:
        Peer, PeerLost, ClientOpened, Client, ClientGone, Touched, Written, Saved, SaveFailed,
        Admin, CallerGone, EndSession, FoundingLevel, RaiseLevel, Identified,
        ZooKeeperClient, ClientIdentified, ReadyReply, ProbeLeader, DeferRepliesFrom, LongRequest,
        Provisional, Yield, PeerPromise, EarlierPromise, OldCopy, DiskSpace, MemoryShare, Damage,
        PeerReports, RateLimit, LeaderPriority, Candidacy, AskingPeers;
    exempt:
        Plant => "only tests send it",
        WrongClocks => "only old traces have it; servers report `PeerReports`",
        Room => "only old traces have it; servers report `DiskSpace`",
        MemoryBudget => "only old traces have it; servers report `MemoryShare`",
        RewriteSnapshot => "only old traces have it; servers report `Damage`",
}

const _: () = assert!(KINDS.len() <= u64::BITS as usize);

impl InputKinds {
    /// Adds the kinds of this input.
    pub fn insert(&mut self, input: &NodeInput) {
        self.inputs |= 1 << kind(input) as u32;
        if let NodeInput::Client { request, .. } = input {
            self.insert_request(request);
        }
    }

    /// Adds the kinds of a request, which a node may have answered between its steps.
    pub fn insert_request(&mut self, request: &NodeRequest) {
        self.requests.insert(request);
    }

    /// Adds all kinds of another set.
    pub const fn add(&mut self, other: Self) {
        self.inputs |= other.inputs;
        self.requests.add(other.requests);
    }

    /// The kinds that must be simulated, but are not in this set.
    pub fn missing(self) -> impl Iterator<Item = &'static str> {
        let is_missing = move |bit: usize| self.inputs >> bit & 1 == 0;
        let kinds = KINDS.iter().enumerate();
        let inputs = kinds.filter_map(move |(bit, (name, exemption))| {
            (exemption.is_none() && is_missing(bit)).then_some(*name)
        });
        let requests = RequestKind::ALL.iter();
        let requests = requests.filter(move |(kind, _)| !self.requests.contains(*kind));
        inputs.chain(requests.map(|(_, name)| *name))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;
    use alloc::vec::Vec;

    use super::*;
    use crate::base::id::ConnId;
    use crate::request::{Op, Request};

    #[test]
    fn a_kind_is_missing_until_it_is_sent() {
        let mut sent = InputKinds::default();
        let before = sent.missing().count();
        assert!(sent.missing().any(|name| name == "LongRequest"));
        sent.insert(&NodeInput::LongRequest);
        sent.insert(&NodeInput::RewriteSnapshot);
        assert!(sent.missing().all(|name| name != "LongRequest"));
        assert_eq!(sent.missing().count(), before - 1);
    }

    #[test]
    fn each_part_of_a_request_counts() {
        let parts = vec![Op::delete("/a", -1), Op::Invalid];
        let request = NodeRequest::from(Request::Multi(parts));
        let mut sent = InputKinds::default();
        sent.insert(&NodeInput::client(ConnId(1), 0, request));
        let all = InputKinds::default().missing();
        let found = Vec::from_iter(all.filter(|kind| sent.missing().all(|name| name != *kind)));
        assert_eq!(
            found,
            ["Client", "Delete", "InvalidOperation", "ExtendedMulti"]
        );
    }
}
