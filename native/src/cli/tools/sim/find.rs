//! `otterkeeper sim --find`: searches for a run in which a certain thing happens.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, anyhow};
use clap::builder::PossibleValuesParser;
use otterkeeper_sim::scenario::{Search, Wanted};
use serde_json::json;

use crate::cli::console::print::outln;
use crate::cli::console::progress::styled_progress;

/// Number of events between two updates of the progress bar.
const SLICE: u64 = 20_000;

pub(super) fn names() -> PossibleValuesParser {
    Wanted::ALL.iter().map(|wanted| wanted.name()).into()
}

/// Searches for a run and prints a line of JSON. Fails if there is none.
pub(super) fn find(
    wanted: &str,
    nodes: u8,
    from: u64,
    file: Option<&PathBuf>,
) -> anyhow::Result<ExitCode> {
    let wanted: Wanted = wanted.parse().map_err(|wrong: String| anyhow!(wrong))?;
    let mut search = Search::new(wanted, nodes, from);
    let bar = styled_progress(
        Some(wanted.seeds()),
        "{bar:40} {pos}/{len} seeds, {elapsed} elapsed",
    );
    while !search.advance(SLICE) {
        bar.set_position(search.progress().0);
    }
    bar.finish_and_clear();
    let Some(record) = search.result() else {
        outln!(
            "{}",
            json!({ "find": wanted.name(), "nodes": nodes, "found": false })
        );
        return Ok(ExitCode::FAILURE);
    };
    if let Some(path) = file {
        std::fs::write(path, record.script())
            .with_context(|| format!("cannot write the script to {}", path.display()))?;
    }
    let (drawn, needed) = search.lengths().unwrap_or_default();
    outln!(
        "{}",
        json!({
            "find": wanted.name(),
            "nodes": nodes,
            "found": true,
            "seed": record.seed,
            "drawn": drawn,
            "needed": needed,
            "events": record.event,
            "outage_ms": search.outage().map(|outage| outage.as_ms()),
        })
    );
    Ok(ExitCode::SUCCESS)
}
