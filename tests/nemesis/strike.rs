//! Injects one fault, and repairs it after a while. Others may be in progress meanwhile.

use core::time::Duration;
use std::fs;
use std::path::PathBuf;
use std::sync::Mutex;
use std::thread::sleep;

use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::process::{Signal, signal, wait_until};

use super::faults::Fault;
use super::locks::Contenders;
use super::machines::{Claim, Machines, Part};

/// Least and most milliseconds of a fault that outlasts a session: the timeout of 4 s, the leader's
/// grace of a third of that, and time for another client to take the lock.
const LONG_MS: (u64, u64) = (6_500, 7_500);

pub(super) struct Strike<'a> {
    pub(super) machines: &'a Machines,
    pub(super) contenders: &'a Mutex<Contenders>,
    pub(super) rng: Rng,
    /// The number of unsynced writes that it discarded.
    pub(super) lost_writes: u64,
}

impl<'a> Strike<'a> {
    /// Returns the member that was hit, or one of them.
    pub(super) fn inject(&mut self, fault: Fault) -> usize {
        let machines = self.machines;
        let member = self.rng.below(machines.count() as u64) as usize;
        let links = &machines.links;
        match fault {
            Fault::Isolate => self.for_a_while(links.isolate(member)),
            Fault::Mute => self.for_a_while(links.cut(|from, _| from == member)),
            Fault::Stall => {
                let _cuts = links.isolate(member);
                // A link survives about 3 s, and a write over HTTP is given up after 10 s.
                if self.rng.chance(750) {
                    self.wait(1_500, 2_800);
                } else {
                    self.wait(10_500, 11_500);
                }
            }
            Fault::Deafen => self.for_a_while(links.cut(|_, to| to == member)),
            Fault::Bridge => {
                // Assign the other members to the halves alternately, so that neither half is
                // empty.
                let half = |other: usize| (other - usize::from(member < other)) % 2;
                let is_cut = |from, to| from != member && to != member && half(from) != half(to);
                self.for_a_while(links.cut(is_cut));
            }
            Fault::Flap => {
                for _ in 0..20 {
                    let cuts = links.isolate(member);
                    self.wait(1, 100);
                    drop(cuts);
                    self.wait(1, 100);
                }
            }
            Fault::SlowLinks => {
                links.set_delay(self.rng.between(5, 60));
                self.wait(500, 2_000);
                links.set_delay(0);
            }
            Fault::KillAll | Fault::Blackout => self.hit_all(fault),
            _ => {
                let leader = (fault == Fault::KillLeader).then(|| self.claim_leader());
                let claim = leader
                    .flatten()
                    .unwrap_or_else(|| machines.claim_from(member));
                self.hit(fault, claim.member);
                return claim.member;
            }
        }
        member
    }

