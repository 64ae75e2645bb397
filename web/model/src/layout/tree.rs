//! The layout of the ZooKeeper stage: the tree hangs from a small raft, and the clients wait beyond
//! it. A wide frame has the tree spread out above a row of clients, a tall one an outline beside a
//! column.

use otterkeeper_sim::service::tree::{Tree, Znode};

use super::Aspect;
use super::space::Space;
use crate::layout::geometry::{Curve, Point, at};

/// How many levels are drawn.
const DEPTH: usize = 4;
/// The digits that the server appends to the name of a sequential znode.
const DIGITS: usize = 10;

/// A znode on the stage, or a placeholder that counts the znodes that do not fit.
#[derive(Clone, PartialEq, Debug)]
pub struct Box {
    /// Empty for a placeholder.
    pub path: String,
    pub name: String,
    pub middle: Point,
    /// The middle of its parent, which may be the raft.
    pub parent: Point,
}

#[derive(Clone, PartialEq, Debug)]
pub struct TreeLayout {
    pub is_tall: bool,
    pub size: Point,
    pub raft: Point,
    /// The middle and the size of the shallows around the tree.
    pub shallows: (Point, Point),
    pub box_size: Point,
    pub boxes: Vec<Box>,
    pub card_size: Point,
    pub cards: Vec<Point>,
}

impl TreeLayout {
    /// The `deleted` znodes keep their places, unless that leaves a living one without room.
    /// A directory in `places` always has room for that many children, and for no more.
    pub fn new(
        tree: Option<&Tree>,
        deleted: &[Znode<'_>],
        places: &[(&str, usize)],
        cards: usize,
        aspect: Aspect,
    ) -> Self {
        let is_tall = aspect == Aspect::Tall;
        let mut walk = Walk {
            is_tall,
            deleted,
            places,
            boxes: Vec::new(),
            leaves: 0,
            rows: 0,
            lowest: 110.0,
        };
        if let Some(tree) = tree {
            walk.children(tree, "/", 0);
        }
        if !deleted.is_empty() && walk.boxes.iter().any(|one| one.path.is_empty()) {
            return Self::new(tree, &[], places, cards, aspect);
        }
        let (mut boxes, leaves) = (walk.boxes, walk.leaves as f64);
        let lowest = walk.lowest;
        let count = cards as f64;
        let (size, card_size, shift) = if is_tall {
            let height = (lowest + 80.0).max(count * 92.0 + 20.0).max(380.0);
            (at(390.0, height), at(164.0, 66.0), -164.0)
        } else {
            let width = (leaves * 152.0 + 80.0).max(count * 252.0 + 20.0);
            let least = aspect.pick([1_280.0, 640.0, 0.0, 0.0]);
            // A figure embedded in a page has no height to spare.
            let least_height = aspect.pick([460.0, 0.0, 0.0, 0.0]);
            let size = at(width.max(least), (lowest + 250.0).max(least_height));
            (size, at(228.0, 86.0), -76.0 * (leaves - 1.0))
        };
        let top = -size.y / 2.0 + 50.0;
        let raft = at(if is_tall { -100.0 } else { 0.0 }, top);
        for one in &mut boxes {
            one.middle = one.middle.plus(shift, top);
            one.parent = if one.parent == Point::default() {
                raft
            } else {
                one.parent.plus(shift, top)
            };
        }
        let apart = (size.x / count.max(1.0)).min(320.0);
        let card = |place: usize| {
            if is_tall {
                at(106.0, top + place as f64 * 92.0)
            } else {
                at(
                    (place as f64 - (count - 1.0) / 2.0) * apart,
                    size.y / 2.0 - 68.0,
                )
            }
        };
        let width = if is_tall {
            186.0
        } else {
            (leaves * 152.0 + 40.0).max(aspect.pick([660.0, 600.0, 0.0, 0.0]))
        };
        Self {
            is_tall,
            size,
            raft,
            shallows: (raft.plus(0.0, lowest / 2.0), at(width, lowest + 92.0)),
            box_size: if is_tall {
                at(124.0, 42.0)
            } else {
                at(136.0, 50.0)
            },
            boxes,
            card_size,
            cards: (0..cards).map(card).collect(),
        }
    }

    /// The cubic curve from a znode to a card. For a watch, it starts at the corner with the bell
    /// icon.
    pub fn thread(&self, path: &str, card: Point, is_watch: bool) -> Curve {
        let (half, aside) = (
            at(self.box_size.x / 2.0, self.box_size.y / 2.0),
            f64::from(is_watch) * 18.0,
        );
        let (edge, to, pull) = if self.is_tall {
            (
                at(half.x, 0.0),
                card.plus(-self.card_size.x / 2.0, aside),
                at(22.0, 0.0),
            )
        } else {
            (
                at(0.0, half.y),
                card.plus(aside, -self.card_size.y / 2.0),
                at(0.0, 56.0),
            )
        };
        let edge = if is_watch {
            half.plus(-4.0, -4.0)
        } else {
            edge
        };
        let from = self.znode(path).plus(edge.x, edge.y);
        [
            from,
            from.plus(pull.x, pull.y),
            to.plus(-pull.x, -pull.y),
            to,
        ]
    }

    /// The room between the raft, the znodes with their bells, and the cards with their padlocks.
    pub fn space(&self) -> Space {
        let mut space = Space::new(self.size);
        space.reserve(
            self.raft,
            at(if self.is_tall { 190.0 } else { 880.0 }, 96.0),
        );
        for one in &self.boxes {
            space.reserve(one.middle, self.box_size.plus(20.0, 20.0));
        }
        let size = self.card_size;
        for card in &self.cards {
            space.reserve(card.plus(0.0, 8.0), size.plus(0.0, 28.0));
            if self.is_tall {
                space.reserve(card.plus(-size.x / 2.0 - 8.0, -16.0), at(42.0, 46.0));
            } else {
                space.reserve(
                    card.plus(size.x / 2.0 - 16.0, -size.y / 2.0 - 28.0),
                    at(64.0, 80.0),
                );
            }
        }
        space
    }

    /// The middle of a znode, or of its closest ancestor on the stage.
    pub fn znode(&self, path: &str) -> Point {
        let is_above = |one: &&Box| {
            let rest = path
                .strip_prefix(&one.path)
                .filter(|_| !one.path.is_empty());
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let found = self.boxes.iter().filter(is_above);
        let closest = found.max_by_key(|one| one.path.len());
        closest.map_or(self.raft, |one| one.middle)
    }
}

/// Leaves out the system's znodes, and the receipt that a queue keeps next to each claim.
pub(crate) fn is_drawn(path: &str) -> bool {
    let is_receipt = path
        .split_once("/taken/")
        .is_some_and(|(_, name)| name.contains('#'));
    path != "/zookeeper" && !is_receipt
}

/// Places znodes relative to the raft and to the first leaf.
struct Walk<'a> {
    is_tall: bool,
    deleted: &'a [Znode<'a>],
    places: &'a [(&'a str, usize)],
    boxes: Vec<Box>,
    leaves: usize,
    rows: usize,
    lowest: f64,
}

