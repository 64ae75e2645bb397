//! What a transaction can demand of a znode, beyond its version.

use serde::{Deserialize, Serialize};

use super::Stat;
use crate::base::id::Index;

/// The feature level from which a cluster checks a [`Condition`], and chooses inherited ACLs when
/// it applies a write.
pub const CONDITIONS_LEVEL: u32 = 7;

/// A condition on a znode. A version starts again when a znode is recreated, but a zxid is never
/// reused.
///
/// Another zxid fails with `BadVersion`. The client must be allowed to read the znode or its
/// parent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Condition {
    /// It is the znode that this zxid created.
    Czxid(Index),
    /// Its data has not been set since this zxid, and it has not been recreated.
    Mzxid(Index),
    /// No child has been created or deleted since this zxid.
    Pzxid(Index),
    /// The client may delete its children. Otherwise, the error is `NoAuth`.
    MayDeleteChildren,
}

impl Condition {
    /// Whether a znode with this Stat has the zxid, if the condition names one.
    #[must_use]
    pub fn matches(self, stat: &Stat) -> bool {
        match self {
            Self::Czxid(zxid) => zxid == stat.czxid,
            Self::Mzxid(zxid) => zxid == stat.mzxid,
            Self::Pzxid(zxid) => zxid == stat.pzxid,
            Self::MayDeleteChildren => true,
        }
    }
}
