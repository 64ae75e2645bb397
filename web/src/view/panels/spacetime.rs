//! The space-time diagram: a lane for each node and client, a line for each message, and a table
//! that shows the same data. The canvas is drawn whenever the component is.

use core::cell::RefCell;
use std::rc::Rc;

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{End, FlightId};
use otterkeeper_web_model::derived::diagram::{Diagram, LEFT, State, name};
use otterkeeper_web_model::i18n::{Word, seconds};
use otterkeeper_web_model::state::{Action, Lanes, MessageTrace, Model, Travel, Ui};
use otterkeeper_web_model::view_state::Selection;
use wasm_bindgen::JsCast;
use web_sys::{CanvasRenderingContext2d, Element, HtmlCanvasElement};
use yew::prelude::*;

use crate::browser::dom::{self, element};
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::widgets::filter::filter;
use crate::view::widgets::icon::{self, icon};

/// The maximum number of rows in the table.
const ROWS: usize = 30;

#[component]
pub(crate) fn SpaceTime(props: &PanelProps) -> Html {
    let handle = props.handle.clone();
    use_effect(move || {
        let canvas = element("spacetime");
        let canvas = canvas.and_then(|canvas| canvas.dyn_into::<HtmlCanvasElement>().ok());
        if let Some(canvas) = canvas {
            draw(&handle.read(), &canvas);
        }
    });
    let model = props.handle.read();
    let words = &model.words;
    let dragged = use_mut_ref(|| None);
    let pick = {
        let (handle, dragged) = (props.handle.clone(), dragged.clone());
        Callback::from(move |event: MouseEvent| {
            // A drag ends with a click event too.
            let Some(canvas) = element("spacetime").filter(|_| dragged.take().is_none_or(is_still))
            else {
                return;
            };
            let area = canvas.get_bounding_client_rect();
            let x = f64::from(event.client_x()) - area.left();
            let y = f64::from(event.client_y()) - area.top();
            let action = picked(&handle.read(), (area.width(), area.height()), (x, y));
            handle.act(action);
        })
    };
    let drag = drag(&props.handle, dragged);
    let wheel = props.handle.listener(move |handle, event: WheelEvent| {
        let (across, down) = (event.delta_x(), event.delta_y());
        let by = if across.abs() < down.abs() {
            down
        } else {
            across
        };
        handle.act(if event.ctrl_key() {
            Lanes::Zoom(by.signum() as i32)
        } else {
            Lanes::Pan((by.clamp(-300.0, 300.0) / 2.0) as i64)
        });
    });
    let button = |id: &'static str, path: &'static str, action: Lanes| {
        html! { <button class="btn icon quiet" data-testid={id} aria-label={words.get(id)} title={words.get(id)} onclick={props.handle.on(action)}>{ icon(path) }</button> }
    };
    if !model.diagram.open {
        return grip(&props.handle, &model);
    }
    html! {
        <section class="spacetime" style={format!("height:{}px", model.diagram.height)} aria-label={words.get("diagram")} data-testid="spacetime">
            { grip(&props.handle, &model) }
            <div class="plot">
                <div class="zoom">
                    <h2>{ words.get("diagram") }</h2><span class="grow"></span>
                    { filter(props, "diagram-find", &model.diagram.search, Lanes::Find) }
                    <div class="as" role="group" aria-label={words.get("diagram-lanes")}>{ for lanes(props, &model) }</div>
                    <label class="check" title={words.get("diagram-lens-what")}><input type="checkbox" data-testid="lens" checked={model.diagram.lens} onchange={props.handle.on(Lanes::ToggleLens)} />{ words.get("diagram-lens") }</label>
                    <label class="check"><input type="checkbox" checked={!model.ui.heartbeats_hidden} onchange={props.handle.on(Ui::ToggleHeartbeats)} />{ words.get("kind-heartbeat") }</label>
                    { if model.diagram.left_edge.is_some() { button("diagram-now", icon::NEWEST, Lanes::Pan(i64::from(i32::MAX))) } else { html! {} } }
                    { button("zoom-out", icon::MINUS, Lanes::Zoom(1)) }{ button("zoom-in", icon::PLUS, Lanes::Zoom(-1)) }
                    { button("diagram-close", icon::CROSS, Lanes::Toggle) }
                </div>
                <canvas id="spacetime" role="img" tabindex="0" aria-label={words.get("diagram-hint")} data-testid="lanes" data-from={format!("{:.0}", Diagram::of(&model, 1_000.0, 200.0).time(LEFT))}
                    onclick={pick} onpointerdown={drag.clone()} onpointermove={drag} onwheel={wheel} onkeydown={keys(&props.handle)}></canvas>
                // The text is set when the canvas is drawn, because the height decides how many
                // lanes fit.
                <p id="without" class="sub" role="status" data-testid="diagram-without"></p>
            </div>
            { table(props, &model) }
        </section>
    }
}

