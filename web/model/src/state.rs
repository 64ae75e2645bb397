//! The page's model: a run, its present moment, what is selected and how fast it plays. Plain Rust
//! without markup: components draw the model and send it actions.

mod action;
mod board;
mod claims;
mod clients;
mod dev;
mod intervene;
mod job;
mod lesson;
mod observed;
mod origin;
mod playback;
mod sandbox;
#[cfg(test)]
mod tests;
mod timeline;
mod ui;
#[cfg(test)]
mod visitor;

use core::cell::RefCell;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::cluster_view::{ClusterView, leader};
use otterkeeper_sim::scenario::RunRecord;
use otterkeeper_sim::sim::{Property, Sim};

pub use self::action::{
    Action, Client, Game, Intervene, Lanes, Learn, Panel, Timeline, Travel, Ui,
};
pub use self::board::Choice;
pub use self::board::attempt::{Attempt, SOLUTION};
pub use self::claims::calls::CallReport;
pub use self::claims::cards::{News, Storage};
pub use self::claims::copies::Copies;
pub use self::claims::headline::Move;
pub use self::claims::islands::IslandLabel;
pub use self::claims::log_table::{Cell, Column, EntryStatus, LogRow};
pub use self::claims::messages::{Parcel, Ways};
pub use self::claims::speech::Speech;
pub use self::claims::threads::{Thread, Tie};
pub use self::claims::votes::{Tally, Vote};
use self::clients::console::Console;
pub use self::clients::gone::GoneClient;
pub use self::clients::guests::{Guest, Outcome};
pub use self::clients::judge::Judged;
pub use self::dev::{Demo, Dev};
pub use self::intervene::delays;
use self::job::Jobs;
use self::lesson::Course;
pub use self::lesson::{LessonProgress, Phase, transcript};
use self::observed::chronicle::Chronicled;
pub use self::observed::chronicle::{Chronicle, Election, ObservedAction};
use self::observed::deleted::EarlierTree;
use self::observed::last_move::LastMove;
use self::observed::logs::LogFacts;
use self::observed::majority;
pub use self::observed::majority::{is_up, together, votes};
use self::origin::Origin;
use self::playback::Playback;
pub use self::playback::bookmark::Bookmark;
use self::playback::travel::UndoHistory;
pub use self::playback::until::Until;
use self::sandbox::KeptRun;
use self::timeline::branches::Comparison;
pub use self::timeline::message_trace::{MessageTrace, ended};
use self::timeline::recorded;
pub use self::timeline::recorded::Recorded;
pub use self::timeline::run::{Branch, Fork, Run};
use self::timeline::weight::is_in_journal;
pub use self::timeline::weight::{client_event, is_heartbeat, new_role, raft_note, weight};
use self::ui::UiState;
use self::ui::diagram::DiagramState;
pub use self::ui::panels::{HeldTree, Panels};
use self::ui::select::Focus;
use self::ui::stage::StageState;
pub use self::ui::stage::{Room, SMALL_TEXT};
use crate::i18n::{Lang, Words};
use crate::layout::Moved;
use crate::live::Live;
use crate::shared_run::{OpenError, SharedRun};
use crate::view_state::Selection;

/// The first cluster that a visitor sees.
pub const NODES: u8 = 5;
pub const SEED: u64 = 42;
/// The maximum number of events per frame, which keeps a frame short at any speed.
const FRAME_EVENTS: u64 = 1_500;

/// A document for print.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Sheet {
    /// All lessons, with goals, durations and solutions.
    Teachers,
    /// The summary of one lesson.
    Lesson(String),
    /// How to run a real cluster.
    Server,
}

/// A message above the stage.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Notice {
    /// A shared run was executed and has another digest. `core` is whether this core made the link.
    Differs {
        theirs: u64,
        ours: u64,
        core: bool,
    },
    /// A link or file was refused.
    BadLink(OpenError),
    /// A shared run is being replayed. Holds the progress in thousandths.
    Replaying(u32),
    Copied,
    CodeCopied,
    /// Another run has begun, and the one before is a step back in the browser's history.
    NewRun,
    /// The run is too long for a link and was saved as a file.
    Filed,
    /// The browser refused access to the clipboard, so the link is shown instead.
    Link(String),
    /// `RunUntil` reached its limit.
    NotReached,
    /// An action had no effect. Holds the translation key of the reason.
    NoEffect(&'static str),
    Promise(Property),
    /// An export is being written. Holds the progress in per cent.
    Working(u32),
}

