//! Decodes the messages that carry commands: new entries to a follower, and clients' writes to the
//! leader. All commands of a message share one buffer, so a member does not allocate for each
//! write, and long messages are not copied.
//!
//! This saves 4.8 % of the instructions of `core/benches/step.rs`, and 85 % of the allocations in
//! large batches.

use alloc::vec::Vec;

use bytes::Bytes;
use serde::Deserialize;

use super::codec::body;
use super::format;
use crate::base::id::{Index, LogId, Term};
use crate::base::time::Time;
use crate::members::Configuration;
use crate::raft::message::{self as raft, Entry};
use crate::wire::message::PeerMessage;

/// The variant indexes of `PeerMessage::Raft`, `PeerMessage::Forward` and `raft::Message::Append`.
const RAFT: u8 = 0;
const FORWARD: u8 = 1;
const APPEND: u8 = 4;

/// At most one command is preallocated per this many bytes of input, whatever count the message
/// claims.
const SPARSE: usize = 16;

/// `raft::Payload`, borrowed.
#[derive(Deserialize)]
enum Payload<'a> {
    Noop,
    Command(&'a [u8]),
    Membership(Configuration),
}

/// Decodes a message with commands, using `keep` to store their bytes. Returns `None` for other
/// messages and for invalid input.
pub(super) fn read(bytes: &[u8], keep: impl Fn(&[u8]) -> Bytes) -> Option<PeerMessage> {
    let rest = body(format::MESSAGE, bytes).ok()?;
    match rest {
        [RAFT, APPEND, rest @ ..] => append(&keep(rest)),
        [FORWARD, rest @ ..] => forward(&keep(rest)),
        _ => None,
    }
}

fn append(message: &Bytes) -> Option<PeerMessage> {
    let ((term, prev, count), mut rest) = take::<(Term, LogId, usize)>(message)?;
    let mut entries = Vec::with_capacity(count.min(rest.len() / SPARSE + 1));
    for _ in 0..count {
        let ((id, stamp, payload), after) = take::<(LogId, Time, Payload<'_>)>(rest)?;
        let payload = match payload {
            Payload::Noop => raft::Payload::Noop,
            Payload::Command(command) => raft::Payload::Command(message.slice_ref(command)),
            Payload::Membership(configuration) => raft::Payload::Membership(configuration),
        };
        entries.push(Entry { id, stamp, payload });
        rest = after;
    }
    let (commit, []) = take::<Index>(rest)? else {
        return None;
    };
    Some(PeerMessage::Raft(raft::Message::Append {
        term,
        prev,
        entries,
        commit,
    }))
}

fn forward(message: &Bytes) -> Option<PeerMessage> {
    let ((stream, at, count), mut rest) = take::<(u64, u64, usize)>(message)?;
    let mut commands = Vec::with_capacity(count.min(rest.len() / SPARSE + 1));
    for _ in 0..count {
        let (command, after) = take::<&[u8]>(rest)?;
        commands.push(message.slice_ref(command));
        rest = after;
    }
    rest.is_empty().then_some(PeerMessage::Forward {
        stream,
        at,
        commands,
    })
}

fn take<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<(T, &'a [u8])> {
    postcard::take_from_bytes(bytes).ok()
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use proptest::prelude::*;

    use super::*;
    use crate::base::id::NodeId;
    use crate::wire::codec::decoded;
    use crate::wire::encode_peer_message;

    fn read(bytes: &[u8]) -> Option<PeerMessage> {
        super::read(bytes, Bytes::copy_from_slice)
    }

    fn payloads() -> impl Strategy<Value = raft::Payload> {
        let bytes = proptest::collection::vec(any::<u8>(), 0..200);
        prop_oneof![
            1 => Just(raft::Payload::Noop),
            9 => bytes.prop_map(|bytes| raft::Payload::Command(bytes.into())),
            1 => any::<u64>().prop_map(|id| {
                raft::Payload::Membership(Configuration::of_voters(vec![NodeId(id)]))
            }),
        ]
    }

    fn messages() -> impl Strategy<Value = PeerMessage> {
        let number = || prop_oneof![0..200_u64, any::<u64>()];
        let id = move || {
            (number(), number()).prop_map(|(term, index)| LogId {
                term: Term(term),
                index: Index(index),
            })
        };
        let entry = (id(), number(), payloads()).prop_map(|(id, stamp, payload)| Entry {
            id,
            stamp: Time(stamp),
            payload,
        });
        let entries = proptest::collection::vec(entry, 0..5);
        let commands =
            proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..200), 0..5);
        prop_oneof![
            (number(), id(), entries, number()).prop_map(|(term, prev, entries, commit)| {
                PeerMessage::Raft(raft::Message::Append {
                    term: Term(term),
                    prev,
                    entries,
                    commit: Index(commit),
                })
            }),
            (number(), number(), commands).prop_map(|(stream, at, commands)| {
                PeerMessage::Forward {
                    stream,
                    at,
                    commands: commands.into_iter().map(Bytes::from).collect(),
                }
            }),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(300))]

        #[test]
        fn messages_are_read_as_their_types_say(
            message in messages(),
            cut in any::<prop::sample::Index>(),
            wrong in any::<(prop::sample::Index, u8)>(),
        ) {
            let bytes = encode_peer_message(&message);
            prop_assert_eq!(read(&bytes), Some(message));
            let part = &bytes[..cut.index(bytes.len())];
            prop_assert_eq!(read(part), None);
            // Whatever this reader accepts, the derived decoder accepts too, with the same result.
            let mut damaged = bytes.to_vec();
            *wrong.0.get_mut(&mut damaged) = wrong.1;
            if let Some(message) = read(&damaged) {
                prop_assert_eq!(decoded(format::MESSAGE, &damaged), Ok(message));
            }
        }
    }
}
