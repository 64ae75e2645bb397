//! Draws the kind, time and duration of random faults. They have their own random stream, so that a
//! change to the workload does not affect them.

use alloc::vec;
use alloc::vec::Vec;

use strum::VariantArray;

use super::clock::DRIFT_PER_MILLE;
use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::profile::{DiskProfile, Faults, LinkProfile};
use crate::sim::{ClientId, SimAction};

/// A kind of random fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, VariantArray)]
pub enum Fault {
    /// A member's process ends.
    Crash,
    /// All processes end at once, and restart one after the other.
    CrashAll,
    /// A member's process is paused.
    Pause,
    /// The members are partitioned into two groups.
    Halves,
    /// The members are partitioned into two groups, and one member reaches both.
    Bridge,
    /// One direction of one link is cut.
    OneWay,
    /// All links to a member are cut, or all links from it.
    Blind,
    /// A member is isolated and rejoins, several times.
    Flap,
    /// The leader is isolated.
    IsolateLeader,
    /// One direction, or all directions of a member, are clogged.
    Clog,
    /// One direction becomes slow.
    Detour,
    /// A disk stops answering.
    Freeze,
    /// A disk becomes slow.
    Slow,
    /// A member's clock runs at another rate.
    Drift,
    /// A member's clock jumps forward.
    Jump,
    /// One client loses its connection, or all clients do.
    DropClient,
    /// A member takes a snapshot.
    Snapshot,
    /// A member campaigns.
    Campaign,
    /// The leader transfers its leadership.
    Transfer,
    /// An operator asks for another configuration.
    Members,
    /// A member loses its disk, and is added again later.
    Wipe,
    /// Members crash and restart in quick succession.
    Bounce,
}

impl Fault {
    /// All kinds, in the order of the enum.
    pub const ALL: &[Self] = Self::VARIANTS;

    const fn weight(self, faults: &Faults) -> u32 {
        match self {
            Self::Crash => faults.crash,
            Self::CrashAll => faults.crash_all,
            Self::Pause => faults.pause,
            Self::Halves => faults.halves,
            Self::Bridge => faults.bridge,
            Self::OneWay => faults.one_way,
            Self::Blind => faults.blind,
            Self::Flap => faults.flap,
            Self::IsolateLeader => faults.isolate_leader,
            Self::Clog => faults.clog,
            Self::Detour => faults.detour,
            Self::Freeze => faults.freeze,
            Self::Slow => faults.slow,
            Self::Drift => faults.drift,
            Self::Jump => faults.jump,
            Self::DropClient => faults.drop_client,
            Self::Snapshot => faults.snapshot,
            Self::Campaign => faults.campaign,
            Self::Transfer => faults.transfer,
            Self::Members => faults.members,
            Self::Wipe => faults.wipe,
            Self::Bounce => faults.bounce,
        }
    }
}

/// Chance that the next fault comes soon.
const HASTY_PER_MILLE: u32 = 250;
/// Chance that a fault hits the leader.
const LEADER_PER_MILLE: u32 = 330;

#[derive(Clone)]
pub(crate) struct Nemesis {
    faults: Faults,
    on: bool,
    next: Time,
    /// What repairs the faults in force, and when. The few repairs are not sorted.
    repairs: Vec<(Time, SimAction)>,
    /// How often each kind was drawn.
    pub(crate) drawn: [u64; Fault::ALL.len()],
    rng: Rng,
}

/// The cluster state from which faults choose their targets.
pub(crate) struct Aim<'a> {
    pub(crate) members: u64,
    pub(crate) leader: Option<NodeId>,
    pub(crate) clients: &'a [ClientId],
    pub(crate) disk: DiskProfile,
    pub(crate) link: LinkProfile,
    /// The voters of the latest configuration.
    pub(crate) voters: &'a [NodeId],
    /// The learners of the latest configuration.
    pub(crate) learners: &'a [NodeId],
    /// Whether the cluster can spare a disk: all members are up with the replicas that the latest
    /// configuration names, and no change of it is pending.
    pub(crate) settled: bool,
}

