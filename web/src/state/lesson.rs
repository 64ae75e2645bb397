//! Lessons in the page: the lesson and the step under way, what of it is done, and the demonstration, which
//! carries out a step for the visitor. The core parses lessons and evaluates their checks, which look at the
//! cluster alone.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::cluster_view::MemberView;
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::scenario::{self, Lesson, Order, PATIENCE, Progress, Step};
use otterkeeper_core::sim::{Event, SimEventKind};

use super::{Learn, Model, Run, weight};
use crate::clusters::{key_of, lessons, scene_name};
use crate::view_state::Tab;

/// The limit of events that a step may wait for while it is carried out at once.
const ORDER_EVENTS: u64 = 200_000;

/// The lesson under way.
pub(crate) struct LessonProgress {
    pub(crate) lesson: Rc<Lesson>,
    /// The lesson's place in the list of all lessons.
    pub(crate) number: usize,
    /// The step that is shown.
    pub(crate) step: usize,
    /// Which steps are done.
    pub(crate) done: Vec<bool>,
    /// Which checks of the step hold at the present moment.
    pub(crate) holds: Vec<bool>,
    /// The event with which the step began: the one that completed the step before, even if the visitor went
    /// on later.
    since: u64,
    /// The last event that changed a check of the step.
    counted: u64,
    /// The event with which the step was done.
    done_with: Option<u64>,
    /// The branch and the last event that the checks have observed.
    branch: usize,
    observed: u64,
    checks: Progress,
    /// The node that the last event of the step is about, once the step is done.
    pub(crate) moment: Option<NodeId>,
    /// The nodes that the step's texts name.
    pub(crate) names: Vec<(&'static str, u64)>,
    /// The places of the lines that were picked.
    pub(crate) picked: BTreeSet<usize>,
    /// The node that the visitor expects to lead.
    pub(crate) guess: Option<NodeId>,
    /// Whether the step can be done no more.
    pub(crate) is_lost: bool,
    /// What the demonstration has yet to do, or what the visitor has chosen.
    orders: VecDeque<Order>,
    /// What the first of these orders waits for.
    wait: Option<Wait>,
}

enum Wait {
    Time(Span),
    /// A condition, and the time at which waiting ends.
    Condition(Progress, Span),
}

impl LessonProgress {
    /// Whether the demonstration is under way.
    pub(crate) fn is_showing(&self) -> bool {
        !self.orders.is_empty()
    }

    /// The prefix of the keys of the lesson's texts.
    pub(crate) fn key(&self) -> String {
        key_of(&self.lesson)
    }

    pub(crate) fn current(&self) -> &Step {
        &self.lesson.steps[self.step]
    }

    /// The script lines of this step that a visitor can pick, with their places: what clients do, and splits.
    pub(crate) fn lines(&self) -> impl Iterator<Item = (usize, &str)> {
        let has_clients = self.lesson.look.as_deref() == Some("clients");
        let is_offered = move |line: &str| {
            has_clients && scenario::is_of_client(line) || line.starts_with("split ")
        };
        let deeds = self.current().deeds.iter().enumerate();
        deeds.filter_map(move |(place, order)| match order {
            Order::Do(line) if is_offered(line) => Some((place, &**line)),
            _ => None,
        })
    }

    /// Judges the step from its beginning again.
    fn restart_checks(&mut self, branch: usize) {
        self.checks = conditions(self.current().checks.iter().map(String::as_str));
        (self.observed, self.branch) = (self.since, branch);
    }

    /// Shows the checks the events that they have not observed yet.
    fn observe(&mut self, journal: &[Rc<Event>]) {
        let new = journal.partition_point(|event| event.number <= self.observed);
        for event in &journal[new..] {
            let before = self.checks.clone();
            self.checks.observe(event);
            if self.checks != before {
                self.counted = event.number;
            }
        }
    }
}

impl Model {
    pub(super) fn update_lesson(&mut self, action: Learn) {
        match action {
            Learn::List { rules } => {
                self.lesson = None;
                (self.learning, self.rules_first) = (true, rules);
                self.tab = Tab::Lesson;
            }
            Learn::Begin(name) => {
                self.teach(&name, 0);
                self.tab = Tab::Lesson;
            }
            Learn::Step(step) => self.go_to_step(step),
            Learn::Again => self.restart_step(),
            Learn::Guess(node) => {
                if let Some(progress) = &mut self.lesson {
                    progress.guess = Some(node);
                }
            }
            Learn::Line(place) => self.pick_line(place),
            Learn::Show => self.show_step(),
            Learn::Leave => {
                self.lesson = None;
                self.learning = false;
                if self.tab == Tab::Lesson {
                    self.tab = Tab::Story;
                }
            }
        }
    }

