//! A file of ZooKeeper's transaction log.
//!
//! ```text
//! file  = "ZKLG" | version 4 | database 8 | entry ... | zeroes
//! entry = checksum 8 | length 4 | transaction | 'B'       the checksum (Adler-32) covers the transaction
//! ```

use std::fs::File;
use std::io::{self, BufReader};
use std::path::Path;

use indicatif::{ProgressBar, ProgressBarIter};

use super::jute_stream::{Input, malformed};
use super::transaction::Transaction;
use crate::net::jute::Decode as _;

pub(super) struct Log {
    input: Input<BufReader<ProgressBarIter<File>>>,
}

impl Log {
    pub(super) fn open(path: &Path, bar: &ProgressBar) -> io::Result<Self> {
        let file = bar.wrap_read(File::open(path)?);
        let mut input = Input::new(BufReader::with_capacity(1 << 18, file));
        match input.int() {
            Ok(magic) if magic.to_be_bytes() == *b"ZKLG" => {
                let _version_and_database = (input.int()?, input.long()?);
            }
            // The server ended before it had written anything.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
            Ok(0) => {}
            Ok(_) => return Err(malformed("no transaction log header")),
            Err(error) => return Err(error),
        }
        Ok(Self { input })
    }

    /// The next transaction; `None` at the end. As in ZooKeeper, an entry that is incomplete is the
    /// end: the server was writing it when it stopped, and has not acknowledged it.
    ///
    /// # Errors
    /// If an entry is damaged. The error names its position.
    pub(super) fn next(&mut self) -> io::Result<Option<Transaction>> {
        let at = self.input.at();
        let damaged = |why: &str| malformed(&format!("damage at byte {at}: {why}"));
        let entry = match self.entry() {
            Ok(entry) => entry,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
            Err(error) => return Err(damaged(&error.to_string())),
        };
        let Some((sum, bytes)) = entry else {
            return Ok(None);
        };
        if sum != u64::from(adler2::adler32_slice(&bytes)) {
            return Err(damaged("the checksum is wrong"));
        }
        let transaction = Transaction::read(&bytes);
        transaction
            .map(Some)
            .map_err(|error| damaged(&error.to_string()))
    }

    fn entry(&mut self) -> io::Result<Option<(u64, Box<[u8]>)>> {
        let sum = self.input.number()?;
        let bytes = self.input.buffer()?.filter(|bytes| !bytes.is_empty());
        let Some(bytes) = bytes else { return Ok(None) };
        let is_whole = self.input.byte()? == b'B';
        Ok(is_whole.then_some((sum, bytes)))
    }
}
