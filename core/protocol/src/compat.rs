//! The names and types of earlier releases, as conversions around the current ones
//! (docs/compatibility.md).

#![allow(deprecated, missing_docs, non_upper_case_globals)]

pub(crate) mod extension;