impl Nemesis {
    pub(crate) fn new(faults: Faults, now: Time, rng: Rng) -> Self {
        let mut nemesis = Self {
            faults,
            on: true,
            next: now,
            repairs: Vec::new(),
            drawn: [0; Fault::ALL.len()],
            rng,
        };
        nemesis.next = now + nemesis.about(faults.every);
        nemesis
    }

    pub(crate) fn deadline(&self) -> Time {
        let repair = self
            .repairs
            .iter()
            .map(|(at, _)| *at)
            .min()
            .unwrap_or(Time::NEVER);
        if self.on {
            self.next.min(repair)
        } else {
            repair
        }
    }

    /// Disables new faults and repairs the active ones, or enables faults again.
    pub(crate) fn switch(&mut self, on: bool, now: Time) {
        self.on = on;
        if on {
            self.next = now + self.about(self.faults.every);
        } else {
            self.repairs.iter_mut().for_each(|(at, _)| *at = now);
        }
    }

    /// The interventions that are due: first all repairs, then at most one fault.
    pub(crate) fn draw(&mut self, now: Time, aim: &Aim<'_>) -> Vec<SimAction> {
        let (due, rest): (Vec<_>, Vec<_>) = self.repairs.drain(..).partition(|(at, _)| *at <= now);
        self.repairs = rest;
        let mut interventions: Vec<SimAction> = due.into_iter().map(|(_, one)| one).collect();
        if self.on && self.next <= now {
            let every = if self.rng.chance(HASTY_PER_MILLE) {
                Span(self.faults.every.0 / 10)
            } else {
                self.faults.every
            };
            self.next = now + self.about(every);
            interventions.extend(self.fault(now, aim));
        }
        interventions
    }

    /// Draws one fault, and returns the interventions that begin it.
    fn fault(&mut self, now: Time, aim: &Aim<'_>) -> Vec<SimAction> {
        let any = NodeId(self.rng.between(1, aim.members));
        let other = NodeId(self.rng.between(1, aim.members));
        let node = match aim.leader {
            Some(leader) if self.rng.chance(LEADER_PER_MILLE) => leader,
            _ => any,
        };
        let target = Target {
            node,
            other,
            draw: self.rng.next_u64(),
            now,
            until: now + self.about(self.faults.repair),
        };
        let Some(fault) = self.draw_kind() else {
            return Vec::new();
        };
        let (begin, repairs) = self.course(fault, aim, &target);
        self.drawn[fault as usize] += u64::from(!begin.is_empty());
        self.repairs.extend(repairs);
        begin
    }

    /// Draws a kind of fault by the weights.
    fn draw_kind(&mut self) -> Option<Fault> {
        let faults = self.faults;
        let weight = |fault: &Fault| u64::from(fault.weight(&faults));
        let mut place = self.rng.below(Fault::ALL.iter().map(weight).sum());
        Fault::ALL.iter().copied().find(|fault| {
            let weight = weight(fault);
            let here = place < weight;
            place = place.saturating_sub(weight);
            here
        })
    }

