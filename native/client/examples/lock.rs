//! Acquires a lock, works for five seconds, and releases the lock. Start it twice to see the second
//! one wait: `cargo run -p otterkeeper-client --example lock -- 127.0.0.1:8080`

use core::time::Duration;

use otterkeeper_client::{Client, ClientError, ConnectOptions};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), ClientError> {
    let server = std::env::args().nth(1).unwrap_or("127.0.0.1:8080".into());
    let client = Client::connect(ConnectOptions::new([server])).await?;
    println!("session {:#x} at {}", client.session(), client.server());

    let mut lock = client.lock("/locks/example", "the example").await?;
    println!("acquired with fencing token {}", lock.token());

    tokio::select! {
        biased;
        () = lock.lost() => println!("stopped: another client may hold the lock"),
        () = tokio::time::sleep(Duration::from_secs(5)) => println!("done"),
    }
    lock.release().await?;
    client.close().await;
    Ok(())
}
