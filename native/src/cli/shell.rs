//! `otterkeeper shell`: runs several commands in one session, with a history and completion. From a
//! pipe, it reads lines without showing a prompt. `terminal` reads the input.

mod line_reader;
mod outside;

use core::cell::RefCell;
use std::io::{self, IsTerminal};
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser};
use otterkeeper_client::SessionEvent;
use otterkeeper_node::base::words::split;
use otterkeeper_node::request::{Request, WatchKind, WatchMode};
use otterkeeper_server::os::text_file::text_of;
use tokio::task::spawn_blocking;

use self::line_reader::{Terminal, Typed};
use super::args::misused::in_a_line;
use super::args::payload::StandardInput;
use super::args::values::{server, znode};
use super::console::failure::{FAILED, Failure, UNKNOWN};
use super::console::print::errln;
use super::remote::{Auth, Remote, Session};
use super::session_command::{SessionCommand, with_dashes};

/// Number of lines that `history` shows.
const HISTORY: usize = 1_000;

/// Start an interactive shell that runs commands in one session, with history and path completion.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: Remote,
}

/// The commands of the shell.
#[derive(Parser)]
#[command(
    multicall = true,
    subcommand_required = true,
    override_usage = "COMMAND [FLAGS] [PATH] ...; run `help COMMAND` for details",
    after_help = "These commands work as on the command line, each in its own session: acl, cluster, doctor, elect, group, \
                  leader, lock, queue, quota, service, settings, watch."
)]
enum ShellCommand {
    #[command(flatten)]
    Session(SessionCommand),
    /// Authenticate, for example with `addauth digest user:password`.
    Addauth { scheme: String, auth: String },
    /// Set a persistent watch on a znode and, by default, all its descendants.
    #[command(name = "addWatch", alias = "addwatch")]
    AddWatch {
        #[arg(short = 'm', value_name = "MODE", ignore_case = true, default_value = "PERSISTENT_RECURSIVE", value_parser = ["PERSISTENT", "PERSISTENT_RECURSIVE"])]
        mode: String,
        #[arg(value_parser = znode)]
        path: String,
    },
    /// Remove a znode's child watches (-c), data watches (-d), or all its watches.
    Removewatches {
        #[arg(value_parser = znode)]
        path: String,
        #[arg(short = 'c', conflicts_with_all = ["data", "any"])]
        children: bool,
        #[arg(short = 'd', conflicts_with = "any")]
        data: bool,
        #[arg(short = 'a')]
        any: bool,
    },
    /// Turn printing of watch events on or off, or show the current setting.
    Printwatches {
        #[arg(value_parser = ["on", "off"])]
        which: Option<String>,
    },
    /// Show the command history.
    History,
    /// Rerun a command from the history.
    Redo { number: usize },
    /// Close the session, and open one on these servers or on those given on the command line.
    Connect {
        #[arg(value_name = "HOST:PORT,...", value_delimiter = ',', value_parser = server)]
        servers: Vec<String>,
    },
    /// Close the session, which deletes its ephemeral znodes.
    Close,
    /// Close the session and leave the shell.
    #[command(alias = "exit")]
    Quit,
    /// Print the version of this program.
    Version,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    args.remote.run(async |session| {
        session.mark_as_shell();
        let mut shell = Shell {
            typed: Vec::new(),
            watches_muted: false,
            code: 0,
        };
        let commands = ShellCommand::command();
        let commands = commands
            .get_subcommands()
            .map(|command| command.get_name().to_owned())
            .chain(outside::COMMANDS.map(str::to_owned));
        let mut terminal = Terminal::open(commands.collect());
        if io::stdin().is_terminal() {
            errln!(
                "connected to {}; `help` lists all commands",
                session.client.server()
            );
        }
        loop {
            let typed = tokio::select! {
                biased;
                // Events of the last line are reported before the next line.
                event = session.next() => {
                    shell.report_event(session, &mut terminal, event);
                    continue;
                }
                typed = terminal.typed() => typed,
            };
            match typed {
                None => break,
                Some(Typed::Complete { word, answer }) => {
                    // The terminal may have stopped waiting.
                    let _ = answer.send(complete(session, &word).await);
                }
                Some(Typed::InvalidUtf8) => {
                    shell.fail(
                        session,
                        Failure::Usage("skipped a line that is not valid UTF-8".into()),
                    );
                    terminal.go_on();
                }
                Some(Typed::Line(line)) => {
                    if shell.line(session, &line).await {
                        break;
                    }
                    terminal.go_on();
                }
            }
        }
        if shell.code == 0 || io::stdin().is_terminal() {
            return Ok(());
        }
        Err(Failure::Reported(shell.code))
    })
}

struct Shell {
    typed: Vec<String>,
    /// Whether watch events are ignored.
    watches_muted: bool,
    /// The exit code of the lines so far.
    code: u8,
}

