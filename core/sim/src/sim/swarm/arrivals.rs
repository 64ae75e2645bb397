//! What a server decides without its node: which unidentified connections get a slot (`port`),
//! which HTTP requests are within the limits (`http`), and how long an export may pause
//! (`downloads`). No cluster is needed.

mod downloads;
mod http;
mod port;

use alloc::format;
use alloc::string::String;

use super::Failure;
use super::phase::SeedRun;
use crate::base::rng::Rng;
use crate::base::time::Time;
use crate::sim::Property;

/// A guarantee that is broken, the time, and what contradicts it.
type Violation = (Property, Time, String);

/// Runs all parts under a small budget.
pub(super) fn run(seed_run: &mut SeedRun) -> Option<Failure> {
    let rng = &mut Rng::stream(seed_run.seed, 41);
    let share = rng.between(16, 24) << 20;
    let flood = port::Flood::draw(rng);
    seed_run.plan += &format!(", then a port with {flood:?}");
    let outcome = port::run(share, flood, rng)
        .and_then(|()| http::run(share, rng))
        .and_then(|()| downloads::run(share, rng));
    outcome.err().map(|(property, time, text)| Failure {
        name: property.name(),
        event: 0,
        after: time.since(Time(0)),
        text,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_holds_under_every_kind_of_flood() {
        for seed in 0..40 {
            let mut seed_run = SeedRun::new(seed, None);
            assert_eq!(run(&mut seed_run), None, "seed {seed}{}", seed_run.plan);
        }
    }
}
