//! The causes and effects of a message, or of the present state of a node. One event can have
//! caused another if it came before it at the same node or client, or if a message went from the
//! one to the other (Lamport's "happened before").

use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::sim::{End, EventDetail, FlightId, SimEvent};

use crate::state::{MessageTrace, Model};
use crate::view_state::Selection;
use crate::wording::{self, Actor};

/// The causes and effects of one selection.
pub struct Lens {
    flight: Option<FlightId>,
    /// For each node or client: the time up to which its events are causes, and the time from which
    /// they can be effects.
    ends: Vec<(End, Time, Time)>,
}

impl Lens {
    /// The lens on the selection, if the visitor has turned it on.
    pub fn of(model: &Model) -> Option<Self> {
        if !model.diagram.lens {
            return None;
        }
        let traces = model.run.traces();
        let mut lens = Self {
            flight: None,
            ends: Vec::new(),
        };
        match model.focus.selection? {
            Selection::Link(..) => return None,
            Selection::Node(id) => {
                let now = model.cluster().now();
                let (before, after) = lens.end(End::Node(id));
                (*before, *after) = (now, now);
            }
            Selection::Message(id) => {
                lens.flight = Some(id);
                if let Some(trace) = traces.iter().find(|trace| trace.flight == id) {
                    *lens.end(trace.from).0 = trace.sent;
                    if has_arrived(trace) {
                        *lens.end(trace.to).1 = trace.ended;
                    }
                } else {
                    let flight = model.cluster().packet(id)?;
                    *lens.end(flight.from).0 = flight.sent;
                }
            }
        }
        // Traces are sorted by end time, so one pass finds all causes and another all effects.
        for trace in traces.iter().rev() {
            if has_arrived(trace) && trace.ended <= lens.at(trace.to).0 {
                let (before, _) = lens.end(trace.from);
                *before = trace.sent.max(*before);
            }
        }
        for trace in traces {
            if has_arrived(trace) && lens.at(trace.from).1 <= trace.sent {
                let (_, after) = lens.end(trace.to);
                *after = trace.ended.min(*after);
            }
        }
        Some(lens)
    }

    /// Up to when the events of an end are causes, and since when they can be effects.
    pub fn at(&self, end: End) -> (Time, Time) {
        let known = self.ends.iter().find(|(known, ..)| *known == end);
        known.map_or((Time(0), Time::NEVER), |(_, before, after)| {
            (*before, *after)
        })
    }

    /// Whether a message is selected, or is a cause or a possible effect.
    pub fn shows(&self, trace: &MessageTrace) -> bool {
        self.flight == Some(trace.flight)
            || has_arrived(trace) && trace.ended <= self.at(trace.to).0
            || self.at(trace.from).1 <= trace.sent
    }

    /// Whether an event is a cause or a possible effect. Broken invariants always are.
    pub fn tells(&self, event: &SimEvent) -> bool {
        let touches = |end| {
            let (before, after) = self.at(end);
            event.time <= before || after <= event.time
        };
        match &event.what {
            EventDetail::Lost { flight, .. } => self.flight == Some(*flight),
            EventDetail::Intervened(one) => one.members().any(|id| touches(End::Node(id))),
            what => match wording::actor(what) {
                Actor::Node(id) => touches(End::Node(id)),
                Actor::Client(id) => touches(End::Client(id)),
                Actor::Visitor | Actor::Check => true,
            },
        }
    }

    fn end(&mut self, end: End) -> (&mut Time, &mut Time) {
        let place = self.ends.iter().position(|(known, ..)| *known == end);
        let place = place.unwrap_or_else(|| {
            self.ends.push((end, Time(0), Time::NEVER));
            self.ends.len() - 1
        });
        let (_, before, after) = &mut self.ends[place];
        (before, after)
    }
}

fn has_arrived(trace: &MessageTrace) -> bool {
    trace.event > 0 && !trace.lost
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{Client, Intervene, Lanes, Ui};
    use otterkeeper_sim::base::time::Span;

    /// Follows messages one by one: each leads to those that were sent where it had arrived.
    fn reached(traces: &[MessageTrace], from: usize, forward: bool) -> Vec<bool> {
        let leads = |a: &MessageTrace, b: &MessageTrace| {
            has_arrived(a) && a.to == b.from && a.ended <= b.sent
        };
        let mut reached = vec![false; traces.len()];
        let mut open = vec![from];
        while let Some(here) = open.pop() {
            for (there, trace) in traces.iter().enumerate() {
                let (a, b) = if forward {
                    (&traces[here], trace)
                } else {
                    (trace, &traces[here])
                };
                if !reached[there] && leads(a, b) {
                    reached[there] = true;
                    open.push(there);
                }
            }
        }
        reached
    }

    #[test]
    fn causes_and_effects_are_those_that_messages_connect() {
        let mut model = Model::at_ms(900);
        model.update(Lanes::ToggleLens);
        model.update(Client::Write(None));
        model.update(Intervene::Loss(200));
        model.seek(Span::from_ms(1_200));
        let traces: Vec<MessageTrace> = model.run.traces().to_vec();
        assert!(200 < traces.len() && traces.iter().any(|trace| trace.lost));
        let (mut shown, mut hidden) = (0, 0);
        for place in (0..traces.len()).step_by(23) {
            let select = Selection::Message(traces[place].flight);
            model.update(Ui::Select(Some(select)));
            let lens = Lens::of(&model).expect("a message is selected");
            let causes = reached(&traces, place, false);
            let effects = reached(&traces, place, true);
            for (other, trace) in traces.iter().enumerate() {
                let connected = other == place || causes[other] || effects[other];
                assert_eq!(
                    lens.shows(trace),
                    connected,
                    "{trace:?} of {:?}",
                    traces[place]
                );
                shown += usize::from(connected);
                hidden += usize::from(!connected);
            }
        }
        assert!(100 < shown && 100 < hidden, "{shown} shown, {hidden} not");
        // Only the past of a node is known.
        model.update(Ui::Select(Some(Selection::Node(
            model.leader().expect("one"),
        ))));
        let lens = Lens::of(&model).expect("a node is selected");
        assert!(traces.iter().any(|trace| lens.shows(trace)));
        model.update(Lanes::ToggleLens);
        assert!(Lens::of(&model).is_none());
    }
}
