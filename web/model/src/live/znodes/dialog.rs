//! The dialogs of the znode browser: what is typed into each, and the requests that confirm it.

use otterkeeper_sim::request::{Acl, Condition, CreateMode, Op, Request, Stat};
use otterkeeper_sim::service::path::{self, InvalidPath};
use otterkeeper_sim::service::quota::Limits;
use otterkeeper_sim::service::quota::lookup::{Quota, change};

use super::chosen::Chosen;
use super::deletion::Deletion;
use crate::command;

pub enum Dialog {
    Create {
        path: String,
        mode: CreateMode,
    },
    Delete(Deletion),
    /// Entries as `scheme:id` with their permissions, and the znode's Stat when they were read.
    Acl {
        entries: Vec<(String, u32)>,
        stat: Stat,
    },
    /// Hard limits for znodes and for bytes; empty for none.
    Quota([String; 2]),
}

impl Dialog {
    pub fn create(chosen: &Chosen) -> Self {
        let path = path::prefix(&chosen.path).into_owned();
        let mode = CreateMode::Persistent;
        Self::Create { path, mode }
    }

    /// `None` if the list is unknown or its password hashes are masked: saving it would lock those
    /// users out.
    pub fn acl(chosen: &Chosen) -> Option<Self> {
        let (list, stat) = chosen.acl.as_ref()?;
        let entry = |one: &Acl| (format!("{}:{}", one.scheme, one.id), one.perms);
        (!list.iter().any(Acl::is_masked)).then(|| Self::Acl {
            entries: list.iter().map(entry).collect(),
            stat: *stat,
        })
    }

    pub fn quota(chosen: &Chosen) -> Self {
        let (count, bytes) = own_quota(chosen).map_or((None, None), |quota| quota.limits.hard);
        let text = |limit: Option<i64>| limit.map(|most| most.to_string()).unwrap_or_default();
        Self::Quota([count, bytes].map(text))
    }

    /// What is wrong with the path of a new znode, if anything.
    pub(super) fn invalid_path(&self) -> Option<InvalidPath> {
        match self {
            Self::Create { path, mode } if mode.is_sequential() => {
                path::check(&format!("{path}0")).err()
            }
            Self::Create { path, .. } if path == "/" => Some(InvalidPath::EndsWithSlash),
            Self::Create { path, .. } => path::check(path).err(),
            _ => None,
        }
    }

    /// The requests that carry it out, of which only the last one must succeed; `None` while the
    /// input is incomplete.
    pub(super) fn requests(&self, chosen: &Chosen) -> Option<Vec<Request>> {
        let request = match self {
            Self::Delete(deletion) => return Some(vec![deletion.request()?]),
            Self::Quota(typed) => {
                let limit = |text: &String| match text.trim() {
                    "" => Some(None),
                    text => text.parse().ok().filter(|most| 0 <= *most).map(Some),
                };
                let [count, bytes] = typed.each_ref().map(limit);
                return Some(set_quota(chosen, (count?, bytes?)));
            }
            Self::Create { path, mode } => {
                Request::Write(command::create(path.clone(), "", *mode).inheriting())
            }
            Self::Acl { entries, stat } => {
                let entry = |(who, perms): &(String, u32)| {
                    let (scheme, id) = who.split_once(':').unwrap_or((who, ""));
                    let (perms, scheme, id) = (*perms, scheme.to_owned(), id.to_owned());
                    Acl { perms, scheme, id }
                };
                let set = Op::SetAcl {
                    path: chosen.path.clone(),
                    acl: entries.iter().map(entry).collect(),
                    version: stat.aversion,
                };
                set.only_if(Condition::Czxid(stat.czxid))
            }
        };
        Some(vec![request])
    }
}

fn own_quota(chosen: &Chosen) -> Option<&Quota> {
    chosen.lookup()?.own()
}

/// The requests that replace the hard limits, and keep the soft ones.
fn set_quota(chosen: &Chosen, hard: (Option<i64>, Option<i64>)) -> Vec<Request> {
    let old = own_quota(chosen);
    let soft = old.map_or((None, None), |quota| quota.limits.soft);
    if old.is_none() && hard == (None, None) {
        return vec![Request::Ping];
    }
    let mzxid = old.map(|quota| quota.mzxid);
    let (parents, ops) = change(&chosen.path, mzxid, &Limits { soft, hard });
    let create = |path| command::create(path, "", CreateMode::Persistent).inheriting();
    let parents = parents.into_iter().map(|path| Request::Write(create(path)));
    parents.chain([Request::Multi(ops)]).collect()
}

#[cfg(test)]
mod tests {
    use otterkeeper_sim::base::id::Index;
    use otterkeeper_sim::service::acl;

    use super::*;

    fn chosen(acl: Vec<Acl>) -> Chosen {
        let stat = Stat {
            aversion: 4,
            czxid: Index(7),
            ..Stat::default()
        };
        Chosen {
            path: "/a".to_owned(),
            acl: Some((acl, stat)),
            ..Chosen::default()
        }
    }

    #[test]
    fn an_acl_is_saved_as_it_was_read_and_never_with_masked_hashes() {
        let acl = acl::parse("digest:ann:hash=:cdrwa,ip:::1:r").unwrap();
        assert!(Dialog::acl(&chosen(acl::masked(&acl))).is_none());
        let one = chosen(acl.clone());
        let (path, version) = (one.path.clone(), 4);
        let set = Op::SetAcl { path, acl, version }.only_if(Condition::Czxid(Index(7)));
        assert_eq!(Dialog::acl(&one).unwrap().requests(&one), Some(vec![set]));
    }

    #[test]
    fn a_mistyped_limit_does_not_lift_the_quota() {
        let requests = |count: &str| {
            Dialog::Quota([count.to_owned(), String::new()]).requests(&chosen(Vec::new()))
        };
        assert!(requests("10").is_some() && requests("").is_some());
        assert_eq!([requests("10k"), requests("-1")], [None, None]);
    }
}
