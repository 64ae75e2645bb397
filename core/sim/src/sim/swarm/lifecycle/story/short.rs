//! Short lifecycle runs, which go straight to one episode.

use alloc::vec::Vec;

use otterkeeper_node::lifecycle::Intent;

use crate::base::time::Span;
use crate::members::MemberRole;
use crate::sim::swarm::lifecycle::network::ends;
use crate::sim::swarm::lifecycle::{SERVERS, World};
use crate::sim::swarm::{Flow, Over};

/// The episode of a short lifecycle run.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub enum Episode {
    /// Servers crash while they found a cluster.
    Founding,
    /// A mirror copies ZooKeeper and takes over.
    Mirror,
    /// A sole founder loses its disk after its cluster has grown, and is cut off for this long.
    LostFounder(Span),
    /// A server with a slow disk joins.
    SlowDisk,
    /// A server joins over a narrow link.
    LongCopy,
    /// A server joins beside a distant learner.
    DistantLearner,
    /// Each follower in turn loses its leader for longer than a session lasts.
    Laggards,
    LeaderCutOff,
    OverlappingChanges,
    RetiredMachines,
    ReplacementBesideLaggard,
    OldImage,
    /// A member is rolled back to when it was the only voter.
    SoleVotersImage,
    Disaster,
    WrongClock,
    LostDirectory,
    CorruptMemory,
    /// Members return after `recover` has replaced their cluster.
    Superseded,
    Stranger,
    WeakerServer,
}

impl World {
    pub(in crate::sim::swarm::lifecycle) fn live_through(&mut self, episode: Episode) -> Flow {
        // With `auto-join`, an empty server listens for two seconds, and members authenticate.
        self.auto_join |= matches!(episode, Episode::LostFounder(_) | Episode::SoleVotersImage);
        self.auto_join &= !matches!(episode, Episode::Stranger);
        let founders = match episode {
            Episode::LostFounder(_) | Episode::SoleVotersImage => 1,
            Episode::ReplacementBesideLaggard => 5,
            _ => 3,
        };
        self.want_founders(&SERVERS[..founders]);
        if !matches!(episode, Episode::Founding | Episode::Mirror) {
            self.settle()?;
            self.main_sim()?.pass_lock();
        }
        match episode {
            Episode::Founding => self.risk_chaos(),
            Episode::Mirror => {
                self.risk_chaos();
                self.mirror(&SERVERS[..founders])?;
            }
            Episode::LostFounder(silence) => self.lose_founder(silence)?,
            Episode::SlowDisk => {
                let id = self.want(MemberRole::Voter).ok_or(Over)?;
                self.slow_down_disk(id);
            }
            Episode::LongCopy => {
                let id = self.want(MemberRole::Voter).ok_or(Over)?;
                self.prolong_copy(id)?;
            }
            Episode::DistantLearner => {
                self.add_distant_learner()?;
                self.want(MemberRole::Voter);
            }
            Episode::Laggards => self.cut_followers_from_leader()?,
            Episode::LeaderCutOff => self.cut_off_leader()?,
            Episode::OverlappingChanges => self.change_ones_mind()?,
            Episode::RetiredMachines => self.switch_on_retired()?,
            Episode::ReplacementBesideLaggard => self.replace_beside_laggard()?,
            Episode::OldImage => self.put_back_old_image()?,
            Episode::SoleVotersImage => self.put_back_sole_voter()?,
            Episode::Disaster => self.disaster()?,
            Episode::WrongClock => self.set_clock_ahead()?,
            Episode::LostDirectory => self.lose_directory()?,
            Episode::CorruptMemory => self.corrupt_memory()?,
            Episode::Superseded => self.return_superseded()?,
            Episode::Stranger => self.pose_as_member()?,
            Episode::WeakerServer => self.offer_weaker_server()?,
        }
        self.settle()?;
        // Some harm shows only when the clients have come back.
        self.pass(Span::from_ms(3_000))
    }

    fn cut_followers_from_leader(&mut self) -> Flow {
        // Leases are checked only once they have been in force for two session timeouts.
        self.pass(Span::from_ms(4_000))?;
        let leader = self.leader().ok_or(Over)?.id();
        for id in self.voters().into_iter().filter(|id| *id != leader) {
            self.network.cut = Some(ends(leader, id));
            self.pass(Span::from_ms(7_000))?;
        }
        self.network.cut = None;
        Ok(())
    }

    fn lose_founder(&mut self, silence: Span) -> Flow {
        let founder = SERVERS[0];
        self.want(MemberRole::Voter);
        self.want(MemberRole::Voter);
        self.settle()?;
        self.lose_disk(founder, Vec::from([founder]));
        // A second cluster is excused only if the members had no time to get through.
        self.may_split = (silence > Span::from_ms(1_000)).then_some(self.now);
        self.network.cut_off.insert(founder);
        self.start(founder, Intent::Serve);
        self.pass(silence)?;
        self.network.cut_off.clear();
        Ok(())
    }
}
