//! What goes wrong: one fault after the other, each at members that chance chooses, and each mended after a while.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::thread::sleep;

use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::process::{Cluster, Signal, signal, wait_until};

use super::history::{Colour, History};
use super::locks::Contenders;
use super::machines::{Machines, Part};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Fault {
    /// A member is killed, and started again.
    Kill,
    /// The leader is killed, and started again.
    KillLeader,
    /// All members are killed at once, and started again.
    KillAll,
    /// A member is stopped as an operator does, and started again.
    Restart,
    /// A member stands still for a while.
    Pause,
    /// A member reaches no other one.
    Isolate,
    /// A member is not heard by the others, but hears them.
    Mute,
    /// A member hears nothing, but is heard.
    Deafen,
    /// Two halves reach each other through one member alone.
    Bridge,
    /// A link breaks and comes back many times.
    Flap,
    /// All messages take longer.
    SlowLinks,
    /// The date of a member jumps.
    Clock,
    /// The disk of a member takes longer.
    SlowDisk,
    /// The disk of a member takes nothing for a while.
    FullDisk,
    /// The disk of a member fails. The member ends, and is started again with a new one that has the same files.
    FailingDisk,
    /// A member gets a new certificate, and another one, which is started again, must accept it.
    Renew,
    /// A byte on the disk of a member changes. The member is removed, and added with an empty disk.
    Damage,
    /// A member is replaced by a learner, which serves the lock's holder for a while and is then promoted.
    Learner,
    /// As `Learner`, but the learner is cut off for longer than a session.
    IsolateLearner,
    /// The member of the lock's holder stands still for longer than a session.
    LongPause,
    /// The member of the lock's holder reaches no other one for longer than a session.
    LongIsolate,
    /// The disk of the holder's member finishes no sync for longer than a session.
    HungDisk,
    /// As `HungDisk`, and then the member is cut off too.
    IsolateHungDisk,
    /// The member of the lock's holder is removed, and runs on for longer than a session. Then it is added with an empty disk.
    Remove,
}

/// Least and most milliseconds of a fault that outlasts a session: the timeout of 4 s, the leader's grace of a third of
/// that, and time for another client to take the lock.
const LONG_MS: (u64, u64) = (6_500, 7_500);

const ALL: [Fault; 24] = [
    Fault::Kill,
    Fault::KillLeader,
    Fault::KillAll,
    Fault::Restart,
    Fault::Pause,
    Fault::Isolate,
    Fault::Mute,
    Fault::Deafen,
    Fault::Bridge,
    Fault::Flap,
    Fault::SlowLinks,
    Fault::Clock,
    Fault::SlowDisk,
    Fault::FullDisk,
    Fault::FailingDisk,
    Fault::Renew,
    Fault::Damage,
    Fault::Learner,
    Fault::IsolateLearner,
    Fault::LongPause,
    Fault::LongIsolate,
    Fault::HungDisk,
    Fault::IsolateHungDisk,
    Fault::Remove,
];

pub(super) struct Nemesis<'a> {
    pub(super) cluster: &'a mut Cluster,
    pub(super) machines: Machines,
    pub(super) rng: Rng,
    pub(super) history: History,
    pub(super) counts: BTreeMap<Fault, u64>,
    pub(super) deck: &'a mut Deck,
}

/// Deals the faults in random order, so that each kind gets the same number of turns.
pub(super) struct Deck {
    rng: Rng,
    left: Vec<Fault>,
}

impl Deck {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            // The clients use the low streams.
            rng: Rng::stream(seed, u64::MAX),
            left: Vec::new(),
        }
    }

    fn draw(&mut self) -> Fault {
        if self.left.is_empty() {
            let only = std::env::var("OTTERKEEPER_NEMESIS_FAULT").ok();
            let is_wanted = |fault: &&Fault| {
                only.as_ref()
                    .is_none_or(|name| format!("{fault:?}") == *name)
            };
            self.left = ALL.iter().filter(is_wanted).copied().collect();
        }
        let place = self.rng.below(self.left.len() as u64) as usize;
        self.left.swap_remove(place)
    }
}

