//! How a client finds the quotas that concern a subtree, and changes one. The command line and the
//! page both do it this way.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{Limits, Usage, limits_path, of_limits, of_stats, stats_path};
use crate::base::id::Index;
use crate::request::{Condition, CreateMode, Error, Op, Read, ReadKind, Request, Response};
use crate::service::path;

/// The maximum number of reads in one request.
const READS: usize = 500;

/// The quota of one subtree.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Quota {
    /// The root of the subtree.
    pub subtree: String,
    /// Its limits.
    pub limits: Limits,
    /// The `mzxid` of the znode that holds them.
    pub mzxid: Index,
    /// What the subtree contains.
    pub used: Usage,
}

/// The quotas at, above and below a path. They are known once there is no [`Self::request`] left.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Lookup {
    subtree: String,
    /// The quotas that contain the path, nearest first. Only the first one counts its znodes.
    pub covering: Vec<Quota>,
    /// The subtrees below the path that have a quota.
    pub below: Vec<String>,
    reads: Vec<Read>,
}

impl Lookup {
    /// Starts at this path.
    #[must_use]
    pub fn new(subtree: &str) -> Self {
        let mut reads = vec![Read::new(
            ReadKind::Children,
            path::parent(&limits_path(subtree)),
        )];
        let mut ancestor = subtree;
        loop {
            for place in [limits_path(ancestor), stats_path(ancestor)] {
                reads.push(Read::new(ReadKind::Data, place));
            }
            if ancestor == "/" {
                break;
            }
            ancestor = path::parent(ancestor);
        }
        Self {
            subtree: subtree.into(),
            reads,
            ..Self::default()
        }
    }

    /// The next request, if one is needed.
    #[must_use]
    pub fn request(&self) -> Option<Request> {
        let reads = &self.reads[..self.reads.len().min(READS)];
        (!reads.is_empty()).then(|| Request::MultiRead(reads.to_vec()))
    }

