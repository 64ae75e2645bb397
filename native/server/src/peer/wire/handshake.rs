//! The first frame each way on a connection between members, in JSON. `admission` decides what
//! follows from it.

use core::ops::Deref;
use std::io;

use otterkeeper_node::lifecycle::Greeting;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

use super::frames::{Reader, Writer};
use super::lane::LaneKind;
use crate::driver::budget::Budget;

/// Version of the handshake and of the messages after it.
pub(in crate::peer) const VERSION: u32 = 1;

/// The maximum size of a handshake, which is all that an unauthenticated peer can make a member
/// hold. A member takes up to 1 KiB of it if its addresses have the greatest length, and usually
/// about 150 bytes.
pub(in crate::peer) const HANDSHAKE_BYTES: usize = 64 << 10;

/// The first frame of the member that dials, and the reply to it.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::peer) enum Handshake<H = Hello> {
    Hello(H),
    /// Asks a server who it is: a member asks one that is to be added, and an empty server asks its
    /// peers. The reply is a `Hello`, and then the connection is closed.
    Meet(H),
    /// The connection is refused. Versions up to 0.1.1 exit if the refusal is final; later ones
    /// wait.
    Refused {
        #[serde(rename = "sentence")]
        message: String,
        r#final: bool,
    },
}

/// Checksums that prove the members' secret; none if the sender has no secret.
#[derive(Clone, Default, Serialize)]
pub(in crate::peer) struct SecretProof {
    /// Made with the secret as versions up to 0.1.1 read it. They know only this field.
    #[serde(rename = "proof", skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) untrimmed: Option<String>,
    /// Made with the secret without a byte-order mark and surrounding whitespace, if it has any.
    #[serde(rename = "trimmed_proof", skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) trimmed: Option<String>,
}

/// A member's description of itself.
#[derive(Clone, Serialize)]
pub(in crate::peer) struct Hello {
    pub(in crate::peer) version: u32,
    pub(in crate::peer) lane: LaneKind,
    /// Whether `clients` has changed, and the configuration has yet to adopt it.
    pub(in crate::peer) has_new_clients: bool,
    /// Whether the sender answers questions.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub(in crate::peer) answers: bool,
    /// The sender's memory budget, as configured.
    #[serde(skip_serializing_if = "Budget::is_off")]
    pub(in crate::peer) budget: Budget,
    /// What proves that the sender knows the secret of the members.
    #[serde(flatten)]
    pub(in crate::peer) proof: SecretProof,
    #[serde(flatten)]
    pub(in crate::peer) greeting: Greeting,
}

impl Deref for Hello {
    type Target = Greeting;

    fn deref(&self) -> &Greeting {
        &self.greeting
    }
}

/// The fields of a [`Hello`] other than its greeting. The two are read in separate passes, because
/// `flatten` would buffer all unknown fields, at many times their size.
#[derive(Deserialize)]
struct Head {
    version: u32,
    lane: LaneKind,
    #[serde(default)]
    has_new_clients: bool,
    #[serde(default)]
    answers: bool,
    #[serde(default)]
    budget: Budget,
    proof: Option<String>,
    trimmed_proof: Option<String>,
}

impl Head {
    fn with(self, greeting: Greeting) -> Hello {
        Hello {
            version: self.version,
            lane: self.lane,
            has_new_clients: self.has_new_clients,
            answers: self.answers,
            budget: self.budget,
            proof: SecretProof {
                untrimmed: self.proof,
                trimmed: self.trimmed_proof,
            },
            greeting,
        }
    }
}

impl Handshake {
    fn parse(text: &str) -> serde_json::Result<Self> {
        let head: Handshake<Head> = serde_json::from_str(text)?;
        Ok(match (head, serde_json::from_str(text)?) {
            (Handshake::Hello(head), Handshake::Hello(rest)) => Self::Hello(head.with(rest)),
            (Handshake::Meet(head), Handshake::Meet(rest)) => Self::Meet(head.with(rest)),
            (Handshake::Refused { message, r#final }, _) => Self::Refused { message, r#final },
            _ => unreachable!("both passes read the same tag"),
        })
    }
}

pub(in crate::peer) async fn send_handshake(
    writer: &mut Writer<impl AsyncWrite + Unpin>,
    handshake: &Handshake,
) -> Option<()> {
    let text = serde_json::to_vec(handshake).ok()?;
    let fed = writer.feed(OpCode::Data(Data::Text), &text, true).await;
    fed.ok()?;
    writer.flush().await.ok()
}

/// # Errors
/// `FileTooLarge` as soon as a frame's header shows that the handshake is too long.
pub(in crate::peer) async fn read_handshake(
    reader: &mut Reader<impl AsyncRead + Unpin>,
) -> io::Result<Handshake> {
    match reader.next(HANDSHAKE_BYTES, || {}).await? {
        Frame::Text(text) => Ok(Handshake::parse(&text)?),
        _ => Err(io::ErrorKind::InvalidData.into()),
    }
}
