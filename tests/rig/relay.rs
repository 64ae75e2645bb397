//! A faulty link on loopback: a relay that can delay, limit or hold back each direction, and close.

use core::sync::atomic::{AtomicU32, AtomicU64, Ordering::Relaxed};
use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak, mpsc};
use std::thread::{sleep, spawn};
use std::time::Instant;

use crate::random;

const PIECE_BYTES: usize = 256 << 10;
/// On a limited link, pieces are small, so that they arrive steadily.
const LIMITED_PIECE_BYTES: usize = 8 << 10;
/// How much unused time a limited link may make up for, because sleeps are not exact.
const BURST: Duration = Duration::from_millis(10);
/// Pieces in flight in one direction, more than any sender's window needs.
const PIECES: usize = 1_024;
/// How often a cut connection checks whether the cut is over.
const CUT_POLL: Duration = Duration::from_millis(2);
/// Linux's shortest retransmission timeout.
const RETRANSMISSION: Duration = Duration::from_millis(200);

/// The state of one direction, which any number of connections may share.
#[derive(Default)]
pub struct Direction {
    /// Faults may overlap, so cuts are counted.
    cuts: AtomicU32,
    delay_us: AtomicU64,
    loss_percent: AtomicU32,
    connections: AtomicU32,
    held: AtomicU64,
    carried: AtomicU64,
    limit: Mutex<Option<Limit>>,
}

struct Limit {
    bytes_per_second: f64,
    /// When everything that was read so far has been transmitted.
    free_at: Instant,
}

/// Holds back a direction's bytes until it is dropped.
#[must_use]
pub struct Cut(Arc<Direction>);

impl Direction {
    pub fn cut(self: &Arc<Self>) -> Cut {
        self.cuts.fetch_add(1, Relaxed);
        Cut(Arc::clone(self))
    }

    pub fn set_delay(&self, delay: Duration) {
        self.delay_us.store(delay.as_micros() as u64, Relaxed);
    }

    /// Imitates packet loss below 100 %: a lost piece, and all after it, wait for a retransmission
    /// timeout, which doubles if the piece is lost again.
    pub fn set_loss(&self, percent: u32) {
        self.loss_percent.store(percent, Relaxed);
    }

    /// Limits the bytes per second of all its connections together.
    pub fn set_rate(&self, bytes_per_second: Option<u32>) {
        *self.limit() = bytes_per_second.map(|rate| Limit {
            bytes_per_second: rate.into(),
            free_at: Instant::now(),
        });
    }

    /// How many bytes it has accepted from its senders.
    pub fn carried(&self) -> u64 {
        self.carried.load(Relaxed)
    }

    /// How many open connections use it.
    pub fn connections(&self) -> u32 {
        self.connections.load(Relaxed)
    }

    /// How many pieces have waited because of a cut or a loss.
    pub fn held(&self) -> u64 {
        self.held.load(Relaxed)
    }

    fn limit(&self) -> MutexGuard<'_, Option<Limit>> {
        self.limit.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads a piece, no faster than the limit, so that a backlog stays at the sender.
    fn read(&self, mut from: &TcpStream, piece: &mut [u8]) -> io::Result<usize> {
        let is_limited = self.limit().is_some();
        let room = if is_limited {
            LIMITED_PIECE_BYTES
        } else {
            PIECE_BYTES
        };
        let length = from.read(&mut piece[..room])?;
        let now = Instant::now();
        let wait = self.limit().as_mut().map(|limit| {
            let busy = Duration::from_secs_f64(length as f64 / limit.bytes_per_second);
            limit.free_at = limit.free_at.max(now - BURST) + busy;
            limit.free_at.saturating_duration_since(now)
        });
        sleep(wait.unwrap_or_default());
        self.carried.fetch_add(length as u64, Relaxed);
        Ok(length)
    }

    fn is_cut(&self) -> bool {
        self.cuts.load(Relaxed) > 0
    }

    fn wait_while_cut(&self) {
        while self.is_cut() {
            sleep(CUT_POLL);
        }
    }

    /// Waits until a piece that was sent at this time arrives.
    fn wait_for_arrival(&self, sent: Instant) {
        let loss = f64::from(self.loss_percent.load(Relaxed)) / 100.0;
        let mut lost_time = Duration::ZERO;
        while random::share() < loss {
            lost_time = lost_time * 2 + RETRANSMISSION;
        }
        let delay = Duration::from_micros(self.delay_us.load(Relaxed)) + lost_time;
        sleep(delay.saturating_sub(sent.elapsed()));
        if self.is_cut() || !lost_time.is_zero() {
            self.held.fetch_add(1, Relaxed);
        }
        self.wait_while_cut();
    }
}

impl Drop for Cut {
    fn drop(&mut self) {
        self.0.cuts.fetch_sub(1, Relaxed);
    }
}

/// Relays connections to a target until it is closed or dropped.
pub struct Relay {
    /// HOST:PORT at which it listens.
    pub address: String,
    /// The sockets of its connections; `None` once it is closed.
    sockets: Arc<Mutex<Option<Vec<Weak<TcpStream>>>>>,
}

