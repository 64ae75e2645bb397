//! A simulated disk that loses what was not synced: after a crash any subset of the unsynced
//! sectors is there, some of them torn, and any prefix of the unsynced renames has happened. The
//! disk can also be stopped after a number of operations, run full, and fail a sync: as on Linux,
//! what that sync should have written then stays in memory, and no later sync writes it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use otterkeeper_core::base::rng::Rng;
use otterkeeper_server::storage::files::{File, Files};

const SECTOR: usize = 512;

/// The disk. Clones share one state.
#[derive(Clone, Default)]
pub(super) struct Disk(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    inodes: BTreeMap<u64, Inode>,
    names: BTreeMap<String, u64>,
    /// The file names that survive any crash.
    synced_names: BTreeMap<String, u64>,
    /// The name changes since the last sync of the folder.
    renamed: Vec<(String, Option<u64>)>,
    /// How many name changes belong together: a rename changes two names at once.
    changes: Vec<usize>,
    last_inode: u64,
    operations: u64,
    /// The number of the operation that does not return.
    stop_at: Option<u64>,
    /// The capacity for all files together, in bytes.
    space: Option<usize>,
    /// Whether each write needs room, as on a file system that never overwrites.
    copies: bool,
    /// After so many pauses the capacity has no limit; 0 for never.
    pauses_left: u64,
    /// Syncs of files so far, and the number of the one that fails.
    syncs: u64,
    failing_sync: Option<u64>,
    /// Whether an operation failed for lack of power or by a failed sync.
    has_failed: bool,
}

#[derive(Default)]
struct Inode {
    /// What is on the disk.
    synced: Vec<u8>,
    /// What is in memory, and so what a program reads.
    bytes: Vec<u8>,
    /// Sectors that the next sync writes.
    dirty: BTreeSet<usize>,
}

impl Disk {
    /// Stops the disk after this many more operations have begun.
    pub(super) fn stop_after(&self, operations: u64) {
        let mut state = self.lock();
        state.stop_at = Some(state.operations + operations);
    }

    pub(super) fn limit(&self, space: Option<usize>) {
        self.lock().space = space;
    }

    /// Lets each write need room, as on a file system that never overwrites.
    pub(super) fn copy_on_write(&self) {
        self.lock().copies = true;
    }

    /// Lifts the limit after a program has waited this many times for room.
    pub(super) fn make_room_after(&self, pauses: u64) {
        self.lock().pauses_left = pauses;
    }

    /// Lets a sync of a file fail, after this many others.
    pub(super) fn fail_sync_after(&self, syncs: u64) {
        let mut state = self.lock();
        state.failing_sync = Some(state.syncs + syncs + 1);
    }

    /// Whether an operation failed for lack of power or by a failed sync.
    pub(super) fn has_failed(&self) -> bool {
        self.lock().has_failed
    }

    /// Starts the program again on the same machine, whose memory still has what was not synced.
    pub(super) fn restart(&self) {
        let mut state = self.lock();
        (state.stop_at, state.failing_sync, state.has_failed) = (None, None, false);
    }

    pub(super) fn syncs(&self) -> u64 {
        self.lock().syncs
    }

    /// How many operations there were.
    pub(super) fn operations(&self) -> u64 {
        self.lock().operations
    }

    /// The content of the disk after a power failure.
    pub(super) fn crash(&self, rng: &mut Rng) -> Self {
        let state = self.lock();
        let mut names = state.synced_names.clone();
        let happened = below(rng, state.changes.len() + 1);
        let renamed: usize = state.changes[..happened].iter().sum();
        for (name, inode) in &state.renamed[..renamed] {
            match inode {
                Some(inode) => names.insert(name.clone(), *inode),
                None => names.remove(name),
            };
        }
        let kept: BTreeSet<u64> = names.values().copied().collect();
        let inodes = state.inodes.iter().filter(|(id, _)| kept.contains(id));
        let inodes = inodes.map(|(id, inode)| (*id, inode.crash(rng))).collect();
        let synced_names = names.clone();
        let last_inode = state.last_inode;
        Self(Arc::new(Mutex::new(State {
            inodes,
            names,
            synced_names,
            last_inode,
            ..State::default()
        })))
    }

