//! The real cluster as its members report it. Nothing here is guessed: what no member says stays
//! unknown.

use otterkeeper_api::names::{self, MemberRole, Reason, Stream};
use otterkeeper_api::status::Lifecycle;
use otterkeeper_api::{Decimal, cluster as api};
use otterkeeper_sim::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::cluster_view::{ClusterView, MemberView, ServiceView};
use otterkeeper_sim::node::{Note, PeerState};
use otterkeeper_sim::raft::note::{Note as RaftNote, Role, RoleReason};
use otterkeeper_sim::raft::view::PeerView;
use otterkeeper_sim::sim::{LinkProfile, LinkState};

/// How many changes are kept.
const CHANGES: usize = 200;

/// The state of all members, as collected by one server.
#[derive(Default)]
pub struct Reported {
    /// The member that collected the reports.
    pub by: u64,
    pub at_ms: u64,
    /// The state of that server, unless it is an ordinary member.
    pub waits: Option<Waits>,
    pub settings: Settings,
    pub members: Vec<Member>,
    /// How many more voters can fail, by the server's rule.
    pub failure_tolerance: usize,
    /// The changes of all members that the page has heard of, the newest first.
    pub changes: Vec<Change>,
}

/// A transitional state in which a server is waiting for something.
pub struct Waits {
    pub state: String,
    /// What it waits for and what to do, in the server's words.
    pub advice: String,
}

impl Waits {
    fn new(lifecycle: Lifecycle) -> Option<Self> {
        Some(Self {
            state: lifecycle.state,
            advice: lifecycle.waits_for?,
        })
    }
}

/// The timeouts of the cluster, in ms.
#[derive(Clone, Copy, Default)]
pub struct Settings {
    /// Shortest and longest.
    pub election: (u64, u64),
    pub heartbeat: u64,
    /// Shortest and longest.
    pub session: (u64, u64),
}

/// A member, and what it says of itself if it answers.
pub struct Member {
    pub id: NodeId,
    /// Its role in the configuration.
    pub role: MemberRole,
    pub address: String,
    /// Why it does not answer.
    pub why: String,
    /// The age of its report, or the time since its last answer.
    pub age_ms: u64,
    pub report: Option<Report>,
}

pub struct Report {
    pub waits: Option<Waits>,
    pub view: MemberView,
    pub service: ServiceView,
    pub version: String,
    pub data_bytes: u64,
    pub memory_bytes: Option<u64>,
    pub disk_nearly_full: bool,
    pub only_deletes: bool,
    /// Total reads, writes and syncs since its process started.
    totals: [u64; 3],
    /// Reads, writes and syncs per second since the previous report.
    pub rates: Option<[u64; 3]>,
    pub links: Vec<Link>,
}

/// A member's connections to another one.
pub struct Link {
    pub to: NodeId,
    pub up: bool,
    pub round_trip_us: Option<u64>,
    /// Bytes that were sent and received since the start.
    bytes: [u64; 2],
    /// Bytes sent and received per second.
    pub rates: Option<[u64; 2]>,
    /// What a leader knows of the other member.
    peer: Option<PeerView>,
}

/// A change of a member's role, term or leader.
#[derive(Clone, PartialEq)]
pub struct Change {
    pub at_ms: u64,
    pub member: NodeId,
    pub term: Term,
    pub role: Role,
    pub leader: Option<u64>,
    /// The reason, as the core reports it.
    pub note: Option<Note>,
}

impl Reported {
    pub fn new(cluster: api::Cluster) -> Self {
        let mut changes = Vec::new();
        for (id, report) in cluster.reports() {
            for change in &report.changes {
                insert(&mut changes, Change::new(NodeId(id), change));
            }
        }
        let settings = cluster.settings.unwrap_or_default();
        Self {
            changes,
            by: cluster.id,
            waits: cluster.lifecycle.and_then(Waits::new),
            at_ms: cluster.at_ms,
            failure_tolerance: cluster.failure_tolerance.unwrap_or(0),
            settings: Settings {
                election: settings.election_timeout_ms.into(),
                heartbeat: settings.heartbeat_ms,
                session: settings.session_timeout_ms.into(),
            },
            members: cluster.members.into_iter().map(Member::new).collect(),
        }
    }

