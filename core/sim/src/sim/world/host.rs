//! The machine under a member, and the facts that its driver reports once a second, as a server's
//! does. Members report only if [`SimSettings`] gives them memory, or once a clock is far off.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use litemap::LiteMap;

use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::node::{Damage, DiskSpace, NodeInput, PeerReport};
use crate::raft::message::Message as RaftMessage;
use crate::sim::{Property, Sim, SimSettings, place_of};
use crate::wire::message::PeerMessage;

const REPORT_EVERY: Span = Span::from_ms(1_000);
/// The offset from which servers consider a clock unfit to lead.
const WRONG_CLOCK: Span = Span::from_ms(60_000);
/// Clocks that are this close agree, however they drift in the next minute.
const CLOSE_CLOCKS: Span = Span::from_ms(5_000);
/// The reports in a row after which a node trusts what they show about clocks.
const CONVINCING_REPORTS: usize = 5;
/// The share of a server with the smallest budget.
pub(crate) const AMPLE_SHARE: u64 = 16 << 20;
/// The value of `disk-reserve-bytes`.
const DISK_RESERVE: u64 = 256 << 20;

#[derive(Clone, Default)]
pub(crate) struct Host {
    /// The free space if the disk is nearly full.
    pub(crate) scarce_space: Option<u64>,
    /// The setting `leader-priority`.
    pub(crate) priority: u32,
    /// Whether the process has been asked to stop.
    pub(crate) is_stopping: bool,
    /// While a file is damaged, how many snapshots the process had saved when that was found.
    damaged_since: Option<u64>,
    /// What the process has last heard from each peer.
    heard: LiteMap<NodeId, PeerReport>,
}

/// The members take turns to report.
#[derive(Clone)]
pub(crate) struct Reports {
    pub(crate) due: Time,
    turn: u64,
    /// Whether disks randomly fill up, and files and snapshots get damaged.
    pub(crate) has_mishaps: bool,
    rng: Rng,
}

impl Reports {
    pub(crate) fn new(config: &SimSettings, rng: Rng) -> Self {
        Self {
            due: if config.shares.is_empty() {
                Time::NEVER
            } else {
                config.start
            },
            turn: 0,
            has_mishaps: config.mishaps,
            rng,
        }
    }
}

impl Host {
    /// Only the disk and the settings outlive a process.
    pub(crate) fn restart(&mut self) {
        *self = Self {
            scarce_space: self.scarce_space,
            priority: self.priority,
            ..Self::default()
        };
    }
}

impl Sim {
    pub(crate) fn share_of(&self, id: NodeId) -> Option<u64> {
        let shares = &self.config.shares;
        shares.get(place_of(id)).or(shares.last()).copied()
    }

    /// Gives every member enough memory, as an operator would.
    pub(crate) fn raise_budgets(&mut self) {
        if !self.config.shares.is_empty() {
            self.config.shares = Vec::from([AMPLE_SHARE]);
            for id in self.nodes() {
                self.notify(id, NodeInput::MemoryShare(Some(AMPLE_SHARE)));
            }
            // A real member restarts for that, and tells its peers in the handshake.
            self.nodes().for_each(|id| self.report(id));
        }
    }

    pub(crate) fn end_mishaps(&mut self) {
        self.reports.has_mishaps = false;
        for member in &mut self.members {
            member.machine.scarce_space = None;
        }
    }

    pub(crate) fn next_report(&mut self) {
        let members = self.members.len() as u64;
        let id = NodeId(self.reports.turn % members + 1);
        self.reports.turn += 1;
        self.reports.due = self.now + Span(REPORT_EVERY.0 / members);
        if self.reports.has_mishaps {
            self.draw_mishap(id);
        }
        self.report(id);
    }

    fn draw_mishap(&mut self, id: NodeId) {
        let rng = &mut self.reports.rng;
        let member = &mut self.members[place_of(id)];
        let is_full = member.machine.scarce_space.is_some();
        if rng.chance(if is_full { 250 } else { 80 }) {
            // With little space, a repair still fits. With none, it must wait.
            let space = if rng.chance(500) { 0 } else { DISK_RESERVE / 2 };
            member.machine.scarce_space = (!is_full).then_some(space);
        }
        if rng.chance(50) {
            member.machine.damaged_since = member.view().map(|view| view.snapshot_health().saved);
        }
    }

    /// Occasionally corrupts a snapshot part in transit.
    pub(crate) fn damage_in_transit(&mut self, message: &mut PeerMessage) {
        if self.reports.has_mishaps
            && let PeerMessage::Raft(RaftMessage::SnapshotPart { bytes, .. }) = message
            && self.reports.rng.chance(30)
        {
            *bytes = Bytes::from_static(&[0xFF; 4]);
        }
    }