/// All that the page knows, by subject.
pub struct Model {
    pub run: Run,
    pub words: Words,
    pub playback: Playback,
    pub ui: UiState,
    pub stage: StageState,
    pub focus: Focus,
    pub course: Course,
    pub console: Console,
    pub origin: Origin,
    /// The runs that the visitor has left on the raft and in a scene.
    kept: [Option<KeptRun>; 2],
    logs: LogFacts,
    pub undo: UndoHistory,
    chronicled: RefCell<Chronicled>,
    last_move: RefCell<Option<Rc<LastMove>>>,
    earlier: EarlierTree,
    jobs: Jobs,
    pub comparison: Comparison,
    /// The shared run that is being executed.
    pub replay: Option<SharedRun>,
    /// Information about the recording that is shown instead of a run.
    pub recorded: Option<Recorded>,
    pub panels: Panels,
    /// Loss per mille, longest delay in ms and operations per second, as last set for all links.
    pub sliders: (u32, u32, u32),
    pub judged: Judged,
    pub bookmarks: Vec<Bookmark>,
    pub diagram: DiagramState,
    /// The real cluster, if a server serves this page.
    pub live: Option<Live>,
    /// The nodes of `otterkeeper dev`, if that serves this page.
    pub dev: Option<Dev>,
    /// Counts the changes of what the page shows.
    pub version: u64,
}

impl Model {
    /// A cluster in the middle of its first election.
    pub fn new(nodes: u8, seed: u64, lang: Lang) -> Self {
        let run = Run::new(nodes, seed);
        let mut model = Self {
            sliders: initial_sliders(&run),
            run,
            words: Words::new(lang),
            playback: Playback::default(),
            ui: UiState::default(),
            stage: StageState::default(),
            focus: Focus::default(),
            course: Course::default(),
            console: Console::default(),
            origin: Origin::first(nodes, seed),
            kept: [None, None],
            logs: LogFacts::default(),
            undo: UndoHistory::default(),
            chronicled: RefCell::default(),
            last_move: RefCell::default(),
            earlier: EarlierTree::default(),
            jobs: Jobs::default(),
            comparison: Comparison::default(),
            replay: None,
            recorded: None,
            panels: Panels::default(),
            judged: Judged::default(),
            bookmarks: Vec::new(),
            diagram: DiagramState::default(),
            live: None,
            dev: None,
            version: 0,
        };
        model.panels.renew();
        model.run_to_first_election();
        model
    }

    fn sim(&self) -> &Sim {
        &self.run.sim
    }

    /// The cluster at the present moment: all that components may see of it.
    pub fn cluster(&self) -> &dyn ClusterView {
        match (&self.live, self.shown_dev()) {
            (Some(live), _) if live.shown => &live.cluster,
            (_, Some(dev)) => dev,
            _ => self.run.cluster(),
        }
    }