    /// Starts a lesson at one of its steps, and carries out the steps before it at once. False if there is no
    /// such lesson.
    pub(crate) fn teach(&mut self, name: &str, step: usize) -> bool {
        let lessons = lessons();
        let Some(number) = lessons.iter().position(|lesson| lesson.name == name) else {
            return false;
        };
        let lesson = lessons[number].clone();
        let step = step.min(lesson.steps.len() - 1);
        let scene = lesson.steps[step].scene;
        self.reset(Run::of_lesson(&scene_name(&lesson, scene)));
        self.do_at_once(&lesson.scenes[scene].begin);
        let before = lesson.steps[..step].iter();
        let before = before.filter(|step| step.scene == scene);
        before.for_each(|step| self.do_at_once(&step.deeds));
        let mut done = vec![false; lesson.steps.len()];
        done[..step].fill(true);
        (self.learning, self.rules_first) = (true, lesson.rule);
        self.lesson = Some(LessonProgress {
            number,
            step,
            done,
            holds: Vec::new(),
            since: 0,
            counted: 0,
            done_with: None,
            moment: None,
            names: Vec::new(),
            picked: BTreeSet::new(),
            guess: None,
            is_lost: false,
            branch: 0,
            observed: 0,
            checks: Progress::default(),
            orders: VecDeque::new(),
            wait: None,
            lesson,
        });
        self.enter_step(self.sim().events());
        true
    }

    /// Goes to a step. The step after one that is done goes on in this run, any other begins in a new run.
    fn go_to_step(&mut self, step: usize) {
        let Some(progress) = &mut self.lesson else {
            return;
        };
        let next = step == progress.step + 1 && step < progress.done.len();
        if next && progress.done[progress.step] && !progress.lesson.opens_scene(step) {
            progress.step = step;
            // What happened while a step was read counts for the next one.
            let is_reading = progress.lesson.steps[step - 1].is_reading();
            let now = match is_reading {
                true => progress.since,
                false => self.run.sim.events(),
            };
            let since = progress.done_with.unwrap_or(now);
            self.enter_step(since);
        } else {
            self.begin_step(step);
        }
    }

    /// Begins a step in a new run.
    fn begin_step(&mut self, step: usize) {
        let Some(progress) = &self.lesson else { return };
        let (name, done) = (progress.lesson.name.clone(), progress.done.clone());
        self.teach(&name, step);
        if let Some(progress) = &mut self.lesson {
            progress.done = done;
        }
    }

    fn restart_step(&mut self) {
        if let Some(progress) = &mut self.lesson {
            let step = progress.step;
            progress.done[step] = false;
            self.begin_step(step);
        }
    }

    /// Begins the present step with an event. Time stands still until the visitor lets it run.
    pub(super) fn enter_step(&mut self, since: u64) {
        self.playing = self.plays_on;
        let names = self.names();
        if let Some(progress) = &mut self.lesson {
            (progress.names, progress.picked) = (names, BTreeSet::new());
            // A guess is about the end of its step, and the next one may speak of it.
            if progress.moment.take().is_none() {
                progress.guess = None;
            }
            progress.is_lost = false;
            (progress.since, progress.counted) = (since, since);
            progress.restart_checks(self.run.branch);
            progress.done_with = None;
            progress.orders.clear();
            progress.wait = None;
        }
        self.check_lesson();
    }

    /// The nodes that texts about this moment can name: the leader, one that was deposed, the candidate, and the one of the
    /// last event. A node that does not exist has the number 0.
    fn names(&self) -> Vec<(&'static str, u64)> {
        let cluster = self.cluster();
        let ids = cluster.members().into_iter();
        let members: Vec<MemberView> = ids.filter_map(|id| cluster.member(id)).collect();
        let leader = self.leader();
        let of_role = |role: Role| {
            let mut members = members.iter();
            let found = members.find(|one| one.role == role && Some(one.id) != leader);
            found.map(|member| member.id)
        };
        let last = self.run.journal().iter().rev();
        let last = last.filter_map(|event| node_of(event)).next();
        let isolated = cluster
            .members()
            .into_iter()
            .find(|id| cluster.is_isolated(*id));
        let names = [
            ("leader", leader),
            ("old", of_role(Role::Leader).or(isolated)),
            ("candidate", of_role(Role::Candidate)),
            ("node", last),
        ];
        names
            .map(|(name, id)| (name, id.map_or(0, |id| id.0)))
            .into()
    }

