//! The resources that an HTTP connection holds during a request: its slot within the client limits,
//! its part of the member's memory account, or a ticket while it is unidentified.
//!
//! None of that can leave the node's thread, but axum's handlers must be able to. They therefore
//! reach the exchange through a variable of the connection's task.

use core::cell::{OnceCell, RefCell};
use core::future::poll_fn;
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use std::rc::Rc;
use std::sync::{Arc, Weak};

use axum::body::{Body, HttpBody};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use futures_util::StreamExt;
use hyper::Request;
use otterkeeper_node::flow::{Account, Eviction, Input, Output};
use otterkeeper_node::request;
use tokio::time::{Sleep, sleep};

use super::arrival::Arrival;
use super::limits::{self, Limits, PollPermit, RequestPermit, Waiting};
use super::metered::Meter;
use super::refusal::Refusal;
use crate::driver::NodeHandle;
use crate::net::accept::turned_away;
use crate::net::socket::Socket;
use crate::net::unidentified::Ticket;
use crate::security::access_table::Access;

/// The estimated memory of a connection during a request, without the head, the body and the reply.
const CONNECTION_BYTES: usize = 24 << 10;
/// The additional memory for TLS.
const TLS_BYTES: usize = 24 << 10;
/// The six parts of a download that are ready while its client is behind.
const DOWNLOAD_BYTES: usize = 6 * (256 << 10);

tokio::task_local! {
    pub(super) static EXCHANGE: Rc<Exchange>;
}

pub(super) struct Exchange {
    limits: Rc<Limits>,
    arrival: Arrival,
    meter: Arc<Meter>,
    /// How long a client may stall while the server has no node, and so no account.
    stall_limit: Duration,
    /// Empty until the server has a node.
    account: OnceCell<Account>,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    ticket: Option<Ticket>,
    /// Absent between requests.
    request: Option<InProgress>,
    /// The end of `stall_limit`, during a stall.
    stall: Option<Pin<Box<Sleep>>>,
    has_replied: bool,
}

#[derive(Default)]
struct InProgress {
    head_bytes: usize,
    /// Absent until the head is admitted.
    access: Option<Access>,
    place: Option<RequestPermit>,
    /// Whether an administrator or a member sent it.
    is_exempt: bool,
    waiting: Option<Waiting>,
    /// Replaces `waiting` once the request waits for a change.
    poll: Option<PollPermit>,
    input: Input,
    reply: Reply,
}

#[derive(Default)]
enum Reply {
    #[default]
    Unknown,
    /// About this many bytes are being built.
    Expected(usize),
    /// The reply holds all these bytes until the last one is written.
    Whole(usize),
    /// The reply is produced piece by piece, for as long as this reference is alive.
    Stream(Weak<()>),
}

impl Exchange {
    pub(super) fn new(
        limits: Rc<Limits>,
        arrival: Arrival,
        ticket: Ticket,
        stall_limit: Duration,
    ) -> Rc<Self> {
        Rc::new(Self {
            limits,
            arrival,
            meter: Arc::default(),
            stall_limit,
            account: OnceCell::new(),
            state: RefCell::new(State {
                ticket: Some(ticket),
                ..State::default()
            }),
        })
    }

    pub(super) fn meter(&self) -> Arc<Meter> {
        Arc::clone(&self.meter)
    }

    /// Opens the account if the server has a node by now. Call it before hyper is polled.
    pub(super) fn prepare(&self, waker: &Waker) {
        if let Some(node) = self.limits.node() {
            self.account
                .get_or_init(|| Account::open(&node.flow(), waker));
        }
    }

    /// Starts a request whose head has arrived, and gives it the [`Arrival`].
    pub(super) fn begin(&self, request: &mut Request<impl HttpBody>) {
        let fields = request.headers().iter();
        let fields: usize = fields
            .map(|(name, value)| name.as_str().len() + value.len())
            .sum();
        let target = request.uri().path_and_query();
        let head_bytes = fields + target.map_or(0, |target| target.as_str().len());
        self.meter.set_unread_body(!request.body().is_end_stream());
        request.extensions_mut().insert(self.arrival.clone());
        let mut state = self.state.borrow_mut();
        state.ticket = Some(self.arrival.accepted.ticket());
        state.request = Some(InProgress {
            head_bytes,
            ..InProgress::default()
        });
        // A pipelined request can start before the end of the last one was reported.
        if let Some((node, account)) = self.account() {
            account.report_output(Output::default(), None, || node.now());
        }
    }