    /// Whether the page shows the real cluster, and not the playground.
    pub fn shows_live(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.shown)
    }

    /// Whether any part of the page shows real nodes.
    pub fn is_real(&self) -> bool {
        self.shows_live() || self.shown_dev().is_some()
    }

    fn leave_real_nodes(&mut self) {
        self.live.iter_mut().for_each(|live| live.shown = false);
        self.dev.iter_mut().for_each(|dev| dev.shown = false);
    }

    /// Whether the page shows the simulator, and neither real nodes nor a recording of them.
    pub fn is_simulated(&self) -> bool {
        !self.is_real() && self.recorded.is_none()
    }

    /// The digest of the cluster's whole state.
    pub fn digest(&self) -> u64 {
        self.sim().digest()
    }

    /// How many events have happened up to the present moment.
    pub fn events(&self) -> u64 {
        self.run.events()
    }

    /// The run up to the present moment.
    pub fn record(&self) -> RunRecord {
        RunRecord::of(self.sim())
    }

    /// Whether a shared run is being executed, or a job is in progress.
    pub fn is_at_work(&self) -> bool {
        self.replay.is_some() || self.jobs.now.is_some()
    }

    /// Lets `ms` of wall time pass.
    pub fn frame(&mut self, ms: f64) {
        if self.is_real() {
            return;
        }
        if self.replay.is_some() {
            self.replay_on();
            return;
        }
        self.work(ms);
        if self.playback.playing && !self.course.shows_list() && self.ui.sheet.is_none() {
            let us = ms.clamp(0.0, 100.0) * 1_000.0;
            if !self.is_announcing() {
                self.playback.wait(us);
            }
            self.ui.age_notice(us / 1_000.0);
            self.read_news(us);
            self.play_figure(us / 1_000.0);
            self.play(us);
            self.after_change();
        }
        self.judge_when_due(ms);
    }

    /// Plays event by event, because each can change the speed, and a lesson acts and stops at the
    /// very moment for which it waits. `left` is the wall time in microseconds.
    fn play(&mut self, mut left: f64) {
        self.direct();
        self.update_pace(0.0);
        for _ in 0..FRAME_EVENTS {
            if !self.playback.playing
                || left <= 0.0
                || self.is_announcing()
                || self.is_between_tasks()
            {
                break;
            }
            let from = self.run.now();
            // A wait ends at its very time, so that the run does not depend on the frame rate.
            let target = self.playback.after(from, left);
            let target = self.course.deadline().map_or(target, |end| end.min(target));
            if !self.run.has_event_by(target) {
                self.run.advance(target, 1);
                self.direct();
                self.judge_attempt();
                self.update_pace(left);
                break;
            }
            let before = self.events();
            self.run.step();
            let took = (self.run.now().0 - from.0) as f64 / self.playback.rate();
            left -= took;
            self.judge_attempt();
            self.direct();
            self.update_pace(took);
            self.check_lesson();
            // A scene's key moment is always a journal event, so check only if the journal has
            // grown.
            if self.scene().is_none() || !self.run.journal_after(before).is_empty() {
                self.stop_at_point();
            }
        }
    }

    /// Carries out an action of the visitor.
    pub fn update(&mut self, action: impl Into<Action>) {
        let action = action.into();
        if self.replay.is_some() && !is_allowed_in_replay(&action)
            || self.run.recording.is_some() && !recorded::is_allowed(&action)
        {
            return;
        }
        match &action {
            Action::Travel(travel) if self.is_task_of(travel) => self.update_lesson(Learn::Show),
            Action::Client(Client::Write(None)) if self.take_spare_write() => {
                self.ui.explain("no-effect-written");
            }
            Action::Intervene(_) | Action::Client(_) | Action::Game(Game::Press(_)) => {
                self.make_a_move(action);
            }
            _ => self.dispatch(action),
        }
        self.after_change();
    }

    fn dispatch(&mut self, action: Action) {
        match action {
            Action::Ui(action) => self.update_ui(action),
            action if self.shown_dev().is_some() => self.order(action),
            Action::Learn(action) => self.update_lesson(action),
            Action::Game(action) => self.update_game(action),
            action if self.course.attempt.is_some() => self.referee(action),
            Action::Lanes(action) => self.update_lanes(action),
            Action::Panel(action) => self.update_panel(action),
            Action::Travel(action) => self.update_travel(action),
            Action::Timeline(action) => self.update_timeline(action),
            Action::Intervene(action) => self.intervene(action),
            Action::Client(action) => self.update_client(action),
            Action::Export(format) => self.export(format),
        }
    }

    /// Carries out an action that may intervene, and lets the page react to what it has done.
    fn make_a_move(&mut self, action: Action) {
        let (done, ways) = (self.run.interventions().len(), self.ways_by_hand());
        self.dispatch(action.clone());
        let press = self
            .run
            .interventions()
            .get(done..)
            .unwrap_or_default()
            .to_vec();
        if press.is_empty() {
            return self.explain_no_effect(&action);
        }
        self.ui.close_passing_notice();
        self.playback.resume_after_move();
        if self.scene().is_some() && !self.has_added_job() {
            // The move itself can be the key moment, as with a late write.
            self.playback.stops_at_point = true;
            self.stop_at_point();
        }
        let made = Vec::from_iter(press.iter().map(|one| one.intervention.clone()));
        if press.len() > 1 {
            self.undo.presses.push(press);
        }
        self.follow_hand(&ways, &action, &made);
        // Otherwise the first message would fly at the speed of an idle cluster.
        self.follow_events(0.0);
    }

    fn update_ui(&mut self, action: Ui) {
        match action {
            Ui::Tab(tab) => self.ui.open(tab),
            Ui::ToggleMore => self.ui.more = !self.ui.more,
            Ui::Menu(node) if self.shows_live() || self.recorded.is_some() => {
                self.select(node.map(Selection::Node));
            }
            Ui::Simulate { tree } => {
                self.stage.is_tree = tree;
                self.leave_real_nodes();
            }
            Ui::Menu(node) => {
                self.select(node.map(Selection::Node).or(self.focus.selection));
                self.focus.menu = node;
            }
            Ui::ClientMenu(client) => {
                if self.scene().is_none() {
                    self.update_client(Client::Select(client));
                }
                self.focus.set(None);
                self.focus.client_menu = Some(client);
            }
            Ui::TogglePromises => self.ui.promises = !self.ui.promises,
            Ui::SelectAlso(node) => self.select_also(node),
            Ui::SelectNodes(nodes) => {
                let mut nodes = nodes.into_iter();
                self.select(nodes.next().map(Selection::Node));
                self.focus.others = nodes.collect();
            }
            Ui::Move(node, to) => self.stage.moved.set(node, to),
            Ui::Select(selection) => self.select(selection),
            Ui::SelectMessage { forward } => {
                // Pause, so that the messages stay in flight while the visitor steps through them.
                self.playback.playing = false;
                let next = self.next_message(forward);
                self.select(next.map(Selection::Message));
            }
            Ui::ToggleEntries => self.ui.all_entries = !self.ui.all_entries,
            Ui::Language(lang) => self.words = Words::new(lang),
            Ui::Help(on) => self.ui.help = on,
            Ui::ExportMenu(on) => self.ui.export_menu = on,
            Ui::ToggleShortcuts => self.ui.shortcuts_off = !self.ui.shortcuts_off,
            Ui::ToggleScissors => self.stage.scissors = !self.stage.scissors,
            Ui::ToggleHeartbeats => self.ui.heartbeats_hidden = !self.ui.heartbeats_hidden,
            Ui::ToggleDetails => self.ui.details = !self.ui.details,
            Ui::Explain(guarantee) => self.ui.notice = Some(Notice::Promise(guarantee)),
            Ui::CloseNotice => self.ui.notice = None,
            Ui::Note(note) => self.origin.note = note,
            Ui::Refresh => {}
        }
    }

    /// Updates all state that is derived from the run.
    fn after_change(&mut self) {
        // Without a header, the panels could not be closed again.
        self.ui.more &= !self.ui.embedded;
        self.logs.update(&self.run, self.sliders.2 > 0);
        self.recall_tree();
        self.update_ghost();
        self.recall_message();
        self.check_lesson();
        self.collect_news();
        self.changed();
    }

    /// Schedules a redraw.
    fn changed(&mut self) {
        self.version += 1;
    }

    /// The groups of nodes that the stage draws as islands. Servers do not know enough about each
    /// other's links for that.
    pub fn islands(&self) -> Vec<Vec<NodeId>> {
        if self.shows_live() {
            vec![self.cluster().members()]
        } else {
            majority::islands(self.cluster())
        }
    }

    /// Whether the stage shows the tree and its clients, and not the raft.
    pub fn shows_tree(&self) -> bool {
        let is_tree = if self.course.learning {
            self.look() == Some("clients")
        } else {
            self.stage.is_tree
        };
        is_tree && self.is_simulated()
    }

    /// What the current lesson or challenge wants to be visible.
    pub fn look(&self) -> Option<&str> {
        let lesson = self
            .course
            .lesson
            .as_ref()
            .map(|progress| &*progress.lesson);
        let challenge = self
            .course
            .attempt
            .as_ref()
            .map(|attempt| &attempt.board.lesson);
        lesson.or(challenge)?.look.as_deref()
    }

    /// The running leader of the highest term.
    pub fn leader(&self) -> Option<NodeId> {
        leader(self.cluster())
    }

    /// Replaces the run, and forgets all that belongs to the old one.
    fn reset(&mut self, run: Run) {
        self.run = run;
        self.origin.reset();
        self.playback.reset();
        self.console.reset();
        self.focus.set(None);
        self.logs = LogFacts::default();
        self.panels.renew();
        self.bookmarks.clear();
        self.undo = UndoHistory::default();
        self.jobs = Jobs::default();
        self.comparison = Comparison::default();
        self.chronicled = RefCell::default();
        self.last_move = RefCell::default();
        self.earlier = EarlierTree::default();
        self.judged = Judged::default();
        self.sliders = initial_sliders(&self.run);
        self.stage.moved = Moved::default();
        self.leave_course();
        self.diagram.left_edge = None;
        self.ui.notice = None;
        (self.replay, self.recorded) = (None, None);
    }
}

fn initial_sliders(run: &Run) -> (u32, u32, u32) {
    (0, run.sim.settings().link.delay_max.as_ms() as u32, 0)
}

/// Whether an action is safe while a shared run is being replayed.
const fn is_allowed_in_replay(action: &Action) -> bool {
    matches!(
        action,
        Action::Ui(Ui::Language(_) | Ui::Help(_) | Ui::ExportMenu(_) | Ui::Refresh)
            | Action::Timeline(Timeline::New { .. })
    )
}
