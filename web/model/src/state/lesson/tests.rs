//! All lessons, done by their button, and what their screens say meanwhile.

use std::collections::BTreeSet;

use otterkeeper_sim::sim::Property;

use super::names::NOBODY;
use super::*;
use crate::i18n::Lang;
use crate::screens::BREAK;
use crate::state::{Client, Intervene, Travel, Ui};
use crate::view_state::Selection;

/// The maximum number of words in a screen's text, and in its button.
const WORDS: usize = 30;
const BUTTON_WORDS: usize = 6;
/// The longest that a lesson's task may keep a visitor waiting, in ms.
const TIMEOUT: f64 = 15_000.0;

fn progress(model: &Model) -> &LessonProgress {
    model.course.lesson.as_ref().expect("a lesson is under way")
}

fn opened(name: &str, step: usize) -> Model {
    let mut model = Model::new(3, 1, Lang::En);
    assert!(model.teach(name, step));
    model
}

/// Lets frames of `ms` pass until the task is done, and returns how long that took.
fn finish(model: &mut Model, ms: f64) -> f64 {
    let mut waited = 0.0;
    while progress(model).phase() == Phase::Running && waited < 100_000.0 {
        model.frame(ms);
        waited += ms;
    }
    let key = progress(model).screen_key();
    assert_eq!(progress(model).phase(), Phase::Done, "{key}");
    waited
}

/// Presses the button to the end of the lesson. `look` is called for every text, with the time
/// spent waiting for it.
fn press_through(model: &mut Model, ms: f64, mut look: impl FnMut(&mut Model, f64)) {
    loop {
        if progress(model).screen().has_task() {
            look(model, 0.0);
            model.update(Learn::Show);
        }
        let waited = finish(model, ms);
        assert!(!model.playback.playing, "time stops for the reader");
        look(model, waited);
        if progress(model).screen().name == BREAK {
            let mut steps = 0..progress(model).screens.len();
            return assert!(steps.all(|step| model.course.has_finished(step)));
        }
        model.update(Learn::Next);
    }
}

#[test]
fn every_lesson_can_be_done_by_its_button() {
    // The button acts at the same events in fast and in slow frames.
    for lesson in lessons() {
        for (speed, ms) in [(0, 16.0), (1, 70.0), (1, 100.0)] {
            let mut model = opened(&lesson.name, 0);
            model.update(Travel::Speed(speed));
            press_through(&mut model, ms, |model, _| {
                // Some visitors let time run between two steps.
                let one = progress(model);
                let is_between =
                    one.is_step_done() && one.screen + 1 == one.screens[one.step].len();
                if speed > 0 && is_between && one.screen().has_task() {
                    model.playback.playing = true;
                    (0..60).for_each(|_| model.frame(ms));
                    model.update(Learn::Return);
                }
            });
            // Every event has a sentence in Korean, broken invariants included.
            let words = Words::new(Lang::Ko);
            for event in model.run.journal() {
                let text = crate::wording::describe_event(&words, event);
                assert!(!is_english(&text), "{}: {text}", lesson.name);
            }
            let expected: Vec<_> = lesson.breaks().map(Property::named).collect();
            let mut broken = model.sim().counterexamples().iter();
            assert!(broken.all(|one| expected.contains(&Some(one.property))));
        }
    }
}

/// What is wrong with the present screen in a language.
fn faults(progress: &LessonProgress, words: &Words) -> Vec<String> {
    let key = progress.text_key();
    let text = progress.text(words, &key);
    let count = |text: &str| text.split(' ').count();
    let guess = words.find(&format!("{}-guess", progress.screen_key()));
    let beside = guess.map_or(0, |question| match progress.phase() {
        Phase::Done => count(&words.get("lesson-guess-wrong")),
        _ => count(&question),
    });
    let task = format!("{key}-task");
    let button = words.find(&task).map(|_| progress.text(words, &task));
    let button = button.unwrap_or_default();
    let all = format!("{text} {button}");
    let faults = [
        (WORDS < count(&text) + beside, "too many words"),
        (BUTTON_WORDS < count(&button), "too long a button"),
        (all.contains(NOBODY), "names nobody"),
        (markup::plain(words, &button) != button, "marks on a button"),
        (
            markup::first_node(words, &all) != progress.moment,
            "highlights another node",
        ),
    ];
    let found = faults.into_iter().filter(|(is_so, _)| *is_so);
    found
        .map(|(_, what)| format!("{key}: {what}: {all}"))
        .collect()
}

