//! Creates a znode and prints its changes and the events of the session. Change the znode meanwhile
//! with `otterkeeper set /example news`, or stop the server and start it again.
//! `cargo run -p otterkeeper-client --example watch --
//! 127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082`

use otterkeeper_client::{
    Client, ClientError, ConnectOptions, CreateMode, Error, ErrorKind, SessionEvent,
};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), ClientError> {
    let servers = std::env::args().nth(1).unwrap_or("127.0.0.1:8080".into());
    let client = Client::connect(ConnectOptions::new(servers.split(','))).await?;
    let created = client.create("/example", "first", CreateMode::Persistent);
    if let Err(error) = created.await {
        match error.kind() {
            ErrorKind::Server {
                source: Error::NodeExists,
                ..
            } => {}
            _ => return Err(error),
        }
    }
    let mut events = client.events();
    show(&client).await?;
    while let Some(event) = events.next_event().await {
        match event {
            // A one-shot watch has fired, or is gone with the old session. `show` registers the
            // next one.
            SessionEvent::Watch(_) | SessionEvent::Connected { resumed: false, .. } => {
                show(&client).await?;
            }
            other => println!("{other:?}"),
        }
    }
    Ok(())
}

async fn show(client: &Client) -> Result<(), ClientError> {
    let (data, stat) = client.get_and_watch("/example").await?;
    let text = String::from_utf8_lossy(&data);
    println!("version {}: {text}", stat.version);
    Ok(())
}
