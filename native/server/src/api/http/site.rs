//! How HTTP handlers access the server's state, and which requests may read or change it.
//!
//! Pages of other sites must not use the server through a visitor's browser. A browser sends an
//! `Origin` with every request that opens a WebSocket or changes something. It must be this server
//! or an allowed origin, and `Host` must pass [`is_safe_name`]. Other programs send no `Origin` and
//! may use any name. A browser sends a plain GET without one too: if it shows znodes, [`may_read`]
//! detects browsers by another header.

use core::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;

use axum::http::{HeaderMap, header};
use otterkeeper_node::lifecycle::Phase;
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_local;

use crate::api::zookeeper::Monitor;
use crate::driver::NodeHandle;
use crate::os::address::host_of;
use crate::peer::Peers;
use crate::security::Security;

use super::refusal::Refusal;

/// The state that HTTP handlers use. It stays on the driver's thread.
pub struct Site {
    /// Connections to the other members.
    pub peers: Peers,
    /// Host names under which browsers may reach this server.
    pub host_names: Vec<String>,
    /// Limit on the size of a client request in bytes.
    pub request_bytes: u32,
    /// Handle of the node. Absent until the cluster has been formed.
    pub node: core::cell::OnceCell<NodeHandle>,
}

/// The maximum number of calls from HTTP handlers that wait for the driver's thread. Further
/// handlers wait to send theirs.
const WAITING_CALLS: usize = 1_000;

/// Runs closures on the driver's thread, where the [`Site`] lives. axum requires handlers that can
/// move between threads.
#[derive(Clone)]
pub(super) struct SiteHandle {
    calls: mpsc::Sender<SiteCall>,
    pub(super) security: Arc<Security>,
}

pub(super) type SiteCall = Box<dyn FnOnce(&Rc<Site>, &Monitor) + Send>;

impl SiteHandle {
    /// A handle, and the calls that the driver's thread must run.
    pub(super) fn new(security: Arc<Security>) -> (Self, mpsc::Receiver<SiteCall>) {
        let (sender, calls) = mpsc::channel(WAITING_CALLS);
        let handle = Self {
            calls: sender,
            security,
        };
        (handle, calls)
    }

    /// Runs a closure without waiting for its end.
    pub(super) async fn run(&self, call: impl FnOnce(&Rc<Site>) + Send + 'static) {
        // Sending fails only while the process stops.
        let _ = self.calls.send(Box::new(|site, _| call(site))).await;
    }

    /// Runs a closure and returns its result.
    pub(super) async fn get<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Site) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        self.call(|site, _| call(site)).await
    }

    /// As `get`, for a closure that also needs what ZooKeeper's monitoring knows.
    pub(super) async fn call<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Site, &Monitor) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let (sender, result) = oneshot::channel();
        let call: SiteCall = Box::new(move |site, monitor| {
            // The HTTP client may have gone.
            let _ = sender.send(call(site, monitor));
        });
        // Sending fails only while the process stops.
        let _ = self.calls.send(call).await;
        result.await.map_err(|_| stopping())
    }
}

/// Runs work on the node's thread. It continues even if the HTTP client closes its connection.
pub(super) async fn on_node<T: Send + 'static>(
    site: &SiteHandle,
    does: impl AsyncFnOnce(Rc<Site>, NodeHandle) -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let (sender, answer) = oneshot::channel();
    site.run(move |site| match running(site).cloned() {
        Ok(node) => {
            let site = Rc::clone(site);
            spawn_local(async move {
                let _ = sender.send(does(site, node).await);
            });
        }
        Err(refusal) => drop(sender.send(Err(refusal))),
    })
    .await;
    answer.await.unwrap_or_else(|_| Err(stopping()))
}

