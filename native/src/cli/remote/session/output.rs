//! Methods of [`Session`] that print replies, refusals and events, as text or as JSON.

use core::time::Duration;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::time::UNIX_EPOCH;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use otterkeeper_node::request::{Error, EventKind, Reply, Stat, WatchEvent};
use otterkeeper_node::wire::json;
use serde_json::{Value, json};

use super::Session;
use crate::cli::console::failure::{Failure, UNKNOWN, code_of};
use crate::cli::console::print::note_output;
use crate::cli::console::terminal::stdout;
use crate::cli::remote::Output;

impl Session<'_> {
    /// Prints a reply if the output is JSON.
    pub(super) fn print_reply(&mut self, reply: &Reply) -> Result<(), Failure> {
        self.number += 1;
        if self.remote.is_json() {
            let line = match reply.result {
                Err(error) if let Some(cause) = self.client.cause(error) => {
                    json::encode_error(self.number, error, &cause)
                }
                _ => json::encode_reply(self.number, reply),
            };
            let printed = if self.remote.json {
                self.print_line(line)
            } else {
                self.print_line(without_envelope(&line))
            };
            // A refusal determines the exit code, even if it could not be printed.
            if reply.result.is_ok() {
                printed?;
            }
        }
        Ok(())
    }

    /// Prints why a request was refused, in place of the general message.
    pub(crate) fn refuse(&self, error: Error, why: &str) -> Failure {
        self.remote.print_failure(error.name(), why);
        Failure::Reported(code_of(error))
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
        Failure::Reported(code_of(error))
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
        if self.remote.is_json() {
            self.print_line(json)
        } else {
            self.print_line(line)
        }
    }

    /// Prints a line for each item or, if the output is JSON, its value, in few writes.
    pub(crate) fn print_each<T, L: core::fmt::Display>(
        &self,
        items: impl IntoIterator<Item = T>,
        line: impl Fn(T) -> L,
        json: impl Fn(T) -> Value,
    ) -> Result<(), Failure> {
        let mut out = BufWriter::with_capacity(64 << 10, stdout());
        let printed = items.into_iter().try_for_each(|item| {
            if self.remote.is_json() {
                writeln!(out, "{}", json(item))
            } else {
                writeln!(out, "{}", line(item))
            }
        });
        self.written(printed.and_then(|()| out.flush()))
    }

    /// Prints bytes without a line end or, if the output is JSON, the value.
    pub(crate) fn print_data_or_json(&self, data: &[u8], json: &Value) -> Result<(), Failure> {
        if self.remote.is_json() {
            self.print_line(json)
        } else {
            self.print_bytes(data)
        }
    }

    /// What `print_or_json` would print.
    pub(crate) fn line_or_json(&self, line: String, json: &Value) -> String {
        if self.remote.is_json() {
            json.to_string()
        } else {
            line
        }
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
        if self.remote.is_json() {
            return Ok(());
        }
        self.written(out.write_all(bytes).and_then(|()| out.flush()))
    }

    fn print_line(&self, line: impl core::fmt::Display) -> Result<(), Failure> {
        self.written(stdout().write_all(format!("{line}\n").as_bytes()))
    }

    /// Decides whether a failed write ends the command.
    fn written(&self, outcome: io::Result<()>) -> Result<(), Failure> {
        if self.remote.output != Output::Report {
            return Ok(outcome?);
        }
        note_output(outcome, UNKNOWN);
        Ok(())
    }

    /// Prints a Stat in the format of zkCli.
    pub(crate) fn print_stat(&self, stat: &Stat) -> Result<(), Failure> {
        self.print(StatLines(stat))
    }

    /// Prints a watch event.
    pub(crate) fn print_event(&self, event: &WatchEvent) -> Result<(), Failure> {
        self.print_line(self.event_text(event))
    }

    /// A watch event as one line.
    pub(crate) fn event_text(&self, event: &WatchEvent) -> String {
        if self.remote.is_json() {
            json::encode_event(event)
        } else {
            format!(
                "{} {} (zxid {:#x})",
                name(event.kind),
                event.path,
                event.zxid.0
            )
        }
    }

    /// Prints that events of a watch were missed.
    pub(crate) fn print_missed(&self, path: &str) -> Result<(), Failure> {
        self.print_line(self.missed_text(path))
    }

    /// One line that says that events of a watch were missed.
    pub(crate) fn missed_text(&self, path: &str) -> String {
        if self.remote.is_json() {
            json!({ "overflow": true, "path": path }).to_string()
        } else {
            format!("events at {path} were missed: read the znode again")
        }
    }
}

/// The contents of a JSON reply without its envelope, with all data also in base64.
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
