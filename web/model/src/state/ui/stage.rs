//! Which layout the Raft stage gets, and how much it has to shrink.

use core::cell::RefCell;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;

use crate::layout::geometry::Point;
use crate::layout::{Aspect, Layout, Moved};
use crate::state::Model;

/// Beyond this factor, text that keeps its size would bury the picture.
const MOST_SHRINKAGE: f64 = 2.0;

/// A layout and its inputs. Every frame needs it, and it rarely changes.
struct Placed {
    inputs: (Vec<Vec<NodeId>>, Aspect, Option<Point>, Moved),
    layout: Rc<Layout>,
}

/// Which stage is shown, and the room that it has.
#[derive(Default)]
pub struct StageState {
    /// Whether the sandbox shows the ZooKeeper stage, and not the raft.
    pub is_tree: bool,
    /// The shape of the stage's frame.
    pub aspect: Aspect,
    /// The size of the stage's picture in pixels, on a narrow page.
    pub room: Option<Point>,
    /// How far nodes were moved from their places, as parts of the stage.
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
        match self.shrinkage(short.size) + 0.03 < self.shrinkage(usual.size) {
            true => short,
            false => usual,
        }
    }

    /// Whether a layout shrinks so much that its labels, which keep their size, have to be shorter.
    pub fn is_small(&self, layout: &Layout) -> bool {
        1.12 < self.shrinkage(layout.size)
    }

    /// By what factor a narrow page shrinks a picture of this size. Its small text grows by as much.
    pub fn shrinkage(&self, size: Point) -> f64 {
        let factor = |room: Point| (size.x / room.x).max(size.y / room.y);
        self.room.map_or(1.0, factor).clamp(1.0, MOST_SHRINKAGE)
    }
}

impl Model {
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
