//! The script language for simulated clusters, which tests, exported runs and the lessons of the
//! page share. A line names members, links, messages and clients, and says what to do to them; a
//! condition says what to wait for or to assert.
//!
//! | Module | What it does with scripts |
//! |---|---|
//! | `parse` | reads a line |
//! | `write` | writes settings and interventions as lines |
//! | `play` | executes a script on a cluster of its own |
//! | `record` | writes down a run, and reads it again |
//! | `lesson` | reads the steps of a lesson, and tells how far they are |
//! | `search`, `shrink`, `case` | find a run, and make it short |
//! | `export` | writes a run for other programs |

#[cfg(any(feature = "swarm", test))]
mod case;
pub mod export;
pub mod format;
mod goal;
mod lesson;
mod parse;
#[doc(hidden)]
pub mod pieces;
mod play;
mod record;
mod search;
mod settings;
mod shrink;
mod trial;
pub mod write;

#[cfg(any(feature = "swarm", test))]
pub use self::case::FailingRun;
pub use self::goal::Goal;
pub use self::lesson::{Lesson, Order, Progress, Scene, Step};
pub use self::parse::condition::{WAIT_LIMIT, compare, holds};
pub use self::parse::intervention::{parse_actions, parse_settings};
pub use self::parse::span;
pub use self::play::{ScriptError, play, play_line};
pub use self::record::RunRecord;
pub use self::search::{Search, Wanted};
pub use self::shrink::Shrink;
