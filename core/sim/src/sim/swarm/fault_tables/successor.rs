//! The choice of a successor. If a sound voter exists, a handover succeeds at the first attempt,
//! whatever state the others are in. The faulty members are the nearest, so that the leader would
//! choose them if it overlooked their faults.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::fault::MemberFault;
use super::{Cluster, assert_no_failures, describe, settings, shows};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::request::{CreateMode, Op, Request};
use crate::sim::swarm::first_violation;
use crate::sim::swarm::phase::Phase;
use crate::sim::{ClientId, Sim, SimAction, SimSettings};

/// The time for the leader's stall limit, and for a successor on the slowest disk.
const HANDOVER_LIMIT: Span = Span::from_ms(8_000);
/// The time until a leader has received its peers' reports.
const REPORTED: Span = Span::from_ms(2_100);
/// Four heartbeats, which is less than an election timeout.
const BRIEFLY: Span = Span::from_ms(200);
const WRITER: ClientId = ClientId(1);

/// Why the leader hands over.
#[derive(Clone, Copy, Debug)]
enum Cause {
    Operator,
    Own(MemberFault),
}

impl Cluster {
    /// Adds latency between the leader and all followers except these.
    fn bring_near(&mut self, near: &[NodeId]) {
        let (leader, others) = self.roles();
        let (min, max) = (Span::from_ms(8), Span::from_ms(8));
        for id in others.into_iter().filter(|id| !near.contains(id)) {
            for link in [Some((leader, id)), Some((id, leader))] {
                self.sim.intervene(&SimAction::Delay { link, min, max });
            }
        }
        let (client, node) = (WRITER, leader);
        self.sim.intervene(&SimAction::OpenClient { client, node });
        self.run_for(Span::from_ms(1_000));
    }

    fn write_once(&mut self) {
        let create = Op::create("/entry-", None, CreateMode::PersistentSequential);
        let (client, request) = (WRITER, Request::Write(create));
        self.sim.intervene(&SimAction::Client { client, request });
    }

    /// Has the leader choose a successor, which must be fit and win the next term. Returns it.
    fn hand_over(mut self, cause: Cause) -> Result<NodeId, String> {
        let (from, _) = self.roles();
        let term = self.sim.node(from).expect("the leader is up").term();
        match cause {
            Cause::Operator => self.sim.intervene(&SimAction::Transfer { from, to: None }),
            Cause::Own(fault) => {
                fault.start(&mut self.sim, from);
                self.write_once();
            }
        }
        let target = |sim: &Sim| Some(sim.node(from)?.transfer()?.0);
        self.reach("a handover", |sim| target(sim).is_some())?;
        let chosen = target(&self.sim).expect("the leader hands over");
        let is_fit = shows(&self.sim, chosen, |view| view.unfitness().is_empty());
        let has_won = |sim: &Sim| {
            sim.leader_view().is_some_and(|leader| {
                (leader.id(), leader.term()) == (chosen, term.next())
                    && shows(sim, from, |old| old.failed_transfer().is_none())
            })
        };
        let Ok(has_won) = self.wait(HANDOVER_LIMIT, has_won) else {
            return Err(format!("{:?}", first_violation(&self.sim)));
        };
        if has_won && is_fit {
            Ok(chosen)
        } else {
            Err(format!("{chosen} was chosen: {}", describe(&self.sim)))
        }
    }
}

