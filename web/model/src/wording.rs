//! What happens in a cluster, as sentences in the visitor's language. The event list, the live
//! region and the inspector share them. They say only what the core reports.

mod client;
mod finding;
mod intervention;
pub mod markup;
mod message;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::node::{CloseReason, Note, PeerState, SnapshotStage};
use otterkeeper_sim::raft::note::{
    Note as RaftNote, Role, RoleReason, TransferEnd, TransferStage, VoteRefusal,
};
use otterkeeper_sim::sim::{ClientId, End, EventDetail, LossReason, Property, SimEvent};

pub use self::client::describe_client_event;
pub use self::finding::{finding, halt, misfit};
pub use self::intervention::intervention_text;
pub use self::message::{end, flight, kind, says};
use crate::clusters::WORKLOAD;
use crate::i18n::{Word, Words};

/// The source of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Actor {
    Node(NodeId),
    Client(ClientId),
    Visitor,
    Check,
}

pub fn actor(what: &EventDetail) -> Actor {
    match what {
        EventDetail::Note { node, .. }
        | EventDetail::Synced { node, .. }
        | EventDetail::Booted { node }
        | EventDetail::Halted { node, .. }
        | EventDetail::Died { node, .. } => Actor::Node(*node),
        EventDetail::Client { client, .. } => Actor::Client(*client),
        EventDetail::Intervened(_) => Actor::Visitor,
        EventDetail::Violated(_) => Actor::Check,
        EventDetail::Lost { from, .. } | EventDetail::Delivered { from, .. } => match from {
            End::Node(node) => Actor::Node(*node),
            End::Client(client) => Actor::Client(*client),
        },
    }
}

pub fn describe_event(words: &Words, event: &SimEvent) -> String {
    match &event.what {
        EventDetail::Note { node, note } => noted(words, node.0, note),
        EventDetail::Delivered { .. } | EventDetail::Synced { .. } => String::new(),
        EventDetail::Lost {
            from,
            to,
            body,
            why,
            ..
        } => {
            let key = match why {
                LossReason::Chance => "lost-chance",
                LossReason::Cut => "lost-cut",
                LossReason::Down => "lost-down",
                LossReason::Dropped => "lost-dropped",
                LossReason::NotAdmitted => "lost-not-admitted",
            };
            let (from, to) = (end(words, *from), end(words, *to));
            words.with(key, &args![what = kind(words, body), from, to])
        }
        EventDetail::Booted { node } => words.with("booted", &args![node]),
        EventDetail::Died { node, lost: 0 } => words.with("died", &args![node]),
        EventDetail::Died { node, lost } => words.with(
            "died-lost",
            &args![node, lost = Word::Count(u64::from(*lost))],
        ),
        EventDetail::Halted { node, why } => {
            words.with("halted", &args![node, why = halt(words, why)])
        }
        EventDetail::Client { client, event } => describe_client_event(words, *client, event),
        EventDetail::Intervened(one) => intervention_text(words, one),
        EventDetail::Violated(violation) => {
            let name = guarantee(words, violation.property);
            let text = finding(words, &violation.seen);
            words.with("violated", &args![name, text])
        }
    }
}

/// The name of a client: a capital letter, as long as there are letters.
pub fn client_name(client: ClientId) -> String {
    let hook = client_hook(client);
    if hook.len() == 1 {
        hook.to_ascii_uppercase()
    } else {
        hook
    }
}

impl From<ClientId> for Word {
    fn from(client: ClientId) -> Self {
        Self::Text(client_name(client))
    }
}

/// The name of a client in test ids. The page's own clients have small letters there, and those
/// that scripts call `a` to `z` have capitals.
pub fn client_hook(client: ClientId) -> String {
    match client.0 {
        id @ 1..=26 => char::from(b'a' + (id - 1) as u8).to_string(),
        id @ 97..=122 => char::from(b'A' + (id - 97) as u8).to_string(),
        id @ WORKLOAD.. => format!("w{}", id - WORKLOAD + 1),
        id => format!("c{id}"),
    }
}

/// Recipes store `client` and a number as the name of a client, and a claim adds `#` and a random
/// mark. The page shows the client's letter instead.
pub fn stored_name(data: &str) -> String {
    let id = data
        .trim_matches('"')
        .strip_prefix("client ")
        .and_then(|rest| rest.split('#').next()?.parse().ok());
    id.map_or_else(|| data.to_owned(), |id| client_name(ClientId(id)))
}

