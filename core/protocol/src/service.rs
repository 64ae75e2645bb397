//! The part of the coordination service that clients need too: the rules for paths.

pub mod path;
