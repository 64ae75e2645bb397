//! Creates the missing part of a path, for recipes, the command line and the HTTP API alike.

use alloc::string::String;
use core::mem;

use crate::request::Error;

/// Walks down to a znode that is known to be missing. The caller creates each [`Parents::path`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Parents {
    path: String,
    /// The length of the path's prefix that exists or is being created.
    made: usize,
    /// Whether the previous ancestor was refused, so that it may be missing.
    was_refused: bool,
}

impl Parents {
    /// Starts at the topmost ancestor of `path`.
    #[must_use]
    pub fn new(path: &str) -> Self {
        let mut parents = Self::before(path);
        parents.descend();
        parents
    }

    /// Like [`Parents::new`], but positioned before the topmost ancestor, so advance it first.
    pub(super) fn before(path: &str) -> Self {
        Self {
            path: path.into(),
            made: 0,
            was_refused: false,
        }
    }

    /// The znode to create next.
    #[must_use]
    pub fn path(&self) -> &str {
        self.path.get(..self.made).unwrap_or_default()
    }

    /// Handles the result of creating the current path. Returns whether the whole path exists.
    ///
    /// # Errors
    /// If a missing znode cannot be created.
    pub fn advance(&mut self, error: Option<Error>) -> Result<bool, Error> {
        let is_last = self.is_last();
        let was_refused = mem::take(&mut self.was_refused);
        match error {
            None | Some(Error::NodeExists) if is_last => return Ok(true),
            None | Some(Error::NodeExists) => {}
            // Permissions are checked before existence, so only the next step can tell.
            Some(Error::NoAuth) if !is_last => self.was_refused = true,
            Some(Error::NoNode) if was_refused => return Err(Error::NoAuth),
            // Another client has deleted a parent meanwhile.
            Some(Error::NoNode) => self.made = 0,
            Some(error) => return Err(error),
        }
        self.descend();
        Ok(false)
    }

    pub(super) fn is_last(&self) -> bool {
        self.made >= self.path.len()
    }

    fn descend(&mut self) {
        let rest = self.path.get(self.made + 1..).unwrap_or_default();
        let length = rest.find('/').unwrap_or(rest.len());
        self.made = (self.made + 1 + length).min(self.path.len());
    }
}
