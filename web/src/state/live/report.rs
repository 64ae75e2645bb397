//! The real cluster as its members report it. Nothing here is guessed: what no member says stays unknown.

use otterkeeper_core::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::cluster_view::{ClusterView, MemberView, ServiceView};
use otterkeeper_core::node::{Note, PeerState};
use otterkeeper_core::raft::note::{Note as RaftNote, Role, RoleReason};
use otterkeeper_core::raft::view::PeerView;
use otterkeeper_core::sim::{LinkProfile, LinkState};

use super::json::Json;

/// What one server has gathered of all members.
#[derive(Default)]
pub(crate) struct Reported {
    /// The member that has gathered it.
    pub(crate) by: u64,
    pub(crate) at_ms: u64,
    pub(crate) settings: Settings,
    pub(crate) members: Vec<Member>,
}

/// The timeouts of the cluster, in ms.
#[derive(Clone, Copy, Default)]
pub(crate) struct Settings {
    /// Shortest and longest.
    pub(crate) election: (u64, u64),
    pub(crate) heartbeat: u64,
    /// Shortest and longest.
    pub(crate) session: (u64, u64),
}

/// A member, and what it says of itself if it answers.
pub(crate) struct Member {
    pub(crate) id: NodeId,
    /// Its role in the configuration, as the API names it.
    pub(crate) standing: String,
    pub(crate) address: String,
    /// Why it does not answer.
    pub(crate) why: String,
    /// The age of its report, or the time since its last answer.
    pub(crate) age_ms: u64,
    pub(crate) report: Option<Report>,
}

pub(crate) struct Report {
    pub(crate) view: MemberView,
    pub(crate) service: ServiceView,
    pub(crate) version: String,
    pub(crate) data_bytes: u64,
    pub(crate) memory_bytes: Option<u64>,
    pub(crate) disk_nearly_full: bool,
    pub(crate) only_deletes: bool,
    /// Reads, writes and syncs since the start of its process.
    totals: [u64; 3],
    /// The same in a second, since the report before.
    pub(crate) rates: Option<[u64; 3]>,
    pub(crate) links: Vec<Link>,
    pub(crate) changes: Vec<Change>,
}

/// A member's connections to another one.
pub(crate) struct Link {
    pub(crate) to: NodeId,
    pub(crate) up: bool,
    pub(crate) round_trip_us: Option<u64>,
    /// Bytes that were sent and received since the start.
    bytes: [u64; 2],
    /// The same in a second.
    pub(crate) rates: Option<[u64; 2]>,
    /// What a leader knows of the other member.
    peer: Option<PeerView>,
}

/// A change of a member's role, term or leader.
#[derive(Clone, PartialEq)]
pub(crate) struct Change {
    pub(crate) at_ms: u64,
    pub(crate) member: NodeId,
    pub(crate) term: Term,
    pub(crate) role: Role,
    pub(crate) leader: Option<u64>,
    /// The reason, in the words of the core.
    pub(crate) note: Option<Note>,
}

impl Reported {
    pub(crate) fn read(json: &Json) -> Self {
        let settings = json.at("settings");
        let range = |name: &str| match &settings.at(name).list()[..] {
            [shortest, longest] => (shortest.count(), longest.count()),
            _ => (0, 0),
        };
        Self {
            by: json.at("id").count(),
            at_ms: json.at("at_ms").count(),
            settings: Settings {
                election: range("election_timeout_ms"),
                heartbeat: settings.at("heartbeat_ms").count(),
                session: range("session_timeout_ms"),
            },
            members: json.at("members").list().iter().map(Member::read).collect(),
        }
    }

    /// Computes what happens in a second from the report before.
    pub(crate) fn follow(&mut self, before: &Self) {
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
                // The process is another one, or the report is the same.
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

    pub(crate) fn get(&self, id: NodeId) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }

    pub(crate) fn report(&self, id: NodeId) -> Option<&Report> {
        self.get(id)?.report.as_ref()
    }

    /// The members that vote.
    pub(crate) fn voters(&self) -> Vec<NodeId> {
        let voters = self.members.iter().filter(|member| member.votes());
        voters.map(|member| member.id).collect()
    }

    /// The changes of all members, the newest first.
    pub(crate) fn changes(&self) -> Vec<&Change> {
        let reports = self.members.iter().filter_map(|one| one.report.as_ref());
        let mut changes: Vec<&Change> = reports.flat_map(|report| &report.changes).collect();
        changes.sort_by_key(|change| core::cmp::Reverse(change.at_ms));
        changes
    }
}

