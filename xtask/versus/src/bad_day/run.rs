//! One row for one system: an ensemble, its clients, and what happens to them.

use core::time::Duration;
use std::thread;
use std::time::Instant;

use anyhow::{Result, ensure};
use otterkeeper_rig::relay::Cut;

use super::clients::{Group, Plan, Purpose, Totals};
use super::journal::Journal;
use super::outcome::{Lock, Outcome};
use crate::client::{CREATE, Client, PERSISTENT, create};
use crate::ensemble::Ensemble;
use crate::observe::Results;

/// The znodes that the light clients watch, that a trouble's clients watch, and that is written.
pub(super) const IDLE: &str = "/idle";
pub(super) const WATCHED: &str = "/watched";
pub(super) const WRITTEN: &str = "/written";
/// The parents of the clients' ephemeral znodes, which their programs name too.
const SESSIONS: &str = "/sessions";
const LOCK: &str = "/lock";

/// The light clients on each member.
pub(super) const LIGHT_CLIENTS: usize = 100;

/// How long a row is observed at least: longer than ZooKeeper's sync limit of 10 s.
pub(super) const BRIEF: Duration = Duration::from_secs(13);
/// How long clients may take to connect, and an ensemble to recover.
const WAIT_LIMIT: Duration = Duration::from_secs(180);
pub(super) const POLL: Duration = Duration::from_millis(200);

pub(super) struct Run {
    // The clients are killed first, so that they neither log the end of the row nor reconnect.
    groups: Vec<Group>,
    pub(super) ensemble: Ensemble,
    pub(super) journal: Journal,
    /// The members by their roles before the trouble.
    pub(super) leader: usize,
    pub(super) follower: usize,
    pub(super) bystander: usize,
    /// Cuts that last until the row has been counted.
    pub(super) cuts: Vec<Cut>,
    pub(super) measurements: Results,
    first_term: u64,
    started: Instant,
}

impl Run {
    pub(super) fn new(ensemble: Ensemble, journal: Journal) -> Result<Self> {
        let leader = retry(|| ensemble.leader())?;
        let [follower, bystander] = [[1, 2], [0, 2], [0, 1]][leader];
        let addresses = ensemble.addresses();
        for (role, at) in [
            ("leader", leader),
            ("follower", follower),
            ("bystander", bystander),
        ] {
            journal.note(&format!(
                "the {role} is member {} at {}",
                at + 1,
                addresses[at]
            ));
        }
        let mut client = Client::open(&addresses[leader])?;
        for path in [IDLE, WATCHED, WRITTEN, SESSIONS, LOCK] {
            client.ask(CREATE, &create(path, b"", PERSISTENT))?;
        }
        Ok(Self {
            ensemble,
            journal,
            leader,
            follower,
            bystander,
            cuts: Vec::new(),
            measurements: Vec::new(),
            groups: Vec::new(),
            first_term: 0,
            started: Instant::now(),
        })
    }

    /// Starts a group, and waits until all clients are connected.
    pub(super) fn connect(&mut self, purpose: Purpose, plan: Plan) -> Result<()> {
        self.groups
            .push(Group::start(purpose, plan, &self.journal)?);
        self.wait_for_clients()
    }

    /// Kills the victims, without closing their sessions. They no longer count.
    pub(super) fn kill_victims(&mut self) {
        self.groups.retain(|group| group.purpose != Purpose::Victim);
    }

    /// Waits until each client has a connection, or knows that its session has expired.
    pub(super) fn wait_for_clients(&mut self) -> Result<()> {
        let deadline = Instant::now() + WAIT_LIMIT;
        loop {
            let totals = self.totals(None)?;
            if totals.connected + totals.expired == totals.clients {
                return Ok(());
            }
            ensure!(
                Instant::now() < deadline,
                "clients cannot connect: {totals:?}"
            );
            thread::sleep(POLL);
        }
    }

    /// Waits until the clients of a member that has exited have found another one.
    pub(super) fn wait_for_move(&mut self, clients: usize) -> Result<String> {
        retry(|| {
            let disconnects = self.totals(None)?.disconnects;
            ensure!(
                disconnects >= clients,
                "only {disconnects} clients lost their member"
            );
            Ok(())
        })?;
        self.wait_for_clients()?;
        Ok(format!(
            "its clients had moved after {:.1?}",
            self.elapsed()
        ))
    }

    /// The totals of the groups with this purpose, or of all.
    pub(super) fn totals(&mut self, purpose: Option<Purpose>) -> Result<Totals> {
        let mut totals = Totals::default();
        for group in &mut self.groups {
            if purpose.is_none_or(|purpose| purpose == group.purpose) {
                group.add_to(&mut totals)?;
            }
        }
        Ok(totals)
    }

    /// Checks that everything is still where it was placed, and starts to count.
    pub(super) fn start_counting(&mut self) -> Result<()> {
        self.first_term = self.ensemble.elections()?;
        ensure!(
            self.ensemble.leader()? == self.leader,
            "the leader has changed"
        );
        let totals = self.totals(None)?;
        ensure!(totals.disconnects == 0, "clients have moved: {totals:?}");
        self.groups.iter_mut().try_for_each(Group::reset)?;
        self.journal.note("the trouble starts");
        self.started = Instant::now();
        Ok(())
    }

    /// The time since the trouble started.
    pub(super) fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Waits until this long after the trouble started.
    pub(super) fn wait_until(&self, time: Duration) {
        thread::sleep(time.saturating_sub(self.elapsed()));
    }

    /// Waits until the ensemble and its clients have recovered, and counts.
    pub(super) fn finish(mut self, evidence: String) -> Result<Outcome> {
        self.journal
            .note(&format!("the observation ends: {evidence}"));
        self.wait_for_clients()?;
        // The write in progress may be the slowest one.
        let writes = self.totals(Some(Purpose::Writer))?.requests;
        retry(|| {
            let writer = self.totals(Some(Purpose::Writer))?;
            ensure!(
                writer.requests > writes || writer.expired > 0,
                "writes do not resume"
            );
            Ok(())
        })?;
        let (term, sessions, locks) = retry(|| {
            let mut client = Client::open(&self.ensemble.addresses()[self.ensemble.leader()?])?;
            let term = self.ensemble.elections()?;
            Ok((term, client.children(SESSIONS)?, client.children(LOCK)?))
        })?;
        let (all, holder) = (self.totals(None)?, self.totals(Some(Purpose::LockHolder))?);
        let lock = if locks == 0 || holder.expired > 0 {
            Lock::Lost
        } else if holder.disconnects > 0 {
            Lock::Suspended
        } else {
            Lock::Held
        };
        Ok(Outcome {
            disconnects: all.disconnects,
            // Take the larger of the two counts: a client may not know yet that its session has
            // expired, or may know before its znodes are gone.
            expired: all
                .expired
                .max(all.clients.saturating_sub(sessions + locks)),
            elections: (term - self.first_term) as usize,
            longest_write_ms: all.longest_write_ms,
            lock,
            measurements: self.measurements,
            evidence,
        })
    }
}

/// Repeats an attempt until it succeeds, or the time is up.
pub(super) fn retry<T>(mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + WAIT_LIMIT;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => thread::sleep(POLL),
            result => return result,
        }
    }
}
