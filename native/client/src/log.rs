//! Records a session's events with `tracing`.

use otterkeeper_protocol::client::Event;
use tracing::{debug, info, warn};

use crate::error::why;

/// `server` is the latest one that the session was attached to, and `cause` its explanation of a
/// disconnect.
pub(crate) fn record(event: &Event, server: &str, cause: Option<&str>) {
    match event {
        Event::Connected {
            session, resumed, ..
        } => info!(server, session = %format_args!("{session:#x}"), resumed, "connected"),
        Event::Disconnected { reason } => {
            info!(reason = cause.unwrap_or(why(*reason)), "disconnected")
        }
        Event::Suspended { session } => {
            warn!(session = %format_args!("{session:#x}"), "the session may have expired")
        }
        Event::Resumed { session } => {
            info!(session = %format_args!("{session:#x}"), "the session is still alive")
        }
        Event::Expired { session } => {
            warn!(session = %format_args!("{session:#x}"), "the session has expired")
        }
        Event::Closed { session } => {
            debug!(session = %format_args!("{session:#x}"), "the session was closed")
        }
        Event::Missed { path } => warn!(path, "a watch may have missed changes"),
        Event::Connecting { .. } | Event::Done { .. } | Event::Watch(_) => {}
    }
}
