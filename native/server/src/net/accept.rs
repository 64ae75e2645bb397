//! Accepts connections on every port. When places in the lobby or open files run
//! short, the oldest unidentified connection is dropped. Until one has had its moment, newcomers
//! wait in the listen backlog.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{Error, ErrorKind};
use std::os::fd::{AsFd, AsRawFd};
use std::time::Instant;

use tokio::net::{TcpListener, TcpStream};

use super::lobby::{Among, Guest, LONGEST_STAY, Room, Ticket};
use crate::os::open_files::{Purpose, has_room, limit, room_for};
use crate::telemetry::incidents::{Incident, note};

/// Pause before the next attempt to accept a connection after an error of this machine.
const PAUSE: Duration = Duration::from_millis(100);

/// The next connection on a port without a lobby. Connections that would take one of the last open
/// files are closed.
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
pub(crate) async fn next_guest(
    listener: &TcpListener,
    purpose: Purpose,
    room: &Room,
) -> (TcpStream, Guest, Ticket) {
    loop {
        let (stream, address) = accept(listener).await;
        room.wait_for_place().await;
        match find_file(stream, purpose, room).await {
            Some(stream) => {
                let guest = room.guest(stream.as_raw_fd(), address);
                let ticket = guest.first_ticket();
                return (stream, guest, ticket);
            }
            None => turned_away(&address.to_string()),
        }
    }
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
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
async fn find_file(mut stream: TcpStream, purpose: Purpose, room: &Room) -> Option<TcpStream> {
    let began = Instant::now();
    // The newcomer may want a session, so such a descriptor is the first choice.
    while !has_room(&stream, Purpose::Session) {
        let groups = [Purpose::Session, purpose].map(|it| Among::FilesBelow(room_for(it)));
        let may_stay = has_room(&stream, purpose);
        let wanted = if may_stay { &groups[..1] } else { &groups };
        match room.drop_oldest(wanted) {
            Some(address) => note(Incident::TooManyFiles, || {
                format!(
                    "closed the connection from {address} to make room for a new one: it was the \
                     oldest without a session or a request, and this process may open only {} \
                     files; raise LimitNOFILE in the systemd unit, or `ulimit -n`",
                    limit()
                )
            }),
            None if may_stay => break,
            None if room.has_any(groups[1]) && began.elapsed() < LONGEST_STAY => {}
            None => return None,
        }
        room.changed().await;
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

/// Notes that a client was turned away for want of open files.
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
