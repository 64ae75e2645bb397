//! Works under a lock, and stops if the lock may be lost.

use core::time::Duration;
use otterkeeper_client::{Client, ConnectOptions};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn core::error::Error>> {
    let servers = std::env::var("OTTERKEEPER_SERVER")?;
    let client = Client::connect(ConnectOptions::new(servers.split(','))).await?;
    let mut lock = client.lock("/jobs/report", "rust").await?;
    for step in 1..=10 {
        println!("step {step} with fencing token {}", lock.token());
        tokio::select! {
            biased;
            () = lock.lost() => return Err("the lock may be lost".into()),
            () = tokio::time::sleep(Duration::from_secs(1)) => {}
        }
    }
    lock.release().await?;
    client.close().await;
    Ok(())
}
