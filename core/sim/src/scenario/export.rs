//! Exports a run for other tools. Most of the data that an export needs is not kept, so the run is
//! executed again, in slices. A writer receives each event and message, and builds the text.

mod lanes;
mod perfetto;
mod shiviz;

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::IntoIter;
use core::iter::Peekable;

use super::record::RunRecord;
use super::write;
use crate::base::time::Time;
use crate::sim::{EventDetail, FlightId, Packet, Sim, SimAction, SimEvent, TimedAction};

/// The format of an exported run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A time line in the format of Chrome's traces, which Perfetto reads.
    Perfetto,
    /// A log with vector clocks, which ShiViz reads.
    ShiViz,
    /// A picture of all messages (SVG).
    Lanes,
}

/// Builds the exported text while a run is executed again.
trait Writer {
    /// A message was sent.
    fn sent(&mut self, sim: &Sim, flight: &Packet);
    /// An event has happened.
    fn event(&mut self, sim: &Sim, event: &SimEvent);
    /// The end of the run. Returns the whole text.
    fn finish(&mut self, sim: &Sim) -> String;
}

/// An export in progress.
pub struct Export {
    sim: Sim,
    interventions: Peekable<IntoIter<TimedAction>>,
    event: u64,
    time: Time,
    /// The message that was sent last.
    last: FlightId,
    writer: Box<dyn Writer>,
}

impl Export {
    /// Begins the export of a run.
    #[must_use]
    pub fn of(kind: Kind, record: RunRecord) -> Self {
        let mut sim = Sim::launch(record.config, record.seed);
        sim.take_events();
        let writer: Box<dyn Writer> = match kind {
            Kind::Perfetto => Box::new(perfetto::Perfetto::new(&sim)),
            Kind::ShiViz => Box::<shiviz::ShiViz>::default(),
            Kind::Lanes => Box::new(lanes::Lanes::new(&sim)),
        };
        let mut export = Self {
            sim,
            interventions: record.interventions.into_iter().peekable(),
            event: record.event,
            time: record.time,
            last: FlightId(0),
            writer,
        };
        export.tell();
        export
    }

    /// Executes at most this many events. Returns true at the end of the run.
    pub fn advance(&mut self, events: u64) -> bool {
        for _ in 0..events {
            let next = self.interventions.peek();
            let due = next.map_or(self.event, |next| next.event);
            if self.sim.events() < due {
                if !self.sim.step_event() {
                    return true;
                }
            } else if let Some(next) = self.interventions.next() {
                self.sim.run_to(next.event, next.time);
                self.sim.intervene(&next.intervention);
            } else {
                self.sim.run_to(self.event, self.time);
                return true;
            }
            self.tell();
        }
        false
    }

    /// Events executed so far, and events of the whole run.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        (self.sim.events(), self.event)
    }

    /// The cluster as it is at this moment.
    #[must_use]
    pub fn sim(&self) -> &Sim {
        &self.sim
    }

    /// Ends the export, and returns the text.
    #[must_use]
    pub fn finish(mut self) -> String {
        self.writer.finish(&self.sim)
    }

    fn tell(&mut self) {
        let last = self.last;
        for event in self.sim.take_events() {
            self.writer.event(&self.sim, &event);
            if let EventDetail::Lost { flight, .. } = event.what {
                self.last = self.last.max(flight);
            }
        }
        for flight in self.sim.packets().filter(|flight| last < flight.id) {
            self.writer.sent(&self.sim, flight);
            self.last = self.last.max(flight.id);
        }
    }
}

/// Describes an intervention in script syntax, if there is syntax for it.
fn described(intervention: &SimAction) -> String {
    write::action_line(intervention).unwrap_or_else(|| format!("{intervention:?}"))
}

/// Writes a run as a Rust test, which plays the run and compares its digest.
#[must_use]
pub fn as_rust_test(record: &RunRecord) -> String {
    let script = record.script();
    let lines = script.lines().map(|line| format!("{line}\n"));
    let script: String = lines.collect();
    format!(
        "//! A run exported from the playground. Executed again, it leads to the digest in its last line.\n\n\
         use otterkeeper_core::scenario::play;\n\n\
         const RUN: &str = r##\"\n{script}\"##;\n\n\
         #[test]\n\
         fn the_run_comes_to_its_digest() {{\n    \
             let sim = play(RUN).unwrap_or_else(|wrong| panic!(\"{{wrong}}\"));\n    \
             println!(\"{{}} events, {{:?}}\", sim.events(), sim.counterexamples());\n\
         }}\n"
    )
}