    fn course(&mut self, fault: Fault, aim: &Aim<'_>, target: &Target) -> Course {
        let &Target {
            node, other, draw, ..
        } = target;
        let once = |intervention| (vec![intervention], vec![]);
        let side = |id: NodeId| draw >> id.0 & 1;
        match fault {
            Fault::Crash => target.repaired(SimAction::Kill(node), SimAction::Restart(node)),
            Fault::CrashAll => target.crash_all(aim),
            Fault::Pause => target.repaired(SimAction::Pause(node), SimAction::Resume(node)),
            Fault::Halves => target.cut(aim, |from, to| side(from) != side(to)),
            Fault::Bridge => target.cut(aim, |from, to| {
                side(from) != side(to) && from != node && to != node
            }),
            Fault::OneWay => target.cut(aim, |from, to| (from, to) == (node, other)),
            Fault::Blind => match draw & 1 {
                0 => target.cut(aim, |_, to| to == node),
                _ => target.cut(aim, |from, _| from == node),
            },
            Fault::Flap => target.flap(),
            Fault::IsolateLeader => {
                let node = aim.leader.unwrap_or(node);
                target.repaired(SimAction::Isolate(node), SimAction::Rejoin(node))
            }
            Fault::Clog => target.clog(aim),
            Fault::Detour => target.detour(aim),
            Fault::Freeze => {
                target.repaired(SimAction::FreezeDisk(node), SimAction::ThawDisk(node))
            }
            Fault::Slow => target.slow_disk(aim),
            Fault::Drift => {
                let slowest = 1_000 - DRIFT_PER_MILLE;
                let per_mille = slowest + (draw % u64::from(2 * DRIFT_PER_MILLE + 1)) as u32;
                once(SimAction::ClockRate { node, per_mille })
            }
            Fault::Jump => {
                let by = Span::from_ms(20 + draw % 4_000);
                once(SimAction::ClockJump { node, by })
            }
            Fault::DropClient => target.drop_clients(aim),
            Fault::Snapshot => once(SimAction::TakeSnapshot(node)),
            Fault::Campaign => once(SimAction::Campaign(node)),
            Fault::Transfer => {
                let from = aim.leader.unwrap_or(node);
                let to = Some(other).filter(|other| *other != from);
                once(SimAction::Transfer { from, to })
            }
            // Some operators ask any member, and do not wait for long.
            Fault::Members if (draw >> 32).is_multiple_of(4) => {
                let request = self.other_members(aim, node, draw);
                target.repaired(request, SimAction::CallerLeaves(node))
            }
            Fault::Members => once(self.other_members(aim, aim.leader.unwrap_or(node), draw)),
            Fault::Wipe => target.wipe(aim),
            Fault::Bounce => self.bounce(aim, target),
        }
    }

    /// Members crash and restart in quick succession.
    fn bounce(&mut self, aim: &Aim<'_>, target: &Target) -> Course {
        let (mut at, mut node) = (target.now, target.node);
        let mut bounces = Vec::new();
        for _ in 0..6 + target.draw % 12 {
            let back = at + Span::from_ms(self.rng.between(1, 50));
            bounces.push((at, SimAction::Kill(node)));
            bounces.push((back, SimAction::Restart(node)));
            at += Span::from_ms(self.rng.between(10, 90));
            node = NodeId(self.rng.between(1, aim.members));
        }
        let (_, first) = bounces.remove(0);
        (vec![first], bounces)
    }

    /// A random configuration, with at least the minimum number of voters. Some of the other
    /// members are learners.
    fn other_members(&mut self, aim: &Aim<'_>, node: NodeId, draw: u64) -> SimAction {
        let mut ids: Vec<NodeId> = (1..=aim.members).map(NodeId).collect();
        for place in (1..ids.len()).rev() {
            ids.swap(place, self.rng.below(place as u64 + 1) as usize);
        }
        let least = u64::from(self.faults.least_voters).clamp(1, aim.members);
        let voters = self.rng.between(least, aim.members) as usize;
        let listens = |(place, id): (usize, &NodeId)| (draw >> place & 3 != 0).then_some(*id);
        let learners = ids[voters..].iter().enumerate().filter_map(listens);
        let learners: Vec<NodeId> = learners.take(2).collect();
        ids.truncate(voters);
        SimAction::Members {
            node,
            voters: ids,
            learners,
        }
    }

    /// A random span around a mean.
    fn about(&mut self, mean: Span) -> Span {
        Span(self.rng.between(mean.0 / 4, mean.0 + mean.0 * 3 / 4))
    }
}

/// All directions between members.
fn links(aim: &Aim<'_>) -> impl Iterator<Item = (NodeId, NodeId)> + use<> {
    let members = 1..=aim.members;
    members
        .clone()
        .flat_map(move |from| members.clone().map(move |to| (NodeId(from), NodeId(to))))
        .filter(|(from, to)| from != to)
}

/// The interventions that begin a fault, and those that repair it with their moments.
type Course = (Vec<SimAction>, Vec<(Time, SimAction)>);

/// The parameters of a fault that are drawn before its kind.
struct Target {
    node: NodeId,
    other: NodeId,
    /// Random bits for the kind of fault.
    draw: u64,
    now: Time,
    /// When the fault is repaired.
    until: Time,
}

impl Target {
    fn repaired(&self, begin: SimAction, repair: SimAction) -> Course {
        (vec![begin], vec![(self.until, repair)])
    }

