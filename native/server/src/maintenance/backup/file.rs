//! The bytes of a backup, piece by piece, so that neither writing nor verifying one needs it all in
//! memory.

use std::io::{self, BufRead};

use otterkeeper_node::raft::message::SnapshotMeta;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::wire::snapshot::check;

use crate::storage::snapshots::file::{Encoder, Reader};

/// Bytes that are encoded at once.
const PART_BYTES: u64 = 256 << 10;

/// The backup of this state.
pub fn encode(meta: &SnapshotMeta, machine: &Machine) -> impl Iterator<Item = Vec<u8>> {
    let mut encoder = Encoder::new(meta.clone());
    machine
        .parts(PART_BYTES)
        .map(move |(part, is_last)| encoder.part(&part, is_last))
}

/// Checks that a backup is complete, and matches its checksums and its digest.
pub(super) fn verify(file: impl BufRead + Send) -> io::Result<()> {
    let checked = Reader::open(file)?.feed(|parts| check(parts))?;
    checked
        .map(drop)
        .map_err(|error| io::Error::other(error.to_string()))
}

#[cfg(test)]
pub(super) mod tests {
    use otterkeeper_node::base::id::{LogId, NodeId};
    use otterkeeper_node::base::time::Time;
    use otterkeeper_node::members::Configuration;
    use otterkeeper_node::node::Inheritance;

    use super::*;

    /// A backup of several pieces.
    pub(in crate::maintenance::backup) fn sample() -> Vec<Vec<u8>> {
        let own = Configuration::of_voters(vec![NodeId(1)]).members()[0].clone();
        let data = Inheritance::new(
            Machine::of_stored([1; 32], 10, []),
            LogId::default(),
            Time(0),
        );
        let (meta, machine) = data.found(own, [2; 32], Time(1));
        let mut encoder = Encoder::new(meta);
        machine
            .parts(20)
            .map(|(part, is_last)| encoder.part(&part, is_last))
            .collect()
    }

    #[test]
    fn every_cut_and_every_changed_byte_is_noticed() {
        let whole = sample().concat();
        assert!(whole.starts_with(b"OTTERSN2"));
        verify(&whole[..]).unwrap();
        assert!(verify(&[&whole[..], &[0]].concat()[..]).is_err());
        for at in 0..whole.len() {
            assert!(verify(&whole[..at]).is_err(), "cut at {at}");
            let mut changed = whole.clone();
            // This also turns version 2 into version 1.
            changed[at] ^= 3;
            assert!(verify(&changed[..]).is_err(), "changed at {at}");
        }
    }
}
