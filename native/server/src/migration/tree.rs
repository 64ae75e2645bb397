//! The znodes of a ZooKeeper server. Its transactions change them by ZooKeeper's own rules, because
//! its snapshots are written while changes continue: the log after a snapshot repeats some that the
//! snapshot has already.

use core::ops::Bound::{Excluded, Included, Unbounded};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::bail;
use otterkeeper_node::base::id::{Index, LogId, Term};
use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::config::{MAX_COUNTER, MAX_REQUEST_BYTES, NodeConfig};
use otterkeeper_node::request::Acl;
use otterkeeper_node::service::acl;
use otterkeeper_node::service::machine::{Machine, StoredStat, StoredZnode};
use otterkeeper_node::service::path::{self};
use otterkeeper_node::service::quota::{self, Usage};

use super::transaction::{CONTAINER, Change, Create, TTL, Transaction};

mod mirrored;
mod sessions;

/// How many znodes exist in both trees at once during an import.
const BATCH: usize = 256;

#[derive(Default)]
pub struct Tree {
    znodes: BTreeMap<Box<str>, Znode>,
    /// The distinct ACLs of the znodes.
    lists: BTreeSet<Arc<[Acl]>>,
    /// The timeout of each session, in milliseconds.
    sessions: BTreeMap<u64, u32>,
    /// The znodes of each session, and of each time to live: the owner alone does not always show
    /// which it is.
    owned: BTreeMap<u64, BTreeSet<Box<str>>>,
    /// The last change.
    zxid: u64,
    /// The last change that is known to come from a client. A snapshot shows no deletions.
    pub(super) last_write: u64,
    time_ms: u64,
    /// The paths of the znodes that have changed since `take_changed`; `None` before the first
    /// call.
    changed: Option<BTreeSet<Box<str>>>,
}

pub(super) struct Znode {
    pub(super) data: Option<Box<[u8]>>,
    pub(super) acl: List,
    pub(super) stat: StoredStat,
}

/// The access control list of a znode.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum List {
    Open,
    Of(Arc<[Acl]>),
    /// The snapshot does not have the list, because it is newer than the start of the snapshot. The
    /// log has it.
    Later,
}

impl Tree {
    /// The znodes of a ZooKeeper without any transaction.
    pub(super) fn new() -> Self {
        let mut tree = Self::default();
        tree.add_system();
        tree
    }

    /// The zxid of the last change.
    pub const fn zxid(&self) -> u64 {
        self.zxid
    }

    pub(super) fn set_zxid(&mut self, zxid: u64) {
        self.zxid = zxid;
    }

    pub fn count(&self) -> usize {
        self.znodes.len()
    }

    /// Names the setting to raise if the largest znode would not fit into a request.
    pub fn oversized(&self, request_bytes: u32) -> Option<String> {
        /// The header of a `setData`, its two lengths and the version.
        const OVERHEAD: usize = 20;
        let sizes = self.znodes.iter().map(|(path, znode)| {
            let data = znode.data.as_deref().unwrap_or_default();
            (OVERHEAD + path.len() + data.len(), path)
        });
        let (bytes, path) = sizes.max()?;
        (bytes > request_bytes as usize).then(|| {
            format!("{path} is too large to rewrite unless --request-bytes is at least {bytes}")
        })
    }

    /// Whether the ACL of some znode has the scheme `sasl`.
    pub(super) fn has_sasl_acls(&self) -> bool {
        // A list stays in the set after its last znode is gone.
        let in_use = self.lists.iter().filter(|list| Arc::strong_count(list) > 1);
        let mut entries = in_use.flat_map(|list| list.iter());
        entries.any(|entry| entry.scheme == "sasl")
    }

    /// The ensemble's configuration. It is empty for a standalone server, and before ZooKeeper 3.5.
    pub fn configuration(&self) -> String {
        let znode = self.znodes.get(path::CONFIG);
        let data = znode.and_then(|znode| znode.data.as_deref());
        String::from_utf8_lossy(data.unwrap_or_default()).into_owned()
    }

