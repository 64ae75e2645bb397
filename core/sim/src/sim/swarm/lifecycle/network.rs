//! Handshakes, and connections that both ends have admitted. A cluster's own network carries the
//! messages of such a connection, and loses them when it ends.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;

use otterkeeper_node::lifecycle::{Greeting, Input, NoReply, Uid};

use super::{SERVERS, World};
use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::node::NodeInput;
use crate::sim::{Property, SimAction};

/// The timeout of a handshake with an unreachable server.
const TIMEOUT: Span = Span::from_ms(2_000);

#[derive(Default)]
pub(super) struct Network {
    /// These servers reach only each other.
    pub(super) cut_off: BTreeSet<NodeId>,
    /// Two servers that do not reach each other.
    pub(super) cut: Option<[NodeId; 2]>,
    /// The one-way delay of distant servers.
    pub(super) delays: BTreeMap<NodeId, Span>,
    links: BTreeMap<[NodeId; 2], Link>,
    packets: BTreeMap<(Time, u64), Packet>,
    count: u64,
}

struct Link {
    /// Whether a partition has hit it. The ends notice once that is over.
    is_broken: bool,
    /// The configuration of each end at the handshake. A server checks admission again only when it
    /// changes.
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
}

pub(super) fn ends(one: NodeId, other: NodeId) -> [NodeId; 2] {
    [one.min(other), one.max(other)]
}

impl Network {
    fn connects(&self, one: NodeId, other: NodeId) -> bool {
        self.cut_off.contains(&one) == self.cut_off.contains(&other)
            && self.cut != Some(ends(one, other))
    }

    pub(super) fn is_linked(&self, one: NodeId, other: NodeId) -> bool {
        let link = self.links.get(&ends(one, other));
        link.is_some_and(|link| !link.is_broken)
    }

    fn delay(&self, one: NodeId, other: NodeId) -> Span {
        let longer = self.delays.get(&one).max(self.delays.get(&other));
        longer.copied().unwrap_or(Span::from_ms(1))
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

    pub(super) fn deliver(&mut self) {
        while let Some(first) = self.network.packets.first_entry()
            && first.key().0 <= self.now
        {
            match first.remove() {
                Packet::Greeting { number, greeting } => self.answer(number, *greeting),
                Packet::Notice { to, run, input } => {
                    if self
                        .server(to)
                        .run
                        .as_ref()
                        .is_some_and(|current| current.id == run)
                    {
                        self.tell(to, *input);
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
            .map(|process| process.id)
            .unwrap_or_default();
        let (mut reply, mut delay) = (None, TIMEOUT);
        if self.network.connects(from, to) {
            self.tell(to, Input::Greeted(greeting));
            reply = self.greeting(to, from, "");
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
            let member = self
                .view(id)
                .and_then(|view| view.configuration().member(peer));
            if peer == id || !self.network.connects(id, peer) {
                continue;
            }
            if let Some(link) = self.network.links.get(&ends(id, peer)) {
                let theirs = self.view(peer).map(|view| view.replica());
                if link.is_broken
                    || member
                        .zip(theirs)
                        .is_some_and(|(member, theirs)| member.replica != theirs)
                        && !link
                            .admitted_at
                            .contains(&(id, self.configuration_index(id)))
                        && self.rng.chance(100)
                {
                    self.unlink(id, peer);
                }
            } else if (member.is_some() || run.known.contains(&peer))
                && !run.lifecycle.holds_back_from(peer, self.view(id))
            {
                // The higher ID dials. The lower one does so only now and then.
                if self.rng.chance(if id > peer { 300 } else { 20 }) {
                    self.shake_hands(id, peer);
                }
            }
        }
    }

    /// Now and then tells a member's peers what each replica has acknowledged.
    pub(super) fn ping(&mut self, id: NodeId) -> Option<()> {
        self.rng.chance(300).then_some(())?;
        let news = self.with_lifecycle(id, |lifecycle, node| {
            Some(lifecycle.share_acknowledged(node?))
        })??;
        for peer in SERVERS {
            if self.network.is_linked(id, peer) {
                self.with_lifecycle(peer, |lifecycle, node| {
                    node.map(|node| lifecycle.learn_acknowledged(&news, node))
                });
            }
        }
        Some(())
    }

    fn configuration_index(&self, id: NodeId) -> Option<Index> {
        Some(self.view(id)?.configuration_index())
    }

    fn shake_hands(&mut self, caller: NodeId, callee: NodeId) -> Option<()> {
        let now = self.now;
        let mut admit = |peer, id| {
            let greeting = self.greeting(peer, id, "")?;
            let verdict = self.with_lifecycle(id, |lifecycle, node| {
                lifecycle.admit(now, &greeting, None, node)
            });
            self.carry_out(id);
            verdict?.ok()?;
            let promise = greeting.promise;
            Some((id, Input::Linked { peer, promise }))
        };
        let notices = [admit(caller, callee)?, admit(callee, caller)?];
        self.server(caller).run.as_ref()?;
        let link = Link {
            is_broken: false,
            admitted_at: [caller, callee].map(|id| (id, self.configuration_index(id))),
        };
        self.network.links.insert(ends(caller, callee), link);
        for (id, notice) in notices {
            self.network.links.get(&ends(caller, callee))?;
            self.tell(id, notice);
        }
        self.open_links(caller);
        Some(())
    }

    /// Lets a node's messages pass on its server's connections.
    pub(super) fn open_links(&mut self, id: NodeId) {
        for peer in SERVERS {
            let [ours, theirs] = [id, peer].map(|end| self.server(end).run.as_ref()?.cluster);
            if !self.network.is_linked(id, peer) || ours.is_none() || theirs.is_none() {
                continue;
            }
            if ours != theirs {
                let text = format!("servers {id} and {peer} of two clusters are connected");
                return self.breach(Property::OneHistory, text);
            }
            let min = self.network.delay(id, peer);
            let max = min + Span::from_ms(4);
            let Some(sim) = self.sim_of(id) else { return };
            for (from, to) in [(id, peer), (peer, id)] {
                let link = Some((from, to));
                sim.carry_out(&SimAction::Delay { link, min, max });
                sim.carry_out(&SimAction::Heal { from, to });
            }
        }
    }

    /// Breaks the connections that cross a partition.
    pub(super) fn break_links(&mut self) {
        let network = &self.network;
        let is_hit = |[one, other]: &&[NodeId; 2]| {
            network.is_linked(*one, *other) && !network.connects(*one, *other)
        };
        let hit = BTreeSet::from_iter(network.links.keys().filter(is_hit).copied());
        for (ends, link) in &mut self.network.links {
            link.is_broken |= hit.contains(ends);
        }
        for [one, other] in hit {
            self.lose_messages(one, other);
        }
    }

    fn lose_messages(&mut self, one: NodeId, other: NodeId) {
        for sim in self.clusters.values_mut() {
            for (from, to) in [(one, other), (other, one)] {
                sim.carry_out(&SimAction::Cut { from, to });
            }
        }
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
        self.lose_messages(one, other);
        let now = self.now;
        for (id, peer) in [(one, other), (other, one)] {
            if let Some(sim) = self.sim_of(id) {
                sim.notify(id, NodeInput::PeerLost { peer });
            }
            // The lifecycle's outputs are carried out in its next tick.
            self.with_lifecycle(id, |lifecycle, node| {
                lifecycle.handle(now, Input::Unlinked(peer), node)
            });
        }
    }
}
