//! What a mirror reads from ZooKeeper's leader, as the fuzzers call it.

use super::jute_stream::Input;
use super::snapshot::read_state;
use super::transaction::Transaction;

#[must_use]
pub fn read_zookeeper_state(bytes: &[u8]) -> bool {
    read_state(&mut Input::new(bytes)).is_ok()
}

#[must_use]
pub fn read_zookeeper_transaction(bytes: &[u8]) -> bool {
    Transaction::read(bytes).is_ok()
}
