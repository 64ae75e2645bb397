//! The page's model: a run, its present moment, what is selected and how fast it plays. Plain Rust without
//! markup: components draw the model and send it actions.

mod action;
mod bookmark;
mod branches;
mod console;
mod copies;
mod deleted;
mod dev;
mod diagram;
mod gone;
mod guests;
mod intervene;
mod job;
mod judge;
mod lesson;
pub(crate) mod live;
mod majority;
mod message_trace;
mod mirror;
mod news;
mod pace;
mod panels;
mod places;
mod recall;
mod recorded;
mod rehearsal;
mod replay;
mod run;
mod script_lines;
mod select;
#[cfg(test)]
mod tests;
mod travel;
mod until;
mod view_state;
#[cfg(test)]
mod visitor;
mod weight;

use core::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use otterkeeper_core::base::id::{NodeId, Term};
use otterkeeper_core::base::time::Span;
use otterkeeper_core::cluster_view::{ClusterView, leader};
use otterkeeper_core::scenario::Record;
use otterkeeper_core::sim::{Breach, ClientId, Flight, Guarantee, Sim, TimedIntervention};

pub(crate) use self::action::{
    Action, Client, Intervene, Lanes, Learn, Panel, Timeline, Travel, Ui, Work,
};
pub(crate) use self::bookmark::Bookmark;
pub(crate) use self::copies::Copies;
pub(crate) use self::dev::{Demo, Dev};
pub(crate) use self::gone::GoneClient;
pub(crate) use self::guests::{Guest, Outcome};
pub(crate) use self::intervene::delays;
pub(crate) use self::job::{Job, Jobs};
pub(crate) use self::judge::Judged;
pub(crate) use self::lesson::{CLIENT_NAMES, LessonProgress, NODE_NAMES, Phase};
use self::live::Live;
pub(crate) use self::majority::{is_up, together, votes};
pub(crate) use self::message_trace::MessageTrace;
pub(crate) use self::news::{Chronicle, Deed, Election, Move};
pub(crate) use self::panels::{HeldTree, Panels};
pub(crate) use self::recorded::Recorded;
pub(crate) use self::run::{Branch, Fork, Run};
pub(crate) use self::until::Until;
pub(crate) use self::weight::{is_heartbeat, is_in_journal, weight};
use crate::command::Line;
use crate::geometry::Point;
use crate::i18n::{Lang, Words};
use crate::layout::{Aspect, Moved};
use crate::shared_run::SharedRun;
use crate::view_state::{Selection, Tab};

/// The slowest and the fastest speed, as powers of two of real time.
pub(crate) const SPEEDS: core::ops::RangeInclusive<i32> = -9..=6;
/// 1/16 of real time: an election takes about four seconds.
const SPEED: i32 = -4;
/// The limit of events in one frame, which keeps a frame short at any speed.
const FRAME_EVENTS: u64 = 1_500;

/// A document for print.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Sheet {
    /// All lessons, with goals, durations and solutions.
    Teachers,
    /// The summary of one lesson.
    Lesson(String),
}

/// A message above the stage.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Notice {
    /// A shared run was executed and has the digest that its link says.
    Reproduced(u64),
    /// A shared run was executed and has another digest. `core` is whether this core made the link.
    Differs { theirs: u64, ours: u64, core: bool },
    /// A link or file was refused; the key of the text that says why.
    BadLink(&'static str),
    /// A shared run is being executed: thousandths done.
    Replaying(u32),
    /// The link is on the clipboard.
    Copied,
    /// Another run has begun, and the one before is a step back in the browser's history.
    NewRun,
    /// The run is too long for a link and was saved as a file.
    Filed,
    /// The browser refused access to the clipboard: the link itself.
    Link(String),
    /// `RunUntil` reached its limit.
    NotReached,
    /// What an invariant promises.
    Promise(Guarantee),
    /// An export is being written: hundredths done.
    Working(u32),
}

