//! `otterkeeper recover --export` and `--backup`: save the znodes of a stopped member, even from
//! damaged files.

use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use anyhow::Context;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::Inheritance;
use otterkeeper_node::raft::message::SnapshotMeta;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_server::driver::Clock;
use otterkeeper_server::maintenance::backup::file::encode;
use otterkeeper_server::os::atomic_file::AtomicFile;
use otterkeeper_server::storage::export_format::writer::Frozen;
use otterkeeper_server::storage::{identity, salvage, store};

use super::alone;
use super::survivor::{Survivor, unusable};

#[derive(Clone, Copy)]
pub(super) enum Format {
    Export,
    Backup,
}

pub(super) fn run(data: &Path, file: &Path, format: Format) -> anyhow::Result<ExitCode> {
    let mut out = io::stdout();
    let refusal = match read_whole(data) {
        Ok((state, zxid, last)) => {
            match format {
                Format::Export => save_export(state.1, zxid, file)?,
                Format::Backup => save_backup(&state, file)?,
            }
            writeln!(out, "saved the znodes as of {last}")?;
            return Ok(ExitCode::SUCCESS);
        }
        Err(refusal) => refusal,
    };
    if !salvage::applies_to(data) {
        return Err(refusal);
    }
    let salvaged = salvage::read(data).with_context(|| unusable(data))?;
    let last = salvaged.last;
    match format {
        Format::Export => save_export(salvaged.state.machine.clone(), last, file)?,
        Format::Backup => save_backup(&salvaged.to_backup()?, file)?,
    }
    writeln!(
        out,
        "the directory is damaged; saved the readable znodes as of entry {last}"
    )?;
    for note in &salvaged.notes {
        writeln!(out, "found: {note}")?;
    }
    if salvaged.missing.is_empty() {
        writeln!(out, "nothing is missing")?;
        return Ok(ExitCode::SUCCESS);
    }
    for what in &salvaged.missing {
        writeln!(out, "may be missing: {what}")?;
    }
    Ok(ExitCode::FAILURE)
}

/// The state at the end of an intact log, with its zxid and a description of its last entry.
fn read_whole(data: &Path) -> anyhow::Result<((SnapshotMeta, Machine), Index, String)> {
    let survivor = Survivor::read(data)?;
    let (own, last, zxid) = (
        alone(&survivor),
        survivor.last_entry(),
        survivor.last().0.index,
    );
    let inheritance = store::load(data, survivor.boot, Inheritance::load)?;
    let state = inheritance.found(own, identity::random()?, Clock::start().now());
    Ok((state, zxid, last))
}

fn save_backup((meta, machine): &(SnapshotMeta, Machine), file: &Path) -> anyhow::Result<()> {
    save(file, |out| {
        encode(meta, machine).try_for_each(|piece| out.write_all(&piece))
    })
}

fn save_export(machine: Machine, zxid: Index, file: &Path) -> anyhow::Result<()> {
    let frozen = Frozen::unrestricted(machine, zxid, "/");
    save(file, |out| frozen.write(|part| out.write_all(&part)))
}

fn save(file: &Path, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> anyhow::Result<()> {
    let write = || {
        let mut whole = AtomicFile::create(file)?;
        fill(&mut whole.file)?;
        whole.keep()
    };
    write().with_context(|| format!("cannot write to {}", file.display()))
}
