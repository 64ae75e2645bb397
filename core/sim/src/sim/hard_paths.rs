//! Counts the rare cases in which a fault interacts with one of a server's own mechanisms, or a
//! client takes a rare path through the API. Only members that run as shipped count: with a
//! server's optimisations, at the newest feature level.

use core::mem;

use super::{Sim, place_of};
use crate::base::id::{Index, NodeId};
use crate::config::FEATURE_LEVEL;
use crate::node::{NodeOutput, Note, SnapshotStage, View};
use crate::raft::note::{Note as RaftNote, Role};

macro_rules! hard_paths {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// How often each rare combination came up in members that ran as shipped.
        #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
        pub struct HardPaths {
            $($(#[$doc])* pub(super) $name: u64,)*
        }

        impl HardPaths {
            /// Names and counts, in the order of declaration.
            pub fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> + use<> {
                [$((stringify!($name), self.$name)),*].into_iter()
            }

            /// Adds the counts of another run.
            pub fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)*
            }
        }
    };
}

hard_paths! {
    /// A member showed a client a state that a crash then took from its own disk.
    reserve_replies_before_a_crash,
    leaders_lost_with_a_reserve,
    leaders_lost_in_a_joint_configuration,
    leaders_crashed_during_a_transfer,
    configurations_rolled_back,
    truncations_with_withheld_messages,
    crashes_while_saving_a_paced_snapshot,
    crashes_while_pulling_a_snapshot,
    leaders_changed_while_pulling_a_snapshot,
    /// When a paced snapshot was installed, the leader's log no longer continued it.
    paced_snapshots_overtaken_by_the_log,
    failed_saves_during_a_repair,
    crashes_with_a_full_tree,
    crashes_while_clients_may_only_delete,
    crashes_after_holding_back_writes,
    crashes_after_rejecting_a_snapshot,
    crashes_after_handing_over_for_a_full_disk,
    /// ZooKeeper clients kept their connections through a brief or partial fault.
    troubles_ridden_out,
    /// A leader handed over to a member of higher priority that had led or failed before.
    priority_handovers_after_a_wait,
    // The reference model in `swarm::api` counts the rest.
    one_shot_watches_fired_by_a_reconnect,
    one_shot_watches_kept_across_a_reconnect,
    deletes_of_znodes_with_child_watches,
    watches_resumed_inside_a_transaction,
    creates_with_a_single_permission,
    deletes_with_a_single_permission,
    protected_acls_inherited,
    writes_repeated_after_their_reply_was_dropped,
    writes_to_a_replaced_znode,
    restarts_amid_requests_without_a_session,
    writes_delivered_after_their_deadline,
    sessions_resumed_just_before_expiry,
    reads_in_read_only_sessions,
    refusals_in_read_only_sessions,
    reconfigs_completed,
    reconfigs_abandoned,
}

/// What a member's process had in progress after its last step.
#[derive(Clone, Copy, Default)]
pub(crate) struct Trail {
    /// The latest state that it has shown to a client.
    pub(super) shown: Index,
    is_shipped: bool,
    leads_with_reserve: bool,
    leads_joint: bool,
    transfers: bool,
    withholds: bool,
    saves_paced: bool,
    has_full_tree: bool,
    only_deletes: bool,
    has_held_back: bool,
    has_rejected: bool,
    has_handed_over: bool,
    configuration: Index,
    /// The snapshot that it pulls, and the leader that it last followed meanwhile.
    pulls: Option<(Index, Option<NodeId>)>,
}

impl Sim {
    pub(super) fn trail_step(&mut self, id: NodeId, outputs: &[NodeOutput]) {
        let member = &self.members[place_of(id)];
        let (mut trail, mut paths) = (member.trail, self.hard_paths);
        let Some(view) = member.view() else { return };
        trail.is_shipped = trail.is_shipped
            || view.machine().features() == FEATURE_LEVEL && self.config.has_server_options();
        if trail.is_shipped {
            for output in outputs {
                if let NodeOutput::Note(note) = output {
                    self.follow_note(note, view, &mut trail, &mut paths);
                }
            }
            trail.follow(view, &mut paths);
            (self.members[place_of(id)].trail, self.hard_paths) = (trail, paths);
        }
    }

