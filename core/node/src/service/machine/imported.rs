//! Sessions that came from ZooKeeper.
// See docs/design-rules.md#imported-sessions.

use alloc::string::String;
use alloc::vec::Vec;

use super::Machine;
use crate::base::id::{Index, NodeId, SessionId};
use crate::base::map::Key;
use crate::config::IMPORTED_SESSIONS_LEVEL;
use crate::request::Password;
use crate::service::command::{MirroredChange, MirroredZnode, Origin};
use crate::service::session::Session;
use crate::service::stored::StoredStat;
use crate::service::tree::record::{FIRST_TTL_LIKE, Record, is_ttl_like};

/// The path of the change that carries a mirror's sessions. No znode has it, because it is not a
/// valid path.
const SESSIONS: &str = "sessions";
/// The distance between the alternative IDs that one log entry may give a session. Log indexes stay
/// below it.
const ID_STRIDE: u64 = 1 << 58;

/// A session of ZooKeeper: its id, and its timeout in milliseconds.
pub type ImportedSession = (SessionId, u32);

impl MirroredChange {
    /// ZooKeeper's sessions, for the request that ends a mirror. See
    /// [`Machine::can_import_sessions`].
    #[must_use]
    pub fn sessions(sessions: &[ImportedSession]) -> Self {
        let mut data = Vec::with_capacity(sessions.len() * 12);
        for (id, timeout_ms) in sessions {
            data.extend(id.0.to_be_bytes());
            data.extend(timeout_ms.to_be_bytes());
        }
        Self {
            path: SESSIONS.into(),
            znode: Some(MirroredZnode {
                data: Some(data.into()),
                acl: None,
                stat: StoredStat::default(),
            }),
        }
    }
}

impl Machine {
    /// Whether the feature level allows sessions from ZooKeeper.
    #[must_use]
    pub fn can_import_sessions(&self) -> bool {
        IMPORTED_SESSIONS_LEVEL <= self.features()
    }

    /// Adds sessions that no connection has attached yet.
    pub(crate) fn import_sessions(&mut self, sessions: impl IntoIterator<Item = ImportedSession>) {
        for session in sessions {
            self.import_session(session);
        }
        if self.sessions.from(FIRST_TTL_LIKE).next().is_some() {
            self.claim_znodes();
        }
    }

    pub(crate) fn import_session(&mut self, (id, timeout_ms): ImportedSession) {
        let session = Session {
            timeout_ms,
            epoch: Index(0),
            origin: Origin {
                node: NodeId(0),
                incarnation: 0,
                ticket: 0,
            },
            next_number: 1,
        };
        if id != SessionId(0) && self.sessions.insert(id, session, None) {
            self.sessions.set_imported(id, true);
        }
    }

    /// Turns znodes that were mistaken for TTL znodes into ephemeral znodes of their sessions. None
    /// of them can be a real TTL znode: ZooKeeper allows TTLs only with server IDs below 255, and
    /// only higher IDs produce such session IDs.
    fn claim_znodes(&mut self) {
        let is_owned = |path: &&str| {
            let owner = self.tree.get(path).map(|znode| znode.open().0.owner);
            owner.is_some_and(|owner| is_ttl_like(owner) && self.sessions.is_imported(owner))
        };
        let all = self
            .tree
            .expirables(Key::least(0))
            .map(|owned| owned.path());
        let paths = Vec::from_iter(all.filter(is_owned).map(String::from));
        for path in paths {
            if let Some(mut old) = self.tree.take(&path) {
                old.facts.has_ttl_like_session = true;
                self.tree
                    .put(Record::new(&path, &old.facts, old.record.data()));
            }
        }
    }

    /// Adds the sessions of this change. Returns `false` if it is the change of a znode.
    pub(super) fn import_mirrored_sessions(&mut self, change: &MirroredChange) -> bool {
        if change.path != SESSIONS || !self.can_import_sessions() {
            return false;
        }
        let data = change
            .znode
            .as_ref()
            .and_then(|znode| znode.data.as_deref());
        let (mut rest, mut sessions) = (data.unwrap_or_default(), Vec::new());
        while let Some((id, after)) = rest.split_first_chunk()
            && let Some((timeout_ms, after)) = after.split_first_chunk()
        {
            let id = SessionId(u64::from_be_bytes(*id));
            sessions.push((id, u32::from_be_bytes(*timeout_ms)));
            rest = after;
        }
        self.import_sessions(sessions);
        true
    }

    pub(super) fn revoke_imported_passwords(&mut self) {
        let before = self.sessions.clone();
        for (id, _) in before.iter().filter(|(id, _)| before.is_imported(*id)) {
            self.sessions.set_imported(id, false);
        }
    }

    /// The id for the session that this entry opens: its index, unless an imported session has
    /// that.
    pub(super) fn free_id(&self, index: Index) -> SessionId {
        let mut id = SessionId(index.0);
        while self.session(id).is_some() {
            id.0 = id.0.wrapping_add(ID_STRIDE);
        }
        id
    }
}

/// The password that ZooKeeper gives a session: the first bytes of `java.util.Random`, seeded with
/// the id and a constant.
pub(crate) fn password(session: SessionId) -> Password {
    const MULTIPLIER: u64 = 0x5_DEEC_E66D;
    let mut state = session.0 ^ 0xB341_5C00 ^ MULTIPLIER;
    let mut password = [0; 16];
    for word in password.chunks_exact_mut(4) {
        state = state.wrapping_mul(MULTIPLIER).wrapping_add(11);
        word.copy_from_slice(&((state >> 16) as u32).to_le_bytes());
    }
    password
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are what Java printed.
    #[test]
    fn passwords_are_those_of_java() {
        let of = |id| u128::from_be_bytes(password(SessionId(id)));
        assert_eq!(
            of(0x0100_000A_BCDE_0001),
            0x53ab5f53_6ddae5c0_130a7bf1_328daf11
        );
        assert_eq!(
            of(0xC800_0123_4567_0002),
            0x25a2a0d2_3c307b30_b79d55f3_7e084b7b
        );
    }
}
