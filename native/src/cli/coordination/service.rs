//! `otterkeeper service`: registers and finds the addresses of a service. The znodes are those of
//! kazoo's `Party`.

use core::pin::pin;
use std::ffi::OsString;
use std::process::ExitCode;

use otterkeeper_client::{Client, ClientError, Error, Registration, ServiceEvent, ServiceWatch};
use otterkeeper_node::recipe::group::GroupMember;
use serde_json::json;
use tokio::time::timeout;

use super::job::{self, JobOptions, cannot_run};
use super::lock::{REPLY_TIME, place};
use super::options::RecipeRemote;
use crate::cli::args::payload::{in_json, shown};
use crate::cli::console::failure::{FAILED, Failure};
use crate::cli::console::print::errln;
use crate::cli::console::signals::{Signals, ended};
use crate::cli::console::terminal::print_error;
use crate::cli::remote::listing::print_names;
use crate::cli::remote::{Remote, Session};

/// Register or discover service addresses.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: ServiceCommand,
}

#[derive(clap::Subcommand)]
enum ServiceCommand {
    /// Register a service address while a command runs, or until Ctrl-C.
    ///
    /// If the session expires, for example because this machine was suspended, the command keeps
    /// running and the address is registered again. It stays registered until the command and every
    /// process it started have exited. They are all stopped if a signal ends or suspends this
    /// process. Exits with the command's exit code.
    Register {
        #[command(flatten)]
        remote: RecipeRemote,
        #[command(flatten)]
        job: JobOptions,
        /// Service name (under /services) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/services", text))]
        path: String,
        /// Address of the service, for example HOST:PORT.
        address: String,
        /// Command to run, with its arguments.
        #[arg(last = true, value_name = "COMMAND")]
        command: Vec<OsString>,
    },
    /// Print the addresses of a service, or the names of all services under /services.
    List {
        #[command(flatten)]
        remote: Remote,
        /// Service name (under /services) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/services", text))]
        path: Option<String>,
    },
    /// Print the addresses of a service, and then every change, until Ctrl-C.
    Watch {
        #[command(flatten)]
        remote: Remote,
        /// Service name (under /services) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/services", text))]
        path: String,
    },
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        ServiceCommand::Register {
            remote,
            job,
            path,
            address,
            command,
        } => remote.run(async |session| register(session, &path, &address, &command, job).await),
        ServiceCommand::List { remote, path } => remote.for_listing().run(async |session| {
            let Some(path) = path else {
                return print_names(session, "/services").await;
            };
            let members = session.client.get_members(&path).await?;
            show(session, &ServiceEvent::Snapshot(members))
        }),
        ServiceCommand::Watch { remote, path } => remote.for_listing().run(async |session| {
            let service = session.client.service(&path);
            tokio::select! {
                outcome = ended() => outcome,
                outcome = watch(session, service) => outcome,
            }
        }),
    }
}

/// Keeps the address registered while the command runs.
pub(super) async fn register(
    session: &mut Session<'_>,
    path: &str,
    address: &str,
    command: &[OsString],
    options: JobOptions,
) -> Result<(), Failure> {
    let mut signals = Signals::listen_to_all();
    let mut registration = tokio::select! {
        registration = session.client.register(path, address) => registration?,
        _ = signals.next() => return Err(signals.failure_or(FAILED)),
    };
    errln!("registered {address} for {path}");
    let client = session.client.clone();
    let mut working = pin!(work(session, command, options, &mut signals));
    let outcome = tokio::select! {
        biased;
        outcome = &mut working => outcome,
        error = report_losses(&client, &mut registration, path) => {
            if command.is_empty() {
                return Err(error.into());
            }
            // `work` stops the command if the client has closed.
            if matches!(error, ClientError::Refused(..)) {
                print_error(&format!("cannot register again, but the command keeps running: {error}"));
            }
            working.await
        }
    };
    if let Ok(reply) = timeout(REPLY_TIME, registration.deregister()).await {
        reply?;
    }
    outcome
}

/// Reports when the registration is lost and restored. Returns why it cannot be renewed.
async fn report_losses(
    client: &Client,
    registration: &mut Registration,
    path: &str,
) -> ClientError {
    loop {
        let token = registration.token();
        registration.lost().await;
        if timeout(REPLY_TIME, registration.rejoined()).await.is_err() {
            let cause = client.cause(Error::QuotaExceeded);
            let cause = cause.map_or_else(String::new, |cause| format!(": {cause}"));
            errln!("may not be registered for {path}, and keeps trying{cause}");
        }
        match registration.rejoined().await {
            Ok(()) if registration.token() == token => {}
            Ok(()) => errln!("registered again for {path}"),
            Err(error) => return error,
        }
    }
}

/// Runs the command, or waits for a signal if there is none.
async fn work(
    session: &mut Session<'_>,
    words: &[OsString],
    options: JobOptions,
    signals: &mut Signals,
) -> Result<(), Failure> {
    if words.is_empty() {
        return tokio::select! {
            _ = signals.next() => Ok(()),
            outcome = report_events(session) => outcome,
        };
    }
    // Only a client that has closed by itself cannot register again.
    let closed = async { drop(report_events(session).await) };
    let command = job::command(words);
    let ending = options.run(command, None, None, closed, signals).await;
    ending.map_err(|error| cannot_run(words, &error))?.outcome()
}

/// Reports changes of the connection.
async fn report_events(session: &mut Session<'_>) -> Result<(), Failure> {
    loop {
        let event = session.next().await?;
        session.report_connection(&event);
    }
}

async fn watch(session: &mut Session<'_>, mut service: ServiceWatch) -> Result<(), Failure> {
    loop {
        tokio::select! {
            biased;
            seen = service.next_event() => show(session, &seen?)?,
            event = session.next() => {
                let event = event?;
                session.report_connection(&event);
            }
        }
    }
}

fn show(session: &Session<'_>, seen: &ServiceEvent) -> Result<(), Failure> {
    let one = |word: &str, sign: &str, member: &GroupMember| {
        let json = json!({
            "event": word,
            "address": String::from_utf8_lossy(&member.data),
            "data": in_json(&member.data),
            "name": member.name,
            "token": member.token.to_string(),
        });
        let mut address = shown(&member.data);
        // In the output, such an address would look like a change line.
        if let [sign @ (b'+' | b'-' | b'='), b' ', ..] = *address.as_bytes() {
            address.replace_range(..1, &format!("\\u{sign:04x}"));
        }
        session.print_or_json(format_args!("{sign}{address}"), &json)
    };
    match seen {
        ServiceEvent::Snapshot(members) => members
            .iter()
            .try_for_each(|member| one("present", "", member)),
        ServiceEvent::Added(member) => one("came", "+ ", member),
        ServiceEvent::Changed(member) => one("changed", "= ", member),
        ServiceEvent::Removed(member) => one("went", "- ", member),
        _ => Ok(()),
    }
}
