//! Accepts connections on every port. When memory or open files run short, the oldest unidentified
//! connection is closed. Until one is overdue, newcomers wait in the listen backlog.

use core::net::SocketAddr;
use core::sync::atomic::{AtomicU32, Ordering};
use core::time::Duration;
use std::io::{Error, ErrorKind};
use std::os::fd::{AsFd, AsRawFd};
use std::time::Instant;

use tokio::net::{TcpListener, TcpStream};

use super::unidentified::{Accepted, Ticket, Tickets};
use crate::os::open_files::{Purpose, has_room, limit, room_for};
use crate::telemetry::incidents::{Incident, note};

/// Pause before the next attempt to accept a connection after an error of this machine.
const PAUSE: Duration = Duration::from_millis(100);
/// The longest wait for an unidentified connection to give up its file descriptor.
const FILE_WAIT: Duration = Duration::from_secs(10);
/// How many connections are accepted before the others are served again. Each step of a write waits
/// for one such batch, and a new session costs about 100 µs.
const BATCH: u32 = 16;

/// The next connection on a port that keeps no tickets. Connections that would take one of the last
/// open files are closed.
pub async fn next_connection(listener: &TcpListener, purpose: Purpose) -> (TcpStream, SocketAddr) {
    loop {
        let (stream, address) = accept(listener).await;
        if has_room(&stream, purpose) {
            return (stream, address);
        }
        turned_away(&address.to_string());
    }
}

/// The next connection on a port.
pub(crate) async fn next_unidentified(
    listener: &TcpListener,
    purpose: Purpose,
    tickets: &Tickets,
) -> (TcpStream, Accepted, Ticket) {
    let port = listener.local_addr().map_or(0, |address| address.port());
    let next = async {
        loop {
            let (stream, address) = accept(listener).await;
            tickets.wait_for_place(port).await;
            match find_file(stream, purpose, (tickets, port)).await {
                Some(stream) => {
                    let accepted = tickets.accepted(port, stream.as_raw_fd(), address);
                    let ticket = accepted.ticket();
                    return (stream, accepted, ticket);
                }
                None => turned_away(&address.to_string()),
            }
        }
    };
    tokio::select! {
        next = next => next,
        never = tickets.enforce() => match never {},
    }
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    static COUNT: AtomicU32 = AtomicU32::new(1);
    if COUNT.fetch_add(1, Ordering::Relaxed).is_multiple_of(BATCH) {
        tokio::task::yield_now().await;
    }
    loop {
        match listener.accept().await {
            Ok((stream, mut address)) => {
                // A port on `[::]` reports IPv4 clients as `::ffff:a.b.c.d`, which ACLs, limits and
                // logs would take for another client.
                address.set_ip(address.ip().to_canonical());
                // Replies are written whole, so Nagle's algorithm would only delay them. An error
                // means that the connection has ended.
                let _ = stream.set_nodelay(true);
                return (stream, address);
            }
            Err(error) if is_of_the_client(&error) => {}
            Err(error) => {
                let text = || format!("temporarily unable to accept connections: {error}");
                note(Incident::TooManyFiles, text);
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// Moves a connection to a file descriptor that is not reserved, if unidentified connections hold
/// any. Returns `None` if there is none for this purpose.
async fn find_file(
    mut stream: TcpStream,
    purpose: Purpose,
    (tickets, port): (&Tickets, u16),
) -> Option<TcpStream> {
    let began = Instant::now();
    // The newcomer may want a session, so such a descriptor is the first choice.
    while !has_room(&stream, Purpose::Session) {
        let may_stay = has_room(&stream, purpose);
        let is_any_unreserved = !tickets.files_below(room_for(Purpose::Session)).is_empty();
        let wanted = if may_stay || is_any_unreserved {
            Purpose::Session
        } else {
            purpose
        };
        let below = room_for(wanted);
        match tickets.free_file_below(port, below) {
            Some(address) => note(Incident::TooManyFiles, || {
                format!(
                    "closed the connection from {address} to make room for a new one: it was the \
                     oldest without a session or a request, and this process may open only {} \
                     files; raise LimitNOFILE in the systemd unit, or `ulimit -n`",
                    limit()
                )
            }),
            None if may_stay => break,
            None if !tickets.files_below(below).is_empty() && began.elapsed() < FILE_WAIT => {}
            None => return None,
        }
        tickets.released().await;
        stream = renumbered(stream);
    }
    Some(stream)
}

/// The same connection with the lowest file descriptor that is free.
fn renumbered(stream: TcpStream) -> TcpStream {
    let copy = stream.as_fd().try_clone_to_owned().ok();
    copy.filter(|copy| copy.as_raw_fd() < stream.as_raw_fd())
        .and_then(|copy| TcpStream::from_std(copy.into()).ok())
        .unwrap_or(stream)
}

/// Records that a client was refused for lack of file descriptors.
pub(crate) fn turned_away(address: &str) {
    note(Incident::TooManyFiles, || {
        format!(
            "rejected a connection from {address}: this process may open {} files, and the remaining ones are reserved for the log, the members and monitoring; raise LimitNOFILE in the systemd unit, or `ulimit -n`",
            limit()
        )
    });
}

/// Whether a client gave up before its connection was accepted.
fn is_of_the_client(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::ConnectionRefused | ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset
    )
}