    /// Records a request's reply.
    pub(super) fn reply(&self, mut response: Response) -> Response {
        if let Some(account) = self.account.get() {
            account.finish_request();
        }
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            return response;
        }
        if !core::mem::replace(&mut self.state.borrow_mut().has_replied, true) {
            self.socket().buffer_little(0);
        }
        // Closing an idle connection later would race with its client's next request.
        if !self.arrival.may_stay || !self.arrival.accepted.may_idle() {
            let close = HeaderValue::from_static("close");
            response.headers_mut().insert(header::CONNECTION, close);
        }
        let reply = if let Some(length) = response.body().size_hint().exact() {
            Reply::Whole(length as usize)
        } else {
            let alive = Arc::new(());
            let reply = Reply::Stream(Arc::downgrade(&alive));
            let keep_alive = move |_: &_| _ = Arc::strong_count(&alive);
            response =
                response.map(|body| Body::from_stream(body.into_data_stream().inspect(keep_alive)));
            reply
        };
        self.update(|request| {
            (request.input, request.waiting, request.poll) = (Input::default(), None, None);
            request.reply = match reply {
                // The page's files are part of the program.
                Reply::Whole(_) if request.access == Some(Access::Page) => Reply::Whole(0),
                reply => reply,
            };
        });
        response
    }

    /// Brings the ticket and the account up to date. Call it after hyper was polled.
    pub(super) fn settle(&self, cx: &mut Context<'_>) -> Result<(), Eviction> {
        let (is_blocked, taken) = (self.meter.is_blocked(), self.meter.take_written());
        let state = &mut *self.state.borrow_mut();
        let is_over = |request: &mut InProgress| !is_blocked && request.reply.is_handed_over();
        if state.request.take_if(is_over).is_some() {
            state.ticket = Some(self.arrival.accepted.idle_ticket());
        }
        let mut between = InProgress::default();
        let request = state.request.as_mut().unwrap_or(&mut between);
        let input = request.input;
        request.input.has_progressed = false;

        // Only requests that a limit bounds, and administrators', may keep the server waiting.
        let awaits_client = is_blocked || input.awaits_client;
        if request.access.is_none_or(keeps_ticket)
            || awaits_client && !request.is_exempt && !self.lets_wait(request)
        {
            if taken > 0 && request.access.is_some() {
                state.ticket = None;
            }
            state
                .ticket
                .get_or_insert_with(|| self.arrival.accepted.ticket());
        } else {
            state.ticket = None;
        }

        let Some((node, account)) = self.account() else {
            if !awaits_client || taken > 0 || input.has_progressed {
                state.stall = None;
            }
            let start = || Box::pin(sleep(self.stall_limit));
            let stall = awaits_client.then(|| state.stall.get_or_insert_with(start));
            return match stall.map(|end| end.as_mut().poll(cx)) {
                Some(Poll::Ready(())) if is_blocked => Err(Eviction::StalledReader),
                Some(Poll::Ready(())) => Err(Eviction::StalledRequest),
                _ => Ok(()),
            };
        };
        account.check()?;
        let (replies, expected, download) = match request.reply {
            Reply::Expected(bytes) => (usize::from(is_blocked), bytes, 0),
            Reply::Whole(bytes) => (bytes + CONNECTION_BYTES, 0, 0),
            Reply::Stream(_) if is_blocked => (0, 0, DOWNLOAD_BYTES),
            Reply::Unknown | Reply::Stream(_) => (usize::from(is_blocked), 0, 0),
        };
        let output = Output {
            replies,
            download,
            expected,
            taken,
            ..Output::default()
        };
        account.report_output(output, Some(&self.socket()), || node.now());
        account.report_input(input, || node.now());
        Ok(())
    }

    pub(super) const fn socket(&self) -> Socket {
        Socket(self.arrival.socket)
    }

    fn account(&self) -> Option<(&NodeHandle, &Account)> {
        self.limits.node().zip(self.account.get())
    }

    fn update<T>(&self, change: impl FnOnce(&mut InProgress) -> T) -> T {
        change(self.state.borrow_mut().request.get_or_insert_default())
    }

    /// The memory of the connection while its request waits.
    fn waiting_bytes(&self, request: &InProgress) -> usize {
        let tls = self.arrival.proof.binding.map_or(0, |_| TLS_BYTES);
        // The handler has a copy of parts of the head.
        CONNECTION_BYTES + tls + 2 * request.head_bytes
    }

    /// Whether this is a client's request, and the server can afford to let it wait.
    fn lets_wait(&self, request: &mut InProgress) -> bool {
        let is_counted = request.waiting.is_some() || request.poll.is_some();
        if !is_counted && request.place.is_some() && self.arrival.may_stay {
            request.waiting = self.limits.let_wait(self.waiting_bytes(request));
        }
        is_counted || request.waiting.is_some()
    }

    /// Refuses a client's request that would have to wait, if the server cannot afford that.
    fn may_wait(&self) -> Result<(), Refusal> {
        if self.update(|request| request.place.is_none() || self.lets_wait(request)) {
            return Ok(());
        }
        self.check_files()?;
        Err(limits::no_room_to_wait(self.arrival.address))
    }

    /// Counts a client's request as a long poll, unless polls have used their part of a limit.
    fn may_poll(&self, request: &mut InProgress) -> Result<(), Refusal> {
        let is_new = request.place.is_some() && request.poll.is_none();
        if let Some(node) = self.limits.node().filter(|_| is_new) {
            self.check_files()?;
            request.waiting = None;
            let (address, bytes) = (self.arrival.address, self.waiting_bytes(request));
            request.poll = Some(self.limits.let_poll(node, address, bytes)?);
        }
        Ok(())
    }

    fn check_files(&self) -> Result<(), Refusal> {
        if self.arrival.may_stay {
            return Ok(());
        }
        turned_away(&self.arrival.address.to_string());
        Err(Refusal::unavailable(
            "this server has no file descriptors left for a request that must wait: raise LimitNOFILE",
        ))
    }
}

