//! Small tools for every layer above: those of the protocol, and batches, varints and collections that clones share.

pub(crate) mod batch;
#[doc(hidden)]
pub mod cow_deque;
#[doc(hidden)]
pub mod map;
pub(crate) mod prefix;
pub(crate) mod varint;

/// See [`otterkeeper_protocol::base::hash`].
pub mod hash {
    pub(crate) use otterkeeper_protocol::base::hash::of_two;
    pub use otterkeeper_protocol::base::hash::{of_bytes, of_words};
}

/// See [`otterkeeper_protocol::base::id`].
pub mod id {
    pub use otterkeeper_protocol::base::id::{
        ConnId, Index, LogId, NodeId, ReplicaId, SaveId, SessionId, Term, WriteId,
    };
}

/// See [`otterkeeper_protocol::base::rng`].
pub mod rng {
    pub use otterkeeper_protocol::base::rng::Rng;
}

/// See [`otterkeeper_protocol::base::time`].
pub mod time {
    pub use otterkeeper_protocol::base::time::{Span, Time};
}

#[doc(hidden)]
pub mod words {
    pub use otterkeeper_protocol::base::words::{quoted, split};
}
