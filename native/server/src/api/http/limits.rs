//! The client limits for requests to znodes and exports, on all HTTP ports together. A request
//! counts while it is in progress, and apart from sessions.

use core::cell::{Cell, RefCell};
use core::net::{IpAddr, SocketAddr};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use axum::http::StatusCode;
use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::node::RefusalCause;

use super::refusal::Refusal;
use super::site::Site;
use crate::api::refusal_cause::{self, TOO_MANY_CLIENTS};
use crate::driver::NodeHandle;
use crate::telemetry::incidents::{Incident, note};

const SECOND: Span = Span::from_ms(1_000);

/// Whose requests count towards one rate: as in a session, a certificate's name or else an address.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Sender {
    Certificate(Arc<str>),
    Address(IpAddr),
}

#[derive(Default)]
pub(super) struct Limits {
    site: Option<Rc<Site>>,
    in_progress: Cell<usize>,
    by_address: RefCell<BTreeMap<IpAddr, u32>>,
    rates: RefCell<Rates>,
    waiting_bytes: Cell<usize>,
}

/// A request in progress. It counts until it is dropped.
pub(super) struct Place(Rc<Limits>, IpAddr);

/// The buffers of a connection whose request is waiting. They count until it is dropped.
pub(super) struct Waiting(Rc<Limits>, usize);

impl Limits {
    pub(super) fn of(site: &Rc<Site>) -> Rc<Self> {
        Rc::new(Self {
            site: Some(Rc::clone(site)),
            ..Self::default()
        })
    }

    pub(super) fn node(&self) -> Option<&NodeHandle> {
        self.site.as_ref()?.hub.get()
    }

    /// Counts a request from this address and certificate, unless that would exceed a limit.
    pub(super) fn admit(
        self: &Rc<Self>,
        node: &NodeHandle,
        address: SocketAddr,
        subject: Option<Arc<str>>,
    ) -> Result<Place, Refusal> {
        let rate = node.with_view(|view| view.settings().requests_per_second);
        let reject = |incident, code, why: &str| {
            note(incident, || {
                format!("rejected a request from {address}: {why}")
            });
            Err(Refusal::new(code, "UNAVAILABLE", why).closing())
        };
        let (ip, mut by_address) = (address.ip(), self.by_address.borrow_mut());
        if self.in_progress.get() >= node.connection_limit() {
            let code = StatusCode::SERVICE_UNAVAILABLE;
            return reject(Incident::TooManyConnections, code, TOO_MANY_CLIENTS);
        }
        if by_address.get(&ip).copied().unwrap_or(0) >= node.limits().connections_per_address {
            let why = "this address has as many requests in progress as --connections-per-address \
                       permits";
            return reject(Incident::CrowdedAddress, StatusCode::TOO_MANY_REQUESTS, why);
        }
        let sender = subject.map_or(Sender::Address(ip), Sender::Certificate);
        if rate > 0 && !self.rates.borrow_mut().take(sender, rate, node.now()) {
            let why = refusal_cause::of_request(node, RefusalCause::RateLimit).unwrap_or_default();
            note(Incident::Throttled, || {
                format!("rejected a request from {address}: {why}")
            });
            return Err(Refusal::throttled(why));
        }
        *by_address.entry(ip).or_default() += 1;
        self.in_progress.update(|count| count + 1);
        Ok(Place(Rc::clone(self), ip))
    }

    /// Lets a connection with buffers of this size wait for its body or for memory, if the budget
    /// has room for that.
    pub(super) fn let_wait(self: &Rc<Self>, bytes: usize) -> Option<Waiting> {
        let allowance = self.node().and_then(|node| node.flow().allowance);
        let total = self.waiting_bytes.get() + bytes;
        // Four times the allowance is one share of the budget.
        allowance.is_none_or(|it| total / 4 <= it).then(|| {
            self.waiting_bytes.set(total);
            Waiting(Rc::clone(self), bytes)
        })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let Self(limits, ip) = self;
        limits.in_progress.update(|count| count - 1);
        let mut by_address = limits.by_address.borrow_mut();
        if let Some(count @ 2..) = by_address.remove(ip) {
            by_address.insert(*ip, count - 1);
        }
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.waiting_bytes.update(|total| total - self.1);
    }
}

/// For each recent sender, the time until which it has used up its rate. That may be a second
/// ahead.
#[derive(Default)]
struct Rates {
    used_until: BTreeMap<Sender, Time>,
    prune_at: Time,
}

impl Rates {
    fn take(&mut self, sender: Sender, rate: u32, now: Time) -> bool {
        if now >= self.prune_at {
            self.prune_at = now + SECOND;
            self.used_until.retain(|_, until| *until > now);
        }
        let until = self.used_until.entry(sender).or_insert(now);
        let next = now.max(*until) + Span(SECOND.0 / u64::from(rate));
        let fits = next <= now + SECOND;
        if fits {
            *until = next;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_per_sender_and_does_not_accumulate() {
        let mut rates = Rates::default();
        let mut served = |name: &str, ms| {
            let now = Time(0) + Span::from_ms(ms);
            let take = |_: &_| rates.take(Sender::Certificate(name.into()), 4, now);
            (0..9).filter(take).count()
        };
        assert_eq!([served("ann", 0), served("bob", 0)], [4, 4]);
        assert_eq!([served("ann", 250), served("ann", 9_000)], [1, 4]);
        assert_eq!(rates.used_until.len(), 1);
    }
}
