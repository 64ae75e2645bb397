//! Lines on standard output and standard error. Unlike the standard macros, these do not panic if
//! the stream is closed or its disk is full.

use core::fmt::Arguments;
use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

use nix::sys::signal::{SigSet, SigmaskHow};
use otterkeeper_server::internal::LineWriter;

use super::failure::{FAILED, UNKNOWN};

/// Writes to standard error after [`never_block`].
static BACKGROUND: OnceLock<LineWriter> = OnceLock::new();
/// The first output that was lost, and the exit code that replaces a success because of it.
static OUTPUT_ERROR: OnceLock<(io::Error, u8)> = OnceLock::new();

/// Like `println!`. If it fails, the command continues, and reports that when it exits.
macro_rules! outln {
    ($($line:tt)+) => {
        $crate::cli::console::print::out(format_args!("{}\n", format_args!($($line)+)))
    };
}

/// Like [`outln`], for a change that has been made. Losing that must not look like a refusal.
macro_rules! doneln {
    ($($line:tt)+) => {
        $crate::cli::console::print::done(format_args!("{}\n", format_args!($($line)+)))
    };
}

/// Like `eprintln!`, but ignores failures, because there is nowhere to report them.
macro_rules! errln {
    ($($line:tt)+) => {
        $crate::cli::console::print::err(&format!("{}\n", format_args!($($line)+)))
    };
}

pub(crate) use {doneln, errln, outln};

pub(crate) fn out(text: Arguments<'_>) {
    note_output(io::stdout().write_fmt(text), FAILED);
}

pub(crate) fn done(text: Arguments<'_>) {
    note_output(io::stdout().write_fmt(text), UNKNOWN);
}

/// Remembers a failed write, so that the command exits with `code` instead of 0.
pub(crate) fn note_output(written: io::Result<()>, code: u8) {
    // A reader may stop early, as `head` does.
    if let Err(error) = written
        && error.kind() != ErrorKind::BrokenPipe
    {
        let _ = OUTPUT_ERROR.set((error, code));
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

/// Why some output is missing, if it is, and the exit code for that.
pub(crate) fn output_error() -> Option<&'static (io::Error, u8)> {
    OUTPUT_ERROR.get()
}
