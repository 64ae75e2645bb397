//! The connection to the node for one HTTP request. It has no session.

use core::cell::{Cell, OnceCell, RefCell};
use core::future::poll_fn;
use core::task::{Poll, Waker};
use core::time::Duration;
use std::collections::VecDeque;
use std::rc::Rc;

use axum::http::StatusCode;
use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::flow::Account;
use otterkeeper_node::node::{CloseCause, RefusalCause, WRITE_LIMIT};
use otterkeeper_node::request::{
    CloseReason, CreateMode, Error, Expected, NodeRequest, Op, Reply, Request, Stat, WatchCursor,
    WatchEvent,
};
use tokio::time::{sleep, timeout};

use crate::api::http::input::Caller;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::stopping;
use crate::api::refusal_cause;
use crate::driver::{ClientSink, NodeHandle, Served};

/// Time in which the cluster must answer a read. The node limits that of a write.
const REPLY_LIMIT: Duration = Duration::from_secs(10);
const TIMED_OUT: &str = "the cluster did not respond in time";

enum Heard {
    Reply(Reply, Option<RefusalCause>),
    Hangup(CloseCause),
}

/// An open connection.
pub(in crate::api::http) struct Visit {
    node: NodeHandle,
    conn: ConnId,
    inbox: Rc<Inbox>,
    /// Makes a stopping server wait for the outcome.
    _served: Served,
}

type EventFilter = Box<dyn Fn(&WatchEvent) -> bool>;

/// What the node has sent to a [`Visit`].
struct Inbox {
    /// It paces the wake-ups, and lets a write wait for room.
    account: Account,
    /// One reply at most, because each request waits for the one before, and then a hangup.
    heard: RefCell<VecDeque<Heard>>,
    is_closed: Cell<bool>,
    filter: OnceCell<EventFilter>,
    /// Whether an event has passed the filter.
    has_changed: Cell<bool>,
}

impl Inbox {
    fn push(&self, heard: Heard) {
        self.heard.borrow_mut().push_back(heard);
        self.account.wake();
    }

    /// Waits until `check` finds something. Returns `None` if the connection is closed before.
    async fn wait<T>(&self, mut check: impl FnMut() -> Option<T>) -> Option<T> {
        poll_fn(|cx| {
            let found = check();
            if found.is_some() || self.is_closed.get() {
                return Poll::Ready(found);
            }
            self.account.sleep(cx.waker());
            Poll::Pending
        })
        .await
    }

    async fn next(&self) -> Option<Heard> {
        self.wait(|| self.heard.borrow_mut().pop_front()).await
    }
}

/// The node's end of a [`Visit`].
struct Sink(Rc<Inbox>);

impl ClientSink for Sink {
    fn reply(&mut self, _: u64, reply: Reply) {
        self.0.push(Heard::Reply(reply, None));
    }

    fn refuse(&mut self, _: u64, reply: Reply, cause: RefusalCause) {
        self.0.push(Heard::Reply(reply, Some(cause)));
    }

    fn event(&mut self, event: WatchEvent, _: WatchCursor) {
        if self.0.filter.get().is_some_and(|passes| passes(&event)) {
            self.0.has_changed.set(true);
            self.0.account.wake();
        }
    }

    fn hangup(&mut self, cause: CloseCause) {
        self.0.push(Heard::Hangup(cause));
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        self.0.is_closed.set(true);
        self.0.account.wake();
    }
}

/// Why the node serves no request.
fn unavailable(cause: CloseCause) -> Refusal {
    Refusal::unavailable(match refusal_cause::of_close(cause) {
        Some(why) => why,
        None if CloseReason::from(cause) == CloseReason::Leaderless => {
            "there is no leader: a majority of the members must be running and able to reach each other"
        }
        None => "this server is catching up, or too busy: try again, or use another member",
    })
}

fn outcome_unknown() -> Refusal {
    Refusal::new(
        StatusCode::SERVICE_UNAVAILABLE,
        Error::OutcomeUnknown.name(),
        "the cluster did not respond in time: the change may have been applied, so check before you retry",
    )
}

/// The refusal of a write that the node has dropped. It comes once the write can enter no log.
pub(in crate::api::http) async fn abandoned_write() -> Refusal {
    sleep(Duration::from_micros(WRITE_LIMIT.0)).await;
    outcome_unknown()
}

impl Visit {
    pub(in crate::api::http) async fn open(
        node: NodeHandle,
        caller: Caller,
    ) -> Result<Self, Refusal> {
        // Once a write is submitted, a hangup no longer proves that nothing was changed.
        node.with_view(|view| match view.outage() {
            _ if view.machine().is_mirror() => Err(unavailable(CloseCause::Mirror)),
            Some(outage) => Err(unavailable(CloseCause::Outage(outage))),
            None => Ok(()),
        })?;
        let Caller {
            address,
            verified,
            proofs,
        } = caller;
        let inbox = Rc::new(Inbox {
            account: Account::open(&node.flow(), Waker::noop()),
            heard: RefCell::default(),
            is_closed: Cell::new(false),
            filter: OnceCell::new(),
            has_changed: Cell::new(false),
        });
        let conn = node.open_for_request(address, Box::new(Sink(Rc::clone(&inbox))));
        inbox.account.attach(conn);
        for identity in verified {
            node.identify(conn, identity);
        }
        let mut visit = Self {
            _served: node.serving(),
            node,
            conn,
            inbox,
        };
        for (scheme, proof) in proofs {
            let proof = proof.into();
            let reply = visit.call(Request::Auth { scheme, proof }).await?;
            reply
                .result
                .map_err(|error| Refusal::of(error, "the Authorization header"))?;
        }
        Ok(visit)
    }

