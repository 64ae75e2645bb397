//! What a member says while it loads its data.

use std::time::Instant;

use otterkeeper_client::{Client, ConnectOptions, CreateMode};
use otterkeeper_tests::process::{Cluster, WAIT_TIMEOUT, http};

/// `recover` founds a new cluster if all other members claim to be empty.
#[tokio::test]
async fn a_loading_member_never_claims_to_be_empty() {
    let mut cluster = Cluster::start(1);
    let server = cluster.member(0).http.clone();
    let client = Client::connect(ConnectOptions::new([&*server]))
        .await
        .unwrap();
    for _ in 0..30 {
        let data = vec![7; 1_000_000];
        client
            .create("/large", data, CreateMode::PersistentSequential)
            .await
            .unwrap();
    }
    for route in ["/api/v1/status", "/readyz"] {
        cluster.kill(0);
        cluster.run(0);
        // No pause between requests, because loading is brief.
        let deadline = Instant::now() + WAIT_TIMEOUT;
        loop {
            assert!(Instant::now() < deadline, "{route} never succeeds");
            if let Some((code, text)) = http(&server, "GET", route) {
                assert!(
                    !text.contains("forming") && !text.contains("formed"),
                    "{text}"
                );
                if code == 200 {
                    break;
                }
            }
        }
    }
}
