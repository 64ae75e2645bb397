//! The formats that the server reads beside the core's.

#![no_main]

use otterkeeper_sim_tests::counting::Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| otterkeeper_sim_tests::fuzz::jute::jute(bytes));