    /// Flips one bit of one file whose name ends with `suffix`.
    pub(super) fn flip(&self, rng: &mut Rng, suffix: &str) -> Option<String> {
        let mut state = self.lock();
        let names: Vec<_> = state
            .names
            .iter()
            .filter(|(name, _)| name.ends_with(suffix))
            .collect();
        let (name, inode) = names.get(below(rng, names.len().max(1)))?;
        let (name, inode) = ((*name).clone(), **inode);
        let bytes = &mut state.inodes.get_mut(&inode)?.bytes;
        let byte = below(rng, bytes.len().max(1));
        let bit = below(rng, 8);
        *bytes.get_mut(byte)? ^= 1 << bit;
        Some(format!("bit {bit} of byte {byte} of {name}"))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    fn begin(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.lock();
        state.operations += 1;
        match state.stop_at {
            Some(stop_at) if stop_at < state.operations => {
                state.has_failed = true;
                Err(io::Error::other("the power is off"))
            }
            _ => Ok(state),
        }
    }
}

impl Inode {
    fn crash(&self, rng: &mut Rng) -> Self {
        let grown = self.bytes.len().saturating_sub(self.synced.len());
        let mut bytes = self.synced.clone();
        bytes.resize(self.synced.len() + below(rng, grown + 1), 0);
        for sector in &self.dirty {
            let range = sector * SECTOR..((sector + 1) * SECTOR).min(bytes.len());
            for at in range {
                if at % SECTOR == 0 && below(rng, 2) == 0 {
                    break;
                }
                // A torn sector ends at any byte.
                if below(rng, 4_000) == 0 {
                    break;
                }
                bytes[at] = self.bytes[at];
            }
        }
        Self {
            synced: bytes.clone(),
            bytes,
            dirty: BTreeSet::new(),
        }
    }
}

impl Files for Disk {
    type File = Open;

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.lock().names.keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<Open> {
        let inode = self.lock().names.get(name).copied();
        let inode = inode.ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))?;
        Ok(Open {
            disk: self.clone(),
            inode,
        })
    }

    fn create(&self, name: &str) -> io::Result<Open> {
        let mut state = self.begin()?;
        state.last_inode += 1;
        let inode = state.last_inode;
        state.inodes.insert(inode, Inode::default());
        state.names.insert(name.into(), inode);
        state.renamed.push((name.into(), Some(inode)));
        state.changes.push(1);
        Ok(Open {
            disk: self.clone(),
            inode,
        })
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.begin()?;
        let inode = state
            .names
            .remove(from)
            .ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))?;
        state.names.insert(to.into(), inode);
        state
            .renamed
            .extend([(from.into(), None), (to.into(), Some(inode))]);
        state.changes.push(2);
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let mut state = self.begin()?;
        state
            .names
            .remove(name)
            .ok_or_else(|| io::Error::from(io::ErrorKind::NotFound))?;
        state.renamed.push((name.into(), None));
        state.changes.push(1);
        Ok(())
    }

    fn sync_names(&self) -> io::Result<()> {
        let mut state = self.begin()?;
        state.synced_names = state.names.clone();
        state.renamed.clear();
        state.changes.clear();
        Ok(())
    }

    fn pause(&self) {
        let mut state = self.lock();
        if state.pauses_left == 1 {
            state.space = None;
        }
        state.pauses_left = state.pauses_left.saturating_sub(1);
    }
}

pub(super) struct Open {
    disk: Disk,
    inode: u64,
}

impl File for Open {
    fn length(&self) -> io::Result<u64> {
        Ok(self.disk.lock().inodes[&self.inode].bytes.len() as u64)
    }

    fn read_all(&self) -> io::Result<Vec<u8>> {
        Ok(self.disk.lock().inodes[&self.inode].bytes.clone())
    }

    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.disk.begin()?;
        let start = usize::try_from(offset).unwrap();
        let end = start + bytes.len();
        let used: usize = state.inodes.values().map(|inode| inode.bytes.len()).sum();
        let (space, copies) = (state.space, state.copies);
        let inode = state.inodes.get_mut(&self.inode).unwrap();
        let grows = end.saturating_sub(inode.bytes.len());
        let needed = if copies { bytes.len() } else { grows };
        if needed != 0 && space.is_some_and(|space| space < used + needed) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        inode.bytes.resize(inode.bytes.len() + grows, 0);
        inode.bytes[start..end].copy_from_slice(bytes);
        inode.dirty.extend(start / SECTOR..end.div_ceil(SECTOR));
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut state = self.disk.begin()?;
        state.syncs += 1;
        let fails = state.failing_sync == Some(state.syncs);
        state.has_failed |= fails;
        let inode = state.inodes.get_mut(&self.inode).unwrap();
        let dirty = core::mem::take(&mut inode.dirty);
        if fails {
            return Err(io::Error::other("the sync failed"));
        }
        inode.synced.resize(inode.bytes.len(), 0);
        for sector in dirty {
            let range = sector * SECTOR..((sector + 1) * SECTOR).min(inode.bytes.len());
            inode.synced[range.clone()].copy_from_slice(&inode.bytes[range]);
        }
        Ok(())
    }
}

/// A number below `limit`.
pub(super) fn below(rng: &mut Rng, limit: usize) -> usize {
    usize::try_from(rng.below(limit as u64)).unwrap()
}