pub fn guarantee(words: &Words, guarantee: Property) -> String {
    words.get(&guarantee_key("invariant", guarantee))
}

/// What a guarantee promises, as a sentence.
pub fn promise(words: &Words, guarantee: Property) -> String {
    words.get(&guarantee_key("promise", guarantee))
}

/// The key of one of the two texts of a guarantee. A test makes sure that all of them exist.
pub(crate) fn guarantee_key(kind: &str, guarantee: Property) -> String {
    match guarantee {
        Property::OneChange => format!("{kind}-one-change"),
        _ => format!("{kind}-{}", guarantee.name()),
    }
}

pub fn role(words: &Words, role: Role) -> String {
    words.get(role_name(role))
}

/// The key of a role's name.
pub const fn role_name(role: Role) -> &'static str {
    match role {
        Role::Follower => "role-follower",
        Role::PreCandidate => "role-pre-candidate",
        Role::Candidate => "role-candidate",
        Role::Leader => "role-leader",
    }
}

/// The reason for which a connection was closed; `None` if it broke.
pub fn close_reason(words: &Words, reason: Option<CloseReason>) -> String {
    words.get(match reason {
        None => "close-reason-broken",
        Some(CloseReason::Closed) => "close-reason-closed",
        Some(CloseReason::Expired) => "close-reason-expired",
        Some(CloseReason::Moved) => "close-reason-moved",
        Some(CloseReason::Behind) => "close-reason-behind",
        Some(CloseReason::Leaderless) => "close-reason-leaderless",
        Some(CloseReason::SnapshotInstalled) => "close-reason-snapshot",
        Some(CloseReason::AuthFailed) => "close-reason-auth-failed",
        Some(CloseReason::ReadOnlyOver) => "close-reason-read-only-over",
        Some(CloseReason::Refused) => "close-reason-refused",
    })
}

/// Thousandths in per cent.
pub fn percent(per_mille: u32) -> String {
    match per_mille % 10 {
        0 => format!("{}", per_mille / 10),
        tenth => format!("{}.{tenth}", per_mille / 10),
    }
}

/// A sentence about a node, with the other numbers that it names.
fn of_node(words: &Words, node: u64, key: &str, numbers: &[(&str, u64)]) -> String {
    let mut arguments = Vec::from(args![node]);
    arguments.extend(numbers.iter().map(|&(name, number)| (name, number.into())));
    words.with(key, &arguments)
}

fn noted(words: &Words, node: u64, note: &Note) -> String {
    let say = |key: &str, numbers: &[(&str, u64)]| of_node(words, node, key, numbers);
    match note {
        Note::Raft(note) => raft_note(words, node, note),
        Note::SessionExpiring { session } => say("session-expiring", &[("session", session.0)]),
        Note::SessionOpened { session } => say("session-opened", &[("session", session.0)]),
        Note::SessionClosed { session, expired } => {
            let key = if *expired {
                "session-expired"
            } else {
                "session-closed"
            };
            say(key, &[("session", session.0)])
        }
        Note::StallForgiven { us } => say("stall-forgiven", &[("ms", us / 1_000)]),
        Note::Snapshot { last, stage } => {
            let key = match stage {
                SnapshotStage::Taken => "snapshot-taken",
                SnapshotStage::InForce => "snapshot-in-force",
                SnapshotStage::Offered => "snapshot-offered",
                SnapshotStage::Installed => "snapshot-installed",
            };
            say(key, &[("index", last.0)])
        }
        Note::Applied { .. } | Note::ReadServed { .. } => say("nothing", &[]),
    }
}

