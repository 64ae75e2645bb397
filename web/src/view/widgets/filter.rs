//! A search field.

use otterkeeper_web_model::state::Action;
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;

/// A search field. `key` is the key of its name, and its test id.
pub(crate) fn filter<A: Into<Action> + 'static>(
    props: &PanelProps,
    key: &'static str,
    value: &str,
    act: fn(String) -> A,
) -> Html {
    let input = props.handle.listener(move |handle, event: InputEvent| {
        if let Some(text) = dom::input(&event) {
            handle.act(act(text));
        }
    });
    let name = props.handle.read().words.get(key);
    html! { <span class="field find"><input type="search" data-testid={key} aria-label={name.clone()} placeholder={name} value={value.to_owned()} oninput={input} /></span> }
}
