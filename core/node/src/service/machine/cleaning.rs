//! Finds expired znodes: containers that lost their last child, and znodes whose time to live has passed. The
//! caller passes the time in, and proposes their deletion.

use alloc::string::String;
use alloc::vec::Vec;

use super::Machine;
use crate::base::map::Key;
use crate::service::command::ExpiredZnode;
use crate::service::tree::record::CONTAINER;
use crate::service::tree::{Lifetime, Owned, Znode};

/// The most encoded bytes of an [`ExpiredZnode`] beside its path.
const BESIDE_PATH: usize = 24;

/// The position of a walk over containers and znodes with a time to live.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cursor {
    number: u64,
    path: String,
}

impl Cursor {
    fn key(&self) -> Key<'_> {
        Key {
            first: self.number,
            rest: self.path.as_bytes(),
        }
    }
}

/// What one step of such a walk has found.
pub(crate) struct Slice {
    /// The expired znodes.
    pub(crate) znodes: Vec<ExpiredZnode>,
    /// How many znodes it looked at.
    pub(crate) seen: u64,
    /// Where to continue; `None` after the last znode.
    pub(crate) next: Option<Cursor>,
}

impl Machine {
    /// Looks at up to `many` containers and znodes with a time to live. Returns the expired ones, and the
    /// position at which to go on; `None` after the last znode.
    #[must_use]
    pub fn expired_znodes(
        &self,
        from: Option<Cursor>,
        many: usize,
        now_ms: u64,
    ) -> (Vec<ExpiredZnode>, Option<Cursor>) {
        let slice = self.expired_within(from, (many, usize::MAX), now_ms, true);
        (slice.znodes, slice.next)
    }

    /// The first millisecond in which a znode's time to live is over.
    pub(crate) fn first_ttl_end_ms(&self) -> Option<u64> {
        let first = self.tree.expirables(Key::least(0)).next()?.number();
        (first < CONTAINER).then_some(first)
    }

    /// As `expired_znodes`, but stops before the expired znodes need more than `limit_bytes` in a command. The first one
    /// is always taken.
    pub(crate) fn expired_within(
        &self,
        from: Option<Cursor>,
        (many, limit_bytes): (usize, usize),
        now_ms: u64,
        with_containers: bool,
    ) -> Slice {
        let start = || from.as_ref().map_or(Key::least(0), Cursor::key);
        let overdue = self
            .tree
            .expirables(start())
            .take_while(|owned| owned.number() <= now_ms);
        let first_container = if start().first < CONTAINER {
            Key::least(CONTAINER)
        } else {
            start()
        };
        let containers = self
            .tree
            .expirables(first_container)
            .take_while(|_| with_containers);
        let mut expirables = overdue.chain(containers).peekable();
        let (mut found, mut bytes, mut seen) = (Vec::new(), 0, 0);
        for _ in 0..many {
            let cost = |path: &str| path.len() + BESIDE_PATH;
            let fits = |it: &&Owned| found.is_empty() || bytes + cost(it.path()) <= limit_bytes;
            let Some(owned) = expirables.next_if(fits) else {
                break;
            };
            seen += 1;
            let znode = self.tree.get(owned.path());
            if let Some(expired) = znode.and_then(|znode| if_expired(znode, now_ms)) {
                bytes += cost(&expired.path);
                found.push(expired);
            }
        }
        let next = expirables.next().map(|owned| Cursor {
            number: owned.number(),
            path: owned.path().into(),
        });
        Slice {
            znodes: found,
            seen,
            next,
        }
    }
}

fn if_expired(znode: Znode<'_>, now_ms: u64) -> Option<ExpiredZnode> {
    let (facts, _) = znode.open();
    let over = match facts.lifetime() {
        Lifetime::Container => facts.counter != 0,
        Lifetime::Ttl(ms) => ms < now_ms.saturating_sub(facts.mtime_ms),
        Lifetime::Persistent | Lifetime::Ephemeral(_) => false,
    };
    (over && facts.num_children == 0).then(|| ExpiredZnode {
        path: znode.to_path(),
        czxid: facts.czxid,
        mzxid: facts.mzxid,
    })
}
