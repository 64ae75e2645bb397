//! What a visitor does to the cluster: actions become interventions.

mod rehearsal;
mod script_lines;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario;
use otterkeeper_sim::sim::{FlightId, SimAction};

use self::rehearsal::rehearse;
use super::{Action, Game, Intervene, Model, votes};
use crate::layout::Moved;
use crate::view_state::Selection;

/// By how much a message is delayed.
const DELAY: Span = Span::from_ms(50);

impl Model {
    pub(super) fn intervene(&mut self, action: Intervene) {
        self.focus.close_menu();
        let (first, others) = (
            self.focus.selection,
            core::mem::take(&mut self.focus.others),
        );
        let is_of_node = matches!(
            action,
            Intervene::Kill
                | Intervene::Restart
                | Intervene::KillOrRestart
                | Intervene::PauseOrResume
                | Intervene::IsolateOrRejoin
                | Intervene::Campaign
                | Intervene::FreezeOrThawDisk
                | Intervene::TakeSnapshot
                | Intervene::Wipe
        );
        for node in others.iter().filter(|_| is_of_node) {
            self.focus.selection = Some(Selection::Node(*node));
            let interventions = self.interventions(action.clone());
            self.act(interventions);
        }
        (self.focus.selection, self.focus.others) = (first, others);
        let interventions = self.interventions(action);
        self.act(interventions);
        if let Some(Selection::Message(id)) = self.focus.selection
            && self.sim().packet(id).is_none()
        {
            self.focus.selection = None;
        }
    }

    /// Tells the visitor why an action produced no intervention.
    pub(super) fn explain_no_effect(&mut self, action: &Action) {
        let key = match action {
            _ if !self.is_simulated() => return,
            Action::Game(Game::Press(_)) if self.course.attempt.is_some() => return,
            Action::Intervene(_) if self.course.attempt.is_some() => "no-effect-move",
            Action::Game(_) | Action::Intervene(Intervene::Script(_)) => "no-effect-now",
            Action::Intervene(action) => match action {
                Intervene::Cut(_) | Intervene::Split | Intervene::SplitNetwork => "no-effect-cut",
                Intervene::Recover => "no-effect-whole",
                Intervene::DropMessage
                | Intervene::DelayMessage
                | Intervene::DuplicateMessage
                | Intervene::DeliverMessage => "no-effect-message",
                Intervene::KillLeader | Intervene::IsolateLeader | Intervene::AddAgain => {
                    "no-effect-leader"
                }
                _ if self.focus.target().is_none() => "no-effect-node",
                Intervene::TransferLeadership if self.leader().is_none() => "no-effect-leader",
                Intervene::TransferLeadership => "no-effect-leads",
                _ => "no-effect-now",
            },
            _ => return,
        };
        self.ui.explain(key);
    }

    /// Applies interventions at this moment, and clears the redo history.
    pub(super) fn act(&mut self, interventions: Vec<SimAction>) {
        if !interventions.is_empty() {
            self.undo.undone.clear();
        }
        for intervention in interventions {
            self.run.act(intervention);
        }
    }

