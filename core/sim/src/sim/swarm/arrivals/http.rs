//! HTTP requests arrive from a few addresses and stay in progress for a while. Each is admitted if
//! and only if it is within the limits, by the record that is kept here.

use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use otterkeeper_node::flow::{HttpLimits, HttpRefusal, HttpRequests};

use super::Violation;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::Property;

const SECOND: u64 = Span::from_ms(1_000).0;

#[derive(Clone)]
struct Request {
    address: IpAddr,
    subject: Option<Arc<str>>,
    start: Time,
    end: Time,
    /// The buffer bytes that it holds while it waits, if it is allowed to wait.
    waiting_bytes: usize,
    /// Whether it waits for a change.
    is_poll: bool,
}

impl Request {
    fn draw(now: Time, rng: &mut Rng) -> Self {
        let is_poll = rng.chance(400);
        Self {
            address: [10, 0, 0, rng.below(3) as u8].into(),
            subject: rng.chance(300).then(|| "CN=poller".into()),
            start: now,
            end: now + Span::from_ms(rng.below(if is_poll { 5_000 } else { 1_000 })),
            is_poll,
            waiting_bytes: rng.below(4 << 20) as usize,
        }
    }

    fn has_same_sender(&self, other: &Self) -> bool {
        self.subject == other.subject && (self.subject.is_some() || self.address == other.address)
    }
}

pub(super) fn run(share: u64, rng: &mut Rng) -> Result<(), Violation> {
    let limits = HttpLimits {
        in_progress: rng.between(5, 30) as usize,
        per_address: rng.between(2, 15) as usize,
        per_second: [0, 5, 10, 20][rng.below(4) as usize],
        waiting_bytes: share as usize,
        files: rng.between(5, 30) as usize,
    };
    let (mut server, mut now) = (HttpRequests::default(), Time(0));
    let (mut in_progress, mut admitted) = (Vec::<Request>::new(), Vec::new());
    for _ in 0..400 {
        now += Span::from_ms(rng.below(30));
        for request in in_progress.extract_if(.., |request| now >= request.end) {
            server.finish(request.address);
            if request.is_poll {
                server.stop_poll(request.address, request.waiting_bytes);
            } else {
                server.stop_waiting(request.waiting_bytes);
            }
        }
        let mut request = Request::draw(now, rng);
        let expected = exceeded(&request, limits, &in_progress, &admitted);
        let answer = server.admit(request.address, request.subject.clone(), limits, now);
        if answer.err() != expected {
            let text = format!("an HTTP request got {answer:?}, and it exceeds {expected:?}");
            return Err((Property::LoadHarmsNoOne, now, text));
        }
        if answer.is_err() {
            continue;
        }
        let waiting = in_progress.iter().chain([&request]);
        let bytes: usize = waiting.map(|request| request.waiting_bytes).sum();
        let answer = if request.is_poll {
            server.start_poll(request.address, request.waiting_bytes, limits)
        } else {
            server.start_waiting(request.waiting_bytes, limits)
        };
        let has_part = !request.is_poll || leaves_a_quarter(&request, limits, &in_progress);
        if answer.is_ok() != (bytes as u64 <= share && has_part) {
            let text = format!("waiting HTTP requests would hold {bytes} bytes: {answer:?}");
            return Err((Property::MemoryWithinLimits, now, text));
        }
        if answer.is_err() {
            (request.waiting_bytes, request.is_poll) = (0, false);
        }
        admitted.push(request.clone());
        in_progress.push(request);
    }
    Ok(())
}

/// Whether the polls, with this new one, leave a quarter of each limit to other requests.
fn leaves_a_quarter(poll: &Request, limits: HttpLimits, in_progress: &[Request]) -> bool {
    let polls = || {
        in_progress
            .iter()
            .chain([poll])
            .filter(|other| other.is_poll)
    };
    let neighbours = polls().filter(|other| other.address == poll.address);
    let bytes = polls().map(|other| other.waiting_bytes).sum();
    [
        (polls().count(), limits.in_progress.min(limits.files)),
        (neighbours.count(), limits.per_address),
        (bytes, limits.waiting_bytes),
    ]
    .into_iter()
    .all(|(used, limit)| 4 * used as u64 <= 3 * limit as u64)
}

/// The limit that a new request exceeds.
fn exceeded(
    request: &Request,
    limits: HttpLimits,
    in_progress: &[Request],
    admitted: &[Request],
) -> Option<HttpRefusal> {
    let neighbours = in_progress
        .iter()
        .filter(|other| other.address == request.address);
    // In any period, a sender may use its rate for that period plus a burst of one second.
    let earlier = admitted
        .iter()
        .rev()
        .filter(|other| other.has_same_sender(request));
    let is_too_fast = (2..).zip(earlier).any(|(count, first): (u64, _)| {
        let period = request.start.since(first.start).0;
        count * SECOND > u64::from(limits.per_second) * (period + SECOND)
    });
    if in_progress.len() >= limits.in_progress {
        Some(HttpRefusal::InProgress)
    } else if neighbours.count() >= limits.per_address {
        Some(HttpRefusal::PerAddress)
    } else {
        (limits.per_second > 0 && is_too_fast).then_some(HttpRefusal::PerSecond)
    }
}