    /// Computes per-second rates from the previous report, and keeps the earlier changes, which a
    /// member that is gone no longer reports.
    pub fn follow(&mut self, before: &Self) {
        for change in &before.changes {
            insert(&mut self.changes, change.clone());
        }
        self.name_former_leaders();
        let per_second = |now: u64, then: u64, ms: u64| {
            let more = now.checked_sub(then)?;
            (more * 1_000).checked_div(ms)
        };
        for member in &mut self.members {
            let old = before.members.iter().find(|old| old.id == member.id);
            let made = |at_ms: u64, age_ms: u64| at_ms.saturating_sub(age_ms);
            let Some((old, past)) = old.and_then(|old| Some((old, old.report.as_ref()?))) else {
                continue;
            };
            let ms = made(self.at_ms, member.age_ms).saturating_sub(made(before.at_ms, old.age_ms));
            let Some(report) = &mut member.report else {
                continue;
            };
            let rate = |place: usize| per_second(report.totals[place], past.totals[place], ms);
            report.rates = match (rate(0), rate(1), rate(2)) {
                (Some(reads), Some(writes), Some(syncs)) => Some([reads, writes, syncs]),
                // Either the process has restarted, or this is the same report again.
                _ => past.rates.filter(|_| ms == 0),
            };
            for link in &mut report.links {
                let past = past.links.iter().find(|past| past.to == link.to);
                let rate = |place: usize| per_second(link.bytes[place], past?.bytes[place], ms);
                link.rates = match (rate(0), rate(1)) {
                    (Some(sent), Some(received)) => Some([sent, received]),
                    _ => past.and_then(|past| past.rates).filter(|_| ms == 0),
                };
            }
        }
    }

    pub fn get(&self, id: NodeId) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }

    pub fn report(&self, id: NodeId) -> Option<&Report> {
        self.get(id)?.report.as_ref()
    }

    pub fn voters(&self) -> Vec<NodeId> {
        let voters = self.members.iter().filter(|member| member.votes());
        voters.map(|member| member.id).collect()
    }

    /// Adds the election wins that are known only from followers' reports.
    fn name_former_leaders(&mut self) {
        for change in self.changes.clone().into_iter().rev() {
            let (role, term, why) = (Role::Leader, change.term, RoleReason::Won);
            if let Some(leader) = change.leader {
                let won = Change {
                    member: NodeId(leader),
                    role,
                    note: Some(Note::Raft(RaftNote::Role { role, term, why })),
                    ..change
                };
                insert(&mut self.changes, won);
            }
        }
    }
}

/// Adds a change to a list that has the newest first, unless it is known.
fn insert(changes: &mut Vec<Change>, new: Change) {
    let is_same = |known: &Change| {
        (known.member, known.term, known.role) == (new.member, new.term, new.role)
            && (new.role == Role::Leader || (known.at_ms, known.leader) == (new.at_ms, new.leader))
    };
    if !changes.iter().any(is_same) {
        let position = changes.partition_point(|known| known.at_ms > new.at_ms);
        changes.insert(position, new);
        changes.truncate(CHANGES);
    }
}

impl Member {
    fn new(member: api::ClusterMember) -> Self {
        let (id, votes) = (NodeId(member.id), member.role != MemberRole::Learner);
        Self {
            id,
            role: member.role,
            address: member.address,
            why: member.why.unwrap_or_default(),
            age_ms: member.age_ms.unwrap_or_default(),
            report: member.report.map(|report| Report::new(id, votes, report)),
        }
    }

    pub const fn is_learner(&self) -> bool {
        matches!(self.role, MemberRole::Learner)
    }

    const fn votes(&self) -> bool {
        !matches!(self.role, MemberRole::Learner | MemberRole::Demoted)
    }
}