pub(crate) struct Model {
    pub(crate) run: Run,
    pub(crate) words: Words,
    pub(crate) playing: bool,
    /// The speed as a power of two of real time.
    pub(crate) speed: i32,
    /// Whether the speed follows the events.
    pub(crate) auto_speed: bool,
    /// For how long nothing has happened, in microseconds of wall time.
    calm_us: f64,
    pub(crate) until: Until,
    /// How many columns the log table is scrolled back from the newest entry.
    pub(crate) log_back: u64,
    pub(crate) selection: Option<Selection>,
    /// The selected message, also after its end.
    pub(crate) selected_message: Option<Flight>,
    pub(crate) tab: Tab,
    /// Whether a wide page shows all panels, and not only stage, story, log and time.
    pub(crate) more: bool,
    /// Whether the page has its narrow layout.
    pub(crate) narrow: bool,
    /// The shape of the stage's frame.
    pub(crate) aspect: Aspect,
    /// The size of the stage's picture in pixels, on a narrow page.
    pub(crate) room: Option<Point>,
    placed: RefCell<Option<places::Placed>>,
    chronicled: RefCell<news::Chronicled>,
    deleted: deleted::Deleted,
    /// Whether the sandbox shows the ZooKeeper stage, and not the raft.
    pub(crate) tree_stage: bool,
    /// Whether time stops while there are two leaders, and whether it has stopped there.
    stops_at_two_leaders: bool,
    is_held: bool,
    /// The client that writes on the majority side of the last split.
    split_writer: Option<ClientId>,
    /// The node whose menu is open.
    pub(crate) menu: Option<NodeId>,
    /// Whether all invariants are listed.
    pub(crate) promises: bool,
    /// Nodes that are selected beside the first one.
    pub(crate) others: BTreeSet<NodeId>,
    /// How far nodes were moved from their places, as parts of the stage.
    pub(crate) moved: Moved,
    /// Whether a stroke on the stage cuts links.
    pub(crate) scissors: bool,
    pub(crate) help: bool,
    /// Whether shortcuts of a single character are off.
    pub(crate) shortcuts_off: bool,
    pub(crate) export_menu: bool,
    pub(crate) jobs: Jobs,
    pub(crate) comparison: branches::Comparison,
    pub(crate) heartbeats_hidden: bool,
    /// Whether the story shows small steps too.
    pub(crate) details: bool,
    pub(crate) notice: Option<Notice>,
    /// The shared run that is being executed.
    pub(crate) replay: Option<SharedRun>,
    /// What there is to say of the recording that is shown instead of a run.
    pub(crate) recorded: Option<Recorded>,
    /// Whether lessons are shown.
    pub(crate) learning: bool,
    /// Whether lessons about planted bugs come first in the list.
    pub(crate) rules_first: bool,
    /// The steps of each lesson that were done, as bits, in this visit or an earlier one.
    pub(crate) finished: BTreeMap<String, u64>,
    /// The document that is shown instead of the cluster.
    pub(crate) sheet: Option<Sheet>,
    /// What the sender of the link has written for its reader.
    pub(crate) note: Option<String>,
    /// Whether lessons let time run on, because no text waits for a reader.
    pub(crate) plays_on: bool,
    /// How many interventions the link had that this run comes from.
    pub(crate) opened_with: Option<usize>,
    /// Whether this is the run that every visit begins with.
    pub(crate) is_first_run: bool,
    /// The number of nodes and the seed of that run.
    first_run: (u8, u64),
    /// The lesson under way.
    pub(crate) lesson: Option<LessonProgress>,
    /// The node whose tree is shown and that gets the commands.
    pub(crate) at: NodeId,
    /// The client that gets the commands.
    pub(crate) client: Option<ClientId>,
    /// Whether the next client repeats a call whose reply was lost.
    pub(crate) repeat: bool,
    /// Lines of the console that come from the page and not from a client, with the event that they follow.
    pub(crate) page_lines: Vec<(u64, Line)>,
    pub(crate) panels: Panels,
    /// Loss per mille, longest delay in ms and operations per second, as last set for all links.
    pub(crate) sliders: (u32, u32, u32),
    /// Entries that a node has truncated a short while ago.
    pub(crate) lost_entries: Vec<LostEntry>,
    pub(crate) judged: Judged,
    pub(crate) bookmarks: Vec<Bookmark>,
    pub(crate) diagram: diagram::DiagramState,
    /// Whether the page is embedded in another one and shows only the stage and the play bar.
    pub(crate) embedded: bool,
    /// The address of a published page with the core that made the opened link.
    pub(crate) matching_page: Option<String>,
    /// The real cluster, if a server gives this page.
    pub(crate) live: Option<Live>,
    /// The nodes of `otterkeeper dev`, if that serves this page.
    pub(crate) dev: Option<Dev>,
    mirror: BTreeMap<(NodeId, u64), (Term, String)>,
    /// The interventions of each action that had several. They are undone together.
    presses: Vec<Vec<TimedIntervention>>,
    /// The interventions of each action that was undone, the last one last.
    undone: Vec<Vec<TimedIntervention>>,
    /// The part of a microsecond that the last frame left over, in virtual time.
    rest: f64,
    /// Counts the changes of what the page shows.
    pub(crate) version: u64,
}

