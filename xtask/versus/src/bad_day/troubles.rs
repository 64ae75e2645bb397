//! The rows of the table: what goes wrong, for whom, and for how long.

use core::time::Duration;
use std::thread;

use anyhow::{Result, ensure};
use otterkeeper_rig::child::{Signal, signal};
use otterkeeper_rig::server::word;

use super::clients::{Programs, Purpose};
use super::run::{BRIEF, IDLE, LIGHT_CLIENTS, POLL, Run, WATCHED, WRITTEN, retry};
use super::{faults, recoveries};
use crate::client::{Client, SET_DATA, set};
use crate::ensemble::Setup;

/// How long a lasting trouble is observed: ZooKeeper's sync limit and tick, and a session timeout.
const LASTING: Duration = Duration::from_secs(45);
/// How long the watchers may take to read a change.
const READ_LIMIT: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_secs(3);

const MOVING_CLIENTS: usize = 10_000;
const HERD_CLIENTS: usize = 500;
const HERD_VALUE_BYTES: usize = 1_000_000;
const HERD_BYTES_PER_SECOND: usize = 50_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    /// These three last for a number of seconds.
    FollowerStalls(u64),
    LeaderStalls(u64),
    AllStall(u64),
    FollowerPaused,
    LeaderPaused,
    CutOff,
    FollowersApart,
    LossyLink,
    SlowDisk,
    SlowDisks,
    QuarterCore,
    Watchers,
    MemberLost {
        has_tls: bool,
    },
    Herd,
    RollingRestart,
    LeaderKilled,
    LeaderStopped,
    LeaderSilent,
    DeadHolder,
    ZoneLost,
    WatchesRestored,
    SlowJoiner,
}

impl Trouble {
    pub(super) fn all() -> Vec<Self> {
        let stalls = [Self::FollowerStalls, Self::LeaderStalls, Self::AllStall];
        let stalls = stalls.into_iter().flat_map(|stall| [1, 3, 6].map(stall));
        let others = [
            Self::FollowerPaused,
            Self::LeaderPaused,
            Self::CutOff,
            Self::FollowersApart,
            Self::LossyLink,
            Self::SlowDisk,
            Self::SlowDisks,
            Self::QuarterCore,
            Self::Watchers,
            Self::MemberLost { has_tls: false },
            Self::MemberLost { has_tls: true },
            Self::Herd,
            Self::RollingRestart,
            Self::LeaderKilled,
            Self::LeaderStopped,
            Self::LeaderSilent,
            Self::DeadHolder,
            Self::ZoneLost,
            Self::WatchesRestored,
            Self::SlowJoiner,
        ];
        stalls.chain(others).collect()
    }

    pub(super) fn name(self) -> String {
        let name = match self {
            Self::FollowerStalls(seconds) => &format!("a follower's links stall for {seconds} s"),
            Self::LeaderStalls(seconds) => &format!("the leader's links stall for {seconds} s"),
            Self::AllStall(seconds) => &format!("all links stall for {seconds} s"),
            Self::FollowerPaused => "a follower is paused for 3 s",
            Self::LeaderPaused => "the leader is paused for 3 s",
            Self::CutOff => "a follower is cut off for good",
            Self::FollowersApart => "two followers cannot reach each other",
            Self::LossyLink => "a follower's link to the leader loses 10 %",
            Self::SlowDisk => "a follower's disk needs 3 s per sync",
            Self::SlowDisks => "all disks need 600 ms per sync and read",
            Self::QuarterCore => "each member gets a quarter of a core",
            Self::Watchers => "one write to 20,000 watchers",
            Self::MemberLost { has_tls: false } => "10,000 clients lose their member",
            Self::MemberLost { has_tls: true } => "10,000 TLS clients lose their member",
            Self::Herd => "a herd of 500 reads 1 MB each at 400 Mbit/s",
            Self::RollingRestart => "a rolling restart",
            Self::LeaderKilled => "the leader is killed",
            Self::LeaderStopped => "the leader is stopped gracefully",
            Self::LeaderSilent => "the leader falls silent",
            Self::DeadHolder => "a dead lock holder while all links stall for 1 s every 5 s",
            Self::ZoneLost => "a zone is lost under 800 recursive watchers",
            Self::WatchesRestored => "1,000 clients restore 1,000 watches each",
            Self::SlowJoiner => "a joiner copies 18 MB at 250 kB/s",
        };
        name.to_owned()
    }

    pub(super) fn folder_name(self) -> String {
        let name = self.name().replace(['\'', ','], "").to_lowercase();
        let words = name.split(|letter: char| !letter.is_ascii_alphanumeric());
        Vec::from_iter(words.filter(|word| !word.is_empty())).join("-")
    }

    /// Whether it needs or measures CPU time, so that no other row may run beside it.
    pub(super) fn runs_alone(self) -> bool {
        matches!(
            self,
            Self::QuarterCore
                | Self::Watchers
                | Self::MemberLost { .. }
                | Self::Herd
                | Self::RollingRestart
                | Self::ZoneLost
                | Self::WatchesRestored
        )
    }

