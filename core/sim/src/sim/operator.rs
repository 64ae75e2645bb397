//! What operators and the server's driver do apart from interventions: upgrades, restores and clock
//! changes.

use alloc::format;
use alloc::vec::Vec;

use super::verify::check::Checker;
use super::verify::monitor::serves;
use super::verify::oracle::Oracle;
use super::world::disk::Disk;
use super::{Property, Sim, SimAction, SimSettings};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::config::{FEATURE_LEVEL, Flaw, LEASE_LEVEL};
use crate::members::MemberRole;
use crate::node::{Inheritance, NodeInput, SnapshotImage};
use crate::wire::message::PeerMessage;

impl Sim {
    /// Plants a flaw in every member, now and after each restart, and in new clients. It has no
    /// effect without the feature `planted`.
    pub fn plant(&mut self, flaw: Flaw) {
        self.flaw = Some(flaw);
        for member in &mut self.members {
            member.tell(NodeInput::Plant(flaw));
        }
    }

    /// The inputs that a node gets before its first step.
    pub(crate) fn first_notices(&self) -> Vec<NodeInput> {
        let later = self.flaw.filter(|_| self.flaw != self.config.planted);
        let notices = later.map(NodeInput::Plant).into_iter();
        notices
            .chain([NodeInput::FoundingLevel(self.config.level)])
            .collect()
    }

    pub(crate) fn notify(&mut self, id: NodeId, notice: NodeInput) {
        self.input(id, Vec::from([notice]));
    }

    /// Sets a member's clock forward, and leaves it to the members to notice.
    pub(crate) fn jump_clock(&mut self, id: NodeId, by: Span) {
        let now = self.now;
        if let Some(member) = self.member_mut(id) {
            member.change_clock(|clock| clock.jump(by));
            member.observed.slow_at = Some(now);
            self.clocks.jumped(by);
            self.monitor.jumped_at = now;
        }
    }

    /// Restarts a member as a version that supports this feature level.
    pub(crate) fn install_version(&mut self, id: NodeId, level: u32) {
        let keep = self.draw_kept(id);
        self.kill(id, keep);
        if let Some(member) = self.member_mut(id) {
            member.level = level;
        }
        self.boot(id);
    }

    /// Asks the leader for the newest feature level.
    #[doc(hidden)]
    pub fn raise_level(&mut self) {
        self.intervene(&SimAction::RaiseLevel(FEATURE_LEVEL));
    }

    pub(super) fn ask_for_level(&mut self, level: u32) {
        let supports = |id: &NodeId| self.member(*id).is_some_and(|member| member.level >= level);
        if let Some(leader) = self.leader().filter(supports) {
            self.notify(leader, NodeInput::RaiseLevel { tag: 0, level });
        }
    }

    /// Whether a member runs an earlier version.
    pub(crate) fn is_old(&self, id: NodeId) -> bool {
        self.member(id)
            .is_some_and(|member| member.level < FEATURE_LEVEL)
    }

    /// Whether a member ignores this message because it runs an earlier version. It may only be
    /// asked for its level.
    pub(crate) fn is_too_new(&mut self, id: NodeId, message: &PeerMessage) -> bool {
        let ignores = self
            .member(id)
            .is_some_and(|member| message.level() > member.level);
        if ignores && !matches!(message, PeerMessage::AskLevel { .. }) {
            let text = format!("member {id} was sent {message:?}");
            self.breach(Property::FeatureLevelSupported, text);
        }
        ignores
    }

    /// Checks that the cluster's feature level, as this member sees it, is supported by all
    /// members, and that the member serves no session at a level without leases.
    pub(crate) fn judge_level(&mut self, id: NodeId) {
        let Some(view) = self.node(id) else {
            return;
        };
        let level = view.machine().features();
        if (1..LEASE_LEVEL).contains(&level) && serves(view) {
            let text = format!("member {id} serves at feature level {level}");
            return self.breach(Property::OneHolder, text);
        }
        let is_below = |id| self.member(id).is_some_and(|member| member.level < level);
        let mut members = view.configuration().members().iter();
        if let Some(old) = members.find(|member| is_below(member.id)) {
            let text = format!(
                "the level was raised although member {} is not upgraded",
                old.id
            );
            self.breach(Property::FeatureLevelSupported, text);
        }
    }

    /// Replaces a cluster whose members are all down by a new one of member `id`, as `restore` and
    /// `recover` do. The other members start on empty disks, and the clients live on.
    pub(crate) fn found_anew(&mut self, id: NodeId, data: Inheritance) {
        for id in self.nodes() {
            self.replace_disk(id);
        }
        let Some(own) = self.as_member(id, MemberRole::Voter) else {
            return;
        };
        let secret = self.draw_entropy();
        let (meta, state) = data.found_with(self.flaw, own, secret, self.now);
        let (begins_after, reached) = (meta.last.index, self.committed());
        if begins_after < reached {
            let text = format!(
                "the new cluster starts at {begins_after}, and the lost one reached {reached}"
            );
            self.breach(Property::NoSessionOutlivesHistory, text);
        }
        let parts = state.parts(u64::MAX).map(|(part, _)| part).collect();
        let disk = Disk::restored(self.config.disk, SnapshotImage { meta, parts });
        self.checker = Checker::new(&SimSettings {
            begins_after,
            ..self.config.clone()
        });
        for (id, member) in self.nodes().zip(&self.members) {
            self.checker.forgot(id, member.replica);
        }
        if let Some(member) = self.member_mut(id) {
            member.disk = disk;
        }
        self.oracle = Oracle::default();
        for (_, client) in self.clients.iter_mut() {
            client.expect_expiry();
        }
        self.contenders
            .iter_mut()
            .for_each(|contender| contender.orphan());
        for id in self.nodes() {
            self.boot(id);
        }
    }
}
