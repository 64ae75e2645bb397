//! Decides whether a leader may add an empty server without an operator. The driver finds and
//! authenticates such servers.
// See docs/design-rules.md#auto-join.

use alloc::vec::Vec;
use core::fmt;

use crate::base::time::Span;
use crate::config::Flaw;
use crate::members::{Change, Member};
use crate::node::View;
use crate::service::command::Reconfigure;

/// Why a leader does not add an empty server by itself, or not yet.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Objection {
    /// This member does not lead, or another change is in progress.
    Busy,
    /// The server is a member already.
    Member,
    /// An operator has removed the member with this ID.
    Removed,
    /// The member with this ID has not been silent for long enough.
    NotSilent,
    /// A majority of the voters has not answered lately.
    NoQuorum,
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Busy => "another membership change is in progress",
            Self::Member => "it is already a member",
            Self::Removed => {
                "an operator removed this ID, so only `otterkeeper cluster add` can bring it back"
            }
            Self::NotSilent => "the member that it replaces has not been silent for long enough",
            Self::NoQuorum => "a majority of the voters are not responding",
        })
    }
}

impl View<'_> {
    /// The change that adds `applicant` in the role that it asks for, or swaps it in for the member
    /// with its ID once that member has not answered this leader for `silence`. Like every change,
    /// it begins with the new replica as a learner.
    ///
    /// # Errors
    /// Why the applicant must wait.
    pub fn auto_join(&self, applicant: &Member, silence: Span) -> Result<Reconfigure, Objection> {
        let replica = &self.node.replica;
        let (raft, members) = (&replica.raft, replica.machine.members());
        if !replica.serves_as_leader()
            || replica.awaits_oldest_level()
            || replica.machine.blocks_additions()
        {
            return Err(Objection::Busy);
        }
        let role = match members.wanted().member(applicant.id) {
            Some(old) if old.replica == applicant.replica => return Err(Objection::Member),
            Some(old) => {
                let is_silent = raft.silence_of(old.id).is_some_and(|span| silence <= span);
                if !is_silent && !self.settings().has_planted_bug(Flaw::ReplacesLiveMember) {
                    return Err(Objection::NotSilent);
                }
                old.role
            }
            None if members.settled().member(applicant.id).is_some() => {
                return Err(Objection::Busy);
            }
            None if members.was_removed(applicant.id)
                && !self.settings().has_planted_bug(Flaw::RemovalForgotten) =>
            {
                return Err(Objection::Removed);
            }
            None => applicant.role,
        };
        let voters: Vec<_> = members.settled().voters().collect();
        if !raft.reaches_majority_without(&voters, Some(applicant.id)) {
            return Err(Objection::NoQuorum);
        }
        let joining = Vec::from([applicant.with_role(role)]);
        let leaving = Vec::new();
        Ok(Reconfigure {
            version: Some(replica.machine.members_revision()),
            change: Change::Incremental { joining, leaving },
        })
    }
}
