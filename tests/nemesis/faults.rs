//! What goes wrong: one fault after the other, each at members that chance chooses, and each mended after a while.

use core::time::Duration;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::thread::sleep;

use otterkeeper_core::base::rng::Rng;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, signal, wait_until};

use super::history::{Colour, History};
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
}

const ALL: [Fault; 17] = [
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
];

pub(super) struct Nemesis<'a> {
    pub(super) cluster: &'a mut Cluster,
    pub(super) machines: Machines,
    pub(super) rng: Rng,
    pub(super) history: History,
    pub(super) counts: BTreeMap<Fault, u64>,
    /// The faults that have not had their turn, so that each one has the same number of them.
    pub(super) left: Vec<Fault>,
}

impl Nemesis<'_> {
    /// Does one thing, and mends it.
    pub(super) fn strike(&mut self) {
        if self.left.is_empty() {
            let only = std::env::var("OTTERKEEPER_NEMESIS_FAULT").ok();
            let is_wanted = |fault: &&Fault| {
                only.as_ref()
                    .is_none_or(|name| format!("{fault:?}") == *name)
            };
            self.left = ALL.iter().filter(is_wanted).copied().collect();
        }
        let place = self.rng.below(self.left.len() as u64) as usize;
        let fault = self.left.swap_remove(place);
        let part = match fault {
            Fault::Clock => Some(Part::Clock),
            Fault::SlowDisk | Fault::FullDisk | Fault::FailingDisk => Some(Part::Disk),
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
        self.do_to(fault, member);
        *self.counts.entry(fault).or_default() += 1;
        let to = self.history.now();
        let lane = format!("member {}", member + 1);
        let text = format!("{fault:?}");
        self.history.draw(&lane, (from, to), Colour::Fault, &text);
    }

    fn wait(&mut self, least_ms: u64, most_ms: u64) {
        sleep(Duration::from_millis(self.rng.between(least_ms, most_ms)));
    }

    fn do_to(&mut self, fault: Fault, member: usize) {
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
            Fault::Pause => {
                let process = self.cluster.process(member);
                signal(process, libc::SIGSTOP);
                self.wait(50, 3_000);
                signal(process, libc::SIGCONT);
            }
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
                self.machines.set(Part::Disk, member, &disk);
                self.wait(500, 3_000);
                self.machines.set(Part::Disk, member, "healthy");
            }
            Fault::FullDisk => {
                self.machines.set(Part::Disk, member, "full");
                self.wait(500, 3_000);
                self.machines.set(Part::Disk, member, "healthy");
            }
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
        }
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
        files.sort();
        let place = self.rng.below(files.len() as u64) as usize;
        let mut bytes = fs::read(&files[place]).expect("it can be read");
        let byte = self.rng.below(bytes.len() as u64 / 16) as usize;
        bytes[byte] ^= 1 << self.rng.below(8);
        fs::write(&files[place], bytes).expect("there is room");
        self.cluster.run(member);
        self.wait(500, 1_500);

        self.cluster.kill(member);
        self.cluster.wipe(member, true);
        let number = (member + 1).to_string();
        let url = format!("ws://{}", self.machines.links.addresses[member]);
        let others = (0..self.cluster.count()).filter(|other| *other != member);
        let others: Vec<&str> = others
            .map(|other| &*self.cluster.member(other).http)
            .collect();
        let servers = others.join(",");
        let credentials = &self.machines.credentials;
        operate(
            credentials,
            &servers,
            &["remove", &number],
            "is not a member",
        );
        self.cluster.run(member);
        operate(
            credentials,
            &servers,
            &["add", &number, &url],
            "is already a member",
        );
    }
}

/// Has the members changed, which an earlier attempt may have done although it failed.
fn operate(credentials: &Credentials, servers: &str, change: &[&str], done: &str) {
    let command = [&["cluster"], change].concat();
    let what = format!("`{}` is done", command.join(" "));
    let attempt = || credentials.run(servers, &command);
    wait_until(&what, attempt, |(is_done, said)| {
        *is_done || said.contains(done)
    });
}
