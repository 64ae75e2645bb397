//! The resource side of fencing.
//!
//! Each holder of a lock gets a higher token than the previous one. By rejecting any token lower
//! than the highest it has seen, a resource protects itself from a former holder that has not yet
//! noticed losing the lock. A [`Fence`] lives with the resource and needs no client or server.

use crate::base::id::Index;

/// Tracks the highest fencing token that a resource has seen.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Fence {
    greatest: Index,
}

impl Fence {
    /// Returns the highest token accepted so far, or 0 if there is none.
    #[must_use]
    pub const fn greatest(&self) -> Index {
        self.greatest
    }

    /// Accepts the token unless a higher one has already been accepted.
    ///
    /// # Errors
    /// Returns the highest accepted token if this one is stale.
    pub fn admit(&mut self, token: Index) -> Result<(), Index> {
        if token < self.greatest {
            return Err(self.greatest);
        }
        self.greatest = token;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::Fence;
    use crate::base::id::Index;

    #[test]
    fn a_lesser_token_is_refused_once_a_greater_one_was_seen() {
        let mut fence = Fence::default();
        assert_eq!(fence.admit(Index(7)), Ok(()));
        assert_eq!(fence.admit(Index(7)), Ok(()), "its holder comes again");
        assert_eq!(fence.admit(Index(9)), Ok(()));
        assert_eq!(fence.admit(Index(7)), Err(Index(9)));
        assert_eq!(fence.greatest(), Index(9));
    }
}
