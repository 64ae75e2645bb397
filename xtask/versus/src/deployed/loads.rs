//! The loads of `versus --deployed`. `--scale` multiplies the count in each name.

use core::time::Duration;
use std::path::PathBuf;
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

use crate::client::{
    CLOSE, CREATE, Client, EPHEMERAL, MULTI, PERSISTENT, SET_DATA, create, multi, set,
};
use crate::ensemble::Ensemble;
use crate::observe::{ELECTIONS, LOST, Results, beside_reader, memory, ms_since};
use crate::{Args, number, placed, run_bench};

const LARGE_WRITES: usize = 200;
const LARGE_BYTES: usize = 900_000;
const VALUES: usize = 20_000;
const EPHEMERALS: usize = 50_000;
/// The number of creates in one multi.
const BATCH: usize = 1_000;
/// The offered load as a multiple of the peak throughput, and its duration in seconds.
const OVERLOAD: (usize, u64) = (3, 30);
const TLS_CLIENTS: usize = 5_000;
/// The znodes that a far follower has missed, and the bytes of each.
const MISSED: (usize, usize) = (700, 100_000);
const CATCH_UP_LIMIT: Duration = Duration::from_secs(120);

pub(super) type Load = fn(&mut Stage<'_>) -> Result<Results>;
/// The name of a load at a scale.
type Name = fn(usize) -> String;

/// Loads that share an ensemble.
pub(super) struct Group {
    pub(super) has_tls: bool,
    pub(super) distance: Option<Duration>,
    pub(super) warms_up: bool,
    pub(super) loads: &'static [(Name, Load)],
}

const NEAR: Group = Group {
    has_tls: false,
    distance: None,
    warms_up: true,
    loads: &[],
};

pub(super) const GROUPS: &[Group] = &[
    Group {
        loads: &[
            (
                |_| "writes of 100 B, 1 x 1".into(),
                |stage| stage.even(&["-c=1"]),
            ),
            (|_| "writes of 100 B, 64 x 16".into(), |stage| stage.peak()),
            (
                |_| "reads of 100 B, 64 x 16".into(),
                |stage| stage.even(&["-c=64", "-w=16", "--reads=100"]),
            ),
            (
                |_| "create 10 %, set 40 %, get 40 %, delete 10 %, 64 x 16".into(),
                |stage| stage.even(&["-c=64", "-w=16", "--reads=50", "--churn"]),
            ),
            (
                |scale| {
                    format!(
                        "open loop at {} times capacity for {} s",
                        OVERLOAD.0 * scale,
                        OVERLOAD.1
                    )
                },
                |stage| stage.overload(),
            ),
            (
                |scale| format!("{} writes of 900 kB at the leader", LARGE_WRITES * scale),
                |stage| stage.large_writes(0),
            ),
            (
                |scale| format!("{} writes of 900 kB at a follower", LARGE_WRITES * scale),
                |stage| stage.large_writes(1),
            ),
            (
                |scale| format!("a session with {} ephemerals closes", EPHEMERALS * scale),
                |stage| stage.close(),
            ),
        ],
        ..NEAR
    },
    Group {
        warms_up: false,
        loads: &[(
            |scale| {
                format!(
                    "overwrites of {} values of 10 kB, one member down",
                    VALUES * scale
                )
            },
            |stage| stage.overwrite_degraded(),
        )],
        ..NEAR
    },
    Group {
        has_tls: true,
        warms_up: false,
        loads: &[(
            |scale| format!("{} TLS clients reconnect at once", TLS_CLIENTS * scale),
            |stage| stage.reconnect(),
        )],
        ..NEAR
    },
    Group {
        distance: Some(Duration::from_millis(80)),
        warms_up: false,
        loads: &[(
            |scale| {
                format!(
                    "a follower 80 ms away catches up on {} MB",
                    MISSED.0 * MISSED.1 * scale / 1_000_000
                )
            },
            |stage| stage.catch_up(),
        )],
        ..NEAR
    },
];

/// A running ensemble, and what its loads need.
pub(super) struct Stage<'a> {
    ensemble: Ensemble,
    args: &'a Args,
    certificates: Option<PathBuf>,
    /// Writes per second at 64 x 16, once they are measured.
    peak: Option<f64>,
}

