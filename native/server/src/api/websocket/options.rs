//! What a client's URL and port decide about its connection.

use core::time::Duration;

use otterkeeper_node::flow::Policy;
use tokio_tungstenite::tungstenite::protocol::frame::coding::OpCode;

use super::frames::{PING, TEXT};

#[derive(Clone, Copy, Default)]
pub(crate) struct Options {
    /// Whether the cause of a refusal comes in a text frame before the binary one.
    pub(super) causes: bool,
    /// Whether only the program's own messages keep its session alive. A browser answers pings and
    /// empties the socket even for a page that hangs.
    pub(super) heartbeat: bool,
    /// Whether a binary ping with the ID 0 may overtake a read that waits.
    early_pongs: bool,
    /// Whether a long binary reply is sent as several messages.
    pub(super) parts: bool,
    /// Whether a binary client is informed of how many replies its session keeps.
    pub(super) reply_cache: bool,
    /// Whether the client is informed of the cluster's feature level.
    pub(super) level: bool,
    /// Whether this port serves administrators.
    pub(super) takes_token: bool,
}

impl Options {
    pub(crate) fn new(query: &str, takes_token: bool) -> Self {
        let has = |name| {
            query.split('&').any(|parameter| {
                matches!(
                    parameter.strip_prefix(name),
                    Some("" | "=" | "=1" | "=true")
                )
            })
        };
        Self {
            causes: has("causes"),
            heartbeat: has("heartbeat"),
            early_pongs: has("early_pongs"),
            parts: has("parts"),
            reply_cache: has("reply_cache"),
            level: has("level"),
            takes_token,
        }
    }

    /// The flow control of a connection that has not chosen its encoding yet.
    pub(super) const fn policy(self) -> Policy {
        Policy {
            is_alive_by_reading: !self.heartbeat,
            accepts_early_pongs: self.early_pongs,
            is_json: true,
        }
    }

    /// The keepalive frame, which the client must answer.
    pub(super) fn prompt(self) -> (OpCode, &'static [u8]) {
        if self.heartbeat {
            (TEXT, br#"{"heartbeat":true}"#)
        } else {
            (PING, &[])
        }
    }

    /// The interval between keepalive frames. Heartbeats replace a client's own timer, so they use
    /// its interval.
    pub(super) fn interval(self, session_ms: u32) -> Duration {
        let per_timeout = if self.heartbeat { 4 } else { 3 };
        Duration::from_millis(u64::from(session_ms / per_timeout).max(100))
    }
}
