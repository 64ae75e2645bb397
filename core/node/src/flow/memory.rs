//! The memory of all client connections of a member: output that has not been sent yet, and
//! requests that have not reached the node yet.
// See docs/design-rules.md#connection-memory.

mod intake;
mod unsent;
mod waiting_line;

pub use self::intake::Input;
pub(super) use self::intake::Intake;
pub use self::unsent::Output;
pub(super) use self::unsent::Unsent;
use crate::base::time::Span;

/// A client that neither reads its output nor continues its request loses its connection after
/// this long, even if nobody needs the memory.
const STALL_LIMIT: Span = Span::from_ms(30_000);

/// Identifies a connection of any protocol, with or without a session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct AccountId(pub(super) u64);

/// Why a connection must close at once, and drop what it holds. Its session stays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Eviction {
    /// Its client has read none of its output for a long time.
    StalledReader,
    /// Other reads were waiting for its memory, and the link was not full.
    SlowReader,
    /// It was furthest behind when unsent events exceeded the allowance.
    TooManyEvents,
    /// Its client has stopped in the middle of a request.
    StalledRequest,
    /// Its client has left this many bytes unread, which is more than one connection may hold.
    Overrun(usize),
}

/// What happens to a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    /// It retries, and reports its output.
    Wake,
    /// It closes. Its memory is no longer counted.
    Evict(Eviction),
}
