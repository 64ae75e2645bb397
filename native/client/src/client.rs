//! The handle of a session: it connects, sends requests and waits for their replies.

use core::time::Duration;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use otterkeeper_protocol::base::id::{Index, SessionId};
use otterkeeper_protocol::client::{ClientConfig, Event, Outcome};
use otterkeeper_protocol::request::{
    Acl, CreateMode, Error, Op, Read, ReadKind, Reply, Request, Response, Stat, WatchMode,
};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use crate::dial::ANSWERED;
use crate::error::{CLOSED, ClientError, UNEXPECTED, culprit, why};
use crate::events::Events;
use crate::options::ConnectOptions;
use crate::task::{Asker, Attachment, Order, Setback, Task, Trial};

/// Time that closing a session has, before it is left to expire.
const CLOSE_LIMIT: Duration = Duration::from_secs(3);

/// A server with default settings closes the connection on a longer request, without a reply.
const LONG_DATA_BYTES: usize = 4 << 20;

fn why_silent(request: &Request) -> &'static str {
    let ops = match request {
        Request::Write(op) => core::slice::from_ref(op),
        Request::Multi(ops) => ops,
        _ => &[],
    };
    match ops.iter().map(Op::data_len).sum() {
        ..LONG_DATA_BYTES => "the servers are silent",
        _ => "the request may be far longer than the servers' --request-bytes, or they are silent",
    }
}

/// A handle to one session. Clones share the session; it stays open until [`Client::close`], or until all handles
/// are dropped and it expires.
#[derive(Clone, Debug)]
pub struct Client {
    /// Orders for the task. The channel has no limit of its own: each order belongs to a future or a guard of the
    /// program, and the task takes orders without waiting and refuses calls beyond `ClientConfig::calls`.
    orders: mpsc::UnboundedSender<Order>,
    attachment: Arc<Mutex<Attachment>>,
    servers: Arc<[String]>,
    /// Time that a request has for its reply, over all connections on which it is sent.
    request_timeout: Duration,
}

impl Client {
    /// Opens a session.
    ///
    /// # Errors
    /// At once if each server is unreachable or refuses the client, for example because it needs TLS, is at its limit of
    /// connections, has a full disk or belongs to a mirror. Otherwise if none has a leader in time
    /// ([`ConnectOptions::connect_timeout`]).
    pub async fn connect(options: ConnectOptions) -> Result<Self, ClientError> {
        if options.servers.is_empty() {
            return Err(ClientError::Unreachable(Vec::new()));
        }
        let servers: Arc<[String]> = options.servers.into();
        let (orders, inbox) = mpsc::unbounded_channel();
        let client = Self {
            orders,
            attachment: Arc::default(),
            servers: Arc::clone(&servers),
            request_timeout: options.request_timeout,
        };
        // At most one result for each attempt to connect, and only until the session is open.
        let (trials, tried) = mpsc::unbounded_channel();
        let config = ClientConfig {
            shuffle: options.shuffle,
            timeout_ms: options.timeout_ms,
            read_only: options.read_only,
            ..ClientConfig::new(u32::try_from(servers.len()).unwrap_or(u32::MAX))
        };
        let attachment = Arc::clone(&client.attachment);
        let place = (Arc::clone(&servers), options.tls);
        let task = Task::new(config, place, inbox, attachment, trials);
        tokio::spawn(task.run());
        first_session(&servers, tried, options.connect_timeout).await?;
        Ok(client)
    }

    /// The server to which the session is or was last attached, as `HOST:PORT`.
    #[must_use]
    pub fn server(&self) -> String {
        self.attachment().server
    }

    /// The session's id; 0 between the end of a session and the start of the next.
    #[must_use]
    pub fn session(&self) -> SessionId {
        self.attachment().session
    }

    /// The cause that the server gave when it last refused a request of this session with this error, as a sentence for
    /// people. `QuotaExceeded`, for example, stands for a hard quota, a full disk, or too many watches or ephemeral znodes.
    ///
    /// `None` if the error has only one cause, or the server is older than 0.1.2.
    #[must_use]
    pub fn cause(&self, error: Error) -> Option<String> {
        let (refused, cause) = self.attachment().refusal?;
        (refused == error).then_some(cause)
    }

    /// The cause that a server gave when the latest connection ended or was refused, as a sentence for people.
    #[must_use]
    pub fn disconnect_cause(&self) -> Option<String> {
        self.attachment().disconnect
    }