impl<'a> Stage<'a> {
    pub(super) const fn new(
        ensemble: Ensemble,
        args: &'a Args,
        certificates: Option<PathBuf>,
    ) -> Self {
        Self {
            ensemble,
            args,
            certificates,
            peak: None,
        }
    }

    /// Runs a load, and adds the elections that it has caused.
    pub(super) fn run(&mut self, load: Load) -> Result<Results> {
        let before = self.ensemble.elections()?;
        let mut results = load(self)?;
        results.push((ELECTIONS, (self.ensemble.elections()? - before) as f64));
        Ok(results)
    }

    /// The leader's address for 0, and the followers' for 1 and 2.
    fn member(&self, after_leader: usize) -> Result<String> {
        let mut addresses = self.ensemble.addresses();
        Ok(addresses.swap_remove((self.ensemble.leader()? + after_leader) % addresses.len()))
    }

    /// Runs `otterkeeper bench` on all members, the first client at a follower.
    fn bench(&self, flags: &[&str]) -> Result<Value> {
        let servers = placed(self.ensemble.addresses(), self.ensemble.leader()?, false);
        let report = run_bench(&[&["bench", "--json", "--zk", &servers], flags].concat())?;
        if report["refused"] != json!([]) {
            bail!("requests were refused: {}", report["refused"]);
        }
        Ok(report)
    }

    fn even(&self, flags: &[&str]) -> Result<Results> {
        let seconds = format!("--seconds={}", self.args.seconds);
        let report = self.bench(&[flags, &[&seconds]].concat())?;
        let waits = report.get("write").unwrap_or(&report["read"]);
        let rate = ("a second", number(&report, "per_second"));
        let lost = (LOST, number(&report, "lost_connections"));
        Ok([rate]
            .into_iter()
            .chain(waits_of(waits))
            .chain([lost])
            .collect())
    }

    fn peak(&mut self) -> Result<Results> {
        let results = self.even(&["-c=64", "-w=16"])?;
        self.peak = Some(results[0].1);
        Ok(results)
    }

    fn overwrite_degraded(&mut self) -> Result<Results> {
        let keys = format!("--keys={}", VALUES * self.args.scale);
        let load = [
            &keys,
            "--value-bytes=10000",
            "--random-values",
            "-c=1",
            "-w=64",
        ];
        self.bench(&[&load[..], &["--reads=100", "--seconds=0.1"]].concat())?;
        let (leader, down) = (self.member(0)?, (self.ensemble.leader()? + 1) % 3);
        let mut pids = self.ensemble.pids();
        pids.remove(down);
        self.ensemble.kill(down);
        let run = [
            "bench",
            "--json",
            "--zk",
            &leader,
            "--reuse",
            "--seconds=20",
        ];
        let report = run_bench(&[&run[..], &load].concat())?;
        let peak = memory(&pids, "VmHWM:");
        self.ensemble.restart(down)?;
        Ok(vec![
            ("a second", number(&report, "per_second")),
            ("peak memory of a member, MiB", peak),
        ])
    }

    fn overload(&mut self) -> Result<Results> {
        let peak = match self.peak {
            Some(peak) => peak,
            None => self.peak()?[0].1,
        };
        let rate = format!("--rate={:.0}", peak * (OVERLOAD.0 * self.args.scale) as f64);
        let (seconds, pids) = (format!("--seconds={}", OVERLOAD.1), self.ensemble.pids());
        let sample = || {
            thread::sleep(Duration::from_secs(OVERLOAD.1 / 3));
            memory(&pids, "VmRSS:")
        };
        beside_reader(&pids, &self.member(1)?, || {
            thread::scope(|scope| {
                let samples = scope.spawn(|| [sample(), sample(), sample()]);
                let report = self.bench(&["-c=64", &rate, &seconds])?;
                let [early, _, late] = samples.join().ok().context("no memory was sampled")?;
                Ok(vec![
                    (
                        "share of peak throughput",
                        number(&report, "per_second") / peak,
                    ),
                    ("memory of a member after 10 s, MiB", early),
                    ("memory of a member after 30 s, MiB", late),
                    (LOST, number(&report, "lost_connections")),
                ])
            })
        })
    }

