//! What all commands that talk to a cluster share: addresses of the servers, output, error messages and exit
//! codes.

use core::cell::Cell;
use core::time::Duration;
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;
use std::time::UNIX_EPOCH;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use otterkeeper_core::base::id::Index;
use otterkeeper_core::request::{
    Error, EventKind, Op, Read, ReadKind, Reply, Request, Response, Stat, WatchEvent,
};
use otterkeeper_core::service::path;
use otterkeeper_core::wire::json;
use serde_json::{Value, json};

use super::access::Access;
use super::advice::{explain, explain_client, explain_for};
use super::data::StandardInput;
pub(crate) use super::failure::Failure;
use super::signals::end_by;
use super::terminal::{for_stderr, stdout};
use super::time_spans::or_milliseconds;
use crate::address::host_port;
use crate::client::{Client, ClientError, ConnectOptions, Events, SessionEvent, culprit, why};

/// Exit code if an operation failed or the connection was lost.
pub(crate) const FAILED: u8 = 1;
/// Exit code for invalid arguments.
pub(crate) const MISUSED: u8 = 2;
/// Exit code if no server can be reached, or if the cluster has no leader.
pub(crate) const UNREACHABLE: u8 = 3;

/// The option that names the servers.
#[derive(clap::Args)]
pub(crate) struct Servers {
    /// Servers to try in turn, by their HTTP addresses.
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        env = "OTTERKEEPER_SERVER",
        default_value = "127.0.0.1:8080",
        value_delimiter = ',',
        value_parser = server
    )]
    pub(crate) server: Vec<String>,
    #[command(flatten)]
    pub(crate) access: Access,
}

/// Options of all commands that talk to a cluster.
#[derive(clap::Args)]
pub(crate) struct Remote {
    #[command(flatten)]
    servers: Servers,
    /// Print replies as JSON, one a line, in the format of the WebSocket.
    #[arg(long)]
    json: bool,
    /// Print what a reply holds as JSON, without the envelope of the WebSocket. Data is there in base64, and as text too
    /// if it is UTF-8.
    #[arg(short = 'o', long, value_name = "FORMAT", value_parser = ["json"], conflicts_with = "json")]
    format: Option<String>,
    /// Time after which the session ends if the servers hear nothing from this command, as 10s or in milliseconds.
    /// The servers limit it to their own range.
    #[arg(
        long = "session-timeout",
        alias = "timeout",
        value_name = "TIME",
        default_value = "10s",
        value_parser = or_milliseconds
    )]
    timeout: Duration,
    /// Authenticate, for example as digest:USER:PASSWORD. Can be given several times.
    #[arg(
        long,
        env = "OTTERKEEPER_AUTH",
        hide_env_values = true,
        value_name = "SCHEME:PROOF",
        value_parser = auth
    )]
    auth: Vec<Auth>,
    /// Whether the command takes what a mirror, or a server without a leader, has.
    #[arg(skip)]
    pub(crate) may_read_old: bool,
    /// Whether the session is served by such a server.
    #[arg(skip)]
    reads_old: Cell<bool>,
}

/// Credentials of the client.
#[derive(Clone)]
struct Auth {
    scheme: String,
    proof: String,
}

impl Remote {
    /// Marks the command as one that only reads.
    pub(crate) const fn for_reading(mut self) -> Self {
        self.may_read_old = true;
        self
    }

