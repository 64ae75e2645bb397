//! Private decoders of network input, for the fuzzers. Each returns whether its input is valid.
//! The command line borrows the log's writer.
//! This module is unstable: any release may change it.

pub use crate::api::zookeeper::sasl::read_sasl_token;
pub use crate::migration::fuzzing::{read_zookeeper_state, read_zookeeper_transaction};
pub use crate::peer::fuzzing::{
    read_admitted_peer, read_peer_message, read_peer_text, read_stranger,
};
pub use crate::telemetry::logging::LineWriter;
