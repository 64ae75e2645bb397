//! Reads a backup from a file or a server, without holding it in memory.

use core::time::Duration;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;
use std::time::UNIX_EPOCH;

use anyhow::{anyhow, bail};
use bytes::{Buf, Bytes};
use hyper::body::Incoming;
use otterkeeper_node::raft::message::SnapshotMeta;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::wire::snapshot::{self, Counts};
use otterkeeper_node::wire::{Rebuild, WireError};
use otterkeeper_server::storage::export_format::writer::Frozen;
use otterkeeper_server::storage::snapshots::file::{Reader, SnapshotDamage};
use tokio::sync::mpsc::{Receiver, channel};
use tokio::task::spawn_blocking;

use crate::cli::console::progress::progress;
use crate::cli::console::whole_file;
use crate::cli::remote::http::next_part;

/// The first bytes of a file of gzip.
pub(super) const GZIP: &[u8] = &[0x1F, 0x8B];

pub(super) fn advise_gunzip(name: &str) -> String {
    format!("{name} is compressed: pipe it through `gunzip`, and pass `-` as the file")
}

/// What a command keeps of a backup. The checks are the same for all.
pub(super) trait Contents: Sized + Send + 'static {
    fn of(parts: &mut dyn Iterator<Item = Bytes>) -> Result<Self, WireError>;
}

impl Contents for Counts {
    fn of(parts: &mut dyn Iterator<Item = Bytes>) -> Result<Self, WireError> {
        snapshot::check(parts)
    }
}

impl Contents for Machine {
    fn of(parts: &mut dyn Iterator<Item = Bytes>) -> Result<Self, WireError> {
        let mut rebuild = Rebuild::new();
        for part in parts {
            rebuild.add(&part)?;
        }
        rebuild.finish()
    }
}

/// Reads a file, or standard input for `-`.
pub(super) fn read<T: Contents>(path: &Path) -> anyhow::Result<(SnapshotMeta, T)> {
    let (name, input) = whole_file::open(path)?;
    parse(&name, input, T::of)
}

/// Reads a server's response, and passes its bytes to `copy`.
pub(super) async fn receive<T: Contents>(
    server: &str,
    mut body: Incoming,
    mut copy: impl FnMut(&[u8]) -> anyhow::Result<()>,
) -> anyhow::Result<(SnapshotMeta, T)> {
    let (sender, chunks) = channel(4);
    let input = Chunks {
        chunks,
        current: Bytes::new(),
    };
    let parsed = spawn_blocking(|| parse("the server's response", input, T::of));
    while let Some(chunk) = next_part(&mut body).await {
        let chunk = chunk.map_err(|error| anyhow!("{server} ended the backup early: {error}"))?;
        copy(&chunk)?;
        if sender.send(chunk).await.is_err() {
            break;
        }
    }
    drop(sender);
    parsed.await?
}

/// Reads one subtree, which is all that the result holds.
pub(super) fn read_subtree(
    name: &str,
    input: impl Read + Send,
    root: &str,
) -> anyhow::Result<Frozen> {
    let (meta, machine) = parse(name, input, |parts| snapshot::subtree(parts, root))?;
    if machine.tree().get(root).is_none() {
        bail!("{name} has no znode {root}: it is from {}", date_of(&meta));
    }
    Ok(Frozen::unrestricted(machine, meta.last.index, root))
}

fn parse<T>(
    name: &str,
    input: impl Read + Send,
    keep: impl FnOnce(&mut dyn Iterator<Item = Bytes>) -> Result<T, WireError>,
) -> anyhow::Result<(SnapshotMeta, T)> {
    let explain = |error: io::Error| match SnapshotDamage::of(&error) {
        Some(flaw) => anyhow!("{name} is not an intact backup: {flaw}"),
        None => anyhow!("cannot read {name}: {error}"),
    };
    let bar = progress(None, "bytes read");
    let mut input = BufReader::new(bar.wrap_read(input));
    if input.fill_buf().map_err(explain)?.starts_with(GZIP) {
        bail!(advise_gunzip(name));
    }
    let reader = Reader::open(input).map_err(explain)?;
    let meta = reader.meta.clone();
    let contents = reader.feed(keep).map_err(explain)?;
    let contents = contents
        .map_err(|error| anyhow!("{name} does not contain valid cluster state: {error}"))?;
    Ok((meta, contents))
}

/// What a backup holds, in one line.
pub(super) fn summary(meta: &SnapshotMeta, Counts { znodes, sessions }: Counts) -> String {
    let date = date_of(meta);
    format!(
        "{znodes} znodes and {sessions} sessions, as of {date} (zxid {:#x})",
        meta.last.index.0
    )
}

fn date_of(meta: &SnapshotMeta) -> String {
    httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_micros(meta.stamp.0))
}

/// A response as a blocking reader.
struct Chunks {
    chunks: Receiver<Bytes>,
    current: Bytes,
}

impl Read for Chunks {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.current.is_empty()
            && let Some(next) = self.chunks.blocking_recv()
        {
            self.current = next;
        }
        (&mut self.current).reader().read(into)
    }
}