    /// Carries out a line that the step offers. It comes when the demonstration would have it, however quickly the visitor
    /// picks one line after the other.
    fn pick_line(&mut self, place: usize) {
        let Some(progress) = &mut self.lesson else {
            return;
        };
        progress.picked.insert(place);
        let orders = &progress.current().deeds;
        let Some(Order::Do(line)) = orders.get(place).cloned() else {
            return;
        };
        let waits = orders[..place].iter().rev();
        let waits = waits.take_while(|order| !matches!(order, Order::Do(_)));
        let mut due: Vec<Order> = waits.cloned().collect();
        due.reverse();
        // What need not wait is done at once, even while time stands still.
        if due.is_empty() && progress.orders.is_empty() {
            return self.run_script_line(&line);
        }
        progress.orders.extend(due);
        progress.orders.push_back(Order::Do(line));
        self.playing = true;
    }

    /// Starts the demonstration of the present step.
    pub(super) fn show_step(&mut self) {
        if let Some(progress) = &mut self.lesson {
            progress.orders = progress.current().deeds.iter().cloned().collect();
            progress.wait = None;
            self.playing = true;
        }
    }

    /// Brings the checks of the present step up to the present moment.
    pub(super) fn check_lesson(&mut self) {
        let Some(progress) = &mut self.lesson else {
            return;
        };
        let events = self.run.sim.events();
        if events < progress.observed || progress.branch != self.run.branch {
            // Time was turned back, or the branch is another one.
            progress.restart_checks(self.run.branch);
        }
        progress.observe(self.run.journal());
        progress.observed = progress.observed.max(events);
        progress.holds = progress.checks.each(&self.run.sim);
        progress.is_lost = progress.checks.is_lost() && !progress.done[progress.step];
        if events < progress.since || progress.holds.contains(&false) {
            return;
        }
        let known = core::mem::replace(&mut progress.done[progress.step], true);
        let finished = self.finished.entry(progress.key()).or_default();
        *finished |= 1 << progress.step.min(63);
        // A step can be done before it is opened. The next one then begins with the event that counted last.
        let late = progress.done_with.is_none() && progress.since < progress.counted;
        let with = if late { progress.counted } else { events };
        if progress.done_with.is_none() && !progress.current().is_reading() {
            progress.done_with = Some(with);
            progress.moment = self
                .run
                .journal()
                .iter()
                .rev()
                .find_map(|event| node_of(event));
            // A demonstration goes on to its end.
            if progress.orders.is_empty() {
                self.playing = self.plays_on;
            }
        }
        let broke_promise = !known && progress.lesson.rule;
        if broke_promise && self.jobs.now.is_none() && self.jobs.shortest.is_none() {
            self.shrink();
        }
    }

    /// Carries out what is due of the demonstration. False if nothing is left; otherwise time must pass event
    /// by event, with `is_reached` in between.
    pub(super) fn direct(&mut self) -> bool {
        loop {
            let now = self.run.now();
            let Some(progress) = &mut self.lesson else {
                return false;
            };
            let Some(order) = progress.orders.front().cloned() else {
                return false;
            };
            if progress.wait.is_some() {
                return true;
            }
            match order {
                Order::Run(time) => progress.wait = Some(Wait::Time(Span(now.0 + time.0))),
                Order::Until(condition) => {
                    let mut condition = conditions([condition.as_str()]);
                    let journal = self.run.journal();
                    let new = journal.partition_point(|event| event.number <= progress.since);
                    journal[new..]
                        .iter()
                        .for_each(|event| condition.observe(event));
                    let limit = Span(now.0 + PATIENCE.0);
                    progress.wait = Some(Wait::Condition(condition, limit));
                }
                Order::Do(line) => {
                    progress.orders.pop_front();
                    self.run_script_line(&line);
                    self.end_orders();
                }
            }
        }
    }

    /// Stops time behind the last order of a demonstration of a step that is done.
    fn end_orders(&mut self) {
        let is_over =
            |progress: &LessonProgress| progress.orders.is_empty() && progress.done_with.is_some();
        if self.lesson.as_ref().is_some_and(is_over) {
            self.playing = self.plays_on;
        }
    }

    /// Whether the demonstration need not wait any longer. If so, its present order is done.
    pub(super) fn is_reached(&mut self, new: &[Rc<Event>]) -> bool {
        let now = self.run.now();
        let Some(progress) = &mut self.lesson else {
            return true;
        };
        let reached = match &mut progress.wait {
            None => true,
            Some(Wait::Time(until)) => *until <= now,
            Some(Wait::Condition(condition, limit)) => {
                new.iter().for_each(|event| condition.observe(event));
                *limit <= now || condition.is_done(&self.run.sim)
            }
        };
        if reached {
            progress.wait = None;
            progress.orders.pop_front();
            self.end_orders();
        }
        reached
    }

