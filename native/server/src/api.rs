//! What clients and operators talk to: HTTP, the WebSocket and ZooKeeper's protocol.

pub(crate) mod cluster_report;
pub mod http;
pub(crate) mod mirror_state;
pub(crate) mod refusal_cause;
pub(crate) mod warnings;
pub mod websocket;
pub mod zookeeper;
