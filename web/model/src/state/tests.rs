//! Scenario tests of the model, without a browser.

use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::sim::judge::Judgement;
use otterkeeper_sim::sim::{CallEnd, ClientEvent, ClientId, EventDetail, SimEvent};

use super::*;
use crate::command::{self, Line};
use crate::view_state::Tab;

impl Model {
    /// What a visitor sees first.
    pub(crate) fn first_screen(nodes: u8, seed: u64) -> Self {
        let mut model = Self::new(nodes, seed, Lang::En);
        model.begin();
        model
    }

    pub(crate) fn at_ms(ms: u64) -> Self {
        let mut model = Self::new(NODES, SEED, Lang::En);
        model.seek(Span::from_ms(ms));
        model
    }

    /// Skips virtual time.
    pub(crate) fn pass(&mut self, ms: u64) {
        assert!(self.seek(self.run.now() + Span::from_ms(ms)));
    }

    pub(crate) fn type_in(&mut self, command: &str) {
        self.update(Client::Command(command.into()));
    }
}

fn led() -> Model {
    let mut model = Model::new(5, 42, Lang::En);
    model.playback.playing = false;
    assert!(
        model.leader().is_none(),
        "a new run begins in the middle of an election"
    );
    assert!(model.run_until(Until::Leader));
    model
}

#[test]
fn killing_the_leader_gives_another_in_a_higher_term() {
    let mut model = led();
    let old = model.leader().expect("elected");
    let term = model.sim().node(old).expect("up").term();
    model.update(Ui::Select(Some(Selection::Node(old))));
    model.update(Intervene::Kill);
    assert!(model.run_until(Until::Leader));
    let new = model.leader().expect("elected again");
    assert_ne!(old, new);
    assert!(model.sim().node(new).expect("up").term() > term);
    assert!(model.sim().counterexamples().is_empty());
}

#[test]
fn a_moment_is_the_same_however_it_is_reached() {
    let mut model = led();
    model.update(Client::Write(None));
    model.update(Intervene::Load(50));
    assert!(model.seek(Span::from_ms(3_000)));
    model.update(Ui::Select(Some(Selection::Node(NodeId(2)))));
    model.update(Intervene::Kill);
    let (now, digest) = (model.run.now(), model.sim().digest());
    assert!(model.seek(Span::from_ms(9_000)));
    let (late, later) = (model.run.now(), model.sim().digest());
    model.seek(now);
    assert_eq!(model.sim().digest(), digest);
    model.update(Travel::StepForward);
    model.update(Travel::StepForward);
    model.update(Travel::StepBack);
    model.update(Travel::StepBack);
    assert_eq!(
        model.sim().events(),
        model.run.interventions().last().expect("the kill").event + 1
    );
    model.seek(late);
    assert_eq!(model.sim().digest(), later);
}

#[test]
fn acting_in_the_past_keeps_the_old_branch() {
    let mut model = led();
    let fork = model.run.now();
    model.update(Ui::Select(Some(Selection::Node(NodeId(1)))));
    model.seek(Span::from_ms(2_000));
    let end = model.run.now();
    let old = model.sim().digest();
    model.seek(fork);
    model.update(Intervene::IsolateOrRejoin);
    assert_eq!(model.run.branches.len(), 2);
    model.seek(end);
    assert_ne!(model.sim().digest(), old);
    model.update(Timeline::Switch(0));
    assert_eq!(model.sim().digest(), old);
    model.update(Timeline::Switch(1));
    model.update(Travel::Undo);
    assert_eq!(model.run.branches.len(), 3);
    model.seek(end);
    assert_eq!(
        model.sim().digest(),
        old,
        "without the intervention, the branch is the same again"
    );
}