    /// Adds a znode of a snapshot; returns `false` without its parent.
    pub(super) fn add(&mut self, path: &str, znode: Znode) -> bool {
        if path != "/" {
            let Some(parent) = self.znodes.get_mut(path::parent(path)) else {
                return false;
            };
            parent.stat.num_children += 1;
        }
        self.time_ms = self.time_ms.max(znode.stat.mtime_ms);
        // Elections rewrite the configuration without a transaction.
        if path != path::CONFIG {
            self.last_write = self.last_write.max(znode.stat.mzxid.0);
        }
        self.insert(path, znode);
        true
    }

    fn insert(&mut self, path: &str, znode: Znode) {
        let owner = znode.stat.owner;
        if !matches!(owner, 0 | CONTAINER) {
            self.owned.entry(owner).or_default().insert(path.into());
        }
        self.znodes.insert(path.into(), znode);
    }

    pub(super) fn list(&mut self, list: Vec<Acl>) -> List {
        if list.is_empty() || list == [Acl::open()] {
            return List::Open;
        }
        if let Some(known) = self.lists.get(&list[..]) {
            return List::Of(Arc::clone(known));
        }
        let list: Arc<[Acl]> = list.into();
        self.lists.insert(Arc::clone(&list));
        List::Of(list)
    }

    pub(super) fn apply(&mut self, transaction: Transaction) {
        if !transaction.is_housekeeping() {
            self.last_write = self.last_write.max(transaction.zxid);
        }
        let Transaction {
            session,
            zxid,
            time_ms,
            change,
        } = transaction;
        self.change(change, session, (zxid, time_ms));
        self.zxid = self.zxid.max(zxid);
        self.time_ms = self.time_ms.max(time_ms);
    }

    /// Applies a change, except for the parts that the snapshot already includes.
    fn change(&mut self, change: Change, session: u64, moment: (u64, u64)) {
        match change {
            Change::Create(create) => self.create(create, moment),
            Change::Delete { path } => self.delete(&path, moment.0),
            Change::SetData {
                path,
                data,
                version,
            } => {
                if let Some(znode) = self.znodes.get_mut(&*path) {
                    znode.data = data;
                    znode.stat.version = version;
                    znode.stat.mzxid = Index(moment.0);
                    znode.stat.mtime_ms = moment.1;
                }
                self.touch(&path);
            }
            Change::SetAcl { path, acl, version } => {
                let list = self.list(acl);
                if let Some(znode) = self.znodes.get_mut(&*path) {
                    znode.acl = list;
                    znode.stat.aversion = version;
                }
                self.touch(&path);
            }
            Change::OpenSession { timeout_ms } => self.add_session(session, timeout_ms),
            Change::CloseSession { paths } => {
                self.sessions.remove(&session);
                paths.iter().for_each(|path| self.delete(path, moment.0));
                let left = self.owned.remove(&session).unwrap_or_default();
                left.iter().for_each(|path| self.delete(path, moment.0));
            }
            Change::All(all) => {
                for change in all {
                    self.change(change, session, moment);
                }
            }
            Change::Nothing => {}
        }
    }

    fn create(&mut self, create: Create, (zxid, time_ms): (u64, u64)) {
        let Create { path, data, .. } = create;
        let acl = self.list(create.acl);
        self.touch(&path);
        self.touch(path::parent(&path));
        let is_new = !self.znodes.contains_key(&*path);
        let Some(parent) = self.znodes.get_mut(path::parent(&path)) else {
            return;
        };
        let parent = &mut parent.stat;
        let cversion = match create.cversion {
            -1 => parent.cversion.wrapping_add(1),
            cversion => cversion,
        };
        if parent.cversion < cversion {
            parent.cversion = cversion;
            parent.pzxid = Index(zxid);
        }
        if !is_new {
            if let Some(znode) = self.znodes.get_mut(&*path)
                && znode.acl == List::Later
            {
                znode.acl = acl;
            }
            return;
        }
        parent.num_children += 1;
        let stat = StoredStat {
            czxid: Index(zxid),
            mzxid: Index(zxid),
            pzxid: Index(zxid),
            ctime_ms: time_ms,
            mtime_ms: time_ms,
            owner: create.owner,
            ..StoredStat::default()
        };
        self.insert(&path, Znode { data, acl, stat });
    }

