//! The harness that the tests share.

pub mod kdc;
pub mod process;
pub mod workspace;

pub use self::process::credentials;

#[cfg(doctest)]
#[doc = include_str!("../../docs/clients.md")]
struct RustOfTheDocumentation;
