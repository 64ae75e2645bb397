//! The clients as the stages show them: where each belongs, and what became of its last call.

use otterkeeper_sim::base::id::{NodeId, SessionId};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::request::{Error, Request, Response};
use otterkeeper_sim::service::tree::Tree;
use otterkeeper_sim::sim::{CallEnd, ClientId, ClientView, SimAction};

use crate::clusters::WORKLOAD;
use crate::command::{self, OTTER, value_of};
use crate::layout::Layout;
use crate::layout::geometry::Point;
use crate::state::Model;

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Guest {
    pub id: ClientId,
    /// The node that it talks to, or talked to last.
    pub home: NodeId,
    pub is_attached: bool,
    /// Whether it was killed, and only its session is left.
    pub is_gone: bool,
}

/// The clients' positions on the Raft stage.
#[derive(Default)]
pub struct Seating {
    /// The clients that have room, and whether that is enough for a card.
    pub seated: Vec<(Guest, Point, bool)>,
    /// How many have no room on each shore.
    pub more: [usize; 2],
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    Waiting,
    Accepted,
    /// A read returned this.
    Read(String),
    Refused(Error),
    /// The connection ended before the reply.
    Unknown,
}

impl Model {
    pub fn guests(&self) -> Vec<Guest> {
        if let Some(dev) = self.shown_dev() {
            return dev.guests();
        }
        let guest = |client: ClientView| {
            let is_named = client.id.0 < WORKLOAD;
            let last = || self.last_home(client.id).filter(|_| is_named);
            Some(Guest {
                id: client.id,
                home: client.node.or_else(last)?,
                is_attached: client.attached,
                is_gone: false,
            })
        };
        let gone = self.gone_clients().into_iter().map(|client| Guest {
            id: client.id,
            home: client.node,
            is_attached: false,
            is_gone: true,
        });
        let clients = self.cluster().clients().filter_map(guest);
        let mut guests: Vec<Guest> = clients.chain(gone).collect();
        guests.sort_by_key(|guest| guest.id);
        guests.dedup_by_key(|guest| guest.id);
        guests
    }

    /// The node of a client's last call, or else the one that it was opened at.
    pub(crate) fn last_home(&self, id: ClientId) -> Option<NodeId> {
        let call = self.cluster().calls(id).last();
        call.map(|call| call.node)
            .or_else(|| self.opening_of(id)?.members().next())
    }

    /// The intervention that last started a client.
    pub(crate) fn opening_of(&self, id: ClientId) -> Option<&SimAction> {
        let mut done = self.run.interventions().iter().map(|one| &one.intervention);
        done.rfind(|one| {
            matches!(
                one,
                SimAction::OpenClient { client, .. } | SimAction::OpenClientWith { client, .. }
                    if *client == id
            )
        })
    }

    pub fn is_client_cut(&self, id: ClientId) -> bool {
        self.sim().is_client_cut(id)
    }

    /// Gives each client a place on the shore that is closer to its node.
    pub fn seating(&self, layout: &Layout) -> Seating {
        let (mut seating, mut cards, mut seats) = (Seating::default(), [0; 2], [0; 2]);
        let guests = self.guests();
        // If a shore has too few cards, they go to the clients that have acted last.
        let named = guests.iter().filter(|guest| guest.id.0 < WORKLOAD);
        let last_call = |id| self.cluster().calls(id).last().map(|call| call.invoked);
        let ranks: Vec<_> = named
            .map(|guest| (layout.shore(guest.home), (last_call(guest.id), guest.id)))
            .collect();
        let deserves_card = |id| {
            let (shore, rank) = ranks.iter().find(|(_, rank)| rank.1 == id)?;
            layout.card(
                *shore,
                ranks
                    .iter()
                    .filter(|other| other.0 == *shore && other.1 > *rank)
                    .count(),
            )
        };
        for guest in guests {
            let shore = layout.shore(guest.home);
            let card = layout.card(shore, cards[shore]);
            if let Some(spot) = deserves_card(guest.id).and(card) {
                cards[shore] += 1;
                seating.seated.push((guest, spot, true));
            } else if let Some(spot) = layout.seat(shore, seats[shore]) {
                seats[shore] += 1;
                seating.seated.push((guest, spot, false));
            } else {
                seating.more[shore] += 1;
            }
        }
        seating
    }

