//! A cluster that `restore`, `recover` or an import has made. It serves no clients until a majority of its peer list has joined
//! it. Each server belongs to one cluster, so of several clusters with the same list at most one ever serves.

use core::time::Duration;

use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::node::Notice;
use tokio::task::spawn_local;
use tokio::time::sleep;

use super::Peers;
use super::handshake::Hello;
use crate::driver::NodeHandle;

const CHECK_EVERY: Duration = Duration::from_millis(10);

/// The way out of two clusters that were meant to be one.
pub(crate) const KEEP_ONE_CLUSTER: &str = "keep one of them. Stop the servers of the other, move their data directories aside, \
    start them again, and run `otterkeeper cluster add`";

impl Peers {
    pub(super) fn is_provisional(&self) -> bool {
        !self.0.awaited.borrow().is_empty()
    }

    /// Keeps clients away from the node for as long as the cluster is provisional.
    pub(super) fn serve_once_established(&self, hub: NodeHandle) {
        self.establish_if_joined(&hub);
        if !self.is_provisional() {
            return;
        }
        hub.notify(Notice::Provisional(true));
        let peers = self.clone();
        spawn_local(async move {
            while peers.is_provisional() {
                sleep(CHECK_EVERY).await;
                peers.establish_if_joined(&hub);
            }
            tracing::info!("a majority of the peer list has joined: clients are served");
            hub.notify(Notice::Provisional(false));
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
    pub(super) fn establish(&self) {
        if !self.0.awaited.take().is_empty()
            && let Err(error) = self.0.data.set_awaited(None)
        {
            tracing::warn!("the file provisional in the data directory cannot be removed: {error}");
        }
    }

    /// Makes a new member wait for the same majority as the member that sent `hello`.
    pub(super) fn inherit_awaited(&self, hello: &Hello) -> Result<(), String> {
        let awaited = Some(&hello.awaited[..]).filter(|awaited| !awaited.is_empty());
        let stored = self.0.data.set_awaited(awaited);
        stored.map_err(|error| format!("the data directory cannot be written: {error}"))?;
        self.0.awaited.replace(hello.awaited.clone());
        Ok(())
    }

    /// Notes which of the servers that have answered a greeting belong to another cluster.
    pub(super) fn note_rivals<'a>(&self, answers: impl Iterator<Item = &'a Hello>) {
        let Some(ours) = self.cluster() else { return };
        let is_rival = |hello: &&Hello| {
            hello
                .cluster
                .as_ref()
                .is_some_and(|theirs| theirs.id.to_string() != ours)
        };
        let rivals: Vec<NodeId> = answers.filter(is_rival).map(|hello| hello.from).collect();
        if self.0.rivals.replace(rivals.clone()) != rivals
            && let Some(sentence) = self.waits_for_majority()
        {
            tracing::warn!("{sentence}");
        }
    }

    /// What an operator must do before a provisional cluster serves.
    pub(super) fn waits_for_majority(&self) -> Option<String> {
        let (awaited, rivals) = (self.0.awaited.borrow(), self.0.rivals.borrow());
        let list = |ids: &[NodeId]| {
            ids.iter()
                .map(NodeId::to_string)
                .collect::<Vec<_>>()
                .join(", ")
        };
        let remedy = match rivals.is_empty() {
            true => {
                "Start the others with empty data directories, and run `otterkeeper cluster add`"
                    .to_owned()
            }
            false => format!(
                "Some of them ({}) belong to another cluster: {KEEP_ONE_CLUSTER}",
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
