//! An async client for Otterkeeper. It provides znodes and watches, and recipes built on them:
//! locks, leader election, semaphores, queues, group membership, service discovery, shared settings
//! and tree caches.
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
//! let lock = client.lock("/locks/report", "nightly job").await?;
//! println!("acquired with fencing token {}", lock.token());
//! lock.release().await?;
//! client.close().await;
//! # Ok(())
//! # }
//! ```
//!
//! | For | Start with |
//! |---|---|
//! | changes | [`Client::watch`], [`Client::watch_recursive`], [`Client::cache`] |
//! | locks | [`Client::lock`], [`Client::try_lock`], [`LockGuard::transaction`] |
//! | semaphores | [`LockOptions::limit`] |
//! | elections | [`Client::lead`], [`Client::elect`], [`Client::watch_leader`] |
//! | queues | [`Client::enqueue`], [`Client::work`], [`Client::take`], [`Client::shutdown`] |
//! | groups | [`Client::join`], [`Client::members`], [`Client::get_members`] |
//! | settings | [`Client::settings`], [`Client::get_settings`], [`Client::update_settings`] |
//! | subtrees | [`Client::ensure_path`], [`Client::delete_tree`] |
//!
//! Settings are updated atomically, so a reader never sees a partial update. Service discovery maps
//! a path to the current addresses of a service's instances.
//!
//! ```no_run
//! use otterkeeper_client::{Client, ClientError, ServiceEvent, Update, Written};
//!
//! # async fn example(client: Client) -> Result<(), ClientError> {
//! let mut reader = client.settings("/config/mail");
//! let settings = reader.next_event().await?;
//! let update = Update {
//!     version: Some(settings.version),
//!     values: [("limit", "20"), ("burst", "5")]
//!         .map(|(key, value)| (key.to_owned(), Some(value.into())))
//!         .into(),
//! };
//! if let Written::Outdated { version } = client.update_settings("/config/mail", update).await? {
//!     println!("conflict: the settings are now at version {version}");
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
//! A [`Client`] is a handle to a session, and its clones share that session. A background task
//! keeps the session alive and reconnects to another server if the connection is lost. It then
//! resends the requests that were in flight; the servers apply a retried write only once. If the
//! session ends first, or no server replies, the outcome of a write is unknown
//! ([`ErrorKind::OutcomeUnknown`]).
//!
//! Use [`Client::events`] to receive session and watch events, and [`Client::start`] to run any
//! recipe in [`recipe`]. With the feature `tracing`, the client also records connects, disconnects,
//! expiries and overflows.

// These macros panic if the stream is closed or full.
#![deny(clippy::print_stdout, clippy::print_stderr)]

// Rustdoc lists methods in the order of their modules, and `connect` comes first.
mod client;

mod access;
mod cache;
mod callback;
mod dial;
mod error;
mod events;
mod follower;
#[doc(hidden)]
pub mod internal;
mod leadership;
mod lease;
mod link;
mod lock;
#[cfg(feature = "tracing")]
mod log;
mod mailbox;
mod observers;
mod options;
mod platform;
mod queue;
mod registration;
mod running;
mod service;
mod settings;
mod subtree;
mod task;
mod transaction;
mod watch;
mod work;

pub use otterkeeper_protocol::base::id::{Index as Zxid, SessionId};
pub use otterkeeper_protocol::client::{Event, Outcome};
pub use otterkeeper_protocol::recipe::cache::{TreeChange, Znode};
pub use otterkeeper_protocol::recipe::group::GroupMember;
pub use otterkeeper_protocol::recipe::lock::LockEvent;
pub use otterkeeper_protocol::recipe::settings::{Settings, Update, Written};
pub use otterkeeper_protocol::request::{
    Acl, CloseReason, CreateMode, Error, EventKind, Reply, Request, Response, Stat, WatchEvent,
    WatchMode,
};
#[doc(inline)]
pub use otterkeeper_protocol::{recipe, request};

pub use self::cache::{TreeCache, TreeChanges};
pub use self::client::Client;
pub use self::dial::Tls;
#[doc(hidden)]
pub use self::dial::dial;
#[cfg(feature = "tls")]
#[doc(hidden)]
pub use self::dial::pem;
#[doc(hidden)]
pub use self::dial::resolver::{connect_tcp, resolve};
pub use self::error::{Attempt, ClientError, ErrorKind};
#[doc(hidden)]
pub use self::error::{culprit, explain, why};
pub use self::events::{Events, SessionEvent};
pub use self::leadership::Leadership;
pub use self::lock::{LockGuard, LockOptions};
pub use self::observers::{GroupWatch, Leader, LeaderWatch};
pub use self::options::ConnectOptions;
#[doc(hidden)]
pub use self::platform::steady_time;
pub use self::queue::EntryGuard;
pub use self::registration::Registration;
pub use self::running::{Running, unique};
pub use self::service::{ServiceEvent, ServiceWatch};
pub use self::settings::SettingsReader;
pub use self::transaction::Transaction;
pub use self::watch::{Change, Watch};
pub use self::work::{Job, WorkOptions};