    /// Opens a session, runs `work` with it and closes it. Prints an error as one line.
    pub(crate) fn run(
        self,
        work: impl AsyncFnOnce(&mut Session) -> Result<(), Failure>,
    ) -> anyhow::Result<ExitCode> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let outcome = runtime.block_on(async {
            let client = self.connect(&self.servers.server).await?;
            let mut session = Session {
                events: client.events(),
                is_lost: false,
                client,
                remote: &self,
                number: 0,
                is_shell: false,
                events_closed: false,
                added: Vec::new(),
            };
            let outcome = work(&mut session).await;
            let outcome = outcome.map_err(|failure| session.with_cause(failure));
            // Closing the session would need a new connection.
            if !matches!(outcome, Err(Failure::Client(_))) {
                session.client.close().await;
            }
            outcome
        });
        Ok(match outcome {
            Ok(()) => ExitCode::SUCCESS,
            Err(failure) => self.report(&failure),
        })
    }

    /// Whether the output is JSON, in whichever form.
    const fn is_json(&self) -> bool {
        self.json || self.format.is_some()
    }

    /// Opens a session and authenticates the client.
    async fn connect(&self, servers: &[String]) -> Result<Client, Failure> {
        let options = ConnectOptions::new(servers.iter());
        let mut options = options.session_timeout(self.timeout).shuffle(false);
        if let Some(tls) = self.servers.access.tls() {
            options = options.tls(tls);
        }
        let client = match Client::connect(options.clone()).await {
            Err(error)
                if self.may_read_old
                    && (matches!(error, ClientError::Leaderless(_)) || error.is_answered()) =>
            {
                let client = Client::connect(options.read_only(true)).await?;
                self.reads_old.set(true);
                let why = match &error {
                    ClientError::Leaderless(_) => "there is no leader",
                    _ if error.is_mirror() => "this cluster mirrors a ZooKeeper",
                    _ => "no server takes writes",
                };
                eprintln!("{why}: what {} has may be old", client.server());
                client
            }
            connected => connected?,
        };
        for Auth { scheme, proof } in &self.auth {
            let request = Request::Auth {
                scheme: scheme.clone(),
                proof: proof.clone().into(),
            };
            if let Err(error) = client.call(request).await?.result {
                if scheme != "digest" {
                    let why = format!(
                        "the servers accept no {scheme}:... of a client: write --auth digest:USER:PASSWORD"
                    );
                    self.print_refusal(error, &why);
                    return Err(Failure::Reported(FAILED));
                }
                let path = format!("--auth {scheme}");
                return Err(Failure::Refused { error, path });
            }
        }
        Ok(client)
    }

    fn report(&self, failure: &Failure) -> ExitCode {
        match failure {
            Failure::Answered { .. } => ExitCode::from(FAILED),
            Failure::Refused { error, path } => {
                self.print_refusal(*error, &explain(*error, path));
                ExitCode::from(FAILED)
            }
            Failure::Reported(code) => ExitCode::from(*code),
            Failure::Interrupted(signal) => end_by(*signal),
            Failure::Usage(why) => {
                print_error(why);
                ExitCode::from(MISUSED)
            }
            Failure::Client(error) => {
                let unreachable = matches!(
                    error,
                    ClientError::Unreachable(_) | ClientError::Leaderless(_)
                );
                if self.is_json() {
                    let name = if unreachable {
                        "UNREACHABLE"
                    } else {
                        "CONNECTION_LOST"
                    };
                    let line = json!({ "error": name, "message": explain_client(error) });
                    // If standard output is closed, the exit code still reports the error.
                    let _ = writeln!(stdout(), "{line}");
                } else {
                    print_error(&explain_client(error));
                }
                ExitCode::from(if unreachable { UNREACHABLE } else { FAILED })
            }
            // The reader of the output has stopped early, as in `ls -R / | head`.
            Failure::Output(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                ExitCode::SUCCESS
            }
            Failure::Output(error) => {
                print_error(&format!("cannot write to standard output: {error}"));
                ExitCode::from(FAILED)
            }
        }
    }

    /// Prints why the cluster refused a request, as a line or as JSON.
    fn print_refusal(&self, error: Error, why: &str) {
        if self.is_json() {
            let line = json!({ "error": error.name(), "message": why });
            // If standard output is closed, the exit code still reports the error.
            let _ = writeln!(stdout(), "{line}");
        } else {
            print_error(why);
        }
    }
}

/// Fails if one of the operations of a multi did.
fn all_made(path: &str, response: Response) -> Result<(), Failure> {
    let Response::Multi(results) = response else {
        return Ok(());
    };
    let is_reason = |error: &Error| !matches!(error, Error::Ok | Error::RuntimeInconsistency);
    match results.into_iter().filter_map(Result::err).find(is_reason) {
        None => Ok(()),
        Some(error) => Err(Failure::Refused {
            error,
            path: path.to_owned(),
        }),
    }
}

/// Whether to use colours on standard error.
pub(crate) fn colours() -> bool {
    io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|no| no.is_empty())
}

