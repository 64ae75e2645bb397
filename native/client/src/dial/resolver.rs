//! TCP connections that survive a slow or silent name server, and a silent address.

use core::net::SocketAddr;
use core::time::Duration;
use std::collections::BTreeMap;
use std::net::ToSocketAddrs;
use std::sync::{Arc, Mutex, PoisonError};
use std::{io, thread};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

/// How long a new answer is awaited if there is an old one, and how long one address is tried
/// before the next is tried as well (RFC 8305).
const HEAD_START: Duration = Duration::from_millis(250);
/// The most names that are remembered.
const NAMES: usize = 1_024;

static SYSTEM: Resolver = Resolver::new(|name| Ok(name.to_socket_addrs()?.collect()));

type LookUp = fn(&str) -> io::Result<Vec<SocketAddr>>;

struct Resolver {
    look_up: LookUp,
    names: Mutex<BTreeMap<String, watch::Sender<Name>>>,
}

#[derive(Default)]
struct Name {
    /// The last good answer.
    addresses: Vec<SocketAddr>,
    error: Option<Arc<io::Error>>,
    /// When the lookup in progress started.
    asked_at: Option<Instant>,
}

impl Resolver {
    const fn new(look_up: LookUp) -> Self {
        Self {
            look_up,
            names: Mutex::new(BTreeMap::new()),
        }
    }

    async fn resolve(&self, address: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(socket) = address.parse() {
            return Ok(vec![socket]);
        }
        let (mut name, asked_at) = self.ask(address)?;
        let is_known = !name.borrow().addresses.is_empty();
        let answered = async {
            name.wait_for(|lookup| lookup.asked_at != Some(asked_at))
                .await
                .is_ok()
        };
        if is_known {
            let _ = timeout_at(asked_at + HEAD_START, answered).await;
        } else {
            answered.await;
        }
        let name = name.borrow();
        match &name.error {
            Some(error) if name.addresses.is_empty() => {
                Err(io::Error::new(error.kind(), error.to_string()))
            }
            _ => Ok(name.addresses.clone()),
        }
    }

    /// Starts a lookup unless one is in progress. It outlives a caller that gives up.
    fn ask(&self, address: &str) -> io::Result<(watch::Receiver<Name>, Instant)> {
        let mut names = self.names.lock().unwrap_or_else(PoisonError::into_inner);
        if names.len() >= NAMES && !names.contains_key(address) {
            names.pop_first();
        }
        let name = names.entry(address.to_owned()).or_default();
        if let Some(asked_at) = name.borrow().asked_at {
            return Ok((name.subscribe(), asked_at));
        }
        let (now, look_up, shared, address) = (
            Instant::now(),
            self.look_up,
            name.clone(),
            address.to_owned(),
        );
        name.send_modify(|lookup| lookup.asked_at = Some(now));
        // Unlike a blocking task, a thread does not hold up the runtime's shutdown.
        let started = thread::Builder::new().spawn(move || {
            let answer = look_up(&address);
            shared.send_modify(|lookup| {
                lookup.asked_at = None;
                match answer {
                    Ok(addresses) => lookup.addresses = addresses,
                    Err(error) => lookup.error = Some(error.into()),
                }
            });
        });
        started.inspect_err(|_| name.send_modify(|lookup| lookup.asked_at = None))?;
        Ok((name.subscribe(), now))
    }
}

/// Resolves `HOST:PORT`, or returns its last good answer. Only the first call for a name can take
/// long, so make one before starting the timer of a connection.
///
/// # Errors
/// If the name has never been resolved.
pub async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    SYSTEM.resolve(address).await
}

/// Connects to the first address of `HOST:PORT` that answers.
///
/// # Errors
/// The error of the last address, if none does.
pub async fn connect_tcp(address: &str) -> io::Result<TcpStream> {
    race(resolve(address).await?.into_iter().map(TcpStream::connect)).await
}

async fn race<T>(attempts: impl Iterator<Item: Future<Output = io::Result<T>>>) -> io::Result<T> {
    let (mut waiting, mut running) = (attempts.peekable(), FuturesUnordered::new());
    let mut error = io::Error::other("the name has no address");
    loop {
        running.extend(waiting.next());
        tokio::select! {
            outcome = running.next() => match outcome {
                Some(Ok(connected)) => return Ok(connected),
                Some(Err(failed)) => error = failed,
                None => return Err(error),
            },
            () = sleep(HEAD_START), if waiting.peek().is_some() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use core::future::pending;
    use core::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn the_last_good_answer_outlasts_errors_and_silence() {
        static CALLS: AtomicUsize = AtomicUsize::new(0);
        let resolver = Resolver::new(|_| match CALLS.fetch_add(1, Ordering::Relaxed) {
            0 | 2 => Err(io::Error::other("try again")),
            1 => {
                thread::sleep(2 * HEAD_START);
                Ok(vec![([127, 0, 0, 1], 1).into()])
            }
            _ => loop {
                thread::park();
            },
        });
        assert_eq!(
            resolver.resolve("a:1").await.unwrap_err().to_string(),
            "try again"
        );
        for _ in 0..10 {
            assert_eq!(
                resolver.resolve("a:1").await.unwrap()[0].to_string(),
                "127.0.0.1:1"
            );
        }
        assert!(CALLS.load(Ordering::Relaxed) <= 4, "lookups pile up");
    }

    #[tokio::test]
    async fn a_silent_address_does_not_hide_the_next() {
        let attempt = async |number| match number {
            0 => pending().await,
            1 => Err(io::Error::other("refused")),
            _ => Ok(number),
        };
        assert_eq!(race((0..3).map(attempt)).await.unwrap(), 2);
        assert_eq!(
            race((1..2).map(attempt)).await.unwrap_err().to_string(),
            "refused"
        );
    }
}
