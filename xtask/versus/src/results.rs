//! The results of several servers over several rounds, and their table.

use std::path::PathBuf;

use comfy_table::{CellAlignment, Table, presets};

use super::ensemble::Kind;
use super::observe::{self, Results};
use super::{Args, median, server};

const BASELINE: &str = "baseline";

/// A column of the table.
pub(super) struct Contestant {
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    pub(super) program: PathBuf,
    /// For each load that has run, its name, and its results unless it has failed.
    pub(super) results: Vec<(String, Option<Results>)>,
}

impl Contestant {
    pub(super) fn all(kinds: &[Kind], args: &Args) -> Vec<Self> {
        let contestant = |name, kind, program| Self {
            name,
            kind,
            program,
            results: Vec::new(),
        };
        let own = kinds
            .iter()
            .map(|kind| contestant(kind.name(), *kind, server()));
        let baseline = args.baseline.clone();
        let baseline = baseline.map(|program| contestant(BASELINE, Kind::Otterkeeper, program));
        own.chain(baseline).collect()
    }

    /// The column of the floor: minimal servers that do only the unavoidable work.
    pub(super) fn floor() -> Self {
        Self {
            name: "floor",
            kind: Kind::Otterkeeper,
            program: server(),
            results: Vec::new(),
        }
    }
}

/// Prints the table. Returns whether Otterkeeper finished every load without disturbing other
/// clients.
pub(super) fn conclude(contestants: &[Contestant]) -> bool {
    println!("\n{}\n", table(contestants));
    let ours = contestants
        .iter()
        .filter(|contestant| contestant.name == Kind::Otterkeeper.name());
    let is_harmless = |measured: &Results| measured.iter().all(|result| !observe::is_harm(*result));
    let mut results = ours.flat_map(|contestant| &contestant.results);
    results.all(|(_, measured)| measured.as_ref().is_some_and(is_harmless))
}

/// Each metric's median and range over the rounds, with a column for each server.
fn table(contestants: &[Contestant]) -> Table {
    let mut rows: Vec<(&str, &str)> = Vec::new();
    for (name, results) in contestants
        .iter()
        .flat_map(|contestant| &contestant.results)
    {
        let labels = results
            .iter()
            .flatten()
            .filter(|result| observe::is_shown(**result));
        for label in [""].into_iter().chain(labels.map(|(label, _)| *label)) {
            if !rows.contains(&(name, label)) {
                let last = rows.iter().rposition(|(of, _)| of == name);
                rows.insert(last.map_or(rows.len(), |last| last + 1), (name, label));
            }
        }
    }
    let mut table = Table::new();
    table.load_preset(presets::ASCII_MARKDOWN);
    let names = contestants.iter().map(|contestant| contestant.name);
    table.set_header(["median (range)"].into_iter().chain(names));
    for (name, label) in rows {
        let head = match label {
            "" => format!("**{name}**"),
            label => label.to_owned(),
        };
        let cells = contestants
            .iter()
            .map(|contestant| cell(contestant, name, label));
        table.add_row([head].into_iter().chain(cells));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

/// A metric of one server; without a label, how often the load has failed.
fn cell(contestant: &Contestant, name: &str, label: &str) -> String {
    let rounds = || contestant.results.iter().filter(|(of, _)| of == name);
    let results = rounds().flat_map(|(_, results)| results.iter().flatten());
    let values: Vec<f64> = results
        .filter(|result| result.0 == label)
        .map(|result| result.1)
        .collect();
    let failed = rounds().filter(|(_, results)| results.is_none()).count();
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
    if least < most {
        format!("{middle:.digits$} ({least:.digits$} to {most:.digits$})")
    } else {
        format!("{middle:.digits$}")
    }
}
