//! A program written against release 0.1.3. `api` names the public items that it added; the rest
//! uses some of them. It never changes.
//!
//! Without arguments it runs a simulated cluster; with `HOST:PORT` it is a client of that server.

#![allow(deprecated)]

mod api;

use otterkeeper_client::recipe::queue::{Producer, ProducerEvent};
use otterkeeper_client::{Client, ConnectOptions};
use otterkeeper_protocol::base::time::Span;
use otterkeeper_sim::sim::{Sim, SimSettings};

#[tokio::main(flavor = "current_thread")]
async fn main() {
    if let Some(server) = std::env::args().nth(1) {
        let client = Client::connect(ConnectOptions::new([server])).await.expect("a session");
        let mut producer = client.start(Producer::new("/clams"));
        producer.send(|producer, out| producer.put(100, "open".into(), out));
        assert!(matches!(producer.next_event().await, Some(ProducerEvent::Stored { .. })));
        let entry = client.take("/clams", "otter").await.expect("an entry");
        assert_eq!(entry.value(), "open");
        assert!(entry.finish().await.expect("a reply"));
        client.close().await;
    } else {
        let mut sim = Sim::launch(SimSettings::new(5), 13);
        sim.run_until(sim.now() + Span::from_ms(3_000), u64::MAX);
        assert!((1..=5).all(|id| {
            let node = sim.node(otterkeeper_protocol::base::id::NodeId(id));
            node.is_some_and(|view| view.leader().is_some())
        }));
        assert!(sim.counterexamples().is_empty());
    }
}
