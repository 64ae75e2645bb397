//! The binary `otterkeeper`, which only calls the library.

use std::process::ExitCode;

/// Requests, entries and znodes are small pieces of memory that come and go all the time.
#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// After so many milliseconds the allocator gives free memory back by itself. The log grows and is cut within seconds, and
/// getting its memory from the system each time would be a twentieth of a server's work. So a server chooses the moment
/// (`native/server/src/driver/memory.rs`).
#[cfg(feature = "mimalloc")]
const PURGE_DELAY_MS: core::ffi::c_long = 600_000;

#[cfg(feature = "mimalloc")]
fn delay_purges() {
    const PURGE_DELAY: core::ffi::c_int = 15;
    unsafe extern "C" {
        fn mi_option_set_default(option: core::ffi::c_int, value: core::ffi::c_long);
    }
    // SAFETY: the allocator is part of this binary, and has had an option of this number since its version 2.
    unsafe { mi_option_set_default(PURGE_DELAY, PURGE_DELAY_MS) };
}

fn main() -> ExitCode {
    #[cfg(feature = "mimalloc")]
    delay_purges();
    otterkeeper::cli::main()
}