    pub(crate) fn report(&mut self, id: NodeId) {
        let Some(view) = self.node(id).filter(|_| !self.is_paused(id)) else {
            return;
        };
        let saved = view.snapshot_health().saved;
        if view.has_every_write() && view.applied() < self.committed() {
            let text = format!("a backup from member {id} would lack committed entries");
            self.breach(Property::NoStaleReads, text);
        }
        let peers = self.peer_reports(id);
        let member = &mut self.members[place_of(id)];
        let machine = &mut member.machine;
        let mut space = DiskSpace::default();
        space.free = machine.scarce_space.unwrap_or(1 << 40);
        space.reserve = DISK_RESERVE;
        space.snapshot_file = member.disk.snapshot_bytes();
        let mut inputs = Vec::from([
            NodeInput::DiskSpace(space),
            NodeInput::PeerReports(peers),
            NodeInput::ProbeLeader,
        ]);
        // The scrubber reports damaged data in each pass, until a new snapshot has replaced it.
        if let Some(before) = machine.damaged_since {
            let mut damage = Damage::default();
            damage.data = saved == before;
            machine.damaged_since = damage.data.then_some(before);
            inputs.push(NodeInput::Damage(damage));
        }
        self.input(id, inputs);
        self.send_candidacy(id);
    }

    pub(crate) fn set_priority(&mut self, id: NodeId, priority: u32) {
        self.members[place_of(id)].machine.priority = priority;
        self.notify(id, NodeInput::LeaderPriority(priority));
    }

    fn send_candidacy(&mut self, from: NodeId) {
        let is_stopping = self.members[place_of(from)].machine.is_stopping;
        if let Some(view) = self.node(from)
            && let Some((leader, candidacy)) = view.candidacy(is_stopping)
            && self.hear(from, leader).is_some()
        {
            self.notify(leader, NodeInput::Candidacy { from, candidacy });
        }
    }

    /// What a member's process has last heard from each peer.
    fn peer_reports(&mut self, id: NodeId) -> Vec<PeerReport> {
        let heard = Vec::from_iter(self.nodes().filter_map(|peer| self.hear(peer, id)));
        let machine = &mut self.members[place_of(id)].machine;
        for (_, report) in machine.heard.iter_mut() {
            (report.clock_ahead, report.rejected) = (None, None);
        }
        for report in heard {
            machine.heard.insert(report.id, report);
        }
        machine.heard.values().copied().collect()
    }

    /// If a clock is far off, or was until now, gives the members the next few seconds' reports at
    /// once, and notes which clocks they must then know to be wrong.
    pub(crate) fn compare_clocks(&mut self) {
        let ahead = |id| self.clock(id).0.cast_signed() - self.now.0.cast_signed();
        let offsets = self.nodes().map(|id| (id, ahead(id)));
        let (wrong, right): (Vec<_>, Vec<_>) =
            offsets.partition(|(_, ahead)| ahead.unsigned_abs() > WRONG_CLOCK.0);
        if wrong.is_empty() && self.wrong_clocks.is_empty() {
            return;
        }
        if self.reports.due == Time::NEVER {
            self.reports.due = self.now;
        }
        for id in self.nodes() {
            let report = NodeInput::PeerReports(self.peer_reports(id));
            let member = &mut self.members[place_of(id)];
            (0..CONVINCING_REPORTS).for_each(|_| member.tell(report.clone()));
        }
        let is_certain = self.has_agreeing_majority(&right);
        self.wrong_clocks = if is_certain { wrong } else { Vec::new() };
    }

    /// Whether these clocks are close, and belong to a running majority of the members.
    fn has_agreeing_majority(&self, clocks: &[(NodeId, i64)]) -> bool {
        let offsets = || clocks.iter().map(|(_, ahead)| *ahead);
        let spread = offsets().max().unwrap_or(0) - offsets().min().unwrap_or(0);
        let is_witness = |id: NodeId| self.is_counted_on(id) && self.node(id).is_some();
        let witnesses = clocks.iter().filter(|(id, _)| is_witness(*id)).count();
        let members = self.latest_configuration().map(|all| all.members().len());
        spread.unsigned_abs() <= CLOSE_CLOCKS.0 && members.is_some_and(|all| 2 * witnesses > all)
    }

    /// What member `to` hears from `peer`, if they are connected.
    fn hear(&self, peer: NodeId, to: NodeId) -> Option<PeerReport> {
        let is_up = |from, to| self.link(from, to).up && self.is_admitted(from, to);
        let is_connected =
            peer != to && !self.is_paused(peer) && is_up(peer, to) && is_up(to, peer);
        let view = self.node(peer).filter(|_| is_connected)?;
        let mut report = PeerReport::new(peer);
        report.clock_ahead = self.clock(peer).0.checked_signed_diff(self.clock(to).0);
        report.memory_share = self.share_of(peer);
        report.lacks_room = view.verdicts().is_disk_nearly_full;
        report.is_corrupt = view.snapshot_health().mismatch.is_some();
        let rejected = view.rejected_snapshot().filter(|(from, _)| *from == to);
        report.rejected = rejected.map(|(_, index)| index);
        Some(report)
    }
}
