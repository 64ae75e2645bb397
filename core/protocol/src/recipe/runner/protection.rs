//! Which ACL a recipe's znodes get.
// See docs/recipes.md#access-control.

use alloc::string::String;
use alloc::vec::Vec;
use core::slice;

use crate::request::{Acl, Identity, Op, Request};
use crate::service::path;

/// How a client protects the znodes of its recipes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub enum Protection {
    /// The client has no credentials, so they stay open.
    #[default]
    Open,
    /// They get the ACL of their parent.
    Inherit,
    /// They get the client's default ACL.
    Fixed(Vec<Acl>),
}

impl Protection {
    /// Notes that the client has credentials.
    pub fn authenticate(&mut self) {
        if *self == Self::Open {
            *self = Self::Inherit;
        }
    }
}

/// The parent and the ACL of each open znode that a request creates.
pub(super) fn open_znodes(request: &mut Request) -> impl Iterator<Item = (&str, &mut Vec<Acl>)> {
    let ops = match request {
        Request::Write(op) => slice::from_mut(op),
        Request::Multi(ops) => ops,
        _ => &mut [],
    };
    ops.iter_mut().filter_map(|op| match op {
        Op::Create { path, acl, .. } if *acl == [Acl::open()] => Some((path::parent(path), acl)),
        _ => None,
    })
}

/// Whether the server has hidden password hashes. A copy of such an ACL would lock its users out.
pub(super) fn is_masked(acl: &[Acl]) -> bool {
    acl.iter()
        .any(|it| it.scheme == "digest" && it.id.ends_with(":x"))
}

/// Adds all permissions for a client with these identities, so that it can use what it creates.
pub(super) fn with_own_rights(mut acl: Vec<Acl>, ids: &[Identity]) -> Vec<Acl> {
    let proved = || {
        ids.iter()
            .filter(|it| !matches!(&*it.scheme, "ip" | "super"))
    };
    let is_own = |entry: &Acl| {
        // `whoAmI` names digest users without their hash.
        let user = entry
            .id
            .split_once(':')
            .filter(|_| entry.scheme == "digest");
        let name = user.map_or(&*entry.id, |(name, _)| name);
        entry.perms == Acl::ALL && proved().any(|it| it.scheme == entry.scheme && it.id == name)
    };
    if proved().next().is_some() && !acl.iter().any(is_own) {
        acl.push(Acl {
            perms: Acl::ALL,
            scheme: "auth".into(),
            id: String::new(),
        });
    }
    acl
}
