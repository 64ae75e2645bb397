//! Positions in the history of changes, from which watches resume.

use core::fmt;
use core::num::ParseIntError;
use core::str::FromStr;

use crate::base::id::Index;

/// The position after one change. All members apply the changes of a transaction in the same order,
/// so it is valid on any of them. A zxid converts into the position after its whole transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct WatchCursor {
    zxid: Index,
    seen: u32,
}

const ALL: u32 = u32::MAX;

impl WatchCursor {
    /// The position after the first `seen` changes of a transaction.
    #[must_use]
    pub const fn new(zxid: Index, seen: u32) -> Self {
        Self { zxid, seen }
    }

    /// The transaction.
    #[must_use]
    pub const fn zxid(self) -> Index {
        self.zxid
    }

    /// How many of its changes come before this position, or `None` for all of them.
    #[must_use]
    pub fn seen(self) -> Option<u32> {
        (self.seen != ALL).then_some(self.seen)
    }

    /// The last transaction that is known to lie entirely before this position.
    #[must_use]
    pub fn completed(self) -> Index {
        Index(self.zxid.0.saturating_sub(u64::from(self.seen != ALL)))
    }

    /// The position after the next change, which belongs to the transaction `zxid`.
    #[must_use]
    pub fn next(self, zxid: Index) -> Self {
        Self::new(
            zxid,
            if zxid == self.zxid {
                self.seen.saturating_add(1)
            } else {
                1
            },
        )
    }
}

impl From<Index> for WatchCursor {
    fn from(zxid: Index) -> Self {
        Self::new(zxid, ALL)
    }
}

impl fmt::Display for WatchCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.zxid.0)?;
        self.seen().map_or(Ok(()), |seen| write!(f, ":{seen}"))
    }
}

impl FromStr for WatchCursor {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        Ok(match text.split_once(':') {
            Some((zxid, seen)) => Self::new(Index(zxid.parse()?), seen.parse()?),
            None => Index(text.parse()?).into(),
        })
    }
}