impl Nemesis<'_> {
    /// Injects one fault, and then repairs it.
    pub(super) fn strike(&mut self, contenders: &mut Contenders) {
        let fault = self.deck.draw();
        let part = match fault {
            Fault::Clock => Some(Part::Clock),
            Fault::SlowDisk
            | Fault::FullDisk
            | Fault::FailingDisk
            | Fault::HungDisk
            | Fault::IsolateHungDisk => Some(Part::Disk),
            _ => None,
        };
        if part.is_some_and(|part| !self.machines.can_fail(part)) {
            return;
        }
        let members = self.cluster.count();
        let member = match (fault, self.cluster.leader()) {
            (Fault::KillLeader, Some(leader)) => leader,
            _ => self.rng.below(members as u64) as usize,
        };
        let from = self.history.now();
        self.do_to(fault, member, contenders);
        *self.counts.entry(fault).or_default() += 1;
        let to = self.history.now();
        let lane = format!("member {}", member + 1);
        let text = format!("{fault:?}");
        self.history.draw(&lane, (from, to), Colour::Fault, &text);
    }

    fn wait(&mut self, least_ms: u64, most_ms: u64) {
        sleep(Duration::from_millis(self.rng.between(least_ms, most_ms)));
    }

    fn do_to(&mut self, fault: Fault, member: usize, contenders: &mut Contenders) {
        match fault {
            Fault::Kill | Fault::KillLeader => {
                self.cluster.kill(member);
                self.wait(100, 2_000);
                self.cluster.run(member);
            }
            Fault::KillAll => {
                let members = 0..self.cluster.count();
                members.clone().for_each(|member| self.cluster.kill(member));
                members.for_each(|member| self.cluster.run(member));
            }
            Fault::Restart => {
                self.cluster.stop(member);
                self.cluster.run(member);
            }
            Fault::Pause => self.pause(member, (50, 3_000)),
            Fault::Isolate => self.cut_for_a_while(|from, to| from == member || to == member),
            Fault::Mute => self.cut_for_a_while(|from, _| from == member),
            Fault::Deafen => self.cut_for_a_while(|_, to| to == member),
            Fault::Bridge => {
                // The others in turn, so that no half is empty.
                let half = |other: usize| (other - usize::from(member < other)) % 2;
                self.cut_for_a_while(|from, to| {
                    from != member && to != member && half(from) != half(to)
                });
            }
            Fault::Flap => {
                for _ in 0..20 {
                    self.cut(|from, to| from == member || to == member);
                    self.wait(1, 100);
                    self.machines.links.mend();
                    self.wait(1, 100);
                }
            }
            Fault::SlowLinks => {
                self.machines.links.set_delay(self.rng.between(5, 60));
                self.wait(500, 2_000);
                self.machines.links.mend();
            }
            Fault::Clock => {
                let seconds = self.rng.between(1, 100_000);
                let sign = if self.rng.chance(500) { '+' } else { '-' };
                let clock = format!("{sign}{seconds}");
                self.machines.set(Part::Clock, member, &clock);
                self.wait(200, 1_500);
                self.machines.set(Part::Clock, member, "+0");
            }
            Fault::SlowDisk => {
                let disk = format!("slow {}", self.rng.between(10, 300));
                self.with_disk(member, &disk, |this| this.wait(500, 3_000));
            }
            Fault::FullDisk => self.with_disk(member, "full", |this| this.wait(500, 3_000)),
            Fault::FailingDisk => {
                self.machines.set(Part::Disk, member, "fails");
                let is_unharmed = self.cluster.ends(member);
                assert!(!is_unharmed, "a server says that its disk failed");
                self.machines.set(Part::Disk, member, "healthy");
                self.cluster.run(member);
            }
            Fault::Renew => {
                // A server that starts just then would find no certificate.
                self.cluster.wait(member);
                self.machines.credentials.renew(member + 1);
                self.wait(200, 1_500);
                let other = (member + 1) % self.cluster.count();
                self.cluster.stop(other);
                self.cluster.run(other);
            }
            Fault::Damage => self.damage(member),
            _ => self.do_to_holder(fault, member, contenders),
        }
    }

    /// The faults that strike a member while one of its clients holds the lock.
    fn do_to_holder(&mut self, fault: Fault, member: usize, contenders: &mut Contenders) {
        let is_learner = matches!(fault, Fault::Learner | Fault::IsolateLearner);
        if is_learner {
            self.remove(member);
            self.add_anew(member, &["--learner"]);
        }
        self.cluster.wait(member);
        let count = self.cluster.count();
        let servers = (member..member + count).map(|at| &*self.cluster.member(at % count).zk);
        contenders.hold(&servers.collect::<Vec<_>>().join(","));
        let outlast = |this: &mut Self| this.wait(LONG_MS.0, LONG_MS.1);
        let isolate = |this: &mut Self| {
            this.cut(|from, to| from == member || to == member);
            outlast(this);
            this.machines.links.mend();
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
                // The others stay connected to a removed member for 3 s, which keeps its sessions alive.
                self.wait(3_000, 3_500);
                outlast(self);
                self.add_anew(member, &[]);
            }
            _ => unreachable!("{fault:?} needs no holder"),
        }
        contenders.release();
        if is_learner {
            self.operate("promote", member, &[], "is already a voter");
        }
    }

    fn pause(&mut self, member: usize, (least_ms, most_ms): (u64, u64)) {
        let process = self.cluster.process(member);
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

    fn cut(&self, is_cut: impl Fn(usize, usize) -> bool) {
        let members = 0..self.cluster.count();
        for from in members.clone() {
            for to in members.clone() {
                self.machines.links.set_cut(from, to, is_cut(from, to));
            }
        }
    }

    fn cut_for_a_while(&mut self, is_cut: impl Fn(usize, usize) -> bool) {
        self.cut(is_cut);
        self.wait(200, 3_000);
        self.machines.links.mend();
    }

    /// Changes a byte of a member's log, starts the member all the same, and replaces it as an operator does.
    fn damage(&mut self, member: usize) {
        self.cluster.kill(member);
        let log = self.cluster.data(member).join("log");
        let files = fs::read_dir(log).expect("it has a log").flatten();
        let mut files: Vec<PathBuf> = files.map(|file| file.path()).collect();
        files.retain(|file| file.extension().is_some_and(|kind| kind == "wal"));
        files.sort();
        let place = self.rng.below(files.len() as u64) as usize;
        let mut bytes = fs::read(&files[place]).expect("it can be read");
        let byte = self.rng.below(bytes.len() as u64 / 16) as usize;
        bytes[byte] ^= 1 << self.rng.below(8);
        fs::write(&files[place], bytes).expect("there is room");
        self.cluster.run(member);
        self.wait(500, 1_500);

        self.cluster.kill(member);
        self.remove(member);
        self.add_anew(member, &[]);
    }

    fn remove(&self, member: usize) {
        self.operate("remove", member, &[], "is not a member");
    }

    /// Starts a removed member with an empty directory, and adds it with these flags.
    fn add_anew(&mut self, member: usize, flags: &[&str]) {
        self.cluster.kill(member);
        self.cluster.wipe(member, true);
        self.cluster.run(member);
        let url = format!("ws://{}", self.machines.links.addresses[member]);
        let arguments = [&[&*url], flags].concat();
        self.operate("add", member, &arguments, "is already a member");
    }

    /// Runs `cluster VERB` for a member until it succeeds. An attempt that failed may have taken effect all the same,
    /// and the next one then says `done`.
    fn operate(&self, verb: &str, member: usize, arguments: &[&str], done: &str) {
        let (servers, id) = (self.cluster.servers(), (member + 1).to_string());
        let command = [&["cluster", verb, &id], arguments].concat();
        let what = format!("`{}` is done", command.join(" "));
        let attempt = || self.machines.credentials.run(&servers, &command);
        wait_until(&what, attempt, |(is_done, said)| {
            *is_done || said.contains(done)
        });
    }
}
