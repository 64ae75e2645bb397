//! Which layout the Raft stage gets, and how much it has to shrink.

use core::cell::RefCell;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;

use crate::layout::geometry::Point;
use crate::layout::{Aspect, Layout, Moved};
use crate::state::Model;

/// Beyond this factor, text that keeps its size would bury the picture.
const MOST_GROWTH: f64 = 2.0;
/// The size of the smallest text in the units of the stage.
pub const SMALL_TEXT: f64 = 13.0;

/// The space available for the picture, in pixels.
#[derive(Clone, Copy, PartialEq)]
pub struct Room {
    pub size: Point,
    pub is_narrow: bool,
    /// No text may be smaller than this.
    pub least_text: f64,
}

/// A layout and its inputs. Every frame needs it, and it rarely changes.
struct Placed {
    inputs: (Vec<Vec<NodeId>>, Aspect, Option<Room>, Moved),
    layout: Rc<Layout>,
}

/// Which stage is shown, and the room that it has.
#[derive(Default)]
pub struct StageState {
    /// Whether the sandbox shows the ZooKeeper stage, and not the raft.
    pub is_tree: bool,
    pub aspect: Aspect,
    pub room: Option<Room>,
    /// How far nodes were moved from their default positions, as fractions of the stage's size.
    pub moved: Moved,
    /// Whether a stroke on the stage cuts links.
    pub scissors: bool,
    placed: RefCell<Option<Placed>>,
}

impl StageState {
    /// The layout for the frame's aspect, unless the short one shrinks less.
    fn fit(&self, islands: &[Vec<NodeId>]) -> Layout {
        let [usual, short] =
            [self.aspect, Aspect::Short].map(|aspect| Layout::new(islands, aspect, &self.moved));
        let is_narrow = self.room.is_some_and(|room| room.is_narrow);
        if is_narrow && self.shrinkage(short.size) + 0.03 < self.shrinkage(usual.size) {
            short
        } else {
            usual
        }
    }

    /// Whether a layout shrinks so much that its labels, which keep their size, have to be shorter.
    pub fn is_small(&self, layout: &Layout) -> bool {
        self.text_growth(layout.size) > layout.aspect.pick([1.2, 1.2, 1.12, 1.12])
    }

    /// The factor by which small text falls below the minimum size once a picture of this size is
    /// scaled to fit.
    fn shrinkage(&self, size: Point) -> f64 {
        let factor = |room: Room| {
            (size.x / room.size.x).max(size.y / room.size.y) * room.least_text / SMALL_TEXT
        };
        self.room.map_or(1.0, factor).max(1.0)
    }

    /// By what factor small text grows in a picture of this size, to stay legible.
    pub fn text_growth(&self, size: Point) -> f64 {
        self.shrinkage(size).min(MOST_GROWTH)
    }
}

impl Model {
    /// Whether the stage draws a node's disk while that is busy: with all panels open, when a
    /// lesson mentions it, and once it has been stalled or slowed.
    pub fn shows_disk(&self, id: NodeId) -> bool {
        let usual = self.sim().settings().disk;
        let (disk, lesson) = (self.cluster().disk(id), self.course.lesson.as_ref());
        self.ui.more
            || lesson.is_some_and(|progress| progress.screen().shows_disks)
            || disk.is_some_and(|disk| disk.frozen || disk.profile != usual)
    }

    /// The places on the Raft stage.
    pub fn layout(&self) -> Rc<Layout> {
        let inputs = (
            self.islands(),
            self.stage.aspect,
            self.stage.room,
            self.stage.moved,
        );
        let mut placed = self.stage.placed.borrow_mut();
        placed.take_if(|placed| placed.inputs != inputs);
        let placed = placed.get_or_insert_with(|| Placed {
            layout: Rc::new(self.stage.fit(&inputs.0)),
            inputs,
        });
        placed.layout.clone()
    }
}
