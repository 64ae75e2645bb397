//! The binary `otterkeeper`, which only calls the library.

use std::process::ExitCode;

#[cfg(feature = "mimalloc")]
mod allocator;

// The allocator touches its first pages in a constructor of priority 101, so `main` is too late.
// SAFETY: the function only makes system calls and sets an atomic, so it needs no runtime.
#[cfg(target_os = "linux")]
#[used]
#[unsafe(link_section = ".init_array.00100")]
static NO_HUGE_PAGES: extern "C" fn() = otterkeeper::cli::huge_pages::disable;

fn main() -> ExitCode {
    #[cfg(feature = "mimalloc")]
    allocator::delay_purges();
    otterkeeper::cli::main()
}
