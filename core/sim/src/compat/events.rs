//! Interventions, messages under way, and the events that contain them.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use otterkeeper_node::compat::convert::{each, maybe};
use otterkeeper_node::frozen;
use serde::{Deserialize, Serialize};

use super::properties::Violation;
use crate::base::id::{ConnId, NodeId, WriteId};
use crate::base::time::{Span, Time};
use crate::node::Note;
use crate::playback::recording::Recording;
use crate::raft::halt::Halt;
use crate::recipe::RecipeCommand;
use crate::request::{CloseReason, Reply, Request, WatchEvent};
use crate::sim::{
    ClientEvent, ClientId, End, EventDetail, FlightId, LossReason, Packet, PacketBody, Sim,
    SimAction, SimEvent, TimedAction,
};
use crate::wire::message::Message;

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    enum Intervention => SimAction {
        Kill(NodeId),
        Crash { node: NodeId, keep: u32 },
        Restart(NodeId),
        Pause(NodeId),
        Resume(NodeId),
        Isolate(NodeId),
        Rejoin(NodeId),
        Cut { from: NodeId, to: NodeId },
        Heal { from: NodeId, to: NodeId },
        HealAll,
        Loss { link: Option<(NodeId, NodeId)>, per_mille: u32 },
        Delay { link: Option<(NodeId, NodeId)>, min: Span, max: Span },
        Duplicate { link: Option<(NodeId, NodeId)>, per_mille: u32 },
        Reorder { link: Option<(NodeId, NodeId)>, per_mille: u32 },
        DropFlight(FlightId),
        DelayFlight { flight: FlightId, by: Span },
        DuplicateFlight(FlightId),
        DeliverFlight(FlightId),
        FreezeDisk(NodeId),
        ThawDisk(NodeId),
        SlowDisk { node: NodeId, min: Span, max: Span },
        Campaign(NodeId),
        TakeSnapshot(NodeId),
        OpenClient { client: ClientId, node: NodeId },
        Client { client: ClientId, request: Request },
        CloseClient(ClientId),
        KillClient(ClientId),
        DropClient(ClientId),
        Workload { ops_per_second: u32 },
        Faults(bool),
        Transfer { from: NodeId, to: Option<NodeId> },
        CancelTransfer(NodeId),
        Members { node: NodeId, voters: Vec<NodeId>, learners: Vec<NodeId> },
        Wipe(NodeId),
        PauseClient(ClientId),
        ResumeClient(ClientId),
        Recipe { client: ClientId, wish: RecipeCommand },
        Clog { from: NodeId, to: NodeId },
        Unclog { from: NodeId, to: NodeId },
        ClockRate { node: NodeId, per_mille: u32 },
        ClockJump { node: NodeId, by: Span },
        OpenClientWith {
            client: ClientId,
            servers: Vec<NodeId>,
            timeout_ms: u32,
            read_only: bool,
            repeat: bool,
        },
        Store { client: ClientId, path: String, value: String, fenced: bool },
        CopyDisk(NodeId),
        PutBackDisk(NodeId),
    }
    lacks _
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
    struct TimedIntervention => TimedAction {
        event: u64,
        time: Time,
        intervention: Intervention,
    }
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    enum Cargo => PacketBody {
        Peer(Arc<Message> as shared),
        PeerLost,
        Open { conn: ConnId },
        Request { conn: ConnId, tag: u64, request: Request },
        Reply { conn: ConnId, tag: u64, reply: Reply },
        Watch { conn: ConnId, event: WatchEvent },
        End { conn: ConnId, reason: Option<CloseReason> },
    }
    lacks _
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    struct Flight => Packet {
        id: FlightId,
        from: End,
        to: End,
        sent: Time,
        arrives: Time,
        cargo: Cargo,
    }
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    enum SimEventKind => EventDetail {
        Note { node: NodeId, note: Note },
        Delivered { flight: FlightId, from: End, to: End, sent: Time, cargo: Cargo },
        Lost {
            flight: FlightId,
            from: End,
            to: End,
            sent: Time,
            cargo: Cargo,
            at_per_mille: u32,
            why: LossReason,
        },
        Synced { node: NodeId, write: WriteId },
        Booted { node: NodeId },
        Died { node: NodeId, lost: u32 },
        Halted { node: NodeId, why: Halt },
        Client { client: ClientId, event: ClientEvent },
        Intervened(Intervention),
        Violated(Violation),
    }
    lacks _
}

frozen! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    struct Event => SimEvent {
        number: u64,
        time: Time,
        what: SimEventKind,
    }
}

fn shared<A: Clone, B: From<A>>(value: Arc<A>) -> Arc<B> {
    Arc::new(Arc::unwrap_or_clone(value).into())
}

impl Intervention {
    pub fn members(&self) -> impl Iterator<Item = NodeId> + use<> {
        SimAction::from(self.clone()).members()
    }
}

impl Cargo {
    #[must_use]
    pub const fn conn(&self) -> Option<ConnId> {
        match self {
            Self::Peer(_) | Self::PeerLost => None,
            Self::Open { conn }
            | Self::Request { conn, .. }
            | Self::Reply { conn, .. }
            | Self::Watch { conn, .. }
            | Self::End { conn, .. } => Some(*conn),
        }
    }
}

impl Packet {
    pub(crate) fn as_flight(&self) -> Option<&Flight> {
        self.compat.get(|| self.clone().try_into().ok()).as_ref()
    }
}

impl Sim {
    #[deprecated(note = "use `intervene`")]
    pub fn apply(&mut self, intervention: &Intervention) {
        self.intervene(&intervention.clone().into());
    }

    #[deprecated(note = "use `actions`")]
    pub fn interventions(&self) -> impl Iterator<Item = &TimedIntervention> {
        let convert = || each(self.actions().cloned());
        self.compat.interventions.get(convert).iter()
    }

    #[deprecated(note = "use `actions`")]
    pub fn deeds(&self) -> impl Iterator<Item = &TimedIntervention> {
        self.interventions()
    }

    #[deprecated(note = "use `packets`")]
    pub fn flights(&self) -> impl Iterator<Item = &Flight> {
        self.packets().filter_map(Packet::as_flight)
    }

    #[deprecated(note = "use `packet`")]
    pub fn flight(&self, id: FlightId) -> Option<&Flight> {
        self.packet(id)?.as_flight()
    }

    #[deprecated(note = "use `take_events`")]
    pub fn take_log(&mut self) -> Vec<Event> {
        each(self.take_events())
    }
}

impl Recording {
    #[deprecated(note = "use `find_packet`")]
    pub fn message(&self, id: FlightId) -> Option<Flight> {
        maybe(self.find_packet(id))
    }

    #[deprecated(note = "use `advance`")]
    pub fn step(&mut self, log: &mut Vec<Event>) -> bool {
        let mut events = Vec::new();
        let has_advanced = self.advance(&mut events);
        log.append(&mut each(events));
        has_advanced
    }
}
