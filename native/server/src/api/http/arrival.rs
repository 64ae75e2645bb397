//! The connection that a request came on.

use core::net::SocketAddr;
use std::os::fd::RawFd;
use std::sync::Arc;

use tokio::sync::Notify;

use crate::net::stream::Proof;
use crate::net::unidentified::Accepted;
use crate::security::Security;

#[derive(Clone)]
pub(super) struct Arrival {
    pub(super) address: SocketAddr,
    /// Whether it comes from this machine.
    pub(super) is_local: bool,
    /// Whether enough file descriptors are left to keep the connection open.
    pub(super) may_stay: bool,
    /// Whether it came on the port of `--admin-listen`.
    pub(super) is_for_administrators: bool,
    /// The connection, which is open for as long as a request on it is handled.
    pub(super) socket: RawFd,
    /// Closes the connection, even during a request.
    pub(super) hang_up: Arc<Notify>,
    /// The identity that the client has proved by TLS.
    pub(super) proof: Proof,
    /// Gives a WebSocket the ticket that it holds until it is admitted.
    pub(super) accepted: Accepted,
}

impl Arrival {
    /// Whether the admin token overrides ACLs on this port.
    pub(super) const fn takes_token(&self, security: &Security) -> bool {
        security.admin_listen.is_none() || self.is_for_administrators
    }

    /// A local connection without a socket.
    #[cfg(test)]
    pub(super) fn local(proof: Proof) -> Self {
        use core::net::Ipv4Addr;

        use crate::net::unidentified::Tickets;

        let address = (Ipv4Addr::LOCALHOST, 1).into();
        Self {
            address,
            is_local: true,
            may_stay: true,
            is_for_administrators: false,
            socket: -1,
            hang_up: Arc::default(),
            proof,
            accepted: Tickets::default().accepted(0, -1, address),
        }
    }
}
