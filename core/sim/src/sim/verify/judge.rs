//! Judges whether one order explains all replies to clients (linearizability). `calls` translates
//! the calls into operations, and `linearizability` searches for their order. `windows` judges long
//! runs in parts.

mod behind;
mod calls;
mod hidden;
mod known;
mod misfit;
mod windows;

use alloc::collections::BTreeMap;
use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec::Vec;

pub use self::behind::Behind;
pub use self::misfit::{Met, Misfit};
pub(crate) use self::windows::Judge;
pub use self::windows::Judgement;

use litemap::LiteMap;

use self::windows::Asked;
use crate::base::time::Time;
use crate::sim::workload::client::{Client, HISTORY};
use crate::sim::{ClientId, Property, Sim};

/// How many unchecked calls make it worth searching for a quiet moment, at which no call is in
/// flight.
const ENOUGH: u64 = 64;
/// The most unchecked calls of one client. Beyond that, a quiet moment is forced, and the calls in
/// flight count as never answered.
const WAIT: u64 = HISTORY / 2;

impl Sim {
    /// Searches for one order that explains all replies so far to writes and linearizable reads. If
    /// there is none, notes that `Property::Linearizable` is broken.
    pub fn judge(&mut self) -> Judgement {
        let judgement = self.verdict();
        if let Judgement::Broken { why, .. } = &judgement {
            self.broken(Property::Linearizable, why.to_string());
        }
        judgement
    }

    /// Returns the judgement without changing the run. A long run has one only if `judge_along` was
    /// called regularly, because clients do not keep all of their calls.
    #[must_use]
    pub fn verdict(&self) -> Judgement {
        if self.clients.values().all(Client::has_unjudged) {
            self.judge.verdict(&unjudged(&self.clients))
        } else {
            self.judge.verdict_of_some()
        }
    }

    /// Finalises the judgement of all calls before the last quiet moment. Call this every few
    /// hundred events, so that no calls are lost; it is cheap.
    pub fn judge_along(&mut self) {
        let counts = || self.clients.values().map(Client::count_unjudged);
        if counts().sum::<u64>() < self.judge_at {
            return;
        }
        if !self.clients.values().all(Client::has_unjudged) {
            Arc::make_mut(&mut self.judge).lose();
        }
        let longest = self
            .clients
            .values()
            .max_by_key(|client| client.count_unjudged());
        let longest = longest.filter(|client| WAIT <= client.count_unjudged());
        let half = longest.and_then(|client| client.unjudged().nth(WAIT as usize / 2));
        let must = half.map_or(Time::NEVER, |call| call.invoked);
        let calls = unjudged(&self.clients);
        if let Some(quiet) = self.judge.quiet(&calls, self.now, must) {
            Arc::make_mut(&mut self.judge).close(&calls, quiet);
            let clients = self.clients.iter_mut().map(|(_, client)| client);
            clients.for_each(|client| client.judged_before(quiet.0));
        }
        let counts = self.clients.values().map(Client::count_unjudged);
        self.judge_at = counts.sum::<u64>() + ENOUGH;
    }

    /// The local reads since a given time that returned stale state, which ZooKeeper allows, and
    /// how stale each was.
    #[must_use]
    pub fn behind(&self, since: Time) -> BTreeMap<(ClientId, u64), Behind> {
        let calls = self
            .clients
            .iter()
            .map(|(id, client)| (*id, client.history()));
        behind::behind(calls, since)
    }
}

/// The calls whose judgement is not final yet.
fn unjudged(clients: &LiteMap<ClientId, Client>) -> Vec<Asked<'_>> {
    let calls = clients
        .iter()
        .flat_map(|(id, client)| client.unjudged().map(|call| (*id, call)));
    calls.collect()
}
