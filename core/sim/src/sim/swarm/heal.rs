//! The end of a run. Everything is healed; then the cluster must work again, its members must
//! agree, no acknowledged write may be lost, and expirable znodes must be removed.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::reached::count;
use super::{Failure, Gathered, SLICE, first_violation, not_live};
use crate::base::id::{NodeId, SessionId};
use crate::base::time::Span;
use crate::config::OLDEST_LEVEL;
use crate::node::View;
use crate::raft::note::Role;
use crate::request::{CreateMode, Error, Identity, Op, Read, ReadKind, Request};
use crate::sim::verify::judge::Judgement;
use crate::sim::verify::oracle::{Complaint, Verdict, audit_reads};
use crate::sim::workload::client::Client;
use crate::sim::world::member::Member;
use crate::sim::{CallEnd, ClientId, End, LinkProfile, Property, Sim, SimAction, place_of};

/// How many maximum election timeouts a healed cluster may take to recover, in addition to the time
/// to transfer its log.
const RECOVERY_TIMEOUTS: u64 = 30;
const HEALED_LINK: LinkProfile = LinkProfile::new(5, 15);
/// The client that writes to see whether the cluster has recovered.
const PROBE: ClientId = ClientId(1);
/// The name of a failure to recover.
pub const LIVENESS: &str = "liveness";
/// Expirable znodes are awaited only if clocks are no further apart than this, and if leaders look
/// for them at least this often.
const ENDS_SOON: Span = Span::from_ms(3_000);

/// Heals the cluster and demands that it works again. Returns the failure if it does not.
pub fn recover(sim: &mut Sim) -> Option<Failure> {
    heal(sim, &mut Gathered::default())
}

pub(super) fn heal(sim: &mut Sim, gathered: &mut Gathered) -> Option<Failure> {
    for intervention in healing(sim) {
        sim.intervene(&intervention);
    }
    converge(sim, gathered)
}

/// Demands that a cluster without faults works, and audits it once its members agree.
pub(super) fn converge(sim: &mut Sim, gathered: &mut Gathered) -> Option<Failure> {
    let limit = Span(sim.settings().node.election_max().0 * RECOVERY_TIMEOUTS) + transfer_time(sim);
    let mut deadline = sim.now() + limit;
    open_probe(sim);
    let (mut quiet, mut ended) = (false, false);
    while sim.now() < deadline {
        sim.run_until(sim.now() + Span::from_ms(20), SLICE);
        count(sim, gathered);
        if sim.has_failed() {
            return first_violation(sim);
        }
        if !probe_is_answered(sim) {
            continue;
        }
        if !quiet {
            quiet = true;
            sim.intervene(&SimAction::Workload { ops_per_second: 0 });
        }
        if agree(sim) {
            if !ended {
                ended = true;
                deadline += await_ends(sim, gathered);
                continue;
            }
            sim.audit();
            check_level(sim);
            if let Judgement::Order { .. } = sim.judge() {
                gathered.reached.orders_found += 1;
            }
            return first_violation(sim);
        }
    }
    Some(not_recovered(sim, limit, quiet))
}

/// Checks that the feature level of old data has been raised by now, without an operator.
fn check_level(sim: &mut Sim) {
    let level = sim.leader_view().map(|view| view.machine().features());
    // Members that emulate an earlier version leave raising the level to the operator.
    let is_mixed = sim.nodes().any(|id| sim.is_old(id));
    if let Some(level) = level.filter(|level| *level < OLDEST_LEVEL && !is_mixed) {
        let text = format!("the cluster stays at feature level {level}");
        sim.breach(Property::FeatureLevelSupported, text);
    }
}

/// The time needed to replicate the longest backlog through the window of appends. It is zero
/// unless the seed drew a narrow window.
fn transfer_time(sim: &Sim) -> Span {
    let config = &sim.settings().node;
    let window = u64::from(config.inflight_messages).saturating_mul(config.append_bytes);
    let window = window.min(config.inflight_bytes).max(1);
    let shortest = sim.running().map(|view| view.last().index).min();
    let round_trips = |view: View<'_>| {
        let after = shortest?.max(view.first_index().prev());
        // Each round trip carries at least one entry.
        let entries = view.last().index.0 - after.0;
        Some(entries.min(view.log_bytes_after(after) / window))
    };
    let round_trip = HEALED_LINK.delay_max.times(2) + sim.settings().disk.max;
    round_trip.times(sim.running().filter_map(round_trips).max().unwrap_or(0))
}

/// A client writes, to see whether the cluster has recovered.
fn open_probe(sim: &mut Sim) {
    let create = Op::create("/probe", None, CreateMode::Persistent);
    let node = sim.leader().unwrap_or(NodeId(1));
    sim.intervene(&SimAction::OpenClient {
        client: PROBE,
        node,
    });
    sim.intervene(&SimAction::Client {
        client: PROBE,
        request: Request::Write(create),
    });
}

/// Whether the probe has a reply. A write whose connection broke is sent again.
fn probe_is_answered(sim: &mut Sim) -> bool {
    let is_answered = sim.history(PROBE).any(|call| {
        matches!(&call.end, Some(CallEnd::Returned { reply, .. })
            if reply.result != Err(Error::SystemError))
    });
    if !is_answered
        && let Some(call) = sim.history(PROBE).last()
        && matches!(call.end, Some(CallEnd::Unknown { .. }))
    {
        let request = call.request.clone();
        sim.intervene(&SimAction::Client {
            client: PROBE,
            request,
        });
    }
    is_answered
}

