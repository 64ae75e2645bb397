//! The route of each message from its sender to where it arrived or was lost, for the space-time
//! diagram.

use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::sim::{End, EventDetail, FlightId, Packet, SimEvent};

use crate::message::{kind, shape};
use crate::state::is_heartbeat;

/// The maximum number of traces per branch.
pub(crate) const TRACES: usize = 8_000;
/// How many of its parent's traces a new branch has.
pub(crate) const INHERITED: usize = 3_000;

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct MessageTrace {
    pub flight: FlightId,
    /// The number of the event that ended it; 0 while the message is in flight.
    pub event: u64,
    pub from: End,
    pub to: End,
    pub sent: Time,
    /// When it ended. While the message is in flight, when it will arrive.
    pub ended: Time,
    pub lost: bool,
    /// How far the message travelled, in thousandths of its route.
    pub per_mille: u32,
    pub heartbeat: bool,
    /// The CSS classes of its shape.
    pub class: &'static str,
    /// The translation key of its name.
    pub kind: &'static str,
}

impl MessageTrace {
    /// The trace of the message that an event ended, if it ended one.
    pub(crate) fn of(event: &SimEvent) -> Option<Self> {
        let (flight, lost) = ended(event)?;
        let trace = Self::under_way(&flight);
        Some(Self {
            event: event.number,
            lost: lost.is_some(),
            per_mille: lost.unwrap_or(1_000),
            ..trace
        })
    }

    pub fn under_way(flight: &Packet) -> Self {
        Self {
            flight: flight.id,
            event: 0,
            from: flight.from,
            to: flight.to,
            sent: flight.sent,
            ended: flight.arrives,
            lost: false,
            per_mille: 1_000,
            heartbeat: is_heartbeat(&flight.body),
            class: shape::of(&flight.body).class,
            kind: kind::kind_key(&flight.body),
        }
    }
}

/// The message that an event ended, and after how many thousandths of its way it was lost.
pub fn ended(event: &SimEvent) -> Option<(Packet, Option<u32>)> {
    let (EventDetail::Delivered {
        flight,
        from,
        to,
        sent,
        body,
    }
    | EventDetail::Lost {
        flight,
        from,
        to,
        sent,
        body,
        ..
    }) = &event.what
    else {
        return None;
    };
    let lost = match event.what {
        EventDetail::Lost { at_per_mille, .. } => Some(at_per_mille),
        _ => None,
    };
    let packet = Packet::new(*flight, *from, *to, *sent, event.time, body.clone());
    Some((packet, lost))
}
