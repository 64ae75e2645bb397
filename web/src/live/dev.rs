//! Talks to the supervisor of `otterkeeper dev`, if that serves this page.

use gloo_timers::callback::Timeout;
use otterkeeper_web_model::state::{Dev, Ui};
use wasm_bindgen::JsValue;

use super::reply;
use crate::browser::js;
use crate::model_handle::ModelHandle;

const ROUTE: &str = "api/v1/dev";
/// The time between a report and the request for the next.
const AGAIN_MS: u32 = 150;

/// Follows the nodes whenever the stage shows them.
pub(crate) fn start(handle: &ModelHandle) {
    if super::server().as_deref() == Some("dev") {
        handle.write().dev = Some(Dev::default());
        poll(handle.clone());
    }
}

fn poll(handle: ModelHandle) {
    let again = |handle| Timeout::new(AGAIN_MS, move || poll(handle)).forget();
    if handle.read().shown_dev().is_none() {
        again(handle);
        return;
    }
    let heard = js::once(move |report: JsValue| {
        let report = reply::read(report);
        if let Some(dev) = &mut handle.write().dev {
            dev.is_lost = report.is_err();
            if let Ok(report) = report {
                dev.hear(&report, js_sys::Date::now() as u64);
            }
        }
        handle.act(Ui::Refresh);
        again(handle);
    });
    js::ask("GET", ROUTE, "", "", &heard);
}

/// Sends what the visitor has asked for. The next report shows the effect.
pub(crate) fn send_orders(handle: &ModelHandle) {
    let take = |dev: &mut Dev| core::mem::take(&mut dev.orders);
    let orders = handle.write().dev.as_mut().map(take);
    for (route, body) in orders.unwrap_or_default() {
        let handle = handle.clone();
        let done = js::once(move |answer: JsValue| {
            if let Some(dev) = &mut handle.write().dev {
                dev.refusal = reply::refusal(&answer);
            }
        });
        js::ask("POST", &format!("{ROUTE}/{route}"), "", &body, &done);
    }
}
