//! The core in virtual time, without processes: stories, random clusters, planted bugs, fuzzing,
//! memory use, and crashes of the log on a model of the disk.

mod allocations;
mod cost;
mod crash;
mod decoder_memory;
mod explore;
mod export;
mod find;
mod fuzzing;
mod learners;
mod lesson;
mod lifecycle;
mod limits;
mod linear;
mod mutant;
mod recipe;
mod replay;
mod reserve;
mod script;
mod shipped;
mod silence;
mod slow_replies;
mod swarm;
mod tree_size;
mod wasm;

use std::path::Path;

use otterkeeper_sim_tests::counting::Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// The folder of the workspace.
fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}