    /// A summary of a client's last call, and its outcome.
    pub fn last_call(&self, id: ClientId) -> Option<(String, Outcome)> {
        if let Some(dev) = self.shown_dev() {
            return dev.last_call(id);
        }
        // A write that its client gave up before sending it is in no history.
        let newest = self.run.writes().rfind(|write| write.client == id);
        let is_gone = self.client_view(id).is_none() && self.is_simulated();
        if let Some(write) = newest.filter(|write| write.sent.is_none() && is_gone) {
            return Some((format!("set {}", write.value), Outcome::Unknown));
        }
        let cluster = self.cluster();
        let is_own = |request: &Request| !matches!(request, Request::Ping | Request::Connect(_));
        let sent = cluster
            .calls(id)
            .filter(|call| is_own(&call.request))
            .last();
        let is_pending = cluster
            .clients()
            .any(|client| client.id == id && 0 < client.pending);
        // A client without a connection holds its calls back, so they are not in its history yet.
        if is_pending && sent.is_none_or(|call| call.end.is_some()) {
            let mut done = self.run.interventions().iter().rev();
            return done.find_map(|one| match &one.intervention {
                SimAction::Client { client, request } if *client == id => {
                    Some((in_short(request), Outcome::Waiting))
                }
                _ => None,
            });
        }
        let call = sent?;
        let outcome = match &call.end {
            None => Outcome::Waiting,
            Some(CallEnd::Unknown { .. }) => Outcome::Unknown,
            Some(CallEnd::Returned { reply, .. }) => match command::result_of(reply) {
                Err(error) => Outcome::Refused(error),
                Ok(Response::Data { data, .. }) => Outcome::Read(command::show(data.as_deref())),
                Ok(_) => Outcome::Accepted,
            },
        };
        Some((in_short(&call.request), outcome))
    }

    /// The session that a client has, or had when it was killed.
    pub fn session_of(&self, id: ClientId) -> Option<SessionId> {
        let view = self.cluster().clients().find(|client| client.id == id);
        let last = || self.attachments().find(|(client, _)| *client == id);
        let session = view.map(|view| view.session).or_else(|| Some(last()?.1));
        session.filter(|session| session.0 != 0)
    }

    /// What is left of a client's session by the leader's clock, with its timeout, and whether the
    /// session has ended.
    pub fn session_left(&self, id: ClientId) -> (Option<(Span, Span)>, bool) {
        let cluster = self.cluster();
        let Some((session, leader)) = self.session_of(id).zip(self.leader()) else {
            return (None, false);
        };
        let Some(found) = cluster.sessions(leader).find(|other| other.id == session) else {
            // A new leader may not have applied the entry that opened the session yet.
            let applied = |id| cluster.member(id).map(|member| member.applied);
            return (
                None,
                applied(leader) == self.newest_node().and_then(applied),
            );
        };
        let left = found.deadline.map(|due| due.since(cluster.clock(leader)));
        (
            left.map(|left| (left.min(found.timeout), found.timeout)),
            false,
        )
    }

    /// The value that an otter holds: what its node has applied for the demo's znode.
    pub fn held_by(&self, id: NodeId) -> Option<String> {
        if let Some(dev) = self.shown_dev() {
            return dev.node(id)?.value.clone();
        }
        let znode = self.cluster().tree(id)?.get(OTTER)?;
        Some(String::from_utf8_lossy(znode.data()?).into_owned())
    }

    /// The tree of the node that has applied the most.
    pub fn newest_tree(&self) -> Option<&Tree> {
        self.cluster().tree(self.newest_node()?)
    }

    pub(crate) fn newest_node(&self) -> Option<NodeId> {
        let cluster = self.cluster();
        let members = cluster.members().into_iter();
        let members = members.filter_map(|id| cluster.member(id));
        Some(members.max_by_key(|member| member.applied)?.id)
    }
}

fn in_short(request: &Request) -> String {
    match value_of(request) {
        Some(value) => format!("set {}", command::show(Some(value))),
        None => command::typed(request),
    }
}
