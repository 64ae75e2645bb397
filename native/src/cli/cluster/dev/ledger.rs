//! The demo's bookkeeping: what its clients wrote, what was confirmed, and what the last fault
//! cost.

use core::time::Duration;
use std::collections::{BTreeSet, VecDeque};
use std::time::Instant;

use otterkeeper_api::dev::{self as api, ClientName, WriteState};

pub(super) const CLIENTS: [ClientName; 2] = [ClientName::A, ClientName::B];
/// Each write leaves a znode, so a forgotten demo must not run forever.
pub(super) const MAX_WRITES: u64 = 50_000;
/// How many writes of each client are shown.
const RECENT_WRITES: usize = 3;
const RATE_BUCKETS: usize = 60;
const RATE_BUCKET: Duration = Duration::from_millis(500);

pub(super) struct Ledger {
    pub(super) path: String,
    began: Instant,
    counting: bool,
    /// The number of the latest write. They count from 1.
    pub(super) issued: u64,
    /// Number and time of each confirmed write, oldest first.
    confirmed: Vec<(u64, Instant)>,
    /// The last confirmation, or the end of a time in which nobody tried to write.
    gap_began: Instant,
    clients: [Client; 2],
    /// Counts faults and repairs, so that a read-back from before the latest one is discarded.
    epoch: u64,
    fault: Option<Fault>,
}

#[derive(Default)]
struct Client {
    node: usize,
    /// Newest first.
    writes: VecDeque<Write>,
}

#[derive(Clone)]
pub(super) struct Write {
    pub(super) number: u64,
    pub(super) value: String,
    pub(super) began: Instant,
    state: WriteState,
    took: Option<Duration>,
}

struct Fault {
    /// The latest write before the fault. Only a later one proves that the cluster has recovered.
    last_write: u64,
    /// Unknown if there was a time before the recovery in which nobody tried to write.
    gap: Option<Duration>,
    has_recovered: bool,
    is_repaired: bool,
    /// The epoch of the last read-back, and how many writes it missed.
    read_back: Option<(u64, usize)>,
}

/// The writes that a read-back must find.
pub(super) struct Audit {
    epoch: u64,
    confirmed: usize,
}

impl Ledger {
    pub(super) fn new(path: String, now: Instant) -> Self {
        Self {
            path,
            began: now,
            counting: false,
            issued: 0,
            confirmed: Vec::new(),
            gap_began: now,
            clients: Default::default(),
            epoch: 0,
            fault: None,
        }
    }

    pub(super) const fn node(&self, name: ClientName) -> usize {
        self.clients[name as usize].node
    }

    pub(super) const fn place(&mut self, [a, b]: [usize; 2]) {
        (self.clients[0].node, self.clients[1].node) = (a, b);
    }

    pub(super) const fn is_full(&self) -> bool {
        MAX_WRITES <= self.issued
    }

    pub(super) fn set_counting(&mut self, counting: bool, now: Instant) {
        self.end_idling(now);
        self.counting = counting;
    }

    /// Time in which nobody tried to write is not an outage, but it may hide one.
    fn end_idling(&mut self, now: Instant) {
        if !self.counting && CLIENTS.iter().all(|name| self.waiting(*name).is_none()) {
            self.gap_began = now;
            if let Some(fault) = self.fault.as_mut().filter(|fault| !fault.has_recovered) {
                fault.gap = None;
            }
        }
    }

    /// Queues the next number, if the client is counting and idle.
    pub(super) fn count(&mut self, name: ClientName, now: Instant) {
        self.counting &= !self.is_full();
        if self.counting && self.waiting(name).is_none() {
            self.queue(name, (self.issued + 1).to_string(), now);
        }
    }

    /// Queues a write. Returns false if too many are waiting.
    pub(super) fn queue(&mut self, name: ClientName, value: String, now: Instant) -> bool {
        self.end_idling(now);
        let writes = &mut self.clients[name as usize].writes;
        let oldest = writes.get(RECENT_WRITES - 1);
        if oldest.is_some_and(|write| write.state == WriteState::Waiting) {
            return false;
        }
        self.issued += 1;
        writes.truncate(RECENT_WRITES - 1);
        writes.push_front(Write {
            number: self.issued,
            value,
            began: now,
            state: WriteState::Waiting,
            took: None,
        });
        true
    }

