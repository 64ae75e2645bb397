//! The script language for simulated clusters, which tests, exported runs and the lessons of the page share.
//! A line names members, links, messages and clients, and says what to do to them; a condition says what to
//! wait for or to insist on.
//!
//! | Module | What it does with scripts |
//! |---|---|
//! | `intervention`, `client`, `condition` | reads a line |
//! | `write` | writes settings and interventions as lines |
//! | `play` | executes a script on a cluster of its own |
//! | `record` | writes down a run, and reads it again |
//! | `lesson` | reads the steps of a lesson, and tells how far they are |
//! | `search`, `shrink`, `case` | find a run, and make it short |
//! | `export` | writes a run for other programs |

mod case;
mod client;
mod condition;
pub mod export;
pub mod format;
mod goal;
mod intervention;
mod lesson;
mod parse;
pub(crate) mod pieces;
mod play;
mod record;
mod search;
mod settings;
mod shrink;
mod trial;
pub mod write;
#[doc(hidden)]
pub use format as words;

pub use self::case::Case;
pub use self::client::is_of_client;
pub use self::condition::{PATIENCE, compare, holds};
pub use self::goal::Goal;
pub use self::intervention::{interventions, set_up};
pub use self::lesson::{Lesson, Order, Progress, Scene, Step};
pub use self::parse::span;
pub use self::play::{ScriptError, play, play_line};
pub use self::record::Record;
pub use self::search::{Search, Wanted};
pub use self::shrink::Shrink;

use alloc::string::String;
use alloc::vec::Vec;

use crate::sim::{Intervention, Sim};

/// The earlier name of [`interventions`].
///
/// # Errors
/// Those of [`interventions`].
#[deprecated(note = "renamed to `interventions`")]
pub fn deeds(sim: &Sim, words: &[&str]) -> Result<Vec<Intervention>, String> {
    interventions(sim, words)
}

/// The earlier name of [`Shrink`].
#[deprecated(note = "renamed to `Shrink`")]
pub type Lessen = Shrink;

/// The earlier name of [`ScriptError`].
#[deprecated(note = "renamed to `ScriptError`")]
pub type Miss = ScriptError;
