//! The handle of a session: it connects, sends requests and waits for their replies.

use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use otterkeeper_protocol::base::id::{Index as Zxid, SessionId};
use otterkeeper_protocol::client::{ClientConfig, Outcome};
use otterkeeper_protocol::request::{
    Acl, CreateMode, Error, Op, Read, ReadKind, Reply, Request, Response, Stat, WatchMode,
};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use crate::dial::NoConnection;
use crate::error::{Attempt, CLOSED, ClientError, UNEXPECTED, culprit, why};
use crate::events::Events;
use crate::options::{ConnectOptions, Login};
use crate::task::{Asker, Attachment, Order, Setback, Task, Trial, next_id};

/// How long to wait for a session to close before leaving it to expire.
const CLOSE_LIMIT: Duration = Duration::from_secs(3);

const NO_REPLY: &str = "the servers are not responding";
const OVERTAKEN: &str = "its reply was lost, and a second read could see a later write";

/// A handle to a session.
///
/// Reads without a watch are linearizable: they reflect every write that any client completed
/// before the call. [`Client::local`] trades that for speed.
///
/// Clones share the session. It stays open until you call [`Client::close`]; if all handles are
/// dropped instead, it expires after the session timeout. So close it before `main` returns: a
/// guard that is dropped at that point has no time to send its release.
#[derive(Clone, Debug)]
pub struct Client {
    /// Commands for the task. The channel is unbounded, because each command belongs to one of the
    /// program's futures or guards, and the task receives them without blocking.
    orders: mpsc::UnboundedSender<Order>,
    attachment: Arc<Mutex<Attachment>>,
    default_acl: Arc<[Acl]>,
    servers: Arc<[String]>,
    /// The timeout of a request, across all connections on which it is sent.
    request_timeout: Duration,
    /// Whether plain reads are answered from the server's own copy.
    is_local: bool,
    /// Where the session's background tasks run.
    pub(crate) runtime: Handle,
}

impl Client {
    /// Connects to the cluster and opens a session.
    ///
    /// # Errors
    /// Fails immediately if every server is unreachable or rejects the client, for example because
    /// it requires TLS, has reached its connection limit, has a full disk or is part of a mirror.
    /// Otherwise fails if no server has a leader within [`ConnectOptions::connect_timeout`].
    pub async fn connect(options: ConnectOptions) -> Result<Self, ClientError> {
        if options.servers.is_empty() {
            return Err(ClientError::Unreachable(Vec::new()));
        }
        let urls = options
            .servers
            .iter()
            .filter(|server| server.contains("://"));
        let malformed = Vec::from_iter(urls.map(|url| Attempt {
            server: url.clone(),
            cause: NoConnection::failed("expected HOST:PORT, not a URL").into_cause(),
        }));
        if !malformed.is_empty() {
            return Err(ClientError::Unreachable(malformed));
        }
        let servers: Arc<[String]> = options.servers.into();
        let (orders, inbox) = mpsc::unbounded_channel();
        let client = Self {
            orders,
            attachment: Arc::default(),
            default_acl: options.default_acl.into(),
            servers: Arc::clone(&servers),
            request_timeout: options.request_timeout,
            is_local: false,
            runtime: Handle::current(),
        };
        // At most one result for each attempt to connect, and only until the session is open.
        let (trials, tried) = mpsc::unbounded_channel();
        let config = ClientConfig {
            shuffle: options.shuffle,
            timeout_ms: options.timeout_ms,
            read_only: options.read_only,
            detect_data_loss: true,
            ..ClientConfig::new(u32::try_from(servers.len()).unwrap_or(u32::MAX))
        };
        let attachment = Arc::clone(&client.attachment);
        let place = (Arc::clone(&servers), options.tls);
        let task = Task::new(config, place, inbox, attachment, trials);
        tokio::spawn(task.run());
        first_session(&servers, tried, options.connect_timeout).await?;
        if let Some(Login { user, password }) = &options.login {
            client.authenticate(user, password).await?;
        }
        Ok(client)
    }

    /// Returns a handle to the same session whose reads are answered from the server's own copy, as
    /// in `client.local().get("/app")`. That saves a round trip to a majority, but may miss other
    /// clients' latest writes. Read-only sessions, and reads that set a watch, are always local.
    #[must_use]
    pub fn local(&self) -> Self {
        Self {
            is_local: true,
            ..self.clone()
        }
    }

