//! What `otterkeeper doctor` reports during a lasting trouble.

use core::time::Duration;
use std::path::Path;
use std::process::Command;
use std::{io, thread};

use crate::ensemble::Ensemble;

/// How long after a trouble starts `doctor` is run.
const ASKED_AFTER: Duration = Duration::from_secs(30);

/// Call this when the trouble starts. The thread's result is the report.
pub(super) fn start(
    program: &Path,
    ensemble: &Ensemble,
) -> thread::JoinHandle<io::Result<Vec<u8>>> {
    let servers = [0, 1, 2].map(|member| ensemble.http(member).to_string());
    let mut doctor = Command::new(program);
    doctor.args(["doctor", "--server", &servers.join(",")]);
    thread::spawn(move || {
        thread::sleep(ASKED_AFTER);
        Ok(doctor.output()?.stdout)
    })
}
