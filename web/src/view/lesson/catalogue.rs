//! The front page of *Learn*: the lessons by subject, the challenges, and the rules to break.

use core::ops::Range;

use otterkeeper_sim::scenario::Lesson;
use otterkeeper_web_model::boards::{self, Board};
use otterkeeper_web_model::clusters::{key_of, lessons};
use otterkeeper_web_model::state::{Game, Learn, Model};
use yew::prelude::*;

use crate::model_handle::ModelHandle;
use crate::view::stage::head;
use crate::view::widgets::icon::{self, icon};
use crate::view::widgets::term::term_class;

/// Each subject with the key of its tagline, its lessons, and the term whose colour it has.
const SUBJECTS: [(&str, &str, Range<usize>, u64); 3] = [
    ("Raft", "learn-raft", 0..7, 2),
    ("ZooKeeper", "learn-zookeeper", 7..12, 4),
    ("CAP", "learn-cap", 12..13, 0),
];

pub(crate) fn catalogue(handle: &ModelHandle, model: &Model) -> Html {
    let words = &model.words;
    let taught = lessons();
    let is_finished = |lesson: &Lesson| steps_done(model, lesson) >= lesson.steps.len();
    let next = taught.iter().position(|lesson| !is_finished(lesson));
    let finished = taught.iter().filter(|lesson| is_finished(lesson)).count() as u64;
    let tile_of = |place: usize, lesson: &Lesson| {
        let (done, all) = (steps_done(model, lesson), lesson.steps.len());
        let progress = (done > 0 && done < all).then(|| format!("{done}/{all}"));
        let state = (done >= all, next == Some(place));
        tile(
            model,
            &key_of(lesson),
            place,
            state,
            progress,
            handle.on(Learn::Begin(lesson.name.clone())),
        )
    };
    let subjects = SUBJECTS.map(|(name, tagline, places, term)| {
        let tiles = places.map(|place| tile_of(place, &taught[place])).collect();
        let form = if name == "Raft" { "leader" } else { "follower" };
        shelf((name.into(), words.get(tagline)), (form, term), tiles)
    });
    let challenge = |(number, board): (usize, &Board)| {
        let best = model.course.finished.get(&board.score_key());
        let record = best.map(|best| words.with("challenge-best", &args![n = *best]));
        let start = handle.on(Game::Challenge(board.name().into()));
        tile(
            model,
            board.key(),
            number,
            (best.is_some(), false),
            record,
            start,
        )
    };
    let [challenges, rules] = [false, true].map(|is_rule| {
        let boards = boards::challenges().filter(|board| board.is_rule() == is_rule);
        (1..).zip(boards).map(challenge).collect()
    });
    let mut shelves = Vec::from(subjects);
    shelves.extend([
        shelf(
            (words.get("challenges"), words.get("challenges-hint")),
            ("follower", 3),
            challenges,
        ),
        shelf(
            (words.get("rules"), words.get("rules-hint")),
            ("down", 6),
            rules,
        ),
    ]);
    shelves.rotate_right(usize::from(model.course.rules_first));
    html! {
        <main class="catalogue" data-testid="catalogue">
            <div class="welcome">
                <h2>{ words.get("lesson-choose") }</h2>
                <p>{ words.get("learn-problem") }</p>
                <p>{ words.with("learn-progress", &args![n = finished, all = taught.len() as u64]) }{ " " }<a href="#/teach" data-testid="teach">{ words.get("teach") }</a>{ " \u{b7} " }{ super::sheets::server_link(model) }</p>
            </div>
            { for shelves }
        </main>
    }
}

fn steps_done(model: &Model, lesson: &Lesson) -> usize {
    let steps = model.course.finished.get(&key_of(lesson));
    steps.map_or(0, |bits| bits.count_ones() as usize)
}

/// A raft of tiles, under an otter of this form and term.
fn shelf((name, tagline): (String, String), (form, term): (&str, u64), tiles: Vec<Html>) -> Html {
    html! {
        <section class={classes!("shelf", term_class(term))} data-tiles={tiles.len().to_string()}>
            <h3><svg viewBox="-36 -42 72 66" aria-hidden="true">{ head(form, false) }</svg>{ name }<small>{ tagline }</small></h3>
            <ol class="choices">{ tiles }</ol>
        </section>
    }
}

fn tile(
    model: &Model,
    key: &str,
    number: usize,
    (is_done, is_next): (bool, bool),
    progress: Option<String>,
    onclick: Callback<MouseEvent>,
) -> Html {
    let mark = if is_done {
        html! { <b class="done" role="img" aria-label={model.words.get("learn-done")}>{ icon(icon::TICK) }</b> }
    } else {
        html! { <b aria-hidden="true">{ number }</b> }
    };
    html! {
        <li>
            <button class={classes!("choice", is_next.then_some("go"))} data-testid={key.to_owned()} {onclick}>
                { mark }<span>{ model.words.get(key) }{ for progress.map(|text| html! { <small>{ text }</small> }) }</span>
            </button>
        </li>
    }
}
