//! Bytes of every released format version: a sample of each variant of each type that goes over the
//! wire or to disk, and its bytes in version 1. A changed line means a new version, not a new line:
//! the old type stays beside the new one.
//!
//! `GOLDEN=rewrite cargo test -p otterkeeper-tests golden` writes the file anew, which is right
//! only before a version's first release. The same samples, cut and altered, show that no bytes
//! make a decoder panic or allocate more memory than the input justifies.

mod flight;
mod samples;

use core::fmt::{Debug, Write};
use std::env;
use std::fs;
use std::path::Path;

use bytes::Bytes;
use otterkeeper_core::base::id::{Index, NodeId, SessionId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::Time;
use otterkeeper_core::request::{Acl, Condition, CreateMode, Expected, Op, Reply, Response};
use otterkeeper_core::wire::client::{self, ServerFrame};
use otterkeeper_core::wire::message::PeerMessage;
use otterkeeper_core::wire::{self, Rebuild, WireError, codec, format};
use otterkeeper_node::service::command::{IdleSession, LogCommand, Origin, WriteRequest};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_sim_tests::counting::peak_bytes;

use self::samples::{
    client_frames, commands, configuration, entries, identity, messages, meta, once, ops,
    server_frames, votes,
};

type Again = Box<dyn Fn(&[u8]) -> Result<Bytes, WireError>>;

/// One kind of bytes: the samples, and a function that decodes bytes and encodes the result again.
struct Kind {
    name: &'static str,
    samples: Vec<Bytes>,
    again: Again,
}

impl Kind {
    fn new<T: PartialEq + Debug + 'static>(
        name: &'static str,
        samples: Vec<T>,
        encode: fn(&T) -> Bytes,
        decode: fn(&[u8]) -> Result<T, WireError>,
    ) -> Self {
        let bytes = samples.iter().map(|sample| {
            let bytes = encode(sample);
            assert_eq!(decode(&bytes).as_ref(), Ok(sample), "{name}");
            bytes
        });
        let samples = bytes.collect();
        Self {
            name,
            samples,
            again: Box::new(move |bytes| decode(bytes).map(|value| encode(&value))),
        }
    }
}

