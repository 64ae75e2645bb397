//! The core in virtual time, without processes: stories, random clusters, planted bugs, fuzzing and
//! memory use.

mod allocations;
mod cost;
mod decoder_memory;
mod explore;
mod export;
mod find;
mod fuzzing;
mod learners;
mod lesson;
mod lifecycle;
pub(crate) mod limits;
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
