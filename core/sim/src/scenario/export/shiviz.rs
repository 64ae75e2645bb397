//! Writes a run as a log with vector clocks, for ShiViz with its usual expression
//! `(?<event>.*)\n(?<host>\S*) (?<clock>{.*})`: one line for the event, and one for its host and
//! clock. Members and clients are hosts. A message carries the clock of its sender, and the
//! receiver takes the greater of each pair (Mattern; Fidge).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::Writer;
use crate::base::time::Time;
use crate::scenario::format::{describe, packet_body};
use crate::sim::{End, EventDetail, FlightId, Packet, Sim, SimEvent};

/// The event count of each host, by host index. Missing hosts count as zero.
type Clock = Vec<u64>;

#[derive(Default)]
pub(super) struct ShiViz {
    text: String,
    hosts: Vec<(End, Clock)>,
    carried: Vec<Carried>,
}

/// A message in flight, with the clock of its sender.
struct Carried {
    flight: FlightId,
    clock: Clock,
    way: (End, End, Time),
}

impl ShiViz {
    fn place(&mut self, end: End) -> usize {
        let known = self.hosts.iter().position(|(host, _)| *host == end);
        known.unwrap_or_else(|| {
            self.hosts.push((end, Clock::new()));
            self.hosts.len() - 1
        })
    }

    /// Writes an event at a host, and returns the host's vector clock.
    fn happens(&mut self, at: End, text: &str) -> Clock {
        let place = self.place(at);
        let clock = &mut self.hosts[place].1;
        clock.resize(clock.len().max(place + 1), 0);
        clock[place] += 1;
        let clock = clock.clone();
        let line = text.lines().next().unwrap_or_default();
        let _ = write!(self.text, "{line}\n{} {{", host(at));
        let mut comma = "";
        for ((end, _), count) in self
            .hosts
            .iter()
            .zip(&clock)
            .filter(|(_, count)| 0 < **count)
        {
            let _ = write!(self.text, "{comma}\"{}\":{count}", host(*end));
            comma = ", ";
        }
        self.text += "}\n";
        clock
    }

    /// Removes a message that has arrived, and returns its clock.
    fn arrived(&mut self, flight: FlightId) -> Option<Clock> {
        let place = self.carried.iter().position(|one| one.flight == flight)?;
        Some(self.carried.swap_remove(place).clock)
    }
}

impl Writer for ShiViz {
    fn sent(&mut self, sim: &Sim, flight: &Packet) {
        // A duplicate made by the network has the clock of its original.
        let way = (flight.from, flight.to, flight.sent);
        let mut all = self.carried.iter();
        let original = all.find(|one| flight.sent < sim.now() && one.way == way);
        let clock = match original {
            Some(original) => original.clock.clone(),
            None => {
                let text = packet_body(&flight.body);
                self.happens(flight.from, &format!("sends #{} {text}", flight.id.0))
            }
        };
        let flight = flight.id;
        self.carried.push(Carried { flight, clock, way });
    }

    fn event(&mut self, _sim: &Sim, event: &SimEvent) {
        let text = || describe(&event.what, true);
        let (at, text) = match &event.what {
            EventDetail::Delivered {
                flight,
                to,
                body: got,
                ..
            } => {
                let sent = self.arrived(*flight).unwrap_or_default();
                let place = self.place(*to);
                let clock = &mut self.hosts[place].1;
                clock.resize(clock.len().max(sent.len()), 0);
                for (known, count) in clock.iter_mut().zip(sent) {
                    *known = count.max(*known);
                }
                (
                    *to,
                    Some(format!("gets #{} {}", flight.0, packet_body(got))),
                )
            }
            EventDetail::Lost {
                flight,
                from,
                body: lost,
                ..
            } => {
                if self.arrived(*flight).is_some() {
                    // No host sees the loss of a message on its way.
                    return;
                }
                (
                    *from,
                    Some(format!("sends #{} {}", flight.0, packet_body(lost))),
                )
            }
            EventDetail::Note { node, .. }
            | EventDetail::Booted { node }
            | EventDetail::Died { node, .. }
            | EventDetail::Halted { node, .. } => (End::Node(*node), text()),
            EventDetail::Client { client, .. } => (End::Client(*client), text()),
            EventDetail::Synced { .. } | EventDetail::Intervened(_) | EventDetail::Violated(_) => {
                return;
            }
        };
        if let Some(text) = text {
            self.happens(at, &text);
        }
    }

    fn finish(&mut self, _sim: &Sim) -> String {
        core::mem::take(&mut self.text)
    }
}

fn host(end: End) -> String {
    match end {
        End::Node(id) => format!("node-{id}"),
        End::Client(id) => format!("client-{}", id.0),
    }
}
