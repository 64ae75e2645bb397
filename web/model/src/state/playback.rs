//! Moving through a run: playing, pausing and seeking.

mod announcer;
pub(super) mod bookmark;
mod pace;
mod point;
mod reading;
mod replay;
pub(super) mod travel;
pub(super) mod until;

use otterkeeper_sim::base::time::Span;

use self::announcer::Announcer;
use self::reading::Reading;
use super::Until;

/// 1/16 of real time: an election takes about four seconds.
const SPEED: i32 = -4;
/// The factor between one pace and the next.
const PACE_FACTOR: f64 = 3.0;

pub struct Playback {
    pub playing: bool,
    /// Whether a new run waits for the visitor, who prefers reduced motion.
    pub starts_paused: bool,
    /// The speed that suits the present events, as a power of two of real time.
    pub speed: i32,
    /// The visitor's choice: slower (-1), normal (0) or faster (1).
    pub pace: i32,
    /// Whether a test has fixed the speed.
    is_fixed: bool,
    reading: Reading,
    /// `None` means that a new one starts from the present moment.
    announcer: Option<Announcer>,
    /// For how long time has run since the last move, in microseconds at the normal pace.
    waited_us: f64,
    /// For how long nothing has happened, in microseconds of wall time.
    calm_us: f64,
    /// The fraction of a virtual microsecond left over from the last frame.
    rest: f64,
    pub until: Until,
    /// Whether time stops at two leaders, or at a scene's key moment.
    pub(super) stops_at_point: bool,
    /// Whether the page has stopped time, rather than the visitor.
    pub(super) is_held: bool,
}

impl Default for Playback {
    fn default() -> Self {
        Self {
            playing: true,
            starts_paused: false,
            speed: SPEED,
            pace: 0,
            is_fixed: false,
            reading: Reading::default(),
            announcer: None,
            waited_us: 0.0,
            calm_us: 0.0,
            rest: 0.0,
            until: Until::Leader,
            stops_at_point: false,
            is_held: false,
        }
    }
}

impl Playback {
    /// Lets a run begin as the first one of a visit does.
    pub const fn start(&mut self) {
        self.playing = !self.starts_paused;
    }

    /// How much virtual time passes in one unit of wall time.
    pub(super) fn rate(&self) -> f64 {
        self.reading.limit(f64::from(self.speed).exp2()) * self.pace_factor()
    }

    fn pace_factor(&self) -> f64 {
        PACE_FACTOR.powi(self.pace)
    }

    /// Notes that time has run for `us` of wall time.
    pub(super) fn wait(&mut self, us: f64) {
        self.waited_us += us * self.pace_factor();
    }

    /// The time that is reached from `now` in `us` of wall time at the current speed.
    pub(super) fn after(&mut self, now: Span, us: f64) -> Span {
        let us = us * self.rate() + self.rest;
        self.rest = us.fract();
        Span(now.0 + us as u64)
    }

    /// Sets a fixed speed, which no longer follows the events.
    fn fix_speed(&mut self, speed: i32) {
        (self.speed, self.is_fixed, self.reading) = (speed, true, Reading::default());
    }

    /// Pauses until the visitor's next action. A pause that the visitor chose is not lifted by that
    /// action.
    pub(super) const fn hold(&mut self) {
        self.is_held |= self.playing;
        self.playing = false;
    }

    /// Forgets what belongs to the old run.
    pub(super) fn reset(&mut self) {
        (self.stops_at_point, self.is_held, self.rest) = (false, false, 0.0);
        self.leave_moment();
    }

    /// Forgets what was planned from the present moment, because time jumps.
    fn leave_moment(&mut self) {
        (self.reading, self.announcer, self.waited_us) = (Reading::default(), None, 0.0);
    }

    /// Resumes playback after a move, if the page paused it rather than the visitor.
    pub(super) fn resume_after_move(&mut self) {
        self.announcer.iter_mut().for_each(Announcer::note_move);
        self.playing |= self.is_held;
        (self.is_held, self.waited_us) = (false, 0.0);
    }
}
