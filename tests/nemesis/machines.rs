//! The members and their machines: network, clocks, disks and power. Several faults use them at
//! once, and each claims the members whose processes it touches.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::sleep;
use std::{env, fs};

use otterkeeper_core::config::FEATURE_LEVEL;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{Cluster, http, wait_until, word};
use serde_json::Value;

use super::links::Links;
use super::power;

/// What a member's machine has that can fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Part {
    Clock,
    Disk,
}

pub(super) struct Machines {
    cluster: Mutex<Cluster>,
    pub(super) links: Links,
    pub(super) credentials: Arc<Credentials>,
    /// The members' addresses, which need no lock.
    pub(super) http: Vec<String>,
    pub(super) zk: Vec<String>,
    claimed: Vec<AtomicBool>,
    /// Has a file for each part of each machine, which says what the part does.
    switches: PathBuf,
    /// The libraries that read these files. A machine without one has parts that do not fail.
    libraries: Vec<(Part, String)>,
}

/// Keeps other faults from starting or stopping a member, until it is dropped.
pub(super) struct Claim<'a> {
    pub(super) member: usize,
    flag: &'a AtomicBool,
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.flag.store(false, Ordering::Release);
    }
}

impl Machines {
    /// Starts a secure cluster with these settings, whose members reach each other through `Links`.
    pub(super) fn start(server: &Path, members: usize, settings: &str) -> Self {
        let settings = format!("enforce-auth = ['sasl', 'digest']\n{settings}");
        let mut cluster = Cluster::prepare_secure(members, &settings);
        cluster.set_binary(server);
        cluster.use_default_timers();
        let all = || (0..members).map(|number| cluster.member(number));
        let http = Vec::from_iter(all().map(|member| member.http.clone()));
        let zk = Vec::from_iter(all().map(|member| member.zk.clone()));
        let links = Links::open(&http);
        cluster.set_addresses(&Vec::from_iter(
            links.relays.iter().map(|relay| relay.address.clone()),
        ));

        for (relay, id) in links.relays.iter().zip(1..) {
            // A replacement would otherwise be dialled directly, past all link faults.
            cluster.add_settings(id, &format!("advertise = '{}'", relay.address));
        }

        let parts = [
            (Part::Clock, "OTTERKEEPER_FAKETIME"),
            (Part::Disk, "OTTERKEEPER_BAD_DISK"),
        ];
        let library = |(part, variable)| Some((part, env::var(variable).ok()?));
        let libraries = Vec::from_iter(parts.into_iter().filter_map(library));
        let preload = Vec::from_iter(libraries.iter().map(|(_, file)| file.as_str()));
        let switches = cluster.folder().join("switches");
        let switch = |name| {
            switches
                .join(format!("{name}-{{id}}"))
                .display()
                .to_string()
        };
        for (name, value) in [
            ("LD_PRELOAD", preload.join(":")),
            ("OTTERKEEPER_DISK", switch("Disk")),
            ("OTTERKEEPER_UNSYNCED", switch("unsynced")),
            ("FAKETIME_TIMESTAMP_FILE", switch("Clock")),
            ("FAKETIME_CACHE_DURATION", "1".into()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
            ("DONT_FAKE_MONOTONIC", "1".into()),
        ] {
            cluster.set_variable(name, &value);
        }
        let machines = Self {
            credentials: cluster.credentials(),
            cluster: Mutex::new(cluster),
            links,
            http,
            zk,
            claimed: (0..members).map(|_| AtomicBool::new(false)).collect(),
            switches,
            libraries,
        };
        for member in 0..members {
            fs::create_dir_all(machines.unsynced(member)).expect("there is room");
            machines.set(Part::Clock, member, "+0");
            machines.set(Part::Disk, member, "healthy");
        }
        machines.cluster().run_all();
        // The last release founds a cluster by itself.
        if env::var_os("OTTERKEEPER_RELEASE").is_none_or(|release| server != release) {
            machines.cluster().init();
        }
        machines.cluster().wait_all();
        machines
    }

    pub(super) const fn count(&self) -> usize {
        self.zk.len()
    }

    /// Whoever holds this must not wait for a member, which another fault may have stopped.
    pub(super) fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.cluster.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn try_claim(&self, member: usize) -> Option<Claim<'_>> {
        let flag = &self.claimed[member];
        (!flag.swap(true, Ordering::Acquire)).then(|| Claim { member, flag })
    }

