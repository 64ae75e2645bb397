//! Moving through a run: playing, pausing and seeking.

pub(super) mod bookmark;
mod pace;
mod replay;
pub(super) mod travel;
pub(super) mod until;

use otterkeeper_sim::base::time::Span;

use super::Until;
use super::claims::election::Ballot;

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
    /// The stage of the election that is being told, and how many interventions came before.
    told: Option<(Ballot, usize)>,
    /// The rate at which that stage lasts as long as its sentence takes to read.
    readable: Option<f64>,
    /// A scene's headline and the line below it, each with the wall time that it still needs to be
    /// read, in microseconds.
    pub(super) shown: [(String, f64); 2],
    /// For how long nothing has happened, in microseconds of wall time.
    calm_us: f64,
    /// The part of a microsecond that the last frame left over, in virtual time.
    rest: f64,
    pub until: Until,
    /// Whether time stops while there are two leaders.
    pub(super) stops_at_two_leaders: bool,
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
            told: None,
            readable: None,
            shown: Default::default(),
            calm_us: 0.0,
            rest: 0.0,
            until: Until::Leader,
            stops_at_two_leaders: false,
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
        self.readable.unwrap_or(f64::from(self.speed).exp2()) * PACE_FACTOR.powi(self.pace)
    }

    /// The time that is reached from `now` in `us` of wall time at the current speed.
    pub(super) fn after(&mut self, now: Span, us: f64) -> Span {
        let us = us * self.rate() + self.rest;
        self.rest = us.fract();
        Span(now.0 + us as u64)
    }

    /// Sets a fixed speed, which no longer follows the events.
    const fn fix_speed(&mut self, speed: i32) {
        (self.speed, self.is_fixed, self.readable) = (speed, true, None);
    }

    /// Stops time until the visitor acts. The visitor's own pause lasts beyond that.
    pub(super) const fn hold(&mut self) {
        self.is_held |= self.playing;
        self.playing = false;
    }

    /// Forgets what belongs to the old run.
    pub(super) fn reset(&mut self) {
        (self.stops_at_two_leaders, self.is_held, self.rest) = (false, false, 0.0);
        (self.told, self.readable) = (None, None);
        self.release_headline();
    }

    /// Lets the headline follow at once, as it must when the visitor acts.
    pub(super) fn release_headline(&mut self) {
        self.shown.iter_mut().for_each(|it| it.1 = 0.0);
    }
}
