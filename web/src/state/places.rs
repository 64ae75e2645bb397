//! Which layout the Raft stage gets, and how much it has to shrink.

use std::rc::Rc;

use otterkeeper_core::base::id::NodeId;

use super::Model;
use crate::geometry::Point;
use crate::layout::{Aspect, Layout, Moved};

/// Beyond this factor, text that keeps its size would bury the picture.
const MOST_SHRINKAGE: f64 = 2.0;

/// A layout and its inputs. Every frame needs it, and it rarely changes.
pub(super) struct Placed {
    inputs: (Vec<Vec<NodeId>>, Aspect, Option<Point>, Moved),
    layout: Rc<Layout>,
}

impl Model {
    /// The places on the Raft stage.
    pub(crate) fn layout(&self) -> Rc<Layout> {
        let inputs = (self.islands(), self.aspect, self.room, self.moved);
        let mut placed = self.placed.borrow_mut();
        placed.take_if(|placed| placed.inputs != inputs);
        let placed = placed.get_or_insert_with(|| Placed {
            layout: Rc::new(self.fit(&inputs.0)),
            inputs,
        });
        placed.layout.clone()
    }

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
    pub(crate) fn is_small(&self, layout: &Layout) -> bool {
        1.12 < self.shrinkage(layout.size)
    }

    /// By what factor a narrow page shrinks a picture of this size. Its small text grows by as much.
    pub(crate) fn shrinkage(&self, size: Point) -> f64 {
        let factor = |room: Point| (size.x / room.x).max(size.y / room.y);
        self.room.map_or(1.0, factor).clamp(1.0, MOST_SHRINKAGE)
    }
}
