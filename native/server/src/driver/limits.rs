//! Limits on client connections, so that one client cannot starve the others.

use core::cell::RefCell;
use core::net::{IpAddr, SocketAddr};
use core::time::Duration;
use std::collections::BTreeMap;
use std::rc::Rc;

use otterkeeper_node::flow::UNSENT_BYTES;

/// A limit on connections or requests that is never reached. Settings show it as 0.
pub(crate) const NO_LIMIT: u32 = u32::MAX;

/// A limit as the settings show it.
pub(crate) const fn shown_limit(limit: u32) -> u32 {
    if limit == NO_LIMIT { 0 } else { limit }
}

/// The limits on each client. [`NodeConfig`](otterkeeper_node::config::NodeConfig) has those that
/// the node itself enforces.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientLimits {
    /// Connections of one IP address.
    pub connections_per_address: u32,
    /// Time in which a client must open a session on a new connection.
    pub login: Duration,
    /// Bytes of replies and events that a client has not read yet.
    pub unsent_bytes: usize,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            connections_per_address: 10_000,
            login: Duration::from_secs(10),
            unsent_bytes: UNSENT_BYTES,
        }
    }
}

/// How many connections each address has.
#[derive(Clone, Default)]
pub(super) struct Addresses(Rc<RefCell<BTreeMap<IpAddr, u32>>>);

/// One connection of an address. It counts until it is dropped.
pub(super) struct ConnectionPermit {
    addresses: Addresses,
    address: Option<IpAddr>,
}

impl Addresses {
    /// How many connections the address in `IP:PORT` has.
    pub(super) fn count(&self, address: &str) -> u32 {
        let count = ip_of(address).and_then(|ip| self.0.borrow().get(&ip).copied());
        count.unwrap_or(0)
    }

    pub(super) fn take_place(&self, address: &str) -> ConnectionPermit {
        let address = ip_of(address);
        if let Some(ip) = address {
            *self.0.borrow_mut().entry(ip).or_default() += 1;
        }
        ConnectionPermit {
            addresses: self.clone(),
            address,
        }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let Some(ip) = self.address else {
            return;
        };
        let mut counts = self.addresses.0.borrow_mut();
        if let Some(count) = counts.get_mut(&ip) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&ip);
            }
        }
    }
}

fn ip_of(address: &str) -> Option<IpAddr> {
    let address: SocketAddr = address.parse().ok()?;
    Some(address.ip())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_counted_until_they_are_left() {
        let addresses = Addresses::default();
        let first = addresses.take_place("10.0.0.1:1");
        let second = addresses.take_place("10.0.0.1:2");
        let other = addresses.take_place("[::1]:2");
        assert_eq!(addresses.count("10.0.0.1:3"), 2);
        drop(first);
        assert_eq!(addresses.count("10.0.0.1:3"), 1);
        drop((second, other));
        assert!(addresses.0.borrow().is_empty());
    }
}
