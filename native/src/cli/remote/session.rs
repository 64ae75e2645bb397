//! The session of a command: its requests and its events.

mod output;

use core::time::Duration;
use std::process::Command;

use otterkeeper_client::{Client, ClientError, Events, SessionEvent, culprit, why};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::base::words::quoted;
pub(crate) use otterkeeper_node::request::first_failure;
use otterkeeper_node::request::{
    Acl, Condition, CreateMode, Error, Op, Read, ReadKind, Reply, Request, Response,
};
use otterkeeper_server::os::quoting::shell_word;
use tokio::time::sleep;

pub(crate) use self::output::name;
use super::advice::explain;
use super::protection::Access;
use super::{Auth, Remote, SHELL_LOGINS};
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::terminal::for_stderr;

/// How often, and after what pause, a long-running command repeats a throttled request.
const THROTTLED_RETRIES: usize = 60;
const THROTTLED_PAUSE: Duration = Duration::from_millis(250);

/// The option that gives up linearizable reads.
#[derive(clap::Args, Clone, Copy, Default)]
pub(crate) struct Freshness {
    /// Read the server's own copy, which may miss the latest writes. This is faster in the shell.
    #[arg(long)]
    pub(crate) local: bool,
}

/// An open session and the format of its output.
pub(crate) struct Session<'a> {
    pub(crate) client: Client,
    events: Events,
    /// Whether the loss of the connection has been reported.
    is_lost: bool,
    remote: &'a Remote,
    /// Number of replies printed as JSON so far.
    number: u64,
    /// Whether the session belongs to a shell, so that further commands follow.
    is_shell: bool,
    /// Whether the client was closed, so that no more events come.
    events_closed: bool,
    /// Whether the shell has closed it, and opened no other since.
    is_closed: bool,
    /// The logins that the shell has added.
    added: Vec<Auth>,
}

impl<'a> Session<'a> {
    pub(super) fn new(client: Client, remote: &'a Remote) -> Self {
        Self {
            events: client.events(),
            is_lost: false,
            client,
            remote,
            number: 0,
            is_shell: false,
            events_closed: false,
            is_closed: false,
            added: Vec::new(),
        }
    }

    /// Marks the session as a shell's. Commands then return without waiting for watches.
    pub(crate) const fn mark_as_shell(&mut self) {
        self.is_shell = true;
    }

    /// Whether the session belongs to a shell.
    pub(crate) const fn is_shell(&self) -> bool {
        self.is_shell
    }

    /// Notes credentials that the shell has added to this session.
    pub(crate) fn add_login(&mut self, login: Auth) {
        self.added.push(login);
    }

    fn logins(&self) -> impl Iterator<Item = &Auth> {
        self.remote.auth.iter().chain(&self.added)
    }

    /// The users of this session, each as `USER:PASSWORD`.
    pub(crate) fn digests(&self) -> impl Iterator<Item = &str> {
        let digests = self.logins().filter(|auth| auth.scheme == "digest");
        digests.map(|auth| &*auth.proof)
    }

    /// Gives another process of this program the session's server, TLS options and logins.
    pub(crate) fn pass_to(&self, command: &mut Command) {
        let mut access = self.access().clone();
        if let Some(token) = self.added.iter().rfind(|auth| auth.scheme == "token") {
            access.admin_token = Some(token.proof.clone());
        }
        // A user's own command, which follows `--`, would inherit the token.
        if command.get_args().any(|word| word == "--") {
            access.admin_token = None;
        }
        access.pass_to(command);
        let logins = serde_json::json!(Vec::from_iter(self.logins()));
        command
            .env("OTTERKEEPER_SERVER", self.client.server())
            .env_remove("OTTERKEEPER_AUTH")
            .env(SHELL_LOGINS, logins.to_string());
    }

    /// How this session's servers are reached.
    pub(crate) const fn access(&self) -> &Access {
        &self.remote.servers.access
    }

    /// Stops waiting for events until the next `reconnect`.
    pub(crate) const fn stop_events(&mut self) {
        self.events_closed = true;
    }

    /// Prints an error, and returns its exit code.
    pub(crate) fn report(&self, failure: Failure) -> u8 {
        self.remote.report(&self.with_cause(failure))
    }

    /// The text of the server's error about the znode at `path`, with its cause or with advice.
    pub(crate) fn explain(&self, error: Error, path: &str) -> String {
        match self.client.cause(error) {
            Some(cause) => format!("{path}: {cause}"),
            None => explain(error, path, &self.word(path)),
        }
    }

    /// A name as one word of a suggested command, for the shell that the user is typing in.
    pub(crate) fn word(&self, name: &str) -> String {
        if self.is_shell {
            quoted(name)
        } else {
            shell_word(name)
        }
    }

