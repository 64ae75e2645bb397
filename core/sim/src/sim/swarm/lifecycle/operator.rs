//! An operator who does only what the servers advise, and the random faults that interfere.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::{ChangeCheck, Intent, Origin, Phase, Remedy, State, Status};

use super::{Flow, Over, SERVERS, World, address};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::members::{Change, Member};
use crate::node::{Admin, Reconfigure, View};
use crate::sim::Property;

const LOOK_EVERY: Span = Span::from_ms(200);
/// The operator's time limit after the random faults stop, and the limit when a copy is slow.
const LIMIT: Span = Span::from_ms(90_000);
const LONG_COPY_LIMIT: Span = Span::from_ms(400_000);
/// The longest that a restored cluster waits by itself.
const LOCK_WAIT: Span = Span::from_ms(54_000);

pub(super) fn mirror() -> Intent {
    Intent::Mirror(BTreeSet::from(["zookeeper:2888".into()]))
}

impl World {
    /// The leader of the main cluster, or of any while that is unknown.
    pub(super) fn leader(&self) -> Option<View<'_>> {
        let is_main = |id: &NodeId| self.main.is_none() || self.server(*id).cluster() == self.main;
        let views = SERVERS
            .into_iter()
            .filter(is_main)
            .filter_map(|id| self.view(id));
        let leaders = views.filter(|view| view.leader() == Some(view.id()));
        leaders.max_by_key(View::term)
    }

    pub(super) fn work_for(&mut self, span: Span) -> Flow {
        let until = self.now + span;
        self.work_until(|world| world.now >= until)
    }

    /// Follows the servers' advice until `is_done`, which may act too.
    pub(super) fn work_until(&mut self, mut is_done: impl FnMut(&mut Self) -> bool) -> Flow {
        let has_narrow_link = self.clusters.values().any(|sim| !sim.net.narrow.is_empty());
        // The bulk data from `add_ballast` outlives its episode, and a slow disk can take minutes
        // to copy it.
        let is_copy_slow = has_narrow_link || (self.has_ballast && self.has_slow_disk);
        let limit = if is_copy_slow || !self.network.delays.is_empty() {
            LONG_COPY_LIMIT
        } else {
            LIMIT
        };
        let until = self
            .now
            .max(self.chaos_until)
            .max(self.locks_end_at + LOCK_WAIT)
            + limit;
        while !is_done(self) {
            if self.now > until {
                return self.give_up();
            }
            self.disturb();
            self.check_removals();
            for id in Vec::from_iter(self.wanted.keys().copied()) {
                if self.rng.chance(400) {
                    self.attend_to(id);
                }
            }
            self.pass(LOOK_EVERY)?;
        }
        Ok(())
    }

    /// Works until the cluster is as wanted and takes writes, and checks that it has lost none.
    pub(super) fn settle(&mut self) -> Flow {
        let begun = self.now.max(self.chaos_until);
        let writes = |world: &Self| {
            world
                .main
                .and_then(|main| world.writes.get(&main).copied())
                .unwrap_or_default()
        };
        self.work_until(|world| {
            let is_quiet = world.leader().is_some_and(|leader| {
                leader.machine().members().pending().is_none()
                    && leader.configuration().members().len() == world.wanted.len()
            });
            is_quiet
                && writes(world).last_at > begun + LOOK_EVERY
                && world.wanted.keys().all(|id| world.is_in_place(*id))
        })?;
        let versions = self
            .wanted
            .keys()
            .filter_map(|id| Some(self.view(*id)?.machine().stored_at("/")?.stat.version));
        let (kept, acknowledged) = (versions.max().unwrap_or(0), writes(self).count);
        if kept < acknowledged {
            self.breach(
                Property::NoLostWrite,
                format!("{kept} of {acknowledged} writes are left"),
            );
        }
        self.judge_clusters();
        self.may_split = None;
        Ok(())
    }

    /// Whether a server serves in its intended role, according to all of its views.
    pub(super) fn is_in_place(&self, id: NodeId) -> bool {
        let has_role = |view: View<'_>| {
            let views = [view.configuration(), view.machine().members().settled()];
            view.outage().is_none()
                && views.iter().all(|configuration| {
                    configuration.member(id).map(|own| &own.role) == self.wanted.get(&id)
                })
        };
        self.server(id).cluster() == self.main
            && self.view(id).is_some_and(has_role)
            && self
                .status(id)
                .is_some_and(|status| status.phase == Phase::Member)
    }

    fn give_up(&mut self) -> Flow {
        let stuck = self.wanted.keys().filter(|id| !self.is_in_place(**id));
        let stuck = Vec::from_iter(stuck.map(|id| (*id, self.status(*id))));
        let is_split = self
            .writes
            .values()
            .filter(|writes| self.now < writes.last_at + LOOK_EVERY.times(10))
            .count()
            > 1;
        let property = if is_split {
            Property::OneHistory
        } else if stuck
            .iter()
            .any(|(_, known)| known.as_ref().is_some_and(|status| status.remedy.is_some()))
        {
            Property::AdviceWorks
        } else {
            Property::WantedServerJoins
        };
        let states = stuck.iter().map(|(id, known)| {
            let phase = known.as_ref().map_or("down", |status| status.phase.name());
            match self.view(*id).and_then(|view| view.outage()) {
                Some(outage) => format!("{id} ({phase}, {outage:?})"),
                None => format!("{id} ({phase})"),
            }
        });
        let text = format!(
            "these servers never got their roles: {}",
            Vec::from_iter(states).join(", ")
        );
        self.breach(property, text);
        Err(Over)
    }

    fn disturb(&mut self) {
        if !self.is_chaotic() {
            if self.chaos_until + LOOK_EVERY > self.now {
                self.network.cut_off.clear();
            }
            self.servers
                .iter_mut()
                .for_each(|server| server.fuse = None);
            return;
        }
        let id = self.pick(&SERVERS);
        match self.rng.below(12) {
            0 => self.kill(id),
            1 | 2 => self.server_mut(id).fuse = Some(self.rng.between(1, 4)),
            3 => drop(self.network.cut_off.insert(id)),
            4 | 5 => self.network.cut_off.clear(),
            6 => self.slip(id),
            _ => {}
        }
    }

    /// Makes an operator error: runs a command meant for another directory, or reverts to an
    /// earlier peer list.
    fn slip(&mut self, id: NodeId) {
        let intent = match self
            .server(id)
            .record
            .as_ref()
            .map(|record| record.state.clone())
        {
            Some(State::Member(own)) if own.awaited.is_none() && self.rng.chance(500) => {
                self.server_mut(id).listed = self.pick(&self.lists.clone());
                Intent::Serve
            }
            Some(State::Member(_) | State::Recovering(_) | State::Yielded { .. }) => {
                self.pick(&[Intent::Serve, Intent::Restore, Intent::Import, mirror()])
            }
            Some(State::Filling(_)) => Intent::Serve,
            _ => return,
        };
        self.kill(id);
        self.start(id, intent);
        self.kill(id);
        self.server_mut(id).refused = None;
    }

    fn attend_to(&mut self, id: NodeId) {
        let server = self.server(id);
        let Some(Status {
            phase,
            waits_for,
            remedy,
        }) = self.status(id)
        else {
            return self.start(id, server.command.clone());
        };
        let (is_up, is_main) = (
            server.run.is_some(),
            self.main.is_none() || server.cluster() == self.main,
        );
        self.reach(phase);
        if let Some(command) = remedy.and_then(Remedy::command)
            && !waits_for.is_some_and(|reason| reason.contains(&command))
        {
            self.breach(
                Property::AdviceWorks,
                format!("{} does not name `{command}`", phase.name()),
            );
        }
        match remedy {
            Some(Remedy::Repeat(origin)) if !is_up => self.start(
                id,
                match origin {
                    Origin::Restore => Intent::Restore,
                    Origin::Import => Intent::Import,
                    Origin::Recovery => Intent::Recover,
                    _ => mirror(),
                },
            ),
            Some(Remedy::Init) if self.is_new => {
                let now = self.now;
                self.with_lifecycle(id, |lifecycle, _| lifecycle.init(now));
                self.carry_out(id);
            }
            Some(Remedy::MoveAside) if !is_main || phase == Phase::Removed => self.wipe(id),
            Some(remedy @ (Remedy::Add | Remedy::Replace(_))) if is_up => {
                self.add(id, remedy);
            }
            _ if remedy == Some(Remedy::SetClusterId) || !is_up && is_main => {
                self.kill(id);
                let main = self.main;
                let server = self.server_mut(id);
                (server.cluster_id, server.refused) = (main, None);
            }
            _ if !is_main && self.has_due_alarm(id) => self.wipe(id),
            _ => {}
        }
    }

    /// Whether a second cluster raises its alarm in a case in which it need not yield.
    fn has_due_alarm(&self, id: NodeId) -> bool {
        let Some(run) = &self.server(id).run else {
            return false;
        };
        let has_changed = self
            .view(id)
            .is_some_and(|view| *view.configuration() != run.lifecycle.founding_members());
        let is_late = self
            .may_split
            .is_some_and(|since| self.now > since + Span::from_ms(60_000));
        run.lifecycle.rival_alarm().is_some() && (has_changed || is_late && self.may_meet_late)
    }

    /// Runs `cluster add` or `cluster replace`, unless the leader is meant to do that by itself.
    fn add(&mut self, id: NodeId, remedy: Remedy) -> Option<()> {
        let view = self.leader()?;
        let (leader, members) = (
            self.server(view.id()).run.as_ref()?,
            view.machine().members(),
        );
        let origin = leader.lifecycle.record().history()?.origin;
        let is_invited = matches!(origin, Origin::Swap | Origin::Mirror)
            && self.lists.len() == 1
            && self.lists[0].contains(&id)
            && remedy == Remedy::Add;
        let is_automatic = (self.auto_join || is_invited) && !members.was_removed(id);
        let reply = self.greeting(id, view.id(), "")?;
        let known = members.wanted().member(id).map(|member| member.replica);
        let fits =
            known.is_some() == (remedy != Remedy::Add) && known != Some(reply.replica.number());
        if is_automatic || !fits || !leader.lifecycle.has_looked_for_rivals() {
            return None;
        }
        leader
            .lifecycle
            .check_no_rival()
            .and(leader.lifecycle.vet(&reply, Some(view)))
            .ok()?;
        let member = Member {
            id,
            replica: reply.replica.number(),
            address: address(id),
            clients: reply.clients,
            role: *self.wanted.get(&id)?,
        };
        self.change(id, Some(member))
    }

    /// Asks the leader to add a server as this member, or to remove it if `seat` is `None`. Returns
    /// `None` if the leader refuses.
    pub(super) fn change(&mut self, id: NodeId, seat: Option<Member>) -> Option<()> {
        self.check_removals();
        let leaving = Vec::from_iter(seat.is_none().then_some(id));
        let joining = Vec::from_iter(seat);
        let change = Change::Incremental { joining, leaving };
        self.ask_leader(|check| {
            check.change(id, &change)?;
            let version = Some(check.node.machine().members_revision());
            Ok(Reconfigure { version, change })
        })
    }

    /// Runs `cluster cancel`. Returns `None` if the leader refuses.
    pub(super) fn cancel(&mut self, id: NodeId) -> Option<()> {
        self.ask_leader(|check| check.cancel(id))
    }

    fn ask_leader(
        &mut self,
        form: impl FnOnce(ChangeCheck<'_>) -> Result<Reconfigure, String>,
    ) -> Option<()> {
        let node = self.leader()?;
        let leader = node.id();
        let is_connected = &|id| self.network.is_linked(leader, id);
        match form(ChangeCheck { node, is_connected }) {
            Ok(request) => {
                if let Change::Incremental { joining, leaving } = &request.change {
                    let ids = Vec::from_iter(joining.iter().map(|member| (member.id, member.role)));
                    let text = format!("is asked to add {ids:?} and remove {leaving:?}");
                    self.log(leader, &text);
                }
                self.admin(leader, Admin::Reconfigure(request));
                Some(())
            }
            Err(why) => {
                self.log(leader, &why);
                None
            }
        }
    }
}