/// Like [`on_node`], but the work is dropped if the HTTP client closes its connection.
pub(super) async fn while_caller_waits<T: Send + 'static>(
    site: &SiteHandle,
    does: impl AsyncFnOnce(Rc<Site>, NodeHandle) -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    // The handler's future holds the sender, and is dropped with the connection.
    let (_waiting, gone) = oneshot::channel::<()>();
    on_node(site, async move |site, node| {
        tokio::select! {
            biased;
            _ = gone => Err(Refusal::unavailable("the caller has left")),
            outcome = does(site, node) => outcome,
        }
    })
    .await
}

/// The refusal of a server that is shutting down.
pub(super) fn stopping() -> Refusal {
    Refusal::unavailable("the server is stopping")
}

/// The node of this server, if it belongs to a cluster.
pub(super) fn running(site: &Site) -> Result<&NodeHandle, Refusal> {
    check_loaded(site)?;
    let node = site
        .node
        .get()
        .ok_or_else(|| Refusal::unavailable(not_formed(site)))?;
    if node.is_leaving() {
        return Err(stopping());
    }
    if site.peers.lifecycle().is_removed() {
        return Err(Refusal::unavailable(
            site.peers
                .lifecycle()
                .status()
                .waits_for
                .unwrap_or_default(),
        ));
    }
    Ok(node)
}

/// Fails while a member is loading its data.
pub(super) fn check_loaded(site: &Site) -> Result<(), Refusal> {
    if site.node.get().is_none()
        && site.peers.lifecycle().cluster().is_some()
        && !matches!(
            site.peers.lifecycle().status().phase,
            Phase::Yielded | Phase::Filling
        )
    {
        return Err(Refusal::unavailable(
            "this member is still loading its data",
        ));
    }
    Ok(())
}

/// What a member without a cluster waits for.
fn not_formed(site: &Site) -> String {
    let waits_for = site.peers.lifecycle().waits_for();
    let what = waits_for.unwrap_or_else(|| "the cluster is about to be formed".to_owned());
    if site.peers.lifecycle().is_joining() {
        what
    } else {
        format!("the cluster has not been formed yet: {what}")
    }
}

pub(super) fn text_of(headers: &HeaderMap, name: header::HeaderName) -> Option<String> {
    let value = headers.get(name)?;
    value.to_str().ok().map(str::to_owned)
}

/// Checks `Host` and `Origin` of a request. Pages of other sites cannot forge their `Origin`.
/// Checking `Host` protects against DNS rebinding, where another site's name resolves to this
/// server.
pub(super) fn may_enter(
    host: Option<&str>,
    origin: Option<&str>,
    names: &[String],
    allowed_origins: &[String],
) -> Result<(), Refusal> {
    let host = host.ok_or_else(|| Refusal::bad_request("the Host header is missing"))?;
    let Some(origin) = origin else {
        return Ok(());
    };
    if !is_safe_name(host, names) {
        return Err(unknown_name());
    }
    let same = |origin: &str| {
        let authority = origin
            .split_once("://")
            .map_or(origin, |(_, authority)| authority);
        authority.eq_ignore_ascii_case(host)
    };
    if !same(origin) && !allowed_origins.iter().any(|allowed| allowed == origin) {
        let why = format!(
            "pages from other sites may not connect to this server unless --allowed-origins lists them: the request has Origin {origin} but Host {host}. A \
             proxy must forward the browser's Host header (in nginx, `proxy_set_header Host $http_host`), and --host-name must include that name"
        );
        return Err(Refusal::forbidden(why));
    }
    Ok(())
}

/// Checks the `Host` of a GET that shows znodes. A browser sends no `Origin` with it, but always
/// `Accept-Encoding`, which pages can neither change nor remove. A page that reaches this server by
/// DNS rebinding has a public name.
pub(super) fn may_read(headers: &HeaderMap, names: &[String]) -> Result<(), Refusal> {
    let host = text_of(headers, header::HOST);
    let host = host.ok_or_else(|| Refusal::bad_request("the Host header is missing"))?;
    let may_be_browser = headers.contains_key(header::ACCEPT_ENCODING);
    if may_be_browser && !is_safe_name(&host, names) {
        return Err(unknown_name());
    }
    Ok(())
}