/// Prints an error on standard error, with a red prefix on a terminal.
pub(crate) fn print_error(text: &str) {
    let (red, plain) = if colours() {
        ("\x1b[31m", "\x1b[0m")
    } else {
        ("", "")
    };
    let text = for_stderr(text);
    // The exit code tells of the error too.
    let _ = writeln!(io::stderr(), "{red}otterkeeper:{plain} {text}");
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
    /// Users that were added after the start, each as `USER:PASSWORD`.
    added: Vec<String>,
}

impl Session<'_> {
    /// Marks the session as a shell's. Commands then return without waiting for watches.
    pub(crate) const fn mark_as_shell(&mut self) {
        self.is_shell = true;
    }

    /// Whether the session belongs to a shell.
    pub(crate) const fn is_shell(&self) -> bool {
        self.is_shell
    }

    /// Notes credentials that the shell has added to this session.
    pub(crate) fn add_digest(&mut self, proof: String) {
        self.added.push(proof);
    }

    /// The users of this session, each as `USER:PASSWORD`.
    pub(crate) fn digests(&self) -> impl Iterator<Item = &str> {
        let digests = self
            .remote
            .auth
            .iter()
            .filter(|auth| auth.scheme == "digest");
        digests
            .map(|auth| &*auth.proof)
            .chain(self.added.iter().map(String::as_str))
    }

    /// How this session's servers are reached.
    pub(crate) const fn access(&self) -> &Access {
        &self.remote.servers.access
    }

    /// What standard input holds while a command of this session runs.
    pub(crate) const fn standard_input(&self) -> StandardInput {
        match self.is_shell {
            true => StandardInput::Commands,
            false => StandardInput::Data,
        }
    }

    /// Stops waiting for events until the next `reconnect`.
    pub(crate) const fn stop_events(&mut self) {
        self.events_closed = true;
    }

    /// Prints an error, and ignores its exit code.
    pub(crate) fn report(&self, failure: &Failure) {
        match failure {
            Failure::Refused { error, path } => {
                self.remote
                    .print_refusal(*error, &self.explain(*error, path));
            }
            failure => drop(self.remote.report(failure)),
        }
    }

    /// The text of the server's error about the znode at `path`, with its cause or with advice.
    pub(crate) fn explain(&self, error: Error, path: &str) -> String {
        explain_for(&self.client, error, path)
    }

    /// Prints a refusal while the client still knows its cause. Other failures are passed on.
    fn with_cause(&self, failure: Failure) -> Failure {
        match failure {
            Failure::Refused { error, path } => self.refuse(error, &self.explain(error, &path)),
            failure => failure,
        }
    }

    /// Closes the session. A shell can open another one by `reconnect`.
    pub(crate) async fn close(&self) {
        self.client.clone().close().await;
    }

    /// Opens another session, on the given servers or on those of the command line.
    pub(crate) async fn reconnect(&mut self, servers: &[String]) -> Result<(), Failure> {
        let servers = match servers {
            [] => &self.remote.servers.server,
            servers => servers,
        };
        let client = self.remote.connect(servers).await?;
        self.close().await;
        self.events = client.events();
        self.client = client;
        (self.is_lost, self.events_closed) = (false, false);
        self.added.clear();
        eprintln!("connected to {}", self.client.server());
        Ok(())
    }

    /// Sends a request and returns the reply without printing.
    pub(crate) async fn call(&self, path: &str, request: Request) -> Result<Response, Failure> {
        let reply = self.client.call(request).await?;
        reply.result.map_err(|error| Failure::Refused {
            error,
            path: path.to_owned(),
        })
    }

    /// Reads a znode without printing.
    pub(crate) async fn look_up(&self, kind: ReadKind, path: &str) -> Result<Response, Failure> {
        let read = Read {
            kind,
            path: path.to_owned(),
            watch: false,
        };
        self.call(path, Request::Read(read)).await
    }

    /// Reads a znode linearizably without printing, or from a server without a leader as it is there. Returns the zxid
    /// of the reply too.
    pub(crate) async fn latest(
        &self,
        kind: ReadKind,
        path: &str,
    ) -> Result<(Response, Index), Failure> {
        let read = Read {
            kind,
            path: path.to_owned(),
            watch: false,
        };
        let request = match self.remote.reads_old.get() {
            true => Request::Read(read),
            false => Request::Latest(read),
        };
        let Reply { zxid, result } = self.client.call(request).await?;
        let refused = |error| Failure::Refused {
            error,
            path: path.to_owned(),
        };
        Ok((result.map_err(refused)?, zxid))
    }

    /// Sends a multi without printing, and fails if one of its operations does.
    pub(crate) async fn multi(&self, path: &str, request: Request) -> Result<(), Failure> {
        all_made(path, self.call(path, request).await?)
    }

    /// As `multi`, but prints the reply if the output is JSON.
    pub(crate) async fn change_all(&mut self, path: &str, request: Request) -> Result<(), Failure> {
        all_made(path, self.request(path, request).await?)
    }

    /// Paths of a znode and everything below it, parents before children, siblings in order. Znodes that are
    /// deleted meanwhile are skipped.
    pub(crate) async fn subtree(&mut self, root: &str) -> Result<Vec<String>, Failure> {
        let (found, closed) = self.visible(root).await?;
        match closed.into_iter().next() {
            None => Ok(found),
            Some(path) => Err(Failure::Refused {
                error: Error::NoAuth,
                path,
            }),
        }
    }

    /// As `subtree`, but also returns the paths whose children this client may not list.
    pub(crate) async fn visible(
        &mut self,
        root: &str,
    ) -> Result<(Vec<String>, Vec<String>), Failure> {
        let (mut found, mut closed) = (Vec::new(), Vec::new());
        let mut ahead = vec![root.to_owned()];
        while let Some(at) = ahead.pop() {
            let names = match self.look_up(ReadKind::Children, &at).await {
                Ok(Response::Children { names, .. }) => names,
                Ok(_) => Vec::new(),
                Err(Failure::Refused {
                    error: Error::NoNode,
                    ..
                }) if at != root => continue,
                Err(Failure::Refused {
                    error: Error::NoAuth,
                    ..
                }) if at != root => {
                    closed.push(at.clone());
                    Vec::new()
                }
                Err(failure) => return Err(failure),
            };
            let prefix = path::prefix(&at).into_owned();
            found.push(at);
            ahead.extend(names.iter().rev().map(|name| format!("{prefix}{name}")));
        }
        Ok((found, closed))
    }

    /// Prints why a request was refused, in place of the general message.
    pub(crate) fn refuse(&self, error: Error, why: &str) -> Failure {
        self.remote.print_refusal(error, why);
        Failure::Reported(FAILED)
    }

    /// As `refuse`, with the results of the reply if the output is JSON.
    pub(crate) fn refuse_with(&self, error: Error, why: &str, reply: &Reply) -> Failure {
        if !self.remote.is_json() {
            return self.refuse(error, why);
        }
        let reply = serde_json::from_str(&json::encode_reply(self.number + 1, reply));
        let mut line: Value = reply.unwrap_or_default();
        line["error"] = error.name().into();
        line["message"] = why.into();
        // If standard output is closed, the exit code still reports the error.
        let _ = writeln!(stdout(), "{line}");
        Failure::Reported(FAILED)
    }

    /// Waits for the watch that a request has registered. A shell goes on without waiting.
    pub(crate) async fn await_watch(&mut self, watch: bool) -> Result<(), Failure> {
        match watch && !self.is_shell {
            true => self.await_event().await,
            false => Ok(()),
        }
    }

    /// Sends a request, and prints the reply if the output is JSON.
    pub(crate) async fn request(
        &mut self,
        path: &str,
        request: Request,
    ) -> Result<Response, Failure> {
        let reply = self.client.call(request).await?;
        self.answered(path, &reply)
    }

    /// As `request`, when the reply is there already.
    pub(crate) fn answered(&mut self, path: &str, reply: &Reply) -> Result<Response, Failure> {
        self.print_reply(reply)?;
        let result = reply.result.clone();
        result.map_err(|error| self.refusal(error, path))
    }

    /// Prints a reply if the output is JSON.
    fn print_reply(&mut self, reply: &Reply) -> Result<(), Failure> {
        self.number += 1;
        if self.remote.is_json() {
            let line = match reply.result {
                Err(error) if let Some(cause) = self.client.cause(error) => {
                    json::encode_error(self.number, error, &cause)
                }
                _ => json::encode_reply(self.number, reply),
            };
            match self.remote.json {
                true => writeln!(stdout(), "{line}")?,
                false => writeln!(stdout(), "{}", without_envelope(&line))?,
            }
        }
        Ok(())
    }

    /// A server's error, which is printed already if the output is JSON.
    fn refusal(&self, error: Error, path: &str) -> Failure {
        match self.remote.is_json() {
            true => Failure::Answered { error },
            false => Failure::Refused {
                error,
                path: path.to_owned(),
            },
        }
    }

    /// Sends a write, and prints the reply if the output is JSON. An error names the path that caused it,
    /// which may be the parent's.
    pub(crate) async fn change(&mut self, op: Op) -> Result<Response, Failure> {
        let reply = self.client.call(Request::Write(op.clone())).await?;
        self.changed(&op, &reply)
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
        self.request(
            path,
            Request::Read(Read {
                kind,
                path: path.to_owned(),
                watch,
            }),
        )
        .await
    }

    /// Waits for the next event of the session or of a watch.
    pub(crate) async fn next(&mut self) -> Result<SessionEvent, Failure> {
        if self.events_closed {
            return core::future::pending().await;
        }
        let closed = ClientError::Lost("the client is closed");
        self.events
            .next_event()
            .await
            .ok_or(Failure::Client(closed))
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
                eprintln!("the connection was lost: {why}; connecting again");
            }
            SessionEvent::Connected { .. } if core::mem::take(&mut self.is_lost) => {
                eprintln!("connected to {}", self.client.server());
            }
            _ => {}
        }
    }

    /// Prints a line, unless the output is JSON.
    pub(crate) fn print(&self, line: impl core::fmt::Display) -> Result<(), Failure> {
        self.print_bytes(format!("{line}\n").as_bytes())
    }

    /// Prints a line or, if the output is JSON, the value.
    pub(crate) fn print_or_json(
        &self,
        line: impl core::fmt::Display,
        json: &Value,
    ) -> Result<(), Failure> {
        match self.remote.is_json() {
            true => writeln!(stdout(), "{json}")?,
            false => self.print(line)?,
        }
        Ok(())
    }

    /// Whether the output is for a person at a terminal.
    pub(crate) fn shows_text(&self) -> bool {
        !self.remote.is_json() && io::stdout().is_terminal()
    }

    /// Prints bytes, unless the output is JSON. A terminal gets control characters escaped.
    pub(crate) fn print_bytes(&self, bytes: &[u8]) -> Result<(), Failure> {
        self.print_to(stdout(), bytes)
    }

    /// As `print_bytes`, but a terminal gets the exact bytes too.
    pub(crate) fn print_raw(&self, bytes: &[u8]) -> Result<(), Failure> {
        self.print_to(io::stdout(), bytes)
    }

    fn print_to(&self, mut out: impl Write, bytes: &[u8]) -> Result<(), Failure> {
        if !self.remote.is_json() {
            out.write_all(bytes)?;
            out.flush()?;
        }
        Ok(())
    }

    /// Prints a Stat in the format of zkCli.
    pub(crate) fn print_stat(&self, stat: &Stat) -> Result<(), Failure> {
        self.print(StatLines(stat))
    }

    /// Waits for a watch event and prints it.
    async fn await_event(&mut self) -> Result<(), Failure> {
        loop {
            match self.next().await? {
                SessionEvent::Watch(event) => return self.print_event(&event),
                SessionEvent::Expired { .. } => return Err(ClientError::Expired.into()),
                event => self.report_connection(&event),
            }
        }
    }

    /// Prints a watch event.
    pub(crate) fn print_event(&self, event: &WatchEvent) -> Result<(), Failure> {
        writeln!(stdout(), "{}", self.event_text(event))?;
        Ok(())
    }

    /// A watch event as one line.
    pub(crate) fn event_text(&self, event: &WatchEvent) -> String {
        match self.remote.is_json() {
            true => json::encode_event(event),
            false => format!(
                "{} {} (zxid {:#x})",
                name(event.kind),
                event.path,
                event.zxid.0
            ),
        }
    }

    /// Prints that events of a watch were missed.
    pub(crate) fn print_missed(&self, path: &str) -> Result<(), Failure> {
        writeln!(stdout(), "{}", self.missed_text(path))?;
        Ok(())
    }

    /// One line that says that events of a watch were missed.
    pub(crate) fn missed_text(&self, path: &str) -> String {
        match self.remote.is_json() {
            true => json!({ "overflow": true, "path": path }).to_string(),
            false => format!("events at {path} were missed: read it again"),
        }
    }
}