/// The buttons that show and hide lanes.
fn lanes(props: &PanelProps, model: &Model) -> Vec<Html> {
    let nodes = 1..=u64::from(model.run.nodes);
    let lane = |place: u64| {
        let text = if place == 0 {
            "\u{25c7}".to_owned()
        } else {
            place.to_string()
        };
        let title = match place {
            0 => model.words.get("diagram-clients"),
            _ => model.words.with("end-node", &args![node = place]),
        };
        let on = (model.diagram.hidden_lanes >> place) & 1 == 0;
        html! { <button key={place} aria-pressed={on.to_string()} aria-label={title.clone()} {title} data-testid={format!("lane-{place}")} onclick={props.handle.on(Lanes::ToggleLane(place))}>{ text }</button> }
    };
    nodes.chain([0]).map(lane).collect()
}

/// The start and the current x coordinate of a drag.
type Drag = Rc<RefCell<Option<(f64, f64)>>>;

/// Whether the pointer has hardly moved since it was pressed.
fn is_still((from, to): (f64, f64)) -> bool {
    (to - from).abs() < 4.0
}

/// Pans the diagram. A drag to the right shows earlier times.
fn drag(handle: &ModelHandle, dragged: Drag) -> Callback<PointerEvent> {
    handle.listener(move |handle, event: PointerEvent| {
        let x = f64::from(event.client_x());
        if event.type_() == "pointerdown" {
            *dragged.borrow_mut() = Some((x, x));
            return;
        }
        let Some((from, last)) = *dragged.borrow() else {
            return;
        };
        let Some(canvas) = element("spacetime").filter(|_| event.buttons() != 0) else {
            return;
        };
        let width = (canvas.get_bounding_client_rect().width() - LEFT).max(1.0);
        let by = (1_000.0 * (last - x) / width) as i64;
        if by != 0 && !is_still((from, x)) {
            let _ = canvas.set_pointer_capture(event.pointer_id());
            *dragged.borrow_mut() = Some((from, x));
            handle.act(Lanes::Pan(by));
        }
    })
}

fn keys(handle: &ModelHandle) -> Callback<KeyboardEvent> {
    handle.listener(move |handle, event: KeyboardEvent| {
        let action = match event.key().as_str() {
            "ArrowLeft" => Lanes::Pan(-100),
            "ArrowRight" => Lanes::Pan(100),
            "Home" => Lanes::Pan(i64::from(i32::MIN)),
            "End" => Lanes::Pan(i64::from(i32::MAX)),
            "+" => Lanes::Zoom(-1),
            "-" => Lanes::Zoom(1),
            _ => return,
        };
        dom::consume(&event);
        handle.act(action);
    })
}

