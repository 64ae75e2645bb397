//! Protocol-independent networking: accepting and dialling, TLS, sockets, and the encodings that
//! several protocols share.

pub mod accept;
pub mod http_client;
pub(crate) mod jute;
pub mod peer_proxy;
pub(crate) mod plain_connections;
pub(crate) mod socket;
pub(crate) mod stream;
pub(crate) mod throttle;
#[cfg_attr(not(feature = "tls"), path = "net/tls_absent.rs")]
pub mod tls;
pub(crate) mod transport;
pub(crate) mod unidentified;
pub(crate) mod websocket_frame;
