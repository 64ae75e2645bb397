//! A program written against release 0.1.2. `api` names every public item of its stable crates; the
//! rest uses the crates that this release split off. It never changes.
//!
//! Without arguments it runs a simulated cluster; with `HOST:PORT` it is a client of that server.

#![allow(deprecated)]

mod api;

use otterkeeper_client::{Client, ConnectOptions};
use otterkeeper_node::trace::replay;
use otterkeeper_protocol::base::time::Span;
use otterkeeper_protocol::request::{CreateMode, Error};
use otterkeeper_sim::sim::{Sim, SimConfig};

#[tokio::main(flavor = "current_thread")]
async fn main() {
    if let Some(server) = std::env::args().nth(1) {
        let client = Client::connect(ConnectOptions::new([server])).await.expect("a session");
        let path = client.create("/kelp-", "green", CreateMode::EphemeralSequential).await.expect("it is new");
        assert_eq!(&client.get(&path).await.expect("it exists").0[..], b"green");
        assert_eq!(client.cause(Error::QuotaExceeded), None);
        client.close().await;
    } else {
        let mut sim = Sim::new(SimConfig { record: true, ..SimConfig::new(5) }, 12);
        sim.run_until(sim.now() + Span::from_ms(3_000), u64::MAX);
        assert!(otterkeeper_sim::cluster_view::leader(&sim).is_some());
        assert_eq!(replay(&sim.trace(), None).expect("the trace replays").nodes.len(), 5);
    }
}
