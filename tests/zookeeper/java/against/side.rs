//! One of the two servers or clusters, and the connections of a stream to it.

use std::collections::VecDeque;

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::wait_until;

use super::action::{Action, Hello, Piece};
use super::digest;
use crate::zookeeper::answer::{Answer, EVENT, op};

/// Connections of one stream.
pub(super) const SLOTS: usize = 4;
/// The xid of requests that only wait for the replies before them.
const BARRIER: i32 = 0x7fff_0000;
/// How many zxids of replies are kept for requests that name one.
const REMEMBERED: usize = 64;

/// One reply, event or close of a connection.
#[derive(Clone)]
pub(super) enum Received {
    Answer(Answer),
    Closed,
}

pub(super) struct Side {
    addresses: Vec<String>,
    slots: [Slot; SLOTS],
    /// The members' addresses for each other and for clients, in the form of reconfig.
    members: Vec<[String; 2]>,
    /// The zxids of the last replies, the newest first.
    zxids: VecDeque<i64>,
    /// The version of the configuration.
    version: i64,
}

#[derive(Default)]
struct Slot {
    wire: Option<Wire>,
    session: Option<Session>,
    talk: Talk,
    received: Vec<Received>,
}

/// The state of a DIGEST-MD5 exchange.
#[derive(Default)]
struct Talk {
    /// The nonce of the server's challenge.
    nonce: String,
    /// The proof that the server must return, which shows that it knows the password too.
    proof: String,
}

#[derive(Clone, Copy)]
struct Session {
    id: i64,
    password: [u8; 16],
}

impl Side {
    pub(super) fn new(addresses: Vec<String>) -> Self {
        Self {
            addresses,
            slots: Default::default(),
            members: Vec::new(),
            zxids: VecDeque::from([0]),
            version: -1,
        }
    }

    /// Adds the members' addresses, for membership changes.
    pub(super) fn with_members(self, members: Vec<[String; 2]>) -> Self {
        Self { members, ..self }
    }

    pub(super) fn is_open(&self, slot: usize) -> bool {
        self.slots[slot].wire.is_some()
    }

    pub(super) fn has_session(&self, slot: usize) -> bool {
        self.slots[slot].session.is_some()
    }

    /// Whether two connections had the same session last.
    pub(super) fn share(&self, one: usize, other: usize) -> bool {
        let id = |slot: usize| self.slots[slot].session.map(|session| session.id);
        id(one).is_some() && id(one) == id(other)
    }

    /// Sends the request of an action; [`Side::receive`] takes the reply.
    pub(super) fn send(&mut self, action: &Action) {
        match action {
            Action::Connect {
                slot,
                server,
                hello,
            } => {
                let bytes = self.hello(hello);
                let address = &self.addresses[server % self.addresses.len()];
                let mut wire = Wire::open(address).expect("the server listens");
                wire.send(&bytes.framed());
                self.slots[*slot].wire = Some(wire);
            }
            Action::Ask {
                slot,
                xid,
                op,
                body,
                cut,
            } => {
                let mut frame = self.fill(*slot, Jute::default().int(*xid).int(*op), body);
                frame.0.truncate(frame.0.len() - cut);
                self.write(*slot, &frame.framed());
            }
            Action::Raw { slot, bytes } => self.write(*slot, bytes),
            Action::Drop { slot } => self.slots[*slot].wire = None,
            Action::Until { action, .. } => self.send(action),
        }
    }

    /// Reads until the action's reply arrives, or the connection is closed.
    pub(super) fn receive(&mut self, action: &Action) {
        match *action {
            Action::Connect {
                slot, ref hello, ..
            } => self.greeted(slot, hello),
            Action::Until {
                ref action,
                ref path,
                by,
            } => {
                self.receive(action);
                self.wait_until_gone(path, by);
            }
            Action::Ask { slot, op, .. } => self.read_until(slot, op, |_| true),
            Action::Raw { slot, .. } => self.read_until(slot, op::PING, |_| true),
            Action::Drop { .. } => {}
        }
    }

    /// Reads a znode until it is gone. Like those of barriers, the replies are left out of the
    /// comparison.
    fn wait_until_gone(&mut self, path: &[u8], by: usize) {
        const NO_NODE: i32 = -101;
        let exists = Jute::default().int(BARRIER).int(op::EXISTS).text(path);
        let error = || {
            self.write(by, &exists.clone().bool(false).framed());
            self.read_until(by, op::EXISTS, |answer| answer.xid == BARRIER);
            match self.slots[by].received.last() {
                Some(Received::Answer(answer)) => Some(answer.error),
                _ => None,
            }
        };
        let what = format!("{} is gone", path.escape_ascii());
        wait_until(&what, error, |error| {
            error.is_none_or(|error| error == NO_NODE)
        });
    }

    /// Sends a barrier request on every connection. Anything in flight arrives before its reply.
    pub(super) fn send_barrier(&mut self) {
        let sync = Jute::default().int(BARRIER).int(op::SYNC).text(b"/");
        for slot in 0..SLOTS {
            self.write(slot, &sync.framed());
        }
    }