    /// Returns the current or most recent server, as `HOST:PORT`.
    #[must_use]
    pub fn server(&self) -> String {
        self.attachment().server.clone()
    }

    /// Returns the session ID, or 0 if the session has ended and the next one is not open yet.
    #[must_use]
    pub fn session(&self) -> SessionId {
        self.attachment().session
    }

    /// Returns the server's human-readable explanation of this session's most recently rejected
    /// request, if it failed with `error`. For example, `QuotaExceeded` can mean a hard quota, a
    /// full disk, or too many watches or ephemeral znodes.
    ///
    /// Returns `None` if the error has only one possible cause.
    #[must_use]
    pub fn cause(&self, error: Error) -> Option<String> {
        let (refused, cause) = self.attachment().refusal.clone()?;
        (refused == error).then_some(cause)
    }

    /// Returns the server's human-readable explanation of why it closed or rejected the most recent
    /// connection.
    #[must_use]
    pub fn disconnect_cause(&self) -> Option<String> {
        self.attachment().disconnect.clone()
    }

    pub(crate) fn attachment(&self) -> MutexGuard<'_, Attachment> {
        // No code panics while it holds the lock.
        self.attachment
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// The error that says why the client is closed.
    #[doc(hidden)]
    #[must_use]
    pub fn closed(&self) -> ClientError {
        self.attachment()
            .failure
            .map_or(CLOSED, ClientError::Closed)
    }

    pub(crate) fn bad_arguments(&self, path: &str, cause: &str) -> ClientError {
        self.refused(Error::BadArguments, path, cause)
    }

    /// A refusal whose cause [`Client::cause`] then returns.
    pub(crate) fn refused(&self, error: Error, path: &str, cause: &str) -> ClientError {
        self.attachment().refusal = Some((error, cause.into()));
        ClientError::Refused(error, path.into())
    }

    pub(crate) fn default_acl(&self) -> Vec<Acl> {
        self.default_acl.to_vec()
    }

    /// Subscribes to session and watch events, starting now. The persistent watches of recipes and
    /// of [`Client::watch`] are left out.
    #[must_use]
    pub fn events(&self) -> Events {
        let (sender, events) = mpsc::unbounded_channel();
        // If the client is closed, so is the channel.
        let _ = self.orders.send(Order::Listen(sender));
        Events::new(events, Arc::clone(&self.servers))
    }

    pub(crate) const fn orders(&self) -> &mpsc::UnboundedSender<Order> {
        &self.orders
    }

    /// Sends a raw request and waits for the reply, which may contain a server error.
    ///
    /// Any number of calls may run at once: they are sent in order, as earlier ones are answered.
    /// If the connection is lost, the request is retried on the next one. The servers apply a
    /// retried write only once.
    ///
    /// If the future is dropped, a write may still be applied. Other requests are not affected.
    ///
    /// # Errors
    /// Fails if no reply arrives within [`ConnectOptions::request_timeout`], if the session ends
    /// first, or if the client is closed.
    pub async fn call(&self, request: Request) -> Result<Reply, ClientError> {
        self.call_as(Asker::Call, request).await
    }

    /// Like [`Self::call`]. Below feature level 7, a read just before the write checks its
    /// conditions.
    #[doc(hidden)]
    pub async fn call_approximating(&self, request: Request) -> Result<Reply, ClientError> {
        self.call_as(Asker::Tool, request).await
    }

