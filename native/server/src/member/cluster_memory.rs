//! Records, in a file next to the settings file, that a data directory has held a cluster. That
//! file outlives a lost volume, so the server then does not found an empty cluster.
//!
//! Lines are only appended: servers may share their settings, and a service may write to nothing in
//! that folder but this file. The last line for a directory counts.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf, absolute};

use anyhow::Context;
use otterkeeper_node::lifecycle::ClusterMemory;

use crate::lifecycle::LifecycleDriver;
use crate::os::{background, unreadable};
use crate::settings::Setup;

const HEADER: &str = "# These data directories have held a cluster, so no empty one is founded in \
    them.\n# To begin afresh on purpose, delete this file.\n";

/// The file that belongs to these settings. A pipe has none.
pub(super) fn beside(settings: &Path) -> Option<PathBuf> {
    let is_file = settings.is_file() && !settings.starts_with("/dev");
    is_file.then(|| settings.with_added_extension("cluster"))
}

fn line(data: &Path, was_alone: bool) -> io::Result<String> {
    let kind = if was_alone { "alone" } else { "peers" };
    // Collecting the components drops a trailing slash.
    let data = PathBuf::from_iter(absolute(data)?.components());
    Ok(format!("{kind} {}", data.to_string_lossy().escape_debug()))
}

pub(super) fn read(server: &Setup) -> anyhow::Result<Option<ClusterMemory>> {
    let Some(file) = &server.cluster_memory else {
        return Ok(None);
    };
    let text = match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.with_context(|| unreadable(file))?,
    };
    let [alone, peers] = [line(&server.data, true)?, line(&server.data, false)?];
    let text = String::from_utf8_lossy(&text);
    let last = text.lines().rfind(|line| *line == alone || *line == peers);
    Ok(last.map(|line| ClusterMemory {
        place: file.display().to_string(),
        was_alone: line == alone,
    }))
}

/// Records that this server belongs to a cluster. It serves even if that fails.
pub(super) async fn write(server: &Setup, lifecycle: &LifecycleDriver) {
    let Some(file) = server.cluster_memory.clone() else {
        return;
    };
    let memory = ClusterMemory {
        place: file.display().to_string(),
        was_alone: server.is_alone,
    };
    if lifecycle.look(|lifecycle, _| lifecycle.settings().memory.as_ref() == Some(&memory)) {
        return;
    }
    let (data, was_alone) = (server.data.clone(), server.is_alone);
    let work = move || append(&file, &line(&data, was_alone)?);
    match background::run("cluster-memory", work).await.flatten() {
        Ok(()) => lifecycle.update(|lifecycle, _, _| lifecycle.remember(memory)),
        Err(error) if server.cluster_id.is_none() && !server.joins => tracing::warn!(
            "cannot write to {} ({error}), so after a lost disk this server may found an empty \
             cluster: create that file for this user, or set cluster-id",
            memory.place
        ),
        Err(_) => {}
    }
}

fn append(path: &Path, line: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    // The leading newline terminates a line that an editor or a crash has left unfinished.
    let start = if file.metadata()?.len() == 0 {
        HEADER
    } else {
        "\n"
    };
    file.write_all(format!("{start}{line}\n").as_bytes())?;
    file.sync_all()
}