#[test]
fn a_shared_run_is_reproduced_with_its_hash() {
    let mut model = led();
    model.type_in("create /app 1");
    model.seek(Span::from_ms(1_500));
    model.type_in("get -w /app");
    model.seek(Span::from_ms(2_500));
    let shared = model.shared_run();
    let other = opened(&shared.fragment());
    assert_eq!((other.digest(), &other.ui.notice), (model.digest(), &None));
    let text: Vec<_> = other
        .console_lines()
        .into_iter()
        .map(|line| line.body)
        .collect();
    assert!(
        text.contains(&command::Body::Text("Created /app".to_owned())),
        "{text:?}"
    );
}

/// Another page that has opened a link and executed its run.
fn opened(link: &str) -> Model {
    let read = SharedRun::read(link).expect("a run").expect("sane");
    let mut other = Model::new(3, 7, Lang::En);
    other.open_run(read);
    for _ in 0..10_000 {
        if other.replay.is_none() {
            break;
        }
        other.frame(16.0);
    }
    other
}

#[test]
fn a_shared_run_shows_what_was_shown() {
    let mut model = led();
    model.update(Client::At(NodeId(4)));
    model.type_in("create /app 1");
    model.seek(Span::from_ms(1_500));
    while model.sim().packets().next().is_none() {
        model.update(Travel::StepForward);
    }
    model.update(Ui::SelectMessage { forward: true });
    let message = model.focus.selection;
    assert!(matches!(message, Some(Selection::Message(_))));
    model.update(Ui::Tab(Tab::Clients));
    model.update(Lanes::Toggle);
    model.update(Client::At(NodeId(5)));
    model.update(Client::Select(ClientId(1)));
    model.console.at = NodeId(2);
    model.update(Timeline::Name(0, "two views".to_owned()));
    let link = model.shared_run().fragment();
    let other = opened(&link);
    assert_eq!(other.view_state(), model.view_state());
    assert_eq!(other.focus.selection, message);
    assert_eq!(other.console.client, Some(ClientId(1)));
    assert_eq!(other.run.current().name.as_deref(), Some("two views"));
    // Things that do not exist in the run are ignored, and names are limited in length.
    for (text, lie) in [
        ("&at=2", "&at=9"),
        ("&client=1", "&client=999"),
        (
            "&b=two%20views",
            "&b=aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
        ),
        ("&tab=clients", "&tab=lesson"),
    ] {
        assert!(link.contains(text), "{text} in {link}");
        let other = opened(&link.replace(text, lie));
        assert_eq!(other.sim().digest(), model.sim().digest());
        assert!(
            other.console.at == NodeId(2) || other.console.at == NodeId(1),
            "{lie}"
        );
        assert!(
            other
                .console
                .client
                .is_none_or(|client| client == ClientId(1))
        );
        assert_ne!(other.ui.tab, Tab::Lesson);
        let name = other.run.current().name.clone().unwrap_or_default();
        assert!(name.chars().count() <= 40);
    }
    // A message that has arrived stays selected, for its causes and effects.
    let at = model.run.now() + Span::from_ms(300);
    model.run.go_to(at, u64::MAX);
    assert!(model.message().is_none() && model.focus.selection == message);
    let link = model.shared_run().fragment();
    assert_eq!(opened(&link).focus.selection, message);
    let (before, _) = link.split_once("&sel=").expect("a selection");
    for lie in ["n9", "n0", "m99999999", "n1-n9", "n2-n2"] {
        assert_eq!(opened(&format!("{before}&sel={lie}")).focus.selection, None);
    }
    let other = opened(&format!("{before}&sel=n2-n3"));
    assert_eq!(
        other.focus.selection,
        Some(Selection::Link(NodeId(2), NodeId(3)))
    );
}

