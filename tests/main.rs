//! The one test binary of the workspace, with a module for each kind of test. The harness is the
//! library in `src`.

mod cli;
mod nemesis;
mod released;
mod repo;
mod security;
mod server;
mod sim;
mod storage;
mod zookeeper;

use otterkeeper_tests::counting::Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;
