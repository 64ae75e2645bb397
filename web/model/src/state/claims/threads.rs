//! What ties znodes to clients on the ZooKeeper stage. Only one lesson draws it as threads.

use otterkeeper_sim::recipe::{RecipeKind, RecipeStatus};
use otterkeeper_sim::sim::{ClientId, End, PacketBody};

use super::cards::{group_of_member, queue_of_new_entry};
use crate::layout::geometry::Curve;
use crate::layout::tree::{TreeLayout, is_drawn};
use crate::state::{Guest, Model};

/// The maximum number of threads of one kind per client.
const THREADS: usize = 8;

/// What connects a client with a znode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tie {
    /// The session has ended, and its ephemeral znode with it.
    Snapped,
    /// The watch has fired, and its notification is in flight.
    Rings,
    Notified,
    Watches,
    Owns,
}

pub struct Thread {
    pub client: ClientId,
    pub path: String,
    pub tie: Tie,
    /// From the znode to the card.
    pub way: Curve,
}

impl Model {
    /// Whether the lesson about sessions and watches is in progress. Elsewhere, colours are enough.
    pub fn shows_threads(&self) -> bool {
        let lesson = self.course.lesson.as_ref();
        lesson.is_some_and(|progress| progress.lesson.name == "zookeeper")
    }

    pub fn threads(&self, layout: &TreeLayout, guests: &[Guest]) -> Vec<Thread> {
        let mut threads = Vec::new();
        for (guest, card) in guests.iter().zip(&layout.cards) {
            threads.extend(self.ties(guest.id).into_iter().map(|(tie, path)| {
                let is_watch = matches!(tie, Tie::Rings | Tie::Notified | Tie::Watches);
                let way = layout.thread(path, *card, is_watch);
                Thread {
                    client: guest.id,
                    path: path.to_owned(),
                    tie,
                    way,
                }
            }));
        }
        threads
    }

    fn ties(&self, id: ClientId) -> Vec<(Tie, &str)> {
        let (cluster, mut ties) = (self.cluster(), Vec::new());
        if let Some((tree, session)) = self.newest_tree().zip(self.session_of(id)) {
            let owned = tree
                .ephemerals(session)
                .filter(|path| is_drawn(path))
                .take(THREADS);
            ties.extend(owned.map(|path| (Tie::Owns, path)));
        }
        for znode in self.deleted_znodes() {
            let owner = znode.stat().ephemeral_owner;
            let mut sessions = self
                .newest_node()
                .into_iter()
                .flat_map(|node| cluster.sessions(node));
            if owner.0 != 0
                && sessions.all(|session| session.id != owner)
                && self.client_of(owner) == Some(id)
            {
                ties.push((Tie::Snapped, znode.path()));
            }
        }
        // A watch lives in a connection, whatever a dead or frozen client remembers.
        let is_connected = cluster
            .clients()
            .any(|client| client.id == id && client.attached)
            && !self.session_left(id).1;
        // A reader of settings or of a group has a persistent watch, as has a consumer that waits.
        let readers = cluster.recipes(id).into_iter().filter(|recipe| {
            matches!(
                (recipe.kind, recipe.status),
                (RecipeKind::Reader | RecipeKind::Group, _)
                    | (RecipeKind::Consumer, RecipeStatus::Waiting)
            )
        });
        let watches = cluster
            .watches(id)
            .map(|watch| watch.0)
            .chain(readers.map(|reader| reader.path));
        for path in watches.filter(|_| is_connected).take(THREADS) {
            let mut incoming = cluster
                .packets()
                .filter(|packet| packet.to == End::Client(id));
            let rings = incoming.any(|packet| match &packet.body {
                PacketBody::Watch { event, .. } => {
                    event.path == path
                        || queue_of_new_entry(event).or(group_of_member(event)) == Some(path)
                }
                _ => false,
            });
            ties.push((if rings { Tie::Rings } else { Tie::Watches }, path));
        }
        // A renewed watch would be drawn along the same curve, so it replaces the notification.
        let notified = self
            .notification(id)
            .map(|event| group_of_member(event).unwrap_or(&event.path));
        let notified = notified.filter(|path| !ties.contains(&(Tie::Watches, path)));
        ties.extend(notified.map(|path| (Tie::Notified, path)));
        ties
    }
}