#[test]
fn golden_bytes_are_kept() {
    let mut text = String::new();
    for kind in kinds() {
        for (number, bytes) in kind.samples.iter().enumerate() {
            let name = kind.name;
            writeln!(text, "{name} {number} {}", hex::encode(bytes)).expect("a string takes it");
        }
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("released/golden/v1.txt");
    if env::var_os("GOLDEN").is_some_and(|request| request == "rewrite") {
        fs::write(&path, &text).expect("golden/v1.txt can be written");
    }
    let golden = fs::read_to_string(&path).expect("golden/v1.txt is there");
    for (golden, line) in golden.lines().zip(text.lines()) {
        assert_eq!(golden, line, "bytes of version 1 have changed");
    }
    assert_eq!(
        golden.lines().count(),
        text.lines().count(),
        "a sample came or went"
    );
}

#[test]
fn golden_bytes_altered_do_no_harm() {
    for kind in kinds() {
        for sample in &kind.samples {
            for cut in 0..sample.len() {
                let result = try_bytes(&kind, &sample[..cut]);
                assert!(
                    result.is_err() || kind.name == "part",
                    "{} cut at {cut}",
                    kind.name
                );
            }
            let mut longer = sample.to_vec();
            longer.push(0);
            assert!(try_bytes(&kind, &longer).is_err(), "{}", kind.name);
            for place in 0..sample.len() {
                for value in [0, 1, 2, 3, 0x7F, 0x80, 0xFE, 0xFF] {
                    let mut altered = sample.to_vec();
                    altered[place] = value;
                    let _ = try_bytes(&kind, &altered);
                }
            }
            let mut other_version = sample.to_vec();
            other_version[0] = 2;
            if kind.name == "part" {
                // Versions 2 to 5 exist, and must have an item that needs them.
                for _ in 2..=5 {
                    assert_eq!(try_bytes(&kind, &other_version), Err(WireError::Malformed));
                    other_version[0] += 1;
                }
            }
            let unknown = WireError::Version(other_version[0]);
            assert_eq!(try_bytes(&kind, &other_version), Err(unknown));
        }
    }
}

#[test]
fn later_messages_keep_their_envelope() {
    // A `Forward` of one command, at the position `u64::MAX`.
    let envelope = |contents: &[u8]| {
        let length = contents.len() as u8;
        [&[1, 1, 0][..], &[0xFF; 9], &[1, 1, length], contents].concat()
    };
    let (number, sessions) = (30, vec![SessionId(5)]);
    let renewed = PeerMessage::Renewed {
        number,
        refused: sessions.clone(),
        commit: Index(9),
    };
    let gap = PeerMessage::Gap {
        stream: 1,
        taken: 2,
    };
    for (message, contents) in [
        (PeerMessage::AskLevel { number }, &[2, 0, 30][..]),
        (PeerMessage::Level { number, level: 3 }, &[2, 1, 30, 3]),
        (PeerMessage::Renew { number, sessions }, &[2, 2, 30, 1, 5]),
        (renewed, &[2, 3, 30, 1, 5, 9]),
        (gap, &[2, 4, 1, 2]),
        (PeerMessage::LongRequest, &[2, 5]),
    ] {
        let bytes = envelope(contents);
        assert_eq!(wire::encode_peer_message(&message), bytes);
        let bare = codec::encoded(format::MESSAGE, &message);
        assert!(wire::decode_peer_message(&bare).is_err());
        assert_eq!(wire::decode_peer_message(&bytes), Ok(message));
    }
    for contents in [vec![], vec![2, 90], vec![2, 255], vec![3, 5]] {
        assert_eq!(
            wire::decode_peer_message(&envelope(&contents)),
            Ok(PeerMessage::Unknown(contents.into()))
        );
    }
}

#[test]
fn an_extended_write_is_stored_as_a_standard_one_with_modifiers() {
    let (session, epoch, number) = (SessionId(3), Index(4), 5);
    let standard = wire::encode_log_command(&LogCommand::Write {
        session,
        epoch,
        number,
        ids: Vec::new(),
        request: WriteRequest::Op(Op::delete("/a", -1)),
        inherits: false,
    });
    let bytes = [&[2, 1], &standard[1..], &[1, 3, 7]].concat();
    let extended = LogCommand::Write {
        session,
        epoch,
        number,
        ids: Vec::new(),
        request: WriteRequest::Op(Op::RemoveRecursive {
            path: "/a".into(),
            limit: 7,
        }),
        inherits: false,
    };
    assert_eq!(wire::encode_log_command(&extended), bytes);
    assert_eq!(wire::decode_log_command(&bytes), Ok(extended));
}

/// They would have no stored form in a `Once`, and 0.1.6 could not decode them.
#[test]
fn neither_frames_nor_commands_of_version_1_hold_extended_operations() {
    let path_and_version = [2, b'/', b'a', 1];
    // `Check` is the fifth operation. Frames can hold the seventh, which came with level 7.
    for (position, is_valid) in (4..11).map(|position| (position, position == 4)) {
        let frame = [&[1, 7, 1, position][..], &path_and_version].concat();
        assert_eq!(
            client::decode_client(&frame).is_ok(),
            is_valid || position == 6
        );
        let command = [&[1, 3, 1, 1, 1, 0, 0, position][..], &path_and_version].concat();
        assert_eq!(wire::decode_log_command(&command).is_ok(), is_valid);
    }
}

#[test]
fn ending_a_session_has_its_own_version() {
    let bytes = [3, 0, 1, 2, 3, 9, 0];
    let command = wire::decode_log_command(&bytes).unwrap();
    assert!(matches!(
        command,
        LogCommand::EndSession {
            session: SessionId(9),
            at_once: false,
            ..
        }
    ));
    assert_eq!(wire::encode_log_command(&command), bytes[..]);
}

#[test]
fn marks_of_silence_have_their_own_version() {
    let (session, epoch) = (SessionId(9), Index(11));
    let idle = IdleSession {
        session,
        epoch,
        ms: 300,
    };
    for (bytes, command) in [
        (
            &[4, 0, 1, 9, 11, 0xAC, 2, 7][..],
            LogCommand::MarkSilent {
                sessions: vec![idle],
                calm_ms: 7,
            },
        ),
        (
            &[4, 1, 1, 9],
            LogCommand::MarkHeard {
                sessions: vec![session],
            },
        ),
        (
            &[4, 2, 1, 2, 3, 0, 1, 2, b'/', b'a', 1, 1, 11, 0],
            LogCommand::SessionlessWrite {
                origin: Origin {
                    node: NodeId(1),
                    incarnation: 2,
                    ticket: 3,
                },
                ids: Vec::new(),
                op: Op::delete("/a", -1),
                expected: Some(Expected {
                    czxid: epoch,
                    pzxid: None,
                }),
                inherits: false,
            },
        ),
    ] {
        assert_eq!(wire::encode_log_command(&command), bytes);
        assert_eq!(wire::decode_log_command(bytes), Ok(command));
    }
}

#[test]
fn conditions_and_inherited_acls_have_their_own_version() {
    let require = |condition| Op::require("/a", condition);
    let conditions =
        [Condition::Czxid, Condition::Mzxid, Condition::Pzxid].map(|kind| kind(Index(9)));
    let ops = conditions
        .into_iter()
        .chain([Condition::MayDeleteChildren])
        .map(require);
    let write = LogCommand::Write {
        session: SessionId(3),
        epoch: Index(4),
        number: 5,
        ids: Vec::new(),
        request: WriteRequest::Multi(ops.collect()),
        inherits: true,
    };
    let sessionless = LogCommand::SessionlessWrite {
        origin: Origin {
            node: NodeId(1),
            incarnation: 2,
            ticket: 3,
        },
        ids: Vec::new(),
        op: Op::create("/a", None, CreateMode::Persistent).inheriting(),
        expected: None,
        inherits: true,
    };
    let of_write = "0304050001040502 2f61 0009 0502 2f61 0109 0502 2f61 0209 0502 2f61 03";
    for (text, command) in [
        (format!("0500 {of_write}"), write),
        (
            "0501 010203 00 0002 2f61 00 011f 06706172656e74 00 00 00 00".into(),
            sessionless,
        ),
    ] {
        let bytes = hex::decode(text.replace(' ', "")).unwrap();
        assert_eq!(wire::encode_log_command(&command), bytes);
        assert_eq!(wire::decode_log_command(&bytes), Ok(command));
    }
    let in_version_1 = hex::decode(format!("0103 {of_write}").replace(' ', "")).unwrap();
    assert_eq!(
        wire::decode_log_command(&in_version_1),
        Err(WireError::Malformed)
    );
}

#[test]
fn golden_decoders_take_any_bytes() {
    let mut rng = Rng::new(28);
    let kinds = kinds();
    for round in 0..40_000_u64 {
        let mut bytes = vec![1];
        let lengths = rng.below(24);
        // Small numbers choose variants, 0xFF makes lengths huge.
        bytes.extend((0..lengths).map(|_| match rng.below(4) {
            0 => rng.below(256) as u8,
            1 => 0xFF,
            _ => rng.below(14) as u8,
        }));
        let _ = try_bytes(&kinds[round as usize % kinds.len()], &bytes);
    }
}

/// A multi in a multi, as deep as the bytes allow.
#[test]
fn golden_decoders_do_not_recurse() {
    let reply = Reply {
        zxid: Index(1),
        result: Ok(Response::Multi(vec![])),
    };
    let empty = client::encode_server(&ServerFrame::Reply { id: 1, reply });
    // Each level says: one result, which succeeded and is a multi.
    let multi = empty[empty.len() - 2];
    let mut deep = empty[..empty.len() - 1].to_vec();
    (0..1_000_000).for_each(|_| deep.extend([1, 0, multi]));
    deep.push(0);
    assert_eq!(client::decode_server(&deep), Err(WireError::Malformed));
}

/// Decodes bytes within a bounded memory. A value that was read must be encoded and read back as
/// the same value.
fn try_bytes(kind: &Kind, bytes: &[u8]) -> Result<Bytes, WireError> {
    let (result, peak) = peak_bytes(|| (kind.again)(bytes));
    assert!(
        peak <= 4_096 + 256 * bytes.len(),
        "{}: {peak} bytes for {}",
        kind.name,
        hex::encode(bytes)
    );
    if let Ok(once) = &result {
        assert_eq!(
            (kind.again)(once).as_ref(),
            Ok(once),
            "{}: {}",
            kind.name,
            hex::encode(bytes)
        );
    }
    result
}

fn kinds() -> Vec<Kind> {
    vec![
        Kind::new(
            "message",
            messages(),
            wire::encode_peer_message,
            wire::decode_peer_message,
        ),
        Kind::new(
            "command",
            commands(),
            wire::encode_log_command,
            wire::decode_log_command,
        ),
        Kind::new(
            "entry",
            entries(),
            |entry| appended(|to| wire::encode_entry(entry, to)),
            wire::decode_entry,
        ),
        Kind::new(
            "meta",
            vec![meta()],
            |meta| appended(|to| wire::encode_meta(meta, to)),
            wire::decode_meta,
        ),
        Kind::new(
            "vote",
            votes(),
            |vote| appended(|to| wire::encode_vote(vote, to)),
            wire::decode_vote,
        ),
        Kind::new(
            "client",
            client_frames(),
            client::encode_client,
            client::decode_client,
        ),
        Kind::new(
            "server",
            server_frames(),
            client::encode_server,
            client::decode_server,
        ),
        part(),
        Kind::new(
            "flight record",
            flight::records(),
            flight::write_record,
            flight::read_record,
        ),
        Kind::new(
            "flight piece",
            flight::pieces(),
            flight::write_piece,
            flight::read_piece,
        ),
    ]
}

fn appended(encode: impl FnOnce(&mut Vec<u8>)) -> Bytes {
    let mut bytes = Vec::new();
    encode(&mut bytes);
    bytes.into()
}

/// The snapshots of a fresh machine and of one with a session, an ephemeral znode and a znode with
/// null data: the layout of records and the digest are frozen too.
fn part() -> Kind {
    let mut machine = Machine::new();
    let fresh = machine.part(&[], u64::MAX).0;
    let origin = Origin {
        node: NodeId(1),
        incarnation: 77,
        ticket: 1,
    };
    let write = |number, op| {
        let (session, epoch) = (SessionId(2), Index(2));
        LogCommand::Write {
            session,
            epoch,
            number,
            ids: vec![identity()],
            request: WriteRequest::Op(op),
            inherits: false,
        }
    };
    let [_, ephemeral, sequential, ..] = &ops()[..] else {
        panic!("there are more")
    };
    let log = [
        LogCommand::Init {
            members: configuration(),
            secret: [7; 32],
            features: 1,
            max_depth: 1_024,
        },
        LogCommand::Open {
            origin,
            timeout_ms: 30_000,
            replaces: None,
        },
        write(1, ephemeral.clone()),
        write(2, sequential.clone()),
        write(
            3,
            Op::SetData {
                path: "/a0000000001".into(),
                data: None,
                version: 0,
            },
        ),
        write(
            4,
            Op::SetAcl {
                path: "/a0000000001".into(),
                acl: vec![
                    Acl::open(),
                    Acl {
                        perms: Acl::READ,
                        scheme: "sasl".into(),
                        id: "otter".into(),
                    },
                ],
                version: 0,
            },
        ),
        LogCommand::Write {
            session: SessionId(2),
            epoch: Index(2),
            number: 5,
            ids: vec![identity()],
            request: WriteRequest::Once(once()),
            inherits: false,
        },
    ];
    for (index, command) in (1..).zip(&log) {
        let stamp = Time(1_700_000_000_000_000 + index * 1_000_000);
        machine.execute(Index(index), stamp, command, &mut Vec::new());
    }
    let used = machine.part(&[], u64::MAX).0;
    let again = |bytes: &[u8]| {
        let mut rebuild = Rebuild::new();
        rebuild.add(bytes)?;
        Ok(rebuild.finish()?.part(&[], 1 << 10).0)
    };
    Kind {
        name: "part",
        samples: vec![fresh, used],
        again: Box::new(again),
    }
}

/// Limits count encoded bytes, so the length that an entry reports is the length of its bytes.
#[test]
fn golden_entries_and_messages_know_their_length() {
    for entry in entries() {
        let mut bytes = Vec::new();
        wire::encode_entry(&entry, &mut bytes);
        assert_eq!(bytes.len() as u64, 1 + entry.encoded_bytes(), "{entry:?}");
    }
    for message in messages() {
        // The bytes before it are the version and the variant of a Raft message.
        if let PeerMessage::Raft(raft) = &message {
            let bytes = wire::encode_peer_message(&message).len() as u64;
            assert_eq!(bytes, 2 + raft.encoded_bytes(), "{raft:?}");
        }
    }
}

#[test]
fn a_compressed_backup_opens() {
    let file = Bytes::from_static(include_bytes!("version-2.backup"));
    assert!(file.starts_with(b"OTTERSN2"));
    let mut rebuild = Rebuild::new();
    for part in otterkeeper_server::storage::snapshots::file::read(&file)
        .unwrap()
        .parts
    {
        rebuild.add(&part).unwrap();
    }
    let machine = rebuild.finish().unwrap();
    assert_eq!(
        machine.tree().get("/otter").unwrap().data(),
        Some(&[b'x'; 2_000][..])
    );
}
