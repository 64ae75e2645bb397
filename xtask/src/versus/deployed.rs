//! `cargo xtask versus --deployed`: uneven load on members that each have a disk of their own, in alternating rounds.

mod loads;
mod observe;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use comfy_table::{CellAlignment, Table, presets};

use self::loads::{GROUPS, Group, Stage};
use super::ensemble::{Ensemble, Kind, Setup};
use super::{Args, folder, median, ready, server, warm_up};
use crate::screen::say;
use crate::step::Step;

const BASELINE: &str = "baseline";

/// The labels and values of one load's figures.
type Figures = Vec<(&'static str, f64)>;

/// A column of the table.
struct Contestant {
    name: &'static str,
    kind: Kind,
    program: PathBuf,
    /// For each load that has run, its name, and its figures unless it has failed.
    results: Vec<(String, Option<Figures>)>,
}

/// Measures these servers, and prints a table. Returns whether Otterkeeper did every job without harming anyone.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let contestant = |name, kind, program| Contestant {
        name,
        kind,
        program,
        results: Vec::new(),
    };
    let own = kinds.iter().map(|it| contestant(it.name(), *it, server()));
    let baseline = args.baseline.clone();
    let baseline = baseline.map(|it| contestant(BASELINE, Kind::Otterkeeper, it));
    let mut contestants: Vec<Contestant> = own.chain(baseline).collect();
    let (setup, certificates) = (setup(args)?, certificates()?);
    for round in 1..=args.rounds {
        for group in GROUPS {
            for contestant in &mut contestants {
                say(&format!(".... round {round}, {}", contestant.name));
                let setup = Setup {
                    program: contestant.program.clone(),
                    certificates: group.has_tls.then(|| certificates.clone()),
                    distance: group.distance,
                    ..setup.clone()
                };
                run(group, contestant, &setup, args);
            }
        }
    }
    fs::remove_dir_all(&setup.folder)?;
    println!("\n{}\n", table(&contestants));
    let ours = contestants
        .iter()
        .filter(|it| it.name == Kind::Otterkeeper.name());
    let is_harmless = |figures: &Figures| figures.iter().all(|it| !observe::is_harm(*it));
    let mut results = ours.flat_map(|it| &it.results);
    Ok(results.all(|(_, figures)| figures.as_ref().is_some_and(is_harmless)))
}

/// A folder in memory, and the library that slows its syncs.
fn setup(args: &Args) -> Result<Setup> {
    let source = crate::root().join("xtask/src/versus/slow_sync.c");
    let library = folder().join("slow_sync.so");
    Step::new("build the slow sync", "cc")
        .args(&["-shared", "-fPIC", "-o"])
        .args(&[&library, &source])
        .run()?;
    Ok(Setup {
        folder: Path::new("/dev/shm").join(format!("otterkeeper-versus-{}", std::process::id())),
        library: Some(library),
        flags: vec![format!("--ephemerals-per-session={}", 100_000 * args.scale)],
        ..Setup::default()
    })
}

/// A folder with a self-signed certificate on the most common curve.
fn certificates() -> Result<PathBuf> {
    let folder = folder().join("certificates");
    fs::create_dir_all(&folder)?;
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=server \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE \
                   -keyout server-key.pem -out server.pem";
    Step::new("make a certificate", "openssl")
        .args(&request.split_whitespace().collect::<Vec<_>>())
        .directory(&folder)
        .run()?;
    Ok(folder)
}

/// Runs the loads of a group on one ensemble. After a failure the rest gets a new one.
fn run(group: &Group, contestant: &mut Contestant, setup: &Setup, args: &Args) {
    let mut running = None;
    for (name, load) in group.loads {
        let name = name(args.scale);
        let is_asked = args.load.is_empty() || args.load.iter().any(|part| name.contains(part));
        // Some loads take a minute if they fail, or on an earlier release. Those run once.
        let earlier = contestant.results.iter().find(|(of, _)| *of == name);
        let is_slow = contestant.name == BASELINE && !name.contains("100 B");
        if !is_asked || earlier.is_some_and(|(_, figures)| figures.is_none() || is_slow) {
            continue;
        }
        let started = running
            .take()
            .map_or_else(|| start(group, contestant.kind, setup, args), Ok);
        // One ensemble that does not start must not cost the figures of all others.
        let Ok(mut stage) = started.inspect_err(|error| say(&format!("     {error:#}"))) else {
            contestant.results.push((name, None));
            return;
        };
        let figures = stage.run(*load);
        match &figures {
            Ok(_) => running = Some(stage),
            Err(error) => say(&format!("     {name} failed: {error:#}")),
        }
        contestant.results.push((name, figures.ok()));
    }
}

fn start<'a>(group: &Group, kind: Kind, setup: &Setup, args: &'a Args) -> Result<Stage<'a>> {
    let ensemble = Ensemble::start_with(kind, setup.clone())?;
    let needs_warm_up = group.warms_up && kind == Kind::ZooKeeper;
    let prepare = if needs_warm_up { warm_up } else { ready };
    prepare(&ensemble)?;
    Ok(Stage::new(ensemble, args, setup.certificates.clone()))
}

/// Each figure's median and range over the rounds, with a column for each server.
fn table(contestants: &[Contestant]) -> Table {
    let mut rows: Vec<(&str, &str)> = Vec::new();
    for (name, figures) in contestants.iter().flat_map(|it| &it.results) {
        let labels = figures
            .iter()
            .flatten()
            .filter(|it| observe::is_shown(**it));
        for label in [""].into_iter().chain(labels.map(|(label, _)| *label)) {
            if !rows.contains(&(name, label)) {
                let last = rows.iter().rposition(|(of, _)| of == name);
                rows.insert(last.map_or(rows.len(), |last| last + 1), (name, label));
            }
        }
    }
    let mut table = Table::new();
    table.load_preset(presets::ASCII_MARKDOWN);
    let names = contestants.iter().map(|it| it.name);
    table.set_header(["median (range)"].into_iter().chain(names));
    for (name, label) in rows {
        let head = match label {
            "" => format!("**{name}**"),
            label => label.to_owned(),
        };
        let cells = contestants.iter().map(|it| cell(it, name, label));
        table.add_row([head].into_iter().chain(cells));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

/// A figure of one server; without a label, how often the load has failed.
fn cell(contestant: &Contestant, name: &str, label: &str) -> String {
    let rounds = || contestant.results.iter().filter(|(of, _)| of == name);
    let figures = rounds().flat_map(|(_, figures)| figures.iter().flatten());
    let values: Vec<f64> = figures.filter(|it| it.0 == label).map(|it| it.1).collect();
    let failed = rounds().filter(|(_, figures)| figures.is_none()).count();
    if label.is_empty() && 0 < failed {
        return format!("failed {failed} of {}", rounds().count());
    }
    if values.is_empty() {
        return String::new();
    }
    let least = values.iter().copied().fold(f64::INFINITY, f64::min);
    let most = values.iter().copied().fold(0.0, f64::max);
    let middle = median(values);
    let digits = if 0.0 < middle && middle < 10.0 { 2 } else { 0 };
    match least < most {
        true => format!("{middle:.digits$} ({least:.digits$} to {most:.digits$})"),
        false => format!("{middle:.digits$}"),
    }
}
