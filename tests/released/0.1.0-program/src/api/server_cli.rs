//! Every public name of `otterkeeper::cli`, written by machine.

pub use otterkeeper::cli as m0;
pub fn f1() -> std::process::ExitCode { otterkeeper::cli::main() }
