//! Progress bars of long commands.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// A progress bar, which appears only on a terminal.
pub(crate) fn progress(of: Option<u64>, what: &'static str) -> ProgressBar {
    let template = match of {
        Some(_) => "{wide_bar} {pos}/{len} {msg}",
        None => "{spinner} {pos} {msg}",
    };
    styled_progress(of, template).with_message(what)
}

/// As [`progress`], with an `indicatif` template.
pub(crate) fn styled_progress(of: Option<u64>, template: &str) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(of, ProgressDrawTarget::stderr());
    match ProgressStyle::with_template(template) {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}
