//! `otterkeeper recover --export`: saves the znodes of a stopped member, even from damaged files.

use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use anyhow::Context;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::Inheritance;
use otterkeeper_node::request::Identity;
use otterkeeper_node::service::acl::SUPER;
use otterkeeper_node::service::machine::Machine;
use otterkeeper_server::driver::Clock;
use otterkeeper_server::os::atomic_file::AtomicFile;
use otterkeeper_server::storage::export_format::writer::Frozen;
use otterkeeper_server::storage::{identity, salvage, store};

use super::alone;
use super::survivor::{Survivor, unusable};

pub(super) fn run(data: &Path, file: &Path) -> anyhow::Result<ExitCode> {
    let mut out = io::stdout();
    let refusal = match read_whole(data) {
        Ok((machine, zxid, last)) => {
            save(machine, zxid, file)?;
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
    save(salvaged.machine, last, file)?;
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
fn read_whole(data: &Path) -> anyhow::Result<(Machine, Index, String)> {
    let survivor = Survivor::read(data)?;
    let (own, last, zxid) = (
        alone(&survivor),
        survivor.last_entry(),
        survivor.last().0.index,
    );
    let inheritance = store::load(data, survivor.boot, Inheritance::load)?;
    let (_, machine) = inheritance.found(own, identity::random()?, Clock::start().now());
    Ok((machine, zxid, last))
}

/// Ignores ACLs, because whoever can read the directory can read all of it.
fn save(machine: Machine, zxid: Index, file: &Path) -> anyhow::Result<()> {
    let ids = vec![Identity {
        scheme: SUPER.into(),
        id: String::new(),
    }];
    let frozen = Frozen {
        machine,
        zxid,
        ids,
        root: "/".into(),
    };
    let write = || {
        let mut whole = AtomicFile::create(file)?;
        frozen.write(|part| whole.file.write_all(&part))?;
        whole.keep()
    };
    write().with_context(|| format!("cannot write to {}", file.display()))
}
