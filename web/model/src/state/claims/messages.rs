//! The messages on the stage: what each looks like, and where it is. When time stops, they step
//! aside so that they cover no label. While it runs, they drop their own label near a face.

use litemap::LiteMap;
use otterkeeper_sim::request::{Change, Request};
use otterkeeper_sim::sim::{End, FlightId, Packet, PacketBody};

use crate::command;
use crate::layout::geometry::{Point, at, between, overlap};
use crate::layout::space::{Space, near, pill};
use crate::layout::{BUBBLE, Layout};
use crate::message::shape;
use crate::state::claims::label;
use crate::state::{Model, is_heartbeat};

/// Beyond this many messages none has a label, and beyond the second limit those of one link and
/// kind are drawn as one.
const LABELLED: usize = 32;
const DRAWN: usize = 80;
/// The room that a message without a label needs.
const SMALL: Point = at(14.0, 14.0);
/// An otter's head with its crown or its tally: the middle, seen from the otter's, and the size.
const HEAD: (Point, Point) = (at(0.0, -58.0), at(60.0, 66.0));

/// Gives the two ends of a message's way on the stage, unless the stage does not show it.
pub type Ways<'a> = Box<dyn Fn(&Packet) -> Option<(Point, Point)> + 'a>;

pub struct Parcel {
    pub id: FlightId,
    pub spot: Point,
    /// The CSS classes beside `msg`.
    pub class: String,
    pub outline: String,
    pub text: String,
}

impl Model {
    pub fn parcels(&self) -> Vec<Parcel> {
        let (cluster, way) = (self.cluster(), self.ways());
        let is_hidden = |it: &Packet| self.ui.heartbeats_hidden && is_heartbeat(&it.cargo);
        let shown = cluster.packets().filter(|it| !is_hidden(it));
        let mut flights: Vec<_> = shown.filter_map(|it| Some((it, way(it)?))).collect();
        if flights.is_empty() {
            return Vec::new();
        }
        // Labels get their room first.
        flights.sort_by_key(|(flight, _)| is_heartbeat(&flight.cargo));
        let bundle = |it: &Packet| (it.from, it.to, shape::of(&it.cargo).class);
        let mut bundles: LiteMap<_, usize> = LiteMap::new();
        let is_crowded = flights.len() > DRAWN;
        for (flight, _) in flights.iter().filter(|_| is_crowded) {
            *bundles.entry(bundle(flight)).or_default() += 1;
        }
        let has_labels = flights.len() <= LABELLED && !(self.playback.playing && self.is_fast());
        let (growth, mut space) = self.room_for_messages();
        let layout = (!self.shows_tree()).then(|| self.layout());
        let covers_a_head = |spot, size| {
            let mut otters = layout.iter().flat_map(|it| &it.nodes);
            otters.any(|(_, it)| overlap((spot, size), (it.plus(HEAD.0.x, HEAD.0.y), HEAD.1)))
        };
        let mut parcels = Vec::new();
        for (flight, (from, to)) in flights {
            let count = bundles.remove(&bundle(flight));
            if is_crowded && count.is_none() {
                continue;
            }
            let span = flight.arrives.since(flight.sent).0.max(1);
            let part = (cluster.now().since(flight.sent).0 as f64 / span as f64).min(1.0);
            let mut place = |size| match &mut space {
                Some(space) => space.claim(near(from, to, part), size),
                None => Some(between(from, to, part)),
            };
            let (id, shape) = (flight.id, shape::of(&flight.cargo));
            let label = has_labels.then(|| label::of(self, flight)).flatten();
            let labelled = label.and_then(|(text, term)| {
                let size = pill(&text, growth);
                let spot = place(size.plus(8.0, 8.0)).filter(|it| !covers_a_head(*it, size))?;
                let hue = term
                    .map(|term| shape::term_class(term.0))
                    .unwrap_or_default();
                let class = format!("{} says {hue}", shape.class);
                let outline = shape::pointing(size, at(to.x - from.x, to.y - from.y));
                Some(Parcel {
                    id,
                    spot,
                    class,
                    outline,
                    text,
                })
            });
            parcels.push(labelled.unwrap_or_else(|| {
                let count = count.filter(|count| *count > 1);
                Parcel {
                    id,
                    spot: place(SMALL).unwrap_or_else(|| between(from, to, part)),
                    class: format!(
                        "{} {}",
                        shape.class,
                        if count.is_none() { "small" } else { "" }
                    ),
                    outline: shape.path.to_owned(),
                    text: count.map(|count| count.to_string()).unwrap_or_default(),
                }
            }));
        }
        parcels
    }

