//! The four uses of ZooKeeper to choose from, and the buttons of the chosen one.

use otterkeeper_web_model::boards;
use otterkeeper_web_model::state::{Game, Model};
use yew::prelude::*;

use crate::model_handle::ModelHandle;

pub(crate) fn chooser(handle: &ModelHandle, model: &Model) -> Html {
    let scenes = boards::scenes().map(|board| {
        let is_chosen = model.scene().is_some_and(|scene| scene.key() == board.key());
        html! {
            <button data-testid={board.key()} aria-current={is_chosen.then_some("true")} onclick={handle.on(Game::Scene(board.name().into()))}>
                { model.words.get(board.key()) }
            </button>
        }
    });
    html! { <nav class="switch scenes" aria-label={model.words.get("scenes")}>{ for scenes }</nav> }
}

pub(super) fn buttons(handle: &ModelHandle, model: &Model) -> Html {
    let next = model.suggestion();
    let buttons = model.choices().into_iter().map(|choice| {
        html! {
            <button class={classes!("act", "deed", (next == Some(choice.button.name)).then_some("go"))} data-testid={choice.button.key()} aria-disabled={(!choice.is_possible).to_string()} onclick={handle.on(Game::Press(choice.id))}>
                <b>{ model.words.get(&choice.button.key()) }</b>
            </button>
        }
    });
    buttons.collect()
}
