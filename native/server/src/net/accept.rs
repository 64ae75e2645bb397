//! Accepts connections on both ports, as long as enough open files are left.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{Error, ErrorKind};

use tokio::net::{TcpListener, TcpStream};

use crate::os::open_files::{Purpose, has_room, limit};
use crate::telemetry::incidents::{Incident, note};

/// Pause before the next attempt to accept a connection after an error of this machine.
const PAUSE: Duration = Duration::from_millis(100);

/// The next connection on a port. Connections that would take one of the last open files are closed.
pub async fn next_connection(listener: &TcpListener, purpose: Purpose) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok((stream, mut address)) if has_room(&stream, purpose) => {
                // A port on `[::]` reports IPv4 clients as `::ffff:a.b.c.d`, which ACLs, limits and
                // logs would take for another client.
                address.set_ip(address.ip().to_canonical());
                // Replies are written whole, so Nagle's algorithm would only delay them. An error means that the
                // connection has ended.
                let _ = stream.set_nodelay(true);
                return (stream, address);
            }
            Ok((_, address)) => turned_away(&address.to_string()),
            Err(error) if is_of_the_client(&error) => {}
            Err(error) => {
                let text = || format!("temporarily unable to accept connections: {error}");
                note(Incident::TooManyFiles, text);
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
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
