//! Who the visitor is, and the dialog that changes it.

use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::live::{ApiError, Credentials, Login, SignIn};
use yew::prelude::*;

use super::button;
use super::modal::Modal;
use crate::browser::dom;
use crate::live;
use crate::model_handle::ModelHandle;
use crate::view::widgets::field::Field;

/// The key of each field's name, which is also its id, and its type.
const FIELDS: [(&str, &str); 3] = [
    ("live-user", "text"),
    ("live-password", "password"),
    ("live-token", "password"),
];

pub(super) fn identity(handle: &ModelHandle, words: &Words, login: &Login) -> Html {
    let user = &login.credentials.user;
    let key = match (login.is_unlocked, user.is_empty()) {
        (false, _) => "browser-read-only",
        (true, true) => "live-anonymous",
        (true, false) => "live-signed-in",
    };
    let role = login
        .is_administrator
        .then(|| format!(" \u{b7} {}", words.get("live-administrator")));
    html! {
        <div class="live-who">
            <span data-testid="live-who">{ words.with(key, &args![user = user.as_str()]) }{ for role }</span>
            { button(handle, if login.is_unlocked { "live-change-user" } else { "live-sign-in" }, "quiet", live::open_form) }
            { if login.is_unlocked { button(handle, "live-sign-out", "quiet", live::sign_out) } else { html! { <span key="none"></span> } } }
        </div>
    }
}

/// Why a request has failed, with a sign-in button if that helps.
pub(super) fn failure(handle: &ModelHandle, words: &Words, why: &ApiError) -> Html {
    let sign_in = (*why == ApiError::AdminsOnly).then(|| {
        let onclick = handle.listener(|handle, _: MouseEvent| live::open_form(handle));
        html! { <button class="zb-link" data-testid="live-enter-token" {onclick}>{ words.get("browser-enter-token") }</button> }
    });
    html! { <>{ why.text(words) }{ " " }{ for sign_in }</> }
}

pub(super) fn dialog(handle: &ModelHandle, words: &Words, login: &Login) -> Html {
    let Some(form) = &login.form else {
        return html! {};
    };
    let onsubmit = handle.listener(|handle, event: SubmitEvent| {
        event.prevent_default();
        let [user, password, token] = FIELDS.map(|(key, _)| dom::value(key));
        let token = token.trim().to_owned();
        live::sign_in(
            handle,
            Credentials {
                user,
                password,
                token,
            },
        );
    });
    let Credentials {
        user,
        password,
        token,
    } = &login.credentials;
    let fields = FIELDS.into_iter().zip([user, password, token]).map(|((name, kind), value)| {
        html! { <label>{ words.get(name) }<Field {name} {kind} value={value.clone()} /></label> }
    });
    let (status, class) = match form {
        SignIn::Open => (String::new(), None),
        SignIn::Checking => (words.get("live-running"), None),
        SignIn::NoUser => (words.get("live-no-user"), Some("zb-bad")),
        SignIn::WrongToken => (words.get("live-wrong-token"), Some("zb-bad")),
        SignIn::Failed(why) => (why.text(words), Some("zb-bad")),
    };
    let close = handle.listener(|handle, ()| live::change(handle, |live| live.login.form = None));
    html! {
        <Modal title={words.get("live-unlock")} close={close.clone()}>
            <form {onsubmit} autocomplete="off" autocapitalize="off">
                <small>{ words.get("live-locked") }</small>{ for fields }
                <p class={classes!("zb-outcome", class)} role="status" data-testid="live-signing">{ status }</p>
                <div class="zb-buttons">
                    <button type="button" class="btn" onclick={close.reform(drop)}>{ words.get("live-no") }</button>
                    <button class="btn primary" data-testid="live-unlock" disabled={*form == SignIn::Checking}>{ words.get("live-unlock") }</button>
                </div>
            </form>
        </Modal>
    }
}
