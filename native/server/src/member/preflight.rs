//! `serve --check`: what a start would do, and how that differs from the server that it replaces.

pub(super) mod check;
mod old_unit;
mod preview;
pub mod review;
pub mod running;
mod same_server;