    /// Carries out orders without showing the moments between them.
    fn do_at_once(&mut self, orders: &[Order]) {
        let since = self.run.journal().len();
        for order in orders {
            match order {
                Order::Do(line) => self.run_script_line(line),
                Order::Run(time) => {
                    let until = Span(self.run.now().0 + time.0);
                    self.run.advance(until, ORDER_EVENTS);
                }
                Order::Until(condition) => {
                    let mut condition = conditions([condition.as_str()]);
                    let limit = Span(self.run.now().0 + PATIENCE.0);
                    let mut read = since;
                    for _ in 0..ORDER_EVENTS {
                        let journal = self.run.journal();
                        let new = journal[read.min(journal.len())..].iter();
                        new.for_each(|event| condition.observe(event));
                        read = journal.len();
                        let late = limit < self.run.now();
                        if late || condition.is_done(&self.run.sim) || !self.run.step() {
                            break;
                        }
                    }
                }
            }
        }
    }
}

/// The node that an event is about, if it is a turn or a step towards one.
fn node_of(event: &Event) -> Option<NodeId> {
    match event.what {
        SimEventKind::Note { node, .. } if 0 < weight(&event.what) => Some(node),
        _ => None,
    }
}

fn conditions<'a>(lines: impl IntoIterator<Item = &'a str>) -> Progress {
    // Only empty lines are refused, and lessons have none.
    Progress::new(lines).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::{Lang, Words};
    use otterkeeper_core::scenario::format::sentence;
    use otterkeeper_core::sim::Invariant;

    #[test]
    fn every_step_can_be_shown_in_the_page() {
        // The demonstration acts at the same events in fast and in slow frames.
        for (lesson, (speed, ms)) in lessons().into_iter().flat_map(|lesson| {
            [(0, 16.0), (1, 70.0), (1, 100.0)].map(|pace| (lesson.clone(), pace))
        }) {
            let mut model = Model::new(3, 1, Lang::En);
            assert!(model.teach(&lesson.name, 0));
            for step in 0..lesson.steps.len() {
                let is_done = |model: &Model| {
                    let progress = model.lesson.as_ref().expect("a lesson is under way");
                    progress.done[step]
                };
                model.show_step();
                (model.speed, model.auto_speed) = (speed, false);
                for _ in 0..4_000 {
                    model.frame(ms);
                    if is_done(&model) {
                        break;
                    }
                }
                let progress = model.lesson.as_ref().expect("a lesson is under way");
                let events = model
                    .run
                    .journal()
                    .iter()
                    .filter(|event| event.number > progress.since);
                let events: Vec<_> = events
                    .filter_map(|event| sentence(&event.what, false))
                    .collect();
                assert!(is_done(&model), "{} {step}: {events:#?}", lesson.name);
                // The demonstration ends before the next step begins, and some visitors wait longer.
                while model
                    .lesson
                    .as_ref()
                    .is_some_and(LessonProgress::is_showing)
                {
                    model.frame(ms);
                }
                if 0 < speed {
                    model.playing = true;
                    (0..60).for_each(|_| {
                        model.frame(ms);
                    });
                }
                model.go_to_step(step + 1);
            }
            // Every event has a sentence in Korean, broken invariants included.
            let words = Words::new(Lang::Ko);
            for event in model.run.journal() {
                let said = crate::sentence::sentence(&words, event);
                assert!(!is_english(&said), "{}: {said}", lesson.name);
            }
            let expected: Vec<_> = lesson.breaks().map(Invariant::named).collect();
            let mut broken = model.sim().violations().iter();
            assert!(broken.all(|one| expected.contains(&Some(one.invariant))));
        }
    }

    /// Whether a text has three Latin words in a row, which Korean sentences with commands and names do not
    /// have.
    fn is_english(text: &str) -> bool {
        let is_word = |word: &&str| word.len() > 1 && word.bytes().all(|b| b.is_ascii_alphabetic());
        let words: Vec<&str> = text.split(' ').collect();
        words.windows(3).any(|three| three.iter().all(is_word))
    }

    #[test]
    fn a_step_in_the_middle_finds_the_steps_before_it_done() {
        for lesson in lessons() {
            for step in 1..lesson.steps.len() {
                let mut model = Model::new(3, 1, Lang::En);
                model.teach(&lesson.name, step);
                let progress = model.lesson.as_ref().expect("a lesson is under way");
                let is_reading = lesson.steps[step].is_reading();
                assert_eq!(progress.done[step], is_reading, "{} {step}", lesson.name);
                assert!(progress.done[..step].iter().all(|done| *done));
            }
        }
    }

    #[test]
    fn an_unknown_lesson_is_refused() {
        let mut model = Model::new(3, 1, Lang::En);
        assert!(!model.teach("no-such-lesson", 0));
        assert!(model.lesson.is_none());
    }
}
