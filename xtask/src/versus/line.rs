//! A long line between members: a proxy on loopback that delays the bytes of both directions.

use core::net::Ipv4Addr;
use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Instant;

use anyhow::Result;

const PIECE_BYTES: usize = 256 << 10;
/// Pieces on the line in one direction, more than any sender's window needs.
const PIECES: usize = 1_024;

/// Takes connections until it is dropped.
pub(super) struct Line {
    port: u16,
    is_closed: Arc<AtomicBool>,
}

impl Line {
    /// A line to this port, with this delay each way.
    pub(super) fn to(target: u16, delay: Duration) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let (port, is_closed) = (listener.local_addr()?.port(), Arc::<AtomicBool>::default());
        let is_over = Arc::clone(&is_closed);
        thread::spawn(move || {
            let callers = listener.incoming().flatten();
            for near in callers.take_while(|_| !is_over.load(Ordering::Relaxed)) {
                // A member that is down refuses, and its peer dials again.
                let _ = reach(target)
                    .and_then(|far| carry(&near, &far, delay).and(carry(&far, &near, delay)));
            }
        });
        Ok(Self { port, is_closed })
    }

    pub(super) const fn port(&self) -> u16 {
        self.port
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::Relaxed);
        // Wakes the thread.
        let _ = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port));
    }
}

/// Connects with a few attempts: ZooKeeper's new leader listens late, and its followers cannot tell through a proxy.
fn reach(target: u16) -> io::Result<TcpStream> {
    let attempt = || TcpStream::connect((Ipv4Addr::LOCALHOST, target));
    (0..10).fold(attempt(), |last, _| {
        last.or_else(|_| {
            thread::sleep(Duration::from_millis(20));
            attempt()
        })
    })
}

/// Starts the two threads of one direction. They end with the connection.
fn carry(from: &TcpStream, to: &TcpStream, delay: Duration) -> io::Result<()> {
    let (mut from, mut to) = (from.try_clone()?, to.try_clone()?);
    to.set_nodelay(true)?;
    let (sender, pieces) = mpsc::sync_channel(PIECES);
    thread::spawn(move || {
        let mut piece = vec![0; PIECE_BYTES];
        while let Ok(length @ 1..) = from.read(&mut piece)
            && sender
                .send((Instant::now() + delay, piece[..length].to_vec()))
                .is_ok()
        {}
    });
    thread::spawn(move || {
        let _ = pieces
            .iter()
            .try_for_each(|(due, piece): (Instant, Vec<u8>)| {
                thread::sleep(due.saturating_duration_since(Instant::now()));
                to.write_all(&piece)
            });
        to.shutdown(Shutdown::Both)
    });
    Ok(())
}