    /// Handles the reply to that request.
    ///
    /// # Errors
    /// If a znode of the quotas cannot be read.
    pub fn answered(&mut self, response: Response) -> Result<(), Error> {
        let Response::Multi(results) = response else {
            return Err(Error::Unimplemented);
        };
        let rest = self.reads.split_off(self.reads.len().min(READS));
        for (read, result) in core::mem::replace(&mut self.reads, rest)
            .iter()
            .zip(results)
        {
            match result {
                Ok(Response::Children { names, .. }) => {
                    for name in names {
                        self.found(format!("{}/{name}", read.path));
                    }
                }
                Ok(Response::Data { data, stat }) => {
                    self.read(&read.path, &data.unwrap_or_default(), stat.mzxid);
                }
                Ok(_) | Err(Error::NoNode) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Handles a znode below `/zookeeper/quota`. Deleting a quota leaves its empty parents there.
    fn found(&mut self, place: String) {
        if let Some(subtree) = of_limits(&place) {
            self.below
                .extend((subtree != self.subtree).then(|| subtree.into()));
        } else if of_stats(&place).is_none() {
            self.reads.push(Read::new(ReadKind::Children, place));
        }
    }

    fn read(&mut self, place: &str, text: &[u8], mzxid: Index) {
        if let Some(subtree) = of_limits(place) {
            self.covering.push(Quota {
                subtree: subtree.into(),
                limits: Limits::parse(text),
                mzxid,
                used: Usage::default(),
            });
        } else if let Some(quota) = self.covering.last_mut()
            && of_stats(place) == Some(&quota.subtree)
        {
            quota.used = Usage::parse(text);
        }
    }

    /// The quota of the path itself.
    #[must_use]
    pub fn own(&self) -> Option<&Quota> {
        self.covering
            .first()
            .filter(|quota| quota.subtree == self.subtree)
    }

    /// The other subtrees with a quota that contain the path or are part of it. Any of them rules
    /// out a new quota, because the servers count each znode only toward the nearest one.
    pub fn overlapping(&self) -> impl Iterator<Item = &String> {
        let above = self.covering.iter().map(|quota| &quota.subtree);
        above
            .filter(|other| **other != self.subtree)
            .chain(&self.below)
    }
}

/// How to give a subtree these limits: the parents to create where they are missing, and then one
/// transaction. `mzxid` is that of its present quota, which is removed if no limit is left.
#[must_use]
pub fn change(subtree: &str, mzxid: Option<Index>, limits: &Limits) -> (Vec<String>, Vec<Op>) {
    let (place, text) = (limits_path(subtree), Some(limits.to_string().into()));
    let create = |path: &str, data| Op::create(path, data, CreateMode::Persistent).inheriting();
    let mut parents = Vec::new();
    let ops = match mzxid.map(|mzxid| Op::require(&place, Condition::Mzxid(mzxid))) {
        Some(unchanged) if *limits == Limits::default() => vec![
            unchanged,
            Op::delete(stats_path(subtree), -1),
            Op::delete(place, -1),
        ],
        Some(unchanged) => vec![unchanged, Op::set_data(place, text, -1)],
        None => {
            let mut parent = path::parent(&place);
            while parent != path::QUOTA {
                parents.insert(0, parent.into());
                parent = path::parent(parent);
            }
            let used = Some(Usage::default().to_string().into());
            vec![create(&place, text), create(&stats_path(subtree), used)]
        }
    };
    (parents, ops)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::Stat;

    /// Looks a path up in a tree that has these znodes below `/zookeeper/quota`.
    fn look_up(subtree: &str, places: &[&str]) -> Lookup {
        let places = Vec::from_iter(places.iter().map(|place| format!("{}{place}", path::QUOTA)));
        let answer = |read: &Read| {
            let children = places
                .iter()
                .filter(|place| path::parent(place) == read.path);
            let names = children.map(|place| path::name(place).into()).collect();
            let (data, stat) = (Some("count=4,bytes=9".into()), Stat::default());
            match read.kind {
                _ if !places.contains(&read.path) => Err(Error::NoNode),
                ReadKind::Data => Ok(Response::Data { data, stat }),
                _ => Ok(Response::Children { names, stat }),
            }
        };
        let mut lookup = Lookup::new(subtree);
        while let Some(Request::MultiRead(reads)) = lookup.request() {
            let results = reads.iter().map(answer).collect();
            lookup.answered(Response::Multi(results)).unwrap();
        }
        lookup
    }

    #[test]
    fn what_a_deleted_quota_leaves_is_no_quota() {
        let places = [
            "/a",
            "/a/old",
            "/a/b",
            "/a/b/zookeeper_limits",
            "/a/b/zookeeper_stats",
        ];
        assert_eq!(look_up("/a", &places[..3]).overlapping().count(), 0);
        for (subtree, is_own) in [("/a", false), ("/a/b", true), ("/a/b/c", false)] {
            let lookup = look_up(subtree, &places);
            assert_eq!(lookup.own().is_some(), is_own);
            assert_eq!(lookup.overlapping().any(|other| other == "/a/b"), !is_own);
        }
        assert_eq!(look_up("/a/b/c", &places).covering[0].used.count, 4);
    }

    #[test]
    fn a_quota_is_created_with_its_parents_and_removed_with_its_last_limit() {
        let limits = Limits::parse(b"count=5");
        let (parents, ops) = change("/a/b", None, &limits);
        assert_eq!(parents, ["/zookeeper/quota/a", "/zookeeper/quota/a/b"]);
        assert!(matches!(ops[..], [Op::Create { .. }, Op::Create { .. }]));
        let unchanged = Op::require(limits_path("/a/b"), Condition::Mzxid(Index(3)));
        let (_, ops) = change("/a/b", Some(Index(3)), &limits);
        assert!(matches!(&ops[..], [first, Op::SetData { .. }] if *first == unchanged));
        let (_, ops) = change("/a/b", Some(Index(3)), &Limits::default());
        assert!(
            matches!(&ops[..], [first, Op::Delete { .. }, Op::Delete { .. }] if *first == unchanged)
        );
    }
}