/// What a reply in JSON holds, with all data in base64 too.
fn without_envelope(line: &str) -> Value {
    let mut reply: Value = serde_json::from_str(line).unwrap_or_default();
    if reply["ok"].is_null() {
        return json!({ "error": reply["error"], "message": reply["message"] });
    }
    let mut held = reply["ok"].take();
    if let Some(fields) = held.as_object_mut() {
        fields.remove("type");
    }
    if let Some(text) = held["data"]["text"].as_str() {
        held["data"]["base64"] = BASE64.encode(text).into();
    }
    held
}

/// ZooKeeper's name of an event.
pub(crate) fn name(kind: EventKind) -> &'static str {
    match kind {
        EventKind::NodeCreated => "NodeCreated",
        EventKind::NodeDeleted => "NodeDeleted",
        EventKind::NodeDataChanged => "NodeDataChanged",
        EventKind::NodeChildrenChanged => "NodeChildrenChanged",
    }
}

struct StatLines<'a>(&'a Stat);

impl core::fmt::Display for StatLines<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let stat = self.0;
        let date = |ms| httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(ms));
        writeln!(f, "cZxid = {:#x}", stat.czxid.0)?;
        writeln!(f, "ctime = {}", date(stat.ctime_ms))?;
        writeln!(f, "mZxid = {:#x}", stat.mzxid.0)?;
        writeln!(f, "mtime = {}", date(stat.mtime_ms))?;
        writeln!(f, "pZxid = {:#x}", stat.pzxid.0)?;
        writeln!(f, "cversion = {}", stat.cversion)?;
        writeln!(f, "dataVersion = {}", stat.version)?;
        writeln!(f, "aclVersion = {}", stat.aversion)?;
        writeln!(f, "ephemeralOwner = {:#x}", stat.ephemeral_owner.0)?;
        writeln!(f, "dataLength = {}", stat.data_length)?;
        write!(f, "numChildren = {}", stat.num_children)
    }
}