    /// Prints a refusal while the client still knows its cause. Other failures are passed on.
    pub(super) fn with_cause(&self, failure: Failure) -> Failure {
        match failure {
            Failure::Refused { error, path } => self.refuse(error, &self.explain(error, &path)),
            failure => failure,
        }
    }

    /// Closes the session. A shell can open another one by `reconnect`.
    pub(crate) async fn close(&mut self) {
        self.is_closed = true;
        self.client.clone().close().await;
    }

    /// Fails unless the session is open.
    pub(crate) fn require_open(&self) -> Result<(), Failure> {
        if self.is_closed {
            let what = "the session is closed; run `connect` to open a new one";
            return Err(Failure::Usage(what.into()));
        }
        Ok(())
    }

    /// Opens another session, on the given servers or on those of the command line. The present one
    /// is closed even if that fails, because the next commands are meant for the other servers.
    pub(crate) async fn reconnect(&mut self, servers: &[String]) -> Result<(), Failure> {
        let servers = match servers {
            [] => &self.remote.servers.server,
            servers => servers,
        };
        self.close().await;
        let client = self.remote.connect(servers).await?;
        self.events = client.events();
        self.client = client;
        (self.is_lost, self.events_closed, self.is_closed) = (false, false, false);
        self.added.clear();
        errln!("connected to {}", self.client.server());
        Ok(())
    }

    /// Conditions are the commands' own, so they need not fail below feature level 7.
    async fn send(&self, request: Request) -> Result<Reply, ClientError> {
        if request.needs_level_7() {
            self.client.call_approximating(request).await
        } else {
            self.client.call(request).await
        }
    }

    /// Sends a request and returns the reply without printing.
    pub(crate) async fn call(&self, path: &str, request: Request) -> Result<Response, Failure> {
        let reply = self.send(request).await?;
        reply.result.map_err(|error| Failure::Refused {
            error,
            path: path.to_owned(),
        })
    }

    /// Sends a request that changes no znode, and repeats it for a while if it is throttled.
    pub(crate) async fn call_with_retries(&self, request: Request) -> Result<Reply, Failure> {
        for _ in 0..THROTTLED_RETRIES {
            let reply = self.client.call(request.clone()).await?;
            if reply.result != Err(Error::ThrottledOp) {
                return Ok(reply);
            }
            sleep(THROTTLED_PAUSE).await;
        }
        Ok(self.client.call(request).await?)
    }

    /// Reads a znode without printing.
    pub(crate) async fn look_up(&self, kind: ReadKind, path: &str) -> Result<Response, Failure> {
        self.call(path, self.fresh(Read::new(kind, path))).await
    }

    /// Whether a read must ask the leader to reflect every earlier write. Outside a shell it need
    /// not, because the session has just been opened through the log.
    pub(crate) fn needs_latest(&self) -> bool {
        self.is_shell && !self.reads_old()
    }

    /// The request for a read that reflects every earlier write, unless it sets a watch.
    pub(crate) fn fresh(&self, read: Read) -> Request {
        if self.needs_latest() && !read.watch {
            Request::Latest(read)
        } else {
            Request::Read(read)
        }
    }

    /// Whether the server has no leader, or is a mirror.
    pub(crate) fn reads_old(&self) -> bool {
        self.remote.reads_old.get()
    }

    /// Reads a znode without printing: linearizably, or from the local state of a server without a
    /// leader. Also returns the reply's zxid.
    pub(crate) async fn latest(
        &self,
        kind: ReadKind,
        path: &str,
    ) -> Result<(Response, Index), Failure> {
        let read = Read::new(kind, path);
        let request = if self.remote.reads_old.get() {
            Request::Read(read)
        } else {
            Request::Latest(read)
        };
        let Reply { zxid, result } = self.client.call(request).await?;
        let refused = |error| Failure::Refused {
            error,
            path: path.to_owned(),
        };
        Ok((result.map_err(refused)?, zxid))
    }

    /// Creates a persistent znode without data, unless it exists. Prints nothing.
    pub(crate) async fn create_if_missing(&self, path: &str, acl: Vec<Acl>) -> Result<(), Failure> {
        let create = Op::Create {
            path: path.to_owned(),
            data: None,
            acl,
            mode: CreateMode::Persistent,
            stat: false,
        };
        match self.call(path, Request::Write(create)).await {
            Err(failure) if !failure.is(Error::NodeExists) => Err(failure),
            _ => Ok(()),
        }
    }

    /// Sends a multi without printing, and fails if one of its operations does.
    pub(crate) async fn multi(&self, path: &str, request: Request) -> Result<(), Failure> {
        all_made(path, self.call(path, request).await?)
    }

    /// As `multi`, but prints the reply if the output is JSON.
    pub(crate) async fn change_all(&mut self, path: &str, request: Request) -> Result<(), Failure> {
        all_made(path, self.request(path, request).await?)
    }

