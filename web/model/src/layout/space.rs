//! Finds room on a stage for labels that must not cover anything.

use core::f64::consts::TAU;

use super::geometry::{Point, at, between, overlap};
use super::text::columns_of;

pub struct Space {
    size: Point,
    /// The middle and the size of all that must stay in sight.
    taken: Vec<(Point, Point)>,
}

impl Space {
    pub const fn new(size: Point) -> Self {
        Self {
            size,
            taken: Vec::new(),
        }
    }

    pub fn reserve(&mut self, middle: Point, size: Point) {
        self.taken.push((middle, size));
    }

    /// Reserves the first of these spots at which a label of this size covers nothing.
    pub fn claim(&mut self, spots: impl IntoIterator<Item = Point>, size: Point) -> Option<Point> {
        let is_free = |spot: &Point| {
            2.0 * spot.x.abs() + size.x <= self.size.x
                && 2.0 * spot.y.abs() + size.y <= self.size.y
                && !self.taken.iter().any(|it| overlap((*spot, size), *it))
        };
        let spot = spots.into_iter().find(is_free)?;
        self.reserve(spot, size.plus(4.0, 4.0));
        Some(spot)
    }
}

/// The size of a rounded label with this text, which has grown by a factor.
pub fn pill(text: &str, growth: f64) -> Point {
    let broad = text
        .chars()
        .filter(|it| it.is_ascii_uppercase() || "mw".contains(*it));
    let width = columns_of(text) as f64 * 7.6 + broad.count() as f64 * 3.0;
    at((width + 14.0) * growth, 22.0 * growth)
}

/// Spots for something that has come `part` of a way, the best first: on the way, then beside it.
pub fn near(from: Point, to: Point, part: f64) -> impl Iterator<Item = Point> {
    let shifts = (0..25).flat_map(|step| [1.0, -1.0].map(|sign| sign * f64::from(step) / 25.0));
    let parts = shifts
        .map(move |shift| part + shift)
        .filter(|part| (0.0..=1.0).contains(part));
    let middle = between(from, to, part.clamp(0.35, 0.65));
    let around = (1..=16).flat_map(move |ring| {
        (0..24).map(move |step| {
            let (sin, cos) = (TAU * f64::from(step) / 24.0).sin_cos();
            middle.plus(cos * f64::from(ring * 8), sin * f64::from(ring * 8))
        })
    });
    parts.map(move |part| between(from, to, part)).chain(around)
}
