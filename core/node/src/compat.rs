//! The names and types of earlier releases, as conversions around the current ones.
//! They are re-exported at their released paths. This module's own path is
//! not stable: it is public only so that the simulator can share `convert`.
// See docs/compatibility.md.

#![allow(deprecated, missing_docs, non_upper_case_globals)]

pub(crate) mod command;
pub(crate) mod config;
pub mod convert;
pub(crate) mod io;
pub(crate) mod message;
mod renamed;
pub(crate) mod trace;

pub(crate) type ConfigMemo = convert::Memo<config::Config>;
