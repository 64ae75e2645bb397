//! What Otterkeeper's clients and servers share: requests and replies, their bytes, a client
//! without sockets, and the recipes on top of it. Nothing here does I/O or reads a clock.

#![no_std]
#![cfg_attr(not(test), deny(clippy::disallowed_types, clippy::float_arithmetic))]
#![warn(missing_docs)]

extern crate alloc;

// The layers, from the lowest up: a module imports only from layers above it in this list. The
// exact rule is the table in `tests/repo/tidy/layers.rs`.

// Basic utilities.
pub mod base;

// Requests and replies, and the paths that they name.
pub mod request;
pub mod service;

// Their binary encoding.
pub mod wire;

// A client without sockets, and the recipes built on it.
pub mod client;
pub mod recipe;

#[doc(hidden)]
pub mod internal;
