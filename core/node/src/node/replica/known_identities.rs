//! A cache of the identities of recent writers. Every write carries its client's identities, which
//! are mostly the same, so they are decoded once and then looked up by their bytes.
//!
//! This saves 30 % of the instructions of `core/benches/step.rs`.

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::base::hash;
use crate::request::Identity;
use crate::service::acl;
use crate::wire;

/// The number of lists that are cached. Clients on one machine share a list.
const KEPT: usize = 32;

#[derive(Clone, Default)]
pub(in crate::node) struct KnownIdentities {
    /// The list of the last write, which is often that of the next one too.
    last: Option<Arc<Known>>,
    by_hash: [Option<Arc<Known>>; KEPT],
}

/// A list of identities.
pub(in crate::node) struct Known {
    encoded: Vec<u8>,
    pub(in crate::node) ids: Vec<Identity>,
    /// The same without password hashes.
    pub(in crate::node) named: Arc<[Identity]>,
}

impl KnownIdentities {
    /// Looks up the identities encoded in these bytes, and makes them available through `last`.
    /// Returns false if the bytes hold none.
    pub(in crate::node) fn find(&mut self, encoded: &[u8]) -> bool {
        let is_same = |known: &Arc<Known>| known.encoded == encoded;
        if self.last.as_ref().is_some_and(is_same) {
            return true;
        }
        let place = hash::of_bytes(encoded) as usize % KEPT;
        let kept = &mut self.by_hash[place];
        if !kept.as_ref().is_some_and(is_same) {
            let Some(ids) = wire::read_identities(encoded) else {
                return false;
            };
            *kept = Some(Arc::new(Known {
                encoded: encoded.into(),
                named: ids.iter().map(acl::named).collect(),
                ids,
            }));
        }
        self.last.clone_from(kept);
        true
    }

    /// The identities that were found last.
    pub(in crate::node) fn last(&self) -> Option<&Known> {
        self.last.as_deref()
    }
}
