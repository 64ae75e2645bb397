//! The frame loop. It lets time pass and moves what changes in each frame, outside of the virtual
//! DOM: messages, timers and the clock. The messages' elements are reused.

use core::cell::RefCell;
use std::rc::Rc;

use litemap::LiteMap;
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::sim::{End, FlightId};
use otterkeeper_web_model::i18n::seconds;
use otterkeeper_web_model::layout::Aspect;
use otterkeeper_web_model::layout::geometry::{Point, along, at};
use otterkeeper_web_model::state::{Model, Parcel, Room, SMALL_TEXT, Ui, ended, is_up};
use otterkeeper_web_model::view_state::Selection;
use otterkeeper_web_model::wording;
use wasm_bindgen::JsCast;
use wasm_bindgen::closure::Closure;
use web_sys::Element;
use yew::Callback;

use crate::browser::dom::{document, element};
use crate::model_handle::{ModelHandle, Part, Turns};

const SVG: &str = "http://www.w3.org/2000/svg";
/// How long a lost message leaves a mark, in ms of wall time.
const BURST_MS: f64 = 2_000.0;
/// The height up to which a window counts as short, as in the style sheet, and the smallest text
/// where room is scarce. Rounding must not take that below 11 px.
const SHORT: f64 = 700.0;
const TINY_TEXT: f64 = 11.1;

/// The closure that the browser calls for each frame.
type Next = Rc<RefCell<Option<Closure<dyn FnMut(f64)>>>>;

/// Starts the loop. `draw` is called when a part of the page has to be drawn again.
pub(crate) fn start(handle: ModelHandle, draw: Callback<Part>) {
    let mut painter = Painter::default();
    let mut turns = Turns::default();
    let mut last = None;
    // The closure requests the next frame through this cell, and so keeps itself alive.
    let next = Next::default();
    let again = next.clone();
    *next.borrow_mut() = Some(Closure::new(move |now: f64| {
        let ms = last.map_or(0.0, |last| now - last);
        last = Some(now);
        // Measured first, while the layout of the last frame is still valid.
        measure(&handle);
        handle.frame(ms);
        painter.paint(&mut handle.write(), now);
        let (version, rare) = (handle.read().version, rare(&handle.read()));
        let part = turns.next(version, now, rare);
        if let Some(part) = part {
            draw.emit(part);
        }
        request(&again);
    }));
    request(&next);
}

/// The parts that are redrawn less often. In a fast run they change on every redraw, and are the
/// most expensive.
fn rare(model: &Model) -> &'static [Part] {
    if model.is_fast() {
        &[Part::Logs, Part::Right]
    } else {
        &[]
    }
}

fn request(closure: &Next) {
    if let (Some(window), Some(closure)) = (web_sys::window(), &*closure.borrow()) {
        let _ = window.request_animation_frame(closure.as_ref().unchecked_ref());
    }
}

/// Tells the model how much room the stage and the logs have, if the page has a stage.
fn measure(handle: &ModelHandle) {
    let size = |id| {
        element(id).map(|element| {
            at(
                element.client_width().into(),
                element.client_height().into(),
            )
        })
    };
    let Some(frame) = size("stage-frame") else {
        return;
    };
    let is_narrow = handle.read().ui.narrow;
    let aspect = Aspect::of(frame.x, frame.y);
    let is_tall_phone = is_narrow && size("app").is_some_and(|window| window.y > SHORT);
    let least_text = if is_tall_phone { SMALL_TEXT } else { TINY_TEXT };
    let room = size("stage").map(|size| Room {
        size,
        is_narrow,
        least_text,
    });
    let known = handle.read().ui.log_width;
    let log_width = size("logs")
        .map(|size| size.x as usize)
        .filter(|width| *width > 0)
        .or(known);
    if (aspect, room, log_width) != (handle.read().stage.aspect, handle.read().stage.room, known) {
        handle.write().ui.log_width = log_width;
        handle.write().stage.aspect = aspect;
        handle.write().stage.room = room;
        handle.act(Ui::Refresh);
    }
}

