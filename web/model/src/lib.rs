//! The model of the page: the playground's runs and lessons, what is known of a real cluster, and
//! the texts. It has no markup and calls no browser API, so its tests run on the host.
//! `otterkeeper-web` draws it and sends it actions.
//!
//! Only the page uses this package, and its interface can change with any release.

#[macro_use]
pub mod i18n;

pub mod boards;
pub mod clusters;
pub mod command;
pub mod derived;
pub mod export_format;
pub mod layout;
pub mod live;
pub mod message;
pub mod screens;
pub mod shared_run;
pub mod state;
pub mod view_state;
pub mod wording;