impl Walk<'_> {
    /// Places what is below a znode, and returns the indexes of its children's boxes.
    fn children(&mut self, tree: &Tree, path: &str, depth: usize) -> Vec<usize> {
        // Sorting all of a large directory several times a second would take too long.
        const SORTED: usize = 200;
        let children = tree.children(path).filter(|child| is_drawn(child.path()));
        let mut children = Vec::from_iter(children.take(SORTED).map(|child| order(&child)));
        let unsorted = match (children.len(), tree.get(path)) {
            (SORTED, Some(znode)) => {
                let all = usize::try_from(znode.stat().num_children).unwrap_or_default();
                all.saturating_sub(SORTED + usize::from(depth == 0))
            }
            _ => 0,
        };
        let is_child = |znode: &&Znode<'_>| split(znode.path()).0 == path.trim_end_matches('/');
        children.extend(self.deleted.iter().filter(is_child).map(order));
        children.sort_unstable();
        let room = self
            .places
            .iter()
            .find(|place| place.0 == path)
            .map(|place| place.1);
        // Each additional row would shrink the whole picture on a phone.
        let room = room.map(|room| if self.is_tall { room.min(3) } else { room });
        let mut placed = Vec::new();
        for place in 0..room.unwrap_or(children.len()) {
            let Some(&(.., child)) = children.get(place) else {
                self.next_spot(depth);
                self.leaves += 1;
                continue;
            };
            let used = if self.is_tall { self.rows } else { self.leaves };
            let left = children.len() - place + unsorted;
            let is_last = room.map_or(place >= 4 || used >= 7, |room| place + 1 == room);
            let is_count = depth == DEPTH || left > 1 && is_last;
            let (path, name) = if is_count {
                (String::new(), format!("+{left}"))
            } else {
                (child.to_owned(), short(split(child).1, depth))
            };
            placed.push(self.place(tree, path, name, depth));
            if is_count && room.is_none() {
                break;
            }
        }
        placed
    }

    /// Takes the next row of the outline, or gives the place of the next leaf at this depth.
    fn next_spot(&mut self, depth: usize) -> Point {
        let spot = if self.is_tall {
            at(58.0 + depth as f64 * 16.0, 72.0 + self.rows as f64 * 47.0)
        } else {
            at(self.leaves as f64 * 152.0, 88.0 + depth as f64 * 76.0)
        };
        self.rows += 1;
        self.lowest = self.lowest.max(spot.y);
        spot
    }

    fn place(&mut self, tree: &Tree, path: String, name: String, depth: usize) -> usize {
        let index = self.boxes.len();
        let before = self.leaves;
        let mut middle = self.next_spot(depth);
        self.boxes.push(Box {
            path: path.clone(),
            name,
            middle,
            parent: Point::default(),
        });
        let below = if path.is_empty() {
            Vec::new()
        } else {
            self.children(tree, &path, depth + 1)
        };
        self.leaves = self.leaves.max(before + 1);
        if !self.is_tall {
            middle.x += (self.leaves - before - 1) as f64 * 76.0;
        }
        self.boxes[index].middle = middle;
        for child in below {
            self.boxes[child].parent = middle;
        }
        index
    }
}

