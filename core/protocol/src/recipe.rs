//! Locks, semaphores, leader election, queues, group membership, service discovery, settings, tree
//! caches, barriers and counters, built on znodes.
//!
//! Each recipe is a small state machine that consumes the client's events and produces requests.
//! The znode layouts match kazoo's, so applications can share locks and queues with kazoo clients.
//!
//! A recipe has at most one request in flight, so the next `Event::Done` it receives belongs to
//! that request. Run it with the Rust client's `start`, or in a [`RecipeSet`]. These route outcomes
//! and events, and watch for the contenders of a lock. A recipe fails if a request is throttled, so
//! our own clients repeat such a request for it.
//!
//! The recipes avoid three common pitfalls:
//!
//! - *Herd effect.* Each contender watches only its predecessor, so a release wakes a single
//!   client.
//! - *Orphaned znodes.* If the reply to a create is lost, the znode may exist. The recipe finds it
//!   by its unique name, and adopts it only if the current session owns it.
//! - *Stale znodes.* A znode from a previous session may still exist under the recipe's name. The
//!   recipe ignores or deletes it, but never mistakes it for its own.

pub mod barrier;
pub mod cache;
mod contender;
mod contenders;
pub mod counter;
pub(crate) mod dispatcher;
pub mod election;
pub(crate) mod ensure;
pub mod fence;
pub mod group;
pub(crate) mod leader;
pub mod lock;
mod parents;
pub mod queue;
pub(crate) mod requests;
pub(crate) mod router;
pub(crate) mod runner;
pub mod service;
mod set;
pub mod settings;
pub(crate) mod steps;
pub(crate) mod subscription;
pub(crate) mod subtree;
mod taker;

#[doc(hidden)]
pub use self::parents::Parents;
#[doc(hidden)]
pub use self::runner::{Runner, RunnerOutput};
pub use self::set::{RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet};
pub use self::steps::{Out, Recipe, RecipeStatus};