fn raft_note(words: &Words, node: u64, note: &RaftNote) -> String {
    let say = |key: &str, numbers: &[(&str, u64)]| of_node(words, node, key, numbers);
    match note {
        RaftNote::Role { role, term, why } => say(
            role_key(*role, *why),
            &[("term", term.0), ("next", term.next().0)],
        ),
        RaftNote::Voted {
            candidate,
            term,
            pre,
            refused,
        } => {
            let key = match (pre, refused) {
                (true, None) => "pre-voted",
                (false, None) => "voted",
                (true, Some(_)) => "pre-vote-refused",
                (false, Some(_)) => "vote-refused",
            };
            let why = refused.as_ref().map(|refusal| refusal_text(words, refusal));
            let arguments = args![node, candidate, term, why = why.unwrap_or_default()];
            words.with(key, &arguments)
        }
        RaftNote::Truncated { from, to, leader } if from == to => {
            say("truncated-one", &[("index", from.0), ("leader", leader.0)])
        }
        RaftNote::Truncated { from, to, leader } => say(
            "truncated",
            &[("from", from.0), ("to", to.0), ("leader", leader.0)],
        ),
        RaftNote::Committed { index } => say("committed", &[("index", index.0)]),
        RaftNote::Refused { leader, prev, hint } => say(
            "append-refused",
            &[
                ("leader", leader.0),
                ("prev", prev.index.0),
                ("hint", hint.index.0),
            ],
        ),
        RaftNote::Stream { peer, state, .. } => {
            let key = match state {
                PeerState::Replicate => "streams",
                PeerState::Snapshot => "streams-snapshot",
                PeerState::Probe => "streams-no-more",
            };
            say(key, &[("peer", peer.0)])
        }
        RaftNote::Rewound { peer, next } => say("rewound", &[("peer", peer.0), ("next", next.0)]),
        RaftNote::ClockBehind { by } => say("clock-behind", &[("seconds", by.as_ms() / 1_000)]),
        RaftNote::ReadConfirmed { index, .. } => say("read-confirmed", &[("index", index.0)]),
        RaftNote::ReadsLost { count } => say("reads-lost", &[("count", *count)]),
        RaftNote::Configured { index, joint } => {
            let key = if *joint {
                "configured-joint"
            } else {
                "configured"
            };
            say(key, &[("index", index.0)])
        }
        RaftNote::Transfer { to, stage } => {
            let key = match stage {
                TransferStage::Begun => "transfer-begun",
                TransferStage::Requested => "transfer-sent",
                TransferStage::Ended(TransferEnd::Done) => "transfer-done",
                TransferStage::Ended(TransferEnd::TimedOut) => "transfer-timed-out",
                TransferStage::Ended(TransferEnd::Cancelled) => "transfer-cancelled",
                TransferStage::Ended(TransferEnd::Overtaken(_)) => "transfer-overtaken",
            };
            say(key, &[("to", to.0)])
        }
    }
}

/// The translation key of the sentence for a node's change of role.
const fn role_key(role: Role, why: RoleReason) -> &'static str {
    match (role, why) {
        (Role::Leader, _) => "leads",
        (Role::PreCandidate, RoleReason::Asked) => "pre-candidate-asked",
        (Role::PreCandidate, _) => "pre-candidate",
        (Role::Candidate, RoleReason::Asked) => "candidate-asked",
        (Role::Candidate, _) => "candidate",
        (Role::Follower, RoleReason::HigherTerm) => "follower-higher-term",
        (Role::Follower, RoleReason::LeaderFound) => "follower-leader-found",
        (Role::Follower, RoleReason::NoQuorum) => "follower-no-quorum",
        (Role::Follower, RoleReason::LeadershipTransferred) => "follower-transferred",
        (Role::Follower, RoleReason::DiskStalled) => "follower-disk-stalled",
        (Role::Follower, RoleReason::Lost) => "follower-lost",
        (Role::Follower, _) => "follower",
    }
}

/// Why a node refuses its vote.
fn refusal_text(words: &Words, refusal: &VoteRefusal) -> String {
    match refusal {
        VoteRefusal::OldTerm { own } => words.with("refusal-old-term", &args![own]),
        VoteRefusal::VotedFor { other } => words.with("refusal-voted", &args![other]),
        VoteRefusal::LogBehind { own, theirs } => words.with(
            "refusal-log",
            &args![
                own = own.index.0,
                ownterm = own.term.0,
                theirs = theirs.index.0,
                theirterm = theirs.term.0
            ],
        ),
        VoteRefusal::LeaderAlive { leader } => words.with("refusal-leader", &args![leader]),
        VoteRefusal::Promised { to: Some(leader) } => {
            words.with("refusal-promised", &args![leader])
        }
        VoteRefusal::Promised { to: None } => words.get("refusal-restarted"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use otterkeeper_sim::base::id::Index;

    #[test]
    fn a_membership_change_is_described() {
        for lang in [Lang::En, Lang::Ko] {
            let words = Words::new(lang);
            let text = |joint| {
                let index = Index(77);
                noted(
                    &words,
                    3,
                    &Note::Raft(RaftNote::Configured { index, joint }),
                )
            };
            assert!(text(false).contains("77"), "{}", text(false));
            assert!(text(true).contains("77"), "{}", text(true));
            assert_ne!(text(false), text(true));
        }
    }
}
