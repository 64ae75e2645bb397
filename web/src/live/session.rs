//! The session of this page at the server: the core's client on a WebSocket of the browser.

use core::cell::RefCell;

use gloo_timers::callback::Timeout;
use js_sys::{Function, Uint8Array};
use litemap::LiteMap;
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::client::{Client, ClientConfig, Event, Input, Outcome, Output};
use otterkeeper_sim::request::{CloseReason, Error, Request};
use otterkeeper_sim::wire::client::{ClientFrame, ServerFrame, decode_server, encode_client};
use otterkeeper_web_model::live::{Ask, Credentials, Purpose};
use otterkeeper_web_model::state::Ui;
use wasm_bindgen::JsValue;
use wasm_bindgen::closure::Closure;

use super::{change, now_ms};
use crate::browser::js;
use crate::model_handle::ModelHandle;

/// How long the page waits for the reply to a change, in ms.
const CHANGE_MS: u32 = 10_000;

/// A session, which begins when it is first needed.
struct Session {
    /// Distinguishes its connections from those of an earlier session.
    seed: u64,
    /// Its user's login request, until that is sent.
    login: Option<Request>,
    client: Client,
    /// Sends bytes on the current connection, or closes it if given none.
    send: Option<Function>,
    calls: LiteMap<u64, Purpose>,
    last_call: u64,
    last_tag: u64,
    /// Fires at the client's deadline.
    alarm: Option<Timeout>,
    /// Fires when a change has waited too long.
    overdue: Option<Timeout>,
}

thread_local! {
    static SESSION: RefCell<Option<Session>> = const { RefCell::new(None) };
}

fn new_session() -> Session {
    let seed = (js_sys::Math::random() * 1e15) as u64;
    Session {
        seed,
        login: None,
        overdue: None,
        client: Client::new(ClientConfig::new(1), seed, now()),
        send: None,
        calls: LiteMap::new(),
        last_call: 0,
        last_tag: 0,
        alarm: None,
    }
}

/// The time since the page was opened. It starts at one second, because time 0 is reserved for the
/// start.
fn now() -> Time {
    let performance = web_sys::window().and_then(|window| window.performance());
    let ms = performance.map_or(0.0, |performance| performance.now());
    Time(1_000_000 + (ms * 1_000.0) as u64)
}

/// Closes the session. The next one has only this user.
pub(super) fn restart(handle: &ModelHandle, Credentials { user, password, .. }: &Credentials) {
    // The reply does not matter: if the request is lost, the session expires.
    let (id, request) = (with(|session| session.last_tag + 1), Request::Close);
    send(&Uint8Array::from(&*encode_client(&ClientFrame {
        id,
        request,
    })));
    send(&JsValue::UNDEFINED);
    let login = (!user.is_empty()).then(|| Request::Auth {
        scheme: "digest".to_owned(),
        proof: format!("{user}:{password}").into(),
    });
    SESSION.set(Some(Session {
        login,
        ..new_session()
    }));
    set_outage(handle, false);
}

/// Notes that the page has lost its connection, or has it again.
fn set_outage(handle: &ModelHandle, is_lost: bool) {
    change(handle, |live| {
        let znodes = &mut live.znodes;
        let since = znodes
            .outage
            .as_ref()
            .map_or_else(now_ms, |(since, _)| *since);
        znodes.outage = is_lost.then(|| (since, znodes.cause.clone()));
    });
}

/// Sends requests, after those that watch what is shown. Their answers come to the znode browser.
pub(super) fn ask(handle: &ModelHandle, asks: Vec<Ask>) {
    let watches = handle.write().live.as_mut().map(|live| live.znodes.watch());
    let mut asks = [watches.unwrap_or_default(), asks].concat();
    if !asks.is_empty()
        && let Some(login) = with(|session| session.login.take())
    {
        asks.insert(0, (Purpose::Nothing, login));
    }
    for (purpose, request) in asks {
        let id = with(|session| {
            if matches!(purpose, Purpose::Save(..) | Purpose::Change) {
                let handle = handle.clone();
                let give_up = move || change(&handle, |live| live.znodes.give_up());
                session.overdue = Some(Timeout::new(CHANGE_MS, give_up));
            }
            session.last_call += 1;
            session.calls.insert(session.last_call, purpose);
            session.last_call
        });
        input(handle, Input::Call { id, request });
    }
}

fn with<T>(does: impl FnOnce(&mut Session) -> T) -> T {
    SESSION.with_borrow_mut(|session| does(session.get_or_insert_with(new_session)))
}

