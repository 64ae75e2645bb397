//! The encoding of a trace file. A file may come from anywhere, so every input gives a trace or an
//! error.
//!
//! The steps come first. Each version after the first appends a list with the settings that it
//! added, one item for each boot. Version 2 also has more inputs.

pub(crate) mod input;
mod settings;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use self::input::StoredInput;
use self::settings::{Group, Version1, Version2, Version3, Version4, boot_flaws};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::NodeConfig;
use crate::node::{Boot, NodeInput};
use crate::trace::{CallTrace, TraceStep};
use crate::wire::WireError;
use crate::wire::codec::append;
use crate::wire::format::TRACE;

/// A [`TraceStep`]. The number in a boot is an index into [`boot_flaws`].
#[derive(Serialize, Deserialize)]
enum StoredStep {
    Boot(Box<Version1>, Option<usize>, Boot, [u8; 32], Time),
    Call(NodeId, Time, Vec<StoredInput>, Option<u64>),
}

/// A trace as a file.
#[must_use]
pub fn encode_calls(trace: &CallTrace) -> Vec<u8> {
    let mut out = Vec::from([TRACE.version]);
    append(&store(trace), &mut out);
    append(&settings::<Version2>(trace), &mut out);
    append(&settings::<Version3>(trace), &mut out);
    append(&settings::<Version4>(trace), &mut out);
    out
}

/// Reads a trace from a file.
///
/// # Errors
/// If the file has an unknown version, is damaged, or continues after the end of the trace.
pub fn decode_calls(bytes: &[u8]) -> Result<CallTrace, WireError> {
    let (&version, mut rest) = bytes.split_first().ok_or(WireError::Empty)?;
    if !(1..=TRACE.version).contains(&version) {
        return Err(WireError::Version(version));
    }
    let steps = take::<Vec<StoredStep>>(&mut rest)?.into_iter();
    let mut trace = steps.map(StoredStep::restore).collect::<Result<_, _>>()?;
    take_settings::<Version2>(version >= 2, &mut rest, &mut trace)?;
    take_settings::<Version3>(version >= 3, &mut rest, &mut trace)?;
    take_settings::<Version4>(version >= 4, &mut rest, &mut trace)?;
    if rest.is_empty() {
        Ok(trace)
    } else {
        Err(WireError::Trailing)
    }
}

fn store(trace: &CallTrace) -> Vec<StoredStep> {
    // A flaw that a boot cannot store is planted by an input in the node's first call.
    let mut unplanted = BTreeMap::new();
    let store = |step| match step {
        TraceStep::Boot {
            config,
            boot,
            entropy,
            now,
        } => {
            let flaw = boot_flaws()
                .iter()
                .position(|flaw| config.planted == Some(*flaw));
            unplanted.insert(config.id, config.planted.filter(|_| flaw.is_none()));
            StoredStep::Boot(Box::new(Version1::of(&config)), flaw, boot, entropy, now)
        }
        TraceStep::Call {
            node,
            now,
            inputs,
            digest,
        } => {
            let plant = unplanted.remove(&node).flatten().map(NodeInput::Plant);
            let inputs = plant.into_iter().chain(inputs).map(StoredInput::of);
            StoredStep::Call(node, now, inputs.collect(), digest)
        }
    };
    trace.steps.iter().cloned().map(store).collect()
}

impl StoredStep {
    fn restore(self) -> Result<TraceStep, WireError> {
        Ok(match self {
            Self::Boot(settings, flaw, boot, entropy, now) => {
                let mut config = Box::new(NodeConfig::new(NodeId(0), Vec::new()));
                settings.apply(&mut config);
                if let Some(index) = flaw {
                    config.planted = Some(*boot_flaws().get(index).ok_or(WireError::Malformed)?);
                }
                TraceStep::Boot {
                    config,
                    boot,
                    entropy,
                    now,
                }
            }
            Self::Call(node, now, inputs, digest) => {
                let inputs = inputs.into_iter().map(StoredInput::restore);
                TraceStep::Call {
                    node,
                    now,
                    inputs: inputs.collect::<Result<_, _>>()?,
                    digest,
                }
            }
        })
    }
}

/// One group of settings for each boot.
fn settings<G: Group>(trace: &CallTrace) -> Vec<G> {
    let group = |step: &TraceStep| match step {
        TraceStep::Boot { config, .. } => Some(G::of(config)),
        TraceStep::Call { .. } => None,
    };
    trace.steps.iter().filter_map(group).collect()
}

/// Gives each boot its group of settings: from the file if it is stored there, or else the default.
fn take_settings<G: Group + Default + DeserializeOwned>(
    is_stored: bool,
    rest: &mut &[u8],
    trace: &mut CallTrace,
) -> Result<(), WireError> {
    if is_stored && take::<usize>(rest)? != settings::<G>(trace).len() {
        return Err(WireError::Malformed);
    }
    for step in &mut trace.steps {
        if let TraceStep::Boot { config, .. } = step {
            let group = if is_stored { take(rest)? } else { G::default() };
            group.apply(config);
        }
    }
    Ok(())
}

fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Result<T, WireError> {
    let (value, rest) = postcard::take_from_bytes(bytes).map_err(|_| WireError::Malformed)?;
    *bytes = rest;
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::Index;
    use crate::base::time::Span;
    use crate::raft::message::Vote;
    use alloc::vec;

    #[test]
    fn a_trace_is_read_back_whole_or_refused() {
        let trace = |input| CallTrace {
            steps: vec![TraceStep::Call {
                node: NodeId(1),
                now: Time(1),
                inputs: vec![input],
                digest: None,
            }],
        };
        let old = trace(NodeInput::PeerLost { peer: NodeId(2) });
        let new = trace(NodeInput::Identified {
            question: 1,
            replica: None,
        });
        for trace in [old, new] {
            let bytes = encode_calls(&trace);
            assert_eq!(bytes[0], 4);
            assert_eq!(decode_calls(&bytes), Ok(trace));
        }
        for unknown in [0, TRACE.version + 1] {
            assert_eq!(decode_calls(&[unknown]), Err(WireError::Version(unknown)));
        }

        let mut config = NodeConfig::new(NodeId(1), vec![NodeId(1)]);
        config.gives_way = true;
        config.batch_wait = Span(9);
        config.reserve_wait = Span(11);
        config.apply_later_from = 12;
        config.watches_per_connection = 7;
        let boot = TraceStep::Boot {
            config: Box::new(config),
            boot: Boot {
                vote: Vote::default(),
                commit_hint: Index(0),
                snapshot: None,
                log: vec![],
            },
            entropy: [7; 32],
            now: Time(1),
        };
        let mut trace = CallTrace { steps: vec![boot] };
        for (server_mode, grace) in [(false, 0), (true, 0), (false, 5)] {
            if let TraceStep::Boot { config, .. } = &mut trace.steps[0] {
                config.server_mode = server_mode;
                config.outage_grace = Span(grace);
            }
            let bytes = encode_calls(&trace);
            assert_eq!(decode_calls(&bytes).as_ref(), Ok(&trace));
            for end in 1..bytes.len() {
                assert_eq!(decode_calls(&bytes[..end]), Err(WireError::Malformed));
            }
            assert_eq!(
                decode_calls(&[bytes, vec![0]].concat()),
                Err(WireError::Trailing)
            );
        }
    }
}