impl Reply {
    /// Whether the whole reply has been passed to hyper.
    fn is_handed_over(&self) -> bool {
        match self {
            Self::Unknown | Self::Expected(_) => false,
            Self::Whole(_) => true,
            Self::Stream(alive) => alive.strong_count() == 0,
        }
    }
}

/// Whether requests count as unidentified, which bounds how many of their replies exist at once. No
/// other limit applies to these, and their handlers are quick.
const fn keeps_ticket(access: Access) -> bool {
    matches!(access, Access::Metrics)
}

/// Admits the present request. A client's request for znodes must be within the limits.
pub(super) fn admit(access: Access, is_exempt: bool) -> Result<(), Refusal> {
    let admit = |exchange: &Rc<Exchange>| {
        let is_limited = matches!(access, Access::Read | Access::Write) && !is_exempt;
        let (limits, arrival) = (&exchange.limits, &exchange.arrival);
        // Without a node, the handler refuses it.
        let node = limits.node().filter(|_| is_limited);
        let place = node.map(|node| {
            limits.admit(
                node,
                arrival.address,
                arrival.proof.subject.clone(),
                matches!(access, Access::Write),
            )
        });
        let place = place.transpose()?;
        exchange.update(|state| {
            (state.access, state.place, state.is_exempt) = (Some(access), place, is_exempt)
        });
        if !keeps_ticket(access) {
            exchange.state.borrow_mut().ticket = None;
        }
        Ok(())
    };
    EXCHANGE.try_with(admit).unwrap_or(Ok(()))
}

/// Waits until the account has room for the reply to this read.
pub(super) async fn reserve_reply(read: &request::Request) -> Result<(), Refusal> {
    let reserve = |exchange: &Rc<Exchange>| {
        let Some((node, account)) = exchange.account() else {
            return Poll::Ready(Ok(()));
        };
        let bytes = node.reply_bytes(read);
        if exchange.update(|state| state.is_exempt) || account.may_build(bytes, || node.now()) {
            exchange.update(|state| (state.reply, state.waiting) = (Reply::Expected(bytes), None));
            return Poll::Ready(Ok(()));
        }
        if account.is_read_waiting() {
            // The account keeps the connection queued until it closes.
            exchange.may_wait().map_err(Refusal::closing)?;
        }
        Poll::Pending
    };
    poll_fn(|_| EXCHANGE.try_with(reserve).unwrap_or(Poll::Ready(Ok(())))).await
}

/// Releases the memory reserved for a reply, and counts the request as a long poll. Refuses it if
/// the server cannot afford that.
pub(super) fn begin_poll() -> Result<(), Refusal> {
    let begin = |exchange: &Rc<Exchange>| {
        exchange.update(|request| {
            request.reply = Reply::Unknown;
            exchange.may_poll(request).map_err(Refusal::closing)
        })
    };
    EXCHANGE.try_with(begin).unwrap_or(Ok(()))
}

/// Polls for the next piece of a body that has `received` of at most `length` bytes, once the
/// account has room for it.
pub(super) fn poll_body<T>(
    received: usize,
    length: usize,
    poll: impl FnOnce() -> Poll<Option<T>>,
) -> Poll<Result<Option<T>, Refusal>> {
    let Ok(exchange) = EXCHANGE.try_with(Rc::clone) else {
        return poll().map(Ok);
    };
    let account = exchange.account();
    let limited = account.filter(|_| exchange.update(|state| state.place.is_some()));
    let may_receive = received == length
        || limited.is_none_or(|(node, account)| account.may_receive(length, || node.now()));
    let piece = if may_receive { poll() } else { Poll::Pending };
    exchange.update(|request| {
        request.input.has_progressed |= piece.is_ready();
        request.input.awaits_client = may_receive && piece.is_pending();
        request.input.bytes = received;
    });
    match piece {
        Poll::Pending if received == length => {}
        Poll::Pending => exchange.may_wait().map_err(Refusal::closing)?,
        Poll::Ready(None) => exchange.meter.set_unread_body(false),
        Poll::Ready(Some(_)) => {
            if let Some((node, account)) = account {
                account.report_progress(received, || node.now());
            }
        }
    }
    piece.map(Ok)
}
