//! `cargo xtask versus --interfaces`: the command line, HTTP and the Rust client, beside their
//! peers. Each measurement gets a new cluster, so that no row sees the data of another.

mod connection;
mod etcd;
mod jobs;
mod stage;

use anyhow::Result;
use xtask::screen::say;
use xtask::step::Step;

use self::jobs::Znodes::{Ephemerals, FailedEntries, One, Tree};
use self::jobs::{burst, get, get_large, put, read, watch, write};
use self::stage::Distance::{self, Apart, Far, Near};
use self::stage::Peer::{self, Crate, Etcd};
use self::stage::Stage;
use super::ensemble::Kind;
use super::results::{Contestant, conclude};
use super::{Args, server};

/// Returns the milliseconds that one operation takes.
type Job = fn(&Stage<'_>) -> Result<f64>;

const PEER: &str = "peer";
/// Our command, and etcdctl's.
const LIST: [&str; 2] = ["ls -R /app", "get --prefix --keys-only /app"];
const DELETE: [&str; 2] = ["deleteall /app", "del --prefix /app"];

#[rustfmt::skip]
const ROWS: [(&str, Distance, Option<Peer>, Job); 20] = [
    ("CLI: get", Near, Some(Etcd), |stage| read(stage, One, ["get /app", "get /app"])),
    ("CLI: set", Near, Some(Etcd), |stage| write(stage, One, ["set /app x", "put /app x"])),
    ("CLI: ls -R of 100,000", Near, Some(Etcd), |stage| read(stage, Tree(100_000), LIST)),
    ("CLI: deleteall of 100,000", Near, Some(Etcd), |stage| write(stage, Tree(100_000), DELETE)),
    ("CLI: ls -R of 1,000", Far, Some(Etcd), |stage| read(stage, Tree(1_000), LIST)),
    ("CLI: tree of 1,000", Far, Some(Etcd), |stage| {
        read(stage, Tree(1_000), ["tree /app", "get --prefix /app"])
    }),
    ("CLI: deleteall of 1,000", Far, Some(Etcd), |stage| write(stage, Tree(1_000), DELETE)),
    ("CLI: acl set -R of 1,000", Far, None, |stage| {
        write(stage, Tree(1_000), ["acl set -R /app world:anyone:ra", ""])
    }),
    ("CLI: getEphemerals among 1,000", Far, None, |stage| {
        read(stage, Ephemerals(1_000), ["getEphemerals /app", ""])
    }),
    ("CLI: queue retry of 1,000", Far, None, |stage| {
        write(stage, FailedEntries(1_000), ["queue retry /app", ""])
    }),
    ("CLI: watch -r --data of 1,000 changes", Far, Some(Etcd), |stage| watch(stage, 1_000)),
    ("HTTP: linearizable GET", Near, Some(Etcd), get),
    ("HTTP: linearizable GET", Apart, Some(Etcd), get),
    ("HTTP: PUT", Near, Some(Etcd), put),
    ("HTTP: PUT", Apart, Some(Etcd), put),
    ("HTTP: GET of 500 kB as JSON", Near, Some(Etcd), get_large),
    ("Rust: 1,000 writes", Near, Some(Crate), |stage| burst(stage, "write")),
    ("Rust: 1,000 writes", Far, Some(Crate), |stage| burst(stage, "write")),
    ("Rust: 1,000 linearizable reads", Near, Some(Crate), |stage| burst(stage, "latest")),
    ("Rust: 1,000 local reads", Near, Some(Crate), |stage| burst(stage, "local")),
];

/// Measures these servers, and prints a table. Returns whether Otterkeeper ran every row.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut contestants = Contestant::all(kinds, args);
    // The peers replace ZooKeeper. They come last, because the first column orders the rows.
    contestants.sort_by_key(|contestant| contestant.kind == Kind::ZooKeeper);
    for contestant in &mut contestants {
        if contestant.kind == Kind::ZooKeeper {
            contestant.name = PEER;
        }
    }
    let load = xtask::target("release/client-load");
    for (name, distance, peer, job) in ROWS {
        let name = format!("{name}, {}", distance.name());
        if !args.selects(&name) {
            continue;
        }
        if peer == Some(Crate) {
            let build = ["build", "--release", "-p", "client-load"];
            Step::cargo("build the Rust load", &build).quiet().run()?;
        }
        say(&format!(".... {name}"));
        for _ in 0..args.rounds {
            for contestant in &mut contestants {
                let is_peer = contestant.name == PEER;
                if is_peer && peer.is_none() {
                    continue;
                }
                let is_baseline = contestant.program != server();
                let own_load = args.baseline_load.as_ref().filter(|_| is_baseline);
                let (load, peer) = (own_load.unwrap_or(&load), peer.filter(|_| is_peer));
                let stage = Stage::start(&contestant.program, load, peer, distance)?;
                let time = job(&stage).inspect_err(|error| say(&format!("     {error:#}")));
                let results = time.ok().map(|time| vec![("ms", time)]);
                contestant.results.push((name.clone(), results));
            }
        }
    }
    Ok(conclude(&contestants))
}
