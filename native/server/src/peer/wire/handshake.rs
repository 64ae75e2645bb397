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
    /// The connection is refused.
    Refused {
        #[serde(rename = "sentence")]
        message: String,
        /// Unused, but 0.2.0 cannot read a refusal without it.
        #[serde(default)]
        r#final: bool,
    },
}

/// A member's description of itself.
#[derive(Clone, Serialize)]
pub(in crate::peer) struct Hello {
    pub(in crate::peer) version: u32,
    pub(in crate::peer) lane: LaneKind,
    /// Whether `clients` has changed, and the configuration has yet to adopt it.
    pub(in crate::peer) has_new_clients: bool,
    /// The sender's memory budget, as configured.
    #[serde(skip_serializing_if = "Budget::is_off")]
    pub(in crate::peer) budget: Budget,
    #[serde(flatten)]
    pub(in crate::peer) proofs: Proofs,
    #[serde(flatten)]
    pub(in crate::peer) greeting: Greeting,
}

/// The checksums that prove the members' secret and the local token, if the sender has them.
#[derive(Clone, Default, Serialize)]
pub(in crate::peer) struct Proofs {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) proof: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) local_proof: Option<String>,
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
    budget: Budget,
    proof: Option<String>,
    /// If its secret has whitespace around it, 0.2.0 proves the trimmed secret here instead.
    trimmed_proof: Option<String>,
    local_proof: Option<String>,
}

impl Head {
    fn with(self, greeting: Greeting) -> Hello {
        Hello {
            version: self.version,
            lane: self.lane,
            has_new_clients: self.has_new_clients,
            budget: self.budget,
            proofs: Proofs {
                proof: self.trimmed_proof.or(self.proof),
                local_proof: self.local_proof,
            },
            greeting,
        }
    }
}

impl Handshake {
    pub(in crate::peer) const fn refused(message: String) -> Self {
        let r#final = false;
        Self::Refused { message, r#final }
    }

    fn parse(text: &str) -> serde_json::Result<Self> {
        let head: Handshake<Head> = serde_json::from_str(text)?;
        Ok(match (head, serde_json::from_str(text)?) {
            (Handshake::Hello(head), Handshake::Hello(rest)) => Self::Hello(head.with(rest)),
            (Handshake::Meet(head), Handshake::Meet(rest)) => Self::Meet(head.with(rest)),
            (Handshake::Refused { message, .. }, _) => Self::refused(message),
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
