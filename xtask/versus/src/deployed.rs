//! `cargo xtask versus --deployed`: uneven load on members that each have a disk of their own, in
//! alternating rounds.

mod loads;

use std::fs;
use std::path::Path;

use anyhow::Result;
use xtask::screen::say;

use self::loads::{GROUPS, Group, Stage};
use super::ensemble::{Ensemble, Kind, Setup, certificates};
use super::results::{Contestant, conclude};
use super::{Args, ready, warm_up};

/// Measures these servers, and prints a table. Returns whether Otterkeeper finished every load
/// without disturbing other clients.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut contestants = Contestant::all(kinds, args);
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
    Ok(conclude(&contestants))
}

/// A folder in memory, and the library that slows its syncs.
pub(super) fn setup(args: &Args) -> Result<Setup> {
    Ok(Setup {
        folder: Path::new("/dev/shm").join(format!("otterkeeper-versus-{}", std::process::id())),
        library: Some(xtask::server::faulty_disk()?),
        flags: vec![format!("--ephemerals-per-session={}", 100_000 * args.scale)],
        ..Setup::default()
    })
}

/// Runs the loads of a group on one ensemble. After a failure the rest gets a new one.
fn run(group: &Group, contestant: &mut Contestant, setup: &Setup, args: &Args) {
    let mut running = None;
    for (name, load) in group.loads {
        let name = name(args.scale);
        let is_asked = args.selects(&name);
        // Some loads take a minute if they fail, so they are not repeated.
        let earlier = contestant.results.iter().find(|(of, _)| *of == name);
        if !is_asked || earlier.is_some_and(|(_, results)| results.is_none()) {
            continue;
        }
        let started = running
            .take()
            .map_or_else(|| start(group, contestant.kind, setup, args), Ok);
        // One ensemble that does not start must not discard the results of all others.
        let Ok(mut stage) = started.inspect_err(|error| say(&format!("     {error:#}"))) else {
            contestant.results.push((name, None));
            return;
        };
        let results = stage.run(*load);
        match &results {
            Ok(_) => running = Some(stage),
            Err(error) => say(&format!("     {name} failed: {error:#}")),
        }
        contestant.results.push((name, results.ok()));
    }
}

fn start<'a>(group: &Group, kind: Kind, setup: &Setup, args: &'a Args) -> Result<Stage<'a>> {
    let ensemble = Ensemble::start_with(kind, setup.clone())?;
    let needs_warm_up = group.warms_up && kind == Kind::ZooKeeper;
    let prepare = if needs_warm_up { warm_up } else { ready };
    prepare(&ensemble)?;
    Ok(Stage::new(ensemble, args, setup.certificates.clone()))
}