#[derive(Default)]
struct Painter {
    layer: Option<Element>,
    /// The elements in use, by the messages that they show.
    shown: LiteMap<FlightId, Slot>,
    free: Vec<Slot>,
    bursts: Vec<(Element, f64)>,
    clock: i64,
    painted: (u64, u64),
}

struct Slot {
    group: Element,
    path: Element,
    text: Element,
    class: String,
    /// The outline and the text that the elements have.
    look: (String, String),
    seen: u64,
}

impl Painter {
    fn paint(&mut self, model: &mut Model, now: f64) {
        let layer = element("messages");
        if self.layer != layer {
            self.shown.clear();
            self.free.clear();
            self.bursts.clear();
            (self.layer, self.painted) = (layer, Default::default());
        }
        let lost = model.run.take_lost();
        let picture = (model.version, model.run.now().0);
        self.fade(now);
        if picture == self.painted && lost.is_empty() {
            return;
        }
        self.painted = picture;
        if !model.playback.playing {
            // Clear old lost-message marks, which could cover labels while paused.
            self.fade(f64::INFINITY);
        }
        self.messages(model);
        let way = (!lost.is_empty()).then(|| model.ways());
        for event in lost {
            if let Some((flight, Some(at_per_mille))) = ended(&event)
                && let Some(way) = way.as_ref().and_then(|way| way(&flight))
            {
                // On a cut link the simulator drops a message at its sender, and the stage has it
                // sink at the link's end.
                let part = match (flight.from, flight.to) {
                    (End::Node(from), End::Node(to)) if !is_up(model.cluster(), from, to) => 1.0,
                    _ => f64::from(at_per_mille) / 1_000.0,
                };
                self.burst(along(way, part), now);
            }
        }
        timers(model);
        self.clock(model);
    }

    fn messages(&mut self, model: &Model) {
        let Some(layer) = self.layer.clone() else {
            return;
        };
        let cluster = model.cluster();
        let turn = model.version.wrapping_mul(31).wrapping_add(cluster.now().0);
        for parcel in model.parcels() {
            let (id, free) = (parcel.id, &mut self.free);
            let slot = self
                .shown
                .entry(id)
                .or_insert_with(|| free.pop().unwrap_or_else(|| Slot::new(&layer)));
            if let Some(flight) = cluster.packet(id).filter(|_| slot.seen == 0) {
                slot.name(id, &wording::flight(&model.words, flight));
            }
            slot.show(
                parcel,
                model.focus.selection == Some(Selection::Message(id)),
                turn,
            );
        }
        let gone: Vec<FlightId> = self
            .shown
            .iter()
            .filter(|(_, slot)| slot.seen != turn)
            .map(|(id, _)| *id)
            .collect();
        for id in gone {
            if let Some(mut slot) = self.shown.remove(&id) {
                slot.hide();
                self.free.push(slot);
            }
        }
    }

    fn burst(&mut self, at: Point, now: f64) {
        let Some(layer) = element("bursts") else {
            return;
        };
        if self.bursts.len() > 40 {
            return;
        }
        let Some(mark) = create("path") else { return };
        let _ = mark.set_attribute("class", "burst");
        let _ = mark.set_attribute("d", "M-6-6-3-3M6-6 3-3M-6 6-3 3M6 6 3 3M-2-2 2 2M2-2-2 2");
        let _ = mark.set_attribute("transform", &format!("translate({:.1} {:.1})", at.x, at.y));
        let _ = layer.append_child(&mark);
        self.bursts.push((mark, now));
    }

    fn fade(&mut self, now: f64) {
        self.bursts.retain(|(mark, born)| {
            let young = now - born < BURST_MS;
            if !young {
                mark.remove();
            }
            young
        });
    }

