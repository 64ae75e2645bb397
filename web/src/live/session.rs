//! The session of this page at the server: the core's client on a WebSocket of the browser.

use core::cell::RefCell;

use gloo_timers::callback::Timeout;
use js_sys::{Function, Uint8Array};
use litemap::LiteMap;
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::client::{Client, ClientConfig, Event, Input, Outcome, Output};
use otterkeeper_sim::wire::client::{ClientFrame, ServerFrame, decode_server, encode_client};
use otterkeeper_web_model::live::{Ask, Purpose};
use otterkeeper_web_model::state::Ui;
use wasm_bindgen::JsValue;
use wasm_bindgen::closure::Closure;

use crate::browser::js;
use crate::model_handle::ModelHandle;

/// A session, which begins when it is first needed.
struct Session {
    client: Client,
    /// Sends bytes on the current connection, or closes it if given none.
    send: Option<Function>,
    calls: LiteMap<u64, Purpose>,
    last_call: u64,
    /// Fires at the client's deadline.
    alarm: Option<Timeout>,
}

thread_local! {
    static SESSION: RefCell<Option<Session>> = const { RefCell::new(None) };
}

fn new_session() -> Session {
    let seed = (js_sys::Math::random() * 1e15) as u64;
    Session {
        client: Client::new(ClientConfig::new(1), seed, now()),
        send: None,
        calls: LiteMap::new(),
        last_call: 0,
        alarm: None,
    }
}

/// The time since the page was opened. It starts at one second, because time 0 stands for the beginning.
fn now() -> Time {
    let performance = web_sys::window().and_then(|window| window.performance());
    let ms = performance.map_or(0.0, |performance| performance.now());
    Time(1_000_000 + (ms * 1_000.0) as u64)
}

/// Sends requests, after those that watch what is shown. Their answers come to the znode browser.
pub(super) fn ask(handle: &ModelHandle, asks: Vec<Ask>) {
    let watches = handle.write().live.as_mut().map(|live| live.znodes.watch());
    for (purpose, request) in watches.into_iter().flatten().chain(asks) {
        let id = with(|session| {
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
    with(|session| {
        session.client.handle(now(), input, &mut outputs);
    });
    for output in outputs {
        match output {
            Output::Open { link, .. } => open(handle, link),
            Output::Send { tag, request, .. } => {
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
    let held = handle.clone();
    let heard = Closure::<dyn Fn(JsValue)>::new(move |bytes: JsValue| {
        let reason = None;
        let frame = match bytes.is_undefined() {
            true => None,
            false => decode_server(&Uint8Array::new(&bytes).to_vec()).ok(),
        };
        input(
            &held,
            match frame {
                None => Input::Ended { link, reason },
                Some(ServerFrame::Reply { id: tag, reply }) => Input::Reply { link, tag, reply },
                Some(ServerFrame::Event(event)) => Input::Watch { link, event },
                Some(ServerFrame::ReplyCache(cache)) => Input::ReplyCache { link, cache },
                Some(ServerFrame::Bye(reason)) => Input::Ended {
                    link,
                    reason: Some(reason),
                },
            },
        );
    });
    let socket = js::connect(&heard.into_js_value());
    with(|session| session.send = Some(socket));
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
                    Outcome::Unknown | Outcome::Unsent => {
                        Err(otterkeeper_sim::request::Error::OutcomeUnknown)
                    }
                };
                let is_search = matches!(purpose, Purpose::Search(..));
                let asks = live.znodes.answered(purpose, result);
                // A search gets thousands of answers, and is drawn with the cluster's reports until it ends.
                is_news = !is_search || !live.znodes.search.is_running();
                asks
            }
            Event::Connected { session, .. } => {
                live.znodes.session = session.0;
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