    /// What an action means for the cluster as it is now.
    pub(super) fn interventions(&mut self, action: Intervene) -> Vec<SimAction> {
        let (target, leader) = (self.focus.target(), self.leader());
        let one = |one: Option<SimAction>| one.into_iter().collect();
        let up = |id: &NodeId| self.sim().node(*id).is_some();
        match action {
            Intervene::Kill => one(target.filter(up).map(SimAction::Kill)),
            Intervene::Restart => one(target.filter(|id| !up(id)).map(SimAction::Restart)),
            Intervene::KillOrRestart => one(target.map(|id| {
                if up(&id) {
                    SimAction::Kill(id)
                } else {
                    SimAction::Restart(id)
                }
            })),
            Intervene::PauseOrResume => one(target.map(|id| {
                if self.sim().is_paused(id) {
                    SimAction::Resume(id)
                } else {
                    SimAction::Pause(id)
                }
            })),
            Intervene::IsolateOrRejoin => one(target.map(|id| {
                if self.sim().is_isolated(id) {
                    SimAction::Rejoin(id)
                } else {
                    SimAction::Isolate(id)
                }
            })),
            Intervene::Campaign => one(target.map(SimAction::Campaign)),
            Intervene::FreezeOrThawDisk => one(target.map(|id| {
                if self.is_frozen(id) {
                    SimAction::ThawDisk(id)
                } else {
                    SimAction::FreezeDisk(id)
                }
            })),
            Intervene::TakeSnapshot => one(target.map(SimAction::TakeSnapshot)),
            Intervene::Wipe => one(target.map(SimAction::Wipe)),
            Intervene::AddAgain => one(leader.map(|node| SimAction::Members {
                node,
                voters: self.sim().nodes().collect(),
                learners: Vec::new(),
            })),
            Intervene::TransferLeadership => one(leader
                .filter(|from| target.is_some_and(|to| to != *from))
                .map(|from| SimAction::Transfer { from, to: target })),
            Intervene::CutOrHeal(from, to) => {
                if self.sim().link(from, to).up {
                    vec![SimAction::Cut { from, to }]
                } else {
                    self.heal(from, to)
                }
            }
            Intervene::Cut(links) => self.cut(links),
            Intervene::HealAll => vec![SimAction::HealAll],
            Intervene::Split => self.cut(between(&self.sides(leader))),
            Intervene::SplitNetwork => {
                let sides = self.sides(leader);
                let clients = self.open_clients(&sides);
                (self.playback.stops_at_point, self.stage.moved) = (true, Moved::default());
                let mut split = self.cut(between(&sides));
                if let [writer, _] = clients[..] {
                    self.ensure_value(writer);
                    // The old leader steps down too soon for a visitor to get a write into its log.
                    split.extend(self.first_writes(&clients));
                    let (wait, hurried) = rehearse(self.sim(), &split, &sides[0], writer);
                    split.extend(hurried);
                    self.run.advance(self.run.now() + wait, u64::MAX);
                }
                split
            }
            // A lesson waits for the very action that its script names.
            Intervene::KillLeader if self.course.learning => one(leader.map(SimAction::Kill)),
            Intervene::KillLeader => one(leader.map(SimAction::Unplug)),
            Intervene::Recover if self.scene().is_some() => self.repairs(),
            Intervene::Recover => [self.giving_up(), self.repairs()].concat(),
            Intervene::IsolateLeader => one(leader.map(SimAction::Isolate)),
            Intervene::Loss(per_mille) => {
                self.sliders.0 = per_mille;
                let link = None;
                vec![SimAction::Loss { link, per_mille }]
            }
            Intervene::Delay(ms) => {
                self.sliders.1 = ms;
                let (link, (min, max)) = (None, delays(ms));
                vec![SimAction::Delay { link, min, max }]
            }
            Intervene::Load(ops_per_second) => {
                self.sliders.2 = ops_per_second;
                vec![SimAction::Workload { ops_per_second }]
            }
            Intervene::DropMessage => self.to_message(SimAction::DropFlight),
            Intervene::DelayMessage => {
                self.to_message(|flight| SimAction::DelayFlight { flight, by: DELAY })
            }
            Intervene::DuplicateMessage => self.to_message(SimAction::DuplicateFlight),
            Intervene::DeliverMessage => self.to_message(SimAction::DeliverFlight),
            Intervene::Script(lines) => {
                // Each line is interpreted in the state that the previous lines produced.
                self.undo.undone.clear();
                lines.split(';').for_each(|line| self.run_script_line(line));
                Vec::new()
            }
        }
    }

    /// Carries out one line of a script. A line that makes no sense at this moment does nothing.
    pub(super) fn run_script_line(&mut self, line: &str) {
        for intervention in self.meant(line) {
            self.run.act(intervention);
        }
    }

    /// What a script line would do at this moment.
    pub(super) fn meant(&self, line: &str) -> Vec<SimAction> {
        let words: Vec<&str> = line.split_whitespace().collect();
        scenario::parse_actions(self.sim(), &words).unwrap_or_default()
    }

    pub(super) fn stalled_disks(&self) -> Vec<NodeId> {
        let nodes = self.sim().nodes().filter(|_| self.is_simulated());
        nodes.filter(|id| self.is_frozen(*id)).collect()
    }

    pub(super) fn is_frozen(&self, id: NodeId) -> bool {
        self.sim().disk(id).is_some_and(|disk| disk.frozen)
    }

