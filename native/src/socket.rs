//! What a client connection needs of its TCP socket, whatever protocol and encryption run over it.

use core::time::Duration;
use std::os::fd::RawFd;

use otterkeeper_core::request::CloseReason;

/// The time that a client has to take the last bytes of a closed connection.
pub(crate) const CLOSING_LIMIT: Duration = Duration::from_secs(2);
/// The same if the connection is closed [at once](closes_at_once).
pub(crate) const ABRUPT_LIMIT: Duration = Duration::from_millis(100);
/// The output that the kernel may hold for a client beside what is on the wire.
const UNSENT_BYTES: usize = 128 << 10;

/// Whether a connection that is closed for this reason drops its backlog. Its session may expire soon, and the client
/// believes that it is connected for as long as it receives anything.
pub(crate) const fn closes_at_once(reason: CloseReason) -> bool {
    use CloseReason::{Behind, Expired, Leaderless, Moved, SnapshotInstalled};
    matches!(
        reason,
        Expired | Moved | Behind | Leaderless | SnapshotInstalled
    )
}

/// A socket that stays open for as long as this value is used.
#[derive(Clone, Copy)]
pub(crate) struct Socket(pub(crate) RawFd);

impl Socket {
    /// Keeps a backlog in this process instead of the kernel, which would go on sending it after the session's lease. It
    /// also shows soon that a slow client is reading. The kernel takes `at_least` bytes if that is more than usual.
    pub(crate) fn buffer_little(self, at_least: usize) {
        let bytes = at_least.max(UNSENT_BYTES);
        self.limit_unsent(bytes.try_into().unwrap_or(libc::c_int::MAX));
    }

    /// Lets the kernel take the last replies of a connection that ends in order, so that they outlive this process.
    pub(crate) fn buffer_much(self) {
        self.limit_unsent(libc::c_int::MAX);
    }

    fn limit_unsent(self, bytes: libc::c_int) {
        #[cfg(target_os = "linux")]
        self.set(libc::IPPROTO_TCP, libc::TCP_NOTSENT_LOWAT, &bytes);
        #[cfg(not(target_os = "linux"))]
        let _ = (self, bytes);
    }

    /// Makes closing the socket reset the connection. The client's next write then fails, even if it has bytes left to read.
    pub(crate) fn reset_on_close(self) {
        let at_once = libc::linger {
            l_onoff: 1,
            l_linger: 0,
        };
        self.set(libc::SOL_SOCKET, libc::SO_LINGER, &at_once);
    }

    /// Whether the socket would take bytes now.
    pub(crate) fn has_room(self) -> bool {
        let mut asked = libc::pollfd {
            fd: self.0,
            events: libc::POLLOUT,
            revents: 0,
        };
        // SAFETY: the call writes only to `asked`, and does not wait.
        unsafe { libc::poll(&raw mut asked, 1, 0) };
        asked.revents == libc::POLLOUT
    }

    /// The bytes that have arrived and are not read yet.
    pub(crate) fn unread(self) -> libc::c_int {
        let mut bytes: libc::c_int = 0;
        // SAFETY: the call writes only to `bytes`.
        unsafe { libc::ioctl(self.0, libc::FIONREAD, &raw mut bytes) };
        bytes
    }

    fn set<T>(self, level: libc::c_int, name: libc::c_int, value: &T) {
        let length = size_of::<T>() as libc::socklen_t;
        // SAFETY: the call only reads `value`. An error means that the connection has ended.
        unsafe { libc::setsockopt(self.0, level, name, (&raw const *value).cast(), length) };
    }
}