/// Parses `SCHEME:CREDENTIALS`.
fn auth(text: &str) -> Result<Auth, String> {
    let (scheme, proof) = text
        .split_once(':')
        .ok_or("expected SCHEME:CREDENTIALS, such as digest:user:password")?;
    Ok(Auth {
        scheme: scheme.to_owned(),
        proof: proof.to_owned(),
    })
}

/// Parses `HOST:PORT`.
pub(crate) fn server(text: &str) -> Result<String, String> {
    let address = host_port(text.trim()).ok();
    let address = address.filter(|address| !address.ends_with(":0"));
    address.ok_or_else(|| "expected HOST:PORT, such as 127.0.0.1:8080".into())
}

/// Parses the path of a znode.
pub(crate) fn znode(text: &str) -> Result<String, String> {
    match path::check(text) {
        Ok(()) => Ok(text.to_owned()),
        Err(why) => Err(why.to_string()),
    }
}

/// Parses the path of a znode that is only read. One slash at its end is left out, as shells add it.
pub(crate) fn present_znode(text: &str) -> Result<String, String> {
    match text.strip_suffix('/') {
        None | Some("") => znode(text),
        Some(path) => znode(path),
    }
}

/// Parses the path of a new znode. It may end with a slash: the sequence number is then the whole name.
pub(crate) fn new_znode(text: &str) -> Result<String, String> {
    match text.strip_suffix('/') {
        None | Some("") => znode(text),
        Some(parent) => znode(parent).map(|_| text.to_owned()),
    }
}
