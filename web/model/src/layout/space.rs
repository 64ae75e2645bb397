//! Finds room on a stage for labels that must not cover anything.

use core::f64::consts::TAU;

use super::geometry::{Curve, Point, along, at, overlap};
use super::text::columns_of;

pub struct Space {
    size: Point,
    /// The centre and size of everything that must stay visible.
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

    /// Whether a label of this size is on the stage, and covers nothing.
    pub fn is_free(&self, spot: Point, size: Point) -> bool {
        2.0 * spot.x.abs() + size.x <= self.size.x
            && 2.0 * spot.y.abs() + size.y <= self.size.y
            && !self.taken.iter().any(|taken| overlap((spot, size), *taken))
    }

    /// Reserves the first of these spots that is free for a label of this size.
    pub fn claim(&mut self, spots: impl IntoIterator<Item = Point>, size: Point) -> Option<Point> {
        let spot = spots.into_iter().find(|spot| self.is_free(*spot, size))?;
        self.reserve(spot, size.plus(4.0, 4.0));
        Some(spot)
    }
}

/// The size of a rounded label with this text, which has grown by a factor.
pub fn pill(text: &str, growth: f64) -> Point {
    let broad = text
        .chars()
        .filter(|letter| letter.is_ascii_uppercase() || "mw".contains(*letter));
    let width = columns_of(text) as f64 * 7.6 + broad.count() as f64 * 3.0;
    at((width + 14.0) * growth, 22.0 * growth)
}

/// Candidate label positions at the fraction `part` of a curve, best first: on the curve, then
/// beside it.
pub fn near(way: Curve, part: f64) -> impl Iterator<Item = Point> {
    let shifts = (0..25).flat_map(|step| [1.0, -1.0].map(|sign| sign * f64::from(step) / 25.0));
    let parts = shifts
        .map(move |shift| part + shift)
        .filter(|part| (0.0..=1.0).contains(part));
    let middle = along(way, part.clamp(0.35, 0.65));
    let around = (1..=16).flat_map(move |ring| {
        (0..24).map(move |step| {
            let (sin, cos) = (TAU * f64::from(step) / 24.0).sin_cos();
            middle.plus(cos * f64::from(ring * 8), sin * f64::from(ring * 8))
        })
    });
    parts.map(move |part| along(way, part)).chain(around)
}

/// Spots at which a label of this size is next to a circle: the closest first, and of those the
/// highest beside it.
pub fn beside(middle: Point, radius: f64, size: Point) -> impl Iterator<Item = Point> {
    let angles = [
        -30.0_f64, -45.0, -15.0, 0.0, -60.0, 15.0, 30.0, -75.0, 45.0, -90.0, 60.0, 90.0,
    ];
    // The outer side of the stage has more room, and fewer neighbours to be mistaken for.
    let outward = if middle.x < -1.0 { -1.0 } else { 1.0 };
    let spot = move |gap: f64, angle: f64, side: f64| {
        let (sin, cos) = angle.to_radians().sin_cos();
        let x = cos * (radius + gap) + (2.0 * cos).min(1.0) * size.x / 2.0;
        middle.plus(side * x, sin * (radius + gap + size.y / 2.0))
    };
    [0.0, 10.0, 20.0, 32.0].into_iter().flat_map(move |gap| {
        let at_angle = move |angle| [outward, -outward].map(|side| spot(gap, angle, side));
        angles.into_iter().flat_map(at_angle)
    })
}