    fn follow_note(&self, note: &Note, view: View<'_>, trail: &mut Trail, paths: &mut HardPaths) {
        match *note {
            Note::Raft(RaftNote::Truncated { .. }) => {
                paths.truncations_with_withheld_messages += u64::from(trail.withholds);
            }
            Note::Snapshot { last, stage } => match stage {
                SnapshotStage::Taken => trail.saves_paced = view.paces_snapshots(),
                SnapshotStage::InForce => trail.saves_paced = false,
                SnapshotStage::Offered => {
                    let leader = trail.pulls.map_or(view.leader(), |(_, leader)| leader);
                    (trail.saves_paced, trail.pulls) = (false, Some((last, leader)));
                }
                SnapshotStage::Installed => {
                    let is_ahead =
                        |view: View<'_>| view.paces_snapshots() && view.first_index() > last.next();
                    let is_overtaken = self.leader_view().is_some_and(is_ahead);
                    paths.paced_snapshots_overtaken_by_the_log += u64::from(is_overtaken);
                }
            },
            _ => {}
        }
    }

    /// A member's disk has lost a snapshot.
    pub(super) fn trail_failed_save(&mut self, id: NodeId) {
        let trail = self.members[place_of(id)].trail;
        self.hard_paths.failed_saves_during_a_repair += u64::from(trail.is_shipped);
    }

    /// A member's process has ended, and its disk holds what survived.
    pub(super) fn trail_crash(&mut self, id: NodeId) {
        let member = &mut self.members[place_of(id)];
        let (trail, paths) = (mem::take(&mut member.trail), &mut self.hard_paths);
        if trail.is_shipped {
            trail.end_leadership(paths);
            paths.reserve_replies_before_a_crash += u64::from(trail.shown > member.disk.last());
            paths.leaders_crashed_during_a_transfer += u64::from(trail.transfers);
            paths.crashes_while_saving_a_paced_snapshot += u64::from(trail.saves_paced);
            paths.crashes_while_pulling_a_snapshot += u64::from(trail.pulls.is_some());
            paths.crashes_with_a_full_tree += u64::from(trail.has_full_tree);
            paths.crashes_while_clients_may_only_delete += u64::from(trail.only_deletes);
            paths.crashes_after_holding_back_writes += u64::from(trail.has_held_back);
            paths.crashes_after_rejecting_a_snapshot += u64::from(trail.has_rejected);
            paths.crashes_after_handing_over_for_a_full_disk += u64::from(trail.has_handed_over);
        }
    }
}

impl Trail {
    fn follow(&mut self, view: View<'_>, paths: &mut HardPaths) {
        let leads = view.role() == Role::Leader;
        if !leads {
            self.end_leadership(paths);
        }
        self.leads_with_reserve = view.has_reserve();
        self.leads_joint = leads && view.configuration().is_joint();
        self.transfers = leads && view.transfer().is_some();
        self.withholds = view.withheld_bytes() > 0;
        let (verdicts, health) = (view.verdicts(), view.snapshot_health());
        let limit = verdicts.tree_limit;
        self.has_full_tree =
            limit.is_some_and(|limit| view.machine().tree().counted_bytes() >= limit.bytes);
        self.only_deletes = verdicts.only_deletes;
        self.has_held_back = health.held_back.0 > 0;
        self.has_rejected = health.rejected.is_some();
        self.has_handed_over = verdicts.handover.is_some();

        let before = mem::replace(&mut self.configuration, view.configuration_index());
        paths.configurations_rolled_back += u64::from(self.configuration < before);

        self.pulls.take_if(|(last, _)| *last <= view.applied());
        if let Some((_, leader)) = &mut self.pulls
            && view.leader().is_some()
        {
            let has_changed = mem::replace(leader, view.leader()) != view.leader();
            paths.leaders_changed_while_pulling_a_snapshot += u64::from(has_changed);
        }
    }

    fn end_leadership(&self, paths: &mut HardPaths) {
        paths.leaders_lost_with_a_reserve += u64::from(self.leads_with_reserve);
        paths.leaders_lost_in_a_joint_configuration += u64::from(self.leads_joint);
    }
}