/// An entry that a node has truncated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LostEntry {
    pub(crate) node: NodeId,
    pub(crate) index: u64,
    pub(crate) term: Term,
    pub(crate) label: String,
    pub(crate) at: Span,
}

impl Model {
    /// A cluster in the middle of its first election.
    pub(crate) fn new(nodes: u8, seed: u64, lang: Lang) -> Self {
        let mut model = Self {
            run: Run::new(nodes, seed),
            words: Words::new(lang),
            playing: true,
            speed: SPEED,
            auto_speed: true,
            calm_us: 0.0,
            until: Until::Leader,
            log_back: 0,
            selection: None,
            selected_message: None,
            tab: Tab::Inspect,
            more: false,
            narrow: false,
            aspect: Aspect::Wide,
            room: None,
            placed: RefCell::default(),
            chronicled: RefCell::default(),
            deleted: deleted::Deleted::default(),
            tree_stage: false,
            stops_at_two_leaders: false,
            is_held: false,
            split_writer: None,
            menu: None,
            promises: false,
            others: BTreeSet::new(),
            moved: Moved::default(),
            scissors: false,
            help: false,
            shortcuts_off: false,
            export_menu: false,
            jobs: Jobs::default(),
            comparison: branches::Comparison::default(),
            heartbeats_hidden: false,
            details: false,
            notice: None,
            replay: None,
            recorded: None,
            learning: false,
            rules_first: false,
            finished: BTreeMap::new(),
            sheet: None,
            note: None,
            plays_on: false,
            opened_with: None,
            is_first_run: true,
            first_run: (nodes, seed),
            lesson: None,
            at: NodeId(1),
            client: None,
            repeat: false,
            page_lines: Vec::new(),
            panels: Panels::default(),
            sliders: (0, 15, 0),
            lost_entries: Vec::new(),
            judged: Judged::default(),
            bookmarks: Vec::new(),
            diagram: diagram::DiagramState::default(),
            embedded: false,
            matching_page: None,
            live: None,
            dev: None,
            mirror: BTreeMap::new(),
            presses: Vec::new(),
            undone: Vec::new(),
            rest: 0.0,
            version: 0,
        };
        model.panels.renew();
        model.run_to_first_election();
        model
    }

    /// Goes back to the sandbox that every visit begins with.
    pub(crate) fn return_to_first_run(&mut self) {
        self.update_lesson(Learn::Leave);
        if !self.is_first_run || !self.run.interventions().is_empty() {
            self.reset(Run::new(self.first_run.0, self.first_run.1));
            self.run_to_first_election();
            self.is_first_run = true;
        }
    }

    fn sim(&self) -> &Sim {
        &self.run.sim
    }

    /// The broken guarantees that only the simulator can see.
    pub(crate) fn breaches(&self) -> &[Breach] {
        self.sim().breaches()
    }

    /// The cluster at the present moment: all that components may see of it.
    pub(crate) fn cluster(&self) -> &dyn ClusterView {
        match (&self.live, self.shown_dev()) {
            (Some(live), _) if live.shown => &live.cluster,
            (_, Some(dev)) => dev,
            _ => self.run.cluster(),
        }
    }