fn input(handle: &ModelHandle, input: Input) {
    let mut outputs = Vec::new();
    with(|Session { client, .. }| match input {
        // Below feature level 7, a read just before the write stands in for the condition.
        Input::Call { id, request } if request.needs_level_7() => {
            client.call_for_recipe(now(), id, request, &mut outputs);
        }
        input => client.handle(now(), input, &mut outputs),
    });
    for output in outputs {
        match output {
            Output::Open { link, .. } => open(handle, link),
            Output::Send { tag, request, .. } => {
                with(|session| session.last_tag = tag);
                let frame = encode_client(&ClientFrame { id: tag, request });
                send(&Uint8Array::from(&*frame));
            }
            Output::Close { .. } => send(&JsValue::UNDEFINED),
            Output::Event(event) => hear(handle, event),
        }
    }
    let held = handle.clone();
    with(|session| {
        let ms = session.client.deadline().since(now()).0 / 1_000 + 1;
        let ms = u32::try_from(ms).unwrap_or(u32::MAX).min(60_000);
        session.alarm = Some(Timeout::new(ms, move || self::input(&held, Input::Wake)));
    });
}

fn send(bytes: &JsValue) {
    let socket = with(|session| session.send.clone());
    if let Some(send) = socket {
        // A connection that has ended reports that itself.
        let _ = send.call1(&JsValue::NULL, bytes);
    }
}

fn open(handle: &ModelHandle, link: u64) {
    let (held, seed) = (handle.clone(), with(|session| session.seed));
    let heard = Closure::<dyn Fn(JsValue)>::new(move |message: JsValue| {
        if seed != with(|session| session.seed) {
            return;
        }
        if !message.is_string() {
            receive(&held, link, &message);
        }
        // A cause applies only to the next message.
        if let Some(live) = &mut held.write().live {
            live.znodes.cause = message.as_string();
        }
    });
    let socket = js::connect(&heard.into_js_value());
    with(|session| session.send = Some(socket));
}

fn receive(handle: &ModelHandle, link: u64, message: &JsValue) {
    let bytes = (!message.is_undefined()).then(|| Uint8Array::new(message).to_vec());
    let event = match bytes.and_then(|bytes| decode_server(&bytes).ok()) {
        None => Input::Ended { link, reason: None },
        Some(ServerFrame::Reply { id: tag, reply }) => Input::Reply { link, tag, reply },
        Some(ServerFrame::Event(event)) => Input::Watch { link, event },
        Some(ServerFrame::ReplyCache(cache)) => Input::ReplyCache { link, cache },
        Some(ServerFrame::Level(level)) => Input::Level { link, level },
        Some(ServerFrame::Bye(reason)) => {
            if reason == CloseReason::Leaderless {
                set_outage(handle, true);
            }
            let reason = Some(reason);
            Input::Ended { link, reason }
        }
    };
    input(handle, event);
}

/// Passes what the client reports on to the page.
fn hear(handle: &ModelHandle, event: Event) {
    let mut is_news = true;
    let asks = {
        let mut model = handle.write();
        let Some(live) = &mut model.live else { return };
        match event {
            Event::Done { id, outcome } => {
                let purpose = with(|session| session.calls.remove(&id));
                let purpose = purpose.unwrap_or(Purpose::Nothing);
                let result = match outcome {
                    Outcome::Answered(reply) => reply.result,
                    Outcome::Unknown | Outcome::Unsent => Err(Error::OutcomeUnknown),
                };
                let is_search = matches!(purpose, Purpose::Search(..));
                let asks = live.znodes.answered(purpose, result);
                // A search gets thousands of answers, and is drawn with the cluster's reports until
                // it ends.
                is_news = !is_search || !live.znodes.search.is_running();
                if is_search {
                    live.znodes.searched_ms = now_ms();
                }
                asks
            }
            Event::Connected { session, .. } => {
                (live.znodes.session, live.znodes.outage) = (session.0, None);
                Vec::new()
            }
            Event::Suspended { .. } => {
                live.znodes.outage.get_or_insert((now_ms(), None));
                Vec::new()
            }
            Event::Resumed { .. } => {
                live.znodes.outage = None;
                Vec::new()
            }
            Event::Expired { .. } => live.znodes.expired(),
            Event::Missed { .. } => live.znodes.reread(),
            Event::Watch(event) => {
                live.znodes.changed(&event);
                return;
            }
            _ => Vec::new(),
        }
    };
    ask(handle, asks);
    if is_news {
        handle.act(Ui::Refresh);
    }
}
