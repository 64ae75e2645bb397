//! The layout of the Raft stage: otters on their islands, and clients on the shore. The origin is
//! the middle of the stage, and a unit is a pixel at the sizes that the page is designed for.

pub mod geometry;
mod route;
pub mod space;
pub mod text;
pub mod tree;

use core::f64::consts::TAU;

use otterkeeper_sim::base::id::NodeId;

use self::geometry::{Point, at, between, overlap};

/// The room that an otter needs, with its crown and its tag.
const CELL: Point = at(126.0, 142.0);
/// The distance between rows of otters, at which a crown stays clear of the name above it.
const ROW: f64 = 156.0;
/// How far an island reaches above and below the middle of an otter.
const ABOVE: f64 = 90.0;
const BELOW: f64 = 76.0;
/// The distance between the middle of an otter and the ends of its links.
const REACH: f64 = 48.0;
/// The distance of each direction of a link from the line between its nodes.
const ASIDE: f64 = 4.5;
/// How many clients without a card have room on each shore.
const SEATS: usize = 12;

/// The shape of the frame that a stage has to fill.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Aspect {
    /// Islands side by side, and the clients' cards to their left and right.
    #[default]
    Wide,
    /// The same without room for cards.
    Compact,
    /// Islands one above the other, and the clients' cards above and below.
    Tall,
    /// A phone with little height: islands side by side, and the clients' cards below.
    Short,
}

impl Aspect {
    /// The aspect of a frame of this size in pixels.
    pub fn of(width: f64, height: f64) -> Self {
        match width {
            960.0.. => Self::Wide,
            _ if width < height.max(520.0) => Self::Tall,
            _ => Self::Compact,
        }
    }

    pub(crate) const fn is_phone(self) -> bool {
        matches!(self, Self::Tall | Self::Short)
    }

    /// Picks the value for this aspect from those for a wide, a compact, a tall and a short frame.
    pub const fn pick<T: Copy>(self, values: [T; 4]) -> T {
        values[self as usize]
    }
}

/// How far each node was moved from its default position, as fractions of the stage's size.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct Moved([(f64, f64); 9]);

impl Moved {
    pub fn of(&self, id: u64) -> (f64, f64) {
        let place = usize::try_from(id.saturating_sub(1)).ok();
        place
            .and_then(|place| self.0.get(place))
            .copied()
            .unwrap_or_default()
    }

    pub fn set(&mut self, id: NodeId, to: (f64, f64)) {
        let place = usize::try_from(id.0.saturating_sub(1)).ok();
        if let Some(moved) = place.and_then(|place| self.0.get_mut(place)) {
            *moved = to;
        }
    }
}

/// A raft, or a piece of it.
#[derive(Clone, PartialEq, Debug)]
pub struct Island {
    pub nodes: Vec<NodeId>,
    pub middle: Point,
    pub size: Point,
}

/// Deep water between islands.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Channel {
    pub middle: Point,
    /// Whether it runs from top to bottom.
    pub is_upright: bool,
    pub length: f64,
    pub width: f64,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Layout {
    pub aspect: Aspect,
    pub size: Point,
    pub islands: Vec<Island>,
    pub channels: Vec<Channel>,
    pub nodes: Vec<(NodeId, Point)>,
}

