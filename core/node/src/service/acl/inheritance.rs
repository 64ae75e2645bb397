//! The ACL of a new znode whose creator names none. The member chooses it before it proposes the
//! write, so that the log holds only explicit ACLs.
// See docs/access.md#new-znodes.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{SUPER, is_open_entry, is_proved, permits, stored};
use crate::request::{Acl, Identity, Op};
use crate::service::path;
use crate::service::tree::Tree;

/// What the parents of a request's new znodes look like in a tree that may be stale.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Parents {
    Known,
    /// One is open, and a client with credentials may have just seen it protected.
    Open,
    Missing,
}

/// Whether an operation leaves its ACL to the member.
pub(crate) fn inherits(op: &Op) -> bool {
    matches!(op, Op::Create { acl, .. } if Acl::is_inherited(acl))
}

pub(crate) fn parents(ops: &[Op], ids: &[Identity], tree: &Tree) -> Parents {
    let has_credentials = ids.iter().any(|id| is_proved(id) || id.scheme == SUPER);
    let mut created = BTreeSet::new();
    let mut worst = Parents::Known;
    for op in ops {
        let parent = path::parent(op.path());
        if inherits(op) && !created.contains(parent) {
            worst = worst.max(match acl_at(parent, tree) {
                None => Parents::Missing,
                Some(acl) if has_credentials && is_open(acl) => Parents::Open,
                Some(_) => Parents::Known,
            });
        }
        if ops.len() > 1 && matches!(op, Op::Create { mode, .. } if !mode.is_sequential()) {
            created.insert(op.path());
        }
    }
    worst
}

/// Gives each operation that inherits its ACL. Returns whether one got a list that the state
/// machine refuses: it would lock its creator out, or the lists exceed `room` bytes.
pub(crate) fn resolve(ops: &mut [Op], ids: &[Identity], tree: &Tree, mut room: usize) -> bool {
    let (mut earlier, mut is_refused) = (BTreeMap::<String, Vec<Acl>>::new(), false);
    // The earlier sequential znodes, by their paths without the numbers.
    let mut sequential = BTreeMap::<String, Vec<Acl>>::new();
    let is_multi = ops.len() > 1;
    for op in ops {
        if let Op::Create { path, acl, .. } = op
            && Acl::is_inherited(acl)
        {
            let parent = path::parent(path);
            let of_parent = earlier.get(parent).map(Vec::as_slice);
            let of_numbered = || sequential.get(without_number(parent)?).map(Vec::as_slice);
            let of_parent = of_parent.or_else(|| acl_at(parent, tree));
            let Some(of_parent) = of_parent.or_else(of_numbered) else {
                // The parent may be created before this write is applied, so make the write fail:
                // rewrite the path to one that no znode can have.
                if path::is_plausible(path) {
                    *path = format!("{parent}/./{}", path::name(path));
                }
                *acl = vec![Acl::open()];
                continue;
            };
            *acl = below(of_parent, ids);
            // In these cases, the state machine returns a more accurate error.
            let fails = || tree.get(path).is_some() || !permits(of_parent, ids, Acl::CREATE);
            let bytes = acl.iter().map(|entry| entry.scheme.len() + entry.id.len());
            room = room.saturating_sub(if is_open(acl) { 0 } else { bytes.sum() });
            if room == 0 || !permits(acl, ids, Acl::READ) && !fails() {
                // The state machine refuses this list as invalid.
                (*acl, is_refused) = (Acl::inherited(), true);
            }
        }
        let is_sequential = matches!(op, Op::Create { mode, .. } if mode.is_sequential());
        if is_multi
            && let Op::Create { path, acl, .. } | Op::SetAcl { path, acl, .. } = op
            && let Ok(list) = stored(acl, ids)
        {
            if !is_sequential {
                earlier.insert(path.clone(), list);
            } else if sequential.get(path).is_none_or(|first| is_open(first)) {
                sequential.insert(path.clone(), list);
            }
        }
    }
    is_refused
}

fn without_number(path: &str) -> Option<&str> {
    let (prefix, number) = path.split_at_checked(path.len().checked_sub(10)?)?;
    number.parse::<u32>().is_ok().then_some(prefix)
}

/// An empty list is the open one.
fn acl_at<'a>(path: &str, tree: &'a Tree) -> Option<&'a [Acl]> {
    let (facts, _) = tree.get(path)?.open();
    Some(tree.acl(facts.acl).map_or(&[], |list| list))
}

fn is_open(acl: &[Acl]) -> bool {
    let opens = |entry: &Acl| is_open_entry(entry.perms, &entry.scheme, &entry.id);
    acl.is_empty() || acl.iter().any(opens)
}

/// The parent's ACL, plus what the creator needs to use its znode.
fn below(parent: &[Acl], ids: &[Identity]) -> Vec<Acl> {
    if is_open(parent) {
        return vec![Acl::open()];
    }
    let mut acl = parent.to_vec();
    if ids.iter().any(|id| id.scheme == SUPER) {
        return acl;
    }
    let names = |entry: &Acl, id: &Identity| entry.scheme == id.scheme && entry.id == id.id;
    let is_others_hash =
        |entry: &Acl| entry.scheme == "digest" && !ids.iter().any(|id| names(entry, id));
    // Whoever administers a znode sees the password hashes in its ACL.
    let hides_hashes = parent.iter().any(is_others_hash) && !permits(parent, ids, Acl::ADMIN);
    let perms = if hides_hashes {
        Acl::ALL & !Acl::ADMIN
    } else {
        Acl::ALL
    };
    for id in ids.iter().filter(|id| is_proved(id)) {
        match acl.iter_mut().find(|entry| names(entry, id)) {
            Some(entry) => entry.perms |= perms,
            None => acl.push(Acl {
                perms,
                scheme: id.scheme.clone(),
                id: id.id.clone(),
            }),
        }
    }
    acl
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::acl::{parse, text};

    #[test]
    fn a_child_has_its_parents_acl_and_its_creator() {
        for (parent, creator, expected) in [
            (
                "world:anyone:cdrwa,sasl:ann:r",
                "sasl:bob",
                "world:anyone:cdrwa",
            ),
            ("sasl:ann:cdrwa", "sasl:ann", "sasl:ann:cdrwa"),
            (
                "sasl:ann:c,world:anyone:r",
                "sasl:ann",
                "sasl:ann:cdrwa,world:anyone:r",
            ),
            (
                "world:anyone:cr",
                "sasl:bob",
                "world:anyone:cr,sasl:bob:cdrwa",
            ),
            ("ip:10.0.0.0/8:cdrw", "ip:10.0.0.1", "ip:10.0.0.0/8:cdrw"),
            ("sasl:ann:r", "super:", "sasl:ann:r"),
            (
                "digest:ann:h:a,sasl:bob:c",
                "sasl:bob",
                "digest:ann:h:a,sasl:bob:cdrw",
            ),
            ("digest:ann:h:c", "digest:ann:h", "digest:ann:h:cdrwa"),
        ] {
            let (scheme, id) = creator.split_once(':').unwrap();
            let (scheme, id) = (scheme.into(), id.into());
            let acl = below(&parse(parent).unwrap(), &[Identity { scheme, id }]);
            assert_eq!(text(&acl), expected);
        }
    }
}
