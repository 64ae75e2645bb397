//! Talks to the server that serves this page: follows its cluster, and carries out what the visitor
//! asks of it. The page of a static site has none.

mod clients;
pub(crate) mod dev;
mod login;
mod operations;
mod reply;
mod session;

use core::cell::OnceCell;

use js_sys::Function;
use otterkeeper_api::clients::{Sessions, Watches};
use otterkeeper_api::doctor::Diagnosis;
use otterkeeper_api::top::{LONGEST_TOP, Order, Top};
use otterkeeper_web_model::live::{
    ApiError, Ask, Listing, Live, Reported, Side, Znodes, filter_parameter,
};
use otterkeeper_web_model::state::Ui;
use wasm_bindgen::JsValue;
use wasm_bindgen::closure::Closure;

pub(crate) use self::login::{open_form, sign_in, sign_out};
pub(crate) use self::operations::{carry_out, confirm};
use self::session::ask;
use crate::browser::{dom, js};
use crate::model_handle::ModelHandle;

/// How often the members sample their metrics, in ms.
const SAMPLE_MS: u64 = 10_000;
/// The number of cluster reports between two requests for the findings.
const FINDINGS_PAUSE: u32 = 5;

thread_local! {
    /// Asks for the stream of reports again.
    static FOLLOW_AGAIN: OnceCell<Function> = const { OnceCell::new() };
}

/// The kind of server that serves this page, if any, as detected by `www/start.js`.
pub(crate) fn server() -> Option<String> {
    dom::document()?
        .document_element()?
        .get_attribute("data-served")
}

/// Whether `cargo xtask play` is still building the real nodes.
pub(crate) fn is_building() -> bool {
    server().as_deref() == Some("building")
}

/// Follows the cluster for as long as the page is open.
pub(crate) fn start(handle: &ModelHandle) {
    handle.write().live = Some(Live::default());
    let (handle, held) = (handle.clone(), handle.clone());
    let token = Closure::<dyn Fn() -> String>::new(move || token(&held)).into_js_value();
    let heard = Closure::<dyn Fn(JsValue)>::new(move |state: JsValue| hear(&handle, state));
    let again = js::follow("api/v1/cluster", &token, &heard.into_js_value());
    FOLLOW_AGAIN.with(|cell| drop(cell.set(again)));
}

/// The visitor's clock, in ms.
fn now_ms() -> u64 {
    js_sys::Date::now() as u64
}

fn token(handle: &ModelHandle) -> String {
    let model = handle.read();
    let token = model
        .live
        .as_ref()
        .map(|live| live.login.credentials.token.clone());
    token.unwrap_or_default()
}

/// Sends a request to the HTTP API. All of them come through here, so that none lacks the admin
/// token.
fn fetch(
    handle: &ModelHandle,
    (method, path, body): (&str, &str, &str),
    done: impl FnOnce(&ModelHandle, JsValue) + 'static,
) {
    let held = handle.clone();
    let done = js::once(move |answer| done(&held, answer));
    js::ask(method, path, &token(handle), body, &done);
}

fn hear(handle: &ModelHandle, state: JsValue) {
    let (mut asks, mut clients, mut has_sample) = (Vec::new(), None, false);
    let mut wants_findings = false;
    if let Some(live) = &mut handle.write().live {
        let cluster = reply::read(state);
        live.silence = cluster.as_ref().err().cloned();
        if let Ok(cluster) = cluster {
            live.heard_ms = Some(now_ms());
            wants_findings = live.shown && live.wants_findings();
            let mut cluster = Reported::new(cluster);
            cluster.follow(&live.cluster);
            has_sample = cluster.at_ms / SAMPLE_MS != live.cluster.at_ms / SAMPLE_MS;
            live.cluster = cluster;
        } else {
            // Old findings would look current when the reports resume.
            live.findings = None;
        }
        let znodes = &mut live.znodes;
        if live.shown && znodes.address.is_some() && live.silence != Some(ApiError::NoReply) {
            asks = znodes.refresh();
            let owner = znodes.chosen.stat().unwrap_or_default().ephemeral_owner;
            clients = znodes
                .wants_clients()
                .then(|| (znodes.chosen.path.clone(), owner.0));
        }
    }
    ask(handle, asks);
    if wants_findings {
        diagnose(handle);
    }
    if has_sample {
        metrics(handle);
    }
    if let Some((path, owner)) = clients {
        clients::look(handle, &path, owner);
    }
    if handle.read().shows_live() {
        handle.act(Ui::Refresh);
    }
}

