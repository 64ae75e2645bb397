//! What only the `otterkeeper` binary needs. This module is unstable: any release may change it.

#[cfg(target_os = "linux")]
pub mod huge_pages;