    fn attachment(&self) -> Attachment {
        // No code panics while it holds the lock.
        self.attachment
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// The events of the session and of its watches, from this moment on.
    #[must_use]
    pub fn events(&self) -> Events {
        let (sender, events) = mpsc::unbounded_channel();
        self.listen(sender);
        Events::new(events, Arc::clone(&self.servers))
    }

    /// Sends all events of the session to this channel. The channel closes when the client is closed.
    pub(crate) fn listen(&self, listener: mpsc::UnboundedSender<Event>) {
        let _ = self.orders.send(Order::Listen(listener));
    }

    pub(crate) fn orders(&self) -> mpsc::UnboundedSender<Order> {
        self.orders.clone()
    }

    /// Sends a request and waits for the reply, which may hold an error of the server. When the connection breaks,
    /// the request is repeated on the next one, and the servers execute a repeated write once.
    ///
    /// If the future is dropped, a write may still be made. No other request is disturbed.
    ///
    /// # Errors
    /// If there is no reply in time ([`ConnectOptions::request_timeout`]).
    pub async fn call(&self, request: Request) -> Result<Reply, ClientError> {
        let limit = Instant::now() + self.request_timeout;
        let reads = matches!(
            request,
            Request::Read(_) | Request::Latest(_) | Request::Sync { .. } | Request::Ping
        );
        loop {
            let (sender, outcome) = oneshot::channel();
            let order = Order::Call(request.clone(), Asker::Call(sender));
            self.orders.send(order).map_err(|_| CLOSED)?;
            match timeout_at(limit, outcome).await {
                Err(_) => return Err(ClientError::Unanswered(why_silent(&request))),
                Ok(Err(_)) => return Err(CLOSED),
                Ok(Ok(Outcome::Answered(reply))) => return Ok(reply),
                Ok(Ok(Outcome::Unsent)) => return Err(ClientError::Expired),
                Ok(Ok(Outcome::Unknown)) if reads => {}
                Ok(Ok(Outcome::Unknown)) => {
                    return Err(ClientError::Unanswered("the session has ended"));
                }
            }
        }
    }

    pub(crate) async fn ask(&self, path: &str, request: Request) -> Result<Response, ClientError> {
        let reply = self.call(request).await?;
        reply
            .result
            .map_err(|error| ClientError::Refused(error, path.into()))
    }

    pub(crate) async fn change(&self, op: Op) -> Result<Response, ClientError> {
        let reply = self.call(Request::Write(op.clone())).await?;
        let refused = |error| ClientError::Refused(error, culprit(error, &op).into());
        reply.result.map_err(refused)
    }

    /// Creates a znode that every client may read and change. Returns its path, which ends with a number if the
    /// mode is sequential.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn create(
        &self,
        path: &str,
        data: impl Into<Bytes>,
        mode: CreateMode,
    ) -> Result<String, ClientError> {
        self.create_with_acl(path, data, mode, vec![Acl::open()])
            .await
    }