#[test]
fn an_old_read_is_allowed_and_its_age_known_at_every_moment() {
    let mut model = led();
    let leader = model.leader().expect("elected");
    let lonely = NodeId(leader.0 % 5 + 1);
    let ask = |model: &mut Model, node, text: &str, ms| {
        model.update(Client::At(node));
        model.update(Client::Command(text.to_owned()));
        model.pass(ms);
    };
    ask(&mut model, leader, "create /x 1", 1_000);
    ask(&mut model, lonely, "stat /x", 1_000);
    model.update(Ui::Select(Some(Selection::Node(lonely))));
    model.update(Intervene::IsolateOrRejoin);
    ask(&mut model, leader, "set /x 2", 200);
    let fresh = model.run.now();
    ask(&mut model, lonely, "get /x", 100);
    model.judge();
    let behind: Vec<_> = model.sim().behind(Time(0)).into_values().collect();
    assert_eq!(behind.len(), 1);
    assert!((100_000..200_000).contains(&behind[0].by.0), "{behind:?}");
    assert_eq!(
        model.judged.order,
        Judgement::Order {
            calls: 2,
            unchecked: 0,
            undecided: Vec::new()
        },
        "old, and no contradiction"
    );
    // Before the call there is no old read.
    model.update(Travel::To(fresh));
    assert!(model.sim().behind(Time(0)).is_empty());
}

#[test]
fn a_marked_moment_is_found_again_from_another_branch() {
    let mut model = led();
    model.seek(Span::from_ms(1_000));
    model.update(Travel::ToggleBookmark);
    let (events, branch) = (model.sim().events(), model.run.branch);
    model.seek(Span::from_ms(500));
    model.update(Intervene::HealAll);
    assert_ne!(model.run.branch, branch);
    model.update(Travel::ToBookmark(0));
    assert_eq!((model.sim().events(), model.run.branch), (events, branch));
    model.update(Travel::ToggleBookmark);
    assert!(model.bookmarks.is_empty(), "the mark goes where it stands");
}

#[test]
fn a_client_that_asks_again_is_told_the_end_and_the_change_is_made_once() {
    let mut model = led();
    let leader = model.leader().expect("elected");
    model.update(Client::At(leader));
    model.type_in("create /plain 1");
    model.update(Client::ToggleRepeat);
    model.type_in("create /again 1");
    model.pass(1_000);
    model.update(Ui::Select(Some(Selection::Node(leader))));
    model.update(Intervene::IsolateOrRejoin);
    // The selected client gets the commands.
    model.type_in("create -s /again/once- 1");
    model.update(Client::Select(ClientId(1)));
    assert!(!model.console.repeat, "that one does not ask again");
    model.type_in("create -s /plain/once- 1");
    model.pass(8_000);
    let end = |model: &Model, client| {
        let last = model.sim().history(ClientId(client)).last();
        last.and_then(|call| call.end.clone())
            .expect("it has ended")
    };
    assert!(matches!(end(&model, 1), CallEnd::Unknown { .. }));
    assert!(matches!(end(&model, 2), CallEnd::Returned { reply, .. } if reply.result.is_ok()));
    let again = |event: &&Rc<SimEvent>| {
        let asked = ClientId(2);
        matches!(&event.what, EventDetail::Client { client, event: ClientEvent::CalledAgain { .. } } if *client == asked)
    };
    assert!(model.run.journal().iter().any(|event| again(&event)));
    model.update(Intervene::HealAll);
    model.pass(2_000);
    for id in model.sim().nodes() {
        let view = model.sim().node(id).expect("up");
        let tree = view.machine().tree();
        assert_eq!(tree.children("/again").count(), 1, "on node {id}");
        assert_eq!(tree.children("/plain").count(), 0, "on node {id}");
    }
    assert!(model.sim().counterexamples().is_empty());
    // A link keeps the kind of the clients.
    let shared = model.shared_run();
    let read = SharedRun::read(&shared.fragment());
    assert_eq!(read, Some(Ok(shared)));
}

