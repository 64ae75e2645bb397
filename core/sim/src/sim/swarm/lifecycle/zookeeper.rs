//! A small ZooKeeper with one znode and one client, behind a fence that may leak, and the part of a
//! mirror that follows it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use otterkeeper_node::lifecycle::{
    Held, Input, Logins, Observation, PortState, PortTest, Position, Report, Survey, Task,
    ZooKeeperFiles,
};

use super::{START, World};
use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::node::{Admin, Inheritance, View};
use crate::service::command::{Mirror, MirroredChange, MirroredZnode};
use crate::service::machine::Machine;
use crate::service::path::MIRROR;
use crate::service::stored::{StoredStat, StoredZnode};
use crate::sim::Property;

const ZNODE: &str = "/last";
const PORT: &str = "zookeeper:2181";
const PING_EVERY: Span = Span::from_ms(200);

pub(super) struct ZooKeeper {
    /// The last acknowledged write, which is the `mzxid` of the znode.
    pub(super) zxid: u64,
    pub(super) fence: Fence,
    /// The logins that its clients rely on.
    pub(super) logins: Logins,
    /// The last zxid in each server's files, for a swap.
    pub(super) files: BTreeMap<NodeId, u64>,
    /// The last zxid of a takeover that warned that it lacked evidence.
    pub(super) unproven: Option<u64>,
    /// When a write that has passed the fence is committed.
    commits_at: Option<Time>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fence {
    Open,
    /// New connections are refused, but old ones stay.
    Leaky,
    Closed,
    /// The servers are gone.
    Lost,
}

#[derive(Default)]
pub(super) struct Follower {
    zxid: u64,
    is_connected: bool,
    /// Whether the connection delivers only old pings.
    has_backlog: bool,
    has_held: bool,
    ping_at: Time,
}

fn stat(zxid: u64) -> StoredStat {
    StoredStat {
        mzxid: Index(zxid),
        ..StoredStat::default()
    }
}

pub(super) fn data(zxid: u64, is_mirror: bool) -> Inheritance {
    let znode = |path| StoredZnode {
        path,
        data: None,
        acl: None,
        stat: stat(zxid),
    };
    let paths = [ZNODE].into_iter().chain(is_mirror.then_some(MIRROR));
    let last = LogId {
        term: Term(1),
        index: Index(zxid),
    };
    Inheritance::new(
        Machine::of_stored([1; 32], 10, paths.map(znode)),
        last,
        START,
    )
}

pub(super) fn copied(view: View<'_>) -> u64 {
    view.machine()
        .stored_at(ZNODE)
        .map_or(0, |znode| znode.stat.mzxid.0)
}

/// The request that brings a mirror up to `zxid`, and ends it if it is the last.
fn changes(version: i32, zxid: u64, is_last: bool) -> Admin {
    let change = |path: &str, stat: Option<_>| MirroredChange {
        path: path.into(),
        znode: stat.map(|stat| MirroredZnode {
            data: None,
            acl: None,
            stat,
        }),
    };
    let mark = StoredStat {
        version: version + 1,
        ..stat(zxid)
    };
    let changes = Vec::from([
        change(ZNODE, Some(stat(zxid))),
        change(MIRROR, (!is_last).then_some(mark)),
    ]);
    Admin::Mirror(Mirror { version, changes })
}

impl ZooKeeper {
    pub(super) fn new(fence: Fence) -> Self {
        Self {
            zxid: 10,
            fence,
            logins: Logins::default(),
            files: BTreeMap::new(),
            unproven: None,
            commits_at: None,
        }
    }

    pub(super) fn files_of(&self, id: NodeId) -> Option<ZooKeeperFiles> {
        let report = match *self.files.get(&id)? {
            0 => Report::Empty,
            zxid => Report::Data {
                position: Position { epoch: 0, zxid },
                lacks_log: false,
                damage: None,
            },
        };
        Some(ZooKeeperFiles {
            report: Some(report),
            ..ZooKeeperFiles::default()
        })
    }

    pub(super) fn data_of(&self, id: NodeId) -> Inheritance {
        data(self.files.get(&id).copied().unwrap_or(0), false)
    }

    pub(super) fn copy(&self) -> Inheritance {
        data(self.zxid, true)
    }