    /// Whether the page shows the real cluster, and not the playground.
    pub(crate) fn shows_live(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.shown)
    }

    /// Whether the page shows real nodes, in any of its places.
    pub(crate) fn is_real(&self) -> bool {
        self.shows_live() || self.shown_dev().is_some()
    }

    /// The digest of the cluster's whole state.
    pub(crate) fn digest(&self) -> u64 {
        self.sim().digest()
    }

    /// How many events have happened up to the present moment.
    pub(crate) fn events(&self) -> u64 {
        self.run.events()
    }

    /// The run up to the present moment.
    pub(crate) fn record(&self) -> Record {
        Record::of(self.sim())
    }

    /// Whether a shared run is being executed, or a job is under way.
    pub(crate) fn is_at_work(&self) -> bool {
        self.replay.is_some() || self.jobs.now.is_some()
    }

    /// Lets `ms` of wall time pass.
    pub(crate) fn frame(&mut self, ms: f64) {
        if self.is_real() {
            return;
        }
        if self.replay.is_some() {
            self.replay_on();
            return;
        }
        self.work(ms);
        if self.playing {
            self.play(ms);
            self.deleted.age(ms);
            self.after_change();
        }
        self.judge_when_due(ms);
    }

    fn play(&mut self, ms: f64) {
        let us = ms.clamp(0.0, 100.0) * 1_000.0;
        if self.auto_speed || self.lesson.is_some() {
            self.play_events(us);
        } else {
            let target = self.after(us);
            self.run.advance(target, FRAME_EVENTS);
        }
    }

    /// The time that is reached after `us` of wall time at the present speed.
    fn after(&mut self, us: f64) -> Span {
        let us = us * f64::from(self.speed).exp2() + self.rest;
        self.rest = us.fract();
        Span(self.run.now().0 + us as u64)
    }

    /// Plays event by event, because each can change the speed, and a lesson acts and stops at the very moment for which it
    /// waits. `left` is the wall time in microseconds.
    fn play_events(&mut self, mut left: f64) {
        for _ in 0..FRAME_EVENTS {
            let is_directed = self.direct();
            if !self.playing || 0.0 >= left {
                break;
            }
            if is_directed && self.is_reached(&[]) {
                continue;
            }
            let from = self.run.now();
            let target = self.after(left);
            let start = self.run.start();
            let next = self.run.next_event();
            if next.is_none_or(|next| start + target < next) {
                self.run.advance(target, 1);
                self.follow_events(left);
                break;
            }
            let known = self.run.journal().len();
            self.run.step();
            let took = (self.run.now().0 - from.0) as f64 / f64::from(self.speed).exp2();
            left -= took;
            self.follow_events(took);
            let journal = self.run.journal();
            let new = journal[known.min(journal.len())..].to_vec();
            if is_directed {
                self.is_reached(&new);
            }
            self.check_lesson();
            if self.stops_at_two_leaders && self.is_climax() {
                (self.stops_at_two_leaders, self.is_held, self.playing) = (false, true, false);
            }
        }
    }

    /// Carries out an action of the visitor.
    pub(crate) fn update(&mut self, action: impl Into<Action>) {
        let action = action.into();
        if self.replay.is_some() && !is_allowed_in_replay(&action)
            || self.run.recording.is_some() && !recorded::is_allowed(&action)
        {
            return;
        }
        let is_deed = matches!(
            action,
            Action::Intervene(_) | Action::Client(Client::Write(_) | Client::Command(_))
        );
        if matches!(action, Action::Learn(_)) {
            self.deleted = deleted::Deleted::default();
        }
        let done = self.run.interventions().len();
        if !matches!(action, Action::Ui(_)) && core::mem::take(&mut self.is_held) {
            // The page stopped time by itself, so it also lets it go on.
            self.playing = is_deed;
        }
        match action {
            Action::Ui(action) => self.update_ui(action),
            action if self.shown_dev().is_some() => self.order(action),
            Action::Lanes(action) => self.update_lanes(action),
            Action::Panel(action) => self.update_panel(action),
            Action::Travel(action) => self.update_travel(action),
            Action::Timeline(action) => self.update_timeline(action),
            Action::Intervene(action) => self.intervene(action),
            Action::Client(action) => self.update_client(action),
            Action::Learn(action) => self.update_lesson(action),
            Action::Work(action) => self.update_job(action),
        }
        if let Some(press @ [_, _, ..]) = self.run.interventions().get(done..).filter(|_| is_deed) {
            self.presses.push(press.to_vec());
        }
        self.after_change();
    }

    fn update_ui(&mut self, action: Ui) {
        match action {
            Ui::Tab(tab) => {
                (self.tab, self.more) = (tab, self.more || !tab.is_narrow() || tab == Tab::Network)
            }
            Ui::ToggleMore => self.more = !self.more,
            Ui::Menu(node) if self.shows_live() || self.recorded.is_some() => {
                self.select(node.map(Selection::Node));
            }
            Ui::Simulate { tree } => {
                self.tree_stage = tree;
                self.live.iter_mut().for_each(|live| live.shown = false);
                self.dev.iter_mut().for_each(|dev| dev.shown = false);
            }
            Ui::Menu(node) => {
                self.select(node.map(Selection::Node).or(self.selection));
                self.menu = node;
            }
            Ui::TogglePromises => self.promises = !self.promises,
            Ui::SelectAlso(node) => self.select_also(node),
            Ui::SelectNodes(nodes) => {
                let mut nodes = nodes.into_iter();
                self.select(nodes.next().map(Selection::Node));
                self.others = nodes.collect();
            }
            Ui::Move(node, to) => self.moved.set(node, to),
            Ui::Select(selection) => self.select(selection),
            Ui::SelectMessage { forward } => {
                // The messages have to stay while a visitor goes from one to the next.
                self.playing = false;
                let next = self.next_message(forward);
                self.select(next.map(Selection::Message));
            }
            Ui::ScrollLog(by) => self.log_back = self.log_back.saturating_add_signed(by),
            Ui::Language(lang) => self.words = Words::new(lang),
            Ui::Help(on) => self.help = on,
            Ui::ExportMenu(on) => self.export_menu = on,
            Ui::ToggleShortcuts => self.shortcuts_off = !self.shortcuts_off,
            Ui::ToggleScissors => self.scissors = !self.scissors,
            Ui::ToggleHeartbeats => self.heartbeats_hidden = !self.heartbeats_hidden,
            Ui::ToggleDetails => self.details = !self.details,
            Ui::Explain(guarantee) => self.notice = Some(Notice::Promise(guarantee)),
            Ui::CloseNotice => self.notice = None,
            Ui::Note(note) => self.note = note,
            Ui::Refresh => {}
        }
    }

    /// Brings all that follows from the run up to its present moment.
    fn after_change(&mut self) {
        self.mirror_logs();
        self.note_deleted();
        self.update_ghost();
        self.recall_message();
        self.check_lesson();
        self.changed();
    }

    /// Has the page drawn again.
    fn changed(&mut self) {
        self.version += 1;
    }

    /// Whether the panels at the side are open. Some lessons need them.
    pub(crate) fn shows_panels(&self) -> bool {
        let looks = |progress: &LessonProgress| progress.lesson.look.is_some();
        self.more || self.lesson.as_ref().is_some_and(looks)
    }

    /// The groups of nodes that the stage draws as islands. Servers do not know enough about each other's links for that.
    pub(crate) fn islands(&self) -> Vec<Vec<NodeId>> {
        match self.shows_live() {
            true => vec![self.cluster().members()],
            false => majority::islands(self.cluster()),
        }
    }

    /// Whether the stage shows the tree and its clients, and not the raft.
    pub(crate) fn shows_tree(&self) -> bool {
        let is_simulated = !self.is_real() && self.recorded.is_none();
        is_simulated
            && self.lesson.as_ref().map_or(self.tree_stage, |progress| {
                progress.lesson.look.as_deref() == Some("clients")
            })
    }

    /// The running leader of the highest term.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        leader(self.cluster())
    }

    /// Replaces the run, and forgets all that belongs to the old one.
    fn reset(&mut self, run: Run) {
        self.run = run;
        (self.is_first_run, self.note, self.opened_with) = (false, None, None);
        self.lesson = None;
        self.jobs = Jobs::default();
        self.comparison = branches::Comparison::default();
        self.selection = None;
        (self.menu, self.moved) = (None, Moved::default());
        (self.stops_at_two_leaders, self.is_held) = (false, false);
        self.others.clear();
        self.page_lines.clear();
        self.client = None;
        self.at = NodeId(1);
        self.panels.renew();
        self.sliders = (0, 15, 0);
        self.lost_entries.clear();
        self.mirror.clear();
        self.chronicled = RefCell::default();
        self.deleted = deleted::Deleted::default();
        self.presses.clear();
        self.undone.clear();
        self.judged = Judged::default();
        self.bookmarks.clear();
        self.diagram.left_edge = None;
        self.notice = None;
        (self.replay, self.recorded) = (None, None);
        self.rest = 0.0;
    }
}

/// Whether an action leaves the run alone that is being executed.
const fn is_allowed_in_replay(action: &Action) -> bool {
    matches!(
        action,
        Action::Ui(Ui::Language(_) | Ui::Help(_) | Ui::ExportMenu(_) | Ui::Refresh)
            | Action::Timeline(Timeline::New { .. })
    )
}