    fn delete(&mut self, path: &str, zxid: u64) {
        self.touch(path);
        self.touch(path::parent(path));
        let old = self.znodes.remove(path);
        if let Some(parent) = self.znodes.get_mut(path::parent(path)) {
            parent.stat.pzxid = parent.stat.pzxid.max(Index(zxid));
            parent.stat.num_children -= u32::from(old.is_some());
        }
        let Some(old) = old else { return };
        self.forget(path, &old.stat);
        if 0 < old.stat.num_children {
            // The snapshot has these znodes from later changes, which the log will replay.
            let (from, behind) = (format!("{path}/"), format!("{path}0"));
            let below = self
                .znodes
                .range::<str, _>((Included(&*from), Excluded(&*behind)));
            let below: Vec<Box<str>> = below.map(|(path, _)| path.clone()).collect();
            for path in below {
                self.touch(&path);
                if let Some(old) = self.znodes.remove(&path) {
                    self.forget(&path, &old.stat);
                }
            }
        }
    }

    /// Notes that this znode has changed.
    fn touch(&mut self, path: &str) {
        if let Some(changed) = &mut self.changed {
            changed.insert(path.into());
        }
    }

    /// The paths of the znodes that have changed since the last call; `None` if that is not known.
    pub(super) fn take_changed(&mut self) -> Option<BTreeSet<Box<str>>> {
        self.changed.replace(BTreeSet::new())
    }

    /// Forgets what has changed, because a mirror has received only some of the changes.
    pub(super) fn forget_changed(&mut self) {
        self.changed = None;
    }

    /// Removes a znode from the list of its owner.
    fn forget(&mut self, path: &str, stat: &StoredStat) {
        if let Some(own) = self.owned.get_mut(&stat.owner) {
            own.remove(path);
            if own.is_empty() {
                self.owned.remove(&stat.owner);
            }
        }
    }

    /// The state of a new cluster with these znodes, the last entry that it includes, and that
    /// entry's time.
    ///
    /// # Errors
    /// If an access control list is missing.
    pub fn into_machine(mut self, secret: [u8; 32]) -> anyhow::Result<(Machine, LogId, Time)> {
        let (mut machine, last, stamp) = self.begin_machine(secret)?;
        // The new tree reuses the memory that this one frees.
        drop(self.owned);
        let mut rest = self.znodes.into_iter();
        while rest.len() > 0 {
            let batch: Vec<_> = rest.by_ref().take(BATCH).collect();
            machine.extend_stored(batch.iter().flat_map(|(path, znode)| znode.stored(path)));
        }
        Ok((machine, last, stamp))
    }

    /// Like [`Tree::into_machine`], for a mirror, which keeps applying transactions to this tree.
    pub fn build_machine(&mut self, secret: [u8; 32]) -> anyhow::Result<(Machine, LogId, Time)> {
        let (mut machine, last, stamp) = self.begin_machine(secret)?;
        machine.extend_stored(
            self.znodes
                .iter()
                .flat_map(|(path, znode)| znode.stored(path)),
        );
        Ok((machine, last, stamp))
    }

