//! The messages on the stage: what each looks like, and where it is. When time stops, they step
//! aside so that they cover no label. While it runs, they drop their own label near an otter.

use litemap::LiteMap;
use otterkeeper_sim::request::{Change, Request};
use otterkeeper_sim::sim::{End, FlightId, Packet, PacketBody};

use crate::command;
use crate::layout::geometry::{Curve, Point, along, at, straight};
use crate::layout::space::{Space, near, pill};
use crate::message::shape;
use crate::state::claims::{label, speech};
use crate::state::{Model, is_heartbeat};
use crate::view_state::Selection;

/// Beyond this many messages none has a label, and beyond the second limit those of one link and
/// kind are drawn as one.
const LABELLED: usize = 32;
const DRAWN: usize = 80;
/// The room that a message without a label needs.
const SMALL: Point = at(14.0, 14.0);

/// Returns a message's route on the stage, or `None` if the stage does not show it.
pub type Ways<'a> = Box<dyn Fn(&Packet) -> Option<Curve> + 'a>;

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
        // When time stops during an election, the vote lines and tallies already show its state.
        let is_tallied = !self.playback.playing
            && !self.ui.more
            && (!self.votes_cast().is_empty() || self.winner().is_some());
        let is_hidden = |flight: &Packet| {
            let is_selected = self.focus.selection == Some(Selection::Message(flight.id));
            self.ui.heartbeats_hidden && is_heartbeat(&flight.body)
                || is_tallied && !is_selected && speech::is_about_votes(flight)
        };
        let shown = cluster.packets().filter(|packet| !is_hidden(packet));
        let mut flights: Vec<_> = shown
            .filter_map(|packet| Some((packet, way(packet)?)))
            .collect();
        if flights.is_empty() {
            return Vec::new();
        }
        // Labels get their room first.
        flights.sort_by_key(|(flight, _)| is_heartbeat(&flight.body));
        let bundle = |packet: &Packet| (packet.from, packet.to, shape::of(&packet.body).class);
        let mut bundles: LiteMap<_, usize> = LiteMap::new();
        let is_crowded = flights.len() > DRAWN;
        for (flight, _) in flights.iter().filter(|_| is_crowded) {
            *bundles.entry(bundle(flight)).or_default() += 1;
        }
        let has_labels = flights.len() <= LABELLED && !(self.playback.playing && self.is_fast());
        let (growth, mut space) = self.room_for_messages();
        let steps_aside = self.shows_tree() || !self.playback.playing;
        let mut parcels = Vec::new();
        for (flight, way) in flights {
            let count = bundles.remove(&bundle(flight));
            if is_crowded && count.is_none() {
                continue;
            }
            let span = flight.arrives.since(flight.sent).0.max(1);
            let part = (cluster.now().since(flight.sent).0 as f64 / span as f64).min(1.0);
            let here = along(way, part);
            let mut place = |size| {
                if steps_aside {
                    space.claim(near(way, part), size)
                } else {
                    space.is_free(here, size).then_some(here)
                }
            };
            let (id, shape) = (flight.id, shape::of(&flight.body));
            let label = has_labels.then(|| label::of(self, flight)).flatten();
            let labelled = label.and_then(|(text, term)| {
                let size = pill(&text, growth);
                let spot = place(size.plus(2.0, 2.0))?;
                let hue = term
                    .map(|term| shape::term_class(term.0))
                    .unwrap_or_default();
                let class = format!("{} says {hue}", shape.class);
                let outline = shape::rounded(size);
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
                    spot: place(SMALL).unwrap_or(here),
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
                let (_, seat, has_card) = seated.iter().find(|(guest, ..)| guest.id == client)?;
                Some(layout.thread(*seat, *has_card, node))
            };
            match (flight.from, flight.to) {
                (End::Node(from), End::Node(to)) => {
                    let (from, to) = layout.link(from, to);
                    Some(straight(from, to))
                }
                (End::Client(client), End::Node(node)) => thread(client, node),
                (End::Node(node), End::Client(client)) => {
                    thread(client, node).map(|[a, b, c, d]| [d, c, b, a])
                }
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
            let card = layout.cards[guests.iter().position(|guest| guest.id == id)?];
            let is_watch = matches!(flight.body, PacketBody::Watch { .. });
            let [znode, .., card] = layout.thread(&self.znode_of(flight)?, card, is_watch);
            Some(if flight.from == End::Client(id) {
                straight(card, znode)
            } else {
                straight(znode, card)
            })
        })
    }

    /// The znode that a message between a client and its node is about.
    fn znode_of(&self, flight: &Packet) -> Option<String> {
        if let PacketBody::Watch { event, .. } = &flight.body {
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

    /// By what factor text has grown, and the room that is free for labels.
    fn room_for_messages(&self) -> (f64, Space) {
        if self.shows_tree() {
            let layout = self.tree_layout().0;
            return (self.stage.text_growth(layout.size), layout.space());
        }
        let mut space = self.space_on_raft();
        self.place_speech(&mut space);
        (self.stage.text_growth(self.layout().size), space)
    }

    pub(super) fn space_on_raft(&self) -> Space {
        let layout = self.layout();
        let growth = self.stage.text_growth(layout.size);
        let mut space = Space::new(layout.size);
        for (id, spot) in &layout.nodes {
            for (middle, size) in layout.silhouette(*id) {
                space.reserve(middle, size);
            }
            // The role is wider than the body, and a winner's tally than the head.
            let role = at(104.0 * growth.min(1.3), 20.0 * growth);
            if !self.stage.is_small(&layout) || self.role_key(*id) != "role-follower" {
                space.reserve(spot.plus(0.0, 26.0), role);
            }
            if self.leader() == Some(*id) {
                space.reserve(spot.plus(0.0, -66.0), at(134.0, 12.0));
            }
            if self.cluster().member(*id).is_none() {
                let button = layout.restart_button();
                space.reserve(spot.plus(button.x, button.y), at(76.0 * growth, 30.0));
            }
            if self.panels.value_on_stage > 0 {
                space.reserve(spot.plus(0.0, 77.0), at(150.0, 20.0 * growth));
            }
        }
        for island in layout.islands.iter().filter(|_| layout.is_split()) {
            let (middle, size) = layout.caption(island, growth);
            space.reserve(middle, size);
        }
        for (_, spot, has_card) in self.seating(&layout).seated {
            let card = at(192.0, layout.aspect.pick([156.0, 0.0, 40.0, 40.0]));
            space.reserve(spot, if has_card { card } else { at(26.0, 26.0) });
        }
        space
    }
}
