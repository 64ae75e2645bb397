//! Clients pause in the middle of exports, while others read large values.

use alloc::format;
use alloc::vec::Vec;
use core::task::Waker;

use otterkeeper_node::flow::{Account, Connections, Limits, Output};

use super::Violation;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::Property;

const TICK: Span = Span::from_ms(200);
/// A download may pause for the first duration, and must be closed within the second.
const PAUSES: (Span, Span) = (Span::from_ms(60_000), Span::from_ms(65_000));

pub(super) fn run(share: u64, rng: &mut Rng) -> Result<(), Violation> {
    let all = Connections::new(Limits::default().within(Some(share)), Waker::noop().clone());
    let open = || Account::open(&all, Waker::noop());
    let pause = |_| (open(), Span::from_ms(rng.between(30_000, 90_000)));
    let mut paused = Vec::from_iter((0..3).map(pause));
    let mut now = Time(0);
    while !paused.is_empty() {
        let elapsed = now.since(Time(0));
        paused.retain(|(_, pause)| elapsed < *pause);
        let output = Output {
            download: 3 << 19,
            ..Output::default()
        };
        for (account, _) in &paused {
            account.report_output(output, None, || now);
        }
        all.renew_portion();
        let may_read = open().may_build(rng.between(1, 8 << 20) as usize, || now);
        all.enforce(now);
        let closed = paused.extract_if(.., |(account, _)| account.check().is_err());
        let closed = closed.count();
        let harm = if !may_read {
            "a read waits for downloads"
        } else if elapsed < PAUSES.0 && closed > 0 {
            "a download is closed"
        } else if elapsed > PAUSES.1 && !paused.is_empty() {
            "a download is still open"
        } else {
            now += TICK;
            continue;
        };
        let text = format!("{harm} after a pause of {} ms", elapsed.as_ms());
        return Err((Property::LoadHarmsNoOne, now, text));
    }
    Ok(())
}
