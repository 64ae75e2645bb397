//! The faults of the tables.

use strum::VariantArray;

use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::{Damage, NodeInput};
use crate::sim::verify::monitor::SLOWEST_SYNC;
use crate::sim::{Sim, SimAction, place_of};

#[derive(Clone, Copy, PartialEq, Eq, Debug, VariantArray)]
pub(super) enum MemberFault {
    Crash,
    /// A crash that does not close the peers' connections.
    PowerLoss,
    /// The process is started again at once, as by a supervisor.
    Restart,
    Pause,
    CutOff,
    /// No message of the member arrives.
    Mute,
    /// No message reaches the member.
    Deaf,
    HungDisk,
    SlowDisk,
    /// The disk reports no room, and cannot store a snapshot.
    FullDisk,
    /// The member restarts on an empty disk.
    LostDisk,
    /// The data directory is deleted while the member runs.
    LostDirectory,
    WrongClock,
}

impl MemberFault {
    pub(super) const ALL: &[Self] = Self::VARIANTS;

    pub(super) fn start(self, sim: &mut Sim, node: NodeId) {
        let others = sim.nodes().filter(|id| *id != node);
        match self {
            Self::Crash => sim.intervene(&SimAction::Kill(node)),
            Self::PowerLoss => sim.intervene(&SimAction::Unplug(node)),
            Self::Restart => {
                sim.intervene(&SimAction::Kill(node));
                sim.intervene(&SimAction::Restart(node));
            }
            Self::Pause => sim.intervene(&SimAction::Pause(node)),
            Self::CutOff => sim.intervene(&SimAction::Isolate(node)),
            Self::Mute => others.for_each(|to| cut(sim, node, to)),
            Self::Deaf => others.for_each(|from| cut(sim, from, node)),
            Self::HungDisk => sim.intervene(&SimAction::FreezeDisk(node)),
            Self::SlowDisk => slow_down(sim, node, SLOWEST_SYNC),
            Self::FullDisk => {
                let member = &mut sim.members[place_of(node)];
                member.machine.scarce_space = Some(0);
                member.disk.sound_parts = Some(0);
            }
            Self::LostDisk => sim.intervene(&SimAction::Wipe(node)),
            Self::LostDirectory => {
                let mut damage = Damage::default();
                damage.directory = true;
                sim.notify(node, NodeInput::Damage(damage));
            }
            Self::WrongClock => {
                let by = Span::from_ms(3_600_000);
                sim.intervene(&SimAction::ClockJump { node, by });
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum LinkFault {
    Cut,
    CutBack,
    CutBothWays,
}

impl LinkFault {
    pub(super) const ALL: [Self; 3] = [Self::Cut, Self::CutBack, Self::CutBothWays];
}

#[derive(Clone, Copy)]
pub(super) enum Fault {
    Member(MemberFault, NodeId),
    Link(LinkFault, NodeId, NodeId),
}

impl Fault {
    pub(super) fn start(self, sim: &mut Sim) {
        match self {
            Self::Member(kind, id) => kind.start(sim, id),
            Self::Link(LinkFault::Cut, from, to) => cut(sim, from, to),
            Self::Link(LinkFault::CutBack, from, to) => cut(sim, to, from),
            Self::Link(LinkFault::CutBothWays, from, to) => {
                cut(sim, from, to);
                cut(sim, to, from);
            }
        }
    }

    /// Whether this is a fault of the member, or of one of its links.
    pub(super) fn affects(self, id: NodeId) -> bool {
        match self {
            Self::Member(_, member) => id == member,
            Self::Link(_, from, to) => id == from || id == to,
        }
    }

    /// Whether this is a fault of one link that loses the messages in this direction.
    pub(super) fn cuts(self, sender: NodeId, receiver: NodeId) -> bool {
        let Self::Link(kind, from, to) = self else {
            return false;
        };
        let (is_forth, is_back) = (
            (from, to) == (sender, receiver),
            (to, from) == (sender, receiver),
        );
        match kind {
            LinkFault::Cut => is_forth,
            LinkFault::CutBack => is_back,
            LinkFault::CutBothWays => is_forth || is_back,
        }
    }

    /// Repairs the storage faults, which healing a cluster does not cover.
    pub(super) fn repair_storage(self, sim: &mut Sim) {
        for member in &mut sim.members {
            member.disk.sound_parts = None;
        }
        if let Self::Member(MemberFault::LostDirectory, id) = self {
            sim.notify(id, NodeInput::Damage(Damage::default()));
        }
    }
}

pub(super) fn slow_down(sim: &mut Sim, node: NodeId, sync: Span) {
    let (min, max) = (sync, sync);
    sim.intervene(&SimAction::SlowDisk { node, min, max });
}

fn cut(sim: &mut Sim, from: NodeId, to: NodeId) {
    sim.intervene(&SimAction::Cut { from, to });
}
