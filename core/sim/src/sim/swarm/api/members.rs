//! The model's membership: which `reconfig` is refused and why, and which entry completes one.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::user::User;
use crate::base::id::{Index, NodeId, ReplicaId};
use crate::members::{Configuration, MemberRole};
use crate::request::{Error, Reconfig};

#[derive(Clone, Copy, PartialEq, Eq)]
struct Member {
    replica: ReplicaId,
    votes: bool,
    /// A founder has no address until a `reconfig` lists it.
    has_address: bool,
}

type Members = BTreeMap<NodeId, Member>;

/// Each member, and whether it votes.
pub(super) type Roles = Vec<(NodeId, bool)>;

#[derive(Default)]
pub(super) struct Membership {
    members: Members,
    pub(super) version: Index,
    /// The entry that asked for the change in progress, and the members that it wants.
    pending: Option<(Index, Members)>,
}

/// A member's line in a `reconfig`.
pub(super) fn line(id: NodeId, votes: bool) -> String {
    let role = if votes { "participant" } else { "observer" };
    format!("server.{id}=host{id}:2888:3888:{role};host{id}:2181")
}

/// Reads the members in a `reconfig`, or in its reply.
pub(super) fn parse(text: &str) -> Roles {
    let role = |line: &str| {
        let (id, rest) = line.strip_prefix("server.")?.split_once('=')?;
        Some((NodeId(id.parse().ok()?), rest.contains(":participant")))
    };
    text.split([',', '\n']).filter_map(role).collect()
}

/// Whether a request in the log asks for the same as a client's. The server adds to the text.
pub(super) fn is_same_change(logged: &Reconfig, sent: &Reconfig) -> bool {
    parse(&logged.joining) == parse(&sent.joining)
        && parse(&logged.members) == parse(&sent.members)
        && (&logged.leaving, logged.version) == (&sent.leaving, sent.version)
}

fn members_of(configuration: &Configuration) -> Members {
    let members = configuration.members().iter().map(|member| {
        let known = Member {
            replica: member.replica,
            votes: member.role == MemberRole::Voter,
            has_address: !member.address.is_empty(),
        };
        (member.id, known)
    });
    members.collect()
}

impl Membership {
    pub(super) fn new(founders: &Configuration, version: Index) -> Self {
        Self {
            members: members_of(founders),
            version,
            pending: None,
        }
    }

    pub(super) fn roles(&self) -> Roles {
        let members = self.members.iter();
        members.map(|(id, member)| (*id, member.votes)).collect()
    }

    /// Starts the change that the entry at `index` asks for.
    pub(super) fn start(
        &mut self,
        index: Index,
        request: &Reconfig,
        user: User,
    ) -> Result<(), Error> {
        if self.pending.is_some() {
            return Err(Error::ReconfigInProgress);
        }
        if request
            .version
            .is_some_and(|version| version != self.version)
        {
            return Err(Error::BadVersion);
        }
        let mut wanted = self.members.clone();
        let mut joining = parse(&request.members);
        if joining.is_empty() {
            joining = parse(&request.joining);
            let is_leaving = |id: &NodeId| {
                let mut leaving = request.leaving.split(',');
                leaving.any(|number| number.parse() == Ok(id.0))
            };
            wanted.retain(|id, _| !is_leaving(id));
        } else {
            wanted.clear();
        }
        let mut has_unknown_server = false;
        for (id, votes) in joining {
            let met = request.met.iter().find(|(other, _)| *other == id);
            let known = self.members.get(&id).map(|member| member.replica);
            let replica = met.map(|(_, replica)| *replica).or(known);
            has_unknown_server |= replica.is_none();
            let member = Member {
                replica: replica.unwrap_or(ReplicaId(0)),
                votes,
                has_address: true,
            };
            wanted.insert(id, member);
        }
        if !wanted.values().any(|member| member.votes) {
            Err(Error::BadArguments)
        } else if user != User::SUPER {
            Err(Error::NoAuth)
        } else if has_unknown_server {
            Err(Error::NewConfigNoQuorum)
        } else {
            self.pending = Some((index, wanted));
            Ok(())
        }
    }

    /// Returns whether this committed configuration completes the change in progress.
    pub(super) fn complete(&mut self, index: Index, configuration: &Configuration) -> bool {
        let is_reached = |(_, wanted): &mut (Index, Members)| {
            !configuration.is_joint() && *wanted == members_of(configuration)
        };
        let Some((_, wanted)) = self.pending.take_if(is_reached) else {
            return false;
        };
        (self.members, self.version) = (wanted, index);
        true
    }

    /// Returns whether the leader has given up the change in progress, and not an earlier one.
    pub(super) fn abandon(&mut self, change: Index) -> bool {
        self.pending.take_if(|(at, _)| *at == change).is_some()
    }
}
