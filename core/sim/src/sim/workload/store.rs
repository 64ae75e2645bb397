//! A store outside of the cluster that a lock protects. It knows nothing of sessions. Unless it
//! checks the fencing token, it accepts the write of a client that has lost the lock and does not
//! know it yet.

use alloc::string::String;

use crate::base::id::Index;
use crate::recipe::fence::Fence;
use crate::sim::ClientId;

/// The store that a lock protects.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Store {
    /// The last value, and the client that wrote it.
    pub value: Option<(ClientId, String)>,
    /// The number of writes that the store accepted.
    pub writes: u64,
    fence: Fence,
}

impl Store {
    /// The greatest fencing token that the store has seen.
    #[must_use]
    pub const fn greatest(&self) -> Index {
        self.fence.greatest()
    }

    /// Writes a value. With a token, the store refuses the write if it has seen a greater one.
    pub(crate) fn write(
        &mut self,
        client: ClientId,
        value: String,
        token: Option<Index>,
    ) -> Result<(), Index> {
        if let Some(token) = token {
            self.fence.admit(token)?;
        }
        self.value = Some((client, value));
        self.writes += 1;
        Ok(())
    }
}