    /// Claims the first member that is free, starting from this one.
    pub(super) fn claim_from(&self, first: usize) -> Claim<'_> {
        let mut members = (first..).map(|number| number % self.count());
        self.claim_next(|| members.next().unwrap_or(first))
    }

    /// Claims this member, as soon as it is free.
    pub(super) fn claim(&self, member: usize) -> Claim<'_> {
        self.claim_next(|| member)
    }

    fn claim_next(&self, mut next: impl FnMut() -> usize) -> Claim<'_> {
        let claim = core::cell::Cell::new(None);
        let attempt = || {
            self.try_claim(next())
                .map(|claimed| claim.set(Some(claimed)))
        };
        wait_until("a member is free", attempt, Option::is_some);
        claim.take().expect("it was claimed")
    }

    pub(super) fn mode(&self, member: usize) -> Option<String> {
        let answer = word(&self.zk[member], "srvr");
        let mode = answer.lines().find_map(|line| line.strip_prefix("Mode: "));
        mode.map(str::to_owned)
    }

    pub(super) fn serves(&self, member: usize) -> bool {
        word(&self.zk[member], "isro") == "rw"
    }

    /// Starts a member, and waits until it has opened its data directory.
    pub(super) fn run(&self, member: usize) {
        self.cluster().run(member);
        let health = || http(&self.http[member], "GET", "/healthz");
        wait_until(
            &format!("member {} starts", member + 1),
            health,
            Option::is_some,
        );
    }

    /// Restarts each member in turn as this server, and raises the feature level.
    pub(super) fn upgrade(&self, server: &Path, pause: Duration) {
        for member in 0..self.count() {
            sleep(pause);
            let _claim = self.claim(member);
            self.cluster().set_binary(server);
            self.cluster().stop(member);
            self.run(member);
        }
        sleep(pause);
        let raise = || {
            self.credentials
                .run(&self.http.join(","), &["cluster", "raise-level"])
        };
        wait_until("the level is raised", raise, |(is_done, _)| *is_done);
        for address in &self.http {
            let level = || {
                let (_, status) = http(address, "GET", "/api/v1/status")?;
                serde_json::from_str::<Value>(&status).ok()?["feature_level"].as_u64()
            };
            wait_until("the member has the level", level, |level| {
                *level == Some(FEATURE_LEVEL.into())
            });
        }
    }

    pub(super) fn kill(&self, member: usize) {
        self.cluster().kill(member);
    }

    /// Discards unsynced writes from the disk of a member that was killed, and returns how many.
    pub(super) fn cut_power(&self, member: usize, is_lost: impl FnMut() -> bool) -> u64 {
        let data = self.cluster().data(member);
        power::cut(&data, &self.unsynced(member), is_lost)
    }

    /// Gives a member an empty disk. It then waits to be added.
    pub(super) fn wipe(&self, member: usize) {
        self.kill(member);
        self.cluster().wipe(member, true);
        power::forget(&self.unsynced(member));
    }

    pub(super) fn can_fail(&self, part: Part) -> bool {
        self.libraries.iter().any(|(has, _)| *has == part)
    }

    /// Tells a part of a member's machine what to do.
    pub(super) fn set(&self, part: Part, member: usize, state: &str) {
        let file = self.switches.join(format!("{part:?}-{}", member + 1));
        fs::write(file, state).expect("there is room");
    }

    fn unsynced(&self, member: usize) -> PathBuf {
        self.switches.join(format!("unsynced-{}", member + 1))
    }
}