    /// The greatest number of elements in the path of a znode.
    pub(in crate::api::http) fn max_depth(&self) -> usize {
        self.node
            .with_view(|view| view.settings().max_depth as usize)
    }

    pub(in crate::api::http) fn has_conditions(&self) -> bool {
        self.node.with_view(|view| view.machine().has_conditions())
    }

    /// A znode's kind and Stat in this member's tree, which may be out of date.
    pub(in crate::api::http) fn look(&self, path: &str) -> Option<(CreateMode, Stat)> {
        self.node.with_view(|view| {
            let znode = view.machine().tree().get(path)?;
            Some((znode.mode(), znode.stat()))
        })
    }

    /// Waits until this member has applied every write that was acknowledged before the call.
    pub(in crate::api::http) async fn sync(&mut self) -> Result<(), Refusal> {
        let path = String::new();
        self.call(Request::Sync { path }).await.map(drop)
    }

    /// Sends a request and waits for its reply.
    pub(in crate::api::http) async fn call(&mut self, request: Request) -> Result<Reply, Refusal> {
        self.submit(request, None, 0).await
    }

    /// Sends a write that may replace or delete only the expected znode.
    pub(in crate::api::http) async fn write(
        &mut self,
        op: Op,
        expected: Option<Expected>,
    ) -> Result<Reply, Refusal> {
        let bytes = op.path().len() + op.data_len();
        self.wait_for_room(bytes).await?;
        let reply = self.submit(Request::Write(op), expected, bytes).await?;
        if reply.result == Err(Error::Unimplemented) {
            return Err(Refusal::unavailable(
                "writes over HTTP need feature level 6: run `otterkeeper cluster raise-level`",
            ));
        }
        Ok(reply)
    }

    async fn submit(
        &mut self,
        request: Request,
        expected: Option<Expected>,
        bytes: usize,
    ) -> Result<Reply, Refusal> {
        let is_write = matches!(request, Request::Write(_));
        let request = NodeRequest::Sessionless { request, expected };
        self.node.count_bytes(self.conn, bytes);
        self.node.submit(self.conn, 0, request, bytes);
        let heard = if is_write {
            Ok(self.inbox.next().await)
        } else {
            timeout(REPLY_LIMIT, self.inbox.next()).await
        };
        match heard {
            Ok(Some(Heard::Reply(reply, cause))) => self.explained(reply, cause),
            Ok(Some(Heard::Hangup(CloseCause::AuthFailed))) => Err(Refusal::new(
                StatusCode::UNAUTHORIZED,
                Error::AuthFailed.name(),
                Error::AuthFailed.to_string(),
            )),
            // The node hangs up only once the write is in a log, or can enter none.
            Ok(Some(Heard::Hangup(_))) if is_write => Err(outcome_unknown()),
            Ok(None) if is_write => Err(abandoned_write().await),
            Ok(Some(Heard::Hangup(cause))) => Err(unavailable(cause)),
            _ => Err(Refusal::unavailable(TIMED_OUT)),
        }
    }

    /// Chooses the events that count as a change. Call it once, before adding a watch.
    pub(in crate::api::http) fn follow(&self, filter: impl Fn(&WatchEvent) -> bool + 'static) {
        self.inbox.filter.get_or_init(|| Box::new(filter));
    }

    /// Waits for such a change. Returns `None` once the node has hung up.
    pub(in crate::api::http) async fn next_change(&self) -> Option<()> {
        let has_changed = || self.inbox.has_changed.take().then_some(());
        self.inbox.wait(has_changed).await
    }

    /// Lets a write wait until the node has room for it, as on the other protocols.
    async fn wait_for_room(&self, length: usize) -> Result<(), Refusal> {
        let Inbox {
            account, is_closed, ..
        } = &*self.inbox;
        let has_room = || (!is_closed.get() && account.may_write(length, &self.node)).then_some(());
        match timeout(REPLY_LIMIT, self.inbox.wait(has_room)).await {
            Ok(Some(())) => Ok(()),
            Ok(None) => Err(match self.inbox.next().await {
                Some(Heard::Hangup(cause)) => unavailable(cause),
                _ => stopping(),
            }),
            Err(_) => Err(Refusal::unavailable(
                "too many writes are waiting to be committed: try again later",
            )),
        }
    }

    /// The reply, or a refusal that names the limit that the request has hit.
    fn explained(&self, reply: Reply, cause: Option<RefusalCause>) -> Result<Reply, Refusal> {
        if let Err(error @ Error::SessionClosedRequireSaslAuth) = reply.result {
            return Err(Refusal::of(error, ""));
        }
        if let Err(error) = reply.result
            && let Some(cause) = cause
        {
            let message = self
                .node
                .with_view(|view| refusal_cause::of_request(view, cause));
            if cause == RefusalCause::RateLimit {
                return Err(Refusal::throttled(message));
            }
            let mut refusal = Refusal::of(error, "");
            refusal.message = message;
            return Err(refusal);
        }
        Ok(reply)
    }
}

impl Drop for Visit {
    fn drop(&mut self) {
        self.node.gone(self.conn);
    }
}
