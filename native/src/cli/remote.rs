//! What all commands that talk to a cluster share: their options, connecting, and reporting how
//! they ended.

pub(crate) mod administrator;
pub(crate) mod advice;
pub(crate) mod http;
pub(crate) mod listing;
pub(crate) mod protection;
mod session;

use core::cell::Cell;
use core::time::Duration;
use std::io::{self, Write};
use std::process::ExitCode;

use otterkeeper_client::{Acl, Client, ClientError, ConnectOptions};
use otterkeeper_node::request::{Error, Request};
use otterkeeper_node::service::path::MIRROR;
use otterkeeper_server::os::quoting::shell_word;
use otterkeeper_server::security::Secret;
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::advice::{explain, explain_connect};
use self::protection::Access;
pub(crate) use self::session::{Freshness, Session, first_failure, name};
use super::args::time_spans::or_milliseconds;
use super::args::values::server;
use super::console::failure::{FAILED, Failure, MISUSED, UNKNOWN, UNREACHABLE, code_of};
use super::console::print::errln;
use super::console::signals::end_by;
use super::console::terminal::{print_error, stdout};

/// The variable in which a shell passes its logins, as JSON, to the commands that it starts.
pub(crate) const SHELL_LOGINS: &str = "_OTTERKEEPER_SHELL_LOGINS";

/// The option that names the servers.
#[derive(clap::Args)]
pub(crate) struct Servers {
    /// HTTP addresses of the servers, tried in order.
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
    /// Print replies as JSON, one per line, in the WebSocket API's format.
    #[arg(long)]
    json: bool,
    /// Print only the contents of each reply as JSON, without the WebSocket API's envelope. Data
    /// appears as base64, and also as text if it is valid UTF-8.
    #[arg(short = 'o', long, value_name = "FORMAT", value_parser = ["json"], conflicts_with = "json")]
    format: Option<String>,
    /// Session timeout, such as 10s. A plain number is in milliseconds. The session expires if the
    /// servers do not hear from this command for this long. The servers clamp the value to their
    /// configured range.
    #[arg(
        long = "session-timeout",
        value_name = "TIME",
        default_value = "10s",
        value_parser = or_milliseconds
    )]
    timeout: Duration,
    /// Credentials to authenticate with, such as digest:USER:PASSWORD, or token:@FILE for
    /// an administrator. Can be repeated.
    #[arg(
        long,
        env = "OTTERKEEPER_AUTH",
        hide_env_values = true,
        value_name = "SCHEME:CREDENTIALS",
        value_parser = auth
    )]
    auth: Vec<Auth>,
    /// Whether the command takes what a mirror, or a server without a leader, has.
    #[arg(skip)]
    pub(crate) may_read_old: bool,
    /// Whether the session is served by such a server.
    #[arg(skip)]
    reads_old: Cell<bool>,
    /// The ACL of the znodes that recipes create.
    #[arg(skip)]
    pub(crate) default_acl: Option<Vec<Acl>>,
    #[arg(skip)]
    pub(crate) output: Output,
}

/// What a command prints, which decides what happens if that cannot be written.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Output {
    /// A progress report. The work continues if it cannot be printed, and determines the exit code.
    #[default]
    Report,
    /// The command's whole result. If the reader closes the pipe, the command exits successfully.
    Listing,
    /// Data that the command deletes afterwards, so it fails if the data cannot be printed.
    OnlyCopy,
}

/// Credentials of the client.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Auth {
    pub(crate) scheme: String,
    pub(crate) proof: String,
}

impl Remote {
    /// Marks the command as one that only reads.
    pub(crate) const fn for_reading(mut self) -> Self {
        self.may_read_old = true;
        self.for_listing()
    }

    pub(crate) const fn for_listing(mut self) -> Self {
        self.output = Output::Listing;
        self
    }

    /// Opens a session, runs `work` with it and closes it. Prints an error as one line.
    pub(crate) fn run(
        mut self,
        work: impl AsyncFnOnce(&mut Session) -> Result<(), Failure>,
    ) -> anyhow::Result<ExitCode> {
        if self.auth.is_empty()
            && let Ok(logins) = std::env::var(SHELL_LOGINS)
        {
            self.auth = serde_json::from_str(&logins)?;
        }
        // Some commands also send HTTP requests, which need the same rights as the session.
        if let Some(token) = self.auth.iter().find(|auth| auth.scheme == "token") {
            self.servers.access.admin_token = Some(token.proof.clone());
        }
        let runtime = tokio::runtime::LocalRuntime::new()?;
        let outcome = runtime.block_on(async {
            let client = self.connect(&self.servers.server).await?;
            let mut session = Session::new(client, &self);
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
            Err(failure) => self.report(&failure).into(),
        })
    }