    /// The oldest write of this client that has no outcome yet.
    pub(super) fn waiting(&self, name: ClientName) -> Option<&Write> {
        let mut writes = self.clients[name as usize].writes.iter();
        writes.rfind(|write| write.state == WriteState::Waiting)
    }

    /// Records the outcome of a write.
    pub(super) fn finish(&mut self, number: u64, state: WriteState, now: Instant) {
        let mut writes = self.clients.iter_mut().flat_map(|one| &mut one.writes);
        if let Some(write) = writes.find(|write| write.number == number) {
            (write.state, write.took) = (state, Some(now - write.began));
        }
        let is_confirmed = state == WriteState::Confirmed;
        if let Some(fault) = self.fault.as_mut().filter(|fault| !fault.has_recovered) {
            fault.gap = fault.gap.map(|gap| gap.max(now - self.gap_began));
            fault.has_recovered = is_confirmed && fault.last_write < number;
        }
        if is_confirmed {
            self.confirmed.push((number, now));
            self.gap_began = now;
        }
    }

    /// Stops counting, and abandons the writes that are waiting.
    pub(super) fn stop(&mut self, now: Instant) {
        self.counting = false;
        for name in CLIENTS {
            while let Some(write) = self.waiting(name) {
                self.finish(write.number, WriteState::Failed, now);
            }
        }
    }

    pub(super) const fn note_fault(&mut self) {
        self.epoch += 1;
        self.fault = Some(Fault {
            last_write: self.issued,
            gap: Some(Duration::ZERO),
            has_recovered: false,
            is_repaired: false,
            read_back: None,
        });
    }

    /// A repair could lose writes too, so they are read back again.
    pub(super) const fn note_repair(&mut self) {
        self.epoch += 1;
        if let Some(fault) = &mut self.fault {
            fault.is_repaired = true;
        }
    }

    /// The read-back that is due, if any.
    pub(super) fn audit(&self) -> Option<Audit> {
        let fault = self.fault.as_ref()?;
        let is_done = matches!(fault.read_back, Some((epoch, _)) if epoch == self.epoch);
        // Without counting, no write may come to show that the cluster has recovered.
        let is_over = fault.has_recovered || fault.is_repaired && !self.counting;
        (is_over && !is_done).then_some(Audit {
            epoch: self.epoch,
            confirmed: self.confirmed.len(),
        })
    }

    /// Whether there has been no fault or repair since this read-back became due.
    pub(super) const fn is_current(&self, audit: &Audit) -> bool {
        audit.epoch == self.epoch
    }

    /// Records which writes a read-back has found.
    pub(super) fn finish_audit(&mut self, audit: &Audit, found: &BTreeSet<u64>) {
        if self.is_current(audit)
            && let Some(fault) = &mut self.fault
        {
            let expected = self.confirmed[..audit.confirmed].iter();
            let lost = expected.filter(|(number, _)| !found.contains(number));
            fault.read_back = Some((audit.epoch, lost.count()));
        }
    }

    pub(super) fn status(&self, now: Instant) -> api::Demo {
        let write = |write: &Write| api::Write {
            value: write.value.clone(),
            state: write.state,
            ms: millis(write.took.unwrap_or(now - write.began)),
        };
        let client = |(name, client): (_, &Client)| api::Client {
            name,
            node: client.node,
            writes: client.writes.iter().map(write).collect(),
        };
        let fault = self.fault.as_ref();
        let lost = fault.and_then(|fault| Some(fault.read_back?.1));
        let recovered = lost.and(fault).filter(|fault| fault.has_recovered);
        let gap_ms = recovered.and_then(|fault| fault.gap).map(millis);
        api::Demo {
            counting: self.counting,
            path: self.path.clone(),
            confirmed: self.confirmed.len(),
            lost,
            gap_ms,
            clients: CLIENTS.into_iter().zip(&self.clients).map(client).collect(),
            rate: self.rate(now),
        }
    }

