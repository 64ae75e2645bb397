//! Work that takes longer than a frame: exporting a run, shrinking its interventions, searching for a run. It
//! is done in slices between frames. A web worker would have to load the whole module a second time, and to
//! copy the run.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::export::{Export, as_rust_test};
use otterkeeper_sim::scenario::{Goal, RunRecord, Search, Shrink, Wanted};

use super::{Model, Notice, Run, Work};
use crate::clusters;
use crate::export_format::{Download, Format};
use crate::shared_run::SharedRun;

/// Events of the first slice, and the least and the most of any slice.
const SLICE: u64 = 1_000;
const LEAST: u64 = 200;
const MOST: u64 = 20_000;
/// After a frame shorter than this the slice grows, and after one longer than the other it shrinks; in ms.
const SHORT: f64 = 20.0;
const LONG: f64 = 34.0;

/// The job under way.
pub enum Job {
    Export(Format, Box<Export>),
    Shrink(Box<Shrink>),
    Find(Wanted, Box<Search>),
}

/// The job under way, and the results of earlier ones.
#[derive(Default)]
pub struct Jobs {
    pub now: Option<Job>,
    slice: u64,
    /// Files that the browser has to save.
    downloads: Vec<Download>,
    /// The fewest interventions that break the promise of the lesson.
    pub shortest: Option<Shortest>,
    /// The result of the last search.
    pub found: Option<Found>,
}

/// The fewest interventions that break a promise.
pub struct Shortest {
    /// How many interventions there were, and how many are needed.
    pub before: usize,
    pub after: usize,
    /// How long the run was, and is.
    pub spans: (Span, Span),
    pub record: RunRecord,
}

/// The result of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Found {
    pub wanted: Wanted,
    /// How many interventions were drawn, and how many are needed. `None` if no run was found.
    pub lengths: Option<(usize, usize)>,
    pub outage_ms: Option<u64>,
}

impl Model {
    pub(super) fn update_job(&mut self, action: Work) {
        match action {
            Work::Export(format) => self.export(format),
            Work::Find(wanted) => {
                self.jobs.found = None;
                let search = Search::new(wanted, self.run.nodes, self.run.seed.wrapping_add(1));
                self.begin(Job::Find(wanted, Box::new(search)));
            }
            Work::Shrink => self.shrink(),
            Work::PlayShortest => self.play_shortest(),
            Work::Cancel => self.cancel(),
        }
    }

    /// Does a slice of the job under way, after a frame that took `ms`.
    pub(super) fn work(&mut self, ms: f64) {
        let Some(mut job) = self.jobs.now.take() else {
            return;
        };
        let slice = match self.jobs.slice {
            0 => SLICE,
            slice if ms < SHORT => slice * 2,
            slice if LONG < ms => slice / 2,
            slice => slice,
        };
        self.jobs.slice = slice.clamp(LEAST, MOST);
        let done = match &mut job {
            Job::Export(_, export) => export.advance(self.jobs.slice),
            Job::Shrink(shrink) => shrink.advance(self.jobs.slice),
            Job::Find(_, search) => search.advance(self.jobs.slice),
        };
        if done {
            self.finish(job);
        } else {
            if let Job::Export(_, export) = &job {
                let (done, all) = export.progress();
                self.ui.notice = Some(Notice::Working((done * 100 / all.max(1)) as u32));
            }
            self.jobs.now = Some(job);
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
    fn export(&mut self, format: Format) {
        self.ui.export_menu = false;
        if let Some(bytes) = self.exported(format) {
            let download = self.download(format, bytes);
            self.jobs.downloads.push(download);
        } else if let Some(kind) = format.kind() {
            let export = Export::of(kind, self.record());
            self.begin(Job::Export(format, Box::new(export)));
        }
    }

    /// Starts to search for the fewest interventions that break the promise of the lesson under way.
    pub(super) fn shrink(&mut self) {
        let rule = self
            .course
            .lesson
            .as_ref()
            .filter(|lesson| lesson.lesson.rule);
        let Some(lesson) = rule else { return };
        // That something was seen once too often ends a step, but is no part of the damage.
        let checks = lesson.current().checks.iter();
        let checks =
            checks.filter(|check| !check.starts_with("most ") && !check.starts_with("never "));
        let checks = checks.cloned().collect();
        let record = self.record();
        if let Ok(shrink) = Shrink::of(&record, &Goal::Conditions(checks)) {
            self.begin(Job::Shrink(Box::new(shrink.with_fewer_members())));
        }
    }

    fn begin(&mut self, job: Job) {
        self.jobs.slice = 0;
        self.jobs.now = Some(job);
    }

    /// Ends the job. What a search has found so far counts.
    fn cancel(&mut self) {
        match self.jobs.now.take() {
            Some(Job::Find(wanted, mut search)) => {
                search.close();
                self.finish(Job::Find(wanted, search));
            }
            Some(Job::Shrink(shrink)) => self.finish(Job::Shrink(shrink)),
            Some(Job::Export(..)) | None => {}
        }
    }

    fn finish(&mut self, job: Job) {
        match job {
            Job::Export(format, export) => {
                self.ui.notice = None;
                let download = self.download(format, export.finish().into_bytes());
                self.jobs.downloads.push(download);
            }
            Job::Shrink(shrink) => {
                let (before, after) = shrink.lengths();
                let spans = shrink.spans();
                self.jobs.shortest = shrink.shortest().cloned().map(|record| Shortest {
                    before,
                    after,
                    spans,
                    record,
                });
            }
            Job::Find(wanted, search) => {
                let found = Found {
                    wanted,
                    lengths: search.lengths(),
                    outage_ms: search.outage().map(|outage| outage.as_ms()),
                };
                if let Some(record) = search.result().cloned() {
                    self.open_run(SharedRun::of_record(&record));
                }
                self.jobs.found = Some(found);
            }
        }
    }

    /// Plays the shortest run from its start, and keeps the lesson.
    fn play_shortest(&mut self) {
        let Some(lesson) = self.course.lesson.take() else {
            return;
        };
        let (shortest, tab) = (self.jobs.shortest.take(), self.ui.tab);
        if let Some(Shortest { record, .. }) = &shortest {
            let mut run = Run::of_lesson(&clusters::name_of(&record.config, record.seed));
            run.schedule(record.deeds.clone());
            self.reset(run);
        }
        (self.course.lesson, self.course.learning) = (Some(lesson), true);
        self.ui.tab = tab;
        self.jobs.shortest = shortest;
        self.enter_step(0);
        self.playback.playing = true;
    }
}
