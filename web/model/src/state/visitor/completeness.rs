//! Random visitors who wait between moves on the first screen. The headline must report every
//! change of leader and the end of every write, soon, and for long enough to be read. The facts
//! come from the simulator.

use std::collections::BTreeSet;

use otterkeeper_sim::base::id::{Index, NodeId};
use otterkeeper_sim::base::rng::Rng;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::scenario::holds;
use otterkeeper_sim::sim::{EventDetail, SimAction};

use super::{Findings, button, draw_a_stroke, pick, visitors};
use crate::command::{self, value_of};
use crate::state::{Action, Client, Intervene, Model, NODES, SEED, Travel, Ui, new_role};

const FRAME_MS: u64 = 100;
/// How long it takes to read the shortest report, and the longest.
const SHORTEST_MS: u64 = 900;
const LONGEST_MS: u64 = 9_000;

/// Something that the headline has yet to report.
#[derive(Debug)]
struct Fact {
    kind: &'static str,
    /// Any of these reports it.
    phrases: Vec<String>,
    shown_ms: u64,
    due_ms: u64,
}

struct Visitor<'a> {
    model: Model,
    findings: &'a mut Findings,
    now_ms: u64,
    /// The last event and the last committed entry that the visitor knows of.
    event: u64,
    index: Index,
    leaders: BTreeSet<NodeId>,
    unreported: Vec<Fact>,
    /// The values of the writes that were made and not committed.
    uncommitted: Vec<String>,
    headlines: Vec<String>,
}

impl<'a> Visitor<'a> {
    fn new(nodes: u8, seed: u64, findings: &'a mut Findings) -> Self {
        let model = Model::first_screen(nodes, seed);
        Self {
            event: model.events(),
            index: model.sim().committed(),
            leaders: model.leader().into_iter().collect(),
            model,
            findings,
            now_ms: 0,
            unreported: Vec::new(),
            uncommitted: Vec::new(),
            headlines: Vec::new(),
        }
    }

    fn act(&mut self, action: impl FnOnce(&mut Model)) {
        // Whoever acts on a report has read enough of it.
        self.unreported.retain(|fact| fact.shown_ms == 0);
        action(&mut self.model);
        self.look(1);
    }

    fn press(&mut self, action: impl Into<Action>) {
        self.act(|model| model.update(action));
    }

    /// Presses *Write*, which has to address every island on which a node runs.
    fn write(&mut self) {
        let is_alive = |id: &NodeId| self.model.sim().node(*id).is_some();
        let mut islands = self.model.islands();
        islands.retain(|island| island.iter().any(is_alive));
        let before = self.model.run.interventions().len();
        self.press(Client::Write(None));
        let press = self.model.run.interventions()[before..].iter();
        let writes = press.filter(|one| written(&one.intervention).is_some());
        if writes.count() != islands.len().max(1) {
            let claim = format!("{islands:?}");
            self.findings
                .add(&self.model, "Write skips an island", &claim);
        }
    }

    fn wait(&mut self, seconds: u64) {
        for _ in 0..seconds * 1_000 / FRAME_MS {
            self.model.update(Travel::Play(true));
            self.model.frame(FRAME_MS as f64);
            self.now_ms += FRAME_MS;
            self.look(FRAME_MS);
        }
    }

    fn look(&mut self, ms: u64) {
        self.note_events();
        self.note_commits();
        let headline = self.model.headline();
        let lines = format!("{} {}", headline.text, headline.detail);
        if self.headlines.last() != Some(&headline.text) {
            self.headlines.push(headline.text);
            self.findings.look(&self.model);
        }
        for fact in &mut self.unreported {
            if fact.phrases.iter().any(|phrase| lines.contains(phrase)) {
                fact.shown_ms += ms;
            }
        }
        self.unreported.retain(|fact| fact.shown_ms < SHORTEST_MS);
        for fact in self
            .unreported
            .extract_if(.., |fact| fact.due_ms < self.now_ms)
        {
            let kind = format!("{} goes unreported", fact.kind);
            let recent = &self.headlines[self.headlines.len().saturating_sub(5)..];
            self.findings
                .add(&self.model, &kind, &format!("{fact:?} in {recent:?}"));
        }
    }

