//! Conditions for `RunUntil`.

use crate::message::kind::KINDS;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    Leader,
    Commit,
    StepDown,
    Watch,
    Violation,
    /// A message of this kind is sent.
    Sent(&'static str),
}

impl Until {
    /// All conditions that are not about messages.
    pub(crate) const TURNS: [Self; 5] = [
        Self::Leader,
        Self::Commit,
        Self::StepDown,
        Self::Watch,
        Self::Violation,
    ];

    /// All conditions, with one for each kind of messages.
    pub fn all() -> impl Iterator<Item = Self> {
        let kinds = KINDS.iter().map(|kind| Self::Sent(kind));
        Self::TURNS.into_iter().chain(kinds)
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Sent(kind) => kind,
            Self::Leader => "leader",
            Self::Commit => "commit",
            Self::StepDown => "step-down",
            Self::Watch => "watch",
            Self::Violation => "violation",
        }
    }
}
