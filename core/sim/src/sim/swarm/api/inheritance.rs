//! Creates that leave their ACL to the cluster.

use alloc::vec;
use alloc::vec::Vec;

use super::user::User;
use crate::request::{Acl, Error, Request};

/// Makes all creates of a request inherit, unless only ZooKeeper's protocol can carry it.
pub(super) fn omit_acls(request: &mut Request) {
    if !request.has_extension() {
        for op in request.ops_mut() {
            *op = op.clone().inheriting();
        }
    }
}

/// The ACL of a new znode. Its creator can use it, and everyone else has the same permissions as on
/// the parent.
pub(super) fn inherit(of_parent: &[Acl], creator: User) -> Result<Vec<Acl>, Error> {
    if of_parent.contains(&Acl::open()) {
        return Ok(vec![Acl::open()]);
    }
    let mut acl = of_parent.to_vec();
    if creator == User::ALICE || creator == User::BOB {
        let id = creator.digest();
        // `ADMIN` would reveal the password hashes of others.
        let has_others = acl
            .iter()
            .any(|entry| entry.scheme == "digest" && entry.id != id);
        let is_admin = !has_others || creator.may(Acl::ADMIN, of_parent);
        let perms = if is_admin {
            Acl::ALL
        } else {
            Acl::ALL - Acl::ADMIN
        };
        match acl.iter_mut().find(|entry| entry.id == id) {
            Some(own) => own.perms |= perms,
            None => acl.push(Acl {
                perms,
                scheme: "digest".into(),
                id,
            }),
        }
    }
    creator
        .may(Acl::READ, &acl)
        .then_some(acl)
        .ok_or(Error::InvalidAcl)
}
