//! All lessons, done by their button, and what their screens say meanwhile.

use std::collections::BTreeSet;

use otterkeeper_sim::sim::Property;

use super::names::NOBODY;
use super::*;
use crate::i18n::Lang;
use crate::screens::BREAK;
use crate::state::{Client, Intervene, Travel, Ui};
use crate::view_state::Selection;

/// The most words of a screen's text, and of its button.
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

/// Presses the button to the end of the lesson. `look` gets every text, with the wait for it.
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
            return assert!(progress(model).done.iter().all(|done| *done));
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
                    model.playback.playing = false;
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
fn the_button_does_only_what_hands_have_left() {
    // The task is to freeze two followers and write. A third frozen node would stop the cluster.
    let mut model = opened("majority", 3);
    let follower = model.sim().nodes().filter(|id| Some(*id) != model.leader());
    let follower = follower.max();
    by_hand(&mut model, follower, Intervene::PauseOrResume);
    assert_eq!(progress(&model).phase(), Phase::Ready);
    model.update(Learn::Show);
    finish(&mut model, 16.0);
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
fn isolating_and_writing_by_hand_counts_in_either_order_and_for_any_follower() {
    let tasks = (1..=5)
        .map(|node| ("votes", 2, node))
        .chain([("majority", 7, 5)]);
    for (name, step, node) in tasks {
        for writes_first in [false, true] {
            let mut model = opened(name, step);
            let is_home = model.guests().iter().any(|it| it.home == NodeId(node));
            if model.leader() == Some(NodeId(node)) || is_home && writes_first {
                continue;
            }
            for writes in [writes_first, !writes_first] {
                if writes {
                    model.update(Client::Write(None));
                } else {
                    by_hand(&mut model, Some(NodeId(node)), Intervene::IsolateOrRejoin);
                }
            }
            finish(&mut model, 100.0);
            assert_ne!(
                model.held_by(NodeId(node)),
                model.held_by(model.leader().unwrap())
            );
        }
    }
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
        let printed = passages.flat_map(|it| [Some(it.text), it.task.map(|task| task.1)]);
        assert_eq!(Vec::from_iter(printed.flatten()), shown);
    }
}

#[test]
fn a_task_that_cannot_succeed_says_so_and_can_be_replayed() {
    let mut model = opened("roles", 6);
    let follower = model.sim().nodes().find(|id| Some(*id) != model.leader());
    by_hand(&mut model, follower, Intervene::Kill);
    model.update(Learn::Show);
    model.update(Travel::Speed(6));
    (0..100).for_each(|_| model.frame(100.0));
    assert_eq!(progress(&model).phase(), Phase::Lost);
    model.update(Learn::Again);
    model.update(Learn::Show);
    finish(&mut model, 16.0);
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
            let progress = model.course.lesson.as_ref().expect("a lesson is under way");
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
    assert!(model.course.lesson.is_none());
}
