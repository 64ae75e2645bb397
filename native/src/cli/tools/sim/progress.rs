//! The progress bar of the simulator's commands.

use indicatif::{ProgressBar, ProgressStyle};

/// A progress bar, which appears only on a terminal.
pub(super) fn progress(steps: u64, look: &str) -> ProgressBar {
    let bar = ProgressBar::new(steps);
    if let Ok(style) = ProgressStyle::with_template(look) {
        bar.set_style(style);
    }
    bar
}
