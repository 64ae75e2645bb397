//! The client limits for HTTP requests to znodes and exports, on all ports together. A request
//! counts while it is in progress, and apart from sessions.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use core::net::IpAddr;

use super::Limits;
use super::rates::Rates;
use crate::base::time::Time;

/// The settings that limit clients.
#[derive(Clone, Copy)]
pub struct HttpLimits {
    /// Requests in progress.
    pub in_progress: usize,
    /// Requests in progress from one address.
    pub per_address: usize,
    /// Requests per second from one sender; 0 means any number.
    pub per_second: u32,
}

/// The limit that a request would exceed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HttpRefusal {
    /// [`HttpLimits::in_progress`].
    InProgress,
    /// [`HttpLimits::per_address`].
    PerAddress,
    /// [`HttpLimits::per_second`].
    PerSecond,
}

/// Whose requests count towards one rate: as in a session, a certificate's name or else an address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Sender {
    Certificate(Arc<str>),
    Address(IpAddr),
}

/// The requests in progress.
#[derive(Default)]
pub struct HttpRequests {
    in_progress: usize,
    by_address: BTreeMap<IpAddr, usize>,
    rates: Rates<Sender>,
    waiting_bytes: usize,
}

impl HttpRequests {
    /// Counts a request from this address and certificate.
    ///
    /// # Errors
    /// If that would exceed a limit.
    pub fn admit(
        &mut self,
        address: IpAddr,
        subject: Option<Arc<str>>,
        limits: HttpLimits,
        now: Time,
    ) -> Result<(), HttpRefusal> {
        if self.in_progress >= limits.in_progress {
            return Err(HttpRefusal::InProgress);
        }
        if self.by_address.get(&address).copied().unwrap_or(0) >= limits.per_address {
            return Err(HttpRefusal::PerAddress);
        }
        let sender = subject.map_or(Sender::Address(address), Sender::Certificate);
        if limits.per_second > 0 && !self.rates.take(&sender, limits.per_second, now) {
            return Err(HttpRefusal::PerSecond);
        }
        *self.by_address.entry(address).or_default() += 1;
        self.in_progress += 1;
        Ok(())
    }

    /// An admitted request from this address has ended.
    pub fn finish(&mut self, address: IpAddr) {
        self.in_progress -= 1;
        if let Some(count @ 2..) = self.by_address.remove(&address) {
            self.by_address.insert(address, count - 1);
        }
    }

    /// Reserves buffers of this size for a connection that waits for its body, its client or
    /// memory. Returns false if the budget has no room.
    pub fn start_waiting(&mut self, bytes: usize, limits: &Limits) -> bool {
        let total = self.waiting_bytes + bytes;
        // Four times the allowance is one share of the budget.
        let fits = limits
            .allowance
            .is_none_or(|allowance| total.div_ceil(4) <= allowance);
        if fits {
            self.waiting_bytes = total;
        }
        fits
    }

    /// Releases the buffers that `start_waiting` reserved.
    pub const fn stop_waiting(&mut self, bytes: usize) {
        self.waiting_bytes -= bytes;
    }
}
