//! Many clients lose their TLS connections, and resume their sessions at the same moment.

use core::net::SocketAddr;
use core::time::Duration;
use std::io;
use std::path::Path;
use std::time::Instant;

use anyhow::Context;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::link::SESSION_MS;
use super::server::Server;
use super::wire::{self, Session};
use super::{histogram, percentiles, round, tls};

/// The time for one attempt, as ZooKeeper's client has with three servers.
const ATTEMPT_LIMIT: Duration = Duration::from_millis(SESSION_MS as u64 / 3);
const ATTEMPTS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(100);

struct Client {
    server: SocketAddr,
    session: Session,
    stream: TlsStream<TcpStream>,
    failed_attempts: u32,
}

/// Opens the sessions, which also warms the servers up, and then measures.
pub(super) fn run(servers: &[Server], count: u32, authority: &Path) -> anyhow::Result<Value> {
    let connector = TlsConnector::from(tls::config(authority)?);
    let runtime = tokio::runtime::LocalRuntime::new()?;
    runtime.block_on(async {
        let fresh = servers.iter().cycle().take(count as usize);
        let fresh = fresh.map(|server| (server.address, Session::default()));
        let opened = connect_all(&connector, fresh.collect()).await?;
        let lose = |(client, _): (Client, Duration)| {
            // A reset leaves no port in `TIME_WAIT`. An error means that the connection is gone
            // anyway.
            let _ = client.stream.get_ref().0.set_zero_linger();
            (client.server, client.session)
        };
        let resumed = connect_all(&connector, opened.into_iter().map(lose).collect()).await?;
        let mut waits = histogram::latencies();
        for (_, took) in &resumed {
            waits.saturating_record(took.as_nanos() as u64);
        }
        let longest = resumed.iter().map(|(_, took)| *took).max();
        Ok(json!({
            "kind": "reconnect",
            "connections": count,
            "seconds": round(longest.unwrap_or_default().as_secs_f64()),
            "failed_attempts": resumed.iter().map(|(resumed, _)| resumed.failed_attempts).sum::<u32>(),
            "wait": percentiles(&waits),
        }))
    })
}

/// Connects all clients at once. Returns each with the time that it took.
async fn connect_all(
    connector: &TlsConnector,
    clients: Vec<(SocketAddr, Session)>,
) -> anyhow::Result<Vec<(Client, Duration)>> {
    let (begun, mut tasks) = (Instant::now(), JoinSet::new());
    for (server, session) in clients {
        let connector = connector.clone();
        tasks.spawn(async move {
            let client = connect(&connector, server, session).await;
            let client =
                client.with_context(|| format!("cannot open a TLS session at {server}"))?;
            Ok((client, begun.elapsed()))
        });
    }
    tasks.join_all().await.into_iter().collect()
}

async fn connect(tls: &TlsConnector, server: SocketAddr, session: Session) -> io::Result<Client> {
    let mut failed_attempts = 0;
    loop {
        let outcome = timeout(ATTEMPT_LIMIT, attempt(tls, server, &session)).await;
        match outcome.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok((stream, Some(session))) => {
                return Ok(Client {
                    server,
                    session,
                    stream,
                    failed_attempts,
                });
            }
            Ok((_, None)) => return Err(io::Error::other("the session has expired")),
            Err(error) if failed_attempts + 1 == ATTEMPTS => return Err(error),
            Err(_) => failed_attempts += 1,
        }
        sleep(PAUSE).await;
    }
}

async fn attempt(
    tls: &TlsConnector,
    server: SocketAddr,
    session: &Session,
) -> io::Result<(TlsStream<TcpStream>, Option<Session>)> {
    let stream = TcpStream::connect(server).await?;
    stream.set_nodelay(true)?;
    let mut stream = tls.connect(server.ip().into(), stream).await?;
    stream
        .write_all(&wire::connect(session, SESSION_MS))
        .await?;
    let mut reply = vec![0; stream.read_u32().await?.min(1 << 10) as usize];
    stream.read_exact(&mut reply).await?;
    Ok((stream, Session::parse(&reply)?))
}
