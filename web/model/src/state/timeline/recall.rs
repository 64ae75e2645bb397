//! Looks into the past. The page keeps no old messages, logs or trees: it executes the moment in
//! question again, from the checkpoint before it.

use otterkeeper_sim::sim::{FlightId, Packet, Sim};

use super::run::step;
use crate::state::{MessageTrace, Model, Run, ended};
use crate::view_state::Selection;

impl Model {
    /// Remembers the selected message, or finds it again.
    pub(crate) fn recall_message(&mut self) {
        let Some(Selection::Message(id)) = self.focus.selection else {
            self.focus.message = None;
            return;
        };
        if let Some(flight) = self.cluster().packet(id) {
            self.focus.message = Some(flight.clone());
        } else if self
            .focus
            .message
            .as_ref()
            .is_none_or(|known| known.id != id)
        {
            let trace = self.trace_of(id).copied();
            self.focus.message = trace.and_then(|trace| self.run.end_of(&trace));
        }
    }

    /// The trace of a message that has ended, as long as the branch remembers it.
    pub fn trace_of(&self, id: FlightId) -> Option<&MessageTrace> {
        self.run.traces().iter().rfind(|trace| trace.flight == id)
    }
}

impl Run {
    /// The cluster just before an event of the present branch.
    pub(crate) fn before(&self, event: u64) -> Option<Sim> {
        let branch = self.current();
        let checkpoint = branch.checkpoints.iter().rfind(|one| one.event < event)?;
        let (mut sim, mut done) = ((*checkpoint.sim).clone(), checkpoint.done);
        while sim.events() + 1 < event && step(&mut sim, &branch.interventions, &mut done) {
            sim.take_events();
        }
        Some(sim)
    }

    /// The message of a trace, at its end.
    fn end_of(&self, trace: &MessageTrace) -> Option<Packet> {
        if let Some(recording) = &self.recording {
            return recording.find_packet(trace.flight);
        }
        let branch = self.current();
        let checkpoint = branch
            .checkpoints
            .iter()
            .rfind(|checkpoint| checkpoint.event < trace.event)?;
        let (mut sim, mut done) = ((*checkpoint.sim).clone(), checkpoint.done);
        while sim.events() <= trace.event {
            if !step(&mut sim, &branch.interventions, &mut done) {
                return None;
            }
            let mut events = sim.take_events().into_iter();
            let found = events.find_map(|event| {
                Some(ended(&event)?.0).filter(|packet| packet.id == trace.flight)
            });
            if found.is_some() {
                return found;
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{Intervene, Travel, Ui};
    use otterkeeper_sim::base::time::Span;

    #[test]
    fn a_message_that_has_ended_is_the_one_that_was_under_way() {
        let mut model = Model::at_ms(900);
        model.update(Intervene::Loss(100));
        model.update(Intervene::Load(50));
        model.seek(Span::from_ms(1_500));
        // The visitor drops one message.
        model.update(Ui::SelectMessage { forward: true });
        let dropped = model.message().map(|flight| flight.id).expect("some");
        model.update(Intervene::DropMessage);
        model.seek(Span::from_ms(2_500));
        let now = model.sim().digest();
        let traces: Vec<MessageTrace> = model.run.traces().to_vec();
        let by_hand = traces.iter().position(|trace| trace.flight == dropped);
        let (mut seen, mut lost) = (0, 0);
        for place in (0..traces.len()).step_by(31).chain(by_hand) {
            let trace = traces[place];
            model.update(Ui::Select(Some(Selection::Message(trace.flight))));
            let past = model.focus.message.clone().expect("it is found again");
            assert_eq!((past.sent, past.arrives), (trace.sent, trace.ended));
            assert_eq!(model.sim().digest(), now, "nothing has moved");
            lost += usize::from(trace.lost);
            // A message that is lost at once is never in flight.
            let middle = (trace.sent.0 + trace.ended.0) / 2 - model.sim().settings().start.0;
            model.update(Travel::ToFlight(trace.flight, Span(middle)));
            if let Some(flight) = model.message() {
                assert_eq!((flight.from, flight.to), (past.from, past.to));
                assert_eq!((flight.sent, &flight.body), (past.sent, &past.body));
                seen += 1;
            }
            model.seek(Span::from_ms(2_500));
        }
        assert!(20 < seen && 0 < lost, "{seen} seen, {lost} lost");
        // Before it was sent there is no such message.
        model.update(Ui::Select(Some(Selection::Message(dropped))));
        model.seek(Span::from_ms(1_000));
        assert_eq!(
            (model.focus.selection, model.focus.message.is_some()),
            (None, false)
        );
    }
}
