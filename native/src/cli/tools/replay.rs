//! `otterkeeper replay`: runs a recorded trace again and compares digests. It also runs scripts,
//! which the playground exports and failing seeds are reduced to, and can export such a run in
//! other formats.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, anyhow};
use clap::ValueEnum;
use otterkeeper_node::flight;
use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::scenario::export::{Export, Kind, as_rust_test};
use otterkeeper_sim::scenario::{RunRecord, play};
use otterkeeper_sim::sim::Sim;
use otterkeeper_sim::trace::wire::{decode_calls, encode_calls};
use otterkeeper_sim::trace::{Divergence, replay_calls};
use otterkeeper_sim::wire::format::TRACE;
use serde_json::{Map, Value, json};

use crate::cli::console::print::outln;
use crate::cli::console::terminal::print_error;
use crate::cli::console::whole_file::{self, is_standard, refuse_terminal};

/// Number of events between two checks whether an export is complete.
const SLICE: u64 = 4_096;

/// Replay a trace or a script and compare digests.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Replay only this member's steps.
    #[arg(long, value_name = "ID", conflicts_with = "export")]
    node: Option<u64>,
    /// Export the run of a script in this format, to standard output unless --output is given.
    #[arg(long, value_name = "FORM")]
    export: Option<Form>,
    /// File to write the export to.
    #[arg(long, value_name = "FILE", requires = "export")]
    output: Option<PathBuf>,
    file: PathBuf,
}

/// Export formats.
#[derive(Clone, Copy, ValueEnum)]
enum Form {
    /// A script with every event and the digest.
    Scenario,
    /// A Rust test for this project.
    Rust,
    /// A timeline for Perfetto and Chrome, as JSON.
    Perfetto,
    /// A log with vector clocks, for ShiViz.
    Shiviz,
    /// A diagram of all messages, as SVG.
    Svg,
    /// A trace of all nodes, for this command.
    Trace,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let (file, bytes) = whole_file::read(&args.file)?;
    if let Some(script) = script(&bytes) {
        return again(&args, &file, script);
    }
    if bytes.starts_with(flight::wire::MAGIC) {
        return Err(anyhow!(
            "{file} is a flight recording: open it in the web page"
        ));
    }
    if args.export.is_some() {
        return Err(anyhow!(
            "{file} is a trace, but only a script can be exported"
        ));
    }
    let trace = decode_calls(&bytes).map_err(|error| {
        anyhow!(
            "{file} is neither a script nor a readable trace: {}",
            TRACE.describe(error)
        )
    })?;
    match replay_calls(&trace, args.node.map(NodeId::of_server)) {
        Ok(replayed) => {
            let digest = |(id, digest): (&NodeId, &u64)| (id.to_string(), hex(*digest));
            let nodes: Map<String, Value> = replayed.nodes.iter().map(digest).collect();
            let (calls, digests) = (replayed.calls, replayed.digests);
            outln!(
                "{}",
                json!({ "calls": calls, "digests_equal": digests, "nodes": nodes })
            );
            Ok(ExitCode::SUCCESS)
        }
        Err(divergence) => {
            let (step, text) = match divergence {
                Divergence::Boot { step, why } => (step, format!("a node did not start: {why}")),
                Divergence::NotBooted { step } => {
                    (step, "a node takes a step before it has started".to_owned())
                }
                Divergence::Digest {
                    step,
                    recorded,
                    found,
                } => (
                    step,
                    format!(
                        "the recorded digest is {recorded:016x}, but this run has {found:016x}"
                    ),
                ),
            };
            print_error(&format!("{file}: at step {step}, {text}"));
            outln!("{}", json!({ "step": step, "error": text }));
            Ok(ExitCode::FAILURE)
        }
    }
}

/// The text of a script, or `None` for other files.
fn script(bytes: &[u8]) -> Option<&str> {
    let text = core::str::from_utf8(bytes).ok()?;
    let is_first = |line: &str| line.trim().starts_with("nodes ");
    text.lines().any(is_first).then_some(text)
}

/// Runs a script.
fn again(args: &Args, file: &str, script: &str) -> anyhow::Result<ExitCode> {
    let sim = match play(script) {
        Ok(sim) => sim,
        Err(wrong) => {
            print_error(&format!("{file}: {wrong}"));
            outln!("{}", json!({ "error": wrong }));
            return Ok(ExitCode::FAILURE);
        }
    };
    let Some(form) = args.export else {
        let violated = sim.counterexamples().iter().map(|one| one.property.name());
        let broken: Vec<Value> = violated.map(Value::from).collect();
        let (events, digest) = (sim.events(), hex(sim.digest()));
        outln!(
            "{}",
            json!({ "events": events, "digest": digest, "broken": broken })
        );
        return Ok(ExitCode::SUCCESS);
    };
    let output = args.output.as_ref().filter(|path| !is_standard(path));
    if output.is_none() && matches!(form, Form::Trace) {
        refuse_terminal()?;
    }
    let bytes = written(form, &sim)?;
    match output {
        Some(path) => std::fs::write(path, bytes)
            .with_context(|| format!("cannot write to {}", path.display()))?,
        None => std::io::Write::write_all(&mut std::io::stdout().lock(), &bytes)?,
    }
    Ok(ExitCode::SUCCESS)
}

fn written(form: Form, sim: &Sim) -> anyhow::Result<Vec<u8>> {
    let mut record = RunRecord::of(sim);
    let kind = match form {
        Form::Scenario => return Ok(record.script().into_bytes()),
        Form::Rust => return Ok(as_rust_test(&record).into_bytes()),
        Form::Trace => {
            record.config.record = true;
            Kind::ShiViz
        }
        Form::Perfetto => Kind::Perfetto,
        Form::Shiviz => Kind::ShiViz,
        Form::Svg => Kind::Lanes,
    };
    let mut export = Export::of(kind, record);
    while !export.advance(SLICE) {}
    if export.sim().digest() != sim.digest() {
        return Err(anyhow!(
            "the run is not deterministic; this is a bug in the simulator, please report it"
        ));
    }
    Ok(match form {
        Form::Trace => encode_calls(&export.sim().call_trace()),
        _ => export.finish().into_bytes(),
    })
}

fn hex(digest: u64) -> Value {
    format!("{digest:016x}").into()
}