    /// Reads a znode's data and Stat.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn get(&self, path: &str) -> Result<(Bytes, Stat), ClientError> {
        self.read_data(path, false).await
    }

    /// Reads a znode's data and Stat, and registers a one-shot watch. It fires when the data changes or the znode
    /// is deleted.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply. There is no watch then.
    pub async fn get_and_watch(&self, path: &str) -> Result<(Bytes, Stat), ClientError> {
        self.read_data(path, true).await
    }

    /// Reads a znode's data and Stat linearizably: at least what was written before this call, by any client. A plain
    /// [`Client::get`] may be answered from an older state.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn get_latest(&self, path: &str) -> Result<(Bytes, Stat), ClientError> {
        let read = Read {
            kind: ReadKind::Data,
            path: path.into(),
            watch: false,
        };
        data_of(self.ask(path, Request::Latest(read)).await?)
    }

    /// Waits until the server of this session has everything that was written before, so that all later reads show at
    /// least that.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn sync(&self) -> Result<(), ClientError> {
        let path = "/".to_owned();
        self.ask("/", Request::Sync { path }).await.map(|_| ())
    }

    pub(crate) async fn read_data(
        &self,
        path: &str,
        watch: bool,
    ) -> Result<(Bytes, Stat), ClientError> {
        data_of(self.read(ReadKind::Data, path, watch).await?)
    }

    /// Reads a znode's Stat; `None` if the znode does not exist.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn exists(&self, path: &str) -> Result<Option<Stat>, ClientError> {
        self.read_stat(path, false).await
    }

    /// Reads a znode's Stat, and registers a one-shot watch. It fires when the znode is created, changed or deleted.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn exists_and_watch(&self, path: &str) -> Result<Option<Stat>, ClientError> {
        self.read_stat(path, true).await
    }

    pub(crate) async fn read_stat(
        &self,
        path: &str,
        watch: bool,
    ) -> Result<Option<Stat>, ClientError> {
        match self.read(ReadKind::Exists, path, watch).await {
            Ok(Response::Stat(stat)) => Ok(Some(stat)),
            Err(ClientError::Refused(Error::NoNode, _)) => Ok(None),
            Ok(_) => Err(UNEXPECTED),
            Err(error) => Err(error),
        }
    }

    /// Reads the names of a znode's children, in no order.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn get_children(&self, path: &str) -> Result<Vec<String>, ClientError> {
        self.read_children(path, false).await
    }

    /// Reads the names of a znode's children, and registers a one-shot watch. It fires when a child is created or
    /// deleted, or the znode itself is deleted.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply. There is no watch then.
    pub async fn get_children_and_watch(&self, path: &str) -> Result<Vec<String>, ClientError> {
        self.read_children(path, true).await
    }

    pub(crate) async fn read_children(
        &self,
        path: &str,
        watch: bool,
    ) -> Result<Vec<String>, ClientError> {
        match self.read(ReadKind::Children, path, watch).await? {
            Response::Children { names, .. } => Ok(names),
            _ => Err(UNEXPECTED),
        }
    }

    pub(crate) async fn read(
        &self,
        kind: ReadKind,
        path: &str,
        watch: bool,
    ) -> Result<Response, ClientError> {
        let read = Read {
            kind,
            path: path.into(),
            watch,
        };
        self.ask(path, Request::Read(read)).await
    }

    /// Registers a persistent watch. The client registers it again on each new connection, and the server then
    /// sends the events that the watch has missed, or [`SessionEvent::WatchOverflow`].
    ///
    /// With `since`, the server first sends the events after that zxid. Returns false if the server's history does
    /// not reach back that far.
    ///
    /// [`SessionEvent::WatchOverflow`]: crate::SessionEvent::WatchOverflow
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn add_watch(
        &self,
        path: &str,
        mode: WatchMode,
        since: Option<Index>,
    ) -> Result<bool, ClientError> {
        let request = Request::AddWatch {
            path: path.into(),
            mode,
            since,
        };
        match self.ask(path, request).await? {
            Response::Watching { complete } => Ok(complete),
            _ => Err(UNEXPECTED),
        }
    }

    /// Replaces a znode's data if the znode has this version. `None` matches every version.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn set(
        &self,
        path: &str,
        data: impl Into<Bytes>,
        version: Option<i32>,
    ) -> Result<Stat, ClientError> {
        let set = Op::SetData {
            path: path.into(),
            data: Some(data.into()),
            version: version.unwrap_or(-1),
        };
        match self.change(set).await? {
            Response::Stat(stat) => Ok(stat),
            _ => Err(UNEXPECTED),
        }
    }

    /// Deletes a znode if it has this version. `None` matches every version.
    ///
    /// # Errors
    /// If the server replies with an error, or there is no reply.
    pub async fn delete(&self, path: &str, version: Option<i32>) -> Result<(), ClientError> {
        let delete = Op::Delete {
            path: path.into(),
            version: version.unwrap_or(-1),
        };
        self.change(delete).await.map(|_| ())
    }

    /// Closes the session, which deletes its ephemeral znodes, and ends all clones of this handle. If no server
    /// replies within three seconds, the session is left to expire.
    pub async fn close(self) {
        let _ = timeout(CLOSE_LIMIT, self.call(Request::Close)).await;
        let _ = self.orders.send(Order::Stop);
    }
}

fn data_of(response: Response) -> Result<(Bytes, Stat), ClientError> {
    match response {
        Response::Data { data, stat } => Ok((data.unwrap_or_default(), stat)),
        _ => Err(UNEXPECTED),
    }
}

/// Waits until the task has opened a session. Gives up when each server has proved unreachable, or when the
/// reachable ones have had time for an election.
async fn first_session(
    servers: &[String],
    mut tried: mpsc::UnboundedReceiver<Trial>,
    limit: Duration,
) -> Result<(), ClientError> {
    let limit = Instant::now() + limit;
    // The latest setback at each server, in the order of the first attempts.
    let mut setbacks: Vec<(String, Setback)> = Vec::new();
    while let Ok(trial) = timeout_at(limit, tried.recv()).await {
        let Err((server, setback)) = trial.ok_or(CLOSED)? else {
            return Ok(());
        };
        match setbacks.iter_mut().find(|(known, _)| *known == server) {
            Some((_, known)) => *known = setback,
            None => setbacks.push((server, setback)),
        }
        let is_unreachable = |server: &String| {
            let mut all = setbacks.iter();
            all.any(|(known, it)| known == server && matches!(it, Setback::Unreachable(_)))
        };
        if servers.iter().all(is_unreachable) {
            break;
        }
    }
    let (mut unreachable, mut leaderless) = (Vec::new(), Vec::new());
    for (server, setback) in setbacks {
        match setback {
            Setback::Unreachable(why) => unreachable.push((server, why)),
            Setback::Lagging(reason) => {
                unreachable.push((server, format!("{ANSWERED}{}", why(Some(reason)))));
            }
            Setback::Leaderless => leaderless.push(server),
        }
    }
    Err(match (leaderless.is_empty(), unreachable.is_empty()) {
        (true, false) => ClientError::Unreachable(unreachable),
        (true, true) => ClientError::Leaderless(servers.to_vec()),
        (false, _) => ClientError::Leaderless(leaderless),
    })
}