    async fn call_as(
        &self,
        asker: fn(oneshot::Sender<Outcome>) -> Asker,
        mut request: Request,
    ) -> Result<Reply, ClientError> {
        let limit = Instant::now() + self.request_timeout;
        let reads = matches!(
            request,
            Request::Read(_) | Request::Latest(_) | Request::Sync { .. } | Request::Ping
        );
        loop {
            let (id, (sender, outcome)) = (next_id(), oneshot::channel());
            let repeat = reads.then(|| (request.clone(), self.attachment().writes));
            let order = Order::Call(id, request, asker(sender));
            self.orders.send(order).map_err(|_| self.closed())?;
            match timeout_at(limit, outcome).await {
                Err(_) if self.withdraw(id).await => return Err(ClientError::NotSent),
                Err(_) => return Err(ClientError::OutcomeUnknown(NO_REPLY)),
                Ok(Err(_)) => return Err(self.closed()),
                Ok(Ok(Outcome::Answered(reply))) => return Ok(reply),
                Ok(Ok(_)) if self.attachment().failure.is_some() => return Err(self.closed()),
                Ok(Ok(Outcome::Unsent)) if self.attachment().is_gone => return Err(CLOSED),
                Ok(Ok(Outcome::Unsent)) => return Err(ClientError::SessionExpired),
                Ok(Ok(Outcome::Unknown)) => match repeat {
                    Some((repeat, writes)) if writes == self.attachment().writes => {
                        request = repeat
                    }
                    Some(_) => return Err(ClientError::OutcomeUnknown(OVERTAKEN)),
                    None => return Err(ClientError::OutcomeUnknown("the session has ended")),
                },
            }
        }
    }

    /// Cancels a call. Returns whether it was still unsent.
    async fn withdraw(&self, id: u64) -> bool {
        let (sender, was_unsent) = oneshot::channel();
        // A closed client drops the sender.
        let _ = self.orders.send(Order::Withdraw(id, sender));
        was_unsent.await.unwrap_or(false)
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

    /// Creates a znode that inherits its parent's ACL, unless the client has a default ACL.
    ///
    /// Returns the znode's path, including the sequence number if `mode` is sequential.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn create(
        &self,
        path: &str,
        data: impl Into<Bytes>,
        mode: CreateMode,
    ) -> Result<String, ClientError> {
        self.create_with_acl(path, data, mode, self.default_acl())
            .await
    }

    /// Returns a znode's data and [`Stat`].
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn get(&self, path: &str) -> Result<(Bytes, Stat), ClientError> {
        self.read_data(path, false).await
    }

    /// Returns a znode's data and [`Stat`], and sets a one-shot watch that fires when the data
    /// changes or the znode is deleted.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply. In that case, no watch is set.
    pub async fn get_and_watch(&self, path: &str) -> Result<(Bytes, Stat), ClientError> {
        self.read_data(path, true).await
    }

    /// Like [`Client::get`], but always linearizable: it fails in a read-only session, and ignores
    /// [`Client::local`].
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    #[doc(alias = "linearizable")]
    pub async fn get_latest(&self, path: &str) -> Result<(Bytes, Stat), ClientError> {
        let read = Read::new(ReadKind::Data, path);
        data_of(self.ask(path, Request::Latest(read)).await?)
    }

    /// Waits until this session's server has applied all earlier writes, so that subsequent reads
    /// reflect them.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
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

    /// Returns a znode's [`Stat`], or `None` if the znode does not exist.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn exists(&self, path: &str) -> Result<Option<Stat>, ClientError> {
        self.read_stat(path, false).await
    }

    /// Like [`Client::exists`], but also sets a one-shot watch that fires when the znode is
    /// created, changed or deleted.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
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

    /// Returns the names of a znode's children, in unspecified order.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    #[doc(alias = "children")]
    pub async fn get_children(&self, path: &str) -> Result<Vec<String>, ClientError> {
        self.read_children(path, false).await
    }

    /// Returns the names of a znode's children, and sets a one-shot watch that fires when a child
    /// is created or deleted, or when the znode itself is deleted.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply. In that case, no watch is set.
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
        if !watch && !self.is_local && !self.attachment().is_read_only {
            match self.ask(path, Request::Latest(read.clone())).await {
                // The session was opened while the call waited.
                Err(ClientError::Refused(Error::NotReadOnly, _)) => {}
                result => return result,
            }
        }
        self.ask(path, Request::Read(read)).await
    }

    /// Adds a persistent watch whose events arrive in [`Client::events`]. [`Client::watch`] gives
    /// a watch its own stream instead.
    ///
    /// The client restores the watch after each reconnect, also in a new session. The server then
    /// replays the events that it missed, or the client reports [`SessionEvent::WatchOverflow`].
    ///
    /// If `since` is set, the server first replays the events after that zxid. Returns `false` if
    /// the server's history does not go back that far.
    ///
    /// [`SessionEvent::WatchOverflow`]: crate::SessionEvent::WatchOverflow
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn add_watch(
        &self,
        path: &str,
        mode: WatchMode,
        since: Option<Zxid>,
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

    /// Replaces a znode's data if its version matches `version`. `None` matches any version.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn set(
        &self,
        path: &str,
        data: impl Into<Bytes>,
        version: Option<i32>,
    ) -> Result<Stat, ClientError> {
        let set = Op::set_data(path, Some(data.into()), version.unwrap_or(-1));
        match self.change(set).await? {
            Response::Stat(stat) => Ok(stat),
            _ => Err(UNEXPECTED),
        }
    }

    /// Deletes a znode if its version matches `version`. `None` matches any version.
    ///
    /// # Errors
    /// Fails if the server returns an error or does not reply.
    pub async fn delete(&self, path: &str, version: Option<i32>) -> Result<(), ClientError> {
        let delete = Op::delete(path, version.unwrap_or(-1));
        self.change(delete).await.map(|_| ())
    }

    /// Closes the session and deletes its ephemeral znodes. All clones of this handle are closed
    /// too. Its guards stop being held before the servers hear of it.
    ///
    /// If no server replies within three seconds, the session is left to expire.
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

