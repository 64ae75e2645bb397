//! Every task of the lessons, done as a visitor does it: by menus, keys and typed lines where hands can do it, and
//! by the lesson's button elsewhere; quickly and slowly, and with time running or standing still.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::scenario::Progress;
use otterkeeper_sim::scenario::format::describe;

use crate::clusters::lessons;
use crate::i18n::Lang;
use crate::state::{Client, Intervene, Learn, LessonProgress, Model, Phase, Travel, Ui};
use crate::view_state::Selection;

/// The length of a frame, and how long a visitor waits for the end of a step at most, in ms.
const FRAME: f64 = 16.0;
const TIMEOUT: f64 = 40_000.0;

#[derive(Clone)]
enum Act {
    /// Lets time run.
    Run,
    /// Selects the node of this role, and uses its menu.
    Node(&'static str, Intervene),
    /// A button or a key that needs no selection.
    All(Intervene),
    /// Writes through the leader.
    Write,
    Types(&'static str),
    /// Presses the lesson's button until the step is done.
    Button,
    /// Lets time run and watches until this holds.
    Until(&'static str),
}

use Act::{All, Button, Node, Run, Types, Until, Write};

/// What the task of a step asks for. Steps of clients are done by the button.
fn task(step: &str) -> Vec<Act> {
    let pause = |role| Node(role, Intervene::PauseOrResume);
    let kill = |role| Node(role, Intervene::Kill);
    let restart = Node("down", Intervene::Restart);
    let isolate = |role| Node(role, Intervene::IsolateOrRejoin);
    match step {
        "roles silence" => vec![isolate("leader")],
        "roles return" | "old-leader heal" | "cap join" | "cap merge" => {
            vec![All(Intervene::HealAll)]
        }
        "majority write" => vec![Write],
        "majority two" => vec![pause("follower"), pause("follower"), Write],
        "majority three" => vec![pause("follower"), Write],
        "majority release" => vec![pause("paused"), pause("paused"), pause("paused")],
        "catching-up away" => [vec![kill("follower")], vec![Write; 3]].concat(),
        "catching-up back" => vec![kill("leader"), Until("leader"), restart.clone(), restart],
        "catching-up snapshot" => vec![
            kill("follower"),
            Write,
            Write,
            Until("seen 2 * is told version"),
            Node("leader", Intervene::TakeSnapshot),
            restart,
        ],
        "catching-up lost" => vec![Node("follower", Intervene::Wipe)],
        "catching-up again" => vec![All(Intervene::AddAgain)],
        "majority resend" => vec![
            isolate("5"),
            Write,
            Until("seen * is told version"),
            All(Intervene::HealAll),
        ],
        "votes predict" => vec![kill("leader")],
        "votes recover" | "votes won" => vec![restart],
        "votes behind" => vec![isolate("follower"), Write],
        "votes refused" => vec![
            kill("leader"),
            All(Intervene::HealAll),
            Node("behind", Intervene::Campaign),
        ],
        "old-leader alone" => vec![isolate("leader"), Write, Write],
        "old-leader look" => vec![Types("get /otter")],
        "old-leader fail-back" => vec![Node("1", Intervene::TransferLeadership)],
        "split-vote tie" => vec![
            Node("1", Intervene::Campaign),
            Node("2", Intervene::Campaign),
        ],
        "split-vote four" => vec![kill("leader"), Until("leader"), kill("leader")],
        _ => vec![Button],
    }
}

fn node(model: &Model, role: &str) -> Option<NodeId> {
    let sim = model.sim();
    let leader = model.leader();
    let up = |id: &NodeId| sim.node(*id).is_some();
    let free = |id: &NodeId| up(id) && !sim.is_paused(*id) && !sim.is_isolated(*id);
    let last = |id: &NodeId| sim.node(*id).map(|view| view.last().index);
    let mut ids = sim.nodes();
    match role {
        "leader" => leader,
        "follower" => ids.find(|id| Some(*id) != leader && free(id)),
        "paused" => ids.find(|id| sim.is_paused(*id)),
        "down" => ids.find(|id| !up(id)),
        "behind" => ids.filter(up).min_by_key(last),
        _ => role.parse().ok().map(NodeId),
    }
}

/// Lets frames pass.
fn watch(model: &mut Model, ms: f64) {
    (0..(ms / FRAME) as u32).for_each(|_| model.frame(FRAME));
}

fn is_done(model: &Model, step: usize) -> bool {
    model
        .course
        .lesson
        .as_ref()
        .is_some_and(|progress| progress.done[step])
}

/// `since` is the event at which the visitor began the step.
fn act(model: &mut Model, act: Act, gap: f64, since: u64) {
    match act {
        Run => model.update(Travel::Play(true)),
        Node(role, action) => {
            let id = node(model, role);
            model.update(Ui::Select(id.map(Selection::Node)));
            watch(model, gap.min(300.0));
            model.update(action);
        }
        All(action) => model.update(action),
        Write => model.update(Client::Write(None)),
        Types(line) => model.update(Client::Command(line.into())),
        Button => {
            let is_open = |one: &LessonProgress| !one.is_step_done() && one.phase() != Phase::Lost;
            let mut waited = 0.0;
            while let Some(progress) = model.course.lesson.as_ref().filter(|one| is_open(one))
                && waited < 3.0 * TIMEOUT
            {
                match progress.phase() {
                    Phase::Done => model.update(Learn::Next),
                    _ => model.update(Learn::Show),
                }
                watch(model, gap);
                waited += gap;
            }
        }
        Until(condition) => {
            let mut wanted = Progress::new([condition]).expect("a condition");
            // Time runs by itself once a task is done by hand, so the visitor may have seen it already.
            let journal = model.run.journal();
            let mut read = journal.partition_point(|event| event.number <= since);
            for _ in 0..(TIMEOUT / FRAME) as u32 {
                model.playback.playing = true;
                model.frame(FRAME);
                let journal = model.run.journal();
                let new = &journal[read.min(journal.len())..];
                new.iter().for_each(|event| wanted.count(event));
                read = journal.len();
                if wanted.is_done(model.sim()) {
                    break;
                }
            }
        }
    }
}

/// Does a step, and returns how long that took from the last act on.
fn visit(model: &mut Model, key: &str, step: usize, (gap, is_early): (f64, bool)) -> Option<f64> {
    let since = model.events();
    if is_early {
        act(model, Run, gap, since);
    }
    for one in task(key) {
        act(model, one, gap, since);
        watch(model, gap);
    }
    if !is_done(model, step) {
        act(model, Run, gap, since);
    }
    let mut waited = 0.0;
    while !is_done(model, step) && waited < TIMEOUT {
        model.frame(FRAME);
        waited += FRAME;
    }
    is_done(model, step).then_some(waited)
}

/// Does a step. If it can be done no more, the page says so, and the visitor takes more care the second time.
fn succeed(model: &mut Model, key: &str, step: usize, pace: (f64, bool)) -> Option<f64> {
    let waited = visit(model, key, step, pace);
    if waited.is_none()
        && model
            .course
            .lesson
            .as_ref()
            .is_some_and(|one| one.phase() == Phase::Lost)
    {
        model.update(Learn::Again);
        return visit(model, key, step, (pace.0, false));
    }
    waited
}

/// The last events, for a task that fails.
fn narration(model: &Model) -> String {
    let journal = model.run.journal();
    let last = &journal[journal.len().saturating_sub(40)..];
    let lines = last.iter().filter_map(|event| describe(&event.what, false));
    let phase = model.course.lesson.as_ref().map(LessonProgress::phase);
    format!(
        "{:?}\n    {}",
        phase,
        lines.collect::<Vec<_>>().join("\n    ")
    )
}

#[test]
fn every_task_can_be_done_by_hand_at_any_pace() {
    let mut wrong = Vec::new();
    let mut longest = (0.0, String::new());
    let paces = [300.0, 1_000.0, 2_000.0, 4_000.0].map(|gap| [(gap, false), (gap, true)]);
    for (lesson, pace) in lessons().into_iter().flat_map(|lesson| {
        paces
            .concat()
            .into_iter()
            .map(move |pace| (lesson.clone(), pace))
    }) {
        let mut model = Model::new(3, 1, Lang::En);
        assert!(model.teach(&lesson.name, 0));
        for (step, one) in lesson.steps.iter().enumerate() {
            let key = format!("{} {}", lesson.name, one.name);
            let text = format!("{key}, every {} ms, early: {}", pace.0, pace.1);
            assert!(
                !model.playback.playing,
                "{text}: a step begins with time paused"
            );
            if !one.is_reading() {
                match succeed(&mut model, &key, step, pace) {
                    Some(waited) if longest.0 < waited => longest = (waited, text),
                    Some(_) => {}
                    None => wrong.push(format!("{text} {}", narration(&model))),
                }
            }
            model.update(Learn::Step(step + 1));
        }
    }
    println!("the longest wait: {} ms, {}", longest.0, longest.1);
    assert!(
        wrong.is_empty(),
        "{} fail:\n{}",
        wrong.len(),
        wrong.join("\n")
    );
}