impl Layout {
    /// Gives each group of nodes an island. Islands follow each other like words in centred lines
    /// of text.
    pub fn new(groups: &[Vec<NodeId>], aspect: Aspect, moved: &Moved) -> Self {
        let is_split = 1 < groups.len();
        let label = f64::from(is_split) * aspect.pick([46.0, 26.0, 24.0, 22.0]);
        let gap = aspect.pick([130.0, 70.0, 40.0, 12.0]);
        let longest = aspect.pick([1_500.0, 1_000.0, 390.0, 680.0]);
        let mut rows: Vec<Vec<(Island, Vec<Point>)>> = Vec::new();
        let extent = |row: &[(Island, Vec<Point>)]| {
            let sizes = row.iter().map(|(island, _)| island.size);
            sizes.fold(at(-gap, 0.0), |all, one| {
                at(all.x + gap + one.x, all.y.max(one.y + label))
            })
        };
        for group in groups {
            let island = island(group, aspect, is_split);
            match rows.last_mut() {
                Some(row) if extent(row).x + gap + island.0.size.x <= longest => row.push(island),
                _ => rows.push(vec![island]),
            }
        }
        let extents: Vec<Point> = rows.iter().map(|row| extent(row)).collect();
        let all = extents.iter().fold(at(0.0, -gap), |all, row| {
            at(all.x.max(row.x), all.y + gap + row.y)
        });
        let shore = aspect.pick([at(500.0, 8.0), at(80.0, 8.0), at(0.0, 88.0), at(0.0, 40.0)]);
        let least = at(
            aspect.pick([1_280.0, 600.0, 390.0, 390.0]),
            aspect.pick([416.0, 370.0, 480.0, 0.0]),
        );
        let mut layout = Self {
            aspect,
            size: at(least.x.max(all.x + shore.x), least.y.max(all.y + shore.y)),
            islands: Vec::new(),
            channels: Vec::new(),
            nodes: Vec::new(),
        };
        let mut top = -all.y / 2.0 - f64::from(aspect == Aspect::Short) * shore.y / 2.0;
        for (place, (row, extent)) in rows.into_iter().zip(extents).enumerate() {
            let channel = |middle, is_upright, length| Channel {
                middle,
                is_upright,
                length,
                width: gap,
            };
            if 0 < place {
                let across = channel(at(0.0, top - gap / 2.0), false, layout.size.x);
                layout.channels.push(across);
            }
            let (mut left, y) = (-extent.x / 2.0, top + (extent.y + label) / 2.0);
            for (place, (mut island, spots)) in row.into_iter().enumerate() {
                if 0 < place {
                    let upright = channel(at(left - gap / 2.0, y), true, extent.y);
                    layout.channels.push(upright);
                }
                island.middle = at(left + island.size.x / 2.0, y);
                left += island.size.x + gap;
                layout.settle(island, &spots, moved);
            }
            top += extent.y + gap;
        }
        layout.nodes.sort_unstable_by_key(|(id, _)| *id);
        layout
    }

    fn settle(&mut self, island: Island, spots: &[Point], moved: &Moved) {
        let (x, y) = (self.size.x / 2.0 - REACH, self.size.y / 2.0 - REACH);
        for (id, spot) in island.nodes.iter().zip(spots) {
            let (right, down) = moved.of(id.0);
            let spot = spot.plus(island.middle.x, island.middle.y);
            let spot = spot.plus(right * self.size.x, down * self.size.y);
            self.nodes
                .push((*id, at(spot.x.clamp(-x, x), spot.y.clamp(-y, y))));
        }
        self.islands.push(island);
    }

    pub fn is_split(&self) -> bool {
        1 < self.islands.len()
    }

    pub fn node(&self, id: NodeId) -> Point {
        let found = self.nodes.iter().find(|(one, _)| *one == id);
        found.map(|(_, spot)| *spot).unwrap_or_default()
    }

    /// Whether two nodes are on different islands.
    pub fn are_apart(&self, a: NodeId, b: NodeId) -> bool {
        let has_one = |island: &Island| island.nodes.contains(&a) != island.nodes.contains(&b);
        self.islands.iter().any(has_one)
    }

    /// The two ends of one direction of a link. Between islands it ends in the deep water.
    pub fn link(&self, from: NodeId, to: NodeId) -> (Point, Point) {
        let (a, b) = (self.node(from), self.node(to));
        let step = a.towards(b, ASIDE);
        let (x, y) = (a.y - step.y, step.x - a.x);
        let crossing = |channel: &Channel| {
            if channel.is_upright {
                (channel.middle.x - a.x) / (b.x - a.x)
            } else {
                (channel.middle.y - a.y) / (b.y - a.y)
            }
        };
        let end = if self.are_apart(from, to) {
            let parts = self.channels.iter().map(crossing);
            let first = parts.filter(|part| 0.0 < *part).fold(1.0, f64::min);
            between(a, b, if first < 1.0 { first } else { 0.5 })
        } else {
            b.towards(a, REACH)
        };
        (a.towards(b, REACH).plus(x, y), end.plus(x, y))
    }

