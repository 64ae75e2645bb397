//! Who sent each request, for an audit log. By the end of a step, the connection may have other
//! identities, or be gone.

use alloc::vec::Vec;

use super::Clients;
use crate::base::id::{ConnId, SessionId};
use crate::node::access::Identities;
use crate::request::Identity;

/// The sender of a request, at the moment when the node received it.
#[derive(Clone)]
pub struct Author {
    /// Its session; 0 if it has none.
    pub session: SessionId,
    ids: Identities,
}

impl Author {
    /// The identities with which the request is checked.
    #[must_use]
    pub fn identities(&self) -> &[Identity] {
        self.ids.all()
    }
}

impl Clients {
    pub(in crate::node) fn record_authors(&mut self) {
        self.authors.get_or_insert_default();
    }

    pub(in crate::node) fn note_author(&mut self, conn: ConnId) {
        if let Some(authors) = &mut self.authors {
            authors.push(self.conns.get(&conn).map(|client| Author {
                session: client.state.attachment().unwrap_or_default().0,
                ids: client.ids.clone(),
            }));
        }
    }

    pub(in crate::node) fn take_authors(&mut self) -> Vec<Option<Author>> {
        self.authors
            .as_mut()
            .map(core::mem::take)
            .unwrap_or_default()
    }
}
