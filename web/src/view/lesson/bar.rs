//! One screen of a lesson: where it is in the lesson, a short text, and one button.

use otterkeeper_sim::sim::ClientId;
use otterkeeper_web_model::clusters::lessons;
use otterkeeper_web_model::screens::{BREAK, QUESTION};
use otterkeeper_web_model::state::{Action, Learn, LessonProgress, Model, Phase, Travel};
use otterkeeper_web_model::wording::markup::{self, Piece};
use yew::prelude::*;

use crate::model_handle::PanelProps;
use crate::view::lesson::sheets::server_link;
use crate::view::stage::colour;
use crate::view::widgets::icon::{self, icon};
use crate::view::widgets::term::term_class;

const RECIPES: &str = "https://zookeeper.apache.org/doc/current/recipes.html";

pub(crate) fn lesson_bar(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    let words = &model.words;
    let number = args![n = progress.number as u64];
    let phase = progress.phase();
    let text = match phase {
        Phase::Left => {
            html! { <p data-testid="lesson-lost">{ words.get("lesson-lost") }</p> }
        }
        _ => {
            html! { <p data-testid="lesson-text">{ guessed(model, progress) }{ styled(model, &progress.text(words, &progress.text_key())) }</p> }
        }
    };
    let state = match phase {
        Phase::Ready => "ready",
        Phase::Running => "running",
        Phase::Done => "done",
        Phase::Left => "left",
    };
    html! {
        <div class="lesson-bar" id="lesson" tabindex="-1" data-testid="lesson-step" data-step={progress.current().name.clone()} data-screen={progress.screen().name}
            data-state={state} data-done={(progress.is_step_done() && phase == Phase::Done).to_string()}>
            <div class="where"><span>{ words.with("lesson-number", &number) }</span><h2>{ words.get(&progress.key()) }</h2>{ steps(props, model, progress) }</div>
            <div class="saying"><div aria-live="polite">{ text }</div>{ below(props, model, progress) }</div>
            { button(props, model, progress) }
            { links(props, model, progress) }
        </div>
    }
}

/// A text whose words have the colour of what they name.
pub(super) fn styled(model: &Model, text: &str) -> Html {
    let pieces = markup::pieces(&model.words, text).into_iter();
    let pieces = pieces.map(|(piece, text)| match piece {
        Piece::Plain => html! { { text } },
        Piece::Term => html! { <dfn class={colour_of(model, text)}>{ text }</dfn> },
        Piece::Code => html! { <code>{ text }</code> },
        Piece::Client => {
            let letter = text.bytes().next().filter(|_| model.shows_tree());
            let style = letter.map(|letter| colour(ClientId(letter.to_ascii_lowercase().into())));
            html! { <b class="of-client" {style}>{ text }</b> }
        }
        Piece::Node(id) => {
            let member = model.cluster().member(id);
            let hue = member.map(|member| term_class(member.term.0));
            html! { <b class={classes!("of-node", hue)}>{ text }</b> }
        }
    });
    pieces.collect()
}

/// The class that gives a term the colour of what it names on the stage, if that has one.
fn colour_of(model: &Model, term: &str) -> Option<String> {
    let is_in = |key| model.words.get(key).split(", ").any(|word| word == term);
    let cluster = model.cluster();
    if is_in("terms-of-nodes") {
        let members = cluster.members().into_iter();
        let newest = members
            .filter_map(|id| Some(cluster.member(id)?.term.0))
            .max();
        return Some(term_class(newest?));
    }
    let mut others = [
        ("terms-of-clients", "of-client"),
        ("terms-in-gold", "in-gold"),
    ]
    .into_iter();
    others.find_map(|(key, class)| is_in(key).then(|| class.to_owned()))
}

fn steps(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    let all = progress.lesson.steps.len();
    let label = |step: usize| {
        let place = args![n = step as u64 + 1, all = all as u64];
        model.words.with("lesson-step", &place)
    };
    let pips = (0..all).map(|step| {
        let class = classes!(model.course.has_finished(step).then_some("done"));
        let here = (step == progress.step).then_some("step");
        html! { <button key={step} {class} aria-current={here} aria-label={label(step)} title={label(step)} onclick={props.handle.on(Learn::Step(step))}></button> }
    });
    html! { <nav class="steps" aria-label={label(progress.step)} hidden={all == 1}>{ for pips }</nav> }
}

