//! A client for Otterkeeper clusters: znodes and watches, and on them locks, elections, queues, groups, services
//! and settings.
//!
//! ```no_run
//! use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode};
//!
//! # async fn example() -> Result<(), ClientError> {
//! let servers = ["127.0.0.1:8080", "127.0.0.1:8081", "127.0.0.1:8082"];
//! let client = Client::connect(ConnectOptions::new(servers)).await?;
//! client.create("/motd", "hello", CreateMode::Persistent).await?;
//! let (data, stat) = client.get("/motd").await?;
//! println!("version {}: {data:?}", stat.version);
//!
//! let lock = client.lock("/locks/report", "the night job").await?;
//! println!("acquired with fencing token {}", lock.token());
//! lock.release().await?;
//! client.close().await;
//! # Ok(())
//! # }
//! ```
//!
//! Settings change as a whole: a reader never sees half of an update. A service is found by its path, wherever its
//! servers run.
//!
//! ```no_run
//! use otterkeeper_client::{Client, ClientError, ServiceEvent, Update, Written};
//!
//! # async fn example(client: Client) -> Result<(), ClientError> {
//! let mut reader = client.settings("/config/mail");
//! let settings = reader.next().await?;
//! let update = Update {
//!     version: Some(settings.version),
//!     values: [("limit", "20"), ("burst", "5")]
//!         .map(|(key, value)| (key.to_owned(), Some(value.into())))
//!         .into(),
//! };
//! if let Written::Outdated { version } = client.update_settings("/config/mail", update).await? {
//!     println!("another client was faster: the settings have version {version}");
//! }
//!
//! let registration = client.register("/services/mail", "10.0.0.7:25").await?;
//! let mut service = client.service("/services/mail");
//! if let ServiceEvent::Snapshot(members) = service.next_event().await? {
//!     println!("{} servers", members.len());
//! }
//! registration.deregister().await?;
//! # Ok(())
//! # }
//! ```
//!
//! A [`Client`] is a handle to one session; clones share the session. A background task keeps the session alive and
//! moves it to another server when a connection breaks. It repeats open requests there, and the servers execute a
//! repeated write once. If the session ends first, or no server replies, the outcome of a write is unknown
//! ([`ErrorKind::OutcomeUnknown`]). [`Client::events`] reports what happens to the session and its watches, and
//! [`Client::start`] runs any recipe of [`recipe`].

mod access;
mod client;
mod dial;
mod earlier;
mod error;
mod events;
mod link;
mod lock;
mod options;
mod platform;
mod running;
mod service;
mod settings;
mod task;
mod transaction;

pub use otterkeeper_protocol::base::id::{Index as Zxid, SessionId};
pub use otterkeeper_protocol::client::{Event, Outcome};
pub use otterkeeper_protocol::recipe::group::GroupMember;
pub use otterkeeper_protocol::recipe::lock::LockEvent;
pub use otterkeeper_protocol::recipe::settings::{Settings, Update, Written};
pub use otterkeeper_protocol::request::{
    Acl, CloseReason, CreateMode, Error, EventKind, Reply, Request, Stat, WatchEvent, WatchMode,
};
pub use otterkeeper_protocol::{recipe, request};

pub use self::client::Client;
pub use self::dial::Tls;
#[doc(hidden)]
pub use self::dial::dial;
#[cfg(feature = "tls")]
#[doc(hidden)]
pub use self::dial::pem;
#[doc(hidden)]
pub use self::earlier::*;
pub use self::error::{ClientError, ErrorKind};
#[doc(hidden)]
pub use self::error::{MIRROR, culprit, explain, why};
pub use self::events::{Events, SessionEvent};
pub use self::lock::LockGuard;
pub use self::options::ConnectOptions;
#[doc(hidden)]
pub use self::platform::steady_time;
pub use self::running::{Running, unique};
pub use self::service::{Registration, ServiceEvent, ServiceWatch};
pub use self::settings::SettingsReader;
pub use self::transaction::Transaction;
