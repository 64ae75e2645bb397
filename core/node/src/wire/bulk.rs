//! The messages that carry commands: new entries to a follower, and clients' writes to the leader. All commands of a
//! message share one piece of memory, because asking for memory for each of them is a good part of a member's work.

use alloc::vec::Vec;

use bytes::{Buf, Bytes};
use serde::Deserialize;

use super::codec::{Append, body};
use super::{format, put};
use crate::base::id::{Index, LogId, Term};
use crate::base::time::Time;
use crate::base::varint;
use crate::members::Configuration;
use crate::raft::message::{self as raft, Entry};
use crate::wire::message::Message;

/// The places of `Message::Raft` and `Message::Forward` among their siblings, and that of `raft::Message::Append`.
const RAFT: u8 = 0;
const FORWARD: u8 = 1;
const APPEND: u8 = 4;
/// The place of `raft::Payload::Command`.
const COMMAND: u8 = 1;

/// Bytes of a message for which memory is set aside for one more command, whatever their claimed number.
const SPARSE: usize = 16;

/// Unused bytes before an encoded message. Large buffers begin at a page, and a transport copies the message after a
/// short header in another one. AMD's Zen 3 copies twenty times slower to a place that lies a few bytes later in its page.
const HEADROOM: usize = 64;

/// `raft::Payload`, borrowed.
#[derive(Deserialize)]
enum Payload<'a> {
    Noop,
    Command(&'a [u8]),
    Membership(Configuration),
}

/// Reads a message with commands, which `keep` gives their memory. `None` for all others, and for bytes that are no
/// message.
pub(super) fn read(bytes: &[u8], keep: impl Fn(&[u8]) -> Bytes) -> Option<Message> {
    let rest = body(format::MESSAGE, bytes).ok()?;
    match rest {
        [RAFT, APPEND, rest @ ..] => append(&keep(rest)),
        [FORWARD, rest @ ..] => forward(&keep(rest)),
        _ => None,
    }
}

/// The bytes of a message with commands; `None` for all others.
pub(super) fn write(message: &Message) -> Option<Bytes> {
    let out = match message {
        Message::Raft(
            append @ raft::Message::Append {
                term,
                prev,
                entries,
                commit,
            },
        ) => {
            // Before a message of Raft, which knows its length, stand the version and the variant.
            let mut out = buffer(2 + append.encoded_bytes() as usize);
            out.extend_from_slice(&[format::MESSAGE.version, RAFT, APPEND]);
            put([term.0, prev.term.0, prev.index.0], &mut out);
            put([entries.len() as u64], &mut out);
            for Entry { id, stamp, payload } in entries {
                put([id.term.0, id.index.0, stamp.0], &mut out);
                match payload {
                    raft::Payload::Command(command) => {
                        out.push(COMMAND);
                        put_bytes(command, &mut out);
                    }
                    payload => {
                        let end = postcard::serialize_with_flavor(payload, Append(&mut out));
                        // Fails only if a value refuses to be serialised; ours do not.
                        debug_assert!(end.is_ok());
                    }
                }
            }
            put([commit.0], &mut out);
            out
        }
        Message::Forward {
            stream,
            at,
            commands,
        } => {
            let lengths = commands
                .iter()
                .map(|command| varint::LONGEST + command.len());
            let mut out = buffer(4 * varint::LONGEST + lengths.sum::<usize>());
            out.extend_from_slice(&[format::MESSAGE.version, FORWARD]);
            put([*stream, *at, commands.len() as u64], &mut out);
            for command in commands {
                put_bytes(command, &mut out);
            }
            out
        }
        _ => return None,
    };
    let mut bytes = Bytes::from(out);
    bytes.advance(HEADROOM);
    Some(bytes)
}

/// Memory for a message of at most this length, filled up to the place where the message begins.
fn buffer(length: usize) -> Vec<u8> {
    let mut out = Vec::with_capacity(HEADROOM + length);
    out.resize(HEADROOM, 0);
    out
}

fn put_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    put([bytes.len() as u64], out);
    out.extend_from_slice(bytes);
}

fn append(message: &Bytes) -> Option<Message> {
    let ((term, prev, count), mut rest) = take::<(Term, LogId, usize)>(message)?;
    let mut entries = Vec::with_capacity(count.min(rest.len() / SPARSE + 1));
    for _ in 0..count {
        let ((id, stamp, payload), behind) = take::<(LogId, Time, Payload<'_>)>(rest)?;
        let payload = match payload {
            Payload::Noop => raft::Payload::Noop,
            Payload::Command(command) => raft::Payload::Command(message.slice_ref(command)),
            Payload::Membership(configuration) => raft::Payload::Membership(configuration),
        };
        entries.push(Entry { id, stamp, payload });
        rest = behind;
    }
    let (commit, []) = take::<Index>(rest)? else {
        return None;
    };
    Some(Message::Raft(raft::Message::Append {
        term,
        prev,
        entries,
        commit,
    }))
}

fn forward(message: &Bytes) -> Option<Message> {
    let ((stream, at, count), mut rest) = take::<(u64, u64, usize)>(message)?;
    let mut commands = Vec::with_capacity(count.min(rest.len() / SPARSE + 1));
    for _ in 0..count {
        let (command, behind) = take::<&[u8]>(rest)?;
        commands.push(message.slice_ref(command));
        rest = behind;
    }
    rest.is_empty().then_some(Message::Forward {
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
    use crate::wire::codec::{decoded, encoded};
    use crate::wire::encode_message;

    fn read(bytes: &[u8]) -> Option<Message> {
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

    fn messages() -> impl Strategy<Value = Message> {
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
                Message::Raft(raft::Message::Append {
                    term: Term(term),
                    prev,
                    entries,
                    commit: Index(commit),
                })
            }),
            (number(), number(), commands).prop_map(|(stream, at, commands)| Message::Forward {
                stream,
                at,
                commands: commands.into_iter().map(Bytes::from).collect(),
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
            let bytes = encode_message(&message);
            prop_assert_eq!(&bytes, &encoded(format::MESSAGE, &message));
            prop_assert_eq!(read(&bytes), Some(message));
            let part = &bytes[..cut.index(bytes.len())];
            prop_assert_eq!(read(part), None);
            // What this reader takes, the types take too, with the same meaning.
            let mut damaged = bytes.to_vec();
            *wrong.0.get_mut(&mut damaged) = wrong.1;
            if let Some(message) = read(&damaged) {
                prop_assert_eq!(decoded(format::MESSAGE, &damaged), Ok(message));
            }
        }
    }
}
