//! Test harnesses that several modules share.

pub mod credentials;
pub mod fuzz;
pub mod kdc;
pub mod process;

#[cfg(doctest)]
#[doc = include_str!("../docs/clients.md")]
struct RustOfTheDocumentation;