fn unknown_name() -> Refusal {
    let why = "this server is not known by that name: add it with --host-name. A proxy must forward the browser's Host header (in nginx, `proxy_set_header Host $http_host`)";
    Refusal::forbidden(why)
}

/// The one rule for host names: no public site can have this name, or it is the server's own.
fn is_safe_name(host: &str, names: &[String]) -> bool {
    let name = host_of(host);
    is_private(name)
        || name.parse::<IpAddr>().is_ok()
        || names.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Whether no site of the internet can have this name: it has no dot, or ends with a word that is
/// reserved for private networks.
fn is_private(name: &str) -> bool {
    const RESERVED: [&str; 8] = [
        ".svc",
        ".internal",
        ".local",
        ".localdomain",
        ".lan",
        ".home.arpa",
        ".localhost",
        ".test",
    ];
    let name = name.trim_end_matches('.').to_ascii_lowercase();
    !name.contains('.') || RESERVED.iter().any(|end| name.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(host: Option<&str>, origin: Option<&str>, allowed: bool) {
        let outcome = may_enter(
            host,
            origin,
            &["keeper.example".into()],
            &["http://app.example:3000".into()],
        );
        assert_eq!(outcome.is_ok(), allowed, "{host:?} {origin:?}");
    }

    #[test]
    fn other_sites_are_refused() {
        check(Some("127.0.0.1:8080"), None, true);
        check(Some("[::1]:8080"), Some("http://[::1]:8080"), true);
        check(Some("localhost:8080"), Some("http://localhost:8080"), true);
        check(Some("keeper.example"), Some("https://keeper.example"), true);
        check(Some("localhost:8080"), Some("http://localhost:9090"), false);
        check(Some("127.0.0.1:8080"), Some("https://evil.example"), false);
        check(Some("127.0.0.1:8080"), Some("null"), false);
        check(
            Some("rebound.example:8080"),
            Some("http://rebound.example:8080"),
            false,
        );
        check(None, None, false);
        check(
            Some("127.0.0.1:8080"),
            Some("http://app.example:3000"),
            true,
        );
        check(
            Some("127.0.0.1:8080"),
            Some("https://app.example:3000"),
            false,
        );
        check(
            Some("rebound.example"),
            Some("http://app.example:3000"),
            false,
        );
    }

    #[test]
    fn a_proxy_that_replaces_the_host_learns_the_remedy() {
        for host in ["127.0.0.1:8080", "upstream"] {
            let refusal =
                may_enter(Some(host), Some("https://keeper.example"), &[], &[]).unwrap_err();
            assert!(refusal.message.contains("Host $http_host"), "{host}");
        }
    }

    #[test]
    fn programs_may_use_any_name() {
        check(Some("keeper.example.org:8080"), None, true);
        check(Some("keeper-1.lan:8080"), Some("null"), false);
    }

    #[test]
    fn browsers_see_no_znodes_under_public_names() {
        let names = ["keeper.example".to_owned()];
        for (host, allowed) in [
            ("127.0.0.1:8080", true),
            ("[::1]:8080", true),
            ("keeper.example", true),
            ("keeper-1:8080", true),
            ("keeper-1.lan:8080", true),
            ("keeper.default.svc.cluster.local", true),
            ("rebound.example:8080", false),
            ("local.example", false),
            ("keeper.default.svc", true),
        ] {
            check(Some(host), Some(&format!("http://{host}")), allowed);
            let mut headers = HeaderMap::new();
            headers.insert(header::HOST, host.parse().unwrap());
            assert!(may_read(&headers, &names).is_ok(), "{host}");
            headers.insert(header::ACCEPT_ENCODING, "identity".parse().unwrap());
            assert_eq!(may_read(&headers, &names).is_ok(), allowed, "{host}");
        }
        assert!(may_read(&HeaderMap::new(), &names).is_err());
    }
}