    fn test_port(&self, follower: &mut Follower) -> PortTest {
        follower.has_held |= self.fence == Fence::Open;
        let (state, held) = match self.fence {
            Fence::Open => (PortState::Open, Held::Alive),
            Fence::Leaky => (PortState::Refused, Held::Alive),
            Fence::Closed => (PortState::Refused, Held::Cut),
            Fence::Lost => (PortState::Silent, Held::Cut),
        };
        let held = if follower.has_held { held } else { Held::Never };
        PortTest {
            server: 1,
            address: PORT.into(),
            state,
            held,
            is_dead: false,
        }
    }
}

impl World {
    pub(super) fn run_zookeeper(&mut self) {
        let Some(zookeeper) = &mut self.zookeeper else {
            return;
        };
        if matches!(zookeeper.fence, Fence::Open | Fence::Leaky) && self.rng.chance(10) {
            zookeeper
                .commits_at
                .get_or_insert(self.now + Span(self.rng.below(PING_EVERY.0)));
        }
        if zookeeper.commits_at.take_if(|at| *at <= self.now).is_some() {
            zookeeper.zxid += 1;
            if !self.writes.is_empty() && zookeeper.unproven.is_none() {
                let text = "ZooKeeper acknowledged a write after the new cluster did".into();
                self.breach(Property::OneHistory, text);
            }
        }
    }

    pub(super) fn check_has_zookeepers_data(&mut self, id: NodeId) {
        let Some((zookeeper, view)) = self.zookeeper.as_ref().zip(self.view(id)) else {
            return;
        };
        let (has, needs) = (copied(view), zookeeper.unproven.unwrap_or(zookeeper.zxid));
        if has < needs {
            let text =
                format!("member {id} accepts writes with ZooKeeper's data up to {has} of {needs}");
            self.breach(Property::MirrorHasData, text);
        }
    }

    pub(super) fn follow_zookeeper(&mut self, id: NodeId) -> Option<()> {
        let (zookeeper, run) = (
            self.zookeeper.as_mut()?,
            self.servers[id.0 as usize - 1].run.as_mut()?,
        );
        let view = self.clusters.get(&run.cluster?)?.node(id)?;
        let follower = &mut run.follower;
        if self.now < follower.ping_at {
            return None;
        }
        follower.ping_at = self.now + PING_EVERY;
        follower.zxid = follower.zxid.max(copied(view));
        let version = view.machine().mirror_version();
        match run.lifecycle.task(view) {
            Task::Wait | Task::Stop => return None,
            Task::Watch(_) => {
                let zxid = (zookeeper.fence != Fence::Lost).then_some(zookeeper.zxid)?;
                self.tell(id, Input::ZooKeeper(Observation::Write(zxid)));
                return None;
            }
            Task::Switch => {
                // Writes may be missing only if the mirror lacked evidence that it had them all,
                // and warned about that.
                let lacks_evidence = !follower.has_held || zookeeper.fence == Fence::Lost;
                if lacks_evidence && !run.lifecycle.take_over().caveats.is_empty() {
                    // A mirror that crashes while switching starts over from what the cluster has
                    // committed, and warns again with that zxid.
                    let warned = zookeeper.unproven.unwrap_or(follower.zxid);
                    zookeeper.unproven = Some(warned.min(follower.zxid));
                }
                let request = changes(version?, follower.zxid, true);
                self.admin(id, request);
                return None;
            }
            Task::Reconnect => (follower.is_connected, follower.has_backlog) = (false, false),
            Task::Follow => follower.has_backlog ^= self.rng.chance(100),
            Task::Confirm => {}
        }
        let (test, mut seen) = (
            zookeeper.test_port(follower),
            run.lifecycle.record().mirror()?.ports.clone(),
        );
        if test.state == PortState::Open {
            seen.open.entry(1).or_default().insert(PORT.into());
            seen.demand_login |= zookeeper.logins.is_required;
        }
        let survey = Some(Survey {
            tests: Vec::from([test]),
            is_complete: true,
            seen,
            has_sasl_acls: zookeeper.logins.has_sasl,
            ..Survey::default()
        });
        let is_lost = zookeeper.fence == Fence::Lost;
        if !is_lost && !follower.has_backlog {
            follower.zxid = zookeeper.zxid;
        }
        let (zxid, is_first) = (
            follower.zxid,
            !core::mem::replace(&mut follower.is_connected, true),
        );
        if zxid > copied(view) {
            self.admin(id, changes(version?, zxid, false));
        }
        let observation = if is_lost {
            Observation::Unreachable {
                zxid,
                why: "ZooKeeper is lost".into(),
                survey,
            }
        } else {
            Observation::Ping {
                zxid,
                is_whole: true,
                is_first,
                survey,
            }
        };
        self.tell(id, Input::ZooKeeper(observation));
        Some(())
    }
}
