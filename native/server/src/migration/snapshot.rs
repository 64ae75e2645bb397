//! ZooKeeper's snapshots: files of its servers, and what its leader sends to a new one.
//!
//! ```text
//! file  = "ZKSN" | version 4 | database 8 | state | checksum 8 | "/"    the checksum (Adler-32) covers all before it
//! state = count 4 | (session 8 | timeout 4) ... | count 4 | (number 8 | list) ... | (path | znode) ... | "/"
//! ```

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use adler2::Adler32;
use flate2::read::MultiGzDecoder;
use indicatif::ProgressBar;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::service::machine::{Machine, StoredStat, StoredZnode};
use otterkeeper_node::service::path;

use super::jute_stream::{Input, malformed};
use super::tree::{List, Tree, Znode};
use crate::net::jute::{Decode as _, Write as _};
use crate::storage::snapshots::file::MAX_EXPANSION;

/// The number of the list that permits everything.
const OPEN: i64 = -1;
/// The number of bytes written at once.
const CHUNK: usize = 1 << 18;

/// Reads a file, which may be compressed as its name says.
pub(super) fn read(path: &Path, bar: &ProgressBar) -> io::Result<Tree> {
    let file = BufReader::with_capacity(1 << 18, bar.wrap_read(File::open(path)?));
    match path.extension().and_then(|end| end.to_str()) {
        Some("gz") => read_file(BufReader::new(MultiGzDecoder::new(file))),
        Some("snappy") => read_file(Snappy::open(file)?),
        _ => read_file(file),
    }
}

fn read_file(file: impl Read) -> io::Result<Tree> {
    let mut input = Input::new(file);
    if input.int()?.to_be_bytes() != *b"ZKSN" {
        return Err(malformed("no snapshot header"));
    }
    let _version_and_database = (input.int()?, input.long()?);
    let tree = read_state(&mut input).map_err(|error| {
        let at = input.at();
        io::Error::new(error.kind(), format!("damage at byte {at}: {error}"))
    })?;
    let sum = input.sum();
    // A digest may follow, which ZooKeeper compares among its own servers.
    if input.number()? == u64::from(sum) {
        Ok(tree)
    } else {
        Err(malformed("an incorrect checksum"))
    }
}

pub(super) fn read_state(input: &mut Input<impl Read>) -> io::Result<Tree> {
    let mut tree = Tree::default();
    for _ in 0..input.count()? {
        tree.add_session(input.number()?, input.int()?.unsigned_abs());
    }
    let mut lists = HashMap::new();
    for _ in 0..input.count()? {
        let number = input.long()?;
        let list = input.acl()?;
        lists.insert(number, tree.list(list));
    }
    loop {
        let path = input.text()?;
        let path = match &*path {
            // The root has no name, and a slash ends the list.
            "/" => return Ok(tree),
            "" => "/",
            path => path,
        };
        let data = input.buffer()?;
        let acl = match input.long()? {
            OPEN => List::Open,
            number => lists.get(&number).cloned().unwrap_or(List::Later),
        };
        let stat = StoredStat {
            czxid: Index(input.number()?),
            mzxid: Index(input.number()?),
            ctime_ms: input.number()?,
            mtime_ms: input.number()?,
            version: input.int()?,
            cversion: input.int()?,
            aversion: input.int()?,
            owner: input.number()?,
            pzxid: Index(input.number()?),
            num_children: 0,
        };
        if !tree.add(path, Znode { data, acl, stat }) {
            return Err(malformed(&format!("no parent for {path}")));
        }
    }
}

/// Writes all znodes of a state but ephemeral ones, because ZooKeeper would wait for their
/// sessions.
pub fn write(machine: &Machine, to: &mut impl Write) -> io::Result<()> {
    let mut out = Output {
        to,
        sum: Adler32::new(),
        bytes: b"ZKSN".to_vec(),
    };
    out.bytes.int(2);
    out.bytes.long(-1);
    out.bytes.int(0);
    let paths = || {
        machine
            .tree()
            .iter()
            .filter(|znode| !znode.mode().is_ephemeral())
            .map(|znode| znode.to_path())
    };
    let (mut lists, mut numbers) = (Vec::new(), BTreeMap::new());
    for path in paths() {
        if let Some(list) = machine.stored_as(&path).and_then(|znode| znode.acl)
            && !numbers.contains_key(list)
        {
            lists.push(list.to_vec());
            numbers.insert(list.to_vec(), lists.len() as i64);
        }
    }
    out.bytes.int(lists.len() as i32);
    for (number, list) in (1..).zip(&lists) {
        out.bytes.long(number);
        out.bytes.acl(list);
    }
    for path in paths() {
        let znode = machine
            .stored_as(&path)
            .expect("the path is from this tree");
        let acl_number = znode.acl.map_or(OPEN, |list| numbers[list]);
        put(&mut out.bytes, &znode, acl_number);
        out.send(CHUNK)?;
    }
    out.bytes.text("/");
    out.send(0)?;
    let sum = out.sum.checksum();
    out.bytes.long(sum.into());
    out.bytes.text("/");
    out.send(0)
}

