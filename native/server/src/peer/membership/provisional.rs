//! A cluster that `restore`, `recover` or an import has made. It serves no clients until a majority of its peer list has joined
//! it. Each server belongs to one cluster, so of several clusters with the same list at most one ever serves.

use core::cell::{Cell, RefCell};
use core::time::Duration;
use std::collections::BTreeMap;
use std::time::Instant;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::node::NodeInput;
use tokio::task::spawn_local;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::peer::wire::handshake::Hello;

const CHECK_EVERY: Duration = Duration::from_millis(10);
/// A rival is forgotten after this time without a handshake. An unlisted one dials at least every three seconds.
const FORGET_AFTER: Duration = Duration::from_secs(4);

/// The way out of two clusters that were meant to be one.
pub const KEEP_ONE_CLUSTER: &str = "keep one of them. Stop all other servers, move their data directories aside, \
    start them again, and run `otterkeeper cluster add`";

/// The members of other clusters that a provisional one has met.
#[derive(Default)]
pub(in crate::peer) struct Rivals {
    met: RefCell<BTreeMap<NodeId, Rival>>,
    /// Whether each listed server has been greeted once.
    pub(in crate::peer) has_looked: Cell<bool>,
}

struct Rival {
    is_established: bool,
    met_at: Instant,
}

fn list(ids: &[NodeId]) -> String {
    let ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    ids.join(", ")
}

impl Peers {
    pub(in crate::peer) fn is_provisional(&self) -> bool {
        !self.0.awaited.borrow().is_empty()
    }

    /// Keeps clients away from the node for as long as the cluster is provisional.
    pub(in crate::peer) fn serve_once_established(&self, hub: NodeHandle) {
        self.establish_if_joined(&hub);
        if !self.is_provisional() {
            return;
        }
        hub.notify(NodeInput::Provisional(true));
        let peers = self.clone();
        spawn_local(async move {
            while peers.is_provisional() {
                sleep(CHECK_EVERY).await;
                peers.establish_if_joined(&hub);
            }
            tracing::info!("a majority of the peer list has joined: the cluster is established");
            hub.notify(NodeInput::Provisional(false));
        });
    }

    fn establish_if_joined(&self, hub: &NodeHandle) {
        let has_majority = hub.with_view(|view| {
            let (awaited, settled) = (self.0.awaited.borrow(), view.machine().members().settled());
            let joined = settled.voters().filter(|id| awaited.contains(id));
            awaited.len() < 2 * joined.count()
        });
        if has_majority {
            self.establish();
        }
    }

    /// Ends the provisional state for good, so that no later peer list stops this cluster.
    pub(in crate::peer) fn establish(&self) {
        if !self.0.awaited.take().is_empty()
            && let Err(error) = self.0.data.set_awaited(None)
        {
            tracing::warn!("cannot remove the file `provisional` from the data directory: {error}");
        }
    }

    /// Makes a new member wait for the same majority as the member that sent `hello`.
    pub(in crate::peer) fn inherit_awaited(&self, hello: &Hello) -> Result<(), String> {
        let awaited = Some(&hello.awaited[..]).filter(|awaited| !awaited.is_empty());
        let stored = self.0.data.set_awaited(awaited);
        stored.map_err(|error| format!("the data directory cannot be written: {error}"))?;
        self.0.awaited.replace(hello.awaited.clone());
        Ok(())
    }

    /// Notes the sender of `hello` if it belongs to another cluster.
    pub(in crate::peer) fn note_rival(&self, hello: &Hello) {
        let theirs = hello.cluster.as_ref().map(|cluster| cluster.id.to_string());
        if !self.is_provisional() || self.cluster().is_none() {
            return;
        }
        let before = self.rivals(|_| true);
        let mut rivals = self.0.rivals.met.borrow_mut();
        rivals.remove(&hello.from);
        if theirs.is_some() && theirs != self.cluster() {
            let (is_established, met_at) = (hello.awaited.is_empty(), Instant::now());
            rivals.insert(
                hello.from,
                Rival {
                    is_established,
                    met_at,
                },
            );
        }
        drop(rivals);
        if before != self.rivals(|_| true)
            && let Some(sentence) = self.waits_for_majority()
        {
            tracing::warn!("{sentence}");
        }
    }

    fn rivals(&self, counts: fn(&Rival) -> bool) -> Vec<NodeId> {
        let rivals = self.0.rivals.met.borrow();
        let lately = rivals
            .iter()
            .filter(|(_, it)| it.met_at.elapsed() < FORGET_AFTER && counts(it));
        lately.map(|(id, _)| *id).collect()
    }

    /// Keeps a provisional cluster from growing beside an established one. That one may have more members than the peer list
    /// names, and so keep its quorum even if this cluster wins a majority of the list.
    ///
    /// # Errors
    /// Which members of another cluster still run.
    pub(crate) async fn check_no_rival(&self) -> Result<(), String> {
        while self.is_provisional() && !self.0.rivals.has_looked.get() {
            sleep(CHECK_EVERY).await;
        }
        match self.rivals(|it| it.is_established) {
            running if self.is_provisional() && !running.is_empty() => Err(format!(
                "members of a cluster that has served clients are still running ({}), and this one is new: {KEEP_ONE_CLUSTER}",
                list(&running)
            )),
            _ => Ok(()),
        }
    }

    /// What an operator must do before a provisional cluster serves.
    pub(in crate::peer) fn waits_for_majority(&self) -> Option<String> {
        let (awaited, rivals) = (self.0.awaited.borrow(), self.rivals(|_| true));
        let is_mirror = self.with_view(|view| view.machine().is_mirror()) == Some(true);
        let remedy = match rivals.is_empty() {
            true if self.import().is_some() || is_mirror => {
                "They are added automatically once they are running".to_owned()
            }
            true => {
                "Start the others with empty data directories, and run `otterkeeper cluster add`"
                    .to_owned()
            }
            false => format!(
                "Some servers ({}) belong to another cluster: {KEEP_ONE_CLUSTER}",
                list(&rivals)
            ),
        };
        self.is_provisional().then(|| {
            format!(
                "this new cluster serves no clients until {} of the servers {} have joined it. {remedy}",
                awaited.len() / 2 + 1,
                list(&awaited)
            )
        })
    }
}
