//! What a client connection needs of its TCP socket, whatever protocol and encryption run over it.

use core::net::SocketAddr;
use core::time::Duration;
use std::net::Shutdown;
use std::os::fd::{BorrowedFd, RawFd};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use otterkeeper_node::flow;
use otterkeeper_node::request::CloseReason;
use socket2::SockRef;

/// The time that a client has to read the last bytes of a closed connection.
pub(crate) const CLOSING_LIMIT: Duration = Duration::from_secs(2);
/// The same if the connection is closed [at once](closes_at_once).
pub(crate) const ABRUPT_LIMIT: Duration = Duration::from_millis(100);
/// The output that the kernel may hold for a client in addition to what is in flight.
const UNSENT_BYTES: usize = 128 << 10;

/// Whether a connection that is closed for this reason drops its backlog. Its session may expire
/// soon, and the client believes that it is connected for as long as it receives anything.
pub(crate) const fn closes_at_once(reason: CloseReason) -> bool {
    use CloseReason::{Behind, Expired, Leaderless, Moved, SnapshotInstalled};
    matches!(
        reason,
        Expired | Moved | Behind | Leaderless | SnapshotInstalled
    )
}

/// A socket that stays open for as long as this value is used. Errors of its options are ignored,
/// because they mean that the connection has ended.
#[derive(Clone, Copy)]
pub(crate) struct Socket(pub(crate) RawFd);

impl flow::Socket for Socket {
    fn has_room(&self) -> bool {
        let mut asked = [PollFd::new(self.borrow(), PollFlags::POLLOUT)];
        let _ = poll(&mut asked, PollTimeout::ZERO);
        asked[0].revents() == Some(PollFlags::POLLOUT)
    }

    fn is_closed(&self) -> bool {
        #[cfg(target_os = "linux")]
        let closed = PollFlags::from_bits_retain(libc::POLLRDHUP);
        #[cfg(not(target_os = "linux"))]
        let closed = PollFlags::POLLHUP;
        poll(&mut [PollFd::new(self.borrow(), closed)], PollTimeout::ZERO) == Ok(1)
    }

    fn unread(&self) -> usize {
        rustix::io::ioctl_fionread(self.borrow()).map_or(0, |bytes| bytes as usize)
    }

    fn unacknowledged(&self) -> Option<usize> {
        if !cfg!(target_os = "linux") {
            return None;
        }
        let mut bytes: libc::c_int = 0;
        // SAFETY: the socket is open, and this request writes one integer.
        let status = unsafe { libc::ioctl(self.0, libc::TIOCOUTQ, &raw mut bytes) };
        usize::try_from(bytes).ok().filter(|_| status == 0)
    }
}

impl Socket {
    /// Keeps a backlog in this process instead of the kernel, which would keep sending it after the
    /// session's lease. It also shows soon that a slow client is reading. The kernel buffers
    /// `at_least` bytes if that is more than usual.
    pub(crate) fn buffer_little(self, at_least: usize) {
        let bytes = at_least.max(UNSENT_BYTES);
        self.limit_unsent(bytes.try_into().unwrap_or(i32::MAX));
    }

    /// Lets the kernel buffer the last replies of a connection that closes gracefully, so that they
    /// outlive this process.
    pub(crate) fn buffer_much(self) {
        self.limit_unsent(i32::MAX);
    }

    fn limit_unsent(self, bytes: i32) {
        #[cfg(target_os = "linux")]
        let _ = SockRef::from(&self.borrow()).set_tcp_notsent_lowat(bytes.cast_unsigned());
        #[cfg(not(target_os = "linux"))]
        let _ = (self, bytes);
    }

    /// Makes closing the socket reset the connection. The client's next write then fails, even if
    /// it has bytes left to read.
    pub(crate) fn reset_on_close(self) {
        let _ = SockRef::from(&self.borrow()).set_linger(Some(Duration::ZERO));
    }

    /// Lets the system close the connection if its other end reads nothing for this time. On
    /// systems other than Linux, the connection stays until their buffers are full.
    pub(crate) fn close_if_unread(self, limit: Duration) {
        #[cfg(target_os = "linux")]
        let _ = SockRef::from(&self.borrow()).set_tcp_user_timeout(Some(limit));
        #[cfg(not(target_os = "linux"))]
        let _ = (self, limit);
    }

    /// The time since data was last sent, or since the kernel established the connection.
    #[cfg(target_os = "linux")]
    pub(crate) fn since_last_sent(self) -> Option<Duration> {
        let mut length = size_of::<libc::tcp_info>() as libc::socklen_t;
        // SAFETY: `tcp_info` consists of integers, and the kernel writes at most `length` bytes.
        let info = unsafe {
            let mut info: libc::tcp_info = core::mem::zeroed();
            let (level, name, into) = (libc::IPPROTO_TCP, libc::TCP_INFO, (&raw mut info).cast());
            let status = libc::getsockopt(self.0, level, name, into, &raw mut length);
            (status == 0).then_some(info)
        };
        Some(Duration::from_millis(info?.tcpi_last_data_sent.into()))
    }

    #[cfg(not(target_os = "linux"))]
    pub(crate) const fn since_last_sent(self) -> Option<Duration> {
        None
    }

    /// Ends a connection that another task on this thread owns. That task may just have closed the
    /// descriptor, so the client's address is checked first.
    pub(crate) fn shut_down_if_from(self, address: SocketAddr) {
        let descriptor = self.borrow();
        let socket = SockRef::from(&descriptor);
        let peer = socket.peer_addr().ok().and_then(|peer| peer.as_socket());
        let peer = peer.map(|peer| (peer.ip().to_canonical(), peer.port()));
        if peer == Some((address.ip(), address.port())) {
            let _ = socket.shutdown(Shutdown::Both);
        }
    }

    fn borrow(&self) -> BorrowedFd<'_> {
        // SAFETY: the socket stays open while this value is used. It cannot be borrowed from its
        // owner, because hyper and the WebSocket library hide the stream.
        unsafe { BorrowedFd::borrow_raw(self.0) }
    }
}