fn diagnose(handle: &ModelHandle) {
    fetch(handle, ("GET", "api/v1/doctor", ""), |handle, answer| {
        change(handle, |live| {
            let findings = reply::read(answer).map(|found: Diagnosis| found.findings);
            live.findings = Some(findings).filter(|_| live.silence.is_none());
            live.findings_due = Some(FINDINGS_PAUSE);
        });
    });
}

/// Changes what is shown of the real cluster.
pub(crate) fn change(handle: &ModelHandle, change: impl FnOnce(&mut Live)) {
    if let Some(live) = &mut handle.write().live {
        change(live);
    }
    handle.act(Ui::Refresh);
}

/// Changes the znode browser, and sends the requests that follow.
pub(crate) fn browse(handle: &ModelHandle, does: impl FnOnce(&mut Znodes) -> Vec<Ask>) {
    let mut asks = Vec::new();
    change(handle, |live| asks = does(&mut live.znodes));
    ask(handle, asks);
}

/// Opens the znode browser if the address is its own, and leaves it otherwise.
pub(crate) fn visit(handle: &ModelHandle, address: &str) {
    let asks = handle.write().live.as_mut().map(|live| {
        let asks = live.znodes.visit(address);
        live.shown |= live.znodes.address.is_some();
        asks
    });
    ask(handle, asks.unwrap_or_default());
}

/// Shows another side, with this filter for its list.
pub(crate) fn show(handle: &ModelHandle, side: Side, filter: &str) {
    change(handle, |live| {
        (live.side, live.planned, live.filter) = (side, None, filter.to_owned());
        live.forget_results();
        live.pages.clear();
        live.order = None;
    });
    look(handle);
}

/// Sorts the sessions by a rate, or by ID.
pub(crate) fn sort(handle: &ModelHandle, order: Option<Order>) {
    change(handle, |live| {
        live.order = order;
        live.pages.clear();
        live.filter.clear();
    });
    look(handle);
}

/// Requests the first page of what the current side panel shows.
pub(crate) fn look(handle: &ModelHandle) {
    metrics(handle);
    look_after(handle, "");
}

/// Requests the last hour of every member, if the charts are visible.
fn metrics(handle: &ModelHandle) {
    let members = match &mut handle.write().live {
        Some(live) if live.shown && live.side == Side::Metrics && live.znodes.address.is_none() => {
            let members: Vec<u64> = live.cluster.members.iter().map(|one| one.id.0).collect();
            live.metrics.0.retain(|id, _| members.contains(id));
            members
        }
        _ => return,
    };
    for id in members {
        let route = format!("api/v1/figures?member={id}");
        fetch(handle, ("GET", &route, ""), move |handle, answer| {
            change(handle, |live| {
                drop(live.metrics.0.insert(id, reply::read(answer)))
            });
        });
    }
}

/// Requests the page of the list that follows `end`.
pub(crate) fn look_after(handle: &ModelHandle, end: &str) {
    let (side, filter, order) = {
        let model = handle.read();
        let Some(live) = &model.live else { return };
        (live.side, live.filter.clone(), live.order)
    };
    let Some(route) = side.route() else { return };
    let path = match order {
        Some(order) => format!("api/v1/top?limit={LONGEST_TOP}&by={}", order.as_str()),
        None => {
            let Some(parameter) = filter_parameter(&filter, side == Side::Watches) else {
                return;
            };
            format!("api/v1/{route}?{}", query([parameter, ("after", end)]))
        }
    };
    let end = end.to_owned();
    fetch(handle, ("GET", &path, ""), move |handle, answer| {
        change(handle, |live| {
            // The visitor may have navigated elsewhere meanwhile.
            if (live.side, &live.filter, live.order) != (side, &filter, order) {
                return;
            }
            if end.is_empty() {
                live.pages.clear();
                live.listed_ms = now_ms();
            }
            // Ignore a second click for the same page.
            let last = live
                .pages
                .last()
                .and_then(|last| last.as_ref().ok()?.next.as_deref());
            if last.unwrap_or_default() != end {
                return;
            }
            live.pages.push(match side {
                Side::Watches => reply::read::<Watches>(answer).map(Listing::from),
                _ if order.is_some() => reply::read::<Top>(answer).map(Listing::from),
                _ => reply::read::<Sessions>(answer).map(Listing::from),
            });
        });
    });
}

/// A query with those of the parameters that have a value.
fn query(parameters: [(&str, &str); 2]) -> String {
    let given = parameters
        .into_iter()
        .filter(|(_, value)| !value.is_empty());
    let given =
        given.map(|(name, value)| format!("{name}={}", js_sys::encode_uri_component(value)));
    given.collect::<Vec<_>>().join("&")
}
