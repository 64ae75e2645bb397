//! Decides when a mirror takes over from ZooKeeper. The driver follows ZooKeeper, reports what it
//! observes, and then asks for its next [`Task`].

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::greeting::Greeting;
use super::logins::{self, Logins};
use super::record::{Mirror, Ports, Record, Stage};
use super::settings::Intent;
use super::{Lifecycle, Output};
use crate::base::id::NodeId;
use crate::config::Flaw;
use crate::node::View;

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum TakeOverRequest {
    #[default]
    Withdrawn,
    Requested,
    /// Requested even if ZooKeeper cannot confirm that the mirror has every write.
    Forced,
    /// Requested for as long as this process runs.
    Ordered,
}

pub enum Observation {
    /// ZooKeeper's leader has pinged the mirror, which has everything up to `zxid`.
    Ping {
        zxid: u64,
        /// Whether the leader has issued no later zxid.
        is_whole: bool,
        /// Whether it is the first ping on its connection.
        is_first: bool,
        /// Taken after the ping.
        survey: Option<Survey>,
    },
    /// No server can be followed, or the switch has failed.
    Unreachable {
        zxid: u64,
        why: String,
        survey: Option<Survey>,
    },
    /// ZooKeeper has committed a transaction for a client.
    Write(u64),
}

/// A test of ZooKeeper's client ports. It must cover all of them while a take-over is wanted.
#[derive(Clone, Default, Debug)]
pub struct Survey {
    pub tests: Vec<PortTest>,
    /// Whether the ports that were seen open earlier have been tested again.
    pub is_complete: bool,
    /// All ports that have been discovered so far.
    pub seen: Ports,
    /// Why some servers may have further ports.
    pub doubts: Vec<String>,
    /// What else could not be verified. It does not prevent the take-over.
    pub caveats: Vec<String>,
    /// Whether an ACL in the tree has the scheme `sasl`.
    pub has_sasl_acls: bool,
    /// Whether the mirror was started with consent to do without ZooKeeper's logins.
    pub accepts_login_loss: bool,
}

#[derive(Clone, Debug)]
pub struct PortTest {
    pub server: u64,
    pub address: String,
    pub state: PortState,
    pub held: Held,
    /// Whether the operator says that the server is down for good.
    pub is_dead: bool,
}

/// What happens to a new connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PortState {
    Open,
    Refused,
    /// No answer, which proves nothing: clients elsewhere may still get through.
    Silent,
}

/// What has happened to the connection that the mirror opened while the port was open.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Held {
    Never,
    Cut,
    Alive,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Task {
    /// The node does not have the cluster's state yet.
    Wait,
    Follow,
    /// Follow on a new connection. Pings on the old one may predate the closing of the ports.
    Reconnect,
    /// Follow, and test the ports after every ping.
    Confirm,
    /// Give the cluster the last changes and the sessions, and remove the mirror's mark.
    Switch,
    /// Report writes after this zxid.
    Watch(u64),
    Stop,
}

#[derive(Default)]
pub struct TakeOver {
    request: TakeOverRequest,
    is_ordered: bool,
    pub(super) accepts_login_loss: bool,
    /// What the other members have reported in their last handshakes.
    peer_logins: BTreeMap<NodeId, Logins>,
    fence: Fence,
    pub is_feeding: bool,
    /// What prevented the take-over at the last test.
    pub obstacles: Vec<String>,
    /// What that test could not prove.
    pub caveats: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Fence {
    #[default]
    Open,
    Closed,
    /// With the zxid of the previous ping, if the mirror had everything then.
    Confirming(Option<u64>),
    Passed,
}

impl Lifecycle {
    #[must_use]
    pub const fn take_over(&self) -> &TakeOver {
        &self.take_over
    }

    /// Whether the point of no return has been passed, and the cluster is still a mirror.
    #[must_use]
    pub fn is_switching(&self) -> bool {
        self.record
            .mirror()
            .is_some_and(|mirror| matches!(mirror.stage, Stage::Switching(_)))
    }

    #[must_use]
    pub fn wants_take_over(&self) -> bool {
        self.take_over.request != TakeOverRequest::Withdrawn
            || self.take_over.is_ordered
            || self.is_switching()
    }