/// The one filled button. It stays the same element, so that it keeps the keyboard's focus from
/// screen to screen.
fn button(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    let words = &model.words;
    let phase = progress.phase();
    let is_busy = phase == Phase::Running && model.playback.playing;
    let fixed = |key: &'static str, action: Learn| (key, words.get(key), action);
    let (id, label, action) = match (phase, progress.screen().name) {
        (Phase::Left, _) => fixed("lesson-retry", Learn::Return),
        (Phase::Running, _) if is_busy => fixed("lesson-running", Learn::Show),
        (Phase::Running, _) => fixed("lesson-continue", Learn::Show),
        (Phase::Ready, _) => {
            let task = progress.text(words, &format!("{}-task", progress.screen_key()));
            ("lesson-show", task, Learn::Show)
        }
        (Phase::Done, QUESTION) => fixed("lesson-answer", Learn::Next),
        (Phase::Done, BREAK) => match lessons().get(progress.number + 1) {
            Some(next) => fixed("lesson-next-lesson", Learn::Begin(next.name.clone())),
            None => fixed("lesson-rules", Learn::List { rules: false }),
        },
        (Phase::Done, _) => fixed("lesson-next", Learn::Next),
    };
    let (before, after) = match phase {
        Phase::Done => (html! {}, icon(icon::NEXT)),
        Phase::Left => (icon(icon::UNDO), html! {}),
        Phase::Running if is_busy => (icon(icon::CLOCK), html! {}),
        Phase::Ready | Phase::Running => (icon(icon::PLAY), html! {}),
    };
    let onclick = props.handle.listener(move |handle, event: MouseEvent| {
        // The second half of a double click would skip the screen that the first has opened.
        if event.detail() != 2 {
            handle.act(action.clone());
        }
    });
    html! {
        <button class="cta" id={super::MAIN_BUTTON} data-testid={id} aria-disabled={is_busy.then_some("true")} {onclick}>{ before }<span>{ label }</span>{ after }</button>
    }
}

fn links(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    let link = |id: &'static str, key: &'static str, action: Action, is_off: bool| {
        html! { <button data-testid={id} disabled={is_off} onclick={props.handle.on(action)}>{ model.words.get(key) }</button> }
    };
    let run = if model.playback.playing {
        "pause"
    } else {
        "play"
    };
    html! {
        <div class="quiet-links">
            { link("lesson-back", "lesson-back", Learn::Back.into(), progress.is_at_start()) }
            { link("lesson-run", run, Travel::TogglePlay.into(), false) }
            { link("lesson-again", "lesson-again", Learn::Again.into(), false) }
            { link("lesson-list", "lesson-list", Learn::List { rules: false }.into(), false) }
        </div>
    }
}

/// What some screens have below their text.
fn below(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    if progress.screen().name == BREAK {
        further(props, model, progress)
    } else {
        guess(props, model, progress)
    }
}

/// Where to go from the end of a lesson.
fn further(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    let words = &model.words;
    let is_of_clients = progress.lesson.look.as_deref() == Some("clients");
    let recipes = is_of_clients.then(|| html! { <a href={RECIPES} target="_blank" rel="noopener">{ words.get("lesson-recipes") }</a> });
    html! {
        <div class="further">
            { for (progress.number + 1 == lessons().len()).then(|| server_link(model)) }
            <button data-testid="lesson-leave" onclick={props.handle.on(Learn::Leave)}>{ words.get("lesson-leave") }</button>
            <a href={format!("#/print/{}", progress.lesson.name)} target={model.ui.embedded.then_some("_blank")} data-testid="print">{ words.get("lesson-print") }</a>
            { for recipes }
        </div>
    }
}

/// Asks which node will lead, if the screen has a text for that.
fn guess(props: &PanelProps, model: &Model, progress: &LessonProgress) -> Html {
    let question = model
        .words
        .find(&format!("{}-guess", progress.screen_key()));
    let Some(question) = question.filter(|_| progress.phase() == Phase::Ready) else {
        return html! {};
    };
    let ids = model.cluster().members().into_iter();
    let nodes = ids.filter(|id| Some(*id) != model.leader()).map(|id| {
        let chosen = progress.guess == Some(id);
        html! { <button key={id.0} class={classes!("btn", chosen.then_some("on"))} data-testid={format!("guess-{id}")} aria-pressed={chosen.to_string()} onclick={props.handle.on(Learn::Guess(id))}>{ id.0 }</button> }
    });
    html! { <div class="guess" role="group" aria-label={question.clone()}><span>{ question }</span>{ for nodes }</div> }
}

fn guessed(model: &Model, progress: &LessonProgress) -> Html {
    let (Some(guess), Phase::Done) = (progress.guess, progress.phase()) else {
        return html! {};
    };
    // The first node that the outcome's text names is the winner.
    let key = if Some(guess) == progress.moment {
        "lesson-guess-right"
    } else {
        "lesson-guess-wrong"
    };
    html! { <b data-testid="guessed">{ model.words.with(key, &args![guess = guess.0]) }{ " " }</b> }
}
