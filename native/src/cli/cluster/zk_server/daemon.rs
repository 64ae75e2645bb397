//! Starts a server in the background, and stops it.

use core::time::Duration;
use std::fs::{self, File};
use std::io::{self, Seek, SeekFrom, Write};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::thread::sleep;
use std::time::Instant;

use anyhow::{Context, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use otterkeeper_server::storage::identity::random;

use super::layout::Layout;
use super::pid_file::{Owner, PidFile};
use crate::cli::console::print::outln;

/// A server that has not opened its ports by then, but runs, is loading its data and counts as
/// started.
const START_LIMIT: Duration = Duration::from_secs(20);
/// How long a server must keep running after it has opened its ports. ZooKeeper's script waits as
/// long.
const GRACE: Duration = Duration::from_secs(1);
const STOP_LIMIT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(20);

/// Returns whether the server has started.
pub(super) fn start(layout: &Layout) -> anyhow::Result<bool> {
    layout.check_data_dir()?;
    let path = layout.pid_file()?;
    announce("Starting")?;
    let pid_file = PidFile::create(&path).with_context(|| unwritable(&path));
    let pid_file = pid_file.inspect_err(|_| outln!("FAILED TO WRITE PID"))?;
    match pid_file.owner()? {
        Owner::Server(pid) | Owner::ZooKeeper(pid) => {
            outln!("already running as process {pid}.");
            Ok(false)
        }
        Owner::Starting => {
            outln!("already starting.");
            Ok(false)
        }
        Owner::Nobody => {
            launch(layout, &pid_file, &path).inspect_err(|_| outln!("FAILED TO START"))?;
            outln!("STARTED");
            Ok(true)
        }
    }
}

fn launch(layout: &Layout, pid_file: &PidFile, pid_path: &Path) -> anyhow::Result<()> {
    let log_path = layout.log_file()?;
    let mut log = open_log(&log_path).with_context(|| unwritable(&log_path))?;
    let earlier = log.seek(SeekFrom::End(0))?;
    let readiness = Readiness::listen()?;
    let mut command = layout.server()?;
    command.env("NOTIFY_SOCKET", &readiness.path);
    // As its standard input, the server keeps the pid file locked for exactly as long as it runs.
    command.stdin(pid_file.claim().with_context(|| unwritable(pid_path))?);
    command.stdout(log.try_clone()?).stderr(log.try_clone()?);
    let mut server = command.process_group(0).spawn()?;
    if let Err(error) = pid_file.write(server.id()) {
        // Nobody could stop it later.
        server.kill()?;
        return Err(error).with_context(|| unwritable(pid_path));
    }
    if readiness.survives_start(&mut server)? {
        return Ok(());
    }
    fs::remove_file(pid_path)?;
    log.seek(SeekFrom::Start(earlier))?;
    let output = io::read_to_string(log)?;
    let (status, log) = (server.wait()?, log_path.display());
    bail!(
        "the server exited ({status}) and wrote to {log}:\n{}",
        output.trim_end()
    )
}

fn open_log(path: &Path) -> io::Result<File> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    File::options()
        .read(true)
        .append(true)
        .create(true)
        .open(path)
}

/// The socket on which the server reports that its ports are open, as it does to systemd.
struct Readiness {
    socket: UnixDatagram,
    path: PathBuf,
}

impl Readiness {
    fn listen() -> anyhow::Result<Self> {
        let name = format!("otterkeeper-{:x}", u64::from_le_bytes(random()?));
        let path = std::env::temp_dir().join(name);
        let socket = UnixDatagram::bind(&path).with_context(|| unwritable(&path))?;
        socket.set_read_timeout(Some(POLL))?;
        Ok(Self { socket, path })
    }

    fn survives_start(&self, server: &mut Child) -> io::Result<bool> {
        let mut deadline = Instant::now() + START_LIMIT;
        let mut message = [0; 64];
        while server.try_wait()?.is_none() {
            if deadline <= Instant::now() {
                return Ok(true);
            }
            let length = self.socket.recv(&mut message).unwrap_or(0);
            if message[..length].starts_with(b"READY=1") {
                deadline = Instant::now() + GRACE;
            }
        }
        Ok(false)
    }
}

impl Drop for Readiness {
    fn drop(&mut self) {
        // A leftover socket does no harm.
        let _ = fs::remove_file(&self.path);
    }
}

/// Stops the server and waits until it has ended.
pub(super) fn stop(layout: &Layout) -> anyhow::Result<()> {
    let path = layout.pid_file()?;
    announce("Stopping")?;
    if !path.try_exists()? {
        let path = path.display();
        outln!("no zookeeper to stop (could not find file {path})");
        return Ok(());
    }
    end(&path).inspect_err(|_| outln!("FAILED TO STOP"))?;
    outln!("STOPPED");
    Ok(())
}

fn end(path: &Path) -> anyhow::Result<()> {
    let unreadable = || format!("cannot read {}", path.display());
    let pid_file = PidFile::open(path).with_context(unreadable)?;
    match pid_file.owner()? {
        Owner::Nobody => {}
        Owner::Starting => bail!("the server is still starting: try again"),
        Owner::ZooKeeper(pid) => bail!(
            "process {pid} is not Otterkeeper: stop ZooKeeper with its own zkServer.sh, or remove {} if it has exited",
            path.display()
        ),
        Owner::Server(pid) => {
            if let Err(error) = kill(Pid::from_raw(pid), Signal::SIGTERM) {
                let error = io::Error::from(error);
                bail!("process {pid} cannot be stopped: {error}");
            }
            let began = Instant::now();
            while pid_file.owner()? == Owner::Server(pid) {
                if STOP_LIMIT < began.elapsed() {
                    bail!(
                        "process {pid} is still running: run stop again to terminate it immediately"
                    );
                }
                sleep(POLL);
            }
        }
    }
    fs::remove_file(path).with_context(|| unwritable(path))
}

fn announce(action: &str) -> io::Result<()> {
    write!(io::stdout(), "{action} zookeeper ... ")?;
    io::stdout().flush()
}

fn unwritable(path: &Path) -> String {
    format!("cannot write to {}", path.display())
}