impl Report {
    fn new(id: NodeId, votes: bool, report: api::Report) -> Self {
        // The page draws no timers of real members. Those that may not vote have none.
        let due = if votes { Time(0) } else { Time::NEVER };
        let digest = u64::from_str_radix(&report.digest, 16);
        Self {
            view: MemberView {
                id,
                role: role(report.role),
                halted: report.halted,
                term: Term(report.term),
                voted_for: report.voted_for.map(NodeId),
                leader: report.leader.map(NodeId),
                commit: Index(report.committed.0),
                applied: Index(report.applied.0),
                durable: Index(report.durable.0),
                first: Index(report.first.0),
                last: LogId {
                    index: Index(report.last.0),
                    term: Term(report.last_term),
                },
                log_bytes: report.log_bytes,
                snapshot: report.snapshot.map(|last| Index(last.0)),
                election_timer: (Time(0), due),
                heard: None,
            },
            service: ServiceView {
                connections: report.connections,
                pending_commands: report.pending,
                sessions: report.sessions,
                znodes: report.znodes,
                watches: report.watches,
                digest: digest.unwrap_or_default(),
            },
            version: report.version,
            waits: Waits::new(report.lifecycle),
            data_bytes: report.data_bytes,
            memory_bytes: report.memory_bytes,
            disk_nearly_full: report.disk_nearly_full,
            only_deletes: report.only_deletes,
            totals: [report.reads, report.writes, report.syncs],
            rates: None,
            links: report.links.iter().map(Link::new).collect(),
        }
    }
}

impl Link {
    fn new(link: &api::Link) -> Self {
        let to = NodeId(link.to);
        let peer = link.stream.map(|stream| PeerView {
            id: to,
            state: match stream {
                Stream::Replicate => PeerState::Replicate,
                Stream::Snapshot => PeerState::Snapshot,
                Stream::Probe | Stream::Unknown => PeerState::Probe,
            },
            matched: index(link.matched),
            next: index(link.next),
            inflight: link.inflight.unwrap_or_default(),
            inflight_bytes: 0,
            answered: Time(0),
            promised: None,
            left: None,
            caught_up: true,
        });
        Self {
            to,
            up: link.up,
            round_trip_us: link.round_trip_us,
            bytes: [link.sent_bytes, link.received_bytes],
            rates: None,
            peer,
        }
    }
}

impl Change {
    fn new(member: NodeId, change: &api::RoleChange) -> Self {
        let (role, term) = (role(change.role), Term(change.term));
        let why = change.why.and_then(reason);
        Self {
            at_ms: change.at_ms,
            member,
            term,
            role,
            leader: change.leader,
            note: why.map(|why| Note::Raft(RaftNote::Role { role, term, why })),
        }
    }
}

fn index(number: Option<Decimal>) -> Index {
    Index(number.unwrap_or_default().0)
}

const fn role(name: names::Role) -> Role {
    match name {
        names::Role::Leader => Role::Leader,
        names::Role::Candidate => Role::Candidate,
        names::Role::PreCandidate => Role::PreCandidate,
        names::Role::Follower | names::Role::Unknown => Role::Follower,
    }
}

const fn reason(name: Reason) -> Option<RoleReason> {
    use RoleReason as Why;
    Some(match name {
        Reason::ElectionTimeout => Why::ElectionTimeout,
        Reason::Asked => Why::Asked,
        Reason::PreVoteWon => Why::PreVoteWon,
        Reason::Won => Why::Won,
        Reason::Lost => Why::Lost,
        Reason::HigherTerm => Why::HigherTerm,
        Reason::LeaderFound => Why::LeaderFound,
        Reason::Voted => Why::Voted,
        Reason::NoQuorum => Why::NoQuorum,
        Reason::DiskStalled => Why::DiskStalled,
        Reason::Removed => Why::Removed,
        Reason::LeadershipTransferred => Why::LeadershipTransferred,
        Reason::Unknown => return None,
    })
}

impl ClusterView for Reported {
    fn start(&self) -> Time {
        Time(0)
    }

    fn now(&self) -> Time {
        Time(self.at_ms * 1_000)
    }

    fn members(&self) -> Vec<NodeId> {
        self.members.iter().map(|member| member.id).collect()
    }

    fn member(&self, id: NodeId) -> Option<MemberView> {
        self.report(id).map(|report| report.view)
    }

    fn service(&self, id: NodeId) -> Option<ServiceView> {
        self.report(id).map(|report| report.service)
    }

    fn peers(&self, id: NodeId) -> Vec<PeerView> {
        let links = self.report(id).map(|report| &report.links);
        let links = links.into_iter().flatten();
        links.filter_map(|link| link.peer).collect()
    }

    fn link(&self, from: NodeId, to: NodeId) -> Option<LinkState> {
        let links = &self.report(from)?.links;
        let link = links.iter().find(|link| link.to == to)?;
        Some(LinkState {
            up: link.up,
            clogged: false,
            profile: LinkProfile::new(0, 0),
        })
    }
}
