//! The first frame each way on a connection between members, in JSON. `admission` decides what follows from
//! it.

use std::collections::BTreeMap;

use futures_util::{SinkExt, StreamExt};
use otterkeeper_node::base::id::NodeId;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message as Frame;

use super::lane::LaneKind;
use crate::storage::identity::{Cluster, RandomId};
use crate::storage::import_rules::{Import, Report};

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
    pub(in crate::peer) from: NodeId,
    pub(in crate::peer) to: NodeId,
    pub(in crate::peer) replica: RandomId,
    /// Replica id that the sender expects, if its log names one for the receiver.
    #[serde(rename = "whom")]
    pub(in crate::peer) expected: Option<RandomId>,
    pub(in crate::peer) cluster: Option<Cluster>,
    /// HOST:PORT for ZooKeeper's clients of the sender; empty if that port is off.
    #[serde(default)]
    pub(in crate::peer) clients: String,
    /// Whether `clients` has changed, and the configuration has yet to take it over.
    #[serde(default)]
    pub(in crate::peer) has_new_clients: bool,
    /// HOST:PORT of the sender for the other members, as its own settings have it.
    #[serde(default)]
    pub(in crate::peer) address: String,
    /// HOST:PORT of the sender for administrators; empty if they have no port of their own.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(in crate::peer) admin: String,
    /// Whether the sender answers questions.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub(in crate::peer) answers: bool,
    /// What proves that the sender knows the secret of the members.
    #[serde(flatten)]
    pub(in crate::peer) proof: SecretProof,
    /// The process of the sender.
    #[serde(default)]
    pub(in crate::peer) process: Option<Process>,
    /// The last committed entry that the receiver has acknowledged, as far as the sender has heard.
    #[serde(default)]
    pub(in crate::peer) acknowledged: u64,
    /// The newest feature level that the sender supports; 0 from versions before 0.1.2.
    #[serde(default)]
    pub(in crate::peer) supports: u32,
    /// The feature level of the sender's cluster; 0 if it is unknown.
    #[serde(default)]
    pub(in crate::peer) level: u32,
    /// Whether the sender waits to be added, and forms no cluster.
    pub(in crate::peer) joins: bool,
    /// Whether the sender asks to be added as a learner.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub(in crate::peer) learner: bool,
    /// Whether the sender has `auto-join`.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub(in crate::peer) auto_join: bool,
    /// The members that the sender's cluster waits for, if it is provisional.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::peer) awaited: Vec<NodeId>,
    /// What the sender has found in ZooKeeper's directories, while it has no cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) report: Option<Report>,
    /// The import that the sender's cluster began with, if it replaced ZooKeeper by a swap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::peer) import: Option<Import>,
    /// Numbers of the members on the sender's command line.
    pub(in crate::peer) listed: Vec<NodeId>,
    /// Index of the newest configuration in the sender's log, or 0.
    pub(in crate::peer) since: u64,
    /// Addresses of the members in that configuration.
    pub(in crate::peer) members: BTreeMap<NodeId, String>,
}

/// A running server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(in crate::peer) struct Process {
    /// Drawn when the process starts. The clone of a machine draws another one.
    pub(in crate::peer) id: RandomId,
    /// Where it is, for the operator.
    pub(in crate::peer) place: String,
}

/// Why a handshake was refused.
#[derive(Debug)]
pub(in crate::peer) struct Refusal {
    pub(in crate::peer) sentence: String,
    pub(in crate::peer) r#final: bool,
}

impl Refusal {
    /// A refusal after which the peer keeps trying, whatever its version.
    pub(in crate::peer) fn temporary(sentence: impl Into<String>) -> Self {
        Self {
            sentence: sentence.into(),
            r#final: false,
        }
    }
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
