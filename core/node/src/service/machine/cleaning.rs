//! Finds expired znodes: containers that lost their last child, and znodes whose time to live has
//! passed. The caller passes the time in, and proposes their deletion.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::Machine;
use crate::base::map::Key;
use crate::service::command::ExpiredZnode;
use crate::service::tree::record::CONTAINER;
use crate::service::tree::{Lifetime, Owned, Znode};

/// The maximum encoded size of an [`ExpiredZnode`], without its path.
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

/// What a walk looks for.
#[derive(Clone, Copy)]
pub(crate) struct Search<'a> {
    pub(crate) now_ms: u64,
    /// Znodes with at least this time to live stay, because their owners could not renew them.
    pub(crate) spared_ttl_ms: u64,
    /// The milliseconds in which no time to live has run.
    pub(crate) interruptions: &'a [Range<u64>],
    pub(crate) has_containers: bool,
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
    /// Looks at up to `many` childless containers and znodes with a TTL. Returns the expired ones,
    /// and the position at which to continue; `None` after the last znode.
    #[must_use]
    pub fn expired_znodes(
        &self,
        from: Option<Cursor>,
        many: usize,
        now_ms: u64,
    ) -> (Vec<ExpiredZnode>, Option<Cursor>) {
        let search = Search {
            now_ms,
            spared_ttl_ms: u64::MAX,
            interruptions: &[],
            has_containers: true,
        };
        let slice = self.expired_within(from, (many, usize::MAX), search);
        (slice.znodes, slice.next)
    }

    /// The first millisecond in which a znode's time to live is over.
    pub(crate) fn first_ttl_end_ms(&self) -> Option<u64> {
        let first = self.tree.expirables(Key::least(0)).next()?.number();
        (first < CONTAINER).then_some(first)
    }

    /// As `expired_znodes`, but stops before the expired znodes need more than `limit_bytes` in a
    /// command. The first one is always taken.
    pub(crate) fn expired_within(
        &self,
        from: Option<Cursor>,
        (many, limit_bytes): (usize, usize),
        search: Search<'_>,
    ) -> Slice {
        let start = || from.as_ref().map_or(Key::least(0), Cursor::key);
        let overdue = self
            .tree
            .expirables(start())
            .take_while(|owned| owned.number() <= search.now_ms);
        let first_container = if start().first < CONTAINER {
            Key::least(CONTAINER)
        } else {
            start()
        };
        let containers = self
            .tree
            .expirables(first_container)
            .take_while(|_| search.has_containers);
        let mut expirables = overdue.chain(containers).peekable();
        let (mut found, mut bytes, mut seen) = (Vec::new(), 0, 0);
        for _ in 0..many {
            let cost = |path: &str| path.len() + BESIDE_PATH;
            let fits =
                |owned: &&Owned| found.is_empty() || bytes + cost(owned.path()) <= limit_bytes;
            let Some(owned) = expirables.next_if(fits) else {
                break;
            };
            seen += 1;
            let znode = self.tree.get(owned.path());
            if let Some(expired) = znode.and_then(|znode| if_expired(znode, search)) {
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

fn if_expired(znode: Znode<'_>, search: Search<'_>) -> Option<ExpiredZnode> {
    let (facts, _) = znode.open();
    let over = match facts.lifetime() {
        Lifetime::Ttl(ms) => {
            let since_write =
                |time: &Range<u64>| time.end.saturating_sub(time.start.max(facts.mtime_ms));
            let stopped: u64 = search.interruptions.iter().map(since_write).sum();
            let age = search
                .now_ms
                .saturating_sub(facts.mtime_ms)
                .saturating_sub(stopped);
            ms < age.min(search.spared_ttl_ms)
        }
        _ => true,
    };
    (over && facts.may_expire()).then(|| ExpiredZnode {
        path: znode.to_path(),
        czxid: facts.czxid,
        mzxid: facts.mzxid,
    })
}