/// The upper edge of the diagram, which changes its height by dragging or by arrow keys.
fn grip(handle: &ModelHandle, model: &Model) -> Html {
    let drag = handle.listener(move |handle, event: PointerEvent| {
        let Some(target) = dom::target::<Element>(&event) else {
            return;
        };
        if event.type_() == "pointerdown" {
            let _ = target.set_pointer_capture(event.pointer_id());
            return;
        }
        if event.buttons() == 0 {
            return;
        }
        let Some(bar) = element("bar") else { return };
        let height = bar.get_bounding_client_rect().top() - f64::from(event.client_y());
        handle.act(Lanes::Height(height.max(0.0) as u32));
    });
    let keys = handle.listener(move |handle, event: KeyboardEvent| {
        let model = handle.read();
        let height = if model.diagram.open {
            model.diagram.height
        } else {
            80
        };
        drop(model);
        let height = match event.key().as_str() {
            "ArrowUp" => height + 40,
            "ArrowDown" => height.saturating_sub(40),
            _ => return,
        };
        dom::consume(&event);
        handle.act(Lanes::Height(height));
    });
    let height = if model.diagram.open {
        model.diagram.height
    } else {
        0
    };
    html! {
        <div class="grip" role="separator" tabindex="0" aria-orientation="horizontal" aria-label={model.words.get("diagram-grip")} title={model.words.get("diagram-grip")} aria-valuemin="0" aria-valuemax="640" aria-valuenow={height.to_string()}
            data-testid="grip" onpointerdown={drag.clone()} onpointermove={drag} onkeydown={keys}></div>
    }
}

/// The action of a click: on a message, on the name of a node, or on a moment.
fn picked(model: &Model, (width, height): (f64, f64), (x, y): (f64, f64)) -> Action {
    let diagram = Diagram::of(model, width, height);
    if x < LEFT {
        let near = diagram.lanes.iter().find(|lane| {
            let middle = diagram.y(**lane);
            middle.is_some_and(|middle| (middle - y).abs() < 12.0)
        });
        return match near {
            Some(End::Node(id)) => Ui::Select(Some(Selection::Node(*id))).into(),
            _ => Ui::Refresh.into(),
        };
    }
    match diagram.near(x, y) {
        Some(trace) => go(model, &diagram, trace),
        None => Travel::To(Span(diagram.time(x) as u64)).into(),
    }
}

/// Selects a message at a moment at which it was in flight. With the lens the moment stays, because
/// it shows both causes and effects.
fn go(model: &Model, diagram: &Diagram, trace: &MessageTrace) -> Action {
    if trace.event == 0 || model.diagram.lens {
        Ui::Select(Some(Selection::Message(trace.flight))).into()
    } else {
        Travel::ToFlight(trace.flight, Span(diagram.middle(trace))).into()
    }
}

/// The newest messages of the diagram as a table.
fn table(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let diagram = Diagram::of(model, 1_000.0, 200.0);
    let start = model.cluster().start();
    let bright = diagram
        .traces
        .iter()
        .filter(|trace| diagram.is_bright(trace));
    let rows = bright.take(ROWS).map(|trace| {
        let outcome = match trace.event {
            0 => words.get("link-under-way"),
            _ if trace.lost => words.get("way-lost"),
            _ => seconds(trace.ended.since(start).0),
        };
        let (key, class) = (trace.flight.0, trace.lost.then_some("lost"));
        let selected = model.focus.selection == Some(Selection::Message(FlightId(key)));
        html! {
            <tr key={format!("{key}-{}", trace.event)} {class} aria-selected={selected.to_string()}>
                <td><button onclick={props.handle.on(go(model, &diagram, trace))}>{ seconds(trace.sent.since(start).0) }</button></td>
                <td>{ outcome }</td><td>{ name(trace.from) }{ " \u{2192} " }{ name(trace.to) }</td><td>{ words.get(trace.kind) }</td>
            </tr>
        }
    });
    html! {
        <div class="ways" tabindex="0" role="region" aria-label={words.get("diagram-table")}>
            <table data-testid="ways">
                <thead><tr><th scope="col">{ words.get("message-sent") }</th><th scope="col">{ words.get("message-arrives") }</th><th scope="col">{ words.get("way") }</th><th scope="col">{ words.get("way-what") }</th></tr></thead>
                <tbody>{ for rows }</tbody>
            </table>
        </div>
    }
}

