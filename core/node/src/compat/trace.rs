//! Traces of `Input`s. They leave out the inputs and settings of later releases.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::config::{Bug, Config};
use super::convert::{each, maybe};
use super::io::Input;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::NodeConfig;
use crate::node::{Boot, NodeInput};
use crate::trace::wire::{decode_calls, encode_calls};
use crate::trace::{CallTrace, Divergence, Replayed, TraceStep, replay_calls};
use crate::wire::WireError;

#[deprecated(note = "use `CallTrace`")]
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Trace {
    pub steps: Vec<Step>,
}

#[deprecated(note = "use `TraceStep`")]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Step {
    Boot {
        config: Box<Config>,
        planted: Option<Bug>,
        boot: Boot,
        entropy: [u8; 32],
        now: Time,
    },
    Call {
        node: NodeId,
        now: Time,
        inputs: Vec<Input>,
        digest: Option<u64>,
    },
}

impl From<Trace> for CallTrace {
    fn from(trace: Trace) -> Self {
        let convert = |step| match step {
            Step::Boot {
                config,
                planted,
                boot,
                entropy,
                now,
            } => {
                let mut config = Box::new(NodeConfig::from(*config));
                config.planted = maybe(planted);
                TraceStep::Boot {
                    config,
                    boot,
                    entropy,
                    now,
                }
            }
            Step::Call {
                node,
                now,
                inputs,
                digest,
            } => TraceStep::Call {
                node,
                now,
                inputs: each(inputs),
                digest,
            },
        };
        trace.steps.into_iter().map(convert).collect()
    }
}

impl From<CallTrace> for Trace {
    fn from(trace: CallTrace) -> Self {
        // A flaw that `Bug` lacks is planted by an input in the node's first call.
        let mut unplanted = BTreeMap::new();
        let convert = |step| match step {
            TraceStep::Boot {
                mut config,
                boot,
                entropy,
                now,
            } => {
                let flaw = config.planted.take();
                let planted = maybe(flaw);
                unplanted.insert(config.id, flaw.filter(|_| planted.is_none()));
                Step::Boot {
                    config: Box::new((*config).into()),
                    planted,
                    boot,
                    entropy,
                    now,
                }
            }
            TraceStep::Call {
                node,
                now,
                inputs,
                digest,
            } => {
                let plant = unplanted.remove(&node).flatten().map(NodeInput::Plant);
                Step::Call {
                    node,
                    now,
                    inputs: each(plant.into_iter().chain(inputs)),
                    digest,
                }
            }
        };
        let steps = trace.steps.into_iter().map(convert).collect();
        Self { steps }
    }
}

#[deprecated(note = "use `replay_calls`")]
pub fn replay(trace: &Trace, only: Option<NodeId>) -> Result<Replayed, Divergence> {
    replay_calls(&trace.clone().into(), only)
}

#[deprecated(note = "use `encode_calls`")]
pub fn encode_trace(trace: &Trace) -> Vec<u8> {
    encode_calls(&trace.clone().into())
}

#[deprecated(note = "use `decode_calls`")]
pub fn decode_trace(bytes: &[u8]) -> Result<Trace, WireError> {
    match bytes.first() {
        // Without the settings of these versions, a replay would diverge.
        Some(&version) if version >= 4 => Err(WireError::Version(version)),
        _ => decode_calls(bytes).map(Trace::from),
    }
}
