//! The contents and the geometry of the space-time diagram, before it is drawn. Time runs to the
//! right.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Time;

use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{ClientId, End, EventDetail, SimAction};

use crate::clusters::WORKLOAD;
use crate::derived::causality::Lens;
use crate::layout::geometry::at;
use crate::message::kind::KINDS;
use crate::state::{MessageTrace, Model, new_role};
use crate::wording;

/// The left end of the lanes, and the height of the scale below them.
pub const LEFT: f64 = 40.0;
const FOOT: f64 = 20.0;
/// The maximum number of messages drawn. The newest are kept.
const TRACES: usize = 1_500;
/// The minimum height of a lane. All clients of the workload share one lane.
const LANE: f64 = 15.0;
const LOAD: ClientId = ClientId(WORKLOAD);

/// The state of a node for some time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    Up(Role),
    Down,
    Paused,
}

/// A part of a node's lane in one state.
pub struct Piece {
    pub node: NodeId,
    pub from: f64,
    pub to: f64,
    pub state: State,
    pub term: u64,
}

/// A mark on one lane, or on all lanes.
pub struct Mark {
    pub node: Option<NodeId>,
    pub x: f64,
    /// Whether it marks a broken invariant or a halted node, and not an intervention.
    pub bad: bool,
}

pub struct Diagram {
    width: f64,
    height: f64,
    pub lanes: Vec<End>,
    /// How many clients have no lane, because there is no room for it.
    pub without: usize,
    /// The time at the left edge, and the duration that the full width covers, in microseconds.
    from: f64,
    span: f64,
    start: Time,
    pub now: f64,
    pub traces: Vec<MessageTrace>,
    pub pieces: Vec<Piece>,
    pub marks: Vec<Mark>,
    pub lens: Option<Lens>,
    /// The words of the search, each with the kinds of messages whose names contain it.
    search: Vec<(String, Vec<&'static str>)>,
}

impl Diagram {
    pub fn of(model: &Model, width: f64, height: f64) -> Self {
        let cluster = model.cluster();
        let now = model.run.now().0 as f64;
        let span = model.diagram.span();
        let from = model.diagram.from(model.run.now());
        let mut diagram = Self {
            width,
            height,
            lanes: cluster
                .members()
                .into_iter()
                .map(End::Node)
                .filter(|end| has_lane(model, *end))
                .collect(),
            without: 0,
            from,
            span,
            start: cluster.start(),
            now,
            traces: Vec::new(),
            pieces: Vec::new(),
            marks: Vec::new(),
            lens: Lens::of(model),
            search: search(model),
        };
        diagram.take_traces(model);
        let clients = diagram
            .traces
            .iter()
            .flat_map(|trace| [trace.from, trace.to]);
        let mut clients: Vec<End> = clients
            .filter(|end| matches!(end, End::Client(_)))
            .map(shared)
            .collect();
        clients.sort_unstable();
        clients.dedup();
        let room = ((height - FOOT) / LANE) as usize;
        let room = room.saturating_sub(diagram.lanes.len()).max(1);
        diagram.without = clients.len().saturating_sub(room);
        clients.truncate(room);
        diagram.lanes.extend(clients);
        diagram.take_journal(model);
        diagram
    }

    fn take_traces(&mut self, model: &Model) {
        let left = self.start.0 + self.from as u64;
        let right = left + self.span as u64;
        let under_way = model.cluster().packets().map(MessageTrace::under_way);
        let ended = model.run.traces().iter().rev();
        let ended = ended.take_while(|trace| left <= trace.ended.0).copied();
        let shown = |trace: &MessageTrace| {
            let has_lanes = has_lane(model, trace.from) && has_lane(model, trace.to);
            trace.sent.0 <= right && (!model.ui.heartbeats_hidden || !trace.heartbeat) && has_lanes
        };
        self.traces = under_way.chain(ended).filter(shown).take(TRACES).collect();
    }

