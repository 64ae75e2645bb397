//! A client of a real server.

use std::time::Duration;

use bytes::Bytes;
use otterkeeper::client::{Client, ClientError, Event, Options, ServiceSeen, Update, Watch, Written};
use otterkeeper_core::recipe::counter::{Counter, Told};
use otterkeeper_core::request::{CreateMode, Error, EventKind, Request, Response, WatchMode};
use tokio::time::timeout;

pub fn run(server: &str) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("Tokio starts");
    let all = async { timeout(Duration::from_secs(60), talk(server)).await };
    runtime.block_on(all).expect("nothing takes long").expect("nothing is refused");
}

async fn talk(server: &str) -> Result<(), ClientError> {
    let client = Client::connect(Options::new([server]).timeout_ms(8_000).in_order()).await?;
    assert_eq!(client.server(), server);
    let mut events = client.events();
    assert!(matches!(events.next().await, Some(Event::Connected { session, .. }) if session == client.session()));

    let root = client.create("/released-", "here", CreateMode::PersistentSequential).await?;
    let (data, stat) = client.data(&root, Watch::Once).await?;
    assert_eq!((data, stat.version), (Bytes::from_static(b"here"), 0));
    assert_eq!(client.set(&root, "there", Some(0)).await?.version, 1);
    let fired = events.next().await;
    assert!(matches!(&fired, Some(Event::Watch(event)) if event.kind == EventKind::NodeDataChanged), "{fired:?}");
    assert!(client.add_watch(&root, WatchMode::Recursive, None).await?);
    client.create(&format!("{root}/child"), "", CreateMode::Ephemeral).await?;
    let fired = events.next().await;
    assert!(matches!(&fired, Some(Event::Watch(event)) if event.kind == EventKind::NodeCreated), "{fired:?}");
    assert_eq!(client.children(&root, Watch::No).await?, ["child"]);
    assert_eq!(client.stat("/nothing", Watch::No).await?, None);
    let refused = client.delete(&root, None).await;
    assert!(matches!(refused, Err(ClientError::Refused(Error::NotEmpty, _))), "{refused:?}");
    assert_eq!(client.call(Request::Ping).await?.result, Ok(Response::Pong));

    let lock = client.lock(&format!("{root}/lock"), "me").await?;
    assert!(0 < lock.token());
    lock.release().await?;
    let mut counter = client.run(Counter::new(&format!("{root}/counter")));
    counter.act(|counter, out| counter.add(2, out));
    assert_eq!(counter.told().await, Some(Told::Added { value: 2 }));

    let path = format!("{root}/settings");
    let values = [("limit".to_owned(), Some(Bytes::from_static(b"20")))].into();
    let written = client.update_settings(&path, Update { version: Some(0), values }).await?;
    assert_eq!(written, Written::Done { version: 1 });
    assert_eq!(client.settings(&path).next().await?.values["limit"], "20");

    let path = format!("{root}/service");
    let registration = client.register(&path, "10.0.0.7:25").await?;
    let mut service = client.service(&path);
    assert!(matches!(service.next().await?, ServiceSeen::All(seats) if seats.len() == 1));
    assert_eq!(service.addresses().collect::<Vec<_>>(), ["10.0.0.7:25"]);
    registration.withdraw().await?;
    assert!(matches!(service.next().await?, ServiceSeen::Went(_)));
    client.close().await;
    Ok(())
}