    #[must_use]
    pub fn task(&self, node: View<'_>) -> Task {
        match (
            self.record.mirror().map(|mirror| mirror.stage),
            self.take_over.fence,
        ) {
            _ if !matches!(self.intent, Intent::Mirror(_)) => Task::Stop,
            (Some(Stage::TakenOver { zxid, .. }), _) => zxid.map_or(Task::Stop, Task::Watch),
            (None, _) if node.machine().initialised() && !node.machine().is_mirror() => Task::Stop,
            (None, _) => Task::Wait,
            (_, Fence::Open) => Task::Follow,
            (_, Fence::Closed) => Task::Reconnect,
            (_, Fence::Confirming(_)) => Task::Confirm,
            (_, Fence::Passed) => Task::Switch,
        }
    }

    pub(super) fn request_take_over(&mut self, request: TakeOverRequest) {
        self.take_over.is_ordered |= request == TakeOverRequest::Ordered;
        self.take_over.request = request;
        self.take_over.accepts_login_loss &= request != TakeOverRequest::Withdrawn;
        if !self.wants_take_over() {
            self.take_over.fence = Fence::Open;
        }
    }

    pub(super) fn note_logins(&mut self, peer: &Greeting) {
        let known = &mut self.take_over.peer_logins;
        match peer.logins {
            Some(logins) => known.insert(peer.from, logins),
            None => known.remove(&peer.from),
        };
    }

    /// Records that the cluster is a mirror, or has stopped being one.
    pub(super) fn follow_mirror(&mut self, node: View<'_>) {
        let is_mirror = node.machine().is_mirror();
        if !node.machine().initialised() || !is_mirror && self.record.mirror().is_none() {
            return;
        }
        let (intent, listed) = (
            self.intent.clone(),
            Vec::from_iter(self.settings.listed.keys().copied()),
        );
        self.take_over.is_feeding &= is_mirror;
        self.amend_mirror(Output::Remember, |mirror| match &mut mirror.stage {
            // Starting with `serve` is how an operator dismisses the alarm.
            Stage::TakenOver { late_write, .. } if intent == Intent::Serve => *late_write = None,
            Stage::TakenOver { .. } => {}
            _ if is_mirror => {
                mirror.invited = listed;
                if let Intent::Mirror(ensemble) = intent {
                    mirror.ensemble = ensemble;
                }
            }
            Stage::Following => {
                mirror.stage = Stage::TakenOver {
                    zxid: None,
                    late_write: None,
                }
            }
            Stage::Switching(zxid) => {
                mirror.stage = Stage::TakenOver {
                    zxid: Some(*zxid),
                    late_write: None,
                }
            }
        });
    }

    fn amend_mirror(&mut self, store: fn(Record) -> Output, change: impl FnOnce(&mut Mirror)) {
        self.amend(store, |own| change(own.mirror.get_or_insert_default()));
    }

    pub(super) fn observe(&mut self, observation: Observation, node: Option<View<'_>>) {
        let Some(node) = node else { return };
        self.follow_mirror(node);
        match (self.task(node), observation) {
            (Task::Watch(last), Observation::Write(zxid)) if zxid > last => {
                self.amend_mirror(Output::Remember, |mirror| {
                    if let Stage::TakenOver { late_write, .. } = &mut mirror.stage {
                        late_write.get_or_insert(zxid);
                    }
                });
            }
            (Task::Wait | Task::Watch(_) | Task::Stop, _) | (_, Observation::Write(_)) => {}
            (
                _,
                Observation::Ping {
                    zxid,
                    is_whole,
                    is_first,
                    survey,
                },
            ) => {
                self.take_over.is_feeding = true;
                let Some(survey) = survey else { return };
                let is_fenced = self.judge(&survey, false, node);
                let reached = is_whole.then_some(zxid);
                self.take_over.fence = match self.take_over.fence {
                    _ if !is_fenced => Fence::Open,
                    Fence::Closed | Fence::Confirming(_) if is_first => Fence::Confirming(reached),
                    // Writes that were in flight when the ports closed come before the next ping.
                    Fence::Confirming(before) if is_whole && before == reached => {
                        return self.switch(zxid);
                    }
                    Fence::Confirming(_) => Fence::Confirming(reached),
                    Fence::Open | Fence::Closed | Fence::Passed => Fence::Closed,
                };
            }
            (_, Observation::Unreachable { zxid, why, survey }) => {
                (self.take_over.is_feeding, self.take_over.fence) = (false, Fence::Open);
                self.take_over.obstacles = Vec::from([why]);
                if let Some(survey) = survey
                    && self.take_over.request == TakeOverRequest::Forced
                    && self.judge(&survey, true, node)
                {
                    self.take_over.caveats = survey.caveats;
                    self.take_over.caveats.push(format!(
                        "ZooKeeper could not confirm its last write: whatever it acknowledged after \
                         zxid {zxid:#x} is missing"
                    ));
                    self.switch(zxid);
                }
            }
        }
    }