fn not_recovered(sim: &Sim, limit: Span, is_answered: bool) -> Failure {
    let mut text = format!(
        "no agreement {} ms after everything was healed:",
        limit.as_ms()
    );
    for id in sim.nodes() {
        match sim.node(id) {
            None => text += &format!(" {id} down;"),
            Some(view) => {
                text += &format!(
                    " {id} {:?} term {} last {} commit {} applied {};",
                    view.role(),
                    view.term(),
                    view.last(),
                    view.commit(),
                    view.applied()
                );
            }
        }
    }
    if !is_answered {
        text += " and the probe's write has no reply";
    }
    not_live(sim, text)
}

/// Waits until expirable znodes are removed, if that does not take long. Returns the time that it
/// took.
fn await_ends(sim: &mut Sim, gathered: &mut Gathered) -> Span {
    let begun = sim.now();
    let apart = sim.clocks.apart(begun);
    let every = sim.settings().node.container_check;
    if ENDS_SOON < apart || ENDS_SOON < every {
        return Span(0);
    }
    // The leader needs up to two checks after the longest TTL, and an election in between may
    // double that.
    let (ttl, _) = sim.oracle.ending();
    let limit = ttl + apart + every.times(2) + Span(sim.settings().node.election_max().0 * 4);
    let limit = limit + Span(limit.0 / 10);
    while let Some(path) = overdue(sim)
        && !sim.has_failed()
    {
        if limit <= sim.now().since(begun) {
            let text = format!("{path} is still there after {} ms", limit.as_ms());
            sim.broken(Property::ExpirableZnodes, text);
        }
        sim.run_until(sim.now() + Span::from_ms(50), SLICE);
        count(sim, gathered);
    }
    sim.now().since(begun)
}

/// An expirable znode that should be gone.
fn overdue(sim: &Sim) -> Option<String> {
    let leader = sim.leader_view()?;
    let (_, paths) = sim.oracle.ending();
    paths.into_iter().find(|path| {
        let read = Read::new(ReadKind::Exists, path);
        leader.machine().read(SessionId(0), &read, &[]).is_ok()
    })
}

fn healing(sim: &Sim) -> Vec<SimAction> {
    let mut healing = vec![
        SimAction::Faults(false),
        SimAction::HealAll,
        SimAction::Loss {
            link: None,
            per_mille: 0,
        },
        SimAction::Duplicate {
            link: None,
            per_mille: 0,
        },
        SimAction::Reorder {
            link: None,
            per_mille: 0,
        },
        SimAction::Delay {
            link: None,
            min: HEALED_LINK.delay_min,
            max: HEALED_LINK.delay_max,
        },
    ];
    for node in sim.nodes() {
        let (min, max) = (sim.settings().disk.min, sim.settings().disk.max);
        healing.push(SimAction::ThawDisk(node));
        healing.push(SimAction::SlowDisk { node, min, max });
        healing.push(SimAction::Resume(node));
        healing.push(SimAction::Restart(node));
    }
    healing
}

/// Whether one member leads, and all members of the latest configuration have applied the same
/// entries and told their clients. Removed members and members with a lost disk do not count.
fn agree(sim: &Sim) -> bool {
    let mut first = None;
    let mut leaders = 0;
    for id in sim.nodes().filter(|id| sim.is_counted_on(*id)) {
        let Some(view) = sim.node(id) else {
            return false;
        };
        leaders += u32::from(view.role() == Role::Leader);
        let state = (view.last(), view.commit(), view.tree_digest());
        if *first.get_or_insert(state) != state
            || view.commit() != view.last().index
            || view.held_outputs() != 0
        {
            return false;
        }
    }
    leaders == 1
}

impl Sim {
    /// Reads what every member holds as a client would, and checks that no acknowledged write is
    /// missing and that no watch has missed a change.
    pub fn audit(&mut self) {
        for id in self.nodes() {
            if let Err(Complaint(invariant, text)) = self.audit_member(id) {
                self.broken(invariant, format!("{id}: {text}"));
                return;
            }
        }
    }

    fn audit_member(&mut self, id: NodeId) -> Verdict {
        let Some(view) = self.members.get(place_of(id)).and_then(Member::view) else {
            return Ok(());
        };
        let zxid = view.applied();
        let anybody = [Identity {
            scheme: "super".into(),
            id: String::new(),
        }];
        for read in audit_reads() {
            let result = view.machine().read(SessionId(0), &read, &anybody);
            self.oracle.audit(&read, &result, zxid)?;
        }
        // A message in flight may be the missing notification.
        let listens = |client: &&Client| {
            let to = End::Client(client.view().id);
            !self.net.flights().any(|flight| flight.to == to)
        };
        self.clients
            .values()
            .filter(listens)
            .try_for_each(|client| client.audit(id, view))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::SimSettings;

    #[test]
    fn a_narrow_window_gets_the_time_that_a_long_log_needs() {
        let mut settings = SimSettings::new(3);
        settings.node.inflight_messages = 1;
        settings.node.append_bytes = 1;
        settings.workload = Some(Default::default());
        let mut sim = Sim::launch(settings, 1);
        sim.intervene(&SimAction::Kill(NodeId(3)));
        while sim.committed().0 < 900 {
            assert!(sim.step_event() && sim.events() < 1_000_000);
        }
        sim.intervene(&SimAction::Workload { ops_per_second: 0 });
        let begun = sim.now();
        assert_eq!(recover(&mut sim), None);
        let usual = Span(sim.settings().node.election_max().0 * RECOVERY_TIMEOUTS);
        assert!(sim.now().since(begun) > usual, "the log is too short");
    }
}
