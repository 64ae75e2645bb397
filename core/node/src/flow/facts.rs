//! What a driver tells flow control when it asks. Most requests need few of these facts.

use crate::base::time::Time;
use crate::node::View;

/// The member that a connection belongs to.
pub trait Host {
    /// The time on its clock.
    fn now(&self) -> Time;
    /// Gives `look` a view of its node.
    fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> R;
}

/// The state of a client's socket.
pub trait Socket {
    /// Whether it would accept bytes now.
    fn has_room(&self) -> bool;
    /// Whether the client has closed or reset it, even if some input is unread.
    fn is_closed(&self) -> bool;
    /// The bytes that have arrived and are not read yet.
    fn unread(&self) -> usize;
    /// The written bytes that the client has not acknowledged, if the system reports them.
    fn unacknowledged(&self) -> Option<usize>;
}
