//! The resource's half of fencing tokens. Each holder of a lock gets a greater token than the holder before. A resource
//! that refuses lower tokens than it has seen is safe from an earlier holder that has not yet noticed its loss. A
//! [`Fence`] belongs beside the resource, and needs neither client nor server.

use crate::base::id::Index;

/// The greatest fencing token that a resource has seen.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Fence {
    greatest: Index,
}

impl Fence {
    /// The greatest accepted token; 0 before the first.
    #[must_use]
    pub const fn greatest(&self) -> Index {
        self.greatest
    }

    /// Accepts the token unless a greater one was accepted before.
    ///
    /// # Errors
    /// Returns the greater token.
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
