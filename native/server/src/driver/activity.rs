//! Counts the requests and bytes of the last seconds: exactly for each connection, and by sampling
//! for paths, in fixed memory.

mod heavy_hitters;
mod paths;
mod recent;

use core::cell::{Cell, RefCell};
use core::net::SocketAddr;
use core::time::Duration;
use std::rc::Rc;
use std::time::Instant;

use otterkeeper_api::top::Rates;
use otterkeeper_node::base::rng::Rng;

use self::heavy_hitters::HeavyHitters;
pub(super) use self::paths::{read_bytes, visit_paths};
use self::recent::{Counts, Recent};

/// Rates cover the current period and the one before.
const PERIOD: Duration = Duration::from_secs(5);
/// About how many requests are sampled in a second.
const SAMPLES_PER_TICK: u64 = 1_000;
/// Each this many bytes add one small request's probability of being sampled.
const BYTES_PER_CHANCE: usize = 1_024;
/// Longer paths are truncated.
const PATH_BYTES: usize = 256;

pub(crate) struct Activity {
    /// The number of the current period.
    period: Cell<u32>,
    /// When the previous and the current period began.
    starts: Cell<[Instant; 2]>,
    total: Cell<Recent>,
    /// One in this many small requests is sampled. It is a power of two.
    stride: Cell<u64>,
    /// The samples since the last tick, or since the stride was last doubled.
    samples: Cell<u64>,
    rng: RefCell<Rng>,
    paths: RefCell<HeavyHitters>,
    /// HTTP requests and closed connections, by IP address.
    addresses: RefCell<HeavyHitters>,
}

/// The counters of one connection. They pass to its IP address when it is dropped.
pub(super) struct Meter {
    activity: Rc<Activity>,
    pub(super) address: Option<SocketAddr>,
    recent: Recent,
}

impl Activity {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            period: Cell::new(0),
            starts: Cell::new([now; 2]),
            total: Cell::default(),
            stride: Cell::new(1),
            samples: Cell::new(0),
            rng: RefCell::new(Rng::new(0)),
            paths: RefCell::default(),
            addresses: RefCell::default(),
        }
    }

    /// Call this about once a second.
    pub(crate) fn tick(&self, now: Instant) {
        let wanted = self.stride.get() * self.samples.take() / SAMPLES_PER_TICK;
        self.stride.set(wanted.next_power_of_two());
        let [_, current] = self.starts.get();
        if now - current >= PERIOD {
            self.period.update(|period| period.wrapping_add(1));
            self.starts.set([current, now]);
            self.paths.borrow_mut().age();
            self.addresses.borrow_mut().age();
        }
    }

    pub(super) fn meter(self: &Rc<Self>, address: &str) -> Meter {
        Meter {
            activity: Rc::clone(self),
            address: address.parse().ok(),
            recent: Recent::default(),
        }
    }

    /// Decides whether to sample a request of about this size. If so, returns how many requests it
    /// represents. Large ones are sampled more often, so that a few of them are not missed.
    #[inline]
    pub(super) fn sample(&self, bytes: usize) -> Option<u64> {
        let chances = (1 + bytes / BYTES_PER_CHANCE).next_power_of_two() as u64;
        let stride = self.stride.get();
        if self.rng.borrow_mut().next_u64() & (stride - 1) >= chances {
            return None;
        }
        self.samples.update(|samples| samples + 1);
        // A sudden flood must not wait for the next tick.
        if self.samples.get() >= 2 * SAMPLES_PER_TICK && stride < 1 << 32 {
            self.stride.set(2 * stride);
            self.samples.set(SAMPLES_PER_TICK);
        }
        Some((stride / chances).max(1))
    }

    /// Counts a sample that represents `weight` requests of `bytes` each.
    pub(super) fn count_path(&self, path: &str, bytes: usize, weight: u64) {
        let counts = Counts {
            requests: weight,
            bytes: weight * bytes as u64,
        };
        let path = &path[..path.floor_char_boundary(PATH_BYTES)];
        self.paths.borrow_mut().add(path, counts, self.period.get());
    }

    /// The rates of all clients together.
    pub(crate) fn total(&self, now: Instant) -> Rates {
        self.rates(self.total.get(), now)
    }

    pub(crate) fn paths(&self, now: Instant) -> Vec<(String, Rates)> {
        self.list(&self.paths.borrow(), now)
    }

    /// The rates of HTTP requests and closed connections, by IP address.
    pub(crate) fn addresses(&self, now: Instant) -> Vec<(String, Rates)> {
        self.list(&self.addresses.borrow(), now)
    }

    fn list(&self, table: &HeavyHitters, now: Instant) -> Vec<(String, Rates)> {
        let entries = table.entries(self.period.get()).into_iter();
        let rates = entries.map(|(key, recent)| (key.to_owned(), self.rates(recent, now)));
        rates
            .filter(|(_, rates)| *rates != Rates::default())
            .collect()
    }

    fn rates(&self, recent: Recent, now: Instant) -> Rates {
        let counts = recent.sum(self.period.get());
        let seconds = (now - self.starts.get()[0]).as_secs_f64().max(1.0);
        let rate = |count: u64| (10.0 * count as f64 / seconds).round() / 10.0;
        Rates {
            requests_per_second: rate(counts.requests),
            bytes_per_second: rate(counts.bytes),
        }
    }
}

