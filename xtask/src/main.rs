//! `cargo xtask`. Its code is a library, which the benchmarks use too.

use std::process::ExitCode;

fn main() -> ExitCode {
    xtask::main()
}
