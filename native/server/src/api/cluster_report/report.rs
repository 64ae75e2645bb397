//! The report on itself that a member gives to viewers of the cluster.

use std::time::Instant;

use otterkeeper_api::Decimal;
use otterkeeper_api::cluster::{Link, Report, RoleChange};
use otterkeeper_api::names::{self, Reason, State, Stream};
use otterkeeper_api::status::{Lifecycle, Status};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::internal::Unfit;
use otterkeeper_node::members::MemberRole;
use otterkeeper_node::node::{PeerState, View};
use otterkeeper_node::raft::note::{Role, RoleReason};
use otterkeeper_node::raft::view::PeerView;
use serde::{Deserialize, Serialize};

use super::ms_since_1970;
use crate::driver::{NodeHandle, RoleChanges};
use crate::maintenance::samples::Totals;
use crate::os::Usage;
use crate::peer::{LinkView, Peers};

/// What a member answers when another one asks for its report.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Answer {
    pub(super) state: State,
    /// Absent until the member has a node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) report: Option<Report>,
}

/// Supplies this member's status, which the HTTP API defines.
pub(super) type Summarize = fn(&Peers, &NodeHandle) -> Status;

pub(super) fn of_member(peers: &Peers, summarize: Summarize) -> Answer {
    let node = peers.lifecycle().node();
    let report = node.map(|handle| of_node(peers, &handle, summarize(peers, &handle)));
    let state = match report {
        Some(_) => State::Running,
        None => state_without_node(peers),
    };
    Answer { state, report }
}

fn of_node(peers: &Peers, node: &NodeHandle, status: Status) -> Report {
    let (totals, usage) = (Totals::read(node), Usage::read());
    let (lifecycle, changes) = (lifecycle(peers), changes(&node.role_changes()));
    node.with_view(|view| Report {
        lifecycle,
        version: status.version.clone(),
        role: status.role,
        halted: view.is_halted(),
        term: status.term,
        voted_for: view.voted_for().map(NodeId::server_id),
        leader: status.leader,
        committed: status.committed,
        applied: status.applied,
        durable: status.durable,
        first: Decimal(view.first_index().0),
        last: Decimal(view.last().index.0),
        last_term: view.last().term.0,
        log_bytes: view.log_bytes(),
        snapshot: view
            .snapshot()
            .map(|snapshot| Decimal(snapshot.last.index.0)),
        digest: status.digest.clone().unwrap_or_default(),
        znodes: status.znodes,
        data_bytes: status.data_bytes,
        sessions: status.sessions,
        connections: status.connections as u64,
        watches: status.watches as u64,
        pending: view.pending_commands() as u64,
        memory_bytes: usage.memory_bytes,
        cpu_ms: usage.cpu_ms,
        reads: totals.reads,
        writes: totals.writes.all,
        syncs: totals.syncs.all,
        disk_nearly_full: status.disk_nearly_full,
        only_deletes: status.only_deletes,
        unfit: view.unfitness().into_iter().map(unfit_name).collect(),
        status: Box::new(status),
        links: links(&view, peers),
        changes,
        uptime_ms: node.uptime().as_millis() as u64,
        load: node.activity().total(Instant::now()),
        troubles: node.troubles().recent(Instant::now()),
    })
}

/// The links to the other members of the configuration.
fn links(view: &View<'_>, peers: &Peers) -> Vec<Link> {
    let (streams, configuration) = (view.peers(), view.configuration());
    let links = peers.links().into_iter();
    let links = links.filter(|link| configuration.member(link.to).is_some());
    links
        .map(|link| {
            let silence = peers.silence_of(link.to).filter(|_| !link.is_up);
            Link {
                silent_ms: silence.map(|time| time.as_millis() as u64),
                error: peers.last_error(link.to).filter(|_| !link.is_up),
                ..of_link(&link, streams.iter().find(|peer| peer.id == link.to))
            }
        })
        .collect()
}