    fn expect(&mut self, kind: &'static str, phrases: &[String]) {
        self.unreported.push(Fact {
            kind,
            phrases: phrases.to_vec(),
            shown_ms: 0,
            due_ms: self.now_ms + LONGEST_MS * (self.unreported.len() as u64 + 3),
        });
    }

    fn note_events(&mut self) {
        let events = self.model.run.journal_after(self.event).to_vec();
        self.event = self.model.events();
        for event in events {
            match (&event.what, new_role(&event.what)) {
                (_, Some((node, Role::Leader, _))) => {
                    self.leaders.insert(node);
                    let phrases = [
                        format!("Node {node} won"),
                        format!("Node {node} took over"),
                        format!("node {node} leads it"),
                        format!("only node {node} can"),
                    ];
                    self.expect("an election", &phrases);
                }
                (_, Some((node, ..))) if self.leaders.remove(&node) => {
                    let phrases = ["saw a higher", "heard from no majority", "stepped down"];
                    let phrases = phrases.map(|words| format!("Node {node} {words}"));
                    self.expect("a step-down", &phrases);
                }
                (EventDetail::Died { node, .. }, _) if self.leaders.remove(node) => {
                    let phrases =
                        ["is down", "went down"].map(|words| format!("Node {node} {words}"));
                    self.expect("a leader's death", &phrases);
                }
                (EventDetail::Intervened(action), _) => self.uncommitted.extend(written(action)),
                _ => {}
            }
        }
    }

    fn note_commits(&mut self) {
        let sim = self.model.sim();
        let views = sim.nodes().filter_map(|id| sim.node(id));
        let Some(node) = views.max_by_key(|view| view.applied()) else {
            return;
        };
        let new = (self.index.0 + 1..=node.applied().0).filter_map(|at| node.entry(Index(at)));
        let effective = new.filter(|entry| !self.model.logs.has_failed(entry.id));
        let values = Vec::from_iter(effective.filter_map(command::written));
        self.index = self.index.max(node.applied());
        for value in values {
            let place = self.uncommitted.iter().rposition(|own| *own == value);
            self.uncommitted.remove(place.unwrap());
            let phrases = ["is committed", "was still waiting"];
            let phrases = phrases.map(|words| format!("\u{201c}{value}\u{201d} {words}"));
            self.expect("a commit", &phrases);
        }
    }

    /// Repairs everything. A write that is not committed after that must have been discarded.
    fn finish(&mut self) {
        self.act(|model| model.act(model.sim().nodes().map(SimAction::ThawDisk).collect()));
        while !self.model.repairs().is_empty() {
            self.press(Intervene::Recover);
            self.wait(10);
        }
        let is_settled = |model: &Model| {
            let mut clients = model.sim().clients();
            holds(model.sim(), &["same"]) == Ok(true)
                && !model.shown_narration().is_step
                && clients.all(|client| client.pending == 0)
        };
        for _ in 0..10 {
            self.wait(30);
            if is_settled(&self.model) && self.unreported.is_empty() {
                break;
            }
        }
        for value in &self.uncommitted {
            let phrase = format!("\u{201c}{value}\u{201d} was discarded");
            if !self.headlines.iter().any(|text| text.contains(&phrase)) {
                let claim = format!("{value} in {:?}", self.headlines);
                self.findings
                    .add(&self.model, "a discarded write goes unreported", &claim);
            }
        }
    }

    fn values(&self) -> BTreeSet<String> {
        let nodes = self.model.sim().nodes();
        nodes.filter_map(|id| self.model.held_by(id)).collect()
    }
}

fn written(action: &SimAction) -> Option<String> {
    match action {
        SimAction::Client { request, .. } => Some(command::show(Some(value_of(request)?))),
        _ => None,
    }
}

/// An entry of an otter's menu, or its key.
fn use_a_menu(model: &mut Model, rng: &mut Rng) {
    let anyone = pick(rng, model.sim().nodes());
    let node = model.leader().filter(|_| rng.chance(400));
    model.update(Ui::Menu(Some(node.unwrap_or(anyone))));
    let actions = [
        Intervene::KillOrRestart,
        Intervene::KillOrRestart,
        Intervene::PauseOrResume,
        Intervene::IsolateOrRejoin,
        Intervene::IsolateOrRejoin,
        Intervene::Campaign,
        Intervene::TransferLeadership,
        Intervene::FreezeOrThawDisk,
        Intervene::HealAll,
    ];
    model.update(pick(rng, actions));
}

