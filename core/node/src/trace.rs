//! Recorded runs. A trace holds the calls that each node received: its boots, and each `handle`
//! with the time and the inputs.
//!
//! Outputs are computed again on replay. A message is an input of its receiver, so the calls of one
//! node can be replayed on their own. Digests along the way show where a replay diverges.

pub mod wire;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::NodeConfig;
use crate::node::{Boot, Node, NodeInput, NodeOutput};

/// The number of calls of one node between two recorded digests.
pub const DIGEST_EVERY: u64 = 64;

/// A recorded run of one or several nodes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct CallTrace {
    /// The steps of all nodes, in the order in which they happened.
    pub steps: Vec<TraceStep>,
}

impl FromIterator<TraceStep> for CallTrace {
    fn from_iter<I: IntoIterator<Item = TraceStep>>(steps: I) -> Self {
        let steps = steps.into_iter().collect();
        Self { steps }
    }
}

/// One recorded event of a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TraceStep {
    /// The node booted. If it was running before, the earlier process had ended.
    Boot {
        /// The node's settings, which include its ID.
        config: Box<NodeConfig>,
        /// The state on the node's disk.
        boot: Boot,
        /// The random bytes that the node got.
        entropy: [u8; 32],
        /// The time of the boot.
        now: Time,
    },
    /// The node's `handle` was called.
    Call {
        /// The ID of the node.
        node: NodeId,
        /// The time of the call.
        now: Time,
        /// The inputs of the call.
        inputs: Vec<NodeInput>,
        /// The node's digest after the call; `None` for most calls, because a digest costs time.
        digest: Option<u64>,
    },
}

/// The result of a complete replay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Replayed {
    /// The number of calls of `handle`.
    pub calls: u64,
    /// The number of recorded digests, all of which the replay reproduced.
    pub digests: u64,
    /// Each node's digest at the end.
    pub nodes: BTreeMap<NodeId, u64>,
}

/// Why a replay stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Divergence {
    /// A node refused its recorded boot state.
    Boot {
        /// The position of the step in the trace.
        step: usize,
        /// The node's error text.
        why: String,
    },
    /// A call names a node that has not booted.
    NotBooted {
        /// The position of the step in the trace.
        step: usize,
    },
    /// A digest differs from the recorded one.
    Digest {
        /// The position of the step in the trace.
        step: usize,
        /// The recorded digest.
        recorded: u64,
        /// The digest of the replay.
        found: u64,
    },
}

/// Replays the calls of one node, or of all nodes.
///
/// # Errors
/// The first step at which the replay diverges from the recording.
pub fn replay_calls(trace: &CallTrace, only: Option<NodeId>) -> Result<Replayed, Divergence> {
    let mut nodes: BTreeMap<NodeId, Node> = BTreeMap::new();
    let mut out = Vec::new();
    let (mut calls, mut digests) = (0, 0);
    for (step, recorded) in trace.steps.iter().enumerate() {
        match recorded {
            TraceStep::Boot {
                config,
                boot,
                entropy,
                now,
            } => {
                if only.is_some_and(|only| only != config.id) {
                    continue;
                }
                let config = (**config).clone();
                let id = config.id;
                let node = Node::new(config, boot.clone(), *entropy, *now)
                    .map_err(|why| Divergence::Boot { step, why: why.0 })?;
                nodes.insert(id, node);
            }
            TraceStep::Call {
                node: id,
                now,
                inputs,
                digest,
            } => {
                if only.is_some_and(|only| only != *id) {
                    continue;
                }
                let Some(node) = nodes.get_mut(id) else {
                    return Err(Divergence::NotBooted { step });
                };
                node.handle(*now, inputs.iter().cloned(), &mut out);
                for output in out.drain(..) {
                    // Each of these holds a frozen copy of the state until it is taken.
                    if let NodeOutput::DeferredReply { conn, .. } = output {
                        node.take_deferred(conn);
                    }
                }
                calls += 1;
                if let Some(recorded) = *digest {
                    let found = node.digest();
                    digests += 1;
                    if found != recorded {
                        return Err(Divergence::Digest {
                            step,
                            recorded,
                            found,
                        });
                    }
                }
            }
        }
    }
    let nodes = nodes
        .iter()
        .map(|(id, node)| (*id, node.digest()))
        .collect();
    Ok(Replayed {
        calls,
        digests,
        nodes,
    })
}
