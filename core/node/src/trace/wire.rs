//! Bytes of a trace file. A file may come from anywhere, so every input gives a trace or an error.
//!
//! Version 2 has more inputs than version 1, and after the steps a list with the later settings of each boot.
//! Version 3 adds a list that says which boots were lean.

#![allow(deprecated, reason = "`Trace` defines versions 1 to 3")]

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::time::Span;
use crate::config::Config;
use crate::node::Input;
use crate::trace::{CallTrace, Step, Trace};
use crate::wire::WireError;
use crate::wire::codec::{decoded, encode};
use crate::wire::format::{self, Format};

#[allow(deprecated)]
pub use crate::compat::trace::{decode_trace, encode_trace};

/// Traces without the inputs of version 2. They are still written so, for earlier programs.
const EARLIER: Format = Format {
    version: 1,
    ..format::TRACE
};

/// Traces without lean nodes.
const SECOND: Format = Format {
    version: 2,
    ..format::TRACE
};

/// A trace as a file, in the oldest version that can hold it.
#[must_use]
pub fn encode_calls(trace: &CallTrace) -> Vec<u8> {
    let trace = &Trace::from(trace.clone());
    let mut out = Vec::new();
    let later: Vec<Later> = boots(trace).map(Later::of).collect();
    let lean: Vec<bool> = boots(trace).map(|config| config.lean).collect();
    if lean.contains(&true) {
        encode(format::TRACE, &(trace, later, lean), &mut out);
    } else if trace.steps.iter().any(needs_version_2) {
        encode(SECOND, &(trace, later), &mut out);
    } else {
        encode(EARLIER, trace, &mut out);
    }
    out
}

/// The settings that version 1 lacks.
#[derive(Serialize, Deserialize, Clone, Copy, PartialEq, Eq, Default)]
struct Later {
    gives_way: bool,
    spares_messages: bool,
    batch_wait: Span,
    reserve_wait: Span,
    apply_later_from: u32,
    requests_per_second: u32,
    watches_per_connection: u32,
    ephemerals_per_session: u32,
}

impl Later {
    fn of(config: &Config) -> Self {
        Self {
            gives_way: config.gives_way,
            spares_messages: config.spares_messages,
            batch_wait: config.batch_wait,
            reserve_wait: config.reserve_wait,
            apply_later_from: config.apply_later_from,
            requests_per_second: config.requests_per_second,
            watches_per_connection: config.watches_per_connection,
            ephemerals_per_session: config.ephemerals_per_session,
        }
    }

    fn set(self, config: &mut Config) {
        config.gives_way = self.gives_way;
        config.spares_messages = self.spares_messages;
        config.batch_wait = self.batch_wait;
        config.reserve_wait = self.reserve_wait;
        config.apply_later_from = self.apply_later_from;
        config.requests_per_second = self.requests_per_second;
        config.watches_per_connection = self.watches_per_connection;
        config.ephemerals_per_session = self.ephemerals_per_session;
    }
}

/// The settings of each boot.
fn boots(trace: &Trace) -> impl Iterator<Item = &Config> {
    trace.steps.iter().filter_map(|step| match step {
        Step::Boot { config, .. } => Some(&**config),
        Step::Call { .. } => None,
    })
}

/// Reads a trace from a file.
///
/// # Errors
/// If the file has an unknown version, is damaged, or goes on after the end of the trace.
pub fn decode_calls(bytes: &[u8]) -> Result<CallTrace, WireError> {
    if bytes.first() == Some(&EARLIER.version) {
        return decoded::<Trace>(EARLIER, bytes).map(CallTrace::from);
    }
    let (mut trace, later, lean): (Trace, Vec<Later>, Vec<bool>) =
        if bytes.first() == Some(&SECOND.version) {
            let (trace, later): (_, Vec<Later>) = decoded(SECOND, bytes)?;
            let lean = later.iter().map(|_| false).collect();
            (trace, later, lean)
        } else {
            decoded(format::TRACE, bytes)?
        };
    if boots(&trace).count() != later.len() || later.len() != lean.len() {
        return Err(WireError::Malformed);
    }
    let mut settings = later.into_iter().zip(lean);
    for step in &mut trace.steps {
        if let Step::Boot { config, .. } = step {
            let (later, lean) = settings.next().unwrap_or_default();
            later.set(config);
            config.lean = lean;
        }
    }
    Ok(trace.into())
}

/// Whether a step has an input or a setting that version 1 lacks.
fn needs_version_2(step: &Step) -> bool {
    let is_new =
        |input: &Input| matches!(input, Input::ReadyReply { .. } | Input::Identified { .. });
    match step {
        Step::Boot { config, .. } => Later::of(config) != Later::default(),
        Step::Call { inputs, .. } => inputs.iter().any(is_new),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{Index, NodeId};
    use crate::base::time::Time;
    use crate::node::Boot;
    use crate::raft::message::Vote;
    use alloc::boxed::Box;
    use alloc::vec;

    #[test]
    fn a_trace_has_the_oldest_version_that_can_hold_it() {
        let trace = |input| Trace {
            steps: vec![Step::Call {
                node: NodeId(1),
                now: Time(1),
                inputs: vec![input],
                digest: None,
            }],
        };
        let old = trace(Input::PeerLost { peer: NodeId(2) });
        let new = trace(Input::Identified {
            question: 1,
            replica: None,
        });
        for (trace, version) in [(old, 1), (new, 2)] {
            let bytes = encode_trace(&trace);
            assert_eq!(bytes[0], version);
            assert_eq!(decode_trace(&bytes), Ok(trace));
        }
        assert_eq!(decode_trace(&[4]), Err(WireError::Version(4)));

        let mut config = Config::new(NodeId(1), vec![NodeId(1)]);
        config.gives_way = true;
        config.batch_wait = Span(9);
        config.reserve_wait = Span(11);
        config.apply_later_from = 12;
        config.watches_per_connection = 7;
        let boot = Step::Boot {
            config: Box::new(config),
            planted: None,
            boot: Boot {
                vote: Vote::default(),
                commit_hint: Index(0),
                snapshot: None,
                log: vec![],
            },
            entropy: [7; 32],
            now: Time(1),
        };
        let mut trace = Trace { steps: vec![boot] };
        for (lean, version) in [(false, 2), (true, 3)] {
            if let Step::Boot { config, .. } = &mut trace.steps[0] {
                config.lean = lean;
            }
            let bytes = encode_trace(&trace);
            assert_eq!(bytes[0], version);
            assert_eq!(decode_trace(&bytes).as_ref(), Ok(&trace));
        }
    }
}
