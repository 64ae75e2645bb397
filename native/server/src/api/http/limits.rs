//! Counts HTTP requests within the core's client limits, and explains its refusals.

use core::cell::RefCell;
use core::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;

use axum::http::StatusCode;
use otterkeeper_node::flow::{HttpLimits, HttpRefusal, HttpRequests};
use otterkeeper_node::node::RefusalCause;

use super::refusal::Refusal;
use super::site::Site;
use crate::api::refusal_cause::{self, TOO_MANY_CLIENTS};
use crate::driver::NodeHandle;
use crate::telemetry::incidents::{Incident, note};

#[derive(Default)]
pub(super) struct Limits {
    site: Option<Rc<Site>>,
    requests: RefCell<HttpRequests>,
}

/// A request in progress. It counts until it is dropped.
pub(super) struct RequestPermit(Rc<Limits>, IpAddr);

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
        self.site.as_ref()?.node.get()
    }

    /// Counts a request from this address and certificate, unless that would exceed a limit.
    pub(super) fn admit(
        self: &Rc<Self>,
        node: &NodeHandle,
        address: SocketAddr,
        subject: Option<Arc<str>>,
    ) -> Result<RequestPermit, Refusal> {
        let limits = HttpLimits {
            in_progress: node.connection_limit(),
            per_address: node.limits().connections_per_address as usize,
            per_second: node.with_view(|view| view.settings().requests_per_second),
        };
        let ip = address.ip();
        let admitted = self
            .requests
            .borrow_mut()
            .admit(ip, subject, limits, node.now());
        admitted.map_err(|refusal| explain(refusal, node, address))?;
        Ok(RequestPermit(Rc::clone(self), ip))
    }

    /// Lets a connection with buffers of this size wait, if the budget has room for that.
    pub(super) fn let_wait(self: &Rc<Self>, bytes: usize) -> Option<Waiting> {
        let limits = self.node()?.flow();
        let may_wait = self.requests.borrow_mut().start_waiting(bytes, &limits);
        may_wait.then(|| Waiting(Rc::clone(self), bytes))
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

/// Logs a refusal, and makes its reply.
fn explain(refusal: HttpRefusal, node: &NodeHandle, address: SocketAddr) -> Refusal {
    let log = |incident, why: &str| {
        note(incident, || {
            format!("rejected a request from {address}: {why}")
        });
    };
    let (incident, code, why) = match refusal {
        HttpRefusal::InProgress => (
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
