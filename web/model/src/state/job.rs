//! Exports that take longer than a frame are written in slices. A web worker would have to load
//! the whole module a second time, and to copy the run.

use otterkeeper_sim::scenario::export::{Export, as_rust_test};

use super::{Model, Notice};
use crate::export_format::{Download, Format};

/// The number of events in the first slice, and the minimum and maximum for any slice.
const SLICE: u64 = 1_000;
const LEAST: u64 = 200;
const MOST: u64 = 20_000;
/// Frame times in ms: the slice grows after a frame below `SHORT`, and shrinks after one above the
/// second limit.
const SHORT: f64 = 20.0;
const LONG: f64 = 34.0;

/// The export in progress, and the finished ones.
#[derive(Default)]
pub(super) struct Jobs {
    pub(super) now: Option<(Format, Box<Export>)>,
    slice: u64,
    /// Files that the browser has to save.
    downloads: Vec<Download>,
}

impl Model {
    /// Does a slice of the current job, after a frame that took `ms`.
    pub(super) fn work(&mut self, ms: f64) {
        let Some((format, mut export)) = self.jobs.now.take() else {
            return;
        };
        let slice = match self.jobs.slice {
            0 => SLICE,
            slice if ms < SHORT => slice * 2,
            slice if LONG < ms => slice / 2,
            slice => slice,
        };
        self.jobs.slice = slice.clamp(LEAST, MOST);
        if export.advance(self.jobs.slice) {
            self.ui.notice = None;
            let download = self.download(format, export.finish().into_bytes());
            self.jobs.downloads.push(download);
        } else {
            let (done, all) = export.progress();
            self.ui.notice = Some(Notice::Working((done * 100 / all.max(1)) as u32));
            self.jobs.now = Some((format, export));
        }
        self.changed();
    }

    /// Takes the files that the browser has to save.
    pub fn take_downloads(&mut self) -> Vec<Download> {
        core::mem::take(&mut self.jobs.downloads)
    }

    /// A file of this run.
    pub fn download(&self, format: Format, bytes: Vec<u8>) -> Download {
        let (nodes, seed, events) = (self.run.nodes, self.run.seed, self.sim().events());
        Download {
            name: format!("otterkeeper-{nodes}-{seed}-{events}"),
            format,
            bytes,
        }
    }

    /// The run in a format that needs no execution; `None` for the others.
    pub fn exported(&self, format: Format) -> Option<Vec<u8>> {
        match format {
            Format::Trace => Some(self.shared_run().to_bytes()),
            Format::Scenario => Some(self.record().script().into_bytes()),
            Format::Rust => Some(as_rust_test(&self.record()).into_bytes()),
            Format::Perfetto | Format::ShiViz | Format::Lanes | Format::Svg => None,
        }
    }

    /// Saves the run as a file, at once or as soon as it has been executed again.
    pub(super) fn export(&mut self, format: Format) {
        self.ui.export_menu = false;
        if let Some(bytes) = self.exported(format) {
            let download = self.download(format, bytes);
            self.jobs.downloads.push(download);
        } else if let Some(kind) = format.kind() {
            let export = Export::of(kind, self.record());
            (self.jobs.now, self.jobs.slice) = (Some((format, Box::new(export))), 0);
        }
    }
}
