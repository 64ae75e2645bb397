//! The HTTP port: each connection gets a task of its own, and is closed when it stays silent.

use core::future::poll_fn;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use core::pin::pin;
use core::task::Poll;
use core::time::Duration;
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::sync::Arc;

use axum::Router;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::spawn_local;

use super::arrival::Arrival;
use super::exchange::{EXCHANGE, Exchange};
use super::limits::Limits;
use super::metered::Metered;
use crate::api::transfer::describe_eviction;
use crate::net::accept::next_unidentified;
use crate::net::stream::Stream;
use crate::net::transport::Endpoint;
use crate::os::open_files::{Purpose, has_room};
use crate::telemetry::incidents::note;

/// A connection on which no whole request head arrives for this time is closed, also after earlier
/// requests. The limit does not apply to WebSockets.
pub(super) const SILENCE_LIMIT: Duration = Duration::from_secs(30);

/// Limit on the head of a request, with room for cookies and a Kerberos token.
const HEAD_BYTES: usize = 64 << 10;

/// What a port serves.
pub(super) struct Routes {
    router: Router,
    /// The only local address that gets `router`, and what all others get.
    only_at: Option<(IpAddr, Router)>,
}

impl From<Router> for Routes {
    fn from(router: Router) -> Self {
        Self {
            router,
            only_at: None,
        }
    }
}

impl Routes {
    pub(super) fn only_at(self, only_at: Option<(IpAddr, Router)>) -> Self {
        Self { only_at, ..self }
    }

    fn of(&self, stream: &TcpStream) -> Router {
        let is_at = |address| {
            stream
                .local_addr()
                .is_ok_and(|local| local.ip().to_canonical() == address)
        };
        match &self.only_at {
            Some((address, elsewhere)) if !is_at(*address) => elsewhere.clone(),
            _ => self.router.clone(),
        }
    }
}

/// Whether a connection has the source address that the system chooses for a program on this
/// machine. Other loopback addresses do not count, because proxies such as Istio's forward remote
/// clients from them.
fn is_local(from: IpAddr, to: IpAddr) -> bool {
    let (from, to) = (from.to_canonical(), to.to_canonical());
    from == to
        || from == Ipv4Addr::LOCALHOST
        || from == Ipv6Addr::LOCALHOST
        || to.is_ipv4() && source_towards(to).is_ok_and(|source| source == from)
}

/// Linux reaches a secondary IPv4 address from the primary one. Connecting sends nothing.
fn source_towards(own: IpAddr) -> std::io::Result<IpAddr> {
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    socket.connect((own, 1))?;
    Ok(socket.local_addr()?.ip())
}

/// Serves the port until the future is dropped. Handlers get the [`Arrival`] as an extension.
pub(super) async fn serve(
    listener: TcpListener,
    is_for_administrators: bool,
    (endpoint, limits): (Rc<Endpoint>, Rc<Limits>),
    routes: impl Into<Routes>,
    silence_limit: Duration,
) {
    let routes = routes.into();
    loop {
        let (stream, mut accepted, ticket) =
            next_unidentified(&listener, Purpose::Http, endpoint.tickets()).await;
        let address = accepted.address();
        let may_stay = has_room(&stream, Purpose::Session);
        let is_local = stream
            .local_addr()
            .is_ok_and(|own| is_local(address.ip(), own.ip()));
        let (endpoint, router) = (Rc::clone(&endpoint), routes.of(&stream));
        let limits = Rc::clone(&limits);
        spawn_local(async move {
            let entered = endpoint
                .enter(stream, (&mut accepted, &ticket), silence_limit)
                .await;
            let Some((stream, proof)) = entered else {
                return;
            };
            let arrival = Arrival {
                address,
                is_local,
                socket: stream.as_raw_fd(),
                hang_up: Arc::default(),
                may_stay,
                is_for_administrators,
                proof,
                accepted,
            };
            let hang_up = Arc::clone(&arrival.hang_up);
            let exchange = Exchange::new(limits, arrival, ticket, silence_limit);
            // Boxed, so that an idle connection does not reserve memory for this future.
            let served = Box::pin(serve_one(stream, address, router, exchange, silence_limit));
            tokio::select! {
                () = served => {}
                () = hang_up.notified() => {}
            }
        });
    }
}