    /// Whether a link on a phone would pass behind a third otter, as one that leaves its island
    /// can.
    pub fn is_obstructed(&self, from: NodeId, to: NodeId) -> bool {
        let (a, b) = self.link(from, to);
        let mut others = self
            .nodes
            .iter()
            .filter(|node| node.0 != from && node.0 != to);
        self.aspect.is_phone() && others.any(|other| passes_behind(a, b, other.1, 0.0))
    }

    /// The rectangles that an otter fills, each as its middle and size: the head with its crown or
    /// tally, the name tag, and three for the round body.
    pub(crate) fn silhouette(&self, id: NodeId) -> [(Point, Point); 5] {
        let spot = self.node(id);
        let tag = self.aspect.pick([124.0, 124.0, 34.0, 34.0]);
        [
            (spot.plus(0.0, -58.0), at(66.0, 66.0)),
            (spot.plus(0.0, 54.0), at(tag, 24.0)),
            (spot, at(100.0, 50.0)),
            (spot, at(86.0, 80.0)),
            (spot, at(54.0, 100.0)),
        ]
    }

    /// The centre of a dead otter's restart button, relative to the otter's centre. On a phone, the
    /// only free space is its belly.
    pub const fn restart_button(&self) -> Point {
        if self.aspect.is_phone() {
            at(0.0, -2.0)
        } else {
            at(66.0, -62.0)
        }
    }

    /// The middle and the size of the caption above an island, whose text has grown by a factor.
    pub(crate) fn caption(&self, island: &Island, growth: f64) -> (Point, Point) {
        let height = self.aspect.pick([50.0, 28.0, 28.0, 24.0]) * growth;
        let middle = island.middle.plus(0.0, -(island.size.y + height) / 2.0);
        (middle, at(260.0 * growth, height))
    }

    /// The shore that is closer to a node: 0 is the left or upper one.
    pub fn shore(&self, id: NodeId) -> usize {
        let island = self.islands.iter().find(|one| one.nodes.contains(&id));
        let spot = match island {
            Some(island) if self.is_split() => island.middle,
            _ => self.node(id),
        };
        usize::from(1.0 < self.aspect.pick([spot.x, spot.x, spot.y, spot.x]))
    }

    /// The middle of a client's card, if the shore has room for that many.
    pub fn card(&self, shore: usize, place: usize) -> Option<Point> {
        let side = shore as f64 * 2.0 - 1.0;
        let (x, y) = (self.size.x / 2.0, self.size.y / 2.0);
        match self.aspect {
            _ if 2 <= place => None,
            Aspect::Wide => Some(at(side * (x - 120.0), place as f64 * 150.0 - 60.0)),
            Aspect::Compact => None,
            Aspect::Tall => Some(at(96.0 - place as f64 * 192.0, side * (y - 21.0))),
            Aspect::Short => (place == 0).then(|| at(side * 96.0, y - 20.0)),
        }
    }

    /// The position of a client without a card, if the shore has room for that many.
    pub fn seat(&self, shore: usize, place: usize) -> Option<Point> {
        if self.aspect == Aspect::Short {
            return (place == 0).then(|| self.beyond_seats(shore).plus(0.0, 22.0));
        }
        // The first ones sit in the middle.
        let row = place.div_ceil(2) as f64 * ((place % 2) as f64 * 2.0 - 1.0);
        let has_room = place < SEATS && self.aspect != Aspect::Tall;
        has_room.then(|| at(self.beyond_seats(shore).x, row * 28.0))
    }

    /// The position of the label that counts the clients that do not fit on a shore.
    pub fn beyond_seats(&self, shore: usize) -> Point {
        let side = shore as f64 * 2.0 - 1.0;
        let (x, y) = (self.size.x / 2.0, self.size.y / 2.0);
        match self.aspect {
            Aspect::Wide => at(side * (x - 238.0), -164.0),
            Aspect::Compact => at(side * (x - 20.0), -164.0),
            Aspect::Tall => at(x - 20.0, side * (y - 54.0)),
            Aspect::Short => at(side * (x - 16.0), 14.0 - y),
        }
    }
}

