//! A command's surroundings: its terminal, files, signals and exit code.

pub(crate) mod failure;
pub(crate) mod print;
pub(crate) mod progress;
pub(crate) mod signals;
pub(crate) mod terminal;
pub(crate) mod whole_file;
