//! The bar of a challenge: its goal, the moves that it allows, and the verdict.

use otterkeeper_web_model::boards;
use otterkeeper_web_model::state::{Action, Attempt, Choice, Game, Learn, Model, SOLUTION, Travel};
use yew::prelude::*;

use super::MAIN_BUTTON;
use super::bar::styled;
use crate::model_handle::ModelHandle;
use crate::view::widgets::icon::{self, icon};

pub(super) fn bar(handle: &ModelHandle, model: &Model, attempt: &Attempt) -> Html {
    let (words, board, choices) = (&model.words, attempt.board, model.choices());
    let count = attempt.moves.len() as u64;
    let score = |key| words.with(key, &args![n = count, par = board.par()]);
    let (state, part) = match attempt.deadline() {
        _ if attempt.is_solved() => ("solved", "why"),
        turn => (
            if turn.is_some() { "running" } else { "ready" },
            if attempt.shows_hint { "hint" } else { "goal" },
        ),
    };
    let verdict = if attempt.is_solution {
        let made = attempt
            .moves
            .iter()
            .filter_map(|id| choices.iter().find(|choice| choice.id == *id));
        let moves = Vec::from_iter(made.map(|choice| name(model, choice))).join(", ");
        Some(words.with("challenge-shown", &args![moves]))
    } else if attempt.is_solved() {
        Some(score(if count < board.par() {
            "challenge-beaten"
        } else {
            "challenge-solved"
        }))
    } else {
        attempt
            .is_out_of_moves()
            .then(|| words.get("challenge-over"))
    };
    let (key, action) = sequel(attempt);
    let root = if model.ui.embedded { "#/embed" } else { "#" };
    let link = |id: &'static str, action: Action, is_off: bool| {
        html! { <button data-testid={id} disabled={is_off} onclick={handle.on(action)}>{ words.get(id) }</button> }
    };
    html! {
        <div class="lesson-bar challenge" id="challenge" tabindex="-1" data-testid="challenge" data-state={state} data-moves={count.to_string()}>
            <div class="where"><h2>{ words.get(board.key()) }</h2><output>{ score("challenge-moves") }</output></div>
            <div class="saying" aria-live="polite">
                { for verdict.map(|verdict| html! { <div class="score" data-testid="challenge-verdict">{ verdict }</div> }) }
                <p data-testid="challenge-text">{ styled(model, &words.get(&format!("{}-{part}", board.key()))) }</p>
            </div>
            { if attempt.takes_moves() { moves(handle, model, attempt, &choices) } else { onward(handle, model, key, action) } }
            <div class="quiet-links">
                { link("tool-undo", Travel::Undo.into(), count == 0) }
                { link("challenge-again", Game::Challenge(board.name().into()).into(), count == 0) }
                <button data-testid="challenge-hint" aria-pressed={attempt.shows_hint.to_string()} disabled={attempt.is_solved()} onclick={handle.on(Game::ToggleHint)}>{ words.get("challenge-hint") }</button>
                <a data-testid="challenge-solution" href={format!("{root}/challenge/{}/{SOLUTION}", board.name())}>{ words.get("challenge-solution") }</a>
                if key != "challenge-list" {
                    { link("challenge-list", Learn::List { rules: board.is_rule() }.into(), false) }
                }
            </div>
        </div>
    }
}

fn name(model: &Model, choice: &Choice) -> String {
    let action = model.words.get(&choice.button.key());
    if choice.target.is_empty() {
        action
    } else {
        format!("{action} ({})", choice.target)
    }
}

/// A row of moves, and a row with the targets of the picked one.
fn moves(handle: &ModelHandle, model: &Model, attempt: &Attempt, choices: &[Choice]) -> Html {
    let aimed = || choices.iter().filter(|choice| !choice.target.is_empty());
    let picked =
        aimed().find(|choice| attempt.picked.is_none_or(|name| name == choice.button.name));
    let picked = picked.map(|choice| choice.button.name);
    // A button that is really disabled would lose the keyboard's focus as soon as it is pressed.
    let press = |choice: &Choice, label: String| {
        html! {
            <button class="btn primary" data-testid={format!("move-{}", choice.id)} aria-label={name(model, choice)}
                aria-disabled={(!choice.is_possible).to_string()} onclick={handle.on(Game::Press(choice.id.clone()))}>{ label }</button>
        }
    };
    let kinds = attempt
        .board
        .buttons
        .iter()
        .filter(|button| aimed().any(|choice| choice.button.name == button.name));
    let kinds = kinds.map(|button| {
        let is_picked = picked == Some(button.name);
        html! {
            <button class={classes!("btn", is_picked.then_some("on"))} data-testid={format!("pick-{}", button.name)}
                aria-pressed={is_picked.to_string()} onclick={handle.on(Game::Pick(button.name))}>{ model.words.get(&button.key()) }</button>
        }
    });
    let plain = choices
        .iter()
        .filter(|choice| choice.target.is_empty())
        .map(|choice| press(choice, name(model, choice)));
    let targets = aimed()
        .filter(|choice| picked == Some(choice.button.name))
        .map(|choice| press(choice, choice.target.clone()));
    let (kinds, prompt) = match &attempt.board.buttons[..] {
        [only] => (None, only.key()),
        _ => (
            Some(html! { <div>{ for kinds }{ for plain }</div> }),
            "challenge-targets".to_owned(),
        ),
    };
    html! {
        <div class="moves">
            { for kinds }
            <div class="targets"><small>{ model.words.get(&prompt) }</small>{ for targets }</div>
        </div>
    }
}

/// The label and the action of the button that follows an attempt.
fn sequel(attempt: &Attempt) -> (&'static str, Action) {
    let next = boards::challenges()
        .skip_while(|board| board.key() != attempt.board.key())
        .nth(1);
    match next {
        _ if attempt.is_solution || !attempt.is_solved() => (
            "challenge-try",
            Game::Challenge(attempt.board.name().into()).into(),
        ),
        Some(next) => ("challenge-next", Game::Challenge(next.name().into()).into()),
        None => ("challenge-list", Learn::List { rules: false }.into()),
    }
}

fn onward(handle: &ModelHandle, model: &Model, key: &str, action: Action) -> Html {
    html! {
        <button class="cta" id={MAIN_BUTTON} data-testid="challenge-onward" onclick={handle.on(action)}>
            <span>{ model.words.get(key) }</span>{ icon(icon::NEXT) }
        </button>
    }
}