#[test]
fn every_screen_is_short_names_who_is_there_and_comes_soon() {
    let languages = [Lang::En, Lang::Ko].map(Words::new);
    let mut wrong = Vec::new();
    for lesson in &lessons() {
        let mut keys = BTreeSet::new();
        press_through(&mut opened(&lesson.name, 0), 16.0, |model, waited| {
            let key = progress(model).text_key();
            wrong.extend(
                languages
                    .iter()
                    .flat_map(|words| faults(progress(model), words)),
            );
            if waited > TIMEOUT {
                wrong.push(format!("{key}: comes after {waited} ms"));
            }
            // A task that is done before its button is pressed would show its outcome twice.
            assert!(keys.insert(key.clone()), "{key} comes twice");
        });
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn going_back_opens_every_screen_before_its_task() {
    for lesson in &lessons() {
        let screens = screens_of(lesson).concat();
        let mut model = opened(&lesson.name, 0);
        model.update(Travel::Speed(1));
        press_through(&mut model, 100.0, |_, _| {});
        for screen in screens.iter().rev().skip(1) {
            model.update(Learn::Back);
            assert_eq!(progress(&model).screen(), screen);
            if screen.has_task() {
                assert_eq!(progress(&model).phase(), Phase::Ready, "{screen:?}");
                model.update(Learn::Show);
                finish(&mut model, 100.0);
            }
        }
        assert!(progress(&model).is_at_start());
    }
}

fn by_hand(model: &mut Model, node: Option<NodeId>, action: Intervene) {
    model.update(Ui::Select(node.map(Selection::Node)));
    model.update(action);
}

#[test]
fn a_task_runs_on_the_follower_that_the_student_has_chosen() {
    for node in [2, 3].map(NodeId) {
        let mut model = opened("problem", 2);
        by_hand(&mut model, Some(node), Intervene::PauseOrResume);
        model.update(Client::Write(None));
        finish(&mut model, 16.0);
        for action in [Learn::Next, Learn::Again] {
            model.update(action);
            let is_behind = |id: &NodeId| model.held_by(*id).unwrap() == "kelp";
            assert_eq!(
                Vec::from_iter(model.sim().nodes().filter(is_behind)),
                [node]
            );
        }
    }
}

#[test]
fn a_task_for_two_nodes_waits_for_the_second() {
    let mut model = opened("majority", 3);
    let chosen = [NodeId(5), NodeId(2)];
    for (node, phase) in chosen.into_iter().zip([Phase::Ready, Phase::Running]) {
        by_hand(&mut model, Some(node), Intervene::PauseOrResume);
        assert_eq!(progress(&model).phase(), phase);
    }
    model.update(Client::Write(None));
    finish(&mut model, 16.0);
    assert!(chosen.iter().all(|node| model.sim().is_paused(*node)));
}

#[test]
fn waking_a_client_by_hand_makes_its_late_write() {
    let mut model = opened("lock", 4);
    model.skip_to_screen("late", false);
    let asleep = model.sim().clients().find(|view| view.paused).unwrap();
    model.update(Client::PauseOrResume(asleep.id));
    finish(&mut model, 16.0);
    assert!(model.storages()[0].value.starts_with("old"));
}

#[test]
fn time_runs_once_a_task_is_done_by_hand() {
    let mut model = opened("roles", 6);
    let leader = model.leader();
    assert_eq!(progress(&model).moment, leader);
    by_hand(&mut model, leader, Intervene::IsolateOrRejoin);
    finish(&mut model, 16.0);
    assert_ne!(model.leader(), leader);
    assert_eq!(progress(&model).moment, model.leader());
}

#[test]
fn a_lesson_without_its_text_plays_by_itself() {
    for lesson in &lessons() {
        let mut model = Model::new(3, 1, Lang::En);
        model.course.plays_on = true;
        model.teach(&lesson.name, 0);
        model.update(Travel::Speed(1));
        let last = lesson
            .steps
            .iter()
            .rposition(|step| !step.is_reading())
            .unwrap();
        let mut frames = (0..2_000).map(|_| {
            model.frame(100.0);
            model.course.has_finished(last)
        });
        assert!(frames.any(|is_finished| is_finished), "{}", lesson.name);
    }
}

#[test]
fn the_sandbox_offers_what_an_exercise_needs() {
    for lesson in &lessons() {
        let mut model = opened(&lesson.name, lesson.steps.len());
        model.update(Learn::Leave);
        let is_recipe = ["queue", "configuration", "membership", "lock"].contains(&&*lesson.name);
        assert_eq!(
            model.scene().map(|scene| scene.name()),
            is_recipe.then_some(&*lesson.name)
        );
        assert!(model.origin.note.unwrap().starts_with("Try to break it."));
    }
}

#[test]
fn progress_from_two_tabs_adds_up() {
    let mut course = Course::default();
    for (key, value) in [
        ("lesson-cap", 1),
        ("lesson-cap", 4),
        ("challenge-crown", 3),
        ("challenge-crown", 5),
    ] {
        course.record(key.into(), value);
    }
    assert_eq!(Vec::from_iter(course.finished.into_values()), [3, 5]);
}

#[test]
fn a_printed_lesson_says_what_its_screens_say() {
    for lesson in &lessons() {
        let (mut model, mut shown) = (opened(&lesson.name, 0), Vec::new());
        model.update(Travel::Speed(2));
        press_through(&mut model, 100.0, |model, _| {
            let text = progress(model).text(&model.words, &progress(model).text_key());
            shown.push(markup::plain(&model.words, &text));
        });
        let passages = transcript(lesson, Lang::En).into_iter();
        let printed =
            passages.flat_map(|passage| [Some(passage.text), passage.task.map(|task| task.1)]);
        assert_eq!(Vec::from_iter(printed.flatten()), shown);
    }
}

#[test]
fn another_action_leaves_the_lesson_at_once_and_there_is_a_way_back() {
    let mut model = opened("roles", 6);
    let before = model.digest();
    let follower = model.sim().nodes().find(|id| Some(*id) != model.leader());
    by_hand(&mut model, follower, Intervene::Kill);
    assert_eq!(
        (progress(&model).phase(), model.playback.playing),
        (Phase::Left, true)
    );
    model.update(Learn::Return);
    assert_eq!(model.digest(), before);
    model.update(Learn::Show);
    finish(&mut model, 16.0);
}

/// Whether a text has three Latin words in a row, which Korean sentences with commands and names do
/// not have.
fn is_english(text: &str) -> bool {
    let is_word = |word: &&str| word.len() > 1 && word.bytes().all(|b| b.is_ascii_alphabetic());
    let words: Vec<&str> = text.split(' ').collect();
    words.windows(3).any(|three| three.iter().all(is_word))
}

#[test]
fn a_link_to_a_step_does_not_finish_the_steps_before_it() {
    for lesson in lessons() {
        for step in 1..lesson.steps.len() {
            let course = opened(&lesson.name, step).course;
            assert_eq!(course.has_finished(step), lesson.steps[step].is_reading());
            assert!((0..step).all(|earlier| !course.has_finished(earlier)));
        }
    }
}

#[test]
fn an_unknown_lesson_is_refused() {
    let mut model = Model::new(3, 1, Lang::En);
    assert!(!model.teach("no-such-lesson", 0));
    assert!(model.course.lesson.is_none());
}
