//! A ZooKeeper server's files, and the command that runs ZooKeeper's classes.

use core::fmt::Display;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

/// The main class of a server, whether it is standalone or a member of an ensemble.
const SERVER: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

/// Writes `data/myid` and `zoo.cfg` into `folder`, and returns the path of `zoo.cfg`. The admin
/// server is off, because all servers would compete for its port.
///
/// # Errors
/// If a file cannot be written.
pub fn configure(folder: &Path, id: impl Display, lines: &str) -> io::Result<PathBuf> {
    let (data, file) = (folder.join("data"), folder.join("zoo.cfg"));
    fs::create_dir_all(&data)?;
    fs::write(data.join("myid"), format!("{id}\n"))?;
    let data = data.display();
    fs::write(
        &file,
        format!("dataDir={data}\nadmin.enableServer=false\n{lines}"),
    )?;
    Ok(file)
}

/// Java with this class path and heap limit, such as `256m`.
#[must_use]
pub fn java(classpath: &str, heap: &str) -> Command {
    let mut java = Command::new("java");
    java.args([&format!("-Xmx{heap}"), "-cp", classpath]);
    java
}

/// Completes a Java command so that it runs a server from this `zoo.cfg`.
#[must_use]
pub fn server(mut java: Command, zoo_cfg: &Path) -> Command {
    java.arg(SERVER).arg(zoo_cfg);
    java
}