fn draw(model: &Model, canvas: &HtmlCanvasElement) {
    let area = canvas.get_bounding_client_rect();
    let (width, height) = (area.width(), area.height());
    let ratio = web_sys::window().map_or(1.0, |window| window.device_pixel_ratio());
    canvas.set_width((width * ratio) as u32);
    canvas.set_height((height * ratio) as u32);
    let context = canvas.get_context("2d").ok().flatten();
    let Some(context) = context.and_then(|c| c.dyn_into::<CanvasRenderingContext2d>().ok()) else {
        return;
    };
    let _ = context.scale(ratio, ratio);
    let pen = Pen::new(context);
    let diagram = Diagram::of(model, width, height);
    without(model, diagram.without);
    pen.ticks(&diagram, height);
    pen.lanes(&diagram, width);
    pen.veil(&diagram);
    for bright in [false, true] {
        pen.context
            .set_global_alpha(if bright { 1.0 } else { 0.13 });
        let traces = diagram.traces.iter().rev();
        for trace in traces.filter(|trace| diagram.is_bright(trace) == bright) {
            let selected = model.focus.selection == Some(Selection::Message(trace.flight));
            pen.trace(&diagram, trace, selected);
        }
    }
    pen.marks(&diagram, height);
    let now = diagram.x(diagram.now);
    pen.line("--ink", 1.5, &[], [now, 0.0, now, height - 16.0]);
}

/// Says how many clients have no lane.
fn without(model: &Model, clients: usize) {
    let arguments = args![n = Word::Count(clients as u64)];
    let text = (0 < clients).then(|| model.words.with("diagram-without", &arguments));
    if let Some(line) = element("without") {
        let text = text.unwrap_or_default();
        // A screen reader would repeat a text that is set again.
        if line.text_content().as_deref() != Some(&text) {
            line.set_text_content(Some(&text));
        }
    }
}

/// Draws on the canvas with the colours of the style sheet.
struct Pen {
    context: CanvasRenderingContext2d,
    style: Option<web_sys::CssStyleDeclaration>,
}

impl Pen {
    fn new(context: CanvasRenderingContext2d) -> Self {
        let window = web_sys::window();
        let style = window.and_then(|window| {
            let root = window.document()?.document_element()?;
            window.get_computed_style(&root).ok().flatten()
        });
        Self { context, style }
    }

    /// The value of a colour. A name with a dash is a variable of the style sheet.
    fn colour(&self, name: &str) -> String {
        if !name.starts_with('-') {
            return name.to_owned();
        }
        let style = self.style.as_ref();
        let found = style.and_then(|style| style.get_property_value(name).ok());
        found.unwrap_or_default().trim().to_owned()
    }

    fn term(&self, term: u64) -> String {
        let hue = self.colour(&format!("--h{}", term % 8));
        format!(
            "oklch({} {} {hue})",
            self.colour("--tl"),
            self.colour("--tc")
        )
    }

    fn line(&self, colour: &str, width: f64, dash: &[f64], [ax, ay, bx, by]: [f64; 4]) {
        let colour = self.colour(colour);
        self.context.set_stroke_style_str(&colour);
        self.context.set_line_width(width);
        let dash: js_sys::Array = dash
            .iter()
            .map(|part| wasm_bindgen::JsValue::from(*part))
            .collect();
        let _ = self.context.set_line_dash(&dash);
        self.context.begin_path();
        self.context.move_to(ax, ay);
        self.context.line_to(bx, by);
        self.context.stroke();
    }

    fn text(&self, colour: &str, font: &str, text: &str, (x, y): (f64, f64)) {
        let colour = self.colour(colour);
        self.context.set_fill_style_str(&colour);
        self.context.set_font(font);
        let _ = self.context.fill_text(text, x, y);
    }

    fn ticks(&self, diagram: &Diagram, height: f64) {
        for (x, us) in diagram.ticks() {
            if x < LEFT {
                continue;
            }
            self.line("--line", 1.0, &[], [x, 0.0, x, height - 18.0]);
            self.text(
                "--ink-2",
                "11px ui-monospace, monospace",
                &seconds(us),
                (x + 3.0, height - 5.0),
            );
        }
    }