/// An island for these nodes, and their places around its middle.
fn island(nodes: &[NodeId], aspect: Aspect, is_split: bool) -> (Island, Vec<Point>) {
    let count = nodes.len();
    let spots = match (count, is_split) {
        (5.., _) if aspect.is_phone() => circle(count, at(136.0, 126.0), true),
        (3.., false) if aspect == Aspect::Short => rows(count, 2, CELL.x * 3.0),
        (..=2, true) if aspect == Aspect::Tall => rows(count, 1, CELL.x * count as f64),
        (_, true) if aspect.is_phone() => rows(count, 2, ROW * count.div_ceil(2) as f64),
        (..=1, _) => vec![Point::default()],
        (2, true) => vec![at(0.0, 0.0), at(112.0, CELL.y)],
        (2, false) => vec![
            at(0.0, 0.0),
            at(aspect.pick([380.0, 300.0, 220.0, 220.0]), 0.0),
        ],
        // The top one leans away from the shore, so that a client's line reaches all three.
        (3, true) => vec![at(150.0, 0.0), at(174.0, ROW), at(0.0, ROW)],
        (_, true) => circle(
            count,
            at(if aspect == Aspect::Wide { 150.0 } else { 130.0 }, 100.0),
            false,
        ),
        _ => {
            let x = aspect.pick([250.0, 190.0, 128.0, 128.0]);
            circle(
                count,
                at(x, aspect.pick([104.0, 104.0, 138.0, 118.0])),
                aspect.is_phone(),
            )
        }
    };
    let corner = |pick: fn(f64, f64) -> f64| {
        let spots = spots.iter().copied();
        spots.reduce(|a, b| at(pick(a.x, b.x), pick(a.y, b.y)))
    };
    let [first, last] = [f64::min, f64::max].map(|pick| corner(pick).unwrap_or_default());
    let rim = aspect.pick([if is_split { 56.0 } else { 100.0 }, 40.0, 6.0, 0.0]);
    let least = aspect.pick([230.0, 150.0, 132.0, 126.0]);
    let island = Island {
        nodes: nodes.to_vec(),
        middle: Point::default(),
        size: at(
            (last.x - first.x + CELL.x + rim).max(least).ceil(),
            last.y - first.y + ABOVE + BELOW,
        ),
    };
    let middle = between(first, last, 0.5).plus(0.0, (BELOW - ABOVE) / 2.0);
    let spots = spots.iter().map(|spot| spot.plus(-middle.x, -middle.y));
    (island, spots.collect())
}

/// Positions in `rows` rows of this width. The upper rows get fewer nodes.
fn rows(count: usize, rows: usize, width: f64) -> Vec<Point> {
    let row = |row: usize| {
        let length = (count + row) / rows;
        let x = move |place: usize| (place as f64 + 0.5) * width / length as f64;
        (0..length).map(move |place| at(x(place), row as f64 * ROW))
    };
    (0..rows).flat_map(row).collect()
}

/// Places at equal distances along an ellipse, clockwise from the top. The ellipse grows until no
/// two otters touch and, on a phone, until no link passes behind a third.
fn circle(count: usize, mut radii: Point, is_phone: bool) -> Vec<Point> {
    let steps = count * 12;
    loop {
        let on_rim = |step: f64| {
            let (sin, cos) = (TAU * step / steps as f64).sin_cos();
            at(radii.x * sin, -radii.y * cos)
        };
        let length = |step: usize| on_rim(step as f64).distance(on_rim(step as f64 + 1.0));
        let apart = (0..steps).map(length).sum::<f64>() / count as f64;
        let (mut spots, mut way) = (Vec::new(), 0.0);
        for step in 0..steps {
            let part = (apart * spots.len() as f64 - way) / length(step);
            if part < 1.0 && spots.len() < count {
                spots.push(on_rim(step as f64 + part));
            }
            way += length(step);
        }
        let is_free = |place: usize| {
            !spots[..place]
                .iter()
                .any(|other| touch(*other, spots[place]))
        };
        // On an ellipse, the link between an otter's neighbours comes closest to it.
        let is_passed = |place: usize| {
            let [a, otter, b] = [0, 1, 2].map(|step| spots[(place + step) % spots.len()]);
            is_phone && passes_behind(a, b, otter, ASIDE)
        };
        if (0..spots.len()).all(|place| is_free(place) && !is_passed(place)) {
            return spots;
        }
        radii = at(
            radii.x * 1.02,
            radii.y * if is_phone { 1.027 } else { 1.04 },
        );
    }
}

