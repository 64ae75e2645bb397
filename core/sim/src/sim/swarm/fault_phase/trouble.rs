//! Brief or partial faults, during which ZooKeeper clients with long sessions must keep their
//! connections, and a leader that is not at fault must keep its term.

use alloc::format;
use alloc::vec::Vec;

use strum::VariantArray;

use super::{FaultPhase, FaultPhaseKind, Flow, HOLDER, Over, Phase, SET_UP, TIMEOUT};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::sim::workload::contender::{Library, Task};
use crate::sim::{Property, Sim, SimAction};

/// The session timeout of the clients, and the grace period that a server gives them.
const LONG_TIMEOUT: Span = Span::from_ms(30_000);
const GRACE: Span = Span::from_ms(10_000);
/// How long a lasting fault is observed, and how long the cluster is observed after a brief one.
const LASTING: Span = Span::from_ms(15_000);
const AFTERWARDS: Span = Span::from_ms(5_000);
/// The time that a client has beyond its grace period, for its member to notice the loss of the
/// leader, for an election, and for trying the other members.
const MOVING: Span = Span::from_ms(3_000);

#[derive(Clone, Copy, PartialEq, Eq, Debug, VariantArray)]
#[doc(hidden)]
pub enum Trouble {
    /// The links hold back all messages for up to 6 s.
    FollowerLinksStall,
    LeaderLinksStall,
    AllLinksStall,
    /// The process is paused for up to 3 s.
    FollowerPaused,
    LeaderPaused,
    /// Two followers cannot reach each other.
    FollowersApart,
    /// The link between the leader and a follower loses a fifth of its messages.
    LossyLink,
    /// A follower's disk needs 3 s per sync.
    SlowFollowerDisk,
    /// All disks need 600 ms per sync.
    SlowDisks,
    /// Each process runs for a quarter of the time.
    Throttled,
    /// The lock holder's member is cut off for good. Only its clients may be disconnected.
    HolderCutOff,
}

impl Trouble {
    pub(super) const ALL: &[Self] = Self::VARIANTS;

    const fn hits_leader(self) -> bool {
        matches!(
            self,
            Self::LeaderLinksStall | Self::AllLinksStall | Self::LeaderPaused
        )
    }
}

