//! The paths at which earlier versions had the server and the client.

pub use otterkeeper_client as client;
pub use otterkeeper_server::api::{http, websocket as ws, zookeeper as zk};
pub use otterkeeper_server::driver::disk;
pub use otterkeeper_server::storage::{files, identity, snapshots, wal};
pub use otterkeeper_server::{driver, peer, settings as config};