#[test]
fn what_a_client_tells_again_and_again_is_one_line() {
    let mut model = led();
    model.type_in("create /app 1");
    for id in 2..=5 {
        model.update(Client::Command(format!("kill {id}")));
    }
    assert!(model.seek(Span::from_ms(30_000)));
    let lines = model.console_lines();
    let text = |line: &Line| line.times;
    let often = lines.iter().map(text).max().expect("something is said");
    assert!(1 < often, "it looked for a leader once");
    for pair in lines.windows(2) {
        assert!(!pair[1].repeats(&pair[0]), "{pair:?}");
    }
    // Each attempt is counted.
    let reported = |line: &Line| matches!(line.body, command::Body::Event(_));
    let counted: u32 = lines.iter().filter(|line| reported(line)).map(text).sum();
    let happened = model
        .run
        .journal()
        .iter()
        .filter(|event| match &event.what {
            EventDetail::Client { client, event } => {
                let lines = command::lines(*client, 0, event, |_| None);
                client.0 < 1_000 && lines.iter().any(reported)
            }
            _ => false,
        });
    assert_eq!(counted as usize, happened.count());
}

#[test]
fn what_scripts_say_can_be_typed() {
    let mut model = led();
    let command = |model: &mut Model, text: &str| {
        let before = model.run.interventions().len();
        model.update(Client::Command(text.to_owned()));
        model.run.interventions().len() - before
    };
    assert_eq!(command(&mut model, "delay 1->2 50ms..90ms"), 1);
    assert_eq!(command(&mut model, "clock-rate 3 1040"), 1);
    assert_eq!(model.console.client, None, "nobody was spoken to");
    // The selected client carries out what only clients do, and opens a session for it.
    assert_eq!(command(&mut model, "lock /lock"), 2);
    model.pass(2_000);
    let holds = model.sim().tokens(ClientId(1)).count();
    assert_eq!(holds, 1, "it has the lock");
    for nonsense in [
        "kill 99",
        "clock-rate 1 5000",
        "delay all 0ms..9000s",
        "lock",
        "nonsense /x",
    ] {
        assert_eq!(command(&mut model, nonsense), 0, "{nonsense}");
        let last = model.console_lines().pop().expect("something is said").body;
        assert!(
            matches!(last, command::Body::Mistake(..)),
            "{nonsense}: {last:?}"
        );
    }
}

#[test]
fn a_long_run_under_load_is_judged_also_when_calls_are_forgotten() {
    let mut model = led();
    model.update(Intervene::Load(400));
    let judged = |model: &mut Model, ms| {
        assert!(model.seek(Span::from_ms(ms)));
        model.judge();
        match model.judged.order {
            Judgement::Order {
                calls, unchecked, ..
            } => {
                assert!(unchecked <= calls / 50, "{unchecked} of {calls}");
                calls
            }
            ref other => panic!("{other:?}"),
        }
    };
    let early = judged(&mut model, 10_000);
    model.update(Ui::Select(model.leader().map(Selection::Node)));
    model.update(Intervene::Kill);
    let late = judged(&mut model, 70_000);
    assert!(100 < early && 4 * early < late, "{early} {late}");
    let forgot = |client| model.sim().history(client).any(|call| call.tag == 1);
    assert!(!model.sim().callers().any(forgot));
    // Back in time, the judgement is the same as before.
    assert_eq!(judged(&mut model, 10_000), early);
    assert_eq!(judged(&mut model, 70_000), late);
}

#[test]
fn a_znode_is_deleted_with_all_below_it() {
    let mut model = Model::new(3, 42, Lang::En);
    model.seek(Span::from_ms(1_500));
    for path in ["/a", "/a/b", "/a/b/c", "/ab", "/a/d"] {
        model.update(Client::Command(format!("create {path} 1")));
    }
    model.seek(Span::from_ms(2_500));
    model.type_in("deleteall /a");
    // The root cannot be deleted.
    model.type_in("deleteall /");
    model.seek(Span::from_ms(3_500));
    let view = model.sim().node(model.console.at).expect("it is up");
    let tree = view.machine().tree();
    for path in ["/a", "/a/b", "/a/b/c", "/a/d"] {
        assert!(tree.get(path).is_none(), "{path}");
    }
    let kept = tree.get("/ab").expect("it only has the same letters");
    let rights = otterkeeper_sim::service::acl::text(&tree.acl_of(kept));
    assert_eq!(rights, "world:anyone:cdrwa");
}