fn put(out: &mut Vec<u8>, znode: &StoredZnode<'_>, acl_number: i64) {
    let stat = &znode.stat;
    out.text(if znode.path == "/" { "" } else { znode.path });
    // ZooKeeper fills this one when it starts.
    let data = if znode.path == path::CONFIG {
        Some(&[][..])
    } else {
        znode.data
    };
    out.buffer(data);
    out.long(acl_number);
    out.long(stat.czxid.0.cast_signed());
    out.long(stat.mzxid.0.cast_signed());
    out.long(stat.ctime_ms.cast_signed());
    out.long(stat.mtime_ms.cast_signed());
    out.int(stat.version);
    out.int(stat.cversion);
    out.int(stat.aversion);
    out.long(stat.owner.cast_signed());
    out.long(stat.pzxid.0.cast_signed());
}

/// A buffered writer for a snapshot file.
struct Output<'a, W> {
    to: &'a mut W,
    sum: Adler32,
    bytes: Vec<u8>,
}

impl<W: Write> Output<'_, W> {
    /// Flushes the buffer if it holds more than this many bytes.
    fn send(&mut self, more_than: usize) -> io::Result<()> {
        if more_than < self.bytes.len() {
            self.sum.write_slice(&self.bytes);
            self.to.write_all(&self.bytes)?;
            self.bytes.clear();
        }
        Ok(())
    }
}

/// Decompresses what Java's library for Snappy has written: a header, then blocks with their
/// lengths.
struct Snappy<R> {
    from: R,
    block: io::Cursor<Vec<u8>>,
}

impl<R: Read> Snappy<R> {
    fn open(mut from: R) -> io::Result<Self> {
        let mut head = [0; 16];
        from.read_exact(&mut head)?;
        if !head.starts_with(b"\x82SNAPPY\0") {
            return Err(malformed("no Snappy header"));
        }
        Ok(Self {
            from,
            block: io::Cursor::default(),
        })
    }
}

impl<R: Read> Read for Snappy<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.block.position() == self.block.get_ref().len() as u64 {
            let mut length = [0; 4];
            match self.from.read_exact(&mut length) {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(0),
                read => read?,
            }
            let mut block = Vec::new();
            let length = u64::from(u32::from_be_bytes(length));
            self.from.by_ref().take(length).read_to_end(&mut block)?;
            if snap::raw::decompress_len(&block)? > block.len() * MAX_EXPANSION {
                return Err(malformed("a Snappy block with an impossible length"));
            }
            let block = snap::raw::Decoder::new().decompress_vec(&block)?;
            self.block = io::Cursor::new(block);
        }
        self.block.read(into)
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::request::Acl;

    use super::*;

    #[test]
    fn many_distinct_acls_survive_an_export() {
        // A linear search for each znode would outlast the test runner's timeout.
        let own = |perms| {
            (
                format!("/{perms}"),
                [Acl {
                    perms,
                    ..Acl::open()
                }],
            )
        };
        let znodes: Vec<_> = (100..200_000).map(own).collect();
        let stored = znodes.iter().map(|(path, acl)| StoredZnode {
            path,
            data: None,
            acl: Some(acl),
            stat: StoredStat::default(),
        });
        let mut file = Vec::new();
        write(&Machine::of_stored([1; 32], 10, stored), &mut file).unwrap();
        let (read, ..) = read_file(&file[..]).unwrap().into_machine([1; 32]).unwrap();
        for (path, acl) in &znodes {
            assert_eq!(read.stored_at(path).unwrap().acl, Some(&acl[..]));
        }
    }
}
