//! What is open, selected and in view. None of it affects the run.

pub(super) mod diagram;
pub(super) mod panels;
pub(super) mod select;
pub(super) mod stage;
mod view_state;

use super::{Notice, Sheet};
use crate::view_state::Tab;

const EXPLAINED_MS: f64 = 4_000.0;

/// The layout of the page, and which of its parts are open.
#[derive(Default)]
pub struct UiState {
    pub tab: Tab,
    /// Whether a wide page shows all panels, and not only stage, story, log and time.
    pub more: bool,
    /// Whether the page has its narrow layout.
    pub narrow: bool,
    /// The width of the logs in pixels, once they have been drawn.
    pub log_width: Option<usize>,
    /// Whether the page is embedded in another one, and so has no header.
    pub embedded: bool,
    /// The document that is shown instead of the cluster.
    pub sheet: Option<Sheet>,
    pub notice: Option<Notice>,
    /// For how long the page has said why an action had no effect.
    explained_ms: f64,
    pub help: bool,
    pub export_menu: bool,
    /// Whether shortcuts of a single character are off.
    pub shortcuts_off: bool,
    /// Whether all invariants are listed.
    pub promises: bool,
    /// Whether the story shows small steps too.
    pub details: bool,
    pub heartbeats_hidden: bool,
    /// Whether the logs label every entry while all panels are open.
    pub all_entries: bool,
}

impl UiState {
    /// Says why an action had no effect.
    pub(super) fn explain(&mut self, key: &'static str) {
        (self.notice, self.explained_ms) = (Some(Notice::NoEffect(key)), 0.0);
    }

    /// Expires a notice after `ms` more of playback. A reason such as "no leader" soon stops being
    /// true.
    pub(super) fn age_notice(&mut self, ms: f64) {
        self.explained_ms += ms;
        let is_old = self.explained_ms > EXPLAINED_MS;
        self.notice
            .take_if(|notice| is_old && matches!(notice, Notice::NoEffect(_)));
    }

    /// Closes a notice that is about the moment before a move.
    pub(super) fn close_passing_notice(&mut self) {
        self.notice.take_if(|notice| {
            matches!(
                notice,
                Notice::Copied
                    | Notice::CodeCopied
                    | Notice::Filed
                    | Notice::NotReached
                    | Notice::NoEffect(_)
            )
        });
    }

    /// Shows a tab, and the panels at the side if that is where it is.
    pub(super) fn open(&mut self, tab: Tab) {
        self.tab = tab;
        self.more |= !tab.is_narrow() || tab == Tab::Network;
    }
}
