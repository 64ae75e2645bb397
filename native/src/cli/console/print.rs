//! Lines on standard output and standard error. Unlike the standard macros, these do not panic if
//! the stream is closed or its disk is full.

use core::fmt::Arguments;
use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

use nix::sys::signal::{SigSet, SigmaskHow};
use otterkeeper_server::internal::LineWriter;

/// Writes to standard error after [`never_block`].
static BACKGROUND: OnceLock<LineWriter> = OnceLock::new();
/// The first failure of [`out`].
static OUTPUT_ERROR: OnceLock<io::Error> = OnceLock::new();

/// Like `println!`. If it fails, the command continues, and reports that when it exits.
macro_rules! outln {
    ($($line:tt)+) => {
        $crate::cli::console::print::out(format_args!("{}\n", format_args!($($line)+)))
    };
}

/// Like `eprintln!`, but ignores failures, because there is nowhere to report them.
macro_rules! errln {
    ($($line:tt)+) => {
        $crate::cli::console::print::err(&format!("{}\n", format_args!($($line)+)))
    };
}

pub(crate) use {errln, outln};

pub(crate) fn out(text: Arguments<'_>) {
    // A reader may stop early, as `head` does.
    if let Err(error) = io::stdout().write_fmt(text)
        && error.kind() != ErrorKind::BrokenPipe
    {
        let _ = OUTPUT_ERROR.set(error);
    }
}

pub(crate) fn err(text: &str) {
    let _ = match BACKGROUND.get() {
        Some(writer) => writer.clone().write_all(text.as_bytes()),
        None => io::stderr().write_all(text.as_bytes()),
    };
}

/// Leaves all later messages to a thread, so that a full pipe or Ctrl-S cannot block this one.
pub(crate) fn never_block() -> io::Result<()> {
    if BACKGROUND.get().is_none() {
        // The thread inherits the mask. If it handled a signal, this one could learn of it late.
        let mask = SigSet::all().thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
        let writer = LineWriter::start(io::stderr());
        mask.thread_set_mask()?;
        let _ = BACKGROUND.set(writer?);
    }
    Ok(())
}

/// Gives that thread a moment to write its messages, before the process ends.
pub(crate) fn flush() {
    if let Some(writer) = BACKGROUND.get() {
        writer.wait_for_last_lines();
    }
}

/// Why some output of [`outln`] is missing, if it is.
pub(crate) fn output_error() -> Option<&'static io::Error> {
    OUTPUT_ERROR.get()
}