    fn clock(&mut self, model: &Model) {
        let us = model.run.now().0;
        if let Some(clock) = element("clock") {
            let _ = clock.set_attribute("data-us", &us.to_string());
            let tenths = (us / 100) as i64;
            if self.clock != tenths || !clock.has_child_nodes() {
                self.clock = tenths;
                clock.set_text_content(Some(&seconds(us)));
            }
        }
        let end = model.run.current().end.0.max(us).max(1);
        if let Some(head) = element("head") {
            let _ = head.set_attribute(
                "style",
                &format!("left:{:.3}%", us as f64 * 100.0 / end as f64),
            );
        }
        if let Some(run) = element("rail-run") {
            let _ = run.set_attribute(
                "d",
                &format!("M2 17H{:.1}", 2.0 + 996.0 * us as f64 / end as f64),
            );
        }
    }
}

impl Slot {
    fn new(layer: &Element) -> Self {
        let [group, aura, path, text] = ["g", "circle", "path", "text"]
            .map(|name| create(name).unwrap_or_else(|| layer.clone()));
        let _ = aura.set_attribute("class", "aura");
        let _ = aura.set_attribute("r", "15");
        let _ = text.set_attribute("y", "1");
        for part in [&aura, &path, &text] {
            let _ = group.append_child(part);
        }
        let _ = group.set_attribute("role", "button");
        let _ = group.set_attribute("tabindex", "-1");
        let _ = layer.append_child(&group);
        Self {
            group,
            path,
            text,
            class: String::new(),
            look: Default::default(),
            seen: 0,
        }
    }

    fn name(&self, id: FlightId, label: &str) {
        let _ = self.group.set_attribute("data-flight", &id.0.to_string());
        let _ = self.group.set_attribute("aria-label", label);
    }

    fn show(&mut self, parcel: Parcel, selected: bool, turn: u64) {
        let class = format!("msg {}{}", parcel.class, if selected { " sel" } else { "" });
        if self.class != class {
            let _ = self.group.set_attribute("class", &class);
            self.class = class;
        }
        let look = (parcel.outline, parcel.text);
        if self.look != look {
            let _ = self.path.set_attribute("d", &look.0);
            self.text.set_text_content(Some(&look.1));
            self.look = look;
        }
        let _ = self
            .group
            .set_attribute("transform", &parcel.spot.translate());
        self.seen = turn;
    }

    fn hide(&mut self) {
        let _ = self.group.set_attribute("class", "gone");
        self.class.clear();
        self.seen = 0;
    }
}

/// The rings show what is left of each election timeout, all on one scale, so that the shortest
/// runs out first.
fn timers(model: &Model) {
    let cluster = model.cluster();
    let members = cluster.members().into_iter();
    let timers = members.filter_map(|id| Some(cluster.member(id)?.election_timer));
    let timers = timers.filter(|(_, due)| *due != Time::NEVER);
    let longest = timers.map(|(armed, due)| due.since(armed)).max();
    let longest = longest.unwrap_or_default();
    for id in cluster.members() {
        let now = cluster.clock(id);
        let Some(arc) = element(&format!("timer-{id}")) else {
            continue;
        };
        let left = cluster
            .member(id)
            .map(|member| left_of(now, member.election_timer.1, longest));
        // The arc shows what is left of the timer.
        let dash = format!("{:.2} 100", left.unwrap_or_default());
        let visibility = if left.is_some_and(|left| left > 0.0) {
            "visible"
        } else {
            "hidden"
        };
        // Setting an attribute invalidates the style even if the value is the same.
        if arc.get_attribute("visibility").as_deref() != Some(visibility) {
            let _ = arc.set_attribute("visibility", visibility);
        }
        let _ = arc.set_attribute("stroke-dasharray", &dash);
    }
}

/// What is left of a timer, in per cent of this time.
fn left_of(now: Time, due: Time, all: Span) -> f64 {
    if due == Time::NEVER || all == Span(0) {
        return 0.0;
    }
    due.since(now).0 as f64 * 100.0 / all.0 as f64
}

fn create(name: &str) -> Option<Element> {
    document()?.create_element_ns(Some(SVG), name).ok()
}
