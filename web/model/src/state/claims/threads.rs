//! The threads between znodes and clients on the ZooKeeper stage, and their labels.

use otterkeeper_sim::recipe::RecipeKind;
use otterkeeper_sim::sim::{ClientId, End, PacketBody};

use crate::layout::geometry::{Point, along};
use crate::layout::space::{Space, pill};
use crate::layout::text::clipped;
use crate::layout::tree::TreeLayout;
use crate::sentence::client_name;
use crate::state::{Guest, Model};

/// How many threads of a kind a client has at most.
const THREADS: usize = 8;

/// What connects a client with a znode. Labels are given room in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Tie {
    /// The session has ended, and its ephemeral znode with it.
    Snapped,
    /// The watch has fired, and its notification is on its way.
    Rings,
    Notified,
    Watches,
    Owns,
    /// An ephemeral znode other than the client's newest.
    AlsoOwns,
}

pub struct Thread {
    pub client: ClientId,
    pub path: String,
    pub tie: Tie,
    /// A cubic curve from the znode to the card.
    pub way: [Point; 4],
    /// The label with its middle and its size, if there is room for it.
    pub label: Option<(String, Point, Point)>,
}

impl Model {
    /// The threads, and the room that the stage has left.
    pub fn threads(&self, layout: &TreeLayout, guests: &[Guest]) -> (Vec<Thread>, Space) {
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
                    label: None,
                }
            }));
        }
        threads.sort_by_key(|thread| thread.tie);
        let (mut space, growth) = (layout.space(), self.stage.text_growth(layout.size));
        // One label explains all threads of ownership, and one all that have snapped.
        let mut explained = Vec::new();
        for thread in &mut threads {
            let key = match thread.tie {
                Tie::Snapped | Tie::Owns if explained.contains(&thread.tie) => continue,
                Tie::Snapped => "tree-snapped",
                Tie::Notified => "tree-notified",
                Tie::Watches => "tree-watches",
                Tie::Owns => "tree-tied",
                Tie::Rings | Tie::AlsoOwns => continue,
            };
            let name = clipped(&self.znode_name(&thread.path), 13);
            let names = [
                ("client", client_name(thread.client).into()),
                ("name", name.into()),
            ];
            let text = self.words.with(key, &names);
            let size = pill(&text, growth);
            let spots =
                [0.5, 0.6, 0.4, 0.7, 0.3, 0.8, 0.2, 0.9].map(|part| along(thread.way, part));
            thread.label = space.claim(spots, size).map(|spot| (text, spot, size));
            explained.extend(thread.label.is_some().then_some(thread.tie));
        }
        (threads, space)
    }

    fn ties(&self, id: ClientId) -> Vec<(Tie, &str)> {
        let (cluster, mut ties) = (self.cluster(), Vec::new());
        if let Some((tree, session)) = self.newest_tree().zip(self.session_of(id)) {
            let owned = || tree.ephemerals(session).take(THREADS);
            let newest = owned().max_by_key(|path| tree.get(path).map(|it| it.stat().czxid));
            let tie = |path| {
                if Some(path) == newest {
                    Tie::Owns
                } else {
                    Tie::AlsoOwns
                }
            };
            ties.extend(owned().map(|path| (tie(path), path)));
        }
        for znode in self.deleted_znodes() {
            let owner = znode.stat().ephemeral_owner;
            let mut sessions = self
                .newest_node()
                .into_iter()
                .flat_map(|it| cluster.sessions(it));
            if owner.0 != 0
                && sessions.all(|it| it.id != owner)
                && self.client_of(owner) == Some(id)
            {
                ties.push((Tie::Snapped, znode.path()));
            }
        }
        // A watch lives in a connection, whatever a dead or frozen client remembers.
        let is_connected =
            cluster.clients().any(|it| it.id == id && it.attached) && !self.session_left(id).1;
        // A reader of settings has a persistent watch.
        let readers = cluster
            .recipes(id)
            .into_iter()
            .filter(|it| it.kind == RecipeKind::Reader);
        let watches = cluster
            .watches(id)
            .map(|it| it.0)
            .chain(readers.map(|it| it.path));
        for path in watches.filter(|_| is_connected).take(THREADS) {
            let mut incoming = cluster.packets().filter(|it| it.to == End::Client(id));
            let rings = incoming.any(
                |it| matches!(&it.cargo, PacketBody::Watch { event, .. } if event.path == path),
            );
            ties.push((if rings { Tie::Rings } else { Tie::Watches }, path));
        }
        // A watch that has been renewed takes the same way.
        let notified = self.notification(id).map(|event| event.path.as_str());
        let notified = notified.filter(|path| !ties.contains(&(Tie::Watches, path)));
        // In a scene, the znode may be gone from the picture already.
        let notified = notified.filter(|_| self.scene().is_none());
        ties.extend(notified.map(|path| (Tie::Notified, path)));
        ties
    }
}
