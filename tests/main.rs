//! The tests that start servers or read files, with a module for each kind. Their harness is the
//! library in `src`. The simulations are in the package `sim`.

mod cli;
mod nemesis;
mod released;
mod repo;
mod security;
mod server;
mod storage;
mod zookeeper;

use otterkeeper_sim_tests::counting::Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;