impl Relay {
    /// Opens a relay with this delay each way. Port 0 in `address` picks a free one.
    pub fn open(address: &str, target: &str, delay: Duration) -> io::Result<Self> {
        let direction = Arc::<Direction>::default();
        direction.set_delay(delay);
        Self::routed(address, target, move |_| {
            Some([Arc::clone(&direction), Arc::clone(&direction)])
        })
    }

    /// Opens a relay in which `route` gives each connection its directions, to the target and back.
    pub fn routed(
        address: &str,
        target: &str,
        route: impl Fn(&TcpStream) -> Option<[Arc<Direction>; 2]> + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let target = target.to_owned();
        Self::switched(address, move |near| Some((target.clone(), route(near)?)))
    }

    /// As `routed`, but `route` also chooses each connection's target.
    pub fn switched(
        address: &str,
        route: impl Fn(&TcpStream) -> Option<(String, [Arc<Direction>; 2])> + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let listener = TcpListener::bind(address)?;
        let relay = Self {
            address: listener.local_addr()?.to_string(),
            sockets: Arc::new(Mutex::new(Some(Vec::new()))),
        };
        let sockets = Arc::clone(&relay.sockets);
        let is_open = Arc::clone(&sockets);
        let connect = Arc::new(move |near: TcpStream| {
            let (target, [there, back]) = route(&near)?;
            let early = read_while_cut(&near, &there).ok()?;
            let (near, far) = (Arc::new(near), Arc::new(reach(&target).ok()?));
            (&*far).write_all(&early).ok()?;
            let mut sockets = sockets.lock().ok()?;
            let sockets = sockets.as_mut()?;
            sockets.retain(|socket| socket.strong_count() > 0);
            sockets.extend([&near, &far].map(Arc::downgrade));
            carry(Arc::clone(&near), Arc::clone(&far), there);
            carry(far, near, back);
            Some(())
        });
        spawn(move || {
            let callers = listener.incoming().flatten();
            for near in
                callers.take_while(|_| is_open.lock().is_ok_and(|sockets| sockets.is_some()))
            {
                let connect = Arc::clone(&connect);
                spawn(move || connect(near));
            }
        });
        Ok(relay)
    }

    /// Refuses new connections and ends the open ones, as a firewall rule does.
    pub fn close(&self) {
        let Some(sockets) = self.sockets.lock().ok().and_then(|mut guard| guard.take()) else {
            return;
        };
        // Connect once to wake the listener, which then exits.
        drop(TcpStream::connect(&self.address));
        for socket in sockets.iter().filter_map(Weak::upgrade) {
            let _ = socket.shutdown(Shutdown::Both);
        }
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.close();
    }
}

/// What a new connection sends before its link works. It fails if the caller gives up meanwhile,
/// so the target never sees that connection, as on a real network.
fn read_while_cut(mut near: &TcpStream, direction: &Direction) -> io::Result<Vec<u8>> {
    let mut early = Vec::new();
    near.set_nonblocking(true)?;
    while direction.is_cut() {
        match near.read_to_end(&mut early) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => sleep(CUT_POLL),
            _ => return Err(io::ErrorKind::ConnectionAborted.into()),
        }
    }
    near.set_nonblocking(false)?;
    Ok(early)
}

/// Connects with a few attempts: ZooKeeper's new leader listens late, and its followers cannot
/// tell through a relay.
fn reach(target: &str) -> io::Result<TcpStream> {
    (0..10).fold(TcpStream::connect(target), |last, _| {
        last.or_else(|_| {
            sleep(Duration::from_millis(20));
            TcpStream::connect(target)
        })
    })
}

/// Starts the two threads of one direction. They end with the connection.
fn carry(from: Arc<TcpStream>, to: Arc<TcpStream>, direction: Arc<Direction>) {
    let _ = to.set_nodelay(true);
    let (sender, pieces) = mpsc::sync_channel(PIECES);
    let inbound = Arc::clone(&direction);
    spawn(move || {
        let mut piece = vec![0; PIECE_BYTES];
        while let Ok(length @ 1..) = inbound.read(&from, &mut piece)
            && sender
                .send((Instant::now(), piece[..length].to_vec()))
                .is_ok()
        {}
    });
    direction.connections.fetch_add(1, Relaxed);
    spawn(move || {
        // An error ends the connection too.
        let _ = pieces.iter().try_for_each(|(sent, piece)| {
            direction.wait_for_arrival(sent);
            (&*to).write_all(&piece)
        });
        // The end of a connection does not cross a cut either.
        direction.wait_while_cut();
        direction.connections.fetch_sub(1, Relaxed);
        to.shutdown(Shutdown::Both)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_share_a_limited_direction() {
        let target = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = target.local_addr().unwrap().to_string();
        let there = Arc::<Direction>::default();
        there.set_rate(Some(100_000));
        let directions = [Arc::clone(&there), Arc::default()];
        let relay = Relay::routed("127.0.0.1:0", &address, move |_| Some(directions.clone()));
        let (relay, started) = (relay.unwrap(), Instant::now());
        for _ in 0..2 {
            let mut sender = TcpStream::connect(&relay.address).unwrap();
            sender.write_all(&[0; 10_000]).unwrap();
        }
        for receiver in target.incoming().take(2) {
            receiver.unwrap().read_exact(&mut [0; 10_000]).unwrap();
        }
        assert!(started.elapsed() >= Duration::from_millis(200) - BURST);
        assert_eq!(there.carried(), 20_000);
    }
}
