//! Locks, elections, queues, groups, services, settings, barriers and counters on znodes. Each recipe is a small
//! state machine over the client: it reads the client's events and returns requests to send. The znodes are laid out
//! as kazoo lays them out, so that programs which use kazoo share locks and queues with programs which use this.
//!
//! A recipe has at most one open request, so the next `Event::Done` that it gets belongs to that request. A driver
//! that runs several recipes on one client gives each `Done` to the recipe that asked, and every other event to all
//! of them. [`RecipeSet`] does so.
//!
//! All recipes avoid three traps:
//!
//! - *Herd.* A contender watches only the contender before it, so that one release wakes one client.
//! - *Orphan.* If the reply to a create is lost, the znode may exist. The recipe looks for it by its unique name, and
//!   takes it only if the present session owns it.
//! - *Ghost.* A znode of an earlier session may still exist under the recipe's name. The recipe leaves it alone or
//!   deletes it, and never takes it for its own.

pub mod barrier;
pub mod counter;
pub mod election;
mod ensure;
pub mod fence;
pub mod group;
pub mod lock;
pub mod queue;
mod requests;
pub mod service;
mod set;
pub mod settings;
mod steps;

pub use self::set::{RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet};
pub use self::steps::{Out, Recipe, RecipeStatus};

/// The earlier name of [`RecipeStatus`].
#[deprecated(note = "renamed to `RecipeStatus`")]
pub type Standing = RecipeStatus;

/// The earlier name of [`RecipeCommand`].
#[deprecated(note = "renamed to `RecipeCommand`")]
pub type Wish = RecipeCommand;

/// The earlier name of [`RecipeSet`].
#[deprecated(note = "renamed to `RecipeSet`")]
pub type Any = RecipeSet;

/// The earlier name of [`RecipeKind`].
#[deprecated(note = "renamed to `RecipeKind`")]
pub type Trade = RecipeKind;

/// The earlier name of [`RecipeOutput`].
#[deprecated(note = "renamed to `RecipeOutput`")]
pub type Wanted = RecipeOutput;

/// The earlier name of [`RecipeEvent`].
#[deprecated(note = "renamed to `RecipeEvent`")]
pub type Told = RecipeEvent;
