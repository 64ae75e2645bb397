//! Signs the visitor in and out. Both start a new session, because a session would keep every user
//! that it has ever been given.

use otterkeeper_api::login::Login as Rights;
use otterkeeper_web_model::live::{Credentials, Login, SignIn};
use wasm_bindgen::JsValue;

use super::{FOLLOW_AGAIN, browse, change, look, reply, session};
use crate::browser::js;
use crate::model_handle::ModelHandle;

pub(crate) fn open_form(handle: &ModelHandle) {
    show(handle, SignIn::Open);
}

fn show(handle: &ModelHandle, form: SignIn) {
    change(handle, |live| live.login.form = Some(form));
}

/// Replaces the earlier credentials, unless the server rejects the token.
pub(crate) fn sign_in(handle: &ModelHandle, credentials: Credentials) {
    if credentials.user.is_empty() && !credentials.password.is_empty() {
        return show(handle, SignIn::NoUser);
    }
    // A browser refuses to send such a header.
    if !credentials.token.is_ascii() {
        return show(handle, SignIn::WrongToken);
    }
    show(handle, SignIn::Checking);
    let (handle, token) = (handle.clone(), credentials.token.clone());
    let checked = js::once(move |answer| {
        let form = handle
            .read()
            .live
            .as_ref()
            .and_then(|live| live.login.form.clone());
        match reply::read::<Rights>(answer) {
            // The visitor has cancelled.
            _ if form != Some(SignIn::Checking) => {}
            Err(why) => show(&handle, SignIn::Failed(why)),
            Ok(rights) if !rights.token && !credentials.token.is_empty() => {
                show(&handle, SignIn::WrongToken);
            }
            Ok(rights) => {
                let login = Login {
                    credentials,
                    is_unlocked: true,
                    is_administrator: rights.administrator,
                    form: None,
                };
                replace(&handle, login);
            }
        }
    });
    js::ask("GET", "api/v1/whoami", &token, "", &checked);
}

pub(crate) fn sign_out(handle: &ModelHandle) {
    change(handle, |live| live.planned = None);
    replace(handle, Login::default());
}

fn replace(handle: &ModelHandle, login: Login) {
    session::restart(handle, &login.credentials);
    change(handle, |live| {
        (live.login, live.findings) = (login, None);
        live.findings_due = live.findings_due.and(Some(0));
        live.pages.clear();
        live.forget_results();
    });
    browse(handle, |znodes| znodes.change_user());
    look(handle);
    FOLLOW_AGAIN.with(|again| again.get().map(|again| again.call0(&JsValue::NULL)));
}
