//! The names and types of earlier releases, as conversions around the current ones.
// See docs/compatibility.md.

#![allow(deprecated)]

mod peers;
mod websocket;

use std::collections::BTreeMap;
use std::path::PathBuf;

use bytes::Bytes;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::config::Config;
use otterkeeper_node::members::Configuration;
use otterkeeper_node::request::{Error, Extended, Extension};
use otterkeeper_node::wire::message::{Message, PeerMessage};
use tracing::Level;

use crate::api::zookeeper::decode::{Malformed, Packet, Refusal};
use crate::api::zookeeper::keeper::Dialect;
use crate::api::zookeeper::{Users, four_letter_words};
use crate::driver::{ClientLimits, DiskStatus, NodeHandle, PeerProbe, Transport};
use crate::peer::Peers;
use crate::security::Security;
use crate::settings::Settings;

pub use self::websocket::serve_websocket;
#[doc(hidden)]
pub use crate::driver::PeerProbe as Scout;

#[deprecated(note = "use `DiskStatus`")]
pub type Signals = DiskStatus;

#[deprecated(note = "use `NodeHandle`")]
pub type Hub = NodeHandle;

impl NodeHandle {
    #[deprecated(note = "use `set_peer_probe`")]
    pub fn send_out(&self, probe: Box<dyn PeerProbe>) {
        self.set_peer_probe(probe);
    }

    #[deprecated(note = "use `receive`")]
    pub fn received(&self, from: NodeId, message: Message) {
        self.receive(from, message.into());
    }
}

#[deprecated(note = "use `Transport`")]
pub trait Network {
    fn send(&mut self, to: NodeId, message: &Message) -> bool;
    fn flush(&mut self);
    fn configured(&mut self, configuration: &Configuration);
}

impl<N: Network> Transport for N {
    fn enqueue(&mut self, to: NodeId, message: &PeerMessage) -> bool {
        self.send(to, &message.clone().into())
    }

    fn transmit(&mut self) {
        self.flush();
    }

    fn set_members(&mut self, configuration: &Configuration) {
        self.configured(configuration);
    }
}

impl Network for Peers {
    fn send(&mut self, to: NodeId, message: &Message) -> bool {
        self.transport().enqueue(to, &message.clone().into())
    }

    fn flush(&mut self) {
        self.transport().transmit();
    }

    fn configured(&mut self, configuration: &Configuration) {
        self.transport().set_members(configuration);
    }
}

#[deprecated(note = "use `Setup`")]
#[derive(Clone, Debug)]
pub struct Server {
    pub node: Config,
    pub data: PathBuf,
    pub listen: String,
    pub zk_listen: Option<String>,
    pub zk_advertise: Option<String>,
    pub members: BTreeMap<NodeId, String>,
    pub is_alone: bool,
    pub joins: bool,
    pub host_names: Vec<String>,
    pub words: four_letter_words::Allowed,
    pub users: Users,
    pub security: Security,
    pub log_level: Level,
    pub log_json: bool,
    pub limits: ClientLimits,
    pub audit_log: Option<PathBuf>,
    pub disk_reserve: u64,
    pub flight_bytes: u64,
}

impl Settings {
    #[deprecated(note = "use `into_setup`")]
    pub fn validate(self) -> anyhow::Result<Server> {
        let setup = self.into_setup()?;
        Ok(Server {
            node: setup.node.into(),
            data: setup.data,
            listen: setup.listen,
            zk_listen: setup.zk_listen,
            zk_advertise: setup.zk_advertise,
            members: setup.members,
            is_alone: setup.is_alone,
            joins: setup.joins,
            host_names: setup.host_names,
            words: setup.words,
            users: setup.users,
            security: setup.security,
            log_level: setup.log_level,
            log_json: setup.log_json,
            limits: setup.limits,
            audit_log: setup.audit_log,
            disk_reserve: setup.disk_reserve,
            flight_bytes: setup.flight_bytes,
        })
    }
}

impl Dialect {
    #[deprecated(note = "use `decode`")]
    pub fn packet(
        &mut self,
        frame: &Bytes,
        level: u32,
    ) -> Result<(Packet, Vec<Extension>), Malformed> {
        let (xid, op, request) = self.decode(frame, level)?;
        let (body, extensions) = match request.map(Extended::try_from) {
            Ok(Ok(extended)) => (Ok(extended.request), extended.extensions),
            // An operation that 0.1.2 did not know.
            Ok(Err(())) => {
                let code = Error::Unimplemented.code();
                (Err(Refusal { code, close: true }), Vec::new())
            }
            Err(refusal) => (Err(refusal), Vec::new()),
        };
        Ok((Packet { xid, op, body }, extensions))
    }
}
