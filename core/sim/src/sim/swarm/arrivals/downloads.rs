//! Clients pause in the middle of exports, while others read large values.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::flow::{AccountId, Accounts, Action, Limits, Output};

use super::Violation;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::sim::Property;

const TICK: Span = Span::from_ms(200);
const READER: AccountId = AccountId(0);
/// A download may pause for the first duration, and must be closed within the second.
const PAUSES: (Span, Span) = (Span::from_ms(60_000), Span::from_ms(65_000));

pub(super) fn run(share: u64, rng: &mut Rng) -> Result<(), Violation> {
    let mut accounts = Accounts::new(&Limits::default().within(Some(share)));
    let pause = |id| (AccountId(id), Span::from_ms(rng.between(30_000, 90_000)));
    let mut paused: BTreeMap<_, _> = (1..=3).map(pause).collect();
    let mut now = Time(0);
    while !paused.is_empty() {
        let elapsed = now.since(Time(0));
        for (id, _) in paused.extract_if(.., |_, pause| elapsed >= *pause) {
            accounts.forget(id);
        }
        let output = Output {
            download: 3 << 19,
            ..Output::default()
        };
        for id in paused.keys() {
            accounts.report_output(*id, output, now);
        }
        let may_read = accounts.may_build(READER, rng.between(1, 8 << 20) as usize, 0, || now);
        accounts.forget(READER);
        let mut closed = Vec::new();
        accounts.enforce(now, |id, action| {
            if action != Action::Wake {
                closed.extend(paused.remove(&id));
            }
        });
        let harm = if !may_read {
            "a read waits for downloads"
        } else if elapsed < PAUSES.0 && !closed.is_empty() {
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
