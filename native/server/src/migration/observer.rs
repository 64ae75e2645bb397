//! Follows the leader of a running ZooKeeper, as its observers do: it sends its snapshot, then each
//! transaction once it is committed. An observer has no vote, and a leader accepts one that its
//! configuration does not name.

use core::time::Duration;
use std::collections::VecDeque;
use std::io::{self, BufReader, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};

use super::jute_stream::{Input, malformed};
use super::snapshot;
use super::transaction::{Change, Transaction};
use super::tree::Tree;
use crate::net::jute::{Decode as _, Write as _};
use crate::net::tls::QuorumConnector;
use crate::os::address::host_of;

/// The read timeout. The leader sends something every half `tickTime`.
const SILENCE: Duration = Duration::from_secs(30);
const CONNECT: Duration = Duration::from_secs(3);
/// This observer's ID. No real server has it, because their IDs fit into one byte.
const OWN: i64 = 1_000;
const PROTOCOL: i32 = 0x10000;

/// The kinds of packets.
mod kind {
    pub(super) const PROPOSAL: i32 = 2;
    pub(super) const ACK: i32 = 3;
    pub(super) const COMMIT: i32 = 4;
    pub(super) const PING: i32 = 5;
    pub(super) const INFORM: i32 = 8;
    pub(super) const COMMIT_AND_ACTIVATE: i32 = 9;
    pub(super) const NEW_LEADER: i32 = 10;
    pub(super) const UP_TO_DATE: i32 = 12;
    pub(super) const DIFF: i32 = 13;
    pub(super) const TRUNC: i32 = 14;
    pub(super) const SNAP: i32 = 15;
    pub(super) const OBSERVER_INFO: i32 = 16;
    pub(super) const LEADER_INFO: i32 = 17;
    pub(super) const ACK_EPOCH: i32 = 18;
    pub(super) const INFORM_AND_ACTIVATE: i32 = 19;
}

struct Packet {
    kind: i32,
    zxid: u64,
    data: Option<Box<[u8]>>,
}

/// A copy of a running ZooKeeper's state.
pub(crate) struct Mirror {
    pub(crate) tree: Tree,
    /// The last zxid that the leader has issued; `None` until it reports one.
    pub(crate) leads_to: Option<u64>,
    /// The first such zxid on this connection.
    first_sign: Option<u64>,
    /// How often the leader has reported its last zxid on this connection.
    pub(crate) signs: u64,
    /// The ensemble's configuration, as in `/zookeeper/config`. ZooKeeper 3.4 sends none.
    pub(crate) configuration: String,
    /// The address of the last leader.
    pub(crate) leader: Option<String>,
    /// Transactions that the leader has not committed yet.
    proposed: VecDeque<Transaction>,
    tls: Option<QuorumConnector>,
}

impl Mirror {
    pub(crate) fn new(tls: Option<QuorumConnector>) -> Self {
        Self {
            tree: Tree::new(),
            leads_to: None,
            first_sign: None,
            signs: 0,
            configuration: String::new(),
            leader: None,
            proposed: VecDeque::new(),
            tls,
        }
    }

    /// Whether the copy has everything that the leader has given a zxid.
    pub(crate) fn is_whole(&self) -> bool {
        self.leads_to.is_some_and(|zxid| zxid <= self.tree.zxid())
    }