impl Shell {
    /// Runs a line. Returns true if the shell should end.
    async fn line(&mut self, session: &mut Session<'_>, line: &str) -> bool {
        // A script may start with a byte-order mark.
        let line = text_of(line.as_bytes()).unwrap_or(line).trim_ascii();
        if line.is_empty() || line.starts_with('#') {
            return false;
        }
        if HISTORY <= self.typed.len() {
            self.typed.remove(0);
        }
        self.typed.push(line.to_owned());
        let outcome = match parse(line) {
            Ok(ShellCommand::Redo { number }) => match self.typed.get(number) {
                Some(again) if !again.starts_with("redo") => {
                    let again = again.clone();
                    errln!("{again}");
                    self.run_line(session, &again, parse(&again)).await
                }
                _ => Err(Failure::Usage(format!(
                    "line {number} is not in the history"
                ))),
            },
            parsed => self.run_line(session, line, parsed).await,
        };
        outcome.unwrap_or_else(|failure| {
            self.fail(session, failure);
            false
        })
    }

    /// Returns true if the shell should end.
    async fn run_line(
        &mut self,
        session: &mut Session<'_>,
        line: &str,
        parsed: Result<ShellCommand, Failure>,
    ) -> Result<bool, Failure> {
        let name = line.split_ascii_whitespace().next().unwrap_or_default();
        match parsed {
            Ok(ShellCommand::Quit) => return Ok(true),
            Ok(command) => self.run(session, command).await?,
            Err(_) if outside::COMMANDS.contains(&name) => {
                outside::run(session, &split(line).map_err(Failure::Usage)?).await?;
            }
            Err(failure) => {
                // The next lines are meant for other servers, even if those were mistyped.
                if name == "connect" && matches!(failure, Failure::Usage(_)) {
                    session.close().await;
                }
                return Err(failure);
            }
        }
        Ok(false)
    }

    fn fail(&mut self, session: &Session<'_>, failure: Failure) {
        self.code = match session.report(failure) {
            0 => self.code,
            UNKNOWN => UNKNOWN,
            _ => self.code.max(FAILED),
        };
    }

    async fn run(&mut self, session: &mut Session<'_>, line: ShellCommand) -> Result<(), Failure> {
        if let ShellCommand::Session(_)
        | ShellCommand::Addauth { .. }
        | ShellCommand::AddWatch { .. }
        | ShellCommand::Removewatches { .. } = line
        {
            session.require_open()?;
        }
        match line {
            ShellCommand::Session(command) => {
                let reading = spawn_blocking(|| command.prepare(StandardInput::Commands));
                reading.await.map_err(io::Error::from)??.run(session).await
            }
            ShellCommand::Addauth { scheme, auth } => {
                let request = Request::Auth {
                    scheme: scheme.clone(),
                    proof: auth.clone().into(),
                };
                session
                    .request(&format!("addauth {scheme}"), request)
                    .await?;
                session.add_login(Auth {
                    scheme,
                    proof: auth,
                });
                Ok(())
            }
            ShellCommand::AddWatch { mode, path } => {
                let mode = if mode.eq_ignore_ascii_case("PERSISTENT") {
                    WatchMode::Persistent
                } else {
                    WatchMode::Recursive
                };
                let since = None;
                let request = Request::AddWatch {
                    path: path.clone(),
                    mode,
                    since,
                };
                session.request(&path, request).await?;
                Ok(())
            }
            ShellCommand::Removewatches {
                path,
                children,
                data,
                any: _,
            } => {
                let kind = match (children, data) {
                    (true, _) => WatchKind::Children,
                    (_, true) => WatchKind::Data,
                    (false, false) => WatchKind::Any,
                };
                let request = Request::RemoveWatches {
                    path: path.clone(),
                    kind,
                };
                session.request(&path, request).await?;
                Ok(())
            }
            ShellCommand::Printwatches { which } => {
                if let Some(which) = which {
                    self.watches_muted = which == "off";
                }
                session.print(format_args!(
                    "printwatches is {}",
                    if self.watches_muted { "off" } else { "on" }
                ))
            }
            ShellCommand::History => {
                for (number, line) in self.typed.iter().enumerate() {
                    session.print(format_args!("{number} - {line}"))?;
                }
                Ok(())
            }
            ShellCommand::Connect { servers } => session.reconnect(&servers).await,
            ShellCommand::Close => {
                session.close().await;
                errln!("the session is closed; run `connect` to open a new one");
                Ok(())
            }
            ShellCommand::Version => {
                session.print(concat!("otterkeeper ", env!("CARGO_PKG_VERSION")))
            }
            // These commands have been handled by `line`.
            ShellCommand::Redo { .. } | ShellCommand::Quit => Ok(()),
        }
    }

