//! Loopback ports that no other test takes, not even while their server is down.
//!
//! A process leases a block of ports by listening on the block's first port until it exits. The
//! JavaScript tests follow the same convention. The blocks are below the range that the system
//! assigns to outgoing connections and to port 0.

use core::ops::Range;
use std::net::TcpListener;
use std::sync::Mutex;

use crate::wait::wait_until;

const LEASED: Range<u16> = 10_000..28_000;
const BLOCK: u16 = 100;

/// The blocks of this process, and the ports of the last one that are left.
struct Leases {
    held: Vec<TcpListener>,
    left: Range<u16>,
}

impl Leases {
    fn lease_another(&mut self) {
        // Each process starts elsewhere, so that a block is not reused right after its release.
        let blocks = LEASED.step_by(BLOCK.into());
        let count = blocks.len();
        let blocks = blocks.cycle().skip(std::process::id() as usize % count);
        let lease = |first| Some((first, listen(first).ok()?));
        let leased = blocks.take(count).find_map(lease);
        let (first, listener) = leased.expect("a block of ports is free");
        self.held.push(listener);
        self.left = first + 1..first + BLOCK;
    }
}

fn listen(port: u16) -> std::io::Result<TcpListener> {
    TcpListener::bind(("127.0.0.1", port))
}

/// Consecutive free ports that belong to the caller until this process exits.
#[must_use]
pub fn free_ports(count: usize) -> Vec<u16> {
    static LEASES: Mutex<Leases> = Mutex::new(Leases {
        held: Vec::new(),
        left: 0..0,
    });
    assert!(count < BLOCK.into(), "{count} ports do not fit in a block");
    let mut leases = LEASES.lock().expect("no other test ran out of ports");
    let mut ports = Vec::new();
    while ports.len() < count {
        match leases.left.next() {
            Some(port) if listen(port).is_ok() => ports.push(port),
            Some(_) => ports.clear(),
            None => {
                ports.clear();
                leases.lease_another();
            }
        }
    }
    ports
}

/// HOST:PORT of a free port.
#[must_use]
pub fn free_address() -> String {
    format!("127.0.0.1:{}", free_ports(1)[0])
}

/// Replaces the addresses in a text in one pass, because a new address may start with an old one:
/// 21810 with 2181.
#[must_use]
pub fn readdress(text: &str, pairs: &[(String, String)]) -> String {
    let Some(((old, new), others)) = pairs.split_first() else {
        return text.to_owned();
    };
    let parts = text.split(old).map(|part| readdress(part, others));
    parts.collect::<Vec<_>>().join(new)
}

/// Waits for exclusive use of the ports that follow `first`, where stored data directories expect
/// their members. Dropping the result releases them.
#[must_use]
pub fn lock_fixed_ports(first: u16) -> TcpListener {
    assert!(!LEASED.contains(&first), "port {first} may be leased");
    let what = "no other test uses the fixed ports";
    wait_until(what, || listen(first), Result::is_ok).expect("it was just bound")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_consecutive_leased_and_handed_out_once() {
        // The second run does not fit in the first block.
        let (first, second) = (free_ports(60), free_ports(60));
        assert!(first.iter().all(|port| !second.contains(port)));
        for ports in [first, second] {
            assert!(ports.is_sorted_by(|port, next| port + 1 == *next));
            assert!(listen(ports[0] / BLOCK * BLOCK).is_err(), "{ports:?}");
        }
    }

    #[test]
    fn a_new_address_is_not_replaced_again() {
        let pairs = [("a:8080", "a:21810"), ("a:2181", "a:21811")];
        let pairs = pairs.map(|(old, new)| (old.to_owned(), new.to_owned()));
        let text = readdress("a:8080 a:2181 a:8080/", &pairs);
        assert_eq!(text, "a:21810 a:21811 a:21810/");
    }
}