impl FaultPhase<'_> {
    /// Draws whether this fault phase is one of these, if the cluster has what they assume.
    pub(super) fn draw_trouble(&mut self) -> Option<Trouble> {
        let drawn = Trouble::ALL[self.rng.below(Trouble::ALL.len() as u64) as usize];
        let trouble = match self.wanted {
            Some(FaultPhaseKind::Trouble(wanted)) => wanted,
            None if self.rng.chance(300) => drawn,
            _ => return None,
        };
        let settings = self.sim.settings();
        let is_suited = settings.has_server_options()
            && settings.node.outage_grace == GRACE
            && self.voters.len() >= 3;
        is_suited.then_some(trouble)
    }

    pub(super) fn ride_out(&mut self, trouble: Trouble) -> Flow {
        let leader = self.sim.leader().ok_or(Over)?;
        let mut followers = self.voters.clone();
        followers.retain(|id| *id != leader);
        let follower = self.pick(followers.clone());
        followers.retain(|id| *id != follower);
        let other = self.pick(followers);
        let is_short = trouble == Trouble::HolderCutOff && self.rng.chance(500);
        let timeout = if is_short { TIMEOUT } else { LONG_TIMEOUT };
        self.open_rivals([follower, other, leader], timeout)?;

        let term = |sim: &Sim| sim.running().map(|view| view.term()).max();
        let term_before = term(self.sim);
        if self.sim.leader() != Some(leader) {
            return Err(Over);
        }
        let disconnects = |sim: &Sim| Vec::from_iter(sim.contenders.iter().map(|c| c.disconnects));
        let mut allowed = disconnects(self.sim);
        self.cause(trouble, [follower, other, leader])?;
        if trouble == Trouble::HolderCutOff {
            self.await_move(follower, Span(timeout.0 / 3))?;
            allowed[HOLDER] += 1;
        }
        self.pass(AFTERWARDS)?;

        let now = disconnects(self.sim);
        if now.iter().zip(&allowed).any(|(now, allowed)| now > allowed) {
            let text = format!("the clients lost {now:?} connections instead of {allowed:?}");
            return self.fail(Property::ShortOutageKeepsClients, text);
        }
        if !trouble.hits_leader() && term(self.sim) != term_before {
            let text = format!("leader {leader} was not at fault, but there was an election");
            return self.fail(Property::MajorityCommits, text);
        }
        self.sim.hard_paths.troubles_ridden_out += 1;
        Ok(())
    }

    /// Opens a rival for the lock at each of these members, and a writer at the last. The first
    /// rival gets the lock.
    fn open_rivals(&mut self, members: [NodeId; 3], timeout: Span) -> Flow {
        let tasks = [Task::Lock, Task::Lock, Task::Lock, Task::Write];
        for (task, member) in tasks
            .into_iter()
            .zip(members.into_iter().chain([members[2]]))
        {
            let library = if self.rng.chance(500) {
                Library::Java
            } else {
                Library::Kazoo
            };
            let servers = self.sim.all_from(member);
            self.sim.add_contender((library, task), servers, timeout);
            let is_open = |sim: &Sim| {
                sim.contenders[HOLDER].holds()
                    && sim.contenders.iter().all(|c| c.member().is_some())
            };
            let what = "a client connects, and the lock is taken";
            self.demand(Property::MajorityCommits, SET_UP, what, is_open)?;
        }
        // A client that its member refused has moved to another one, which invalidates the
        // scenario.
        let mut placed = self.sim.contenders.iter().zip(members);
        if !placed.all(|(client, member)| client.member() == Some(member)) {
            return Err(Over);
        }
        // The fault may come at any point between two pings.
        let pause = Span(self.rng.below(timeout.0 / 3));
        self.pass(pause)
    }

    /// Causes the trouble. Returns when a brief one has ended, or a lasting one has been observed.
    fn cause(&mut self, trouble: Trouble, [follower, other, leader]: [NodeId; 3]) -> Flow {
        let slow_disk = |node, ms| {
            let (min, max) = (Span::from_ms(ms), Span::from_ms(ms));
            SimAction::SlowDisk { node, min, max }
        };
        let lasting = match trouble {
            Trouble::FollowerLinksStall => return self.stall_links(Some(follower)),
            Trouble::LeaderLinksStall => return self.stall_links(Some(leader)),
            Trouble::AllLinksStall => return self.stall_links(None),
            Trouble::FollowerPaused => return self.pause_briefly(follower),
            Trouble::LeaderPaused => return self.pause_briefly(leader),
            Trouble::Throttled => return self.throttle(),
            Trouble::HolderCutOff => {
                self.sim.intervene(&SimAction::Isolate(follower));
                return Ok(());
            }
            Trouble::FollowersApart => {
                let cut = |(from, to)| SimAction::Cut { from, to };
                Vec::from([(follower, other), (other, follower)].map(cut))
            }
            Trouble::LossyLink => {
                let lose = |link| SimAction::Loss {
                    link: Some(link),
                    per_mille: 200,
                };
                Vec::from([(leader, follower), (follower, leader)].map(lose))
            }
            Trouble::SlowFollowerDisk => Vec::from([slow_disk(follower, 3_000)]),
            Trouble::SlowDisks => self.sim.nodes().map(|id| slow_disk(id, 600)).collect(),
        };
        lasting.iter().for_each(|action| self.sim.intervene(action));
        self.pass(LASTING)
    }

    /// Stalls the links of one member, or of all.
    fn stall_links(&mut self, member: Option<NodeId>) -> Flow {
        let nodes = Vec::from_iter(self.sim.nodes());
        let all = nodes
            .iter()
            .flat_map(|from| nodes.iter().map(|to| (*from, *to)));
        let is_hit = |(from, to): &(NodeId, NodeId)| {
            from != to && member.is_none_or(|member| [*from, *to].contains(&member))
        };
        let links = Vec::from_iter(all.filter(is_hit));
        for &(from, to) in &links {
            self.sim.intervene(&SimAction::Clog { from, to });
        }
        let length = Span::from_ms(self.rng.between(1_000, 6_000));
        self.pass(length)?;
        for &(from, to) in &links {
            self.sim.intervene(&SimAction::Unclog { from, to });
        }
        Ok(())
    }

    fn pause_briefly(&mut self, member: NodeId) -> Flow {
        self.sim.intervene(&SimAction::Pause(member));
        let length = Span::from_ms(self.rng.between(1_000, 3_000));
        self.pass(length)?;
        self.sim.intervene(&SimAction::Resume(member));
        Ok(())
    }

    /// Lets each member run for 25 ms out of 100, as a limit on a container's CPU time does.
    fn throttle(&mut self) -> Flow {
        const SLICE: Span = Span::from_ms(25);
        let nodes = Vec::from_iter(self.sim.nodes());
        let turns = Vec::from_iter(nodes.iter().map(|id| (*id, self.rng.below(4))));
        for slice in 0..LASTING.0 / SLICE.0 {
            for &(id, turn) in &turns {
                let runs = slice % 4 == turn;
                let action = if runs {
                    SimAction::Resume
                } else {
                    SimAction::Pause
                };
                self.sim.intervene(&action(id));
            }
            self.sim.run_until(self.sim.now() + SLICE, u64::MAX);
        }
        for id in nodes {
            self.sim.intervene(&SimAction::Resume(id));
        }
        Ok(())
    }

    /// Waits until the lock's holder has left its member, and demands that it kept its session.
    fn await_move(&mut self, from: NodeId, grace: Span) -> Flow {
        let session = self.sim.contenders[HOLDER].session();
        let has_moved = |sim: &Sim| {
            let holder = &sim.contenders[HOLDER];
            holder.member().is_some_and(|id| id != from) && holder.belief(session).is_some()
        };
        let what = "a client of a member that is cut off resumes its session on another";
        self.demand(
            Property::StalledMemberLetsGo,
            grace + MOVING,
            what,
            has_moved,
        )
    }
}