#[test]
fn an_action_resumes_time_unless_the_visitor_paused() {
    let split = || {
        let mut model = led();
        model.update(Intervene::SplitNetwork);
        model.update(Travel::Play(true));
        model
    };
    let mut reader = opened(&split().shared_run().fragment());
    assert!(!reader.playback.playing);
    reader.update(Intervene::Recover);
    assert!(reader.playback.playing);

    for stop in [Travel::Undo, Travel::Scrub(Span::from_ms(300))] {
        for plays in [true, false] {
            let mut model = split();
            model.update(Travel::Play(plays));
            model.update(stop.clone());
            model.update(Travel::Pace(1));
            assert!(!model.playback.playing);
            model.update(Client::Write(None));
            assert_eq!(model.playback.playing, plays);
        }
    }
}

#[test]
fn the_first_screen_opens_on_a_leader_and_a_value_that_no_undo_takes_back() {
    let mut model = Model::first_screen(NODES, SEED);
    model.update(Travel::Undo);
    assert!(model.headline().invites && !model.is_touched() && model.guests().is_empty());
    assert!(
        model
            .sim()
            .nodes()
            .all(|id| model.held_by(id).unwrap() == "kelp")
    );
    model.update(Intervene::KillLeader);
    let reader = opened(&model.shared_run().fragment());
    assert_eq!((reader.digest(), reader.planted()), (model.digest(), None));
}

#[test]
fn only_all_panels_name_a_pre_candidate() {
    let mut model = Model::new(7, SEED, Lang::En);
    for is_named in [false, true] {
        let roles = Vec::from_iter(model.sim().nodes().map(|id| model.role_key(id)));
        assert_eq!(roles.contains(&"role-pre-candidate"), is_named);
        assert_eq!(model.speech().is_empty(), !is_named);
        model.update(Ui::ToggleMore);
    }
}

#[test]
fn a_split_stops_at_two_leaders_at_any_pace_and_after_a_link_or_a_rewind() {
    let stop = |model: &mut Model| {
        model.update(Travel::Play(true));
        (0..1_000).for_each(|_| model.frame(100.0));
        assert!(!model.playback.playing && model.old_leader().is_some());
        model.digest()
    };
    for pace in [Travel::Pace(-1), Travel::Pace(1), Travel::Speed(6)] {
        let mut model = Model::first_screen(NODES, SEED);
        model.update(pace);
        model.update(Intervene::SplitNetwork);
        let (link, split) = (model.shared_run().fragment(), model.run.now());
        let climax = stop(&mut model);
        assert_eq!(stop(&mut opened(&link)), climax);
        model.update(Travel::Scrub(split + Span(1)));
        assert_eq!(stop(&mut model), climax);
    }
}

#[test]
fn the_visitors_runs_wait_while_they_are_elsewhere() {
    let mut model = Model::first_screen(NODES, SEED);
    model.update(Intervene::KillLeader);
    model.update(Travel::Undo);
    model.update(Client::Write(None));
    let raft = (model.digest(), 2);
    model.update(Learn::Sandbox { tree: true });
    model.update(Game::Press("put".into()));
    let scene = (model.digest(), 1);
    for (tree, expected) in [(false, raft), (true, scene), (false, raft)] {
        model.update(Learn::Begin("roles".into()));
        model.update(Learn::Sandbox { tree });
        assert_eq!((model.digest(), model.run.branches.len()), expected);
    }
}

#[test]
fn one_undo_takes_back_each_press_of_a_link() {
    let mut model = Model::first_screen(NODES, SEED);
    let mut counts = Vec::new();
    let (split, heal) = (Intervene::SplitNetwork.into(), Intervene::Recover.into());
    let cut = Intervene::IsolateLeader.into();
    for press in [split, heal, cut, Action::from(Client::Write(None))] {
        counts.push(model.run.interventions().len());
        model.update(press);
        model.pass(700);
    }
    let mut reader = opened(&model.shared_run().fragment());
    while let Some(count) = counts.pop() {
        reader.update(Travel::Undo);
        assert_eq!(reader.run.interventions().len(), count);
    }
}

