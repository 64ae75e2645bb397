//! The way of each message from its sender to where it arrived or was lost, for the space-time diagram.

use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::sim::{End, EventDetail, FlightId, PacketBody, SimEvent};

use crate::message::{kind, shape};
use crate::state::is_heartbeat;

/// The limit of traces in one branch.
pub(crate) const TRACES: usize = 8_000;
/// How many of its parent's traces a new branch has.
pub(crate) const INHERITED: usize = 3_000;

/// The way of one message.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct MessageTrace {
    pub flight: FlightId,
    /// The number of the event that ended it; 0 while the message is under way.
    pub event: u64,
    pub from: End,
    pub to: End,
    pub sent: Time,
    /// When it ended. While the message is under way, when it will arrive.
    pub ended: Time,
    pub lost: bool,
    /// Which part of the way the message made, in thousandths.
    pub per_mille: u32,
    pub heartbeat: bool,
    /// The CSS classes of its shape.
    pub class: &'static str,
    /// The key of its name.
    pub kind: &'static str,
}

impl MessageTrace {
    /// The trace of the message that an event ended, if it ended one.
    pub(crate) fn of(event: &SimEvent) -> Option<Self> {
        let (flight, from, to, sent, cargo, lost) = match &event.what {
            EventDetail::Delivered {
                flight,
                from,
                to,
                sent,
                cargo,
            } => (flight, from, to, sent, cargo, None),
            EventDetail::Lost {
                flight,
                from,
                to,
                sent,
                cargo,
                at_per_mille,
                ..
            } => (flight, from, to, sent, cargo, Some(*at_per_mille)),
            _ => return None,
        };
        let trace = Self::under_way(*flight, (*from, *to), (*sent, event.time), cargo);
        Some(Self {
            event: event.number,
            lost: lost.is_some(),
            per_mille: lost.unwrap_or(1_000),
            ..trace
        })
    }

    pub fn under_way(
        flight: FlightId,
        (from, to): (End, End),
        (sent, ended): (Time, Time),
        cargo: &PacketBody,
    ) -> Self {
        Self {
            flight,
            event: 0,
            from,
            to,
            sent,
            ended,
            lost: false,
            per_mille: 1_000,
            heartbeat: is_heartbeat(cargo),
            class: shape::of(cargo).class,
            kind: kind::kind_key(cargo),
        }
    }
}
