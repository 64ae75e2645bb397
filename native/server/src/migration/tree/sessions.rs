//! The sessions of a ZooKeeper server, and which of them a new cluster takes over.

use core::fmt;

use otterkeeper_node::base::id::SessionId;
use otterkeeper_node::service::machine::ImportedSession;

use super::{Tree, is_ttl};

/// The outcome for ZooKeeper's sessions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settled {
    kept: Count,
    ended: Count,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct Count {
    sessions: usize,
    ephemerals: usize,
}

impl Tree {
    pub(in crate::migration) fn add_session(&mut self, session: u64, timeout_ms: u32) {
        self.sessions.insert(session, timeout_ms);
    }

    pub(in crate::migration) fn remove_session(&mut self, session: u64) {
        self.sessions.remove(&session);
    }

    pub fn sessions(&self) -> Vec<ImportedSession> {
        let sessions = self.sessions.iter();
        sessions.map(|(id, ms)| (SessionId(*id), *ms)).collect()
    }

    /// Keeps all sessions, including those whose id looks like a time to live. Server 255 makes
    /// such ids if it started within 2^24 ms of its machine's boot.
    pub fn keep_sessions(&mut self) -> Settled {
        self.settle_sessions(true)
    }

    /// Ends all sessions, for a cluster whose feature level cannot hold them.
    pub(crate) fn end_sessions(&mut self) -> Settled {
        self.settle_sessions(false)
    }

    /// Also deletes ephemeral znodes that have no session, as ZooKeeper does when it starts.
    fn settle_sessions(&mut self, keep: bool) -> Settled {
        let (mut kept, mut ended) = (Count::default(), Count::default());
        let mut doomed = Vec::new();
        for (owner, paths) in &self.owned {
            let has_session = self.sessions.contains_key(owner);
            if has_session && keep {
                kept.ephemerals += paths.len();
            } else if has_session || !is_ttl(*owner) {
                doomed.extend(paths.iter().cloned());
            }
        }
        ended.sessions = self.sessions.extract_if(.., |_, _| !keep).count();
        (kept.sessions, ended.ephemerals) = (self.sessions.len(), doomed.len());
        // The deletions get a zxid of their own, so that restored watches fire.
        self.zxid += u64::from(!doomed.is_empty());
        for path in doomed {
            self.delete(&path, self.zxid);
        }
        Settled { kept, ended }
    }
}

impl fmt::Display for Settled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Carried over: {}", self.kept)?;
        if self.ended != Count::default() {
            write!(f, ". Ended: {}", self.ended)?;
        }
        Ok(())
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sessions, ephemerals) = (self.sessions, self.ephemerals);
        write!(
            f,
            "sessions ({sessions}) and ephemeral znodes ({ephemerals})"
        )
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::NodeId;
    use otterkeeper_node::members::Configuration;
    use otterkeeper_node::node::Inheritance;

    use super::*;
    use crate::migration::snapshot;
    use crate::migration::transaction::{CONTAINER, Change, Create, TTL, Transaction};

    const OF_SERVERS: [u64; 6] = [0, 1, 127, 128, 200, 255];
    const LIKE_A_TTL: u64 = TTL | 0x5_0000;
    const WITHOUT_SESSION: u64 = 77;
    const MARKS: [u64; 3] = [0, CONTAINER, TTL | 60_000];

    const fn session(server: u64) -> u64 {
        server << 56 | 0x123 << 36
    }

    /// One znode for each owner. The session of server 200 has closed.
    fn tree() -> Tree {
        let mut tree = Tree::new();
        let mut apply = |session, change| {
            tree.apply(Transaction {
                session,
                zxid: 1,
                time_ms: 1,
                change,
            });
        };
        let sessions = [&OF_SERVERS.map(session)[..], &[LIKE_A_TTL]].concat();
        for session in &sessions {
            apply(*session, Change::OpenSession { timeout_ms: 10_000 });
        }
        for owner in sessions.iter().chain(&MARKS).chain(&[WITHOUT_SESSION]) {
            let create = Create {
                path: format!("/{owner:x}"),
                data: None,
                acl: Vec::new(),
                owner: *owner,
                cversion: -1,
            };
            apply(*owner, Change::Create(create));
        }
        // Before version 3.6, this transaction names no paths.
        apply(session(200), Change::CloseSession { paths: Vec::new() });
        tree
    }

    fn owners(tree: &Tree) -> Vec<u64> {
        let mut owners: Vec<u64> = tree.znodes.values().map(|znode| znode.stat.owner).collect();
        owners.sort_unstable();
        owners.dedup();
        owners
    }

    #[test]
    fn sessions_of_every_server_id_stay_with_their_znodes() {
        let mut tree = tree();
        assert_eq!(
            tree.keep_sessions().to_string(),
            "Carried over: sessions (6) and ephemeral znodes (6). Ended: sessions (0) and ephemeral znodes (1)"
        );
        let [a, b, c, d, e] = [0, 1, 127, 128, 255].map(session);
        let kept = [a, b, c, d, LIKE_A_TTL, e];
        assert_eq!(tree.sessions(), kept.map(|id| (SessionId(id), 10_000)));
        let mut expected = [&kept[..], &MARKS].concat();
        expected.sort_unstable();
        assert_eq!(owners(&tree), expected);
    }

    #[test]
    fn the_way_back_leaves_out_the_znodes_of_all_sessions() {
        let mut tree = tree();
        tree.keep_sessions();
        let (machine, last, stamp) = tree.build_machine([1; 32]).unwrap();
        let data = Inheritance::new(machine, last, stamp).with_sessions(tree.sessions());
        let own = Configuration::of_voters([NodeId(1)]).members()[0].clone();
        let (_, machine) = data.found(own, [2; 32], stamp);
        let mut bytes = Vec::new();
        snapshot::write(&machine, &mut bytes).unwrap();
        let has = |owner: u64| {
            let path = format!("/{owner:x}");
            bytes
                .windows(path.len())
                .any(|window| window == path.as_bytes())
        };
        assert!(MARKS.into_iter().all(has));
        assert!(!has(LIKE_A_TTL) && !has(session(255)));
    }

    #[test]
    fn containers_and_ttl_znodes_outlive_all_sessions() {
        let mut tree = tree();
        tree.end_sessions();
        assert_eq!((owners(&tree), tree.sessions()), (MARKS.into(), vec![]));
    }
}