    /// Whether it lasts long enough for a session to expire.
    pub(super) fn lasts(self) -> bool {
        matches!(
            self,
            Self::CutOff
                | Self::FollowersApart
                | Self::LossyLink
                | Self::SlowDisk
                | Self::SlowDisks
                | Self::QuarterCore
                | Self::LeaderSilent
                | Self::DeadHolder
                | Self::SlowJoiner
        )
    }

    /// Where a member stops serving its clients permanently, the age of their last pings decides
    /// whether they move in time. So each client must have pinged once.
    pub(super) fn warm_up(self) -> Duration {
        let needs_pings = matches!(self, Self::CutOff | Self::SlowDisk | Self::LeaderSilent);
        Duration::from_secs(if needs_pings { 10 } else { 2 })
    }

    pub(super) fn adjust(self, setup: &mut Setup, programs: &Programs) {
        match self {
            Self::FollowerStalls(_)
            | Self::LeaderStalls(_)
            | Self::AllStall(_)
            | Self::CutOff
            | Self::FollowersApart
            | Self::LossyLink
            | Self::DeadHolder
            | Self::SlowJoiner => setup.has_faulty_links = true,
            Self::SlowDisk | Self::SlowDisks => {
                setup.has_faulty_disks = true;
                // By default, the row would end before the scrubber reads anything.
                setup.flags.push("--scrub-interval=20s".to_owned());
            }
            Self::MemberLost { has_tls: true } => {
                setup.certificates = Some(programs.certificates.clone());
            }
            _ => {}
        }
    }

    pub(super) fn connect_clients(self, run: &mut Run, programs: &Programs) -> Result<()> {
        let (leader, follower, bystander) = (run.leader, run.follower, run.bystander);
        if self == Self::FollowersApart {
            faults::check_connected(run, (follower, bystander))?;
        }
        let in_order = |servers: &str, order: [usize; 3]| {
            let servers = Vec::from_iter(servers.split(','));
            order.map(|member| servers[member]).join(",")
        };
        let servers = run.ensemble.servers();
        let follower_first = [follower, bystander, leader];
        let from_follower = in_order(&servers, follower_first);
        let from_leader = in_order(&servers, [leader, bystander, follower]);
        let from_bystander = in_order(&servers, [bystander, follower, leader]);

        match self {
            Self::ZoneLost => recoveries::prepare_zone(run, programs, &from_leader)?,
            Self::WatchesRestored => recoveries::prepare_watches(run, programs, &from_follower)?,
            Self::SlowJoiner => recoveries::prepare_tree(run)?,
            _ => {}
        }
        let loads = match self {
            // Nine in ten are on the leader. With all of them, it would exceed its default limit on
            // connections. Two processes need fewer open files each.
            Self::Watchers => Vec::from(
                [(); 2].map(|()| programs.clients(&from_leader, [9_000, 500, 500], &[WATCHED])),
            ),
            Self::MemberLost { has_tls: false } => {
                vec![programs.clients(&from_follower, [MOVING_CLIENTS, 0, 0], &[IDLE])]
            }
            Self::MemberLost { has_tls: true } => {
                let secure = in_order(&run.ensemble.secure_servers(), follower_first);
                let file = programs.certificates.join("server.pem");
                let trust = format!("certificate={}", file.display());
                vec![programs.clients(&secure, [MOVING_CLIENTS, 0, 0], &[IDLE, &trust])]
            }
            Self::Herd => {
                let limit = format!("bytes-per-second={HERD_BYTES_PER_SECOND}");
                vec![programs.clients(&from_follower, [HERD_CLIENTS, 0, 0], &[WATCHED, &limit])]
            }
            _ => Vec::new(),
        };
        for load in loads {
            run.connect(Purpose::Load, load)?;
        }
        let holder = match self {
            Self::LeaderStalls(_)
            | Self::LeaderPaused
            | Self::Watchers
            | Self::LeaderKilled
            | Self::LeaderStopped
            | Self::LeaderSilent
            | Self::ZoneLost => &from_leader,
            _ => &from_follower,
        };
        run.connect(Purpose::LockHolder, programs.lock_holder(holder))?;
        let light = programs.clients(&from_leader, [LIGHT_CLIENTS; 3], &[IDLE]);
        run.connect(Purpose::Light, light)?;
        let writer = programs.clients(&from_bystander, [1, 0, 0], &[WRITTEN, "write"]);
        run.connect(Purpose::Writer, writer)
    }

