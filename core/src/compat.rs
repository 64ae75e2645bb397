//! The names and paths of earlier releases.
// See docs/compatibility.md.

#![allow(missing_docs)]

#[deprecated(note = "each format has its own version, see `wire::format`")]
pub const VERSION: u8 = 1;

#[cfg(feature = "node")]
#[deprecated(note = "use `MAX_COUNTER`")]
pub const NUMBERS: u64 = crate::config::MAX_COUNTER;

#[cfg(feature = "node")]
#[deprecated(note = "use `MemberRole`")]
pub type Standing = crate::raft::configuration::MemberRole;

#[cfg(feature = "node")]
#[deprecated(note = "use `ExpiredZnode`")]
pub type Worn = crate::service::command::ExpiredZnode;

#[cfg(feature = "node")]
#[deprecated(note = "use `IdleSession`")]
pub type Silent = crate::service::command::IdleSession;

#[cfg(feature = "sim")]
pub(crate) mod sim {
    use alloc::string::String;
    use alloc::vec::Vec;

    use otterkeeper_sim::scenario::{ScriptError, Shrink, interventions};
    use otterkeeper_sim::sim::{Intervention, Sim, SimEventKind, TimedIntervention};

    #[deprecated(note = "use `TimedAction`")]
    pub type Deed = TimedIntervention;

    #[deprecated(note = "use `EventDetail`")]
    pub type What = SimEventKind;

    #[deprecated(note = "use `Shrink`")]
    pub type Lessen = Shrink;

    #[deprecated(note = "use `ScriptError`")]
    pub type Miss = ScriptError;

    #[deprecated(note = "use `parse_actions`")]
    pub fn deeds(sim: &Sim, words: &[&str]) -> Result<Vec<Intervention>, String> {
        interventions(sim, words)
    }

    pub mod linear {
        pub use otterkeeper_sim::sim::judge::{Behind, Judgement, Met, Misfit};
        pub use otterkeeper_sim::sim::linearizability::{
            BUDGET, Cell, Contradiction, History, Operation, Outcome, Reason, Step, Verdict,
        };

        #[deprecated(note = "use `Outcome`")]
        pub type What = Outcome;
    }

    pub mod shrink {
        pub use otterkeeper_sim::scenario::Case;
        pub use otterkeeper_sim::scenario::pieces::Pieces;

        pub const RUNS: u32 = Case::RUNS;
    }

    pub mod tell {
        pub use otterkeeper_sim::scenario::write::{intervention as deed, settings};
    }
}
