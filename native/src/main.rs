//! The binary `otterkeeper`, which only calls the library.

use std::process::ExitCode;

#[cfg(feature = "mimalloc")]
mod allocator;

fn main() -> ExitCode {
    #[cfg(feature = "mimalloc")]
    allocator::delay_purges();
    otterkeeper::cli::main()
}