    /// Causes the trouble, and waits while it is observed. Returns evidence of its effect.
    pub(super) fn cause(self, run: &mut Run) -> Result<String> {
        let (leader, follower, bystander) = (run.leader, run.follower, run.bystander);
        let all_links = [
            (leader, bystander),
            (leader, follower),
            (follower, bystander),
        ];
        let (leader_links, follower_links) = (&all_links[..2], &all_links[1..]);
        let evidence = match self {
            Self::FollowerStalls(seconds) => stall_briefly(run, follower_links, seconds),
            Self::LeaderStalls(seconds) => stall_briefly(run, leader_links, seconds),
            Self::AllStall(seconds) => stall_briefly(run, &all_links, seconds),
            Self::FollowerPaused => pause(run, follower),
            Self::LeaderPaused => pause(run, leader),
            Self::CutOff => faults::stall(run, follower_links, LASTING),
            Self::FollowersApart => faults::stall(run, &[(follower, bystander)], LASTING),
            Self::LossyLink => faults::lose_packets(run, (leader, follower), 10, LASTING),
            Self::SlowDisk => faults::slow_disks(run, &[follower], "slow", 3_000, LASTING),
            Self::SlowDisks => faults::slow_disks(run, &[0, 1, 2], "slow-all", 600, LASTING),
            Self::QuarterCore => faults::throttle(run, LASTING),
            Self::Watchers => notify(run, 100, Duration::ZERO),
            Self::Herd => {
                let seconds = HERD_CLIENTS * HERD_VALUE_BYTES / HERD_BYTES_PER_SECOND;
                notify(run, HERD_VALUE_BYTES, Duration::from_secs(seconds as u64))
            }
            Self::MemberLost { .. } => {
                run.ensemble.kill(follower);
                run.wait_for_move(MOVING_CLIENTS + LIGHT_CLIENTS)
            }
            Self::RollingRestart => restart_in_turn(run),
            Self::LeaderKilled => {
                run.ensemble.kill(leader);
                run.wait_for_move(LIGHT_CLIENTS)
            }
            Self::LeaderStopped => {
                run.ensemble.terminate(leader)?;
                run.wait_for_move(LIGHT_CLIENTS)
            }
            Self::LeaderSilent => {
                let evidence = faults::freeze(run, leader, LASTING);
                // Kill the old leader, or every status query to the ensemble would wait for it.
                run.ensemble.kill(leader);
                evidence
            }
            Self::DeadHolder => recoveries::abandon_lock(run, &all_links),
            Self::ZoneLost => recoveries::lose_zone(run),
            Self::WatchesRestored => recoveries::restore_watches(run),
            Self::SlowJoiner => recoveries::join_slowly(run, follower_links),
        }?;
        run.wait_until(BRIEF);
        Ok(evidence)
    }
}

fn stall_briefly(run: &mut Run, links: &[(usize, usize)], seconds: u64) -> Result<String> {
    let evidence = faults::stall(run, links, Duration::from_secs(seconds))?;
    run.cuts.clear();
    run.journal.note("the links work again");
    Ok(evidence)
}

fn pause(run: &Run, member: usize) -> Result<String> {
    let evidence = faults::freeze(run, member, PAUSE)?;
    signal(run.ensemble.pid(member)?, Signal::CONT);
    run.journal.note("the member runs again");
    Ok(evidence)
}

/// Changes the watched znode, and waits until its watchers have read it. Their link needs at least
/// `link_time` for that.
fn notify(run: &mut Run, bytes: usize, link_time: Duration) -> Result<String> {
    let mut client = Client::open(&run.ensemble.addresses()[run.bystander])?;
    // No reply is awaited: the write may take effect although its connection is closed.
    client.send(SET_DATA, &set(WATCHED, &vec![0; bytes]))?;
    let mut load = run.totals(Some(Purpose::Load))?;
    while load.requests + load.expired < load.clients && run.elapsed() < READ_LIMIT {
        thread::sleep(POLL);
        load = run.totals(Some(Purpose::Load))?;
    }
    let (readers, time) = (load.requests, run.elapsed());
    ensure!(readers > 0, "no watcher has read the change");
    ensure!(time > link_time.mul_f64(0.9), "the link was not limited");
    Ok(format!(
        "{readers} of {} watchers read the change in {time:.1?}",
        load.clients
    ))
}

/// Restarts each member, the leader last, once the previous one serves and the clients have moved.
fn restart_in_turn(run: &mut Run) -> Result<String> {
    for member in [run.follower, run.bystander, run.leader] {
        run.journal
            .note(&format!("member {} is restarted", member + 1));
        run.ensemble.terminate(member)?;
        run.ensemble.restart(member)?;
        let address = &run.ensemble.addresses()[member];
        retry(|| {
            ensure!(
                word(address, "isro") == "rw",
                "a member does not serve again"
            );
            Ok(())
        })?;
        thread::sleep(PAUSE);
        run.wait_for_clients()?;
    }
    let disconnects = run.totals(None)?.disconnects;
    ensure!(
        disconnects >= 3 * LIGHT_CLIENTS,
        "some clients kept their connections"
    );
    Ok(format!("three restarts took {:.1?}", run.elapsed()))
}
