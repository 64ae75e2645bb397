//! Checks that a member refuses a request only for a reason that holds. A reply can leave long
//! after the decision, so the valid reasons are noted when the request arrives. They follow from
//! the request, the tree and what the driver has reported, never from the member's conclusions.

mod demand;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use self::demand::Demand;
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};
use crate::node::{NodeInput, NodeOutput, PeerReport, RefusalCause, View};
use crate::request::{Error, Identity, NodeRequest, Request};

/// How far an identity may be ahead of its rate limit.
const BURST: Span = Span::from_ms(1_000);
/// An upper bound on the command for an operator's request.
const ADMIN_BYTES: u64 = 1_024;

/// The record of one process of a member.
#[derive(Clone, Default)]
pub(crate) struct Reasons {
    share: Option<u64>,
    /// The rate limit, if it has changed since the start.
    rate: Option<u32>,
    /// Whether the last report left the disk with little more than its reserve.
    is_disk_tight: bool,
    peers: Vec<PeerReport>,
    /// For each identity, when its last request would have arrived if all were paced at the rate
    /// limit. Refused requests count too, so this is an upper bound.
    paced_until: BTreeMap<Identity, Time>,
    /// The same for identities that are not known yet.
    all_paced_until: Time,
    conns: BTreeMap<ConnId, Conn>,
    /// An upper bound on the commands that the inputs of this step have added so far.
    step_bytes: u64,
    /// The connections that have logged in during this step, so that the view lacks an identity.
    logins: Vec<ConnId>,
    /// The connections that have ended during this step, whose last replies it may still emit.
    gone: Vec<ConnId>,
}

#[derive(Clone, Default)]
struct Conn {
    /// How many watches it has asked for.
    watches: u64,
    /// The reasons for which its open requests may be refused, by tag.
    valid: Vec<(u64, RefusalCause)>,
    /// Its write without a session, which the member may decide on in a later step.
    sessionless: Option<(u64, NodeRequest)>,
}

impl Reasons {
    /// Records an input of the step that starts when the member's clock shows `now`.
    pub(crate) fn receive(&mut self, now: Time, view: View<'_>, input: &NodeInput) {
        match input {
            NodeInput::MemoryShare(share) => self.share = *share,
            NodeInput::RateLimit(rate) => self.rate = Some(*rate),
            NodeInput::PeerReports(peers) => self.peers.clone_from(peers),
            NodeInput::DiskSpace(space) => {
                let needed = space.reserve / 4 * 5 + view.machine().tree().data_bytes();
                self.is_disk_tight = space.free + space.reusable < needed;
            }
            NodeInput::Admin { .. } | NodeInput::EndSession { .. } => {
                self.step_bytes += ADMIN_BYTES;
            }
            NodeInput::ClientIdentified { conn, .. } => self.logins.push(*conn),
            NodeInput::ClientGone { conn } => self.gone.push(*conn),
            NodeInput::Client { conn, tag, request } => {
                if matches!(request, NodeRequest::Standard(Request::Auth { .. })) {
                    self.logins.push(*conn);
                }
                self.note_reasons(now, view, (*conn, *tag), request);
            }
            _ => {}
        }
    }

    /// Checks the refusals of the step that has just ended.
    pub(crate) fn check_step(&mut self, view: View<'_>, out: &[NodeOutput]) -> Result<(), String> {
        self.step_bytes = 0;
        self.logins.clear();
        self.note_later_reasons(view);
        for output in out {
            match output {
                NodeOutput::Reply {
                    conn,
                    tag,
                    reply,
                    cause,
                } => {
                    let error = reply.result.as_ref().err().copied();
                    self.check_reply(view, (*conn, *tag), error, *cause)?;
                }
                NodeOutput::Hangup { conn, .. } => self.gone.push(*conn),
                _ => {}
            }
        }
        for conn in self.gone.drain(..) {
            self.conns.remove(&conn);
        }
        // Its peers refuse writes based on this report, so it must be true.
        if view.verdicts().is_disk_nearly_full && !self.is_disk_tight {
            return Err("claims that its disk is nearly full, although it is not".into());
        }
        Ok(())
    }

    fn check_reply(
        &mut self,
        view: View<'_>,
        (conn, tag): (ConnId, u64),
        error: Option<Error>,
        cause: Option<RefusalCause>,
    ) -> Result<(), String> {
        let mut is_valid = false;
        if let Some(conn) = self.conns.get_mut(&conn) {
            is_valid = cause.is_some_and(|cause| conn.valid.contains(&(tag, cause)));
            conn.valid.retain(|(open, _)| *open != tag);
        }
        match (cause, error) {
            (None, Some(error @ (Error::QuotaExceeded | Error::ThrottledOp))) => Err(format!(
                "refuses request {tag} with {}, and gives no reason",
                error.name()
            )),
            // The state machine decides this one later. The runs that set quotas check its sums.
            (Some(RefusalCause::Quota), _) if view.machine().tree().has_quotas() => Ok(()),
            // This one too, and the reference model of `swarm::api` checks it.
            (Some(RefusalCause::InheritedAcl), _) => Ok(()),
            (Some(cause), _) if !is_valid => Err(format!(
                "refuses request {tag} for a reason that does not hold: {cause:?}"
            )),
            _ => Ok(()),
        }
    }