    /// Whether the copy has everything from before this connection. A busy leader is always a
    /// little ahead.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.first_sign.is_some_and(|zxid| zxid <= self.tree.zxid())
    }

    /// Follows the server at this address, if it leads, until the connection ends or `goes_on`
    /// returns false. That is called whenever the leader has reported its last zxid.
    ///
    /// # Errors
    /// If the server does not lead, when the connection ends, and whatever `goes_on` returns.
    pub(crate) fn follow(
        &mut self,
        server: &str,
        mut goes_on: impl FnMut(&mut Self) -> io::Result<bool>,
    ) -> io::Result<()> {
        (self.leads_to, self.first_sign, self.signs) = (None, None, 0);
        self.proposed.clear();
        let mut leader = Leader::connect(server, self.tls.as_ref())?;
        let epoch = leader.introduce(self.tree.zxid())?;
        self.leader = Some(server.to_owned());
        let Packet { kind, zxid, .. } = leader.read()?;
        match kind {
            kind::SNAP => {
                self.tree = snapshot::read_state(&mut leader.input)?;
                if leader.input.text()? != "BenWasHere" {
                    return Err(malformed("no end marker after the snapshot"));
                }
                self.tree.set_zxid(zxid);
            }
            kind::DIFF => {}
            kind::TRUNC => {
                // This copy has transactions that the new leader never had. The next attempt gets a
                // snapshot.
                self.tree = Tree::new();
                return Err(malformed("a history that diverges from this copy"));
            }
            _ => return Err(malformed(&format!("an unknown packet type {kind}"))),
        }
        loop {
            let packet = leader.read()?;
            let is_sign = packet.kind == kind::PING;
            self.take(packet, epoch, &mut leader)?;
            if is_sign && !goes_on(self)? {
                return Ok(());
            }
        }
    }

    fn take(&mut self, packet: Packet, epoch: u64, leader: &mut Leader) -> io::Result<()> {
        let Packet { kind, zxid, data } = packet;
        let data = data.unwrap_or_default();
        match kind {
            kind::PROPOSAL => self.proposed.push_back(Transaction::read(&data)?),
            kind::COMMIT | kind::COMMIT_AND_ACTIVATE => {
                if let Some(transaction) = self.proposed.pop_front() {
                    self.tree.apply(transaction);
                }
            }
            kind::INFORM => self.tree.apply(Transaction::read(&data)?),
            // A leader's ID precedes the transaction.
            kind::INFORM_AND_ACTIVATE => {
                let transaction = Transaction::read(data.get(8..).unwrap_or_default())?;
                if let Change::SetData { data, .. } = &transaction.change {
                    self.configure(data.as_deref().unwrap_or_default());
                }
                self.tree.apply(transaction);
            }
            kind::NEW_LEADER => {
                // Only a snapshot has the znode with the configuration, but this packet always
                // comes.
                self.configure(&data);
                leader.send(kind::ACK, zxid, None)?;
            }
            kind::UP_TO_DATE => {
                // Until its first write, a new leader reports the start of its epoch, which is no
                // transaction's zxid.
                self.tree.set_zxid(self.tree.zxid().max(epoch));
                leader.send(kind::ACK, epoch, None)?;
            }
            kind::PING => {
                self.leads_to = Some(zxid);
                self.first_sign.get_or_insert(zxid);
                self.signs += 1;
                leader.send(kind::PING, zxid, Some(&[]))?;
            }
            _ => {}
        }
        Ok(())
    }

    fn configure(&mut self, text: &[u8]) {
        self.configuration = String::from_utf8_lossy(text).into_owned();
    }
}

trait Stream: Read + Write {}

impl<T: Read + Write> Stream for T {}

/// The connection to a server that leads.
struct Leader {
    input: Input<BufReader<Box<dyn Stream>>>,
}

impl Leader {
    fn connect(server: &str, tls: Option<&QuorumConnector>) -> io::Result<Self> {
        let mut last = io::ErrorKind::NotFound.into();
        for address in server.to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, CONNECT) {
                Ok(stream) => {
                    stream.set_read_timeout(Some(SILENCE))?;
                    stream.set_nodelay(true)?;
                    let stream: Box<dyn Stream> = match tls {
                        Some(tls) => Box::new(tls.connect(stream, host_of(server))?),
                        None => Box::new(stream),
                    };
                    return Ok(Self {
                        input: Input::new(BufReader::with_capacity(1 << 18, stream)),
                    });
                }
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    /// Sends this observer's last zxid, and returns the first zxid of the leader's epoch.
    fn introduce(&mut self, last: u64) -> io::Result<u64> {
        let mut own = Vec::new();
        own.long(OWN);
        own.int(PROTOCOL);
        // The version of the configuration that this observer knows: none.
        own.long(0);
        self.send(kind::OBSERVER_INFO, last >> 32 << 32, Some(&own))?;
        let answer = self.read()?;
        if answer.kind != kind::LEADER_INFO {
            return Err(malformed("sent a reply that a leader would not send"));
        }
        // The previous epoch, or -1, which the leader ignores.
        self.send(kind::ACK_EPOCH, last, Some(&(-1_i32).to_be_bytes()))?;
        Ok(answer.zxid)
    }

    fn read(&mut self) -> io::Result<Packet> {
        let input = &mut self.input;
        let packet = Packet {
            kind: input.int()?,
            zxid: input.number()?,
            data: input.buffer()?,
        };
        for _ in 0..input.count()? {
            let _identity = (input.text()?, input.text()?);
        }
        Ok(packet)
    }

    fn send(&mut self, kind: i32, zxid: u64, data: Option<&[u8]>) -> io::Result<()> {
        let mut packet = Vec::new();
        packet.int(kind);
        packet.long(zxid.cast_signed());
        packet.buffer(data);
        // No identities.
        packet.int(-1);
        let output = self.input.source().get_mut();
        output.write_all(&packet)?;
        output.flush()
    }
}