    /// Reads role changes and marks from the journal.
    fn take_journal(&mut self, model: &Model) {
        let nodes = model.run.nodes;
        // The last known state of each node: since when, which one, and in which term.
        let boot = (0.0, State::Up(Role::Follower), 0);
        let mut present = vec![boot; usize::from(nodes)];
        let mut change = |diagram: &mut Self, node: NodeId, at: f64, state, term: Option<u64>| {
            let Some(one) = present.get_mut((node.0 as usize).wrapping_sub(1)) else {
                return;
            };
            let (from, old, old_term) = *one;
            diagram.piece(node, (from, at), old, old_term);
            *one = (at, state, term.unwrap_or(old_term));
        };
        for event in model.run.journal() {
            let at = model.run.since_start(event.time).0 as f64;
            let (mark, bad) = match &event.what {
                what if let Some((node, role, term)) = new_role(what) => {
                    change(self, node, at, State::Up(role), Some(term.0));
                    continue;
                }
                EventDetail::Died { node, .. } => {
                    change(self, *node, at, State::Down, None);
                    continue;
                }
                EventDetail::Halted { node, .. } => {
                    change(self, *node, at, State::Down, None);
                    (Some(*node), true)
                }
                EventDetail::Violated(_) => (None, true),
                EventDetail::Intervened(intervention) => {
                    match intervention {
                        SimAction::Restart(node) | SimAction::Resume(node) => {
                            change(self, *node, at, State::Up(Role::Follower), None);
                        }
                        SimAction::Pause(node) => change(self, *node, at, State::Paused, None),
                        _ => {}
                    }
                    (intervention.members().next(), false)
                }
                _ => continue,
            };
            if self.from <= at {
                let x = self.x(at);
                self.marks.push(Mark { node: mark, x, bad });
            }
        }
        for (place, (from, state, term)) in present.into_iter().enumerate() {
            // The present state comes from the cluster itself, because the journal has a limit.
            let node = NodeId(place as u64 + 1);
            let state = match model.cluster().member(node) {
                None => State::Down,
                Some(_) if model.cluster().is_paused(node) => State::Paused,
                Some(member) if state == State::Up(Role::Follower) => State::Up(member.role),
                Some(_) => state,
            };
            self.piece(node, (from, self.now), state, term);
        }
    }

    fn piece(&mut self, node: NodeId, (from, to): (f64, f64), state: State, term: u64) {
        if self.from <= to {
            let (from, to) = (self.x(from.max(self.from)), self.x(to));
            self.pieces.push(Piece {
                node,
                from,
                to,
                state,
                term,
            });
        }
    }

    /// Whether the lens and the search leave a message highlighted.
    pub fn is_bright(&self, trace: &MessageTrace) -> bool {
        let found = |(word, kinds): &(String, Vec<&str>)| {
            kinds.contains(&trace.kind)
                || [trace.from, trace.to].iter().any(|end| name(*end) == *word)
        };
        self.lens.as_ref().is_none_or(|lens| lens.shows(trace)) && self.search.iter().all(found)
    }

    /// The horizontal position of a time in microseconds.
    pub fn x(&self, us: f64) -> f64 {
        LEFT + (self.width - LEFT) * (us - self.from) / self.span
    }

    /// The horizontal position of a moment, within the part of the diagram that has happened.
    pub fn x_of(&self, time: Time) -> f64 {
        self.x((time.since(self.start).0 as f64).clamp(self.from, self.now.max(self.from)))
    }

    /// The time at a horizontal position, in microseconds.
    pub fn time(&self, x: f64) -> f64 {
        self.from + (x - LEFT).max(0.0) * self.span / (self.width - LEFT).max(1.0)
    }

    /// The vertical position of an end's lane.
    pub fn y(&self, end: End) -> Option<f64> {
        let end = shared(end);
        let lane = self.lanes.iter().position(|lane| *lane == end)?;
        let height = (self.height - FOOT) / self.lanes.len() as f64;
        Some(height * (lane as f64 + 0.5))
    }

    /// The line of a message: from where it was sent to where it arrived or was lost.
    pub fn trace(&self, trace: &MessageTrace) -> Option<[f64; 4]> {
        let (from, to) = (self.y(trace.from)?, self.y(trace.to)?);
        let us = |time: Time| time.since(self.start).0 as f64;
        let (sent, ended) = (
            us(trace.sent),
            us(trace.ended).min(self.from + self.span * 2.0),
        );
        let part = f64::from(trace.per_mille) / 1_000.0;
        Some([self.x(sent), from, self.x(ended), from + (to - from) * part])
    }

