//! Lines on standard output and standard error. Unlike the standard macros, these do not panic if
//! the stream is closed or its disk is full.

use core::fmt::Arguments;
use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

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
        $crate::cli::console::print::err(format!("{}\n", format_args!($($line)+)))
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

pub(crate) fn err(text: String) {
    let _ = io::stderr().write_all(text.as_bytes());
}

/// Why some output of [`outln`] is missing, if it is.
pub(crate) fn output_error() -> Option<&'static io::Error> {
    OUTPUT_ERROR.get()
}
