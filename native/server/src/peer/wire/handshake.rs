//! The first frame each way on a connection between members, in JSON. `admission` decides what follows from
//! it.

use core::ops::Deref;

use futures_util::{SinkExt, StreamExt};
use otterkeeper_node::lifecycle::Greeting;
use serde::{Deserialize, Deserializer, Serialize, de};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message as Frame;

use super::lane::LaneKind;
use crate::driver::budget::Budget;

/// Version of the handshake and of the messages after it.
pub(in crate::peer) const VERSION: u32 = 1;

/// The first frame of the member that dials, and the reply to it.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::peer) enum Handshake {
    Hello(Hello),
    /// Asks a server who it is: a member asks one that is to be added, and an empty server asks its peers. The reply is a
    /// `Hello`, and then the connection is closed.
    Meet(Hello),
    /// The connection is refused. Versions up to 0.1.1 exit if the refusal is final; later ones wait.
    Refused {
        sentence: String,
        r#final: bool,
    },
}

/// Checksums that prove the members' secret; none if the sender has no secret.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(in crate::peer) struct SecretProof {
    /// Made with the secret as versions up to 0.1.1 read it. They know only this field.
    #[serde(rename = "proof", default, skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) untrimmed: Option<String>,
    /// Made with the secret without a byte-order mark and blanks around it, if it has any.
    #[serde(
        rename = "trimmed_proof",
        default,
        skip_serializing_if = "Option::is_none"
    )]
    pub(in crate::peer) trimmed: Option<String>,
}

/// What a member says about itself.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::peer) struct Hello {
    pub(in crate::peer) version: u32,
    pub(in crate::peer) lane: LaneKind,
    /// Whether `clients` has changed, and the configuration has yet to take it over.
    #[serde(default)]
    pub(in crate::peer) has_new_clients: bool,
    /// Whether the sender answers questions.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub(in crate::peer) answers: bool,
    /// The sender's memory budget, as configured.
    #[serde(default, skip_serializing_if = "Budget::is_off")]
    pub(in crate::peer) budget: Budget,
    /// What proves that the sender knows the secret of the members.
    #[serde(flatten)]
    pub(in crate::peer) proof: SecretProof,
    #[serde(flatten, deserialize_with = "through_value")]
    pub(in crate::peer) greeting: Greeting,
}

impl Deref for Hello {
    type Target = Greeting;

    fn deref(&self) -> &Greeting {
        &self.greeting
    }
}

/// A flattened field cannot read maps with numeric keys by itself (serde-rs/serde#1183).
fn through_value<'de, D: Deserializer<'de>>(from: D) -> Result<Greeting, D::Error> {
    serde_json::from_value(Deserialize::deserialize(from)?).map_err(de::Error::custom)
}

pub(in crate::peer) async fn send_handshake<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &mut WebSocketStream<S>,
    handshake: &Handshake,
) -> Option<()> {
    let text = serde_json::to_string(handshake).ok()?;
    socket.send(Frame::text(text)).await.ok()
}

pub(in crate::peer) async fn receive_handshake<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &mut WebSocketStream<S>,
) -> Option<Handshake> {
    match socket.next().await?.ok()? {
        Frame::Text(text) => serde_json::from_str(&text).ok(),
        _ => None,
    }
}
