//! Every decoder of network input, with a bound on its memory.

#![no_main]

use otterkeeper_sim_tests::counting::Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| otterkeeper_sim_tests::fuzz::network::network(bytes));