/// An idle and a busy cluster, each with its `count` nearest followers.
fn clusters(settings: &SimSettings, count: usize) -> [(&'static str, Cluster, Vec<NodeId>); 2] {
    let idle = ("idle", Cluster::idle(settings.clone(), 1));
    let busy = ("busy", Cluster::busy(settings.clone(), 1));
    [idle, busy].map(|(name, mut cluster)| {
        let near = cluster.roles().1[..count].to_vec();
        cluster.bring_near(&near);
        let chosen = cluster.clone().hand_over(Cause::Operator);
        assert!(near.contains(&chosen.expect("a handover without faults")));
        (name, cluster, near)
    })
}

/// Starts each set of faults on the nearest followers, and hands over `after` that.
fn try_choices(voters: u8, fault_sets: &[Vec<MemberFault>], after: Span, causes: &[Cause]) {
    let (mut failures, mut cases) = (Vec::new(), 0);
    for (name, sound, near) in clusters(&settings(voters), fault_sets[0].len()) {
        for faults in fault_sets {
            let mut cluster = sound.clone();
            for (fault, id) in faults.iter().zip(&near) {
                fault.start(&mut cluster.sim, *id);
            }
            // Only a write can show that a member has stopped storing entries.
            let stalls = [MemberFault::HungDisk, MemberFault::LostDirectory];
            if faults.iter().any(|fault| stalls.contains(fault)) {
                cluster.write_once();
            }
            cluster.run_for(after);
            for cause in causes {
                cases += 1;
                if let Err(why) = cluster.clone().hand_over(*cause) {
                    failures.push(format!("{name}, {faults:?}, {cause:?}: {why}"));
                }
            }
        }
    }
    assert_no_failures(&failures, cases);
}

fn single_faults() -> Vec<Vec<MemberFault>> {
    MemberFault::ALL.chunks(1).map(Vec::from).collect()
}

#[test]
fn of_two_followers_the_sound_one_takes_over() {
    try_choices(3, &single_faults(), REPORTED, &[Cause::Operator]);
}

#[test]
fn a_faulty_leader_passes_over_a_faulty_follower() {
    let causes = [
        MemberFault::FullDisk,
        MemberFault::HungDisk,
        MemberFault::LostDirectory,
    ]
    .map(Cause::Own);
    try_choices(5, &single_faults(), REPORTED, &causes);
}

#[test]
fn any_two_faulty_followers_are_passed_over() {
    let mut pairs = Vec::new();
    for (position, first) in MemberFault::ALL.iter().copied().enumerate() {
        for second in &MemberFault::ALL[position..] {
            pairs.push(Vec::from([first, *second]));
        }
    }
    try_choices(5, &pairs, REPORTED, &[Cause::Operator]);
}

#[test]
fn a_follower_that_has_just_fallen_silent_is_passed_over() {
    use MemberFault::{Crash, CutOff, Deaf, LostDisk, Mute, Pause, PowerLoss};
    let faults = [Crash, PowerLoss, Pause, CutOff, Mute, Deaf, LostDisk];
    let faults = faults.map(|fault| Vec::from([fault]));
    try_choices(3, &faults, BRIEFLY, &[Cause::Operator]);
}

#[test]
fn a_follower_whose_connection_has_just_closed_is_passed_over() {
    let faults = [Vec::from([MemberFault::Crash])];
    try_choices(3, &faults, Cluster::TICK, &[Cause::Operator]);
}

#[test]
fn a_learner_is_passed_over() {
    for (name, mut cluster, near) in clusters(&settings(4), 1) {
        let voters = cluster.sim.nodes().filter(|id| *id != near[0]);
        cluster.sim.intervene(&SimAction::Members {
            node: cluster.roles().0,
            voters: voters.collect(),
            learners: near.clone(),
        });
        cluster.run_for(REPORTED);
        let chosen = cluster.hand_over(Cause::Operator);
        assert_ne!(chosen.expect(name), near[0]);
    }
}

#[test]
fn a_follower_with_corrupt_memory_is_passed_over() {
    for (name, mut cluster, near) in clusters(&settings(3), 1) {
        let member = cluster.sim.member_mut(near[0]);
        let node = member.and_then(|member| member.node_mut());
        node.expect("it is up").corrupt("/zookeeper/quota");
        // A snapshot verifies the digest.
        cluster.sim.intervene(&SimAction::TakeSnapshot(near[0]));
        cluster.run_for(REPORTED);
        let chosen = cluster.hand_over(Cause::Operator);
        assert_ne!(chosen.expect(name), near[0]);
    }
}
