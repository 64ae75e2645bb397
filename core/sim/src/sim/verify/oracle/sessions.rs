//! Sessions and their ephemeral znodes, which exist exactly as long as the session.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::sync::Arc;

use super::{Verdict, broken};
use crate::base::id::{Index, SessionId};
use crate::sim::Property;

/// Sessions that are kept of each kind. No seed of the usual length has more.
const SESSIONS: usize = 1_024;

type Moments = Arc<BTreeMap<SessionId, Index>>;

#[derive(Clone, Debug, Default)]
pub(super) struct Sessions {
    /// Sessions that have ended, each with an upper bound on the zxid of its end.
    ended: Moments,
    /// Sessions that must have ended, because an ephemeral znode of theirs was gone at this zxid.
    doomed: Moments,
    /// The number of sessions that were dropped.
    pub(super) forgotten: u64,
}

impl Sessions {
    /// A session has ended by this zxid.
    pub(super) fn ended(&mut self, session: SessionId, zxid: Index) {
        self.forgotten += keep(&mut self.ended, session, zxid);
    }

    /// An ephemeral znode of the session was gone at this zxid, although no client deletes it.
    pub(super) fn doomed(&mut self, session: SessionId, zxid: Index) {
        self.forgotten += keep(&mut self.doomed, session, zxid);
    }

    /// Checks that a session which acts at this zxid has lost no ephemeral znode before.
    pub(super) fn alive(&self, session: SessionId, zxid: Index) -> Verdict {
        match self.doomed.get(&session).filter(|at| **at < zxid) {
            Some(at) => broken(
                Property::Ephemerals,
                format!(
                    "an ephemeral znode of session {session} vanished by {at}, but the session is alive at {zxid}"
                ),
            ),
            None => Ok(()),
        }
    }

    /// Checks that the session of a znode which exists at this zxid has not ended before.
    pub(super) fn over(&self, owner: SessionId, zxid: Index, what: &str) -> Verdict {
        match self.ended.get(&owner).filter(|at| **at <= zxid) {
            Some(at) if owner != SessionId(0) => broken(
                Property::Ephemerals,
                format!("{what} exists at {zxid}, but its session {owner} ended by {at}"),
            ),
            _ => Ok(()),
        }
    }
}

/// Keeps the earliest zxid of each session. Returns the number of sessions that were dropped.
fn keep(moments: &mut Moments, session: SessionId, zxid: Index) -> u64 {
    if moments.get(&session).is_some_and(|known| *known <= zxid) {
        return 0;
    }
    let moments = Arc::make_mut(moments);
    moments.insert(session, zxid);
    if moments.len() <= SESSIONS {
        return 0;
    }
    moments.pop_first();
    1
}