    fn switch(&mut self, zxid: u64) {
        self.take_over.fence = Fence::Passed;
        self.amend_mirror(Output::Store, |mirror| {
            mirror.stage = Stage::Switching(zxid)
        });
        for caveat in self.take_over.caveats.clone() {
            self.emit(Output::Warn(caveat));
        }
    }

    /// Records a survey. Returns whether a take-over is wanted and nothing prevents it.
    fn judge(&mut self, survey: &Survey, is_forced: bool, node: View<'_>) -> bool {
        self.amend_mirror(Output::Remember, |mirror| {
            mirror.ports = survey.seen.clone()
        });
        let unproven = survey
            .tests
            .iter()
            .filter(|test| test.held == Held::Never && !test.is_dead);
        let caveat = |test: &PortTest| {
            format!(
                "the mirror could hold no connection to {}, so it cannot tell whether existing \
                 connections there are cut: stop ZooKeeper right after the take-over, or their \
                 clients keep their locks",
                test.address
            )
        };
        self.take_over.caveats = unproven.map(caveat).chain(survey.caveats.clone()).collect();
        self.take_over.obstacles = self.obstacles(survey, is_forced, node);
        self.wants_take_over() && survey.is_complete && self.take_over.obstacles.is_empty()
    }

    /// Everything that prevents a take-over, however it was asked for. Force replaces missing
    /// evidence, but never overrides evidence that clients can still reach ZooKeeper.
    fn obstacles(&self, survey: &Survey, is_forced: bool, node: View<'_>) -> Vec<String> {
        let is_wanted = self.wants_take_over();
        let of_port = |test: &PortTest| {
            let PortTest {
                server: id,
                address,
                ..
            } = test;
            match test.state {
                PortState::Open => is_wanted.then(|| format!("{address} not closed")),
                _ if test.held == Held::Alive
                    && !self.has_planted_bug(Flaw::OpenConnectionsIgnored) =>
                {
                    Some(format!(
                        "{address} takes no new connections, but an existing one is still alive (reset \
                     those too)"
                    ))
                }
                _ if test.is_dead || is_forced => None,
                // A mistyped address refuses connections too.
                _ if !survey.seen.was_open(*id, address) => Some(format!(
                    "{address} was never seen open (let the mirror reach it once, or pass \
                     --client-address {id}=HOST:PORT or --dead {id})"
                )),
                PortState::Silent => Some(format!(
                    "{address} does not respond (make it refuse connections, or pass --dead {id})"
                )),
                PortState::Refused => None,
            }
        };
        let mut obstacles = Vec::from_iter(survey.tests.iter().filter_map(of_port));
        if !is_forced {
            obstacles.extend(survey.doubts.iter().cloned());
        }
        obstacles.extend(self.login_losses(survey, node));
        // The cluster must be able to serve ZooKeeper's clients.
        if is_wanted && !self.has_planted_bug(Flaw::TakesOverAlone) {
            if self.is_provisional() {
                obstacles.extend(self.status(Some(node)).waits_for);
            } else {
                obstacles.extend(node.outage().map(|outage| outage.to_string()));
            }
        }
        obstacles
    }

    /// The logins that clients would lose. Past the point of no return they are ignored, because
    /// they would only prolong the outage.
    fn login_losses(&self, survey: &Survey, node: View<'_>) -> Vec<String> {
        if survey.accepts_login_loss || self.take_over.accepts_login_loss || self.is_switching() {
            return Vec::new();
        }
        let mut members = self.take_over.peer_logins.clone();
        members.retain(|id, _| node.configuration().member(*id).is_some());
        members.insert(self.settings.id, self.settings.logins);
        let needed = Logins {
            is_required: survey.seen.demand_login,
            has_sasl: survey.has_sasl_acls,
        };
        logins::losses(needed, &members)
    }

    /// The alarm for a write that ZooKeeper accepted after the take-over.
    #[must_use]
    pub fn late_write_alarm(&self) -> Option<String> {
        let Stage::TakenOver { zxid, late_write } = self.record.mirror()?.stage else {
            return None;
        };
        Some(format!(
            "ZooKeeper committed transaction {:#x} after the take-over at {:#x}, so clients still \
             reach it, and their writes are missing here: stop ZooKeeper, and reapply those writes. \
             To dismiss this alarm, restart this member with `otterkeeper serve`",
            late_write?, zxid?
        ))
    }
}