    /// Checks that every znode can be stored, and returns a state that has none of them yet.
    fn begin_machine(&mut self, secret: [u8; 32]) -> anyhow::Result<(Machine, LogId, Time)> {
        // Members drop messages whose indexes come near an overflow.
        if self.zxid >= MAX_COUNTER / 2 {
            bail!(
                "ZooKeeper's zxid {:#x} is too high to continue from",
                self.zxid
            );
        }
        self.add_system();
        self.count_quotas();
        for (path, znode) in &self.znodes {
            check_size(&znode.stored(path)?)?;
        }
        let max_depth = NodeConfig::new(Default::default(), Vec::new()).max_depth;
        let last = LogId {
            term: Term(1),
            index: Index(self.zxid),
        };
        let stamp = Time(0) + Span::from_ms(self.time_ms);
        Ok((Machine::of_stored(secret, max_depth, []), last, stamp))
    }

    /// Adds the znodes of the system, some of which old versions do not have.
    fn add_system(&mut self) {
        for path in ["/", path::ZOOKEEPER, path::QUOTA] {
            self.add_missing(path, List::Open);
        }
        // Write permission on this znode makes a client an administrator.
        let read_only = self.list(acl::read_only());
        self.add_missing(path::CONFIG, read_only);
    }

    /// Adds an empty znode, unless it is there.
    fn add_missing(&mut self, path: &str, acl: List) {
        if !self.znodes.contains_key(path) {
            let znode = Znode {
                data: Some(Box::default()),
                acl,
                stat: StoredStat::default(),
            };
            self.add(path, znode);
        }
    }

    /// Counts what is below each quota, as ZooKeeper does when it starts.
    pub(super) fn count_quotas(&mut self) {
        let quotas = self.below(path::QUOTA).filter_map(|(path, _)| {
            let subtree = quota::of_limits(path)?;
            let own = self.znodes.get_key_value(subtree);
            let all = own.into_iter().chain(self.below(subtree));
            let used = all.fold(Usage::default(), |used, (_, znode)| {
                let bytes = znode.data.as_ref().map_or(0, |data| data.len() as i64);
                used.plus(Usage { count: 1, bytes })
            });
            Some((quota::stats_path(subtree), used))
        });
        for (path, used) in quotas.collect::<Vec<_>>() {
            if let Some(znode) = self.znodes.get_mut(&*path) {
                znode.data = Some(used.to_string().into_bytes().into());
                self.touch(&path);
            }
        }
    }

    fn below(&self, path: &str) -> impl Iterator<Item = (&Box<str>, &Znode)> {
        let prefix = path::prefix(path).into_owned();
        let from = self.znodes.range::<str, _>((Included(&*prefix), Unbounded));
        from.take_while(move |(path, _)| path.starts_with(&*prefix))
    }
}

impl Znode {
    /// This znode as the state machine stores it.
    fn stored<'a>(&'a self, path: &'a str) -> anyhow::Result<StoredZnode<'a>> {
        let acl = match &self.acl {
            List::Open => None,
            List::Of(list) => Some(&**list),
            List::Later => bail!("the ACL of {path} is missing"),
        };
        Ok(StoredZnode {
            path,
            data: self.data.as_deref(),
            acl,
            stat: self.stat,
        })
    }
}

/// Refuses a znode whose part of a snapshot would not fit into one message between members.
fn check_size(znode: &StoredZnode<'_>) -> anyhow::Result<()> {
    let limit_mib = MAX_REQUEST_BYTES as usize >> 20;
    let bytes = znode.path.len() + znode.data.map_or(0, <[u8]>::len);
    if limit_mib << 20 < bytes {
        bail!(
            "{} has {bytes} bytes, and the limit is {limit_mib} MiB: shrink or delete it in ZooKeeper",
            znode.path
        );
    }
    Ok(())
}

/// Whether an owner has the form of a time to live.
const fn is_ttl(owner: u64) -> bool {
    owner >> 40 == TTL >> 40
}

/// Whether a znode of this state belongs to a session. Its owner alone does not always show that.
pub(super) fn is_ephemeral(machine: &Machine, znode: &StoredZnode<'_>) -> bool {
    let is_of_session = || {
        let found = machine.tree().get(znode.path);
        found.is_some_and(|found| found.mode().is_ephemeral())
    };
    znode.stat.owner != 0 && is_of_session()
}
