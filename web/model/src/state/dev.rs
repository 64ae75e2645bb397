//! The real nodes of `otterkeeper dev` as their supervisor reports them, and what the visitor has
//! asked it to do. The page's `live::dev` talks to the supervisor.

use otterkeeper_api::dev::{
    self as api, ClientName, DemoRequest, NodeRequest, NodeState, SplitRequest, WriteRequest,
    WriteState,
};
use otterkeeper_sim::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::cluster_view::{ClusterView, MemberView, leader};
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{ClientId, LinkProfile, LinkState};

use super::clients::writes::word;
use super::observed::chronicle::{Chronicle, ObservedAction};
use super::{Action, Client, Guest, Intervene, Model, Outcome};
use crate::live::json::{ApiError, body};

/// The ids of the demo clients, which give them the names A and B.
const CLIENTS: [ClientId; 2] = [ClientId(97), ClientId(98)];

#[derive(Default)]
pub struct Dev {
    /// Whether the page shows these nodes, and not the simulation.
    pub shown: bool,
    pub nodes: Vec<Process>,
    groups: Vec<Vec<NodeId>>,
    pub demo: Option<Demo>,
    pub chronicle: Chronicle,
    /// Why the last request failed, until one succeeds.
    pub refusal: Option<ApiError>,
    /// Whether the supervisor has stopped answering.
    pub is_lost: bool,
    /// The routes and bodies of requests that are yet to be sent.
    pub orders: Vec<(&'static str, String)>,
    /// Each client's last write before the cluster changed. Showing it would wrongly suggest that
    /// the client's current node accepted it.
    outdated: [Option<(String, Outcome)>; 2],
    /// How many values the visitor has written.
    pub(super) writes: usize,
}

pub struct Process {
    pub id: NodeId,
    /// `None` while it is killed.
    pub pid: Option<u64>,
    is_paused: bool,
    role: Role,
    pub term: Term,
    pub value: Option<String>,
}

pub struct Demo {
    pub is_counting: bool,
    pub confirmed: u64,
    /// Confirmed writes that are missing. `None` until they have been read back after the last
    /// fault.
    pub lost: Option<u64>,
    /// The longest time without a confirmed write since the last fault.
    pub gap_ms: Option<u64>,
    /// Confirmed writes in each half second, the oldest first.
    pub rate: Vec<u64>,
    /// The node of each client, and its last write.
    clients: Vec<(NodeId, Option<(String, Outcome)>)>,
}

impl Dev {
    /// Handles the supervisor's report. Every change is added to the chronicle, including those
    /// made from the command line.
    pub fn hear(&mut self, report: &api::Status, now_ms: u64) {
        let nodes: Vec<Process> = report.nodes.iter().map(process).collect();
        let ids = |group: &Vec<usize>| group.iter().map(|id| NodeId(*id as u64)).collect();
        let groups: Vec<Vec<NodeId>> = report.groups.iter().map(ids).collect();
        let mut has_changed = self.groups != groups;
        for (old, new) in self.nodes.iter().zip(&nodes) {
            let action = match (new.pid, new.is_paused) {
                _ if (old.pid, old.is_paused) == (new.pid, new.is_paused) => continue,
                (None, _) => ObservedAction::Killed(new.id),
                (_, true) => ObservedAction::Froze(new.id),
                (_, false) => ObservedAction::Healed,
            };
            self.chronicle.done(action, now_ms);
            has_changed = true;
        }
        if !self.groups.is_empty() && self.groups != groups {
            let action = if 1 < groups.len() {
                ObservedAction::Cut
            } else {
                ObservedAction::Healed
            };
            self.chronicle.done(action, now_ms);
        }
        if has_changed {
            let last = |place: usize| self.demo.as_ref()?.clients.get(place)?.1.clone();
            self.outdated =
                [0, 1].map(|place| last(place).filter(|last| last.1 == Outcome::Accepted));
        }
        (self.nodes, self.groups) = (nodes, groups);
        self.demo = report.demo.as_ref().map(demo);
        let known = self
            .chronicle
            .elections
            .last()
            .map(|election| election.term);
        let leader = leader(self).and_then(|id| self.node(id));
        if let Some(new) = leader.filter(|leader| known < Some(leader.term)) {
            let (term, id) = (new.term, new.id);
            self.chronicle.elected(term, id, now_ms);
        }
    }

    pub fn node(&self, id: NodeId) -> Option<&Process> {
        self.nodes.iter().find(|node| node.id == id)
    }

    pub(super) fn guests(&self) -> Vec<Guest> {
        let clients = self.demo.iter().flat_map(|demo| &demo.clients);
        let guests = clients.zip(CLIENTS).map(|((home, _), id)| Guest {
            id,
            home: *home,
            is_attached: self.member(*home).is_some(),
            is_gone: false,
        });
        guests.collect()
    }

    pub(super) fn last_call(&self, id: ClientId) -> Option<(String, Outcome)> {
        let place = CLIENTS.iter().position(|one| *one == id)?;
        let last = self.demo.as_ref()?.clients.get(place)?.1.clone();
        last.filter(|last| self.outdated[place].as_ref() != Some(last))
    }

