//! A stand-in for a firewall rule: a relay that refuses connections, and cuts the open ones, once it is closed.

use core::sync::atomic::{AtomicBool, Ordering};
use std::io;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread::spawn;

/// A port that leads to a server's port for clients until it is closed.
pub(super) struct Door {
    pub(super) address: String,
    is_open: Arc<AtomicBool>,
    streams: Arc<Mutex<Vec<TcpStream>>>,
}

impl Door {
    pub(super) fn open(address: String, server: String) -> Self {
        let door = Self {
            address,
            is_open: Arc::new(AtomicBool::new(true)),
            streams: Arc::default(),
        };
        let listener = TcpListener::bind(&door.address).expect("the port is free");
        let (is_open, streams) = (Arc::clone(&door.is_open), Arc::clone(&door.streams));
        spawn(move || {
            for near in listener.incoming().flatten() {
                // Held until this connection is listed, so that `close` cannot miss it.
                let mut streams = streams.lock().expect("no panic");
                if !is_open.load(Ordering::Relaxed) {
                    return;
                }
                let Ok(far) = TcpStream::connect(&server) else {
                    continue;
                };
                for (from, to) in [(&near, &far), (&far, &near)] {
                    let _ = to.set_nodelay(true);
                    let clone = |stream: &TcpStream| stream.try_clone().expect("it is open");
                    let (mut from, mut to) = (clone(from), clone(to));
                    streams.push(clone(&from));
                    spawn(move || {
                        // An error ends the connection too.
                        let _ = io::copy(&mut from, &mut to);
                        let _ = to.shutdown(Shutdown::Both);
                    });
                }
            }
        });
        door
    }

    pub(super) fn close(&self) {
        self.is_open.store(false, Ordering::Relaxed);
        // The listener ends with this connection.
        drop(TcpStream::connect(&self.address));
        for stream in self.streams.lock().expect("no panic").drain(..) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}
