//! Every public name of `otterkeeper_core::halt`, written by machine.

pub use otterkeeper_core::halt as m0;
pub fn e1(v: otterkeeper_core::halt::Halt) -> otterkeeper_core::halt::Halt { use otterkeeper_core::halt::Halt as E; match v { E::TwoLeaders { other, own, term } => E::TwoLeaders { other, own, term }, E::CommittedDiffers { leader, entry } => E::CommittedDiffers { leader, entry }, E::SnapshotDiffers { last } => E::SnapshotDiffers { last }, E::AcknowledgedLost { commit, last } => E::AcknowledgedLost { commit, last }, E::EntryMissing { index } => E::EntryMissing { index }, E::Unreadable { index, why } => E::Unreadable { index, why }, E::StateDiffers { index } => E::StateDiffers { index }, E::NoMajorityAgrees { index } => E::NoMajorityAgrees { index }, E::NobodyVotes => E::NobodyVotes, E::Disk(a0) => E::Disk(a0), E::Bug(a0) => E::Bug(a0), other => other } }
has!(otterkeeper_core::halt::Halt: Clone + Eq + PartialEq + std::fmt::Debug + std::fmt::Display);