    fn lanes(&self, diagram: &Diagram, width: f64) {
        for lane in &diagram.lanes {
            let Some(y) = diagram.y(*lane) else { continue };
            self.line("--line", 1.0, &[], [LEFT, y, width, y]);
            let colour = match lane {
                End::Node(_) => "--ink",
                End::Client(_) => "--client",
            };
            self.text(
                colour,
                "700 13px system-ui, sans-serif",
                &name(*lane),
                (14.0, y + 4.5),
            );
        }
        for piece in &diagram.pieces {
            let Some(y) = diagram.y(End::Node(piece.node)) else {
                continue;
            };
            let (colour, width, dash): (String, f64, &[f64]) = match piece.state {
                State::Down => (self.colour("--bad"), 1.5, &[2.0, 5.0]),
                State::Paused => (self.colour("--ice"), 5.0, &[5.0, 3.0]),
                State::Up(Role::Leader) => (self.term(piece.term), 7.0, &[]),
                State::Up(Role::Candidate) => (self.term(piece.term), 5.0, &[4.0, 3.0]),
                State::Up(Role::PreCandidate) => (self.term(piece.term), 3.0, &[3.0, 3.0]),
                State::Up(_) => (self.term(piece.term), 2.0, &[]),
            };
            self.line(&colour, width, dash, [piece.from, y, piece.to, y]);
            let led = piece.state == State::Up(Role::Leader) && 46.0 < piece.to - piece.from;
            if led {
                let text = format!("\u{265b} term {}", piece.term);
                self.text(
                    &colour,
                    "600 11px system-ui, sans-serif",
                    &text,
                    (piece.from + 4.0, y - 7.0),
                );
            }
        }
    }

    /// Dims the parts of lanes that are neither causes nor possible effects.
    fn veil(&self, diagram: &Diagram) {
        let Some(lens) = &diagram.lens else { return };
        self.context.set_global_alpha(0.8);
        for lane in &diagram.lanes {
            let (before, after) = lens.at(*lane);
            let (from, to) = (diagram.x_of(before), diagram.x_of(after));
            if let Some(y) = diagram.y(*lane).filter(|_| from < to) {
                self.line("--panel", 8.0, &[], [from, y, to, y]);
            }
        }
    }

    fn trace(&self, diagram: &Diagram, trace: &MessageTrace, selected: bool) {
        let Some([ax, ay, bx, by]) = diagram.trace(trace) else {
            return;
        };
        let has = |class: &str| trace.class.split(' ').any(|one| one == class);
        let colour = if trace.lost || has("no") || has("broken") {
            "--bad"
        } else if has("vote") {
            "--warn"
        } else if has("client") || has("bell") {
            "--client"
        } else if has("beat") {
            "--ink-3"
        } else {
            "--brand"
        };
        let width = if selected {
            3.5
        } else if has("beat") || has("small") {
            0.9
        } else {
            1.6
        };
        let dash: &[f64] = if has("reply") { &[4.0, 3.0] } else { &[] };
        if trace.event == 0 {
            // The part of the way that is still ahead is dotted.
            let part = ((diagram.x(diagram.now) - ax) / (bx - ax).max(0.1)).clamp(0.0, 1.0);
            let (x, y) = (ax + (bx - ax) * part, ay + (by - ay) * part);
            self.line(colour, width, dash, [ax, ay, x, y]);
            self.line(colour, 0.8, &[1.0, 4.0], [x, y, bx, by]);
            return;
        }
        self.line(colour, width, dash, [ax, ay, bx, by]);
        if trace.lost {
            for side in [-4.0, 4.0] {
                self.line(
                    "--bad",
                    2.0,
                    &[],
                    [bx - 4.0, by - side, bx + 4.0, by + side],
                );
            }
        } else if !has("beat") {
            self.context.set_fill_style_str(&self.colour(colour));
            self.context.begin_path();
            let _ = self.context.arc(bx, by, 2.2, 0.0, core::f64::consts::TAU);
            self.context.fill();
        }
    }

    fn marks(&self, diagram: &Diagram, height: f64) {
        for mark in &diagram.marks {
            let lane = mark.node.and_then(|node| diagram.y(End::Node(node)));
            let (top, bottom) = lane.map_or((0.0, height - 18.0), |y| (y - 11.0, y + 11.0));
            let colour = if mark.bad { "--bad" } else { "--client" };
            self.line(colour, 3.0, &[], [mark.x, top, mark.x, bottom]);
        }
    }
}
