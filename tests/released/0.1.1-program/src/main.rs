//! A program written against release 0.1.1. `api` names every public item of the three packages; the rest runs what
//! that release added. It never changes.
//!
//! Without arguments it runs a simulated cluster; with `HOST:PORT` it is a client of that server.

#![allow(deprecated)]

mod api;

use std::env;
use std::time::Duration;

use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode, Error, ErrorKind};
use otterkeeper_core::base::time::Span;
use otterkeeper_core::cluster_view::leader;
use otterkeeper_core::sim::{Intervention, Sim, SimConfig};
use otterkeeper_core::trace::replay;
use otterkeeper_core::wire::trace::{decode_trace, encode_trace};

fn main() {
    let Some(server) = env::args().nth(1) else {
        return simulate();
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("Tokio starts");
    let talked = runtime.block_on(async { tokio::time::timeout(Duration::from_secs(60), talk(&server)).await });
    talked.expect("the server answers in time").expect("no request fails");
}

fn simulate() {
    let mut config = SimConfig { record: true, ..SimConfig::new(3) };
    config.node.gives_way = true;
    let mut sim = Sim::new(config, 7);
    sim.run_until(sim.now() + Span::from_ms(3_000), u64::MAX);
    let first = leader(&sim).expect("a leader is elected");
    sim.apply(&Intervention::Kill(first));
    sim.run_until(sim.now() + Span::from_ms(3_000), u64::MAX);
    assert!(leader(&sim).is_some_and(|second| second != first));
    let trace = decode_trace(&encode_trace(&sim.trace())).expect("the trace decodes");
    assert_eq!(replay(&trace, None).expect("the trace replays").nodes.len(), 3);
}

async fn talk(server: &str) -> Result<(), ClientError> {
    let client = Client::connect(ConnectOptions::new([server])).await?;
    let root = client.create("/program-", "old", CreateMode::PersistentSequential).await?;
    let child = format!("{root}/child");
    let both = client.transaction().set(&root, "new", Some(0)).create(&child, "", CreateMode::Ephemeral);
    assert_eq!(both.commit().await?.len(), 2);
    let (data, stat) = client.get(&root).await?;
    assert_eq!((&data[..], stat.version, stat.num_children), (&b"new"[..], 1, 1));
    let refused = client.delete(&root, None).await.expect_err("it has a child");
    assert!(matches!(refused.kind(), ErrorKind::Server { source: Error::NotEmpty, .. }), "{refused}");

    let path = format!("{root}/lock");
    let readers = [client.read_lock(&path, "one").await?, client.read_lock(&path, "two").await?];
    for reader in readers {
        reader.release().await?;
    }
    client.close().await;
    Ok(())
}
