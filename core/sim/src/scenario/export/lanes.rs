//! Draws a run as one picture (SVG). Each member and client has a lane down the page, and each
//! message an arrow from the row where it was sent to the row where it arrived. Each event gets a
//! row, regardless of its time, so that nothing overlaps; times are shown on the left. An arrow's
//! tooltip shows the content of its message.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Write as _;

use super::{Writer, described};
use crate::base::time::Time;
use crate::raft::note::Role;
use crate::scenario::format::{end_name, packet_body, role_name};
use crate::sim::{End, EventDetail, FlightId, Packet, PacketBody, Sim, SimEvent};

/// The height of a row, the width of a lane, and the room at the left.
const ROW: u64 = 9;
const LANE: u64 = 150;
const LEFT: u64 = 130;
/// The room for names above the first row.
const TOP: u64 = 40;
/// The number of rows between two time labels.
const TIMES: u64 = 12;

const STYLE: &str = "<style>svg{background:#fff;color:#16242b;font:11px sans-serif}text{fill:currentColor}\
    .lane{stroke:#c3d0d4}.follower,.pre-candidate{stroke:#7fa5ae;stroke-width:2}.candidate{stroke:#b26a00;stroke-width:4;stroke-dasharray:4 3}\
    .leader{stroke:#00687c;stroke-width:6}.down{stroke:#b3261e;stroke-dasharray:2 5}.m{stroke:#00687c;fill:none}.m text{stroke:none;font-size:9px}\
    .beat{stroke:#9aa8ad}.client{stroke:#7340b5}.lost{stroke:#b3261e;stroke-dasharray:5 3}.intervention{stroke:#7340b5;stroke-dasharray:2 3}.bad{stroke:#b3261e}\
    .name{font-weight:700;font-size:14px;text-anchor:middle}.time{fill:#5a6b72}\
    @media(prefers-color-scheme:dark){svg{background:#0d1b21;color:#e6eef0}.lane{stroke:#2f4249}.leader,.m{stroke:#56c2d2}.client,.intervention{stroke:#c3a2f5}.beat{stroke:#5c6d74}.lost,.bad,.down{stroke:#ff8a80}.time{fill:#9fb0b6}}\
    </style><defs><marker id=\"to\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" markerWidth=\"6\" markerHeight=\"6\" orient=\"auto\"><path d=\"M0 0 8 4 0 8Z\" fill=\"context-stroke\"/></marker></defs>\n";

pub(super) struct Lanes {
    text: String,
    start: Time,
    row: u64,
    hosts: Vec<End>,
    /// Messages in flight, and the rows in which they were sent.
    sent: Vec<(FlightId, u64)>,
    /// The role and the term of each member, and the row since which they hold.
    roles: Vec<(&'static str, u64, u64)>,
}

impl Lanes {
    pub(super) fn new(sim: &Sim) -> Self {
        Self {
            text: String::new(),
            start: sim.settings().start,
            row: 0,
            hosts: sim.nodes().map(End::Node).collect(),
            sent: Vec::new(),
            roles: Vec::new(),
        }
    }

    fn x(&mut self, end: End) -> u64 {
        let known = self.hosts.iter().position(|host| *host == end);
        let place = known.unwrap_or_else(|| {
            self.hosts.push(end);
            self.hosts.len() - 1
        });
        LEFT + LANE * place as u64
    }

    /// Begins the next row, for an event at this time.
    fn next(&mut self, time: Time) -> u64 {
        self.row += 1;
        if self.row % TIMES == 1 {
            let us = time.since(self.start).0;
            let (y, ms) = (y(self.row), us / 1_000);
            let _ = writeln!(
                self.text,
                "<text class=\"time\" x=\"6\" y=\"{y}\">{}.{:03} s</text>",
                ms / 1_000,
                ms % 1_000
            );
        }
        self.row
    }

    /// Draws an arrow from an earlier row to the current one. A lost message's arrow ends part of
    /// the way, given in thousandths.
    fn arrow(&mut self, from: (End, u64), to: End, carried: &PacketBody, lost: Option<u32>) {
        let (x, end) = (self.x(from.0) as i64, self.x(to) as i64);
        let (top, bottom) = (y(from.1), y(self.row));
        let part = i64::from(lost.unwrap_or(1_000));
        let end = x + (end - x) * part / 1_000;
        let label = packet_body(carried);
        let kind = label.split(' ').next().unwrap_or_default();
        let class = match carried {
            _ if lost.is_some() => "lost",
            PacketBody::Peer(_) if kind.starts_with("heartbeat") => "beat",
            PacketBody::Peer(_) => "",
            _ => "client",
        };
        let ends = match lost {
            None => "marker-end=\"url(#to)\"",
            Some(_) => "",
        };
        let label = escaped(&label);
        let _ = write!(
            self.text,
            "<g class=\"m {class}\"><title>{label}</title><path d=\"M{x} {top}L{end} {bottom}\" {ends}/>"
        );
        if lost.is_some() {
            let _ = write!(
                self.text,
                "<path d=\"M{} {}l8 8m0-8l-8 8\"/>",
                end - 4,
                bottom as i64 - 4
            );
        }
        if class != "beat" {
            let (x, y) = ((x * 2 + end) / 3 + 4, (top * 2 + bottom) / 3);
            let _ = write!(self.text, "<text x=\"{x}\" y=\"{y}\">{kind}</text>");
        }
        self.text += "</g>\n";
    }