    /// The message whose line is closest to a position, if one is near.
    pub fn near(&self, x: f64, y: f64) -> Option<&MessageTrace> {
        let near = self.traces.iter().filter_map(|trace| {
            let [ax, ay, bx, by] = self.trace(trace)?;
            let away = at(x, y).distance_to_line(at(ax, ay), at(bx, by));
            (away < 7.0).then_some((away, trace))
        });
        near.min_by(|a, b| a.0.total_cmp(&b.0))
            .map(|(_, trace)| trace)
    }

    /// A time at which a message was in flight, in microseconds.
    pub fn middle(&self, trace: &MessageTrace) -> u64 {
        let (sent, ended) = (
            trace.sent.since(self.start).0,
            trace.ended.since(self.start).0,
        );
        let now = self.now as u64;
        sent + (ended.min(now).saturating_sub(sent)) / 2
    }

    /// The scale below the lanes: positions and times.
    pub fn ticks(&self) -> Vec<(f64, u64)> {
        let mut step = 1_000.0;
        for factor in [2.0, 2.5, 2.0].into_iter().cycle() {
            if self.span / step <= 7.0 {
                break;
            }
            step *= factor;
        }
        let mut at = (self.from / step).ceil() * step;
        let mut ticks = Vec::new();
        while at < self.from + self.span {
            ticks.push((self.x(at), at as u64));
            at += step;
        }
        ticks
    }
}

pub fn name(end: End) -> String {
    match end {
        End::Node(id) => id.to_string(),
        End::Client(client) if client < LOAD => wording::client_name(client),
        End::Client(_) => "w".to_owned(),
    }
}

fn has_lane(model: &Model, end: End) -> bool {
    let place = match end {
        End::Node(id) => id.0,
        End::Client(_) => 0,
    };
    (model.diagram.hidden_lanes >> place) & 1 == 0
}

fn search(model: &Model) -> Vec<(String, Vec<&'static str>)> {
    let words = model
        .diagram
        .search
        .split_whitespace()
        .map(str::to_ascii_lowercase);
    let found = words.map(|word| {
        let has = |kind: &&str| model.words.get(kind).to_ascii_lowercase().contains(&word);
        let kinds = KINDS.into_iter().filter(has).collect();
        (word, kinds)
    });
    found.collect()
}

/// The end whose lane an end uses. All clients of the workload share one.
fn shared(end: End) -> End {
    match end {
        End::Client(client) if LOAD <= client => End::Client(LOAD),
        end => end,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{Intervene, Lanes, Model, Travel, Ui};
    use otterkeeper_sim::base::time::Span;

    #[test]
    fn a_message_is_drawn_from_where_it_left_to_where_it_arrived() {
        let model = Model::at_ms(1_500);
        let diagram = Diagram::of(&model, 1_000.0, 200.0);
        assert!(10 < diagram.traces.len(), "{}", diagram.traces.len());
        for trace in diagram.traces.iter().filter(|trace| trace.event > 0) {
            let [ax, ay, bx, by] = diagram.trace(trace).expect("both ends have lanes");
            assert!(ax <= bx && bx <= diagram.x(diagram.now) + 0.01);
            assert!((ay - by).abs() > 1.0, "from one lane to another");
            let found = diagram.near((ax + bx) / 2.0, (ay + by) / 2.0);
            assert!(found.is_some());
        }
    }

    #[test]
    fn a_click_on_a_way_goes_to_a_moment_at_which_it_was_under_way() {
        let mut model = Model::at_ms(1_500);
        let (id, at) = {
            let diagram = Diagram::of(&model, 1_000.0, 200.0);
            let trace = diagram
                .traces
                .iter()
                .find(|trace| trace.event > 0)
                .expect("some");
            (trace.flight, Span(diagram.middle(trace)))
        };
        assert!(model.cluster().packet(id).is_none(), "it has arrived");
        model.update(Travel::ToFlight(id, at));
        assert_eq!(model.message().map(|flight| flight.id), Some(id));
        assert_eq!(model.run.now(), at);
    }

    #[test]
    fn a_lane_shows_who_led_and_who_was_down() {
        let mut model = Model::at_ms(1_500);
        let leader = model.leader().expect("a leader");
        model.update(Ui::Select(Some(crate::view_state::Selection::Node(leader))));
        model.update(Intervene::Kill);
        model.seek(Span::from_ms(1_600));
        let diagram = Diagram::of(&model, 1_000.0, 200.0);
        let of = |state| {
            let mut pieces = diagram.pieces.iter();
            pieces
                .any(|piece| piece.node == leader && piece.state == state && piece.from < piece.to)
        };
        assert!(of(State::Up(Role::Leader)) && of(State::Down));
        assert!(
            diagram
                .marks
                .iter()
                .any(|mark| mark.node == Some(leader) && !mark.bad)
        );
    }

    #[test]
    fn as_many_clients_have_lanes_as_there_is_room_for() {
        let mut model = Model::at_ms(1_500);
        for client in 1..=12 {
            let line = format!("client-{client} at {}", client % 5 + 1);
            model.update(Intervene::Script(line));
        }
        model.pass(100);
        let clients = |height| {
            let diagram = Diagram::of(&model, 1_000.0, height);
            let is_client = |end: &&End| matches!(end, End::Client(_));
            let lanes = diagram.lanes.iter().filter(is_client).count();
            let ys = diagram.lanes.iter().filter_map(|end| diagram.y(*end));
            let ys: Vec<f64> = ys.collect();
            assert!(ys.windows(2).all(|pair| LANE <= pair[1] - pair[0] + 0.01));
            (lanes, diagram.without)
        };
        assert_eq!(clients(200.0), (7, 5));
        assert_eq!(clients(400.0), (12, 0));
    }

    #[test]
    fn the_picture_is_moved_into_the_past_and_back_to_the_present() {
        let mut model = Model::at_ms(1_500);
        let edge = |model: &Model| Diagram::of(model, 1_000.0, 200.0).time(LEFT);
        let present = edge(&model);
        model.update(Lanes::Pan(-500));
        let past = edge(&model);
        assert!((present - past - 250_000.0).abs() < 1.0, "{present} {past}");
        let diagram = Diagram::of(&model, 1_000.0, 200.0);
        let right = diagram.time(1_000.0);
        assert!(10 < diagram.traces.len());
        let sent = |trace: &MessageTrace| trace.sent.since(model.cluster().start()).0 as f64;
        assert!(diagram.traces.iter().all(|trace| sent(trace) <= right));
        // The left edge stays fixed as time advances, and is never before the start.
        model.run.advance(Span::from_ms(1_600), u64::MAX);
        assert_eq!(edge(&model), past);
        model.update(Lanes::Pan(-100_000));
        assert_eq!(edge(&model), 0.0);
        model.update(Lanes::Pan(100_000));
        assert_eq!(model.diagram.left_edge, None);
    }

    #[test]
    fn lanes_are_hidden_and_messages_found_by_words() {
        let mut model = Model::at_ms(1_500);
        let leader = model.leader().expect("a leader");
        let all = Diagram::of(&model, 1_000.0, 200.0);
        let bright = |model: &Model| {
            let diagram = Diagram::of(model, 1_000.0, 200.0);
            let bright = diagram
                .traces
                .iter()
                .filter(|trace| diagram.is_bright(trace));
            bright.copied().collect::<Vec<MessageTrace>>()
        };
        assert_eq!(bright(&model), all.traces, "nothing is looked for");
        model.update(Lanes::Find(format!("Heartbeat {leader}")));
        let found = bright(&model);
        assert!(!found.is_empty());
        let from_or_to = |trace: &MessageTrace| [trace.from, trace.to].contains(&End::Node(leader));
        assert!(
            found
                .iter()
                .all(|trace| trace.kind.starts_with("kind-heartbeat") && from_or_to(trace))
        );
        model.update(Lanes::Find("vote zzz".to_owned()));
        assert!(bright(&model).is_empty());
        model.update(Lanes::Find(String::new()));
        model.update(Lanes::ToggleLane(leader.0));
        assert!(!bright(&model).iter().any(from_or_to));
        assert_eq!(Diagram::of(&model, 1_000.0, 200.0).lanes.len(), 4);
        model.update(Lanes::ToggleLane(leader.0));
        assert_eq!(bright(&model), all.traces);
    }

    #[test]
    fn times_are_written_in_round_steps() {
        let mut model = Model::at_ms(1_500);
        for zoom in -4..=8 {
            model.diagram.zoom = zoom;
            let ticks = Diagram::of(&model, 1_000.0, 200.0).ticks();
            assert!((2..=8).contains(&ticks.len()), "{zoom}: {ticks:?}");
        }
    }
}
