//! Which server a running ZooKeeper is: its ID, its ensemble and its directories.

use std::collections::BTreeMap;
use std::fs;

use super::ZooServer;
use super::server_line::ServerLine;
use crate::os::process::ServerProcess;
use crate::settings::zookeeper::java_properties::keys;

/// What the process's own files say, whatever the operator has passed to the check.
pub(crate) struct Placement {
    pub(crate) id: Option<u64>,
    pub(crate) servers: BTreeMap<u64, ZooServer>,
    pub(crate) election_port: Option<u16>,
    /// As the process names them.
    pub(crate) data_dir: String,
    pub(crate) log_dir: String,
    /// The values of all keys.
    pub(super) values: Vec<String>,
}

impl Placement {
    /// `conf` is the server's answer to that word. It takes precedence over the files, which may
    /// have been edited since.
    ///
    /// # Errors
    /// If its files cannot be read.
    pub(super) fn read(process: &ServerProcess, file: &str, conf: &str) -> Result<Self, String> {
        let pid = process.pid;
        let read = |path: &str| {
            let bytes = fs::read(process.resolve(path));
            let unreadable = |why| format!("{path} of process {pid} cannot be read: {why}");
            let bytes = bytes.map_err(|error| unreadable(error.to_string()))?;
            keys(&bytes).map_err(|line| unreadable(format!("line {line} is invalid")))
        };
        let mut all = read(file)?;
        if let Some(dynamic) = all.remove("dynamicConfigFile") {
            all.extend(read(&dynamic)?);
        }
        let directory = |key| all.get(key).filter(|value| !value.is_empty()).cloned();
        let data_dir = directory("dataDir");
        let data_dir = data_dir.ok_or_else(|| format!("{file} of process {pid} has no dataDir"))?;

        let answered = keys(conf.as_bytes()).unwrap_or_default();
        let myid = fs::read_to_string(process.resolve(&format!("{data_dir}/myid"))).ok();
        let id = answered.get("serverId").or(myid.as_ref());
        let id = id.and_then(|text| text.lines().next()?.trim().parse().ok());
        let mut lines = server_lines(&answered);
        if lines.is_empty() {
            lines = server_lines(&all);
        }
        let server = |line: &ServerLine| ZooServer {
            quorum: line.address(),
            is_observer: line.is_observer,
        };
        Ok(Self {
            id,
            servers: lines.iter().map(|(id, line)| (*id, server(line))).collect(),
            election_port: id.and_then(|id| Some(lines.get(&id)?.election_port)),
            log_dir: directory("dataLogDir").unwrap_or_else(|| data_dir.clone()),
            data_dir,
            values: all.into_values().collect(),
        })
    }
}

fn server_lines(keys: &BTreeMap<String, String>) -> BTreeMap<u64, ServerLine> {
    let lines = keys.iter().filter_map(|(key, value)| {
        let id = key.strip_prefix("server.")?.parse().ok()?;
        Some((id, ServerLine::parse(value)?))
    });
    lines.collect()
}
