//! Clients that were killed: their sessions live on until they expire.

use otterkeeper_sim::base::id::{NodeId, SessionId};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::sim::{ClientEvent, ClientId};

use crate::state::{Model, client_event};

/// A client without a process, whose session has not ended yet.
pub struct GoneClient {
    pub id: ClientId,
    pub node: NodeId,
    pub session: SessionId,
    /// The remaining time of its session, by the leader's clock.
    pub left: Span,
}

impl Model {
    pub fn gone_clients(&self) -> Vec<GoneClient> {
        let cluster = self.cluster();
        let Some(leader) = self.leader() else {
            return Vec::new();
        };
        let has_client = |session| cluster.clients().any(|client| client.session == session);
        let orphans = cluster.sessions(leader);
        let orphans = orphans.filter(|session| !has_client(session.id));
        let gone = orphans.filter_map(|session| {
            let due = session.deadline?;
            Some(GoneClient {
                id: self.client_of(session.id)?,
                node: session.node,
                session: session.id,
                left: due.since(cluster.clock(leader)),
            })
        });
        gone.collect()
    }

    /// The client that a session was opened for, if it is one of the visitor's or of a lesson.
    pub(crate) fn client_of(&self, wanted: SessionId) -> Option<ClientId> {
        let found = self.attachments().find(|(_, session)| *session == wanted);
        found.map(|(client, _)| client)
    }

    /// Which client attached which session, the latest first.
    pub(crate) fn attachments(&self) -> impl Iterator<Item = (ClientId, SessionId)> {
        let journal = self.run.journal().iter().rev();
        journal.filter_map(|event| match client_event(&event.what)? {
            (client, ClientEvent::Attached { session, .. }) => Some((client, *session)),
            _ => None,
        })
    }
}
