//! The form that allows changes. Until it is sent the page only reads, so that no stray click does harm.

use otterkeeper_web_model::i18n::Words;
use yew::prelude::*;

use crate::browser::dom;
use crate::live;
use crate::model_handle::ModelHandle;

/// `beside` stands next to its button.
pub(super) fn credentials(handle: &ModelHandle, words: &Words, beside: Html) -> Html {
    let onsubmit = handle.listener(move |held, event: SubmitEvent| {
        event.prevent_default();
        let [user, password, token] = FIELDS.map(|(key, _)| dom::value(key));
        live::unlock(held, &user, &password, token.trim());
    });
    let fields = FIELDS.map(|(key, kind)| {
        html! { <label>{ words.get(key) }<input id={key} data-testid={key} type={kind} autocomplete="off" autocapitalize="off" /></label> }
    });
    html! {
        <form class="credentials" {onsubmit}>
            <small>{ words.get("live-locked") }</small>{ for fields }
            <div class="zb-buttons">{ beside }<button class="btn primary" data-testid="live-unlock">{ words.get("live-unlock") }</button></div>
        </form>
    }
}

/// The key of each field's name, which is also its id, and its type.
const FIELDS: [(&str, &str); 3] = [
    ("live-user", "text"),
    ("live-password", "password"),
    ("live-token", "password"),
];
