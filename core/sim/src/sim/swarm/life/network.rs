//! Greetings, and connections that both ends have admitted. Messages die with their connection.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use otterkeeper_node::flow::is_bulk;
use otterkeeper_node::lifecycle::{Greeting, Input, NoReply, Uid};

use super::{SERVERS, World};
use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::node::{Node, NodeInput};
use crate::wire::message::PeerMessage;

/// When a greeting to a server that is cut off is given up.
const TIMEOUT: Span = Span::from_ms(2_000);
/// How long each byte takes on a narrow link: 10 KB/s.
const PER_BYTE: Span = Span(100);

#[derive(Default)]
pub(super) struct Network {
    /// These servers reach only each other.
    pub(super) cut_off: BTreeSet<NodeId>,
    /// The one-way delay of distant servers.
    pub(super) delays: BTreeMap<NodeId, Span>,
    /// The servers behind a narrow link, and until when it is busy.
    pub(super) narrow: BTreeMap<NodeId, Time>,
    links: BTreeMap<[NodeId; 2], Link>,
    packets: BTreeMap<(Time, u64), Packet>,
    count: u64,
}

struct Link {
    number: u64,
    /// Whether a message was lost. The ends notice once the partition is over.
    is_broken: bool,
    /// The configuration of each end at the handshake. A server looks again only when it changes.
    admitted_at: [(NodeId, Option<Index>); 2],
}

enum Packet {
    Greeting {
        number: u64,
        greeting: Box<Greeting>,
    },
    /// For the lifecycle of one process.
    Notice {
        to: NodeId,
        run: Uid,
        input: Box<Input>,
    },
    Message {
        link: u64,
        from: NodeId,
        to: NodeId,
        message: PeerMessage,
    },
}

fn ends(one: NodeId, other: NodeId) -> [NodeId; 2] {
    [one.min(other), one.max(other)]
}

impl Network {
    fn connects(&self, one: NodeId, other: NodeId) -> bool {
        self.cut_off.contains(&one) == self.cut_off.contains(&other)
    }

    fn delay(&self, one: NodeId, other: NodeId) -> Span {
        self.delays
            .get(&one)
            .max(self.delays.get(&other))
            .copied()
            .unwrap_or(Span(1))
    }

    fn post(&mut self, arrives: Time, packet: Packet) {
        self.count += 1;
        self.packets.insert((arrives, self.count), packet);
    }
}

impl World {
    pub(super) fn greet(&mut self, number: u64, greeting: Greeting) {
        let delay = self.network.delay(greeting.from, greeting.to) + self.span(0, 40);
        let greeting = Box::new(greeting);
        self.network
            .post(self.now + delay, Packet::Greeting { number, greeting });
    }

    pub(super) fn send(&mut self, from: NodeId, to: NodeId, message: PeerMessage) {
        let network = &mut self.network;
        let connects = network.connects(from, to);
        let Some(link) = network.links.get_mut(&ends(from, to)) else {
            return;
        };
        link.is_broken |= !connects;
        if link.is_broken {
            return;
        }
        let (link, mut leaves) = (link.number, self.now);
        if let (Some(busy), PeerMessage::Raft(raft)) = (network.narrow.get_mut(&to), &message)
            && is_bulk(&message)
        {
            leaves = leaves.max(*busy) + PER_BYTE.times(raft.encoded_bytes());
            *busy = leaves;
        }
        network.post(
            leaves + network.delay(from, to),
            Packet::Message {
                link,
                from,
                to,
                message,
            },
        );
    }

    pub(super) fn deliver(&mut self) {
        while let Some(first) = self.network.packets.first_entry()
            && first.key().0 <= self.now
        {
            match first.remove() {
                Packet::Greeting { number, greeting } => self.answer(number, *greeting),
                Packet::Notice { to, run, input } => {
                    if self.server(to).run.as_ref().is_some_and(|it| it.id == run) {
                        self.tell(to, *input);
                    }
                }
                Packet::Message {
                    link,
                    from,
                    to,
                    message,
                } => {
                    let is_open = self
                        .network
                        .links
                        .get(&ends(from, to))
                        .is_some_and(|it| it.number == link);
                    if is_open && let Some(run) = &mut self.server_mut(to).run {
                        run.inbox.push(NodeInput::Peer { from, message });
                    }
                }
            }
        }
    }

