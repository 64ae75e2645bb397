//! The limit of open files, which every connection counts towards. Clients get most of it. The rest
//! is reserved, so that clients never starve the log, the members or monitoring of file
//! descriptors.
//!
//! The kernel gives a new file the lowest free descriptor. So a connection whose descriptor is near
//! the limit is one too many, and connections that are kept below some descriptor cannot use up
//! those above it.

use std::fs;
use std::os::fd::AsRawFd;

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// The file descriptors reserved for each purpose, unless the limit is low.
const SHARE: u64 = 64;
/// The fraction of a low limit that is reserved for each purpose.
const LOW_SHARE: u64 = 16;

/// What a connection is for. More important purposes may use the descriptors that the others must
/// leave free.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// HTTP, members included.
    Http = 1,
    /// A connection on ZooKeeper's port that has no session yet, and may bring a four-letter word.
    FourLetterWord = 2,
    /// A client with a session.
    Session = 3,
}

/// Raises the soft limit to the hard one, as systemd asks of programs that do not use `select`.
pub fn raise_limit() {
    if let Ok((_, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        // If this fails, the limit stays as it is.
        let _ = setrlimit(Resource::RLIMIT_NOFILE, hard, hard);
    }
}

/// How many files this process may have open.
pub(crate) fn limit() -> u64 {
    getrlimit(Resource::RLIMIT_NOFILE).map_or(0, |(soft, _)| soft)
}

/// How many files this process has open; 0 if the system does not report it.
pub(crate) fn count() -> u64 {
    let list = fs::read_dir("/proc/self/fd").or_else(|_| fs::read_dir("/dev/fd"));
    // The directory itself is open while it is read.
    list.map_or(0, |list| (list.count() as u64).saturating_sub(1))
}

/// How many files may be open before connections for this purpose are refused.
pub(crate) fn room_for(purpose: Purpose) -> u64 {
    room_within(limit(), purpose)
}

fn room_within(limit: u64, purpose: Purpose) -> u64 {
    limit - SHARE.min(limit / LOW_SHARE) * purpose as u64
}

/// Whether this connection leaves enough files for more important purposes.
pub(crate) fn has_room(connection: &impl AsRawFd, purpose: Purpose) -> bool {
    let number = u64::try_from(connection.as_raw_fd()).unwrap_or(0);
    number < room_for(purpose)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_leave_files_for_the_rest() {
        let rooms = |limit| {
            [Purpose::Session, Purpose::FourLetterWord, Purpose::Http]
                .map(|purpose| room_within(limit, purpose))
        };
        assert_eq!(rooms(1_024), [832, 896, 960]);
        assert_eq!(rooms(64), [52, 56, 60]);
        assert_eq!(rooms(0), [0; 3]);
    }

    #[test]
    fn files_are_counted() {
        let before = count();
        let _files: Vec<_> = (0..50).map(|_| fs::File::open("/dev/null")).collect();
        assert!((1..limit()).contains(&before) && before + 25 < count());
    }
}