    /// Waits for the watch that a request has registered. A shell continues without waiting.
    pub(crate) async fn await_watch(&mut self, watch: bool) -> Result<(), Failure> {
        if watch && !self.is_shell {
            self.await_event().await
        } else {
            Ok(())
        }
    }

    /// Waits for a watch event and prints it.
    async fn await_event(&mut self) -> Result<(), Failure> {
        loop {
            match self.next().await? {
                SessionEvent::Watch(event) => return self.print_event(&event),
                SessionEvent::Expired { .. } => return Err(ClientError::SessionExpired.into()),
                event => self.report_connection(&event),
            }
        }
    }

    /// Sends a request, and prints the reply if the output is JSON.
    pub(crate) async fn request(
        &mut self,
        path: &str,
        request: Request,
    ) -> Result<Response, Failure> {
        let reply = self.send(request).await?;
        self.answered(path, &reply)
    }

    /// As `request`, when the reply is there already.
    pub(crate) fn answered(&mut self, path: &str, reply: &Reply) -> Result<Response, Failure> {
        self.print_reply(reply)?;
        let result = reply.result.clone();
        result.map_err(|error| self.refusal(error, path))
    }

    /// A server's error, which is printed already if the output is JSON.
    fn refusal(&self, error: Error, path: &str) -> Failure {
        if self.remote.is_json() {
            Failure::Answered { error }
        } else {
            Failure::Refused {
                error,
                path: path.to_owned(),
            }
        }
    }

    /// Sends a write, and prints the reply if the output is JSON. An error names the path that
    /// caused it, which may be the parent's.
    pub(crate) async fn change(&mut self, op: Op) -> Result<Response, Failure> {
        let reply = self.client.call(Request::Write(op.clone())).await?;
        self.changed(&op, &reply)
    }

    /// As `change`, if the znode meets the condition.
    pub(crate) async fn change_if(
        &mut self,
        op: Op,
        condition: Condition,
    ) -> Result<Response, Failure> {
        let Reply { zxid, result } = self.send(op.clone().only_if(condition)).await?;
        let result = result.and_then(Response::into_last);
        self.changed(&op, &Reply { zxid, result })
    }

    /// As `change`, when the reply is there already.
    pub(crate) fn changed(&mut self, op: &Op, reply: &Reply) -> Result<Response, Failure> {
        self.print_reply(reply)?;
        let result = reply.result.clone();
        result.map_err(|error| self.refusal(error, culprit(error, op)))
    }

    /// Reads a znode, and prints the reply if the output is JSON.
    pub(crate) async fn read(
        &mut self,
        kind: ReadKind,
        path: &str,
        watch: bool,
    ) -> Result<Response, Failure> {
        self.read_as(kind, path, watch, Freshness::default()).await
    }

    /// As `read`, with the user's choice of freshness.
    pub(crate) async fn read_as(
        &mut self,
        kind: ReadKind,
        path: &str,
        watch: bool,
        freshness: Freshness,
    ) -> Result<Response, Failure> {
        let read = Read {
            watch,
            ..Read::new(kind, path)
        };
        let request = if freshness.local {
            Request::Read(read)
        } else {
            self.fresh(read)
        };
        self.request(path, request).await
    }

    /// Waits for the next event of the session or of a watch.
    pub(crate) async fn next(&mut self) -> Result<SessionEvent, Failure> {
        if self.events_closed {
            return core::future::pending().await;
        }

        self.events
            .next_event()
            .await
            .ok_or_else(|| self.client.closed().into())
    }

    /// Waits until the session expires, and reports changes of the connection.
    pub(crate) async fn expired(&mut self) -> Result<(), Failure> {
        loop {
            match self.next().await? {
                SessionEvent::Expired { .. } => return Ok(()),
                event => self.report_connection(&event),
            }
        }
    }

    /// Reports changes of the connection on standard error.
    pub(crate) fn report_connection(&mut self, event: &SessionEvent) {
        match event {
            SessionEvent::Disconnected { reason }
                if !core::mem::replace(&mut self.is_lost, true) =>
            {
                let cause = self.client.disconnect_cause();
                let why = for_stderr(cause.as_deref().unwrap_or(why(*reason)));
                errln!("the connection was lost: {why}; reconnecting");
            }
            SessionEvent::Connected { .. } if core::mem::take(&mut self.is_lost) => {
                errln!("connected to {}", self.client.server());
            }
            _ => {}
        }
    }
}

/// Fails if one of the operations of a multi did.
fn all_made(path: &str, response: Response) -> Result<(), Failure> {
    let Response::Multi(results) = response else {
        return Ok(());
    };
    match first_failure(&results) {
        None => Ok(()),
        Some((_, error)) => Err(Failure::Refused {
            error,
            path: path.to_owned(),
        }),
    }
}
