//! Loads the tree and replays the log on another thread, so that probes are answered meanwhile.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::anyhow;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::config::NodeConfig;
use otterkeeper_node::node::{Boot, Node};

use crate::maintenance::memory;
use crate::os::background;
use crate::storage::{identity, store};

pub(super) async fn node(
    data: PathBuf,
    config: NodeConfig,
    boot: Boot,
    now: Time,
) -> anyhow::Result<Node> {
    let entropy = identity::random()?;
    if boot.snapshot.is_none() && boot.log.is_empty() {
        return Node::new(config, boot, entropy, now).map_err(|error| anyhow!(error.0));
    }
    // Reading the log leaves buffers behind, and replaying it leaves the blocks that it replaces.
    // Both would add to the peak of a member that goes on to receive a snapshot.
    memory::release().await;
    let load = move || {
        let begun = Instant::now();
        let mut node = store::load(&data, boot, |boot, parts| {
            Node::load(config, boot, parts, entropy, now)
        })?;
        let entries = node.view().commit().0 - node.view().applied().0;
        tracing::info!("replaying {entries} log entries");
        node.replay().map_err(|error| anyhow!(error.0))?;
        let znodes = node.view().machine().tree().count();
        tracing::info!("loaded {znodes} znodes in {:.1?}", begun.elapsed());
        Ok(node)
    };
    let node = background::run("load", load).await?;
    memory::release().await;
    node
}
