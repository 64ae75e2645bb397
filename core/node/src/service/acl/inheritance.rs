//! The ACL of a new znode whose creator names none.
// See docs/access.md#new-znodes.

use alloc::borrow::Cow;
use alloc::vec;

use super::{SUPER, is_open_entry, is_proved, permits, text_bytes};
use crate::request::{Acl, Error, Identity};

/// The longest list that is copied to add its creator, since each new login would store it again.
/// Stored commands depend on this limit.
const EXTENDED_BYTES: usize = 64 << 10;

/// The parent's ACL, plus what the creator needs to use its znode.
///
/// # Errors
/// `InvalidAcl` if the creator could not read the znode, or would extend a very long list.
pub(crate) fn below<'a>(parent: &'a [Acl], ids: &[Identity]) -> Result<Cow<'a, [Acl]>, Error> {
    let opens = |entry: &Acl| is_open_entry(entry.perms, &entry.scheme, &entry.id);
    if parent.is_empty() || parent.iter().any(opens) {
        return Ok(vec![Acl::open()].into());
    }
    let mut acl = Cow::Borrowed(parent);
    if ids.iter().any(|id| id.scheme == SUPER) {
        return Ok(acl);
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
        match acl.iter().position(|entry| names(entry, id)) {
            Some(own) if acl[own].perms & perms == perms => {}
            _ if text_bytes(parent) > EXTENDED_BYTES => return Err(Error::InvalidAcl),
            Some(own) => acl.to_mut()[own].perms |= perms,
            None => acl.to_mut().push(Acl {
                perms,
                scheme: id.scheme.clone(),
                id: id.id.clone(),
            }),
        }
    }
    let is_readable = permits(&acl, ids, Acl::READ);
    is_readable.then_some(acl).ok_or(Error::InvalidAcl)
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
            let parent = parse(parent).unwrap();
            let acl = below(&parent, &[Identity { scheme, id }]).unwrap();
            assert_eq!(text(&acl), expected);
        }
    }
}