    /// The current bucket is left out: it would look like a drop.
    fn rate(&self, now: Instant) -> Vec<u32> {
        let bucket =
            |at: Instant| ((at - self.began).as_millis() / RATE_BUCKET.as_millis()) as usize;
        let ages = self.confirmed.iter().rev();
        let ages = ages.map(|(_, at)| bucket(now) - bucket(*at));
        let mut rate = vec![0; RATE_BUCKETS];
        for age in ages.take_while(|age| *age <= RATE_BUCKETS) {
            if let Some(count) = rate.get_mut(RATE_BUCKETS - age) {
                *count += 1;
            }
        }
        rate
    }
}

fn millis(time: Duration) -> u64 {
    time.as_millis().try_into().unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::ClientName::{A, B};
    use super::WriteState::{Confirmed, Failed};
    use super::*;

    /// A ledger that is counting, and its clock in milliseconds.
    fn counting() -> (Ledger, impl Fn(u64) -> Instant) {
        let began = Instant::now();
        let mut ledger = Ledger::new("/demo".into(), began);
        ledger.set_counting(true, began);
        (ledger, move |ms| began + Duration::from_millis(ms))
    }

    fn verdict(ledger: &Ledger, now: Instant) -> (Option<usize>, Option<u64>) {
        let status = ledger.status(now);
        (status.lost, status.gap_ms)
    }

    #[test]
    fn a_fault_is_judged_after_a_later_write_and_a_read_back() {
        let (mut ledger, at) = counting();
        ledger.count(A, at(0));
        ledger.note_fault();
        ledger.finish(1, Confirmed, at(10));
        assert!(
            ledger.audit().is_none(),
            "that write began before the fault"
        );
        ledger.count(B, at(100));
        ledger.count(A, at(200));
        ledger.finish(2, Failed, at(300));
        ledger.finish(3, Confirmed, at(610));
        assert_eq!(verdict(&ledger, at(700)), (None, None));

        ledger.finish_audit(&ledger.audit().unwrap(), &[1, 3].into());
        assert_eq!(verdict(&ledger, at(700)), (Some(0), Some(600)));
        assert_eq!(ledger.status(at(1_700)).rate[56..], [0, 1, 1, 0]);

        ledger.note_repair();
        let audit = ledger.audit().unwrap();
        ledger.finish_audit(&audit, &[2, 3].into());
        assert_eq!(verdict(&ledger, at(700)), (Some(1), Some(600)));

        ledger.note_fault();
        ledger.finish_audit(&audit, &[1, 3].into());
        assert_eq!(verdict(&ledger, at(700)), (None, None));
    }

    #[test]
    fn a_gap_is_unknown_if_nobody_wrote_after_the_fault() {
        let (mut ledger, at) = counting();
        ledger.set_counting(false, at(0));
        ledger.note_fault();
        assert!(ledger.queue(A, "kelp".into(), at(9_000)));
        ledger.finish(1, Confirmed, at(9_005));
        ledger.finish_audit(&ledger.audit().unwrap(), &[1].into());
        assert_eq!(verdict(&ledger, at(9_100)), (Some(0), None));
    }

    #[test]
    fn a_gap_is_unknown_if_the_clients_gave_up() {
        let (mut ledger, at) = counting();
        ledger.note_fault();
        ledger.count(A, at(0));
        ledger.stop(at(2_000));
        assert!(ledger.queue(A, "kelp".into(), at(9_000)));
        ledger.finish(2, Confirmed, at(9_005));
        ledger.finish_audit(&ledger.audit().unwrap(), &[2].into());
        assert_eq!(verdict(&ledger, at(9_100)), (Some(0), None));
    }

    #[test]
    fn a_stopped_demo_is_read_back_after_a_repair() {
        let (mut ledger, at) = counting();
        ledger.count(A, at(0));
        ledger.finish(1, Confirmed, at(10));
        ledger.stop(at(20));
        ledger.note_fault();
        assert!(ledger.audit().is_none());
        ledger.note_repair();
        ledger.finish_audit(&ledger.audit().unwrap(), &[1].into());
        assert_eq!(verdict(&ledger, at(100)), (Some(0), None));
    }

    #[test]
    fn writes_are_bounded() {
        let (mut ledger, at) = counting();
        let queued = [(); 4].map(|()| ledger.queue(A, "kelp".into(), at(0)));
        assert_eq!(queued, [true, true, true, false]);
        ledger.issued = MAX_WRITES;
        ledger.count(B, at(0));
        assert!(!ledger.counting && ledger.waiting(B).is_none());
    }
}
