//! Counts HTTP requests within the core's client limits, and explains its refusals.

use core::cell::RefCell;
use core::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::sync::{Arc, LazyLock};

use axum::http::StatusCode;
use otterkeeper_node::flow::{HttpLimits, HttpRefusal, HttpRequests};
use otterkeeper_node::node::RefusalCause;

use super::refusal::Refusal;
use super::site::Site;
use crate::api::refusal_cause::{self, TOO_MANY_CLIENTS};
use crate::driver::NodeHandle;
use crate::os::open_files::{Purpose, room_for};
use crate::telemetry::incidents::{Incident, note};
use crate::telemetry::refused_writes;

#[derive(Default)]
pub(super) struct Limits {
    site: Option<Rc<Site>>,
    requests: RefCell<HttpRequests>,
}

/// A request in progress. It counts until it is dropped.
pub(super) struct RequestPermit(Rc<Limits>, IpAddr);

/// The buffers of a connection whose request is waiting. They count until it is dropped.
pub(super) struct Waiting(Rc<Limits>, usize);

/// A long poll from this address, with its buffers. It counts until it is dropped.
pub(super) struct PollPermit(Rc<Limits>, IpAddr, usize);

impl Limits {
    pub(super) fn of(site: &Rc<Site>) -> Rc<Self> {
        Rc::new(Self {
            site: Some(Rc::clone(site)),
            ..Self::default()
        })
    }

    pub(super) fn node(&self) -> Option<&NodeHandle> {
        self.site.as_ref()?.node.get()
    }

    /// Counts a request from this address and certificate, unless that would exceed a limit.
    pub(super) fn admit(
        self: &Rc<Self>,
        node: &NodeHandle,
        address: SocketAddr,
        subject: Option<Arc<str>>,
        is_write: bool,
    ) -> Result<RequestPermit, Refusal> {
        let limits = limits_of(node);
        let ip = address.ip();
        let admitted = self
            .requests
            .borrow_mut()
            .admit(ip, subject, limits, node.now());
        if is_write && matches!(admitted, Err(HttpRefusal::PerSecond)) {
            refused_writes::note(RefusalCause::RateLimit);
        }
        admitted.map_err(|refusal| explain(refusal, node, address))?;
        Ok(RequestPermit(Rc::clone(self), ip))
    }

    /// Lets a connection with buffers of this size wait, if the budget has room for that.
    pub(super) fn let_wait(self: &Rc<Self>, bytes: usize) -> Option<Waiting> {
        let limits = limits_of(self.node()?);
        let counted = self.requests.borrow_mut().start_waiting(bytes, limits);
        counted.ok().map(|()| Waiting(Rc::clone(self), bytes))
    }

    /// Lets such a connection wait for a change, unless polls have used their part of a limit.
    pub(super) fn let_poll(
        self: &Rc<Self>,
        node: &NodeHandle,
        address: SocketAddr,
        bytes: usize,
    ) -> Result<PollPermit, Refusal> {
        let (mut requests, ip) = (self.requests.borrow_mut(), address.ip());
        let counted = requests.start_poll(ip, bytes, limits_of(node));
        counted.map_err(|refusal| {
            let limit = name_of(refusal);
            let why = format!("long polls have used their three quarters of {limit}");
            refuse_waiting(address, &why)
        })?;
        Ok(PollPermit(Rc::clone(self), ip, bytes))
    }
}

fn limits_of(node: &NodeHandle) -> HttpLimits {
    /// The limit is raised at the start, and asking for it takes a system call.
    static FILES: LazyLock<u64> = LazyLock::new(|| room_for(Purpose::Session));
    HttpLimits {
        in_progress: node.connection_limit(),
        per_address: node.limits().connections_per_address as usize,
        per_second: node.with_view(|view| view.settings().requests_per_second),
        waiting_bytes: node.flow().limits().http_waiting_bytes(),
        files: usize::try_from(*FILES).unwrap_or(usize::MAX),
    }
}

impl Drop for PollPermit {
    fn drop(&mut self) {
        self.0.requests.borrow_mut().stop_poll(self.1, self.2);
    }
}

impl Drop for RequestPermit {
    fn drop(&mut self) {
        self.0.requests.borrow_mut().finish(self.1);
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.requests.borrow_mut().stop_waiting(self.1);
    }
}

/// The refusal of a request whose buffers do not fit into the budget.
pub(super) fn no_room_to_wait(address: SocketAddr) -> Refusal {
    let why = "as many requests are waiting as --memory-bytes permits";
    refuse_waiting(address, why)
}

fn refuse_waiting(address: SocketAddr, why: &str) -> Refusal {
    note(Incident::TooManyWaiting, || {
        format!("rejected a request from {address}: {why}")
    });
    Refusal::unavailable(format!("{why}: try again later"))
}

const fn name_of(limit: HttpRefusal) -> &'static str {
    match limit {
        HttpRefusal::InProgress => "--connections",
        HttpRefusal::PerAddress => "--connections-per-address",
        HttpRefusal::PerSecond => "--requests-per-second",
        HttpRefusal::WaitingBytes => "the waiting requests' share of --memory-bytes",
        HttpRefusal::Files => "the open files (LimitNOFILE)",
    }
}

/// Logs why a request is not admitted, and makes its reply.
fn explain(refusal: HttpRefusal, node: &NodeHandle, address: SocketAddr) -> Refusal {
    let log = |incident, why: &str| {
        note(incident, || {
            format!("rejected a request from {address}: {why}")
        });
    };
    let (incident, code, why) = match refusal {
        HttpRefusal::InProgress | HttpRefusal::WaitingBytes | HttpRefusal::Files => (
            Incident::TooManyConnections,
            StatusCode::SERVICE_UNAVAILABLE,
            TOO_MANY_CLIENTS,
        ),
        HttpRefusal::PerAddress => (
            Incident::CrowdedAddress,
            StatusCode::TOO_MANY_REQUESTS,
            "this address has as many requests in progress as --connections-per-address permits",
        ),
        HttpRefusal::PerSecond => {
            let why =
                node.with_view(|view| refusal_cause::of_request(view, RefusalCause::RateLimit));
            log(Incident::Throttled, &why);
            return Refusal::throttled(why);
        }
    };
    log(incident, why);
    Refusal::new(code, "UNAVAILABLE", why).closing()
}
