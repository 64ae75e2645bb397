//! Lines that bend around the otters which they do not connect.

use otterkeeper_sim::base::id::NodeId;

use super::geometry::{Curve, Point, along, at, between, overlap, section, straight};
use super::{Layout, REACH};

/// The clearance between a line and an obstacle, expressed as a pen size.
const PEN: Point = at(10.0, 10.0);
/// How many points of a line are checked.
const SAMPLES: u32 = 48;
/// How far a line's control points may move aside. Earlier values are preferred.
const BENDS: [f64; 6] = [0.0, 25.0, 50.0, 80.0, 120.0, 170.0];
/// The shortest line that still reads as an arrow.
const SHORTEST: f64 = 36.0;

/// The middle and the size of a rectangle.
type Area = (Point, Point);

impl Layout {
    /// The line from a client to its node. Clients without a card are numerous, so their faint
    /// lines stay straight.
    pub fn thread(&self, seat: Point, has_card: bool, node: NodeId) -> Curve {
        if !has_card {
            return straight(seat, self.node(node).towards(seat, REACH));
        }
        let edge = if self.aspect.is_phone() {
            at(0.0, 19.0)
        } else {
            at(96.0, 0.0)
        };
        // Cards are on the shore, and face the middle of the stage.
        let from = seat.plus(-edge.x * seat.x.signum(), -edge.y * seat.y.signum());
        let (to, obstacles) = (self.node(node), self.obstacles(&[node]));
        let way = self.clearest(bends(from, to), &obstacles);
        let [from, first, last, _] = way.unwrap_or_else(|| straight(from, to));
        [from, first, last, to.towards(last, REACH)]
    }

    /// An arrow that spans the gap between two otters. If that is too narrow, it goes around.
    pub fn arrow(&self, from: NodeId, to: NodeId) -> Curve {
        let [a, b] = [from, to].map(|id| self.node(id));
        let [mut tail, tip] = [from, to].map(|id| self.silhouette(id));
        // A voter has neither crown nor tally.
        tail[0] = (a.plus(0.0, -50.0), at(56.0, 44.0));
        let gap = |way: Curve| {
            let start = parts().rfind(|part| touches(along(way, *part), &tail))?;
            let end = parts().find(|part| touches(along(way, *part), &tip))?;
            let is_long = along(way, start).distance(along(way, end)) >= SHORTEST;
            (start < end && is_long).then(|| section(way, start, end))
        };
        self.clearest(bends(a, b).filter_map(gap), &self.obstacles(&[from, to]))
            .unwrap_or_else(|| straight(a, b))
    }

    /// The islands' captions, and all otters except these.
    fn obstacles(&self, ends: &[NodeId]) -> Vec<Area> {
        let others = self.nodes.iter().filter(|(id, _)| !ends.contains(id));
        let islands = self.islands.iter().filter(|_| self.is_split());
        let captions = islands.map(|island| self.caption(island, 1.0));
        others
            .flat_map(|(id, _)| self.silhouette(*id))
            .chain(captions)
            .collect()
    }

    /// The first line that stays on the stage and clear of the obstacles, or else the one that
    /// comes closest to that.
    fn clearest(&self, ways: impl Iterator<Item = Curve>, obstacles: &[Area]) -> Option<Curve> {
        let stage = [(Point::default(), self.size)];
        let is_blocked = |spot: &Point| !touches(*spot, &stage) || touches(*spot, obstacles);
        let mut best = (usize::MAX, None);
        for way in ways {
            let hits = parts()
                .map(|part| along(way, part))
                .filter(is_blocked)
                .count();
            if hits < best.0 {
                best = (hits, Some(way));
            }
            if hits == 0 {
                break;
            }
        }
        best.1
    }
}

/// Lines between two points, the straightest first.
fn bends(from: Point, to: Point) -> impl Iterator<Item = Curve> {
    let step = from.towards(to, 1.0);
    let aside = at(from.y - step.y, step.x - from.x);
    let bends = BENDS.into_iter().flat_map(|bend| [bend, -bend]);
    bends.map(move |bend| {
        let control = |part| between(from, to, part).plus(aside.x * bend, aside.y * bend);
        [from, control(1.0 / 3.0), control(2.0 / 3.0), to]
    })
}

/// The sample points of a line, as fractions of its length.
fn parts() -> impl DoubleEndedIterator<Item = f64> {
    (1..SAMPLES).map(|step| f64::from(step) / f64::from(SAMPLES))
}

fn touches(spot: Point, areas: &[Area]) -> bool {
    areas.iter().any(|area| overlap((spot, PEN), *area))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::{Aspect, Moved};

    #[test]
    fn a_clients_line_passes_no_other_otter() {
        let groupings: [&[&[u64]]; 4] = [
            &[&[1, 2, 3]],
            &[&[1, 2, 3, 4, 5]],
            &[&[1, 2], &[3]],
            &[&[1, 2, 5], &[3, 4]],
        ];
        for groups in groupings {
            let ids = |group: &&[u64]| Vec::from_iter(group.iter().copied().map(NodeId));
            let groups = Vec::from_iter(groups.iter().map(ids));
            let layout = Layout::new(&groups, Aspect::Wide, &Moved::default());
            for (node, place) in groups
                .concat()
                .into_iter()
                .flat_map(|id| [(id, 0), (id, 1)])
            {
                let card = layout.card(layout.shore(node), place).unwrap();
                let way = layout.thread(card, true, node);
                for spot in (0..=200).map(|step| along(way, f64::from(step) / 200.0)) {
                    for (_, otter) in layout.nodes.iter().filter(|(id, _)| *id != node) {
                        // The body, the face and the crown, as the stage draws them.
                        let circles = [(0.0, 48.0), (-53.0, 27.0), (-78.0, 16.0)];
                        let covers = |(y, radius)| spot.distance(otter.plus(0.0, y)) < radius;
                        assert!(!circles.into_iter().any(covers), "{node} of {groups:?}");
                    }
                }
            }
        }
    }

    #[test]
    fn on_a_phone_an_arrow_to_the_otter_above_is_not_hidden_by_a_head() {
        let ids = Vec::from_iter((1..=4).map(NodeId));
        let layout = Layout::new(&[ids], Aspect::Short, &Moved::default());
        let (way, voter) = (layout.arrow(NodeId(3), NodeId(1)), layout.node(NodeId(3)));
        assert_eq!(voter.x, layout.node(NodeId(1)).x);
        let mut spots = (0..=50).map(|step| along(way, f64::from(step) / 50.0));
        assert!(spots.all(|spot| spot.distance(voter.plus(0.0, -53.0)) > 27.0));
    }
}
