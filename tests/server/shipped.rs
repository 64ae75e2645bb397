//! The simulator's idea of the product as shipped, against a real server. The server's own tests
//! compare its default settings with `NodeConfig::for_server`.

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::sim::{Sim, SimSettings};
use otterkeeper_tests::process::{Cluster, Request, wait_until};

#[test]
fn a_simulated_cluster_starts_as_a_real_one_does() {
    let mut sim = Sim::launch(SimSettings::as_shipped(1), 1);
    sim.run_until(sim.now() + Span::from_ms(2_000), u64::MAX);
    let simulated = sim.node(NodeId(1)).unwrap();
    let mut expected = NodeConfig::new(NodeId(1), Vec::new()).for_server();
    (expected.replica, expected.members) = (simulated.replica(), simulated.configuration().clone());
    assert_eq!(*simulated.settings(), expected);

    let real = Cluster::start(1);
    let level = || {
        let status = Request::new(&real.member(0).http, "GET /api/v1/status").send();
        status.ok()?.json()["feature_level"].as_u64()
    };
    let expected = Some(simulated.machine().features().into());
    wait_until("the real cluster has that level", level, |level| {
        *level == expected
    });
}
