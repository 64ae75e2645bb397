//! Writes runs as they were recorded at 5701bd2.

use std::fs;
use std::path::Path;

use otterkeeper_core::config::Bug;
use otterkeeper_core::scenario::Record;
use otterkeeper_core::sim::SimConfig;
use otterkeeper_core::wire::trace::encode_trace;

use crate::{cluster, node};

pub fn run(folder: &str) {
    let write = |name: &str, bytes: Vec<u8>| fs::write(Path::new(folder).join(name), bytes).expect("it can be written");
    write("node.trace", encode_trace(&node::told_everything().trace));
    let sim = cluster::eventful(cluster::config());
    write("record.txt", Record::of(&sim).script().into_bytes());
    for (name, planted) in [("cluster", None), ("planted", Some(Bug::NoPreVote))] {
        let mut config = SimConfig { planted, ..cluster::config() };
        // Members compare their states often.
        config.node.digest_every = 10;
        let trace = cluster::eventful(config).trace();
        write(&format!("{name}.trace"), encode_trace(&trace));
    }
}
