//! The words that list ephemeral znodes or watches. There can be millions, so the node's thread
//! only freezes the state, and another thread walks it.

use otterkeeper_node::base::id::SessionId;
use otterkeeper_node::node::{ConnView, View};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_node::service::watch::Watches;

use super::four_letter_words::{Facts, Session};
use super::{Monitor, Server};

/// The facts for a word, and the state from which its paths are still to be copied.
pub(crate) struct Listing {
    facts: Facts,
    source: Source,
}

enum Source {
    Ephemerals(Box<Machine>),
    Watches(Watches, Vec<ConnView>),
}

impl Monitor {
    /// `None` for a word that lists no paths, and without a leader.
    pub(crate) fn listing(&self, word: &str) -> Option<Listing> {
        self.0.get()?.listing(word)
    }
}

impl Server {
    pub(super) fn listing(&self, word: &str) -> Option<Listing> {
        let (source, listed) = self.node.with_view(|view| match word {
            "dump" => {
                let source = Source::Ephemerals(Box::new(view.machine().clone()));
                Some((source, sessions(view)))
            }
            "wchc" | "wchp" | "wchs" => {
                let source = Source::Watches(view.watches().clone(), view.connections());
                Some((source, Vec::new()))
            }
            _ => None,
        })?;
        let (mut facts, _) = self.facts(word);
        facts.listed = listed;
        facts.mode.is_some().then_some(Listing { facts, source })
    }
}

impl Listing {
    /// Adds the paths to the facts. This can take seconds.
    pub(crate) fn complete(self) -> Facts {
        let Self { mut facts, source } = self;
        match source {
            Source::Ephemerals(machine) => {
                for session in &mut facts.listed {
                    let paths = machine.ephemerals(SessionId(session.id));
                    session.ephemerals = paths.map(str::to_owned).collect();
                }
            }
            Source::Watches(watches, connections) => {
                let watched = connections
                    .iter()
                    .filter_map(|connection| watched(&watches, connection));
                facts.watched = watched.collect();
            }
        }
        facts
    }
}

/// The open sessions, without their ephemeral znodes.
fn sessions(view: View<'_>) -> Vec<Session> {
    let sessions = view.machine().sessions().map(|(id, session)| Session {
        id: id.0,
        timeout_ms: session.timeout_ms,
        left_ms: view
            .session_deadline(id)
            .map(|deadline| deadline.since(view.now()).as_ms()),
        ephemerals: Vec::new(),
    });
    sessions.collect()
}

/// A connection's session and the paths that it watches, if there are any.
fn watched(watches: &Watches, connection: &ConnView) -> Option<(u64, Vec<String>)> {
    let own = watches.of(connection.conn);
    let mut paths: Vec<String> = own.map(|(path, _)| path.to_owned()).collect();
    paths.sort_unstable();
    paths.dedup();
    (!paths.is_empty()).then_some((connection.session.0, paths))
}