    /// Times one client's job beside a light reader at the same server.
    fn timed(&self, address: &str, job: impl FnOnce() -> Result<()>) -> Result<Results> {
        beside_reader(&self.ensemble.pids(), address, || {
            let begun = Instant::now();
            job()?;
            Ok(vec![("ms", ms_since(begun))])
        })
    }

    fn large_writes(&self, after_leader: usize) -> Result<Results> {
        let (address, path) = (self.member(after_leader)?, format!("/large-{after_leader}"));
        let mut writer = Client::open(&address)?;
        writer.ask(CREATE, &create(&path, &[], PERSISTENT))?;
        let write = set(&path, &vec![7; LARGE_BYTES]);
        let count = LARGE_WRITES * self.args.scale;
        self.timed(&address, || writer.pipeline(SET_DATA, &write, count))
    }

    fn close(&self) -> Result<Results> {
        let address = self.member(1)?;
        let mut owner = Client::open(&address)?;
        fill(
            &mut owner,
            "/owned",
            EPHEMERALS * self.args.scale,
            EPHEMERAL,
        )?;
        self.timed(&address, || owner.ask(CLOSE, &[]))
    }

    fn reconnect(&self) -> Result<Results> {
        let certificates = self.certificates.as_ref().context("there is no TLS")?;
        let flags = [
            "bench".into(),
            "--json".into(),
            format!("--zk={}", self.ensemble.secure_servers()),
            format!("--connections={}", TLS_CLIENTS * self.args.scale),
            format!("--tls-reconnect={}/server.pem", certificates.display()),
        ];
        beside_reader(&self.ensemble.pids(), &self.member(1)?, || {
            Ok(waits_of(&run_bench(&flags)?["wait"]).into())
        })
    }

    /// Times a follower from its start until it has the last znode that it has missed.
    fn catch_up(&mut self) -> Result<Results> {
        let (leader, far) = (self.member(0)?, self.member(1)?);
        let (place, count) = (
            (self.ensemble.leader()? + 1) % 3,
            MISSED.0 * self.args.scale,
        );
        self.ensemble.kill(place);
        let (mut writer, data) = (Client::open(&leader)?, vec![7; MISSED.1]);
        for first in (0..count).step_by(100) {
            let mut numbers = first..first + 100;
            let write = |number| create(&format!("/{number}"), &data, PERSISTENT);
            (numbers.clone()).try_for_each(|number| writer.send(CREATE, &write(number)))?;
            numbers.try_for_each(|_| writer.answer())?;
        }
        let last = format!("/{}", count - 1);
        beside_reader(&self.ensemble.pids(), &leader, || {
            let begun = Instant::now();
            self.ensemble.restart(place)?;
            while !Client::open(&far).is_ok_and(|mut client| client.finds(&last).unwrap_or(false)) {
                if CATCH_UP_LIMIT < begun.elapsed() {
                    bail!("it has not caught up after {CATCH_UP_LIMIT:?}");
                }
                thread::sleep(Duration::from_millis(20));
            }
            let megabytes = (count * MISSED.1) as f64 / 1e6;
            Ok(vec![(
                "MB a second",
                megabytes / begun.elapsed().as_secs_f64(),
            )])
        })
    }
}

/// The percentiles in a report of `otterkeeper bench`.
fn waits_of(report: &Value) -> [(&'static str, f64); 3] {
    let fields = [
        ("p50 ms", "p50_us"),
        ("p99 ms", "p99_us"),
        ("longest ms", "max_us"),
    ];
    fields.map(|(label, field)| (label, number(report, field) / 1_000.0))
}

/// Creates a znode with this many children.
fn fill(client: &mut Client, parent: &str, children: usize, flags: i32) -> Result<()> {
    client.ask(CREATE, &create(parent, &[], PERSISTENT))?;
    for first in (0..children).step_by(BATCH) {
        let child = |number| create(&format!("{parent}/{number:010}"), &[], flags);
        let creates: Vec<Vec<u8>> = (first..first + BATCH).map(child).collect();
        client.ask(MULTI, &multi(&creates))?;
    }
    Ok(())
}
