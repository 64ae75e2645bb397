//! The Rust client's watches after a reconnect.

use core::time::Duration;

use futures_util::future::try_join_all;
use otterkeeper_client::{Change, Client, ConnectOptions, Watch};
use otterkeeper_rig::relay::Relay;
use otterkeeper_tests::process::Cluster;
use tokio::time::timeout;

async fn next_path(watch: &mut Watch) -> String {
    match watch.next_event().await.unwrap() {
        Change::Event(event) => event.path,
        Change::Overflow => panic!("an overflow"),
    }
}

/// Together, the paths exceed both `request-bytes` and the watches that one request may restore.
#[tokio::test]
async fn many_watches_resume_with_each_change_once_and_in_order() {
    let cluster = Cluster::start_with(1, &["--request-bytes", "2000"]);
    let server = &cluster.member(0).http;
    let relays = [(); 2].map(|()| Relay::open("127.0.0.1:0", server, Duration::ZERO).unwrap());
    let path = |number: usize| format!("/watched/a-name-of-an-ordinary-length-{number:05}");
    let run = async {
        let writer = Client::connect(ConnectOptions::new([server])).await;
        let writer = writer.unwrap();
        writer.ensure_path("/watched").await.unwrap();
        let [first, second] = &relays;
        second.close();
        let addresses = [&first.address, &second.address];
        let client = Client::connect(ConnectOptions::new(addresses)).await;
        let client = client.unwrap();
        let mut parent = client.watch_recursive("/watched").await.unwrap();
        let paths = Vec::from_iter((0..20_000).map(path));
        let watches = try_join_all(paths.iter().map(|path| client.watch(path))).await;
        let mut watches = watches.unwrap();

        first.close();
        let missed = [19_999, 0, 1];
        for number in missed {
            writer.ensure_path(&paths[number]).await.unwrap();
        }
        let _reopened = Relay::open(&second.address, server, Duration::ZERO).unwrap();
        for number in missed {
            assert_eq!(next_path(&mut parent).await, paths[number]);
            assert_eq!(next_path(&mut watches[number]).await, paths[number]);
        }
        writer.ensure_path(&paths[10_000]).await.unwrap();
        assert_eq!(next_path(&mut parent).await, paths[10_000]);
        assert_eq!(next_path(&mut watches[10_000]).await, paths[10_000]);
    };
    timeout(Duration::from_secs(120), run).await.unwrap();
}
