//! Progress bars of long commands.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// A progress bar, which appears only on a terminal.
pub(crate) fn progress(of: Option<u64>, what: &'static str) -> ProgressBar {
    let target = ProgressDrawTarget::stderr();
    let template = match of {
        Some(_) => "{wide_bar} {pos}/{len} {msg}",
        None => "{spinner} {pos} {msg}",
    };
    let bar = ProgressBar::with_draw_target(of, target).with_message(what);
    match ProgressStyle::with_template(template) {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}
