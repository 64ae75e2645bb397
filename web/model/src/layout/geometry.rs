//! Points and lines on the stage, in the units of its view box.

#[derive(Clone, Copy, PartialEq, Default, Debug)]
pub struct Point {
    pub x: f64,
    pub y: f64,
}

pub const fn at(x: f64, y: f64) -> Point {
    Point { x, y }
}

impl Point {
    pub fn plus(self, x: f64, y: f64) -> Self {
        at(self.x + x, self.y + y)
    }

    pub fn distance(self, other: Self) -> f64 {
        (other.x - self.x).hypot(other.y - self.y)
    }

    /// The distance to the closest point between `a` and `b`.
    pub fn distance_to_line(self, a: Self, b: Self) -> f64 {
        let along = (self.x - a.x) * (b.x - a.x) + (self.y - a.y) * (b.y - a.y);
        let part = along / a.distance(b).powi(2).max(1.0);
        self.distance(between(a, b, part.clamp(0.0, 1.0)))
    }

    /// The point at this distance in the direction of another.
    pub fn towards(self, other: Self, distance: f64) -> Self {
        between(self, other, distance / self.distance(other).max(1.0))
    }

    /// As a pair in an SVG path.
    pub fn pair(self) -> String {
        format!("{:.1} {:.1}", self.x, self.y)
    }

    /// As an SVG transform.
    pub fn translate(self) -> String {
        format!("translate({})", self.pair())
    }
}

/// The SVG path of a straight line.
pub fn line(a: Point, b: Point) -> String {
    format!("M{}L{}", a.pair(), b.pair())
}

/// The point at the fraction `part` of the way from `a` to `b`.
pub fn between(a: Point, b: Point, part: f64) -> Point {
    Point {
        x: a.x + (b.x - a.x) * part,
        y: a.y + (b.y - a.y) * part,
    }
}

/// The control points of a cubic curve.
pub type Curve = [Point; 4];

/// The curve that is a straight line, and is travelled at an even speed.
pub fn straight(a: Point, b: Point) -> Curve {
    [a, between(a, b, 1.0 / 3.0), between(a, b, 2.0 / 3.0), b]
}

/// The SVG path of a curve.
pub fn curve(points: Curve) -> String {
    let [from, a, b, to] = points.map(Point::pair);
    format!("M{from}C{a} {b} {to}")
}

/// The point `part` of the way along a cubic curve.
pub fn along(way: Curve, part: f64) -> Point {
    blossom(way, [part; 3])
}

/// The section of a curve between two parameter values.
pub(crate) fn section(way: Curve, from: f64, to: f64) -> Curve {
    [[from; 3], [from, from, to], [from, to, to], [to; 3]].map(|parts| blossom(way, parts))
}

/// De Casteljau's algorithm, with a parameter for each of its three rounds.
fn blossom([a, b, c, d]: Curve, [first, second, third]: [f64; 3]) -> Point {
    let [a, b, c] = [(a, b), (b, c), (c, d)].map(|(from, to)| between(from, to, first));
    between(between(a, b, second), between(b, c, second), third)
}

/// Whether two rectangles overlap. Each is given by its middle and its size.
pub fn overlap((a, first): (Point, Point), (b, second): (Point, Point)) -> bool {
    2.0 * (a.x - b.x).abs() < first.x + second.x && 2.0 * (a.y - b.y).abs() < first.y + second.y
}

/// Whether the line from `a` to `b` crosses the line from `c` to `d`.
pub fn cross(a: Point, b: Point, c: Point, d: Point) -> bool {
    let side = |p: Point, q: Point, r: Point| (q.x - p.x) * (r.y - p.y) - (q.y - p.y) * (r.x - p.x);
    side(a, b, c) * side(a, b, d) < 0.0 && side(c, d, a) * side(c, d, b) < 0.0
}
