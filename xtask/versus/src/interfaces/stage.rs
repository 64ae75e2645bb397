//! The cluster of one measurement, and the route from its client to a follower.

use core::time::Duration;
use std::path::Path;
use std::process::Command;

use anyhow::Result;
use otterkeeper_rig::relay::Relay;

use super::etcd::Etcd;
use crate::client::{CREATE, Client, create};
use crate::ensemble::{Ensemble, Kind, Setup};
use crate::{folder, ready};

const ROUND_TRIP: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Distance {
    Near,
    /// Between the client and its server.
    Far,
    /// Between the members.
    Apart,
}

impl Distance {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Near => "near",
            Self::Far => "far",
            Self::Apart => "members apart",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Peer {
    Etcd,
    /// `zookeeper-client`, on Otterkeeper's ZooKeeper port.
    Crate,
}

enum Cluster {
    /// With the index of the follower.
    Otterkeeper(Box<Ensemble>, usize),
    Etcd(Etcd),
}

pub(super) struct Stage<'a> {
    /// The peer that is measured instead of Otterkeeper.
    pub(super) peer: Option<Peer>,
    /// Where the measured client connects.
    pub(super) address: String,
    /// A build of `client-load`.
    pub(super) load: &'a Path,
    program: &'a Path,
    _relay: Option<Relay>,
    cluster: Cluster,
}

impl<'a> Stage<'a> {
    pub(super) fn start(
        program: &'a Path,
        load: &'a Path,
        peer: Option<Peer>,
        distance: Distance,
    ) -> Result<Self> {
        let setup = Setup {
            folder: folder().join("interfaces"),
            program: program.to_owned(),
            distance: (distance == Distance::Apart).then_some(ROUND_TRIP),
            ..Setup::default()
        };
        let (address, cluster) = if peer == Some(Peer::Etcd) {
            let etcd = Etcd::start(&setup)?;
            (etcd.follower.clone(), Cluster::Etcd(etcd))
        } else {
            let ensemble = Ensemble::start_with(Kind::Otterkeeper, setup)?;
            ready(&ensemble)?;
            let follower = usize::from(ensemble.leader()? == 0);
            let address = if peer == Some(Peer::Crate) {
                ensemble.addresses().swap_remove(follower)
            } else {
                ensemble.http(follower).to_string()
            };
            (address, Cluster::Otterkeeper(ensemble.into(), follower))
        };
        let open = || Relay::open("127.0.0.1:0", &address, ROUND_TRIP / 2);
        let relay = (distance == Distance::Far).then(open).transpose()?;
        let address = relay.as_ref().map_or(&address, |relay| &relay.address);
        Ok(Self {
            peer,
            address: address.clone(),
            load,
            program,
            _relay: relay,
            cluster,
        })
    }

    /// Creates znodes with these paths and flags, or etcd's keys. It bypasses the client's relay.
    pub(super) fn create(&self, znodes: &[(String, i32)], value: &str) -> Result<()> {
        match &self.cluster {
            Cluster::Etcd(etcd) => etcd.put(znodes, value),
            Cluster::Otterkeeper(ensemble, follower) => {
                let request =
                    |(path, flags): &(String, i32)| create(path, value.as_bytes(), *flags);
                // The session is not closed, so its ephemeral znodes stay for 40 s.
                let mut client = Client::open(&ensemble.addresses()[*follower])?;
                client.stream(CREATE, znodes.iter().map(request))
            }
        }
    }

    /// Our command line or etcdctl, each with its own arguments.
    pub(super) fn command(&self, [ours, etcdctl]: [&str; 2]) -> Command {
        let (program, words, flag) = match &self.cluster {
            Cluster::Otterkeeper(..) => (self.program, ours, "--server"),
            Cluster::Etcd(etcd) => (&*etcd.etcdctl, etcdctl, "--command-timeout=60s --endpoints"),
        };
        let mut command = Command::new(program);
        command.args(words.split(' ').chain(flag.split(' ')));
        command.arg(&self.address);
        command
    }
}
