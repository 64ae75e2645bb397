//! Private parts that our tests need: decoders of network input for the fuzzers, each of which
//! returns whether its input is valid, and a member's connections. The command line borrows the
//! log's writer.

use std::collections::BTreeMap;
use std::io;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{Intent, Lifecycle, Settings};

pub use crate::api::zookeeper::sasl::read_sasl_token;
pub use crate::migration::fuzzing::{read_zookeeper_state, read_zookeeper_transaction};
use crate::net::transport::Endpoint;
use crate::os::clock::Clock;
pub use crate::peer::fuzzing::{
    read_admitted_peer, read_peer_message, read_peer_text, read_stranger,
};
use crate::peer::{Peers, own_address};
use crate::storage::identity::{DataDir, Identity, random};
use crate::storage::record::Started;
pub use crate::telemetry::logging::LineWriter;

/// The connections of a member without TLS or a secret. `members` holds the HOST:PORT of every
/// member, this one included.
///
/// # Errors
/// If the data directory or the system's entropy cannot be read.
pub fn plain_peers(
    identity: Identity,
    data: DataDir,
    members: &BTreeMap<NodeId, String>,
) -> io::Result<Peers> {
    let settings = Settings {
        listed: members.clone(),
        address: own_address(identity.node, members),
        ..Settings::offline(identity.node)
    };
    let record = Some(identity.record(data.path())?);
    let now = Clock::start().now();
    let started = Started {
        lifecycle: Lifecycle::start(settings, Intent::Serve, record, random()?, now),
        identity,
        fill: None,
    };
    Ok(Peers::new(started, data, Endpoint::open(), None))
}
