//! How many requests the clients of one identity send, so that they take nothing from the others.

use alloc::collections::BTreeMap;

use super::Clients;
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};
use crate::node::cause::RefusalCause;
use crate::node::replica::Replica;
use crate::request::{Identity, NodeRequest, Request};

const SECOND: Span = Span::from_ms(1_000);

/// The identities whose clients have sent requests lately. Each has the time at which its last request would have come if
/// all had come as evenly as the limit allows; that time may lie one second ahead.
#[derive(Clone, Default)]
pub(super) struct Rates {
    even: BTreeMap<Identity, Time>,
    refused: u64,
}

impl Rates {
    /// Counts a request unless the identity has used up its limit of requests in a second.
    fn take(&mut self, identity: &Identity, limit: u32, now: Time) -> bool {
        let apart = Span(SECOND.0 / u64::from(limit));
        let Some(even) = self.even.get_mut(identity) else {
            self.even.retain(|_, even| now < *even);
            self.even.insert(identity.clone(), now + apart);
            return true;
        };
        let next = now.max(*even) + apart;
        let is_taken = next <= now + SECOND;
        if is_taken {
            *even = next;
        } else {
            self.refused += 1;
        }
        is_taken
    }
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
        // What keeps, proves or ends a session is no load.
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
        if self.rates.take(identity, limit, replica.now) {
            return false;
        }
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

/// The identity whose requests are counted together: a name that was verified, else the address. A client can make any
/// number of digest users.
fn verified(ids: &[Identity]) -> Option<&Identity> {
    let is_verified = |id: &&Identity| matches!(&*id.scheme, "x509" | "sasl");
    ids.iter().rfind(is_verified).or_else(|| ids.first())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_identity_has_its_limit_every_second() {
        let id = |id: &str| Identity {
            scheme: "ip".into(),
            id: id.into(),
        };
        let (one, other) = (id("10.0.0.1"), id("10.0.0.2"));
        let mut rates = Rates::default();
        let mut taken = |id, ms| {
            let all = (0..20).filter(|_| rates.take(id, 10, Time(0) + Span::from_ms(ms)));
            all.count()
        };
        assert_eq!((taken(&one, 5_000), taken(&other, 5_000)), (10, 10));
        assert_eq!(taken(&one, 5_500), 5, "half a second gives half of it");
        assert_eq!(taken(&one, 60_000), 10, "what is not used does not add up");
        assert_eq!(rates.refused, 45);
    }
}
