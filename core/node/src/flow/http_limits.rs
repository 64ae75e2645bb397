//! The client limits for HTTP requests to znodes and exports, on all ports together. A request
//! counts while it is in progress, and apart from sessions. Long polls may use only a part of each
//! limit, so that they never lock out the writes that they wait for.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use core::net::IpAddr;

use crate::base::rates::Rates;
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
    /// The memory for the buffers of all requests that wait.
    pub waiting_bytes: usize,
    /// The open files that clients may use.
    pub files: usize,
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
    /// [`HttpLimits::waiting_bytes`].
    WaitingBytes,
    /// [`HttpLimits::files`].
    Files,
}

/// Whose requests count towards one rate: as in a session, a certificate's name or else an address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Sender {
    Certificate(Arc<str>),
    Address(IpAddr),
}

impl HttpLimits {
    /// The part that long polls may use: three quarters.
    fn for_polls(self) -> Self {
        let part = |limit: usize| (limit - limit.div_ceil(4)).max(1);
        Self {
            in_progress: part(self.in_progress),
            per_address: part(self.per_address),
            waiting_bytes: part(self.waiting_bytes),
            files: part(self.files),
            ..self
        }
    }
}

/// What some requests use.
#[derive(Default)]
struct Usage {
    in_progress: usize,
    by_address: BTreeMap<IpAddr, usize>,
    waiting_bytes: usize,
}

impl Usage {
    fn check(&self, address: IpAddr, limits: HttpLimits) -> Result<(), HttpRefusal> {
        if self.in_progress >= limits.in_progress {
            Err(HttpRefusal::InProgress)
        } else if self.by_address.get(&address).copied().unwrap_or(0) >= limits.per_address {
            Err(HttpRefusal::PerAddress)
        } else {
            Ok(())
        }
    }

    const fn check_bytes(&self, bytes: usize, limits: HttpLimits) -> Result<(), HttpRefusal> {
        if self.waiting_bytes + bytes > limits.waiting_bytes {
            return Err(HttpRefusal::WaitingBytes);
        }
        Ok(())
    }

    fn add(&mut self, address: IpAddr) {
        *self.by_address.entry(address).or_default() += 1;
        self.in_progress += 1;
    }

    fn remove(&mut self, address: IpAddr) {
        self.in_progress -= 1;
        if let Some(count @ 2..) = self.by_address.remove(&address) {
            self.by_address.insert(address, count - 1);
        }
    }
}

/// The requests in progress.
#[derive(Default)]
pub struct HttpRequests {
    all: Usage,
    /// Those among them that wait for a change.
    polls: Usage,
    rates: Rates<Sender>,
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
        self.all.check(address, limits)?;
        let sender = subject.map_or(Sender::Address(address), Sender::Certificate);
        if limits.per_second > 0 && !self.rates.take(&sender, limits.per_second, now) {
            return Err(HttpRefusal::PerSecond);
        }
        self.all.add(address);
        Ok(())
    }

    /// An admitted request from this address has ended.
    pub fn finish(&mut self, address: IpAddr) {
        self.all.remove(address);
    }

    /// Reserves buffers of this size for a connection that waits for its body, its client or
    /// memory.
    ///
    /// # Errors
    /// If the budget has no room.
    pub fn start_waiting(&mut self, bytes: usize, limits: HttpLimits) -> Result<(), HttpRefusal> {
        self.all.check_bytes(bytes, limits)?;
        self.all.waiting_bytes += bytes;
        Ok(())
    }

    /// Releases the buffers that `start_waiting` reserved.
    pub const fn stop_waiting(&mut self, bytes: usize) {
        self.all.waiting_bytes -= bytes;
    }

    /// Lets an admitted request with buffers of this size wait for a change.
    ///
    /// # Errors
    /// If polls have used their part of a limit.
    pub fn start_poll(
        &mut self,
        address: IpAddr,
        bytes: usize,
        limits: HttpLimits,
    ) -> Result<(), HttpRefusal> {
        let part = limits.for_polls();
        self.polls.check(address, part)?;
        self.polls.check_bytes(bytes, part)?;
        if self.polls.in_progress >= part.files {
            return Err(HttpRefusal::Files);
        }
        self.start_waiting(bytes, limits)?;
        self.polls.add(address);
        self.polls.waiting_bytes += bytes;
        Ok(())
    }

    /// Releases what `start_poll` reserved.
    pub fn stop_poll(&mut self, address: IpAddr, bytes: usize) {
        self.stop_waiting(bytes);
        self.polls.remove(address);
        self.polls.waiting_bytes -= bytes;
    }
}
