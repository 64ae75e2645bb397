//! Decoding of arbitrary bytes, and of requests that are made at random.

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::DataNow;
use otterkeeper_node::request::{Error, Op, Read, ReadKind, Reply, Request, Response, Stat};
use otterkeeper_node::service::path;
use proptest::prelude::*;

use crate::api::zookeeper::decode::{self, Packet, op};
use crate::api::zookeeper::encode;
use crate::net::jute::Write;

proptest! {
    #[test]
    fn any_bytes_decode_or_fail(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let frame = Bytes::from(bytes);
        let _ = decode::hello(&frame);
        let _ = decode::packet(&frame);
    }

    #[test]
    fn any_body_of_a_known_operation_decodes_or_fails(
        op in prop::sample::select(vec![
            1, 2, 3, 4, 5, 8, 9, 12, 14, 15, 17, 18, 19, 21, 22, 101, 103, 104, 105, 106,
        ]),
        body in prop::collection::vec(prop_oneof![Just(0_u8), Just(1), Just(255), any::<u8>()], 0..200),
    ) {
        let mut bytes = vec![0, 0, 0, 1, 0, 0, 0, op];
        bytes.extend(body);
        let _ = decode::packet(&Bytes::from(bytes));
    }

    #[test]
    fn a_set_data_round_trips(
        path in "/[a-z]{0,9}",
        data in prop::option::of(prop::collection::vec(any::<u8>(), 0..100)),
        version: i32,
    ) {
        let mut bytes = Vec::new();
        bytes.int(7);
        bytes.int(5);
        bytes.text(&path);
        bytes.buffer(data.as_deref());
        bytes.int(version);
        let set = Op::SetData { path, data: data.map(Bytes::from), version };
        let packet = Packet { xid: 7, op: 5, body: Ok(Request::Write(set)) };
        prop_assert_eq!(decode::packet(&Bytes::from(bytes)), Ok(packet));
    }

    #[test]
    fn a_get_data_has_the_same_meaning_on_the_short_way(
        path in prop_oneof![3 => "(/[a\u{e9}]{0,5}){0,3}", 1 => Just(path::CONFIG.to_owned())],
        op in prop_oneof![9 => Just(op::GET_DATA), 1 => Just(op::EXISTS)],
        watch: bool,
        left in 0..60_usize,
        data in prop::option::of(prop::collection::vec(any::<u8>(), 0..50)),
        fails: bool,
    ) {
        let mut bytes = Vec::new();
        bytes.int(7);
        bytes.int(op);
        bytes.text(&path);
        bytes.bool(watch);
        bytes.truncate(left);
        let short = decode::get_data(&bytes);
        let is_usual = op == op::GET_DATA && !watch && !path.is_empty() && path != path::CONFIG;
        prop_assert_eq!(short.is_some(), is_usual && bytes.len() == 13 + path.len());
        let packet = decode::packet(&Bytes::from(bytes.clone()));
        if let Some((xid, path)) = short {
            let read = Read { kind: ReadKind::Data, path: path.into(), watch: false };
            prop_assert_eq!(packet, Ok(Packet { xid, op, body: Ok(Request::Read(read)) }));
        }

        let (zxid, stat) = (Index(9), Stat::default());
        let short = DataNow {
            zxid,
            result: if fails { Err(Error::NoNode) } else { Ok((data.as_deref(), stat)) },
        };
        let result = if fails { Err(Error::NoNode) } else { Ok(Response::Data { data: data.clone().map(Bytes::from), stat }) };
        let (mut out, mut expected) = (Vec::new(), Vec::new());
        encode::data(&mut out, 7, &short);
        encode::reply(&mut expected, 7, op::GET_DATA, &Reply { zxid, result });
        prop_assert_eq!(out, expected);
    }
}