impl Member {
    fn read(json: &Json) -> Self {
        let id = NodeId(json.at("id").count());
        let standing = json.at("role").text();
        let votes = standing != "learner";
        let report = json.at("report").present();
        Self {
            id,
            standing,
            address: json.at("address").text(),
            why: json.at("why").text(),
            age_ms: json.at("age_ms").count(),
            report: report.map(|report| Report::read(id, votes, &report)),
        }
    }

    fn votes(&self) -> bool {
        !matches!(self.standing.as_str(), "learner" | "demoted")
    }
}

impl Report {
    fn read(id: NodeId, votes: bool, json: &Json) -> Self {
        let index = |name: &str| Index(json.at(name).count());
        let node = |name: &str| json.at(name).number().map(NodeId);
        // The page draws no timers of real members. Those that may not vote have none.
        let due = if votes { Time(0) } else { Time::NEVER };
        let digest = u64::from_str_radix(&json.at("digest").text(), 16);
        let totals = ["reads", "writes", "syncs"].map(|name| json.at(name).count());
        let changes = json.at("changes").list();
        Self {
            view: MemberView {
                id,
                role: role(&json.at("role").text()),
                halted: json.at("halted").is_true(),
                term: Term(json.at("term").count()),
                voted_for: node("voted_for"),
                leader: node("leader"),
                commit: index("committed"),
                applied: index("applied"),
                durable: index("durable"),
                first: index("first"),
                last: LogId {
                    index: index("last"),
                    term: Term(json.at("last_term").count()),
                },
                log_bytes: json.at("log_bytes").count(),
                snapshot: json.at("snapshot").number().map(Index),
                election_timer: (Time(0), due),
                heard: None,
            },
            service: ServiceView {
                connections: json.at("connections").count(),
                pending_commands: json.at("pending").count(),
                sessions: json.at("sessions").count(),
                znodes: json.at("znodes").count(),
                watches: json.at("watches").count(),
                digest: digest.unwrap_or_default(),
            },
            version: json.at("version").text(),
            data_bytes: json.at("data_bytes").count(),
            memory_bytes: json.at("memory_bytes").number(),
            disk_nearly_full: json.at("disk_nearly_full").is_true(),
            only_deletes: json.at("only_deletes").is_true(),
            totals,
            rates: None,
            links: json.at("links").list().iter().map(Link::read).collect(),
            changes: changes.iter().map(|one| Change::read(id, one)).collect(),
        }
    }
}

impl Link {
    fn read(json: &Json) -> Self {
        let to = NodeId(json.at("to").count());
        let stream = json.at("stream").text();
        let peer = PeerView {
            id: to,
            state: match stream.as_str() {
                "replicate" => PeerState::Replicate,
                "snapshot" => PeerState::Snapshot,
                _ => PeerState::Probe,
            },
            matched: Index(json.at("matched").count()),
            next: Index(json.at("next").count()),
            inflight: json.at("inflight").count() as u32,
            inflight_bytes: 0,
            answered: Time(0),
            promised: None,
            left: None,
            caught_up: true,
        };
        Self {
            to,
            up: json.at("up").is_true(),
            round_trip_us: json.at("round_trip_us").number(),
            bytes: ["sent_bytes", "received_bytes"].map(|name| json.at(name).count()),
            rates: None,
            peer: (!stream.is_empty()).then_some(peer),
        }
    }
}

impl Change {
    fn read(member: NodeId, json: &Json) -> Self {
        let (role, term) = (role(&json.at("role").text()), Term(json.at("term").count()));
        let why = reason(&json.at("why").text());
        Self {
            at_ms: json.at("at_ms").count(),
            member,
            term,
            role,
            leader: json.at("leader").number(),
            note: why.map(|why| Note::Raft(RaftNote::Role { role, term, why })),
        }
    }
}

fn role(name: &str) -> Role {
    match name {
        "leader" => Role::Leader,
        "candidate" => Role::Candidate,
        "pre-candidate" => Role::PreCandidate,
        _ => Role::Follower,
    }
}

fn reason(name: &str) -> Option<RoleReason> {
    use RoleReason as Why;
    Some(match name {
        "election_timeout" => Why::ElectionTimeout,
        "asked" => Why::Asked,
        "pre_vote_won" => Why::PreVoteWon,
        "won" => Why::Won,
        "lost" => Why::Lost,
        "higher_term" => Why::HigherTerm,
        "leader_found" => Why::LeaderFound,
        "voted" => Why::Voted,
        "no_quorum" => Why::NoQuorum,
        "disk_stalled" => Why::DiskStalled,
        "removed" => Why::Removed,
        "leadership_transferred" => Why::LeadershipTransferred,
        _ => return None,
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
