//! Creates that leave their ACL to the member. The member reads the parent's before it proposes, so
//! the log must hold an ACL that fits some state of the parent while the request was in progress.

use alloc::format;

use super::model::Model;
use super::tree::parent;
use super::user::User;
use crate::base::id::Index;
use crate::request::{Acl, NodeRequest, Op, Request};
use crate::sim::verify::oracle::{Verdict, broken};
use crate::sim::{HardPaths, Property};

/// Makes all creates of a request inherit, unless only ZooKeeper's protocol can carry it.
pub(super) fn omit_acls(request: &mut Request) {
    if !request.has_extension() {
        for op in ops_mut(request) {
            *op = op.clone().inheriting();
        }
    }
}

/// Whether the log holds what was sent, apart from the member's choices.
pub(super) fn is_same_write(logged: &Request, sent: &Request) -> bool {
    let mut logged = logged.clone();
    for (op, sent) in ops_mut(&mut logged).iter_mut().zip(ops(sent)) {
        if let Op::Create { path, acl, .. } = op
            && inherits(sent)
        {
            (*path, *acl) = (path.replace("/./", "/"), Acl::inherited());
        }
    }
    logged == *sent
}

/// Checks the ACLs that the entry at `zxid` has for the creates of a request. When that was sent,
/// its own client had seen the state `seen`, and some client the state `after`.
pub(super) fn check(
    model: &Model,
    request: &NodeRequest,
    (seen, after): (Index, Index),
    zxid: Index,
    hard_paths: &mut HardPaths,
) -> Verdict {
    let (NodeRequest::Standard(sent), Some(write)) = (request, &model.at(zxid).write) else {
        return Ok(());
    };
    let NodeRequest::Standard(logged) = &write.request else {
        return Ok(());
    };
    let logged = ops(logged);
    for (place, (op, sent)) in logged.iter().zip(ops(sent)).enumerate() {
        let (Op::Create { path, acl, .. }, true) = (op, inherits(sent)) else {
            continue;
        };
        let parent = parent(sent.path());
        // The member must have confirmed that the parent is open or missing.
        let is_open = *acl == [Acl::open()];
        let since = if is_open { after } else { seen };
        let mut states = (since.0..zxid.0).map(|zxid| model.at(Index(zxid)).tree.get(parent));
        let is_right = match acl_set_by(&logged[..place], parent) {
            Some(of_parent) => fits(acl, of_parent, write.user),
            None if path != sent.path() => states.any(|znode| znode.is_none()),
            None => states
                .flatten()
                .any(|znode| fits(acl, &znode.acl, write.user)),
        };
        if !is_right {
            let text = format!("{path} has inherited {acl:?} at {zxid}, unlike its parent");
            return broken(Property::Permissions, text);
        }
        hard_paths.protected_acls_inherited += u64::from(!is_open);
    }
    Ok(())
}

/// The last ACL that earlier operations of a transaction give to a znode.
fn acl_set_by<'a>(earlier: &'a [Op], znode: &str) -> Option<&'a [Acl]> {
    earlier.iter().rev().find_map(|op| match op {
        Op::Create {
            path, acl, mode, ..
        } if path == znode && !mode.is_sequential() => Some(&acl[..]),
        Op::SetAcl { path, acl, .. } if path == znode => Some(&acl[..]),
        _ => None,
    })
}

/// Whether the creator can use its znode, and everyone else has the same permissions as on the
/// parent.
fn fits(acl: &[Acl], of_parent: &[Acl], creator: User) -> bool {
    let users = [User::ANONYMOUS, User::ALICE, User::BOB];
    let mut others = users.into_iter().filter(|user| *user != creator);
    creator.permissions(acl) | Acl::ADMIN == Acl::ALL
        && others.all(|user| user.permissions(acl) == user.permissions(of_parent))
}

fn inherits(op: &Op) -> bool {
    matches!(op, Op::Create { acl, .. } if *acl == Acl::inherited())
}

fn ops(request: &Request) -> &[Op] {
    match request {
        Request::Once(once) => once.change.ops(),
        request => request.ops().unwrap_or_default(),
    }
}

fn ops_mut(request: &mut Request) -> &mut [Op] {
    match request {
        Request::Write(op) => core::slice::from_mut(op),
        Request::Multi(ops) => ops,
        Request::Once(once) => once.change.ops_mut(),
        _ => &mut [],
    }
}
