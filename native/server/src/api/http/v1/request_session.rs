//! A session for one HTTP request, because the cluster takes changes only from sessions. Its three entries in the log
//! usually share one write to the disk with those of others.

use core::time::Duration;
use std::rc::Rc;

use axum::http::StatusCode;
use otterkeeper_node::base::id::{ConnId, Index, SessionId};
use otterkeeper_node::node::{CloseCause, RefusalCause};
use otterkeeper_node::request::{
    CloseReason, Connect, Error, Reply, Request, WatchCursor, WatchEvent,
};
use tokio::sync::{Notify, mpsc};
use tokio::task::spawn_local;
use tokio::time::timeout;

use crate::api::http::input::Caller;
use crate::api::http::refusal::Refusal;
use crate::api::refusal_cause;
use crate::driver::{ClientSink, NodeHandle};

/// Time in which the cluster must answer one request.
const REPLY_LIMIT: Duration = Duration::from_secs(10);
/// The timeout of a session whose server fails before it is closed. The server raises it to its own minimum.
const TIMEOUT_MS: u32 = 1_000;
const TOUCH_EVERY: Duration = Duration::from_millis(250);

type Answer = Result<(Reply, Option<RefusalCause>), CloseCause>;

/// An open session.
pub(in crate::api::http) struct Visit {
    node: NodeHandle,
    conn: ConnId,
    replies: mpsc::UnboundedReceiver<Answer>,
    resumed: Rc<Notify>,
}

/// The node's end of a [`Visit`]. Its queue has one reply at most, because each request waits for the one before.
struct Sink(mpsc::UnboundedSender<Answer>, Rc<Notify>);

impl ClientSink for Sink {
    fn reply(&mut self, _: u64, reply: Reply) {
        // The HTTP client may have gone.
        let _ = self.0.send(Ok((reply, None)));
    }

    fn refuse(&mut self, _: u64, reply: Reply, cause: RefusalCause) {
        let _ = self.0.send(Ok((reply, Some(cause))));
    }

    fn event(&mut self, _: WatchEvent, _: WatchCursor) {}

    fn hangup(&mut self, cause: CloseCause) {
        let _ = self.0.send(Err(cause));
        self.resume();
    }

    fn resume(&mut self) {
        self.1.notify_one();
    }
}

impl Visit {
    /// Opens a session for this client.
    pub(in crate::api::http) async fn open(
        node: NodeHandle,
        caller: Caller,
    ) -> Result<Self, Refusal> {
        let Caller {
            address,
            verified,
            proofs,
        } = caller;
        let (sender, replies) = mpsc::unbounded_channel();
        let resumed = Rc::new(Notify::new());
        let conn = node.open_for_request(address, Box::new(Sink(sender, Rc::clone(&resumed))));
        for identity in verified {
            node.identify(conn, identity);
        }
        let mut visit = Self {
            node,
            conn,
            replies,
            resumed,
        };
        let connect = Connect {
            session: SessionId(0),
            password: Default::default(),
            timeout_ms: TIMEOUT_MS,
            last_zxid: Index(0),
            read_only: false,
            replaces: None,
        };
        visit.call(Request::Connect(connect)).await?;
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

    /// Sends a request and waits for its reply.
    pub(in crate::api::http) async fn call(&mut self, request: Request) -> Result<Reply, Refusal> {
        let is_connect = matches!(request, Request::Connect(_));
        let mut bytes = 0;
        if let Request::Write(op) = &request {
            bytes = op.path().len() + op.data_len();
            self.wait_for_room(bytes).await?;
        }
        self.node.count_bytes(self.conn, bytes);
        self.node.submit(self.conn, 0, request.into(), bytes);
        match timeout(REPLY_LIMIT, self.replies.recv()).await {
            Ok(Some(Ok((reply, cause)))) => self.explained(reply, cause),
            // Later in the session, a change may have been made.
            Ok(Some(Err(reason)))
                if is_connect && let Some(cause) = refusal_cause::of_close(reason) =>
            {
                Err(Refusal::unavailable(cause))
            }
            Ok(Some(Err(cause))) if CloseReason::from(cause) == CloseReason::Leaderless => {
                Err(Refusal::unavailable(
                    "there is no leader: a majority of the members must be running and able to reach each other",
                ))
            }
            Ok(Some(Err(CloseCause::AuthFailed))) => Err(Refusal::new(
                StatusCode::UNAUTHORIZED,
                Error::AuthFailed.name(),
                Error::AuthFailed.to_string(),
            )),
            Ok(_) | Err(_) => Err(Refusal::new(
                StatusCode::SERVICE_UNAVAILABLE,
                Error::OutcomeUnknown.name(),
                "the cluster did not respond in time: the change may have been applied, so check before you retry",
            )),
        }
    }

    /// Lets a large write wait for its turn, as on the other protocols.
    async fn wait_for_room(&self, length: usize) -> Result<(), Refusal> {
        let turn = async {
            while length >= self.node.flow().large && !self.node.takes_write(self.conn, length) {
                // The session is short, and must not expire meanwhile.
                self.node.touch(self.conn);
                let _ = timeout(TOUCH_EVERY, self.resumed.notified()).await;
            }
        };
        timeout(REPLY_LIMIT, turn).await.map_err(|_| {
            Refusal::throttled(
                "too many writes are waiting to be committed: try again later".into(),
            )
        })
    }

    /// The reply, or a refusal that names the limit that the request has met.
    fn explained(&self, reply: Reply, cause: Option<RefusalCause>) -> Result<Reply, Refusal> {
        if let Err(error) = reply.result
            && let Some(message) = cause.and_then(|it| refusal_cause::of_request(&self.node, it))
        {
            if cause == Some(RefusalCause::RateLimit) {
                return Err(Refusal::throttled(message));
            }
            let mut refusal = Refusal::of(error, "");
            refusal.message = message;
            return Err(refusal);
        }
        Ok(reply)
    }

    /// Closes the session, and waits until that has been done.
    pub(in crate::api::http) async fn end(mut self) {
        // Without a reply, the session expires.
        let _ = self.call(Request::Close).await;
    }

    /// Closes the session without making the HTTP client wait for that.
    pub(in crate::api::http) fn leave(self) {
        spawn_local(self.end());
    }
}

impl Drop for Visit {
    fn drop(&mut self) {
        self.node.gone(self.conn);
    }
}