impl Meter {
    #[inline]
    pub(super) fn count(&mut self, requests: u64, bytes: usize) {
        let counts = Counts {
            requests,
            bytes: bytes as u64,
        };
        let (period, mut total) = (self.activity.period.get(), self.activity.total.get());
        self.recent.add(counts, period);
        total.add(counts, period);
        self.activity.total.set(total);
    }

    pub(super) fn rates(&self, now: Instant) -> Rates {
        self.activity.rates(self.recent, now)
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        if let Some(address) = self.address {
            let ip = address.ip().to_canonical().to_string();
            let mut addresses = self.activity.addresses.borrow_mut();
            addresses.merge(&ip, self.recent, self.activity.period.get());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts a request as the driver does.
    fn request(activity: &Activity, path: &str, bytes: usize) {
        if let Some(weight) = activity.sample(bytes) {
            activity.count_path(path, bytes, weight);
        }
    }

    #[test]
    fn hot_paths_are_found_among_a_million_others() {
        let mut now = Instant::now();
        let activity = Activity::new(now);
        for second in 0..8 {
            for number in 0..200_000 {
                match number {
                    _ if number % 10_000 == 1 => request(&activity, "/large", 1_000_000),
                    _ if number % 4 == 0 => request(&activity, "/frequent", 10),
                    _ => request(&activity, &format!("/{second}/{number}"), 10),
                }
            }
            assert!(
                activity.stride.get() >= 128,
                "only few requests are sampled"
            );
            now += Duration::from_secs(1);
            activity.tick(now);
        }
        let paths = activity.paths(now);
        let rates = |wanted| paths.iter().find(|(path, _)| path == wanted).unwrap().1;
        assert!(paths.len() <= 128);
        assert!((45_000.0..55_000.0).contains(&rates("/frequent").requests_per_second));
        assert_eq!(rates("/large").bytes_per_second, 20_000_000.0);
        let is_hot = |(_, rates): &&(String, Rates)| rates.requests_per_second > 500.0;
        assert_eq!(paths.iter().filter(is_hot).count(), 1);
    }

    #[test]
    fn a_closed_connection_counts_for_its_address_until_it_is_old() {
        let mut now = Instant::now();
        let activity = Rc::new(Activity::new(now));
        let mut meter = activity.meter("10.0.0.7:5000");
        meter.count(50, 500);
        request(&activity, &"é".repeat(1_000), 0);
        now += PERIOD;
        activity.tick(now);
        let rates = meter.rates(now);
        assert_eq!(
            (rates.requests_per_second, rates.bytes_per_second),
            (10.0, 100.0)
        );
        assert_eq!(activity.paths(now)[0].0.len(), PATH_BYTES);
        drop(meter);
        assert_eq!(activity.addresses(now), [("10.0.0.7".into(), rates)]);
        assert_eq!(activity.total(now), rates);
        now += PERIOD;
        activity.tick(now);
        assert_eq!(
            (activity.addresses(now), activity.paths(now)),
            (vec![], vec![])
        );
    }
}