/// Serves a connection until it ends or becomes a WebSocket.
async fn serve_one(
    stream: Stream,
    address: SocketAddr,
    router: Router,
    exchange: Rc<Exchange>,
    silence_limit: Duration,
) {
    let (router, exchange) = (&TowerToHyperService::new(router), &exchange);
    let service = service_fn(|mut request: Request<Incoming>| async move {
        exchange.begin(&mut request);
        let response = router.call(request).await;
        response.map(|response| exchange.reply(response))
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(silence_limit)
        .max_buf_size(HEAD_BYTES)
        .max_header_size(HEAD_BYTES)
        // Otherwise hyper may copy a reply into a buffer that it keeps.
        .writev(true)
        .serve_connection(
            TokioIo::new(Metered::new(stream, exchange.meter())),
            service,
        )
        .with_upgrades();
    let mut connection = pin!(EXCHANGE.scope(Rc::clone(exchange), connection));
    let eviction = poll_fn(|cx| {
        exchange.prepare(cx.waker());
        // An error means that the client is gone or silent.
        if connection.as_mut().poll(cx).is_ready() {
            return Poll::Ready(None);
        }
        exchange
            .settle(cx)
            .map_or_else(|end| Poll::Ready(Some(end)), |()| Poll::Pending)
    });
    if let Some(eviction) = eviction.await {
        exchange.socket().reset_on_close();
        let (incident, why) = describe_eviction(eviction);
        note(incident, || {
            format!("closed the connection from {address}: {why}")
        });
    }
}

#[cfg(test)]
mod tests {
    use core::future::pending;

    use axum::Extension;
    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::time::timeout;

    use super::*;

    #[test]
    fn silent_connections_end() {
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let router = Router::new().route("/", get(async || "hello"));
            let limit = Duration::from_millis(50);
            spawn_local(serve(
                listener,
                false,
                (Endpoint::open(), Rc::default()),
                router,
                limit,
            ));
            // No input, half a request, and one whole request all end with a closed connection.
            for (sent, answer) in [
                ("", ""),
                ("GET / HT", ""),
                ("GET / HTTP/1.1\r\nHost: a\r\n\r\n", "hello"),
            ] {
                let mut stream = TcpStream::connect(address).await.unwrap();
                stream.write_all(sent.as_bytes()).await.unwrap();
                let mut text = String::new();
                stream.read_to_string(&mut text).await.unwrap();
                assert!(text.ends_with(answer), "{sent}: {text}");
            }
        });
    }

    #[test]
    fn a_stalled_reader_is_closed_although_there_is_no_node() {
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let mut stream = TcpStream::connect(listener.local_addr().unwrap())
                .await
                .unwrap();
            let router = Router::new().route("/", get(async || vec![0; 32 << 20]));
            let limit = Duration::from_millis(500);
            let request = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n";
            stream.write_all(request).await.unwrap();
            spawn_local(serve(
                listener,
                false,
                (Endpoint::open(), Rc::default()),
                router,
                limit,
            ));
            let reset = stream.ready(tokio::io::Interest::ERROR);
            assert!(timeout(Duration::from_secs(60), reset).await.is_ok());
        });
    }

    #[test]
    fn a_handler_can_hang_up() {
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let hang_up = async |Extension(arrival): Extension<Arrival>| {
                arrival.hang_up.notify_one();
                pending::<&str>().await
            };
            let router = Router::new().route("/", get(hang_up));
            spawn_local(serve(
                listener,
                false,
                (Endpoint::open(), Rc::default()),
                router,
                SILENCE_LIMIT,
            ));
            let mut stream = TcpStream::connect(address).await.unwrap();
            let request = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n";
            stream.write_all(request).await.unwrap();
            let mut text = String::new();
            stream.read_to_string(&mut text).await.unwrap();
            assert_eq!(text, "");
        });
    }
}