    /// Some directions are cut for a while.
    fn cut(&self, aim: &Aim<'_>, is_cut: impl Fn(NodeId, NodeId) -> bool) -> Course {
        let cuts = || links(aim).filter(|(from, to)| is_cut(*from, *to));
        let cut = |(from, to)| SimAction::Cut { from, to };
        let heal = |(from, to)| (self.until, SimAction::Heal { from, to });
        (cuts().map(cut).collect(), cuts().map(heal).collect())
    }

    /// All processes end, and restart one after the other.
    fn crash_all(&self, aim: &Aim<'_>) -> Course {
        let all = (1..=aim.members).map(NodeId);
        let back = all.clone().enumerate().map(|(place, node)| {
            let later = (self.draw >> (place * 4)) % 16;
            let at = self.until + Span::from_ms(later * 20);
            (at, SimAction::Restart(node))
        });
        let back = back.collect();
        (all.map(SimAction::Kill).collect(), back)
    }

    /// A member is isolated and rejoins, several times.
    fn flap(&self) -> Course {
        let (node, times) = (self.node, 2 + self.draw % 6);
        let length = Span(self.until.since(self.now).0 / times);
        let mut at = self.now;
        let mut flaps = Vec::new();
        for _ in 0..times {
            flaps.push((at + Span(length.0 / 2), SimAction::Rejoin(node)));
            at += length;
            flaps.push((at, SimAction::Isolate(node)));
        }
        flaps.push((at + Span(length.0 / 2), SimAction::Rejoin(node)));
        (vec![SimAction::Isolate(node)], flaps)
    }

    /// One direction, or all directions of a member, are clogged for a while.
    fn clog(&self, aim: &Aim<'_>) -> Course {
        let (node, whole) = (self.node, self.draw & 3 == 0);
        let is_clogged = |(from, to): &(NodeId, NodeId)| {
            (*from, *to) == (node, self.other) || whole && (*from == node || *to == node)
        };
        let clogged = || links(aim).filter(is_clogged);
        let clog = |(from, to)| SimAction::Clog { from, to };
        let unclog = |(from, to)| (self.until, SimAction::Unclog { from, to });
        (
            clogged().map(clog).collect(),
            clogged().map(unclog).collect(),
        )
    }

    /// One direction is slow for a while.
    fn detour(&self, aim: &Aim<'_>) -> Course {
        let (min, max) = (aim.link.delay_min, aim.link.delay_max);
        let link = Some((self.node, self.other));
        let slow = Span::from_ms(20 + self.draw % 400);
        let begin = SimAction::Delay {
            link,
            min: min + slow,
            max: max + slow,
        };
        self.repaired(begin, SimAction::Delay { link, min, max })
    }

    /// A disk is slow for a while.
    fn slow_disk(&self, aim: &Aim<'_>) -> Course {
        let node = self.node;
        let DiskProfile { min, max } = aim.disk;
        let begin = SimAction::SlowDisk {
            node,
            min: min.times(20),
            max: max.times(60),
        };
        self.repaired(begin, SimAction::SlowDisk { node, min, max })
    }

    /// One client loses its connection, or all clients do.
    fn drop_clients(&self, aim: &Aim<'_>) -> Course {
        let all = self.draw.is_multiple_of(8);
        let pick = (self.draw / 8) % (aim.clients.len().max(1) as u64);
        let is_dropped = |(place, _): &(usize, &ClientId)| all || *place as u64 == pick;
        let dropped = aim.clients.iter().enumerate().filter(is_dropped);
        let drop = dropped.map(|(_, id)| SimAction::DropClient(*id));
        (drop.collect(), vec![])
    }

    /// A member loses its disk, and an operator adds it again later. Does nothing while the cluster
    /// cannot spare a disk.
    fn wipe(&self, aim: &Aim<'_>) -> Course {
        if !aim.settled || aim.voters.len() < 3 {
            return (vec![], vec![]);
        }
        let among = [aim.voters, aim.learners].concat();
        let node = among[(self.draw % among.len() as u64) as usize];
        let operator = aim.voters.iter().find(|id| **id != node);
        let again = SimAction::Members {
            node: operator.copied().unwrap_or(node),
            voters: aim.voters.to_vec(),
            learners: aim.learners.to_vec(),
        };
        self.repaired(SimAction::Wipe(node), again)
    }
}