/// A link, and how a leader sends entries over it.
fn of_link(link: &LinkView, stream: Option<&PeerView>) -> Link {
    Link {
        to: link.to.server_id(),
        up: link.is_up,
        round_trip_us: link.round_trip.map(|time| time.as_micros() as u64),
        min_round_trip_us: link.min_round_trip.map(|time| time.as_micros() as u64),
        silent_ms: None,
        error: None,
        sent_bytes: link.sent_bytes,
        received_bytes: link.received_bytes,
        matched: stream.map(|peer| Decimal(peer.matched.0)),
        next: stream.map(|peer| Decimal(peer.next.0)),
        stream: stream.map(|peer| stream_name(peer.state)),
        inflight: stream.map(|peer| peer.inflight),
    }
}

fn changes(changes: &RoleChanges) -> Vec<RoleChange> {
    let changes = changes.iter().map(|change| RoleChange {
        at_ms: ms_since_1970(change.at),
        role: role_name(change.role),
        term: change.term.0,
        leader: change.leader.map(NodeId::server_id),
        why: change.why.map(reason_name),
    });
    changes.collect()
}

pub(crate) fn lifecycle(peers: &Peers) -> Lifecycle {
    let status = peers.lifecycle().status();
    Lifecycle {
        state: status.phase.name().to_owned(),
        waits_for: status.waits_for,
        command: status.remedy.and_then(|remedy| remedy.command()),
    }
}

pub(crate) fn state_without_node(peers: &Peers) -> State {
    if peers.lifecycle().is_joining() {
        State::Joining
    } else {
        State::Forming
    }
}

pub(crate) fn role_name(role: Role) -> names::Role {
    match role {
        Role::Follower => names::Role::Follower,
        Role::PreCandidate => names::Role::PreCandidate,
        Role::Candidate => names::Role::Candidate,
        Role::Leader => names::Role::Leader,
    }
}

pub(crate) fn stream_name(state: PeerState) -> Stream {
    match state {
        PeerState::Probe => Stream::Probe,
        PeerState::Replicate => Stream::Replicate,
        PeerState::Snapshot => Stream::Snapshot,
    }
}

pub(crate) fn member_role_name(role: MemberRole) -> names::MemberRole {
    match role {
        MemberRole::Voter => names::MemberRole::Voter,
        MemberRole::Learner => names::MemberRole::Learner,
        MemberRole::Incoming => names::MemberRole::Incoming,
        MemberRole::Outgoing => names::MemberRole::Outgoing,
        MemberRole::Demoted => names::MemberRole::Demoted,
    }
}

fn reason_name(why: RoleReason) -> Reason {
    match why {
        RoleReason::ElectionTimeout => Reason::ElectionTimeout,
        RoleReason::Asked => Reason::Asked,
        RoleReason::PreVoteWon => Reason::PreVoteWon,
        RoleReason::Won => Reason::Won,
        RoleReason::Lost => Reason::Lost,
        RoleReason::HigherTerm => Reason::HigherTerm,
        RoleReason::LeaderFound => Reason::LeaderFound,
        RoleReason::Voted => Reason::Voted,
        RoleReason::NoQuorum => Reason::NoQuorum,
        RoleReason::DiskStalled => Reason::DiskStalled,
        RoleReason::Removed => Reason::Removed,
        RoleReason::LeadershipTransferred => Reason::LeadershipTransferred,
    }
}

fn unfit_name(why: Unfit) -> names::Unfit {
    match why {
        Unfit::CorruptMemory => names::Unfit::CorruptMemory,
        Unfit::FullDisk => names::Unfit::FullDisk,
        Unfit::WrongClock => names::Unfit::WrongClock,
        Unfit::DamagedFiles => names::Unfit::DamagedFiles,
        Unfit::LostDirectory => names::Unfit::LostDirectory,
    }
}