/// Whether the line from `a` to `b` comes within `margin` of an otter's body or head.
fn passes_behind(a: Point, b: Point, otter: Point, margin: f64) -> bool {
    let is_near = |middle: Point, radius: f64| middle.distance_to_line(a, b) < radius + margin;
    is_near(otter, 48.0) || is_near(otter.plus(0.0, -53.0), 21.0)
}

fn touch(a: Point, b: Point) -> bool {
    overlap((a, CELL), (b, CELL.plus(-2.0, -2.0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All ways to partition this many nodes into groups of at most `largest`.
    fn groupings(nodes: u64, largest: u64) -> Vec<Vec<Vec<NodeId>>> {
        if nodes == 0 {
            return vec![Vec::new()];
        }
        let with_first = |size: u64| {
            let first: Vec<NodeId> = (nodes - size + 1..=nodes).map(NodeId).collect();
            let rest = groupings(nodes - size, size).into_iter();
            rest.map(move |rest| [vec![first.clone()], rest].concat())
        };
        (1..=nodes.min(largest)).flat_map(with_first).collect()
    }

    #[test]
    fn in_any_grouping_otters_stand_apart_and_on_their_island() {
        let all: Vec<_> = (1..=9).flat_map(|nodes| groupings(nodes, 9)).collect();
        assert_eq!(all.len(), 96);
        for aspect in [Aspect::Wide, Aspect::Compact, Aspect::Tall, Aspect::Short] {
            for groups in &all {
                let layout = Layout::new(groups, aspect, &Moved::default());
                let case = format!("{aspect:?} {groups:?}");
                assert_eq!(layout.nodes.len(), groups.concat().len(), "{case}");
                for (id, spot) in &layout.nodes {
                    let others = layout.nodes.iter().filter(|(other, _)| other != id);
                    assert!(
                        !others.clone().any(|(_, other)| touch(*spot, *other)),
                        "{case}"
                    );
                    let lies_in = |middle: Point, size: Point| {
                        (spot.x - middle.x).abs() + CELL.x / 2.0 <= size.x / 2.0
                            && (spot.y - middle.y).abs() + CELL.y / 2.0 <= size.y / 2.0
                    };
                    assert!(lies_in(Point::default(), layout.size), "{case}");
                    for island in &layout.islands {
                        let is_on = lies_in(island.middle, island.size);
                        assert_eq!(is_on, island.nodes.contains(id), "{case}");
                    }
                }
            }
        }
    }

    #[test]
    fn on_a_phone_no_link_passes_behind_a_third_otter() {
        for groups in (3..=9).flat_map(|nodes| groupings(nodes, 9)) {
            for aspect in [Aspect::Tall, Aspect::Short] {
                let layout = Layout::new(&groups, aspect, &Moved::default());
                let ids = groups.concat();
                let pairs = ids.iter().flat_map(|a| ids.iter().map(|b| (*a, *b)));
                let is_left_out = |a, b| layout.are_apart(a, b) && layout.is_obstructed(a, b);
                for (from, to) in pairs.filter(|(a, b)| a != b && !is_left_out(*a, *b)) {
                    let (a, b) = layout.link(from, to);
                    let covers = |otter: Point| {
                        let mut way = (0..=50).map(|step| between(a, b, f64::from(step) / 50.0));
                        let head = otter.plus(0.0, -53.0);
                        way.any(|point| point.distance(otter) < 48.0 || point.distance(head) < 21.0)
                    };
                    let mut others = layout
                        .nodes
                        .iter()
                        .filter(|node| node.0 != from && node.0 != to);
                    assert!(
                        !others.any(|other| covers(other.1)),
                        "{from}-{to} {layout:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn a_link_between_islands_ends_in_the_water() {
        let groups = [[2, 3, 4].map(NodeId).to_vec(), [1, 5].map(NodeId).to_vec()];
        let layout = Layout::new(&groups, Aspect::Wide, &Moved::default());
        assert_eq!(layout.size, at(1_280.0, 416.0), "at its full size");
        let (_, end) = layout.link(NodeId(1), NodeId(3));
        assert!((end.x - layout.channels[0].middle.x).abs() <= ASIDE);
        assert_eq!([3, 1].map(|id| layout.shore(NodeId(id))), [0, 1]);
    }
}