/// Waits until the task has opened a session. Gives up when each server has proved unreachable, or
/// when the reachable ones have had time for an election.
async fn first_session(
    servers: &[String],
    mut tried: mpsc::UnboundedReceiver<Trial>,
    limit: Duration,
) -> Result<(), ClientError> {
    let limit = Instant::now() + limit;
    // The latest failure of each server, in the order of the first attempts.
    let mut setbacks: Vec<(String, Setback)> = Vec::new();
    while let Ok(trial) = timeout_at(limit, tried.recv()).await {
        let Err((server, setback)) = trial.ok_or(CLOSED)? else {
            return Ok(());
        };
        match setbacks.iter_mut().find(|(known, _)| *known == server) {
            // A timeout from a server that has just answered means that it is slow, not down.
            Some((_, Setback::Leaderless))
                if matches!(setback, Setback::Unreachable(NoConnection::Silent)) => {}
            Some((_, known)) => *known = setback,
            None => setbacks.push((server, setback)),
        }
        let is_unreachable = |server: &String| {
            let mut all = setbacks.iter();
            all.any(|(known, setback)| {
                known == server && matches!(setback, Setback::Unreachable(_))
            })
        };
        if servers.iter().all(is_unreachable) {
            break;
        }
    }
    let (mut failed, mut leaderless, mut is_answered) = (Vec::new(), Vec::new(), false);
    for (server, setback) in setbacks {
        let why = match setback {
            Setback::Unreachable(why) => why,
            Setback::Lagging(reason) => NoConnection::Answered(why(Some(reason)).into()),
            Setback::Leaderless => {
                leaderless.push(server);
                continue;
            }
        };
        is_answered |= matches!(why, NoConnection::Answered(_));
        let cause = why.into_cause();
        failed.push(Attempt { server, cause });
    }
    Err(match (leaderless.is_empty(), failed.is_empty()) {
        (true, false) if is_answered => ClientError::Rejected(failed),
        (true, false) => ClientError::Unreachable(failed),
        (true, true) => ClientError::Leaderless(servers.to_vec()),
        (false, _) => ClientError::Leaderless(leaderless),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_server_without_a_leader_is_not_unreachable_for_one_slow_attempt() {
        let error_after = async |last| {
            let ((trials, tried), server) = (mpsc::unbounded_channel(), "a:1".to_owned());
            for setback in [Setback::Leaderless, Setback::Unreachable(last)] {
                assert!(trials.send(Err((server.clone(), setback))).is_ok());
            }
            let limit = Duration::from_millis(10);
            first_session(&[server], tried, limit).await.unwrap_err()
        };
        let slow = error_after(NoConnection::Silent).await;
        assert!(matches!(slow, ClientError::Leaderless(_)), "{slow}");
        let gone = error_after(NoConnection::failed("refused")).await;
        assert!(matches!(gone, ClientError::Unreachable(_)), "{gone}");
    }
}