    pub fn ways(&self) -> Ways<'_> {
        if self.shows_tree() {
            return self.ways_to_znodes();
        }
        let layout = self.layout();
        let seated = self.seating(&layout).seated;
        Box::new(move |flight| {
            let thread = |client, node| {
                let (_, seat, has_card) = seated.iter().find(|(it, ..)| it.id == client)?;
                let edge = f64::from(*has_card) * layout.aspect.pick([100.0, 0.0, 20.0, 20.0]);
                let node = layout.node(node);
                Some((seat.towards(node, edge), node.towards(*seat, 50.0)))
            };
            match (flight.from, flight.to) {
                (End::Node(from), End::Node(to)) => Some(layout.link(from, to)),
                (End::Client(client), End::Node(node)) => thread(client, node),
                (End::Node(node), End::Client(client)) => thread(client, node).map(|(a, b)| (b, a)),
                (End::Client(_), End::Client(_)) => None,
            }
        })
    }

    fn ways_to_znodes(&self) -> Ways<'_> {
        let (layout, guests) = self.tree_layout();
        Box::new(move |flight| {
            let ((End::Client(id), _) | (_, End::Client(id))) = (flight.from, flight.to) else {
                return None;
            };
            let card = layout.cards[guests.iter().position(|it| it.id == id)?];
            let is_watch = matches!(flight.cargo, PacketBody::Watch { .. });
            let [znode, .., card] = layout.thread(&self.znode_of(flight)?, card, is_watch);
            Some(if flight.from == End::Client(id) {
                (card, znode)
            } else {
                (znode, card)
            })
        })
    }

    /// The znode that a message between a client and its node is about.
    fn znode_of(&self, flight: &Packet) -> Option<String> {
        if let PacketBody::Watch { event, .. } = &flight.cargo {
            return Some(event.path.clone());
        }
        let op = match label::request_of(self, flight)? {
            Request::Multi(ops) => ops.last()?,
            Request::Once(once) => match &once.change {
                Change::One(op) => op,
                Change::All(ops) => ops.last()?,
            },
            request => return command::path_of(request),
        };
        Some(op.path().to_owned())
    }

    /// By what factor text has grown, and the free room: around the tree always, and on the raft
    /// if time stands still.
    fn room_for_messages(&self) -> (f64, Option<Space>) {
        let is_still = !self.playback.playing;
        if self.shows_tree() {
            let layout = self.tree_layout().0;
            return (self.stage.text_growth(layout.size), Some(layout.space()));
        }
        let layout = self.layout();
        let growth = self.stage.text_growth(layout.size);
        (
            growth,
            is_still.then(|| self.space_on_raft(&layout, growth)),
        )
    }

    fn space_on_raft(&self, layout: &Layout, growth: f64) -> Space {
        let mut space = Space::new(layout.size);
        for (id, spot) in &layout.nodes {
            // The head with its crown or its ballots, the value and the role, and the name tag.
            space.reserve(spot.plus(HEAD.0.x, HEAD.0.y), HEAD.1);
            space.reserve(spot.plus(0.0, -2.0), at(76.0, 40.0));
            space.reserve(
                spot.plus(0.0, 26.0),
                at(104.0 * growth.min(1.3), 20.0 * growth),
            );
            space.reserve(spot.plus(0.0, 54.0), at(124.0, 24.0 * growth));
            if self.cluster().member(*id).is_none() {
                space.reserve(spot.plus(66.0, -62.0), at(76.0 * growth, 30.0));
            }
            if self.panels.value_on_stage > 0 {
                space.reserve(spot.plus(0.0, 77.0), at(150.0, 20.0 * growth));
            }
        }
        for island in layout.islands.iter().filter(|_| layout.is_split()) {
            let height = layout.aspect.pick([50.0, 28.0, 28.0, 24.0]) * growth;
            let above = island.middle.plus(0.0, -(island.size.y + height) / 2.0);
            space.reserve(above, at(260.0 * growth, height));
        }
        for (_, spot, has_card) in self.seating(layout).seated {
            let card = at(192.0, layout.aspect.pick([156.0, 0.0, 40.0, 40.0]));
            space.reserve(spot, if has_card { card } else { at(26.0, 26.0) });
        }
        if let Some(spot) = self.old_leader().and_then(|id| layout.bubble(id)) {
            space.reserve(spot, BUBBLE);
        }
        space
    }
}