    fn answer(&mut self, number: u64, greeting: Greeting) {
        let (from, to) = (greeting.from, greeting.to);
        let run = greeting
            .process
            .as_ref()
            .map(|it| it.id)
            .unwrap_or_default();
        let (mut reply, mut delay) = (None, TIMEOUT);
        if self.network.connects(from, to) {
            self.tell(to, Input::Greeted(greeting));
            reply = self.server(to).run.as_ref().map(|it| it.greeting(from, ""));
            delay = self.network.delay(from, to) + self.span(0, 40);
        }
        let reply = reply.ok_or_else(|| NoReply::Silent("no reply".into()));
        let input = Box::new(Input::Reply { number, reply });
        self.network.post(
            self.now + delay,
            Packet::Notice {
                to: from,
                run,
                input,
            },
        );
    }

    /// Tries to connect a server to the peers that it knows.
    pub(super) fn dial(&mut self, id: NodeId) {
        for peer in SERVERS {
            let Some(run) = &self.server(id).run else {
                return;
            };
            let member = run.view().and_then(|it| it.configuration().member(peer));
            if peer == id || !self.network.connects(id, peer) {
                continue;
            }
            if let Some(link) = self.network.links.get(&ends(id, peer)) {
                let theirs = self.server(peer).view().map(|it| it.replica());
                if link.is_broken
                    || member
                        .zip(theirs)
                        .is_some_and(|(it, theirs)| it.replica != theirs)
                        && !link
                            .admitted_at
                            .contains(&(id, self.configuration_index(id)))
                        && self.rng.chance(100)
                {
                    self.unlink(id, peer);
                }
            } else if (member.is_some() || run.known.contains(&peer))
                && !run.life.holds_back_from(peer, run.view())
            {
                // The higher ID dials. The lower one does so only now and then.
                if self.rng.chance(if id > peer { 300 } else { 20 }) {
                    self.shake_hands(id, peer);
                }
            }
        }
    }

    fn configuration_index(&self, id: NodeId) -> Option<Index> {
        Some(self.server(id).view()?.configuration_index())
    }

    fn shake_hands(&mut self, caller: NodeId, callee: NodeId) -> Option<()> {
        let (now, mut notices) = (self.now, Vec::new());
        for (peer, id) in [(caller, callee), (callee, caller)] {
            let greeting = self.server(peer).run.as_ref()?.greeting(id, "");
            let run = self.server_mut(id).run.as_mut()?;
            let verdict = run
                .life
                .admit(now, &greeting, run.node.as_ref().map(Node::view));
            self.carry_out(id);
            verdict.ok()?;
            notices.push((
                id,
                Input::Linked {
                    peer,
                    promise: greeting.promise,
                },
            ));
        }
        self.server(caller).run.as_ref()?;
        self.network.count += 1;
        let link = Link {
            number: self.network.count,
            is_broken: false,
            admitted_at: [caller, callee].map(|id| (id, self.configuration_index(id))),
        };
        self.network.links.insert(ends(caller, callee), link);
        for (id, notice) in notices {
            self.network.links.get(&ends(caller, callee))?;
            self.tell(id, notice);
        }
        Some(())
    }

    pub(super) fn disconnect(&mut self, id: NodeId) {
        for peer in SERVERS {
            self.unlink(id, peer);
        }
    }

    fn unlink(&mut self, one: NodeId, other: NodeId) {
        if self.network.links.remove(&ends(one, other)).is_none() {
            return;
        }
        let now = self.now;
        for (id, peer) in [(one, other), (other, one)] {
            if let Some(run) = &mut self.server_mut(id).run {
                run.inbox.push(NodeInput::PeerLost { peer });
                // Its next tick carries out what follows from this.
                run.life.handle(
                    now,
                    Input::Unlinked(peer),
                    run.node.as_ref().map(Node::view),
                );
            }
        }
    }
}
