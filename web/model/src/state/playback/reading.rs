//! Slows time so that each headline can be read while it is true.

use otterkeeper_sim::base::time::Span;

use crate::state::Model;
use crate::state::claims::narration::Narration;

/// How long it takes to read a word, in microseconds: 200 words a minute.
const WORD_US: f64 = 300_000.0;
/// How far ahead the end of a headline is looked for: on the raft for longer than an election
/// timeout, and in a scene for as long as passes at full speed while a line is read.
const RAFT_HORIZON: Span = Span::from_ms(600);
const SCENE_HORIZON: Span = Span::from_ms(6_000);
const EVENTS: usize = 2_000;

#[derive(Default)]
pub(super) struct Reading {
    lines: [String; 2],
    /// How many interventions there were. Another one changes how long the lines last.
    moves: usize,
    /// The wall time that each line still needs at the normal pace, in microseconds.
    left_us: [f64; 2],
    /// The playback rate at which the lines last exactly that long.
    rate: f64,
    /// Whether the lines are a step towards a key moment, and so should not last longer either.
    is_exact: bool,
}

impl Reading {
    /// The rate to play at, given the one that suits the events.
    pub(super) fn limit(&self, rate: f64) -> f64 {
        if self.is_exact {
            self.rate
        } else if self.left_us.iter().any(|left| *left > 0.0) {
            rate.min(self.rate)
        } else {
            rate
        }
    }
}

impl Model {
    /// Whether the headline sets the pace.
    pub(super) fn is_read(&self) -> bool {
        let has_lines = self.is_simulated() && !self.shows_tree() || self.scene().is_some();
        has_lines && !self.playback.is_fixed && !self.ui.more && !self.course.learning
    }

    /// Notices new lines, and plans their time. `us` of wall time have passed since the last call.
    pub(crate) fn leave_time_to_read(&mut self, us: f64) {
        self.collect_news();
        if !self.is_read() {
            self.playback.reading = Reading::default();
            return;
        }
        let read_us = us * self.playback.pace_factor();
        self.playback
            .reading
            .left_us
            .iter_mut()
            .for_each(|left| *left -= read_us);
        let (narration, moves) = (self.narration(), self.run.interventions().len());
        let (old, lines) = (&self.playback.reading, [&narration.text, &narration.detail]);
        if old.lines.each_ref() == lines && old.moves == moves {
            return;
        }
        let extras = ["", &narration.extra];
        let left_us = [0, 1].map(|line| {
            if old.lines[line] == *lines[line] {
                return old.left_us[line];
            }
            time_to_read(lines[line], extras[line])
        });
        let (span, ends) = self.lasts(&narration);
        self.playback.reading = Reading {
            moves,
            left_us,
            rate: span.0.max(1) as f64 / left_us.into_iter().fold(WORD_US, f64::max),
            is_exact: ends && narration.is_step,
            lines: [narration.text, narration.detail],
        };
    }

    /// For how long these lines stay if the visitor does nothing, and whether their end is in
    /// sight. The run is played ahead, and then restored.
    fn lasts(&mut self, shown: &Narration) -> (Span, bool) {
        let (start, is_scene) = (self.sim().now(), self.shows_tree());
        let horizon = start
            + if is_scene {
                SCENE_HORIZON
            } else {
                RAFT_HORIZON
            };
        let until = shown.until.filter(|until| *until < horizon);
        let saved = (self.run.save(), self.chronicled.clone());
        let mut end = None;
        for _ in 0..EVENTS {
            if self
                .run
                .next_event()
                .is_none_or(|next| next > until.unwrap_or(horizon))
            {
                end = Some((until.unwrap_or(horizon), until.is_some()));
                break;
            }
            let known = self.events();
            self.run.step();
            // Most events of a scene are heartbeats, and its lines follow the journal.
            if is_scene && self.run.journal_after(known).is_empty() {
                continue;
            }
            let next = self.narration();
            if next.text != shown.text || next.detail != shown.detail {
                end = Some((self.sim().now(), true));
                break;
            }
        }
        let (time, ends) = end.unwrap_or((self.sim().now(), false));
        self.run.restore_saved(saved.0);
        self.chronicled = saved.1;
        (time.since(start), ends)
    }
}

/// The time to read a line, in microseconds. It includes one extra word, for the eye to find the
/// new line.
pub(super) fn time_to_read(line: &str, extra: &str) -> f64 {
    let words = line.split_whitespace().chain(extra.split_whitespace());
    (words.count() + 1) as f64 * WORD_US
}