fn split_off(side: &[u64], nodes: u8) -> Intervene {
    let others = || (1..=u64::from(nodes)).filter(|id| !side.contains(id));
    let pairs = side
        .iter()
        .flat_map(|a| others().map(|b| (NodeId(*a), NodeId(b))));
    Intervene::Cut(pairs.flat_map(|(a, b)| [(a, b), (b, a)]).collect())
}

#[test]
fn a_patient_random_visitor_hears_of_every_write_and_every_crown() {
    let mut findings = Findings::default();
    for seed in 0..visitors() / 3 {
        let mut rng = Rng::new(seed);
        let nodes = pick(&mut rng, [5, 5, 5, 3, 4, 7]);
        let mut visitor = Visitor::new(nodes, seed, &mut findings);
        for _ in 0..10 {
            match rng.below(12) {
                0..4 => visitor.write(),
                4..7 => visitor.press(button(&visitor.model, pick(&mut rng, [0, 1, 1, 2, 2]))),
                7..10 => visitor.act(|model| use_a_menu(model, &mut rng)),
                10 => visitor.act(|model| draw_a_stroke(model, &mut rng)),
                _ => visitor.press(split_off(&[1 + rng.below(2), 3], nodes)),
            }
            visitor.wait(pick(&mut rng, [0, 1, 3, 8, 8, 20, 60]));
        }
        visitor.finish();
    }
    findings.assert_none();
}

/// Node 3 leads. The visitor splits the network, waits, writes, waits and heals.
fn split_and_heal(split: Intervene, seconds: u64, heal: Intervene) -> (Vec<String>, String) {
    let mut findings = Findings::default();
    let mut visitor = Visitor::new(NODES, SEED, &mut findings);
    visitor.press(split);
    visitor.wait(seconds);
    visitor.write();
    visitor.wait(30);
    visitor.press(heal);
    visitor.finish();
    let (headlines, values) = (visitor.headlines.clone(), visitor.values());
    findings.assert_none();
    (headlines, values.into_iter().collect())
}

#[test]
fn heal_discards_the_minoritys_write_whoever_made_the_split_and_however_long_ago() {
    for seconds in [0, 25, 70] {
        for (split, kept, lost) in [
            (Intervene::SplitNetwork, "clam", "eel"),
            (split_off(&[2, 3], NODES), "crab", "fish"),
            (split_off(&[4, 5], NODES), "crab", "fish"),
        ] {
            let (headlines, value) = split_and_heal(split, seconds, Intervene::Recover);
            let phrase = format!("\u{201c}{lost}\u{201d} was discarded");
            let is_reported = headlines.iter().any(|text| text.contains(&phrase));
            assert!(is_reported && value == kept, "{value}: {headlines:#?}");
        }
    }
}

#[test]
fn a_write_that_outlives_a_split_is_reported_as_late() {
    let (headlines, value) = split_and_heal(Intervene::SplitNetwork, 70, Intervene::HealAll);
    assert_eq!(value, "eel");
    let last = headlines
        .iter()
        .rfind(|text| text.contains("committed"))
        .unwrap();
    assert!(last.contains("eel\u{201d} was still waiting"), "{last}");
}

#[test]
fn a_leader_that_loses_its_majority_is_seen_to_step_down() {
    let mut findings = Findings::default();
    let mut visitor = Visitor::new(NODES, SEED, &mut findings);
    visitor.press(Intervene::Script("kill 1;kill 2;kill 4".into()));
    visitor.write();
    visitor.wait(30);
    let report = "Node 3 heard from no majority and stepped down.".to_owned();
    assert!(visitor.headlines.contains(&report));
    visitor.press(Intervene::Script("kill 3;kill 5".into()));
    visitor.write();
    visitor.finish();
    findings.assert_none();
}

#[test]
fn a_candidate_with_an_old_log_does_not_keep_the_others_from_campaigning() {
    for seed in 0..30 {
        let mut model = Model::first_screen(NODES, seed);
        model.update(Intervene::Script(
            "isolate follower;isolate follower".into(),
        ));
        model.update(Client::Write(None));
        model.pass(200);
        model.update(Intervene::Script(
            "isolate follower;isolate follower".into(),
        ));
        model.pass(20_000);
        model.update(Intervene::HealAll);
        model.pass(12_000);
        assert!(model.leader().is_some(), "{seed}");
    }
}
