//! Rate limits per identity, so that one identity's clients cannot starve the others.

use super::Clients;
use crate::base::id::ConnId;
use crate::base::rates;
use crate::node::cause::RefusalCause;
use crate::node::replica::Replica;
use crate::request::{Identity, NodeRequest, Request};

#[derive(Clone, Default)]
pub(super) struct Rates {
    by_identity: rates::Rates<Identity>,
    refused: u64,
}

impl Clients {
    /// Refuses a request if the clients of its identity send too many, and returns whether it did.
    pub(super) fn limit_rate(
        &mut self,
        conn: ConnId,
        tag: u64,
        request: &NodeRequest,
        replica: &mut Replica,
    ) -> bool {
        let limit = replica.config.requests_per_second;
        // Requests that keep, authenticate, restore or close a session are exempt.
        let is_free = matches!(
            request,
            NodeRequest::Standard(
                Request::Ping | Request::Auth { .. } | Request::SetWatches(_) | Request::Close
            )
        );
        if limit == 0 || is_free {
            return false;
        }
        let client = self.conns.get(&conn);
        let Some(identity) = client.and_then(|client| verified(client.ids.all())) else {
            return false;
        };
        if self.rates.by_identity.take(identity, limit, replica.now) {
            return false;
        }
        self.rates.refused += 1;
        let once = match request {
            NodeRequest::Standard(Request::Once(once)) => Some(once.number),
            _ => None,
        };
        self.refuse(conn, tag, once, RefusalCause::RateLimit.into(), replica);
        true
    }

    /// Requests that were refused because clients of their identity sent too many.
    pub(in crate::node) const fn refused_by_rate(&self) -> u64 {
        self.rates.refused
    }
}

/// The identity whose requests are counted together: a name that was verified, else the address. A
/// client can make any number of digest users.
fn verified(ids: &[Identity]) -> Option<&Identity> {
    let is_verified = |id: &&Identity| matches!(&*id.scheme, "x509" | "sasl");
    ids.iter().rfind(is_verified).or_else(|| ids.first())
}