    /// Draws a line across all lanes.
    fn across(&mut self, class: &str, label: &str, time: Time) {
        self.next(time);
        let y = y(self.next(time));
        let label = escaped(label);
        let _ = writeln!(
            self.text,
            "<line class=\"{class}\" x1=\"60\" y1=\"{y}\" x2=\"100%\" y2=\"{y}\"/><text x=\"62\" y=\"{}\">{label}</text>",
            y - 3
        );
    }

    /// Draws the role of each member, where it has changed.
    fn look(&mut self, sim: &Sim, last: bool) {
        for (place, id) in sim.nodes().enumerate() {
            let (is, term) = match sim.node(id) {
                None => ("down", 0),
                Some(view) => (role_name(view.role()), view.term().0),
            };
            let now = (is, term, self.row);
            let Some(role) = self.roles.get_mut(place) else {
                self.roles.push(now);
                continue;
            };
            if (role.0, role.1) == (is, term) && !last {
                continue;
            }
            let (was, term, since) = core::mem::replace(role, now);
            let (x, top, bottom) = (LEFT + LANE * place as u64, y(since), y(self.row));
            let _ = writeln!(
                self.text,
                "<path class=\"{was}\" d=\"M{x} {top}V{bottom}\"/>"
            );
            if was == role_name(Role::Leader) {
                let (x, y) = (x + 6, top + 12);
                let _ = writeln!(self.text, "<text x=\"{x}\" y=\"{y}\">term {term}</text>");
            }
        }
    }
}

impl Writer for Lanes {
    fn sent(&mut self, sim: &Sim, flight: &Packet) {
        let row = self.next(sim.now());
        self.sent.push((flight.id, row));
    }

    fn event(&mut self, sim: &Sim, event: &SimEvent) {
        self.look(sim, false);
        let (flight, from, to, body, lost) = match &event.what {
            EventDetail::Delivered {
                flight,
                from,
                to,
                body,
                ..
            } => (flight, *from, *to, body, None),
            EventDetail::Lost {
                flight,
                from,
                to,
                body,
                at_per_mille,
                ..
            } => (flight, *from, *to, body, Some(*at_per_mille)),
            EventDetail::Intervened(intervention) => {
                return self.across("intervention", &described(intervention), event.time);
            }
            EventDetail::Violated(broken) => {
                return self.across("bad", &broken.seen.to_string(), event.time);
            }
            _ => return,
        };
        let row = self.next(event.time);
        let place = self.sent.iter().position(|(sent, _)| sent == flight);
        let left = place.map_or(row - 1, |place| self.sent.swap_remove(place).1);
        self.arrow((from, left), to, body, lost);
    }

    fn finish(&mut self, sim: &Sim) -> String {
        self.look(sim, true);
        let (width, height) = (LEFT + LANE * self.hosts.len() as u64, y(self.row) + 20);
        let mut all = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\">\n\
             <desc>seed {}, {} events, digest {:016x}</desc>\n{STYLE}",
            sim.seed(),
            sim.events(),
            sim.digest()
        );
        for (place, host) in self.hosts.iter().enumerate() {
            let (x, name) = (LEFT + LANE * place as u64, end_name(*host));
            let _ = writeln!(
                all,
                "<path class=\"lane\" d=\"M{x} {TOP}V{height}\"/><text class=\"name\" x=\"{x}\" y=\"24\">{name}</text>"
            );
        }
        all += &self.text;
        all += "</svg>\n";
        all
    }
}

fn y(row: u64) -> u64 {
    TOP + ROW * row
}

fn escaped(text: &str) -> String {
    let mut out = String::new();
    for letter in text.chars() {
        match letter {
            '&' => out += "&amp;",
            '<' => out += "&lt;",
            '>' => out += "&gt;",
            // These are not allowed in XML, or mean something to the writer.
            letter if letter < ' ' || letter == '{' || letter == '}' => out.push(' '),
            letter => out.push(letter),
        }
    }
    out
}
