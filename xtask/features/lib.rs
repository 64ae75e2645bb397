//! Cargo compiles a dependency again for each set of features. The draft server and the tests both
//! select this package, whose manifest gives them the same set. No server that ships includes it.
//!
//! `tests/repo/tidy/features.rs` fails if a feature is missing from that manifest.