    fn to_message(&self, intervention: fn(FlightId) -> SimAction) -> Vec<SimAction> {
        let message = self.message().map(|flight| intervention(flight.id));
        message.into_iter().collect()
    }

    /// Cuts those of the directed links that are still up.
    fn cut(&self, links: Vec<(NodeId, NodeId)>) -> Vec<SimAction> {
        let links = links.into_iter();
        let up = links.filter(|(from, to)| self.sim().link(*from, *to).up);
        up.map(|(from, to)| SimAction::Cut { from, to }).collect()
    }

    /// A majority and a minority. The leader is in the minority, where it has to step down, and so
    /// are nodes that are down.
    fn sides(&self, leader: Option<NodeId>) -> [Vec<NodeId>; 2] {
        let mut minority: Vec<NodeId> = self.sim().nodes().collect();
        let timeout = |id: &NodeId| {
            let timer = self
                .cluster()
                .member(*id)
                .map(|member| member.election_timer);
            timer.map(|(armed, due)| due.since(armed))
        };
        let is_voter = |id: &NodeId| Some(*id) != leader && votes(self.sim(), *id);
        let first = self.sim().nodes().filter(is_voter).min_by_key(timeout);
        // The majority gets the shortest timeout and the longest ones, so that it rarely splits its
        // vote.
        minority.sort_by_key(|id| {
            (
                Some(*id) != leader,
                is_voter(id),
                Some(*id) == first,
                timeout(id),
            )
        });
        let majority = minority.split_off(((minority.len() - 1) / 2).max(1));
        [majority, minority]
    }

    /// What `Intervene::Recover` does now. Links come first, so that a lesson can heal them and
    /// leave a node dead.
    pub fn repairs(&self) -> Vec<SimAction> {
        let cluster = self.cluster();
        let ids = cluster.members();
        let is_broken = |(from, to): (NodeId, NodeId)| {
            let link = cluster.link(from, to).filter(|_| from != to);
            link.is_some_and(|link| !link.up || link.clogged)
        };
        let mut links = ids.iter().flat_map(|a| ids.iter().map(|b| (*a, *b)));
        let clients = if self.shows_tree() {
            cluster.callers()
        } else {
            Vec::new()
        };
        if links.any(is_broken) || clients.iter().any(|id| self.is_client_cut(*id)) {
            return vec![SimAction::HealAll];
        }
        let repair = |id: &NodeId| match cluster.member(*id) {
            None => Some(SimAction::Restart(*id)),
            Some(_) => cluster.is_paused(*id).then_some(SimAction::Resume(*id)),
        };
        let revive = |id| match self.sim().clients().find(|client| client.id == id) {
            Some(client) => client.paused.then_some(SimAction::ResumeClient(id)),
            None => self.opening_of(id).cloned(),
        };
        let applications = clients.into_iter().filter(|_| self.scene().is_some());
        let stalled = self.stalled_disks().into_iter().map(SimAction::ThawDisk);
        stalled
            .chain(ids.iter().filter_map(repair))
            .chain(applications.filter_map(revive))
            .collect()
    }

    /// The interventions that restore one direction of a link: they undo its cut and the isolation
    /// of its ends.
    fn heal(&self, from: NodeId, to: NodeId) -> Vec<SimAction> {
        let isolated = [from, to]
            .into_iter()
            .filter(|id| self.sim().is_isolated(*id));
        let heal = [SimAction::Heal { from, to }].into_iter();
        heal.chain(isolated.map(SimAction::Rejoin)).collect()
    }
}

/// Both directions of all links between two sides.
fn between([these, those]: &[Vec<NodeId>; 2]) -> Vec<(NodeId, NodeId)> {
    let pairs = these.iter().flat_map(|a| those.iter().map(|b| (*a, *b)));
    let mut links: Vec<_> = pairs.flat_map(|(a, b)| [(a, b), (b, a)]).collect();
    links.sort_unstable();
    links
}

/// The minimum and maximum delay for a slider value in ms.
pub fn delays(ms: u32) -> (Span, Span) {
    let max = u64::from(ms.max(1));
    (Span::from_ms((max / 3).max(1)), Span::from_ms(max))
}