    /// Reports an event of the session.
    fn report_event(
        &self,
        session: &mut Session<'_>,
        terminal: &mut Terminal,
        event: Result<SessionEvent, Failure>,
    ) {
        let text = match event {
            Ok(SessionEvent::Watch(event)) if !self.watches_muted => session.event_text(&event),
            Ok(SessionEvent::WatchOverflow { path }) => session.missed_text(&path),
            Ok(SessionEvent::Expired { session }) => {
                format!(
                    "session {:#x} has expired, and its ephemeral znodes have been deleted",
                    session.0
                )
            }
            Ok(event) => return session.report_connection(&event),
            // There are no events until the next `connect`.
            Err(_) => return session.stop_events(),
        };
        terminal.print(text);
    }
}

thread_local! {
    /// Cached, because building it takes longer than most commands.
    static PARSER: RefCell<clap::Command> = RefCell::new(ShellCommand::command());
}

/// Parses a line. Help is printed here; an error is one line.
fn parse(line: &str) -> Result<ShellCommand, Failure> {
    let words = split(line).map_err(Failure::Usage)?;
    let matches =
        PARSER.with_borrow_mut(|parser| parser.try_get_matches_from_mut(with_dashes(words)));
    let command = matches.and_then(|mut matches| ShellCommand::from_arg_matches_mut(&mut matches));
    command.map_err(|error| {
        if !error.use_stderr() {
            // If the output is closed, there is nothing left to do.
            let _ = error.print();
            return Failure::Reported(0);
        }
        Failure::Usage(in_a_line(&error, &ShellCommand::command(), |_| {
            "see help".into()
        }))
    })
}

/// Paths that begin with the word.
async fn complete(session: &Session<'_>, word: &str) -> Vec<String> {
    let Some((parent, name)) = word.rsplit_once('/') else {
        return Vec::new();
    };
    let at = if parent.is_empty() { "/" } else { parent };
    // Without access to the children, there are no suggestions.
    let names = session.client.get_children(at).await.unwrap_or_default();
    names
        .into_iter()
        .filter(|child| child.starts_with(name))
        .map(|child| format!("{parent}/{child}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_of_zkcli_are_understood() {
        ShellCommand::command().debug_assert();
        for line in [
            "ls -s -w /",
            "ls -R /a",
            "get -s -w /a",
            "get -b /a",
            "create -s -e /a data world:anyone:r",
            "create -c /a",
            "create -t 1000 -s /a",
            "set -s -v 3 /a data",
            "set -v -1 /a data",
            "delete -v 3 /a",
            "deleteall /a -b 10",
            "stat -w /a",
            "getAcl -s /a",
            "setAcl -R /a world:anyone:r",
            "setAcl -s -v 2 /a auth::cdrwa",
            "addauth digest user:password",
            "sync /",
            "config -c -w -s",
            "reconfig -s -v 100000000 -add server.2=a:1:2;3 -remove 1",
            "reconfig -members server.1=a:1:2;3",
            "reconfig -file /etc/members",
            "listquota /a",
            "setquota -n 3 /a",
            "setquota -B 3 -b 2 /a",
            "delquota -n /a",
            "delquota /a",
            "addWatch -m PERSISTENT /a",
            "addWatch /a",
            "removewatches /a -c",
            "removewatches /a -d",
            "removewatches /a",
            "getEphemerals",
            "getEphemerals /a",
            "getAllChildrenNumber /a",
            "whoami",
            "connect 127.0.0.1:8080",
            "close",
            "history",
            "redo 3",
            "printwatches on",
            "printwatches",
            "quit",
            "version",
            "explain /a",
            "explain --session 0x1f",
            "multi 'create /a' 'delete /b'",
        ] {
            let parsed = parse(line);
            let why = match &parsed {
                Err(Failure::Usage(why)) => why,
                _ => "",
            };
            assert!(parsed.is_ok(), "{line}: {why}");
        }
    }

    #[test]
    fn mistakes_are_one_line() {
        for line in [
            "gte /a", "get", "get a", "set /a", "ls -Z /", "get '/a", "explain",
        ] {
            let Err(Failure::Usage(why)) = parse(line) else {
                panic!("{line} is understood")
            };
            assert!(!why.contains('\n') && !why.is_empty(), "{line}: {why}");
        }
    }

    #[test]
    fn forms_of_old_versions_are_answered_with_the_present_ones() {
        for (line, present) in [
            ("get /a watch", "-w"),
            ("ls /a watch", "-w"),
            ("stat /a watch", "-w"),
            ("delete /a 3", "-v 3"),
            ("set /a data 3", "-v 3"),
            ("rmr /a", "deleteall"),
            ("ls2 /a", "ls -s"),
        ] {
            let Err(Failure::Usage(why)) = parse(line) else {
                panic!("{line} is understood")
            };
            let hint = format!("did you mean '{present}'?");
            assert!(why.ends_with(&hint), "{line}: {why}");
        }
    }
}
