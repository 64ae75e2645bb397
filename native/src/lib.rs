//! Otterkeeper's command line, which also starts the server.
//!
//! The package is a library only so that its code can be tested. Programs that talk to a cluster
//! need `otterkeeper-client`.

// These macros panic if the stream is closed or full. Use those of `cli::console::print`.
#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod cli;
