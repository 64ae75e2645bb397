//! Commands for locks, elections, queues, groups, services and settings.

pub(crate) mod elect;
pub(crate) mod group;
pub(crate) mod hook;
pub(crate) mod job;
pub(crate) mod leader;
pub(crate) mod lock;
mod options;
pub(crate) mod queue;
pub(crate) mod service;
pub(crate) mod settings;