#[test]
fn a_link_does_not_retell_its_run() {
    let mut model = Model::first_screen(NODES, SEED);
    model.update(Intervene::KillLeader);
    model.pass(700);
    let mut reader = Model::first_screen(NODES, SEED);
    reader.open_run(model.shared_run());
    // The page is drawn before the run is executed.
    reader.update(Ui::Refresh);
    reader.frame(16.0);
    assert_eq!(reader.headline().text, model.headline().text);
}

#[test]
fn a_write_that_waits_for_stalled_disks_says_so_and_heal_resumes_them() {
    let mut model = Model::first_screen(NODES, SEED);
    model.update(Ui::SelectNodes([1, 2, 4].map(NodeId).into()));
    model.update(Intervene::FreezeOrThawDisk);
    model.update(Client::Write(None));
    model.pass(100);
    assert!(
        model
            .headline()
            .detail
            .contains("disks of nodes 1, 2 and 4 are stalled")
    );
    model.update(Intervene::Recover);
    model.pass(200);
    assert_eq!(model.held_by(NodeId(1)).unwrap(), "crab");
}

#[test]
fn a_scenes_file_opens_on_its_stage() {
    let mut model = Model::first_screen(NODES, SEED);
    model.open_scene("lock");
    let file = SharedRun::from_file(model.record().script().as_bytes()).unwrap();
    let mut reader = Model::first_screen(NODES, SEED);
    reader.open_run(file);
    assert!(reader.shows_tree() && !reader.choices().is_empty());
}

#[test]
fn an_action_without_effect_says_why_until_the_next_move() {
    let mut model = Model::first_screen(NODES, SEED);
    for (action, key) in [
        (Intervene::KillOrRestart, "no-effect-node"),
        (Intervene::DropMessage, "no-effect-message"),
        (Intervene::Recover, "no-effect-whole"),
        (Intervene::Cut(Vec::new()), "no-effect-cut"),
    ] {
        model.update(action);
        assert_eq!(model.ui.notice, Some(Notice::NoEffect(key)));
    }
    model.update(Intervene::KillLeader);
    assert_eq!(model.ui.notice, None);
}

#[test]
fn the_console_reports_refusals_mistakes_and_stats() {
    use command::{Body, Mistake};
    use otterkeeper_sim::request::Error;

    let mut model = Model::at_ms(1_500);
    let mut answer = |line: &str| {
        model.type_in(line);
        model.pass(200);
        model.console_lines().pop().unwrap().body
    };
    let refused = answer("deleteall /zookeeper");
    assert!(
        matches!(refused, Body::Failed(Error::BadArguments, Some(_))),
        "{refused:?}"
    );
    let mistake = |line: &str, mistake| Body::Mistake(line.into(), mistake);
    assert_eq!(
        answer("put /queue"),
        mistake("put /queue", Mistake::Usage("put path value"))
    );
    assert!(matches!(
        answer("lock"),
        Body::Mistake(_, Mistake::Usage(_))
    ));
    assert_eq!(answer("kill 9"), mistake("kill 9", Mistake::OutOfRange));
    for (line, has_stat) in [("get -s /", true), ("get /", false), ("ls -s /", true)] {
        assert!(matches!(answer(line), Body::Text(text) if text.contains("mZxid") == has_stat));
    }
    let recalled = [true, true, false, false].map(|is_up| model.console.recall(is_up).to_owned());
    assert_eq!(recalled, ["ls -s /", "get /", "ls -s /", ""]);
}

#[test]
fn the_tree_lists_a_locks_holder_before_its_waiters() {
    let mut model = Model::first_screen(NODES, SEED);
    model.open_scene("lock");
    for _ in 0..10 {
        let (rows, ..) = crate::derived::rows::page(model.newest_tree().unwrap(), "", 0);
        let line = rows
            .iter()
            .filter(|znode| znode.path().starts_with("/lock/"));
        assert!(line.is_sorted_by_key(|znode| znode.stat().czxid));
        model.pass(3_000);
    }
}