    /// Like `run`, for a command that has read its input first. Reading it in `work` would block
    /// the only thread, and let the session expire.
    pub(crate) fn run_with<T>(
        self,
        input: Result<T, Failure>,
        work: impl AsyncFnOnce(&mut Session, T) -> Result<(), Failure>,
    ) -> anyhow::Result<ExitCode> {
        match input {
            Ok(input) => self.run(async |session| work(session, input).await),
            Err(failure) => Ok(self.report(&failure).into()),
        }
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
        if let Some(acl) = &self.default_acl {
            options = options.default_acl(acl.clone());
        }
        let (client, setback) = match Client::connect(options.clone()).await {
            Err(error @ (ClientError::Leaderless(_) | ClientError::Rejected(_)))
                if self.may_read_old =>
            {
                (Client::connect(options.read_only(true)).await, Some(error))
            }
            connected => (connected, None),
        };
        let client = client.map_err(Failure::Connect)?;
        for Auth { scheme, proof } in &self.auth {
            let request = Request::Auth {
                scheme: scheme.clone(),
                proof: proof.clone().into(),
            };
            if let Err(error) = client.call(request).await?.result {
                if !matches!(&**scheme, "digest" | "token") {
                    let why = format!(
                        "the servers do not accept {scheme}:... credentials from a client; use --auth digest:USER:PASSWORD"
                    );
                    self.print_failure(error.name(), &why);
                    return Err(Failure::Reported(FAILED));
                }
                let path = format!("--auth {scheme}");
                return Err(Failure::Refused { error, path });
            }
        }
        if let Some(setback) = setback {
            self.reads_old.set(true);
            let why = match setback {
                ClientError::Leaderless(_) => "there is no leader",
                _ if matches!(client.exists(MIRROR).await, Ok(Some(_))) => {
                    "this cluster mirrors a ZooKeeper ensemble"
                }
                _ => "no server accepts writes",
            };
            errln!("{why}: data from {} may be stale", client.server());
        }
        Ok(client)
    }

    /// Prints a failure unless it was already printed, and returns its exit code.
    fn report(&self, failure: &Failure) -> u8 {
        match failure {
            Failure::Answered { error } => code_of(*error),
            Failure::Refused { error, path } => {
                self.print_failure(error.name(), &explain(*error, path, &shell_word(path)));
                code_of(*error)
            }
            Failure::Reported(code) => *code,
            Failure::Interrupted(signal) => end_by(*signal),
            Failure::Usage(why) => {
                print_error(why);
                MISUSED
            }
            Failure::Connect(error) => {
                self.print_failure("UNREACHABLE", &explain_connect(error));
                UNREACHABLE
            }
            Failure::Client(error @ ClientError::OutcomeUnknown(_)) => {
                self.print_failure(Error::OutcomeUnknown.name(), &error.to_string());
                UNKNOWN
            }
            Failure::Client(error) => {
                self.print_failure("CONNECTION_LOST", &error.to_string());
                FAILED
            }
            // The reader has stopped early, as in `ls -R / | head`.
            Failure::Output(error)
                if error.kind() == io::ErrorKind::BrokenPipe && self.output == Output::Listing =>
            {
                0
            }
            Failure::Output(error) => {
                print_error(&format!("cannot write to standard output: {error}"));
                FAILED
            }
        }
    }

    /// Prints why a command failed, as a line, or as JSON with the name of the error.
    fn print_failure(&self, name: &str, why: &str) {
        if self.is_json() {
            let line = json!({ "error": name, "message": why });
            // If standard output is closed, the exit code still reports the error.
            let _ = writeln!(stdout(), "{line}");
        } else {
            print_error(why);
        }
    }
}

/// Parses `SCHEME:CREDENTIALS`.
pub(crate) fn auth(text: &str) -> Result<Auth, String> {
    let (scheme, proof) = text
        .split_once(':')
        .ok_or("expected SCHEME:CREDENTIALS, such as digest:user:password")?;
    let proof = match scheme {
        "token" => Secret::read(proof)?.token()?.to_owned(),
        _ => proof.to_owned(),
    };
    Ok(Auth {
        scheme: scheme.to_owned(),
        proof,
    })
}