    pub(super) fn receive_barrier(&mut self) {
        for slot in 0..SLOTS {
            if self.is_open(slot) {
                self.read_until(slot, op::SYNC, |answer| answer.xid == BARRIER);
            }
        }
    }

    /// The replies and events of each connection since the last call. Replies to barriers are left
    /// out.
    pub(super) fn take_received(&mut self) -> [Vec<Received>; SLOTS] {
        core::array::from_fn(|slot| {
            let mut received = core::mem::take(&mut self.slots[slot].received);
            received.retain(
                |received| !matches!(received, Received::Answer(answer) if answer.xid == BARRIER),
            );
            received
        })
    }

    fn hello(&self, hello: &Hello) -> Jute {
        const NOBODY: Session = Session {
            id: 0,
            password: [0; 16],
        };
        let mut session = hello
            .of
            .map_or(NOBODY, |slot| self.slots[slot].session.unwrap_or(NOBODY));
        if hello.wrong_password {
            session.password[3] ^= 0x55;
        }
        let zxid = if hello.ahead { i64::MAX >> 1 } else { 0 };
        let jute = Jute::default()
            .int(0)
            .long(zxid)
            .int(hello.timeout_ms)
            .long(session.id)
            .buffer(Some(&session.password));
        if hello.long { jute.bool(false) } else { jute }
    }

    fn fill(&mut self, slot: usize, frame: Jute, body: &[Piece]) -> Jute {
        body.iter().fold(frame, |mut frame, piece| match *piece {
            Piece::Bytes(ref bytes) => {
                frame.0.extend(bytes);
                frame
            }
            Piece::Zxid { back } => {
                let at = back.min(self.zxids.len() - 1);
                frame.long(self.zxids[at])
            }
            Piece::Proof { user, password } => {
                let talk = &mut self.slots[slot].talk;
                let (token, proof) = digest::answer(user, password, &talk.nonce);
                talk.proof = proof;
                frame.text(token.as_bytes())
            }
            Piece::Members(ref text) => {
                let mut text = text.clone();
                for (at, [peers, clients]) in self.members.iter().enumerate() {
                    text = text.replace(&format!("@{}", at + 1), peers);
                    text = text.replace(&format!("%{}", at + 1), clients);
                }
                frame.text(text.as_bytes())
            }
            Piece::Version => frame.long(self.version),
        })
    }

    fn write(&mut self, slot: usize, bytes: &[u8]) {
        if let Some(wire) = &mut self.slots[slot].wire {
            wire.send(bytes);
        }
    }

    fn greeted(&mut self, slot: usize, hello: &Hello) {
        let own = &mut self.slots[slot];
        let frame = own.wire.as_mut().and_then(Wire::frame);
        let Some(frame) = frame else {
            own.wire = None;
            return own.received.push(Received::Closed);
        };
        own.received
            .push(Received::Answer(Answer::read(op::HELLO, &frame)));
        let id = frame.get(8..16).and_then(|id| id.try_into().ok());
        let id = i64::from_be_bytes(id.expect("a session id"));
        let password = frame.get(20..36).and_then(|bytes| bytes.try_into().ok());
        let password = password.expect("a password of 16 bytes");
        if id == 0 {
            // Keep the session if only the password was wrong, because the client may try again.
            own.session = own.session.filter(|_| hello.wrong_password);
            let more = own.wire.as_mut().and_then(Wire::frame);
            assert!(more.is_none(), "more data arrived after the session ended");
            own.wire = None;
            own.received.push(Received::Closed);
        } else {
            own.session = Some(Session { id, password });
        }
    }

    /// Reads from a connection up to a reply that is not an event and satisfies `pleases`.
    fn read_until(&mut self, slot: usize, op: i32, pleases: impl Fn(&Answer) -> bool) {
        let own = &mut self.slots[slot];
        let Some(wire) = &mut own.wire else {
            return;
        };
        loop {
            let Some(frame) = wire.frame() else {
                own.wire = None;
                return own.received.push(Received::Closed);
            };
            let is_event = frame.starts_with(&EVENT.to_be_bytes());
            let answer = Answer::read(op, &frame);
            if !is_event && answer.op == op::SASL {
                own.talk.hear(&frame);
            }
            let enough = !is_event && pleases(&answer);
            self.version = answer.version().unwrap_or(self.version);
            if !is_event && answer.xid != BARRIER && 0 < answer.applied() {
                self.zxids.push_front(answer.applied());
                self.zxids.truncate(REMEMBERED);
            }
            let last_words = enough && answer.ends_connection();
            own.received.push(Received::Answer(answer));
            // After a reply that ends the connection, keep reading until the close arrives.
            if enough && !last_words {
                return;
            }
        }
    }
}

impl Talk {
    /// Keeps the nonce of a challenge, and verifies the server's proof.
    fn hear(&mut self, frame: &[u8]) {
        let text = String::from_utf8_lossy(frame);
        if let Some((_, behind)) = text.split_once("nonce=\"") {
            self.nonce = behind.split('"').next().unwrap_or_default().to_owned();
        }
        if let Some((_, proof)) = text.split_once("rspauth=") {
            assert_eq!(proof, self.proof, "the server does not know the password");
        }
    }
}
