//! Reading a run from a file: the page's own format, or a script that names the event of each
//! moment.

use std::borrow::Cow;

use otterkeeper_sim::scenario::RunRecord;
use otterkeeper_sim::sim::SimAction;

use super::{OpenError, SharedRun};
use crate::boards::{self, Board};
use crate::clusters;
use crate::view_state::ViewState;

impl SharedRun {
    /// The maximum file size in bytes.
    pub const FILE: usize = 4 << 20;

    /// Reads a run as `to_bytes` writes it, or a script.
    ///
    /// # Errors
    /// Why the file is refused.
    pub fn from_file(bytes: &[u8]) -> Result<Self, OpenError> {
        if Self::FILE < bytes.len() {
            return Err(OpenError::TooLong);
        }
        let script = text_of(bytes);
        match script.filter(|text| text.contains("nodes ")) {
            Some(script) => {
                // An exported Rust test contains the script.
                let script = match script.split_once("r##\"") {
                    Some((_, rest)) => rest.split("\"##").next().unwrap_or_default(),
                    None => &script,
                };
                let record = RunRecord::parse(script).map_err(|_| OpenError::Script)?;
                Self::of_record(&record).checked()
            }
            None => Self::from_bytes(bytes),
        }
    }

    pub(crate) fn of_record(record: &RunRecord) -> Self {
        let (config, seed) = (&record.config, record.seed);
        let plain = clusters::plain(config.nodes) == *config;
        // A scene can have the cluster of a lesson, but only its clients run in loops.
        let mut actions = record.interventions.iter().map(|one| &one.intervention);
        let has_loops = actions.any(|action| matches!(action, SimAction::Loop { .. }));
        let mut scenes = boards::scenes().map(Board::key).filter(|_| has_loops);
        let scene = scenes.find(|key| clusters::is_named(key, config, seed));
        let other = || (!plain).then(|| clusters::name_of(config, seed));
        let lesson = scene.map(str::to_owned).or_else(other);
        Self::new(
            (config.nodes, seed, lesson),
            (config.start, &record.interventions),
            (record.time, record.event),
            record.digest,
            ViewState::default(),
        )
    }
}

/// Decodes a file as editors save it: UTF-8 with or without a byte-order mark, or UTF-16.
fn text_of(bytes: &[u8]) -> Option<Cow<'_, str>> {
    let (units, rest) = match bytes {
        [0xFF, 0xFE, rest @ ..] => (u16::from_le_bytes as fn([u8; 2]) -> u16, rest),
        [0xFE, 0xFF, rest @ ..] => (u16::from_be_bytes as fn([u8; 2]) -> u16, rest),
        _ => {
            let bytes = bytes.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(bytes);
            return core::str::from_utf8(bytes).ok().map(Cow::Borrowed);
        }
    };
    let pairs = rest.chunks_exact(2).map(|pair| units([pair[0], pair[1]]));
    String::from_utf16(&pairs.collect::<Vec<_>>())
        .ok()
        .map(Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_is_read_however_it_was_saved() {
        let record = RunRecord::parse("nodes 3 seed 1\nevent 5 at 900us\n");
        let script = record.expect("a script").script();
        let windows = script.replace('\n', "\r\n");
        let wide = |order: fn(u16) -> [u8; 2]| {
            let text = format!("\u{FEFF}{windows}");
            text.encode_utf16().flat_map(order).collect::<Vec<u8>>()
        };
        let plain = SharedRun::from_file(script.as_bytes()).expect("a script");
        for bytes in [
            format!("\u{FEFF}{windows}\r\n\r\n").into_bytes(),
            wide(u16::to_le_bytes),
            wide(u16::to_be_bytes),
        ] {
            assert!(SharedRun::from_file(&bytes).is_ok_and(|run| run == plain));
        }
    }
}