    fn claim_leader(&self) -> Option<Claim<'a>> {
        let machines = self.machines;
        let mut free = (0..machines.count()).filter_map(|member| machines.try_claim(member));
        free.find(|claim| {
            machines
                .mode(claim.member)
                .is_some_and(|mode| mode == "leader")
        })
    }

    fn hit_all(&mut self, fault: Fault) {
        let (machines, members) = (self.machines, 0..self.machines.count());
        let claims: Vec<Claim<'_>> = if fault == Fault::Blackout {
            members.map(|member| machines.claim(member)).collect()
        } else {
            members
                .filter_map(|member| machines.try_claim(member))
                .collect()
        };
        let members = Vec::from_iter(claims.iter().map(|claim| claim.member));
        if fault == Fault::Blackout {
            self.cut_power(&members);
        }
        members.iter().for_each(|member| machines.kill(*member));
        members.iter().for_each(|member| machines.run(*member));
    }

    fn cut_power(&mut self, members: &[usize]) {
        // Healthy disks sync so quickly that a power cut would rarely find unsynced writes.
        let machines = self.machines;
        members
            .iter()
            .for_each(|member| machines.set(Part::Disk, *member, "hung"));
        self.wait(20, 150);
        members.iter().for_each(|member| machines.kill(*member));
        for member in members {
            let share = if self.rng.chance(500) { 1_000 } else { 500 };
            self.lost_writes += machines.cut_power(*member, || self.rng.chance(share));
            machines.set(Part::Disk, *member, "healthy");
        }
    }

    /// The faults of one member, which is claimed.
    fn hit(&mut self, fault: Fault, member: usize) {
        let machines = self.machines;
        match fault {
            Fault::Kill | Fault::KillLeader | Fault::PowerCut => {
                if fault == Fault::PowerCut {
                    self.cut_power(&[member]);
                }
                machines.kill(member);
                self.wait(100, 2_000);
                machines.run(member);
            }
            Fault::Restart => self.restart(member),
            Fault::Pause => self.pause(member, (50, 3_000)),
            Fault::Clock => {
                let seconds = self.rng.between(1, 100_000);
                let sign = if self.rng.chance(500) { '+' } else { '-' };
                machines.set(Part::Clock, member, &format!("{sign}{seconds}"));
                self.wait(200, 1_500);
                machines.set(Part::Clock, member, "+0");
            }
            Fault::SlowDisk => {
                let disk = format!("slow {}", self.rng.between(10, 300));
                self.with_disk(member, &disk, |this| this.wait(500, 3_000));
            }
            Fault::FullDisk => self.with_disk(member, "full", |this| this.wait(500, 3_000)),
            Fault::FailingDisk => {
                self.with_disk(member, "fails", |_| {
                    let exit = || machines.cluster().exit(member);
                    let success =
                        wait_until("a failing disk ends its member", exit, Option::is_some);
                    assert_eq!(success, Some(false), "a server says that its disk failed");
                });
                machines.run(member);
            }
            Fault::Renew => {
                machines.credentials.renew(member + 1);
                self.wait(200, 1_500);
                let other = machines.claim_from(member);
                self.restart(other.member);
            }
            Fault::Damage => self.damage(member),
            Fault::Replace => {
                machines.wipe(member);
                machines.run(member);
                self.operate_until(member, &[&["replace"]], || machines.serves(member));
            }
            _ => self.hit_holder(fault, member),
        }
    }

    /// The faults that strike a member while one of its clients holds the lock.
    fn hit_holder(&mut self, fault: Fault, member: usize) {
        let machines = self.machines;
        let is_learner = matches!(fault, Fault::Learner | Fault::IsolateLearner);
        if is_learner {
            self.remove(member);
            self.add_anew(member, &["--learner"]);
        }
        wait_until(
            "the member serves",
            || machines.serves(member),
            |serves| *serves,
        );
        let mut servers = machines.zk.clone();
        servers.rotate_left(member);
        let mut contenders = self.contenders.lock().expect("only one schedule uses them");
        contenders.hold(&servers.join(","));
        let outlast = |this: &mut Self| this.wait(LONG_MS.0, LONG_MS.1);
        let isolate = |this: &mut Self| {
            let _cuts = machines.links.isolate(member);
            outlast(this);
        };
        match fault {
            Fault::Learner => self.wait(500, 1_500),
            Fault::LongPause => self.pause(member, LONG_MS),
            Fault::LongIsolate | Fault::IsolateLearner => isolate(self),
            Fault::HungDisk => self.with_disk(member, "hung", outlast),
            Fault::IsolateHungDisk => self.with_disk(member, "hung", |this| {
                this.wait(500, 1_000);
                isolate(this);
            }),
            Fault::Remove => {
                self.remove(member);
                // The others stay connected to a removed member for 3 s, which keeps its sessions
                // alive.
                self.wait(3_000, 3_500);
                outlast(self);
                self.add_anew(member, &[]);
            }
            _ => unreachable!("{fault:?} needs no holder"),
        }
        contenders.release();
        if is_learner {
            let votes = || machines.mode(member).is_some_and(|mode| mode != "observer");
            self.operate_until(member, &[&["promote"]], votes);
        }
    }

    pub(super) fn wait(&mut self, least_ms: u64, most_ms: u64) {
        sleep(Duration::from_millis(self.rng.between(least_ms, most_ms)));
    }

    /// Keeps the cuts for a while.
    fn for_a_while(&mut self, _cuts: impl Sized) {
        self.wait(200, 3_000);
    }

    fn restart(&self, member: usize) {
        self.machines.cluster().stop(member);
        self.machines.run(member);
    }

    fn pause(&mut self, member: usize, (least_ms, most_ms): (u64, u64)) {
        let process = self.machines.cluster().process(member);
        signal(process, Signal::STOP);
        self.wait(least_ms, most_ms);
        signal(process, Signal::CONT);
    }

    /// Keeps a member's disk in this state while `meanwhile` runs.
    fn with_disk(&mut self, member: usize, state: &str, meanwhile: impl FnOnce(&mut Self)) {
        self.machines.set(Part::Disk, member, state);
        meanwhile(self);
        self.machines.set(Part::Disk, member, "healthy");
    }

    /// Changes a byte of a member's log, starts the member all the same, and replaces it as an
    /// operator does.
    fn damage(&mut self, member: usize) {
        self.machines.kill(member);
        let log = self.machines.cluster().data(member).join("log");
        let files = fs::read_dir(log).expect("it has a log").flatten();
        let mut files: Vec<PathBuf> = files.map(|file| file.path()).collect();
        files.retain(|file| file.extension().is_some_and(|kind| kind == "wal"));
        files.sort();
        let place = self.rng.below(files.len() as u64) as usize;
        let mut bytes = fs::read(&files[place]).expect("it can be read");
        let byte = self.rng.below(bytes.len() as u64 / 16) as usize;
        bytes[byte] ^= 1 << self.rng.below(8);
        fs::write(&files[place], bytes).expect("there is room");
        self.machines.cluster().run(member);
        self.wait(500, 1_500);

        self.machines.kill(member);
        self.remove(member);
        self.add_anew(member, &[]);
    }

    fn remove(&self, member: usize) {
        let attempt = || self.operate(member, &["remove"]);
        // An attempt that failed may have taken effect all the same.
        wait_until("the member is removed", attempt, |(is_done, output)| {
            *is_done || output.contains("is not a member")
        });
    }

    /// Starts a removed member with an empty directory, and adds it with these flags.
    fn add_anew(&self, member: usize, flags: &[&str]) {
        self.machines.wipe(member);
        self.machines.run(member);
        let url = format!("ws://{}", self.machines.links.relays[member].address);
        let add = [&["add", &*url], flags].concat();
        // A removal that was lost with its leader leaves the old replica in place.
        self.operate_until(member, &[&add, &["replace"]], || {
            self.machines.serves(member)
        });
    }

    /// Tries these commands until one succeeds, or an earlier attempt turns out to have worked.
    fn operate_until(&self, member: usize, commands: &[&[&str]], has_worked: impl Fn() -> bool) {
        let attempt = || {
            let mut failures = Vec::new();
            for command in commands {
                match self.operate(member, command) {
                    (true, _) => return Ok(()),
                    (false, output) => failures.push(output),
                }
            }
            has_worked().then_some(()).ok_or(failures)
        };
        let what = format!("{commands:?} works for member {}", member + 1);
        let _ = wait_until(&what, attempt, Result::is_ok);
    }

    /// Runs `cluster VERB ID ARGUMENTS`.
    fn operate(&self, member: usize, command: &[&str]) -> (bool, String) {
        let (servers, id) = (self.machines.http.join(","), (member + 1).to_string());
        let words = [&["cluster", command[0], &id], &command[1..]].concat();
        self.machines.credentials.run(&servers, &words)
    }
}
