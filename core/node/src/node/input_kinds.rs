//! The kinds of inputs, so that a test can demand that random runs send each of them. A new variant
//! of [`NodeInput`] does not compile until it is listed here.

use super::NodeInput;

/// A set of kinds of inputs.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct InputKinds(u64);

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
        Admin, CallerGone, EndSession, FoundingLevel, RaiseLevel, WrongClocks,
        ZooKeeperClient, ClientIdentified, ReadyReply, ProbeLeader, DeferRepliesFrom, LongRequest,
        Provisional, Yield, PeerPromise, EarlierPromise, OldCopy, DiskSpace, MemoryShare, Damage,
        PeerReports;
    exempt:
        Plant => "only tests send it",
        Identified => "random clients never send `reconfig`; the fuzzer sends this answer",
        Room => "kept for released programs; servers report `DiskSpace`",
        MemoryBudget => "kept for released programs; servers report `MemoryShare`",
        RewriteSnapshot => "kept for released programs; servers report `Damage`",
}

const _: () = assert!(KINDS.len() <= u64::BITS as usize);

impl InputKinds {
    /// Adds the kind of this input.
    pub const fn insert(&mut self, input: &NodeInput) {
        self.0 |= 1 << kind(input) as u32;
    }

    /// Adds all kinds of another set.
    pub const fn add(&mut self, other: Self) {
        self.0 |= other.0;
    }

    /// The kinds that must be simulated, but are not in this set.
    pub fn missing(self) -> impl Iterator<Item = &'static str> {
        let is_missing = move |bit: usize| self.0 >> bit & 1 == 0;
        let kinds = KINDS.iter().enumerate();
        kinds.filter_map(move |(bit, (name, exemption))| {
            (exemption.is_none() && is_missing(bit)).then_some(*name)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