    fn note_reasons(
        &mut self,
        now: Time,
        view: View<'_>,
        (conn, tag): (ConnId, u64),
        request: &NodeRequest,
    ) {
        let (config, tree) = (view.settings(), view.machine().tree());
        let demand = Demand::of(request, view);
        let (session, ids) = view.client(conn).unzip();
        let ids = ids.unwrap_or_default();

        let is_too_fast = demand.is_load && self.count_request(now, view, conn, ids);
        let pending = view.pending_bytes() + self.step_bytes;
        let id_bytes = ids.iter().map(|id| id.scheme.len() + id.id.len() + 4);
        let bytes = demand.bytes + id_bytes.sum::<usize>() as u64;
        self.step_bytes += bytes;
        let is_busy = demand.is_write && pending > 0 && pending + bytes > config.pending_bytes;
        let is_disk_full = demand.stores_data && self.are_disks_full(view);
        let is_tree_full = demand.grows_tree && self.is_tree_full(view);
        let ephemerals = || session.map_or(0, |session| tree.ephemerals(session).count() as u64);
        let lacks_ephemeral = demand.creates_ephemeral
            && exceeds(config.ephemerals_per_session, tree.ephemeral_count() + 1)
            && exceeds(config.ephemerals_per_session, ephemerals() + 1);

        let conn = self.conns.entry(conn).or_default();
        conn.watches += demand.watches;
        if matches!(request, NodeRequest::Sessionless { .. }) {
            conn.sessionless = Some((tag, request.clone()));
        }
        let lacks_watch =
            demand.watches > 0 && exceeds(config.watches_per_connection, conn.watches);
        let reasons = [
            (RefusalCause::RateLimit, is_too_fast),
            (RefusalCause::Busy, is_busy),
            (RefusalCause::DiskFull, is_disk_full),
            (RefusalCause::MemoryFull, is_tree_full),
            (RefusalCause::EphemeralLimit, lacks_ephemeral),
            (RefusalCause::WatchLimit, lacks_watch),
            (RefusalCause::Quota, demand.stores_data && tree.has_quotas()),
            (RefusalCause::ReplyTooLong, demand.is_multi_read),
            (RefusalCause::Mirror, view.machine().is_mirror()),
        ];
        let valid = reasons.into_iter().filter(|(_, holds)| *holds);
        conn.valid.extend(valid.map(|(cause, _)| (tag, cause)));
    }

    /// Adds the reasons that have arisen while writes without a session wait for the leader.
    fn note_later_reasons(&mut self, view: View<'_>) {
        let mut conns = core::mem::take(&mut self.conns);
        for conn in conns.values_mut() {
            let Some((tag, request)) = &conn.sessionless else {
                continue;
            };
            let demand = Demand::of(request, view);
            let pending = view.pending_bytes();
            let is_busy = pending > 0 && pending + demand.bytes > view.settings().pending_bytes;
            for (cause, holds) in [
                (RefusalCause::Busy, is_busy),
                (
                    RefusalCause::DiskFull,
                    demand.stores_data && self.are_disks_full(view),
                ),
                (
                    RefusalCause::MemoryFull,
                    demand.grows_tree && self.is_tree_full(view),
                ),
            ] {
                if holds && !conn.valid.contains(&(*tag, cause)) {
                    conn.valid.push((*tag, cause));
                }
            }
        }
        self.conns = conns;
    }

    /// Counts a request for each identity of its connection. Returns whether any of them may have
    /// reached the rate limit.
    fn count_request(&mut self, now: Time, view: View<'_>, conn: ConnId, ids: &[Identity]) -> bool {
        let rate = u64::from(self.rate.unwrap_or(view.settings().requests_per_second));
        let Some(gap) = BURST.0.checked_div(rate) else {
            return false;
        };
        let now = now.max(view.now());
        let latest = now + BURST;
        let mut is_too_fast = self.logins.contains(&conn);
        if is_too_fast {
            self.all_paced_until = latest;
        }
        for id in ids {
            let until = self.paced_until.entry(id.clone()).or_insert(now);
            let next = now.max(*until).max(self.all_paced_until) + Span(gap);
            is_too_fast |= next > latest;
            *until = next.min(latest);
        }
        is_too_fast
    }

    /// Whether the voters that have room on their disks are no majority.
    fn are_disks_full(&self, view: View<'_>) -> bool {
        let own = self.is_disk_tight.then(|| view.id());
        let peers = self.peers.iter().filter(|peer| peer.lacks_room);
        let full = peers.map(|peer| peer.id).chain(own);
        let voters = || view.configuration().voters();
        let full = full.filter(|id| voters().any(|voter| voter == *id)).count();
        full > 0 && 2 * (voters().count() - full) <= voters().count()
    }

    /// Whether the tree has reached the share of this member or of a voter.
    fn is_tree_full(&self, view: View<'_>) -> bool {
        let votes = |peer: &&PeerReport| view.configuration().voters().any(|id| id == peer.id);
        let voters = self.peers.iter().filter(votes);
        let mut shares = voters.map(|peer| peer.memory_share).chain([self.share]);
        shares
            .any(|share| share.is_some_and(|share| view.machine().tree().counted_bytes() >= share))
    }
}

/// Whether a count exceeds a limit, where 0 means that there is none.
fn exceeds(limit: u32, count: u64) -> bool {
    limit != 0 && count > u64::from(limit)
}
