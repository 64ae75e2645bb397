//! The pointer on the stage: a stroke over the water cuts the links that it crosses, and with Shift
//! it selects the nodes beside it; a node that is dragged moves; a click on the water ends the
//! selection.

use core::cell::RefCell;
use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_web_model::layout::Layout;
use otterkeeper_web_model::layout::geometry::{Point, cross};
use otterkeeper_web_model::state::{Intervene, Ui};
use yew::prelude::*;

use crate::browser::dom::{self, element};
use crate::model_handle::ModelHandle;

/// How far a pointer must go to drag, in the units of the stage.
const DRAG: f64 = 6.0;

/// What the pressed pointer does.
#[derive(Default)]
pub(super) enum Grip {
    #[default]
    Nothing,
    Stroke(Vec<Point>),
    /// A node, where the pointer grabbed it, and how far the node had been moved before.
    Node(NodeId, Point, (f64, f64)),
}

/// Listeners for the pointer on the stage: pressed, moved and released.
pub(super) fn listeners(
    handle: &ModelHandle,
    layout: &Layout,
    grip: &Rc<RefCell<Grip>>,
) -> [Callback<PointerEvent>; 3] {
    let size = layout.size;
    let (held, note) = (handle.clone(), grip.clone());
    let pressed = move |event: PointerEvent| {
        let Some(at) = point(size, &event).filter(|_| event.button() == 0) else {
            return;
        };
        let has_scissors = held.read().stage.scissors;
        let is_on_water = dom::closest(&event, "[role=button], [role=img]").is_none();
        let node = dom::closest_number(&event, "data-node");
        *note.borrow_mut() = match node {
            Some(id) if !has_scissors => Grip::Node(NodeId(id), at, held.read().stage.moved.of(id)),
            _ if has_scissors => Grip::Stroke(vec![at]),
            _ if !is_on_water => Grip::Nothing,
            _ => Grip::Stroke(vec![at]),
        };
    };
    let (held, note) = (handle.clone(), grip.clone());
    let moved = move |event: PointerEvent| {
        let Some(at) = point(size, &event).filter(|_| event.buttons() != 0) else {
            return;
        };
        match &mut *note.borrow_mut() {
            Grip::Nothing => {}
            Grip::Stroke(points) => {
                if points.len() == 1 {
                    capture(&event);
                }
                points.push(at);
                draw(points);
            }
            Grip::Node(id, from, before) => {
                let (x, y) = (at.x - from.x, at.y - from.y);
                if DRAG < x.hypot(y) {
                    // The click that follows goes to the stage, and not to the node.
                    capture(&event);
                    let to = (before.0 + x / size.x, before.1 + y / size.y);
                    held.act(Ui::Move(*id, to));
                }
            }
        }
    };
    let (held, note) = (handle.clone(), grip.clone());
    let released = move |event: PointerEvent| {
        draw(&[]);
        let Grip::Stroke(points) = note.take() else {
            return;
        };
        let (Some(from), Some(to)) = (points.first(), point(size, &event)) else {
            return;
        };
        let layout = held.read().layout();
        if (to.x - from.x).hypot(to.y - from.y) <= DRAG {
            held.act(Ui::Select(None))
        } else if event.shift_key() {
            held.act(Ui::SelectNodes(between(&layout, *from, to)))
        } else {
            held.act(Intervene::Cut(crossed(&layout, &points, event.alt_key())))
        }
    };
    [
        Callback::from(pressed),
        Callback::from(moved),
        Callback::from(released),
    ]
}

/// Captures the pointer for the stage until it is released, even beyond the stage's edge.
fn capture(event: &PointerEvent) {
    if let Some(stage) = element("stage") {
        let _ = stage.set_pointer_capture(event.pointer_id());
    }
}

/// The nodes in the rectangle between two corners.
fn between(layout: &Layout, a: Point, b: Point) -> Vec<NodeId> {
    let inside = layout.nodes.iter().filter(|(_, at)| {
        (a.x.min(b.x)..=a.x.max(b.x)).contains(&at.x)
            && (a.y.min(b.y)..=a.y.max(b.y)).contains(&at.y)
    });
    inside.map(|(id, _)| *id).collect()
}

/// Where a pointer is, in the units of the stage.
fn point(size: Point, event: &PointerEvent) -> Option<Point> {
    let area = element("stage")?.get_bounding_client_rect();
    let scale = (area.width() / size.x).min(area.height() / size.y);
    let scale = scale.max(0.01);
    let left = area.left() + area.width() / 2.0;
    let top = area.top() + area.height() / 2.0;
    Some(Point {
        x: (f64::from(event.client_x()) - left) / scale,
        y: (f64::from(event.client_y()) - top) / scale,
    })
}

fn draw(points: &[Point]) {
    let points = Vec::from_iter(points.iter().map(|point| point.pair()));
    let path = if points.is_empty() {
        String::new()
    } else {
        format!("M{}", points.join("L"))
    };
    if let Some(stroke) = element("stroke") {
        let _ = stroke.set_attribute("d", &path);
    }
}

/// The directions of links that a stroke crosses. With `one_way`, only those that go from the left
/// of the stroke to its right.
fn crossed(layout: &Layout, points: &[Point], one_way: bool) -> Vec<(NodeId, NodeId)> {
    let nodes = layout.nodes.iter().map(|(id, _)| *id);
    let pairs = nodes
        .clone()
        .flat_map(|from| nodes.clone().map(move |to| (from, to)));
    let cut = pairs.filter(|(from, to)| {
        let (a, b) = layout.link(*from, *to);
        let mut parts = points.windows(2);
        let part = parts.find(|part| cross(part[0], part[1], a, b));
        from != to
            && part.is_some_and(|part| {
                let (p, q) = (part[0], part[1]);
                !one_way || (q.x - p.x) * (b.y - a.y) - (q.y - p.y) * (b.x - a.x) > 0.0
            })
    });
    cut.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use otterkeeper_web_model::layout::geometry;
    use otterkeeper_web_model::layout::{Aspect, Moved};

    #[test]
    fn a_stroke_cuts_both_directions_of_a_link_or_one() {
        let nodes = (1..=5).map(NodeId).collect();
        let ring = &Layout::new(&[nodes], Aspect::Wide, &Moved::default());
        let middle = geometry::between(ring.node(NodeId(1)), ring.node(NodeId(2)), 0.5);
        let at = |x: f64, y: f64| Point {
            x: middle.x + x,
            y: middle.y + y,
        };
        let stroke = [at(4.0, -12.0), at(-4.0, 12.0)];
        let (there, back) = ((NodeId(1), NodeId(2)), (NodeId(2), NodeId(1)));
        assert_eq!(crossed(ring, &stroke, false), [there, back]);
        let one = crossed(ring, &stroke, true);
        assert_eq!(one.len(), 1);
        let other = crossed(ring, &[stroke[1], stroke[0]], true);
        assert_eq!([one, other].concat().len(), 2);
    }
}
