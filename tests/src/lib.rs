//! The harness that the tests share.

pub mod counting;
pub mod credentials;
pub mod fuzz;
pub mod kdc;
pub mod process;
pub mod workspace;

#[cfg(doctest)]
#[doc = include_str!("../../docs/clients.md")]
struct RustOfTheDocumentation;
