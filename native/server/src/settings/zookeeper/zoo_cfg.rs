//! Translates the configuration of a ZooKeeper server into settings of this server.
//!
//! The translation fails closed: the server must not listen wider, trust more or require less than
//! ZooKeeper would. `sources` collects the keys, each step takes those that it translates, and
//! `keys` checks the rest.

mod argument_file;
pub mod control;
mod draft;
mod image;
mod jaas;
mod jvm;
mod kerberos;
mod keys;
mod latin1;
mod launchers;
mod placement;
mod quorum;
mod running;
mod server_line;
mod shell;
mod sources;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, bail};

use self::draft::Draft;
pub use self::draft::Surroundings;
pub(crate) use self::quorum::QuorumTls;
pub(crate) use self::running::Running;
use self::server_line::ServerLine;
use self::steps::members::{self, Ensemble};
use self::steps::{access, admin_server, limits, monitoring, ports, tls};
use super::properties;
use crate::settings::Predecessor;

/// The contents of a `zoo.cfg`.
#[derive(Default, Debug)]
pub struct ZooCfg {
    /// Values by the names of this server's settings.
    pub(in crate::settings) settings: BTreeMap<&'static str, Vec<String>>,
    /// What works differently here, each with the reason.
    pub(crate) notes: Vec<String>,
    /// Notes on the keys that have no effect, and need none.
    pub(crate) unused_keys: Vec<String>,
    pub(crate) predecessor: Predecessor,
}

/// A value of the form `server.N=HOST:PORT:PORT`, with an optional role and an optional address for
/// clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZooServer {
    /// HOST:PORT at which the leader accepts the other servers.
    pub(crate) quorum: String,
    pub(crate) is_observer: bool,
}

impl ZooCfg {
    /// Reads the file, or the variables of a container image if there is no such file.
    ///
    /// # Errors
    /// If a file cannot be read, or a key is refused. All refusals are listed together.
    pub fn read(path: &Path, around: &Surroundings) -> anyhow::Result<Self> {
        let (mut draft, ensemble) = identify(path, around)?;
        translate(&mut draft, &ensemble, path, None)?;
        Self::finish(draft, path)
    }

    /// As `read`, with the flags of the running process instead of those of its launcher.
    pub(crate) fn observed(
        path: &Path,
        around: &Surroundings,
        running: &Running,
    ) -> anyhow::Result<Self> {
        let (mut draft, ensemble) = identify(path, around)?;
        translate(&mut draft, &ensemble, path, Some(running))?;
        Self::finish(draft, path)
    }

    /// The settings that match the process, regardless of refusals and of the operator's own.
    pub(super) fn of_process_alone(
        around: &Surroundings,
        running: &Running,
    ) -> anyhow::Result<BTreeMap<&'static str, Vec<String>>> {
        let alone = Surroundings {
            variables: running.process.variables.clone(),
            ignored: around.ignored,
            given: &|_| None,
        };
        let (mut draft, ensemble) = identify(&running.file, &alone)?;
        translate(&mut draft, &ensemble, &running.file, Some(running))?;
        Ok(draft.settings)
    }

    /// As `read`, for commands that open no port. They lack the server's flags, so only what
    /// concerns its ID and data directory is refused.
    ///
    /// # Errors
    /// If a file cannot be read, or one of the two is unknown.
    pub fn place(path: &Path, around: &Surroundings) -> anyhow::Result<Self> {
        let (mut draft, ensemble) = identify(path, around)?;
        let of_place = draft.wrong.len();
        translate(&mut draft, &ensemble, path, None)?;
        draft.wrong.truncate(of_place);
        Self::finish(draft, path)
    }

    fn finish(mut draft: Draft, path: &Path) -> anyhow::Result<Self> {
        if !draft.wrong.is_empty() {
            // The likely cause is that Java reads the file differently than expected.
            draft.wrong.extend(
                draft
                    .notes
                    .into_iter()
                    .filter(|note| note.contains("as in Java")),
            );
            bail!(
                "{} cannot be used as is:\n  {}\nto ignore a key, list it in --zoo-cfg-ignore",
                path.display(),
                draft.wrong.join("\n  ")
            );
        }
        draft.predecessor.is_from_zoo_cfg = true;
        Ok(Self {
            settings: draft.settings,
            notes: draft.notes,
            unused_keys: draft.unused_keys,
            predecessor: draft.predecessor,
        })
    }

    /// Whether the file itself demands a login. Java's flags can do that too.
    pub(crate) fn demands_login(path: &Path) -> anyhow::Result<bool> {
        let values = properties::parse(&latin1::read(path)?);
        let keys = ["sessionRequireClientSASLAuth", "enforce.auth.enabled"];
        let mut switches = keys.into_iter().filter_map(|key| values.get(key));
        Ok(switches.any(|value| value.eq_ignore_ascii_case("true")))
    }

    /// The servers that the file names.
    ///
    /// # Errors
    /// If it cannot be read, or names servers in another form.
    pub fn servers(path: &Path) -> anyhow::Result<BTreeMap<u64, ZooServer>> {
        let mut values = properties::parse(&latin1::read(path)?);
        if let Some(file) = values.remove("dynamicConfigFile") {
            values.extend(properties::parse(&latin1::read(Path::new(&file))?));
        }
        let server = |(key, value): (&String, &String)| {
            let id = key.strip_prefix("server.")?.parse::<u64>().ok();
            let server = ServerLine::parse(value).map(|line| ZooServer {
                quorum: line.address(),
                is_observer: line.is_observer,
            });
            let file = path.display();
            let wrong = || format!("{file}: {key}={value} is not server.N=HOST:PORT:PORT");
            Some(id.zip(server).with_context(wrong))
        };
        values.iter().filter_map(server).collect()
    }
}

fn identify<'a>(path: &Path, around: &'a Surroundings) -> anyhow::Result<(Draft<'a>, Ensemble)> {
    let mut draft = sources::collect(path, around)?;
    let ensemble = members::identify(&mut draft)?;
    Ok((draft, ensemble))
}

fn translate(
    draft: &mut Draft,
    ensemble: &Ensemble,
    path: &Path,
    running: Option<&Running>,
) -> anyhow::Result<()> {
    if let Some(running) = running {
        jvm::add_properties(draft, &running.flags);
        running.amend(draft);
    } else {
        let flags = launchers::flags(draft, path)?;
        jvm::add_properties(draft, &flags);
    }
    members::translate(draft, ensemble);
    admin_server::translate(draft, ensemble.is_distributed);
    let clients = ports::translate(draft, ensemble);
    monitoring::translate(draft);
    tls::translate(draft, clients, ensemble.is_distributed);
    access::translate(draft, ensemble.is_distributed);
    limits::translate(draft);
    ports::add_ipv6(draft);
    members::guard_empty_start(draft);
    keys::compare_defaults(draft, ensemble.is_distributed);
    keys::judge_rest(draft);
    Ok(())
}
