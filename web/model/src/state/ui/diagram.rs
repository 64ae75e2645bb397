//! Which part of the run the space-time diagram shows, and how.

use otterkeeper_sim::base::time::Span;

use crate::state::{Lanes, Model};

/// The fraction of the width to the left of the present moment. In-flight messages end in the rest.
const PAST: f64 = 0.86;
/// Heights in pixels: the threshold below which the diagram closes, then the minimum and the
/// maximum.
const CLOSES: u32 = 90;
const LEAST: u32 = 120;
const GREATEST: u32 = 640;

pub struct DiagramState {
    pub open: bool,
    /// The diagram's height in pixels.
    pub height: u32,
    /// The time over the whole width, as a power of two of a quarter second.
    pub zoom: i32,
    /// The time at the left edge; `None` while the diagram follows the present moment.
    pub left_edge: Option<Span>,
    /// Whether only causes and effects of the selection are shown.
    pub lens: bool,
    /// The search words that highlighted messages match.
    pub search: String,
    /// Bit mask of the nodes whose lanes are hidden. Bit 0 is for all clients.
    pub hidden_lanes: u16,
}

impl Default for DiagramState {
    fn default() -> Self {
        Self {
            open: false,
            height: 260,
            zoom: 1,
            left_edge: None,
            lens: false,
            search: String::new(),
            hidden_lanes: 0,
        }
    }
}

impl DiagramState {
    /// Microseconds over the whole width.
    pub fn span(&self) -> f64 {
        250_000.0 * f64::from(self.zoom).exp2()
    }

    /// The left edge in microseconds, at a present moment.
    pub fn from(&self, now: Span) -> f64 {
        self.left_edge
            .map_or_else(|| self.following(now), |left| left.0 as f64)
    }

    /// The left edge while the diagram follows the present moment.
    fn following(&self, now: Span) -> f64 {
        (now.0 as f64 - self.span() * PAST).max(0.0)
    }

    /// Moves the left edge by thousandths of the width. At the present moment the diagram follows
    /// it again.
    fn pan(&mut self, by: i64, now: Span) {
        let there = (self.from(now) + self.span() * by as f64 / 1_000.0).max(0.0);
        self.left_edge = (there < self.following(now)).then_some(Span(there as u64));
    }
}

impl Model {
    pub(crate) fn update_lanes(&mut self, action: Lanes) {
        let now = self.run.now();
        let diagram = &mut self.diagram;
        match action {
            Lanes::Toggle => diagram.open = !diagram.open,
            Lanes::Height(pixels) => {
                diagram.open = CLOSES < pixels;
                diagram.height = pixels.clamp(LEAST, GREATEST);
            }
            Lanes::Zoom(by) => diagram.zoom = (diagram.zoom + by).clamp(-4, 8),
            Lanes::Pan(by) => diagram.pan(by, now),
            Lanes::ToggleLens => diagram.lens = !diagram.lens,
            Lanes::Find(text) => diagram.search = text,
            Lanes::ToggleLane(place) => diagram.hidden_lanes ^= 1 << (place & 15),
        }
    }
}
