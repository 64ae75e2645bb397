//! What the user sees while steps run: a spinner per step on a terminal, plain lines elsewhere.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::io::IsTerminal;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::Instant;

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};

/// How often a step prints its progress when there is no terminal.
const INTERVAL: Duration = Duration::from_secs(15);

static SPINNERS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);
static FINISHED: Mutex<Vec<(Duration, String)>> = Mutex::new(Vec::new());
static USES_STDERR: AtomicBool = AtomicBool::new(false);

/// Sends all progress to the standard error, so that a program can read the result from the
/// standard output.
pub(crate) fn use_stderr() {
    USES_STDERR.store(true, Ordering::SeqCst);
}

/// Prints a line above the spinners.
pub fn say(line: &str) {
    SPINNERS.suspend(|| {
        if USES_STDERR.load(Ordering::SeqCst) {
            eprintln!("{line}");
        } else {
            println!("{line}");
        }
    });
}

/// The CPU time and name of every step that has finished. Steps overlap, so their wall times would
/// not add up.
pub(crate) fn finished_steps() -> Vec<(Duration, String)> {
    let finished = FINISHED.lock().unwrap_or_else(PoisonError::into_inner);
    finished.clone()
}

/// The progress line of one step.
pub(crate) struct Progress {
    what: String,
    /// Whether the step prints nothing unless it is slow or fails.
    quiet: bool,
    spinner: Option<ProgressBar>,
    status: String,
    started: Instant,
    next_line: Duration,
}

impl Progress {
    pub(crate) fn start(what: &str, quiet: bool) -> Self {
        let spinner = std::io::stdout().is_terminal().then(|| {
            let style = ProgressStyle::with_template(
                "{spinner} {prefix} {elapsed_precise} {wide_msg:.dim}",
            )
            .expect("a fixed template");
            let spinner = ProgressBar::new_spinner().with_style(style);
            let spinner = SPINNERS.add(spinner.with_prefix(what.to_owned()));
            spinner.enable_steady_tick(Duration::from_millis(120));
            spinner
        });
        if spinner.is_none() && !quiet {
            say(&format!(".... {what}"));
        }
        Self {
            what: what.to_owned(),
            quiet,
            spinner,
            status: String::new(),
            started: Instant::now(),
            next_line: INTERVAL,
        }
    }

    pub(crate) fn show(&mut self, status: &str) {
        if status.trim().is_empty() {
            return;
        }
        status.trim().clone_into(&mut self.status);
        if let Some(spinner) = &self.spinner {
            spinner.set_message(self.status.clone());
        }
    }

    /// Without a terminal, prints the latest status now and then.
    pub(crate) fn tick(&mut self) {
        let elapsed = self.started.elapsed();
        if self.spinner.is_none() && self.next_line < elapsed {
            self.next_line += INTERVAL;
            let seconds = elapsed.as_secs();
            say(&format!(
                ".... {} ({seconds} s so far) {}",
                self.what, self.status
            ));
        }
    }

    /// `cpu` includes the processes that the step has started and waited for.
    pub(crate) fn finish(self, success: bool, cpu: Duration) {
        let elapsed = self.started.elapsed();
        if let Some(spinner) = &self.spinner {
            spinner.finish_and_clear();
            SPINNERS.remove(spinner);
        }
        if !success || !self.quiet || INTERVAL < elapsed {
            let word = if success { "ok  " } else { "FAIL" };
            say(&format!(
                "{word} {} ({:.1} s, CPU {:.1} s)",
                self.what,
                elapsed.as_secs_f64(),
                cpu.as_secs_f64()
            ));
        }
        let mut finished = FINISHED.lock().unwrap_or_else(PoisonError::into_inner);
        finished.push((cpu, self.what));
    }
}