/// The sort key of a znode: its sequence number, then its creation order if it is ephemeral, then
/// its name.
fn order<'a>(znode: &Znode<'a>) -> (Option<u64>, u64, &'a str) {
    let (path, stat) = (znode.path(), znode.stat());
    let arrival = u64::from(stat.ephemeral_owner.0 != 0) * stat.czxid.0;
    (
        sequence(split(path).1).map(|number| number.1),
        arrival,
        path,
    )
}

/// The parent of a path, which is empty for the root, and its name.
fn split(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or_default()
}

/// What comes before the number of a sequential znode, and that number.
fn sequence(name: &str) -> Option<(&str, u64)> {
    let (prefix, digits) = name.split_at_checked(name.len().checked_sub(DIGITS)?)?;
    let is_number = digits.bytes().all(|digit| digit.is_ascii_digit());
    Some((prefix, digits.parse().ok().filter(|_| is_number)?))
}

/// A name without the random prefix and the zeros that recipes give their znodes.
pub fn short(name: &str, depth: usize) -> String {
    let slash = if depth == 0 { "/" } else { "" };
    let Some((prefix, number)) = sequence(name) else {
        let is_random = 16 <= name.len() && name.bytes().all(|digit| digit.is_ascii_hexdigit());
        return if is_random {
            format!("{slash}{}\u{2026}", &name[..4])
        } else {
            format!("{slash}{name}")
        };
    };
    let mut words = prefix.split(|letter: char| !letter.is_alphanumeric());
    let word = words.rfind(|word| word.len() < 16 && word.starts_with(char::is_alphabetic));
    format!("{slash}{}-{number}", word.unwrap_or("n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::{Client, Model, Travel};
    use otterkeeper_sim::base::time::Span;

    #[test]
    fn names_lose_their_random_prefix_and_their_zeros() {
        let lock = "fcb819a48a22685390ea487b91722c81__lock__0000000001";
        assert_eq!(short(lock, 1), "lock-1");
        assert_eq!(short("app-0000000120", 0), "/app-120");
        assert_eq!(short("entry-100-0000000002", 2), "entry-2");
        assert_eq!(short(&lock[..32], 1), "fcb8\u{2026}");
        assert_eq!(short("0000000007", 2), "n-7");
        assert_eq!(short("x\u{c218}\u{b2ec}\u{c218}\u{b2ec}", 1).len(), 13);
    }

    #[test]
    fn znodes_do_not_overlap_and_those_without_room_are_counted() {
        let mut model = Model::new(3, 1, Lang::En);
        model.update(Travel::To(Span::from_ms(1_000)));
        let deep = ["/a", "/a/b", "/a/b/c", "/a/b/c/d", "/a/b/c/d/e", "/q"];
        let lines = deep.map(|path| format!("create {path} x")).into_iter();
        for line in lines.chain((0..12).map(|_| "create -s /q/job- x".to_owned())) {
            model.update(Client::Command(line));
        }
        model.update(Travel::To(Span::from_ms(3_000)));
        for (aspect, jobs) in [(Aspect::Wide, 4), (Aspect::Tall, 1)] {
            let layout = TreeLayout::new(model.newest_tree(), &[], &[], 3, aspect);
            let names: Vec<&str> = layout.boxes.iter().map(|one| &*one.name).collect();
            assert_eq!(names[..7], ["/a", "b", "c", "d", "+1", "/q", "job-0"]);
            assert_eq!(names[6 + jobs..], [format!("+{}", 12 - jobs)]);
            for (place, one) in layout.boxes.iter().enumerate() {
                for other in &layout.boxes[..place] {
                    let (x, y) = (one.middle.x - other.middle.x, one.middle.y - other.middle.y);
                    assert!(layout.box_size.x < x.abs() || layout.box_size.y < y.abs());
                }
            }
            assert_eq!(layout.znode("/a/b/c/d/e"), layout.boxes[3].middle);
            assert_eq!(layout.znode("/ab"), layout.raft);
        }
    }
}