    fn write(&mut self, client: ClientName, value: Option<String>) {
        let value = value.unwrap_or_else(|| word(self.writes));
        self.writes += 1;
        self.outdated = Default::default();
        self.orders
            .push(("write", body(&WriteRequest { client, value })));
    }
}

impl Model {
    /// The nodes of `otterkeeper dev`, while the stage shows them.
    pub fn shown_dev(&self) -> Option<&Dev> {
        let dev = self.dev.as_ref();
        dev.filter(|dev| dev.shown && !self.shows_live())
    }

    /// Turns an action into requests to the supervisor. Real nodes have no messages to drop and no
    /// time to turn back.
    pub(super) fn order(&mut self, action: Action) {
        self.focus.menu = None;
        let (target, leader) = (self.focus.target(), self.leader());
        let Some(dev) = &mut self.dev else { return };
        let of = |route, id: Option<NodeId>| {
            id.map(|id| {
                (
                    route,
                    body(&NodeRequest {
                        node: id.0 as usize,
                    }),
                )
            })
        };
        let is_up = target.is_some_and(|id| dev.member(id).is_some());
        let order = match action {
            Action::Client(Client::Write(value)) => {
                dev.write(ClientName::A, value);
                if 1 < dev.groups.len() {
                    dev.write(ClientName::B, None);
                }
                None
            }
            Action::Client(Client::Count(counting)) => {
                Some(("demo", body(&DemoRequest { counting })))
            }
            Action::Intervene(action) => match action {
                Intervene::KillLeader => of("kill", leader),
                Intervene::Kill | Intervene::Restart | Intervene::KillOrRestart => {
                    of(if is_up { "kill" } else { "restart" }, target)
                }
                Intervene::PauseOrResume => {
                    if target.is_some_and(|id| dev.is_paused(id)) {
                        of("resume", target)
                    } else {
                        of("pause", target)
                    }
                }
                Intervene::IsolateOrRejoin => target.map(|id| dev.isolate_or_rejoin(id)),
                Intervene::SplitNetwork => Some(("split", String::new())),
                Intervene::Recover | Intervene::HealAll => Some(("heal", String::new())),
                _ => None,
            },
            _ => None,
        };
        dev.orders.extend(order);
    }
}

impl Dev {
    fn isolate_or_rejoin(&self, id: NodeId) -> (&'static str, String) {
        if self.is_isolated(id) {
            return ("heal", String::new());
        }
        let others = self.members().into_iter().filter(|other| *other != id);
        let others = others.map(|other| other.0 as usize).collect();
        let groups = Some(vec![vec![id.0 as usize], others]);
        ("split", body(&SplitRequest { groups }))
    }
}

impl ClusterView for Dev {
    fn start(&self) -> Time {
        Time(0)
    }

    fn now(&self) -> Time {
        Time(0)
    }

    fn members(&self) -> Vec<NodeId> {
        self.nodes.iter().map(|node| node.id).collect()
    }

    fn member(&self, id: NodeId) -> Option<MemberView> {
        let node = self.node(id).filter(|node| node.pid.is_some())?;
        // The supervisor knows nothing of logs and timers.
        Some(MemberView {
            id,
            role: node.role,
            halted: false,
            term: node.term,
            voted_for: None,
            leader: None,
            commit: Index(0),
            applied: Index(0),
            durable: Index(0),
            first: Index(0),
            last: LogId::default(),
            log_bytes: 0,
            snapshot: None,
            election_timer: (Time(0), Time(0)),
            heard: None,
        })
    }

    fn is_paused(&self, id: NodeId) -> bool {
        self.node(id).is_some_and(|node| node.is_paused)
    }

    fn is_isolated(&self, id: NodeId) -> bool {
        1 < self.groups.len() && self.groups.iter().any(|group| *group == [id])
    }

    fn link(&self, from: NodeId, to: NodeId) -> Option<LinkState> {
        let mut groups = self.groups.iter();
        Some(LinkState {
            up: groups.any(|group| group.contains(&from) && group.contains(&to)),
            clogged: false,
            profile: LinkProfile::new(0, 0),
        })
    }
}

fn process(node: &api::Node) -> Process {
    Process {
        id: NodeId(node.id as u64),
        pid: node
            .pid
            .filter(|_| node.state != NodeState::Killed)
            .map(u64::from),
        is_paused: node.state == NodeState::Paused,
        role: match node.role {
            Some(api::Role::Leader) => Role::Leader,
            Some(api::Role::Candidate) => Role::Candidate,
            Some(api::Role::Follower) | None => Role::Follower,
        },
        term: Term(node.term),
        value: node.value.clone(),
    }
}

fn demo(demo: &api::Demo) -> Demo {
    let client = |client: &api::Client| {
        let last = client.writes.first().map(|write| {
            let outcome = match write.state {
                WriteState::Confirmed => Outcome::Accepted,
                WriteState::Waiting => Outcome::Waiting,
                WriteState::Failed => Outcome::Unknown,
            };
            (format!("set {}", write.value), outcome)
        });
        (NodeId(client.node as u64), last)
    };
    Demo {
        is_counting: demo.counting,
        confirmed: demo.confirmed as u64,
        lost: demo.lost.map(|lost| lost as u64),
        gap_ms: demo.gap_ms,
        rate: demo.rate.iter().copied().map(u64::from).collect(),
        clients: demo.clients.iter().map(client).collect(),
    }
}
