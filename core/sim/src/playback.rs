//! Plays back the flight recordings of real servers: puts their records on one time line, and shows
//! them like a simulated cluster.

mod clocks;
pub mod recording;
pub mod replayed;
mod timeline;
