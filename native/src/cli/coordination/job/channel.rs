//! The messages between `otterkeeper` and the guardian of its job, as lines of JSON.

use std::ffi::OsString;
use std::io::{self, Write};
use std::os::unix::net::UnixStream;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};

/// A time that never comes.
pub(super) const NEVER: u64 = u64::MAX;

/// When the guardian ends the job, unless it gets a new schedule first. The times are those of
/// [`steady_time`](otterkeeper_client::steady_time), which all processes share.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Schedule {
    pub(super) terminate_at: u64,
    pub(super) kill_at: u64,
    /// Microseconds from SIGTERM to SIGKILL if `otterkeeper` dies.
    pub(super) grace: u64,
}

/// The first message to a guardian.
#[derive(Serialize, Deserialize)]
pub(super) struct Start {
    pub(super) program: OsString,
    pub(super) arguments: Vec<OsString>,
    pub(super) schedule: Schedule,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Order {
    Follow(Schedule),
    /// Exit, and leave the processes that the command has left running.
    LeaveRest,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Report {
    /// The command has started with this PID.
    Started(i32),
    /// The command could not start, with this errno.
    NotStarted(i32),
    /// The scheduled time to end the job has come.
    Terminating,
    /// The command has ended with this wait status. The job is over once nothing is left of it.
    Ended { status: i32, is_over: bool },
}

pub(super) struct Channel {
    reader: Lines<BufReader<tokio::net::UnixStream>>,
    writer: UnixStream,
}

impl Channel {
    pub(super) fn new(socket: UnixStream) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        Ok(Self {
            writer: socket.try_clone()?,
            reader: BufReader::new(tokio::net::UnixStream::from_std(socket)?).lines(),
        })
    }

    /// Waits while the socket is full, because a command line may be longer than its buffer.
    pub(super) async fn start(&mut self, start: &Start) {
        if let Ok(line) = serde_json::to_string(start) {
            let socket = self.reader.get_mut().get_mut();
            let _ = socket.write_all((line + "\n").as_bytes()).await;
        }
    }

    /// Never blocks. If the other end is gone, [`Channel::receive`] reports that.
    pub(super) fn send(&mut self, message: &impl Serialize) {
        if let Ok(line) = serde_json::to_string(message) {
            let _ = self.writer.write_all((line + "\n").as_bytes());
        }
    }

    /// Returns `None` if the other end is gone. This method is cancel safe.
    pub(super) async fn receive<T: DeserializeOwned>(&mut self) -> Option<T> {
        serde_json::from_str(&self.reader.next_line().await.ok()??).ok()
    }
}
