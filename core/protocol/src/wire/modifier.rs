//! How commands and traces store the operations that ZooKeeper lacks: as a standard request, and a
//! list with one modifier for each of its parts.

use alloc::string::String;
use alloc::vec::Vec;
use core::{iter, mem};

use serde::{Deserialize, Serialize};

use crate::request::{Batch, Expected, NodeRequest, Op, Query, Read, ReadKind, Request};

/// Modifiers are stored by position, so new ones go last.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Modifier {
    Plain,
    CreateIfNotExists,
    CheckNotExists,
    RemoveRecursive { limit: u32 },
    FilteredList { ephemeral: bool },
    Resume { seen: u32 },
    Sessionless { expected: Option<Expected> },
}

/// The stored form of a request. One that a client frame can carry has no modifiers.
pub fn split(request: NodeRequest) -> (Request, Vec<Modifier>) {
    match request {
        NodeRequest::Standard(mut request) if request.has_extension() => {
            let modifiers = split_ops(request.ops_mut());
            (request, modifiers)
        }
        NodeRequest::Standard(request) => (request, Vec::new()),
        NodeRequest::Resume { request, seen } => (request, [Modifier::Resume { seen }].into()),
        NodeRequest::Sessionless { request, expected } => {
            let (request, modifiers) = split(request.into());
            let first = Modifier::Sessionless { expected };
            (request, iter::once(first).chain(modifiers).collect())
        }
        NodeRequest::Read(Batch::One(query)) => {
            let (read, modifier) = split_query(&query);
            (Request::Read(read), [modifier].into())
        }
        NodeRequest::Read(Batch::Multi(queries)) => {
            let (reads, modifiers) = queries.iter().map(split_query).unzip();
            (Request::MultiRead(reads), modifiers)
        }
    }
}

/// The opposite of [`split`]. Missing modifiers count as plain.
pub fn join(request: Request, modifiers: &[Modifier]) -> NodeRequest {
    let Some(&first) = modifiers.first() else {
        return NodeRequest::Standard(request);
    };
    match (request, first) {
        (mut request, Modifier::Sessionless { expected }) => {
            join_ops(request.ops_mut(), &modifiers[1..]);
            NodeRequest::Sessionless { request, expected }
        }
        (Request::Read(read), _) => NodeRequest::Read(Batch::One(join_query(read, first))),
        (Request::MultiRead(reads), _) => {
            let modifiers = modifiers
                .iter()
                .copied()
                .chain(iter::repeat(Modifier::Plain));
            let queries =
                iter::zip(reads, modifiers).map(|(read, modifier)| join_query(read, modifier));
            NodeRequest::Read(Batch::Multi(queries.collect()))
        }
        (request, Modifier::Resume { seen }) => NodeRequest::Resume { request, seen },
        (mut request, _) => {
            join_ops(request.ops_mut(), modifiers);
            NodeRequest::Standard(request)
        }
    }
}

/// Replaces each operation by its stored form, and returns their modifiers.
pub fn split_ops(ops: &mut [Op]) -> Vec<Modifier> {
    let split = |op: &mut Op| {
        let (stored, modifier) = split_op(mem::replace(op, Op::Invalid));
        *op = stored;
        modifier
    };
    ops.iter_mut().map(split).collect()
}

/// The opposite of [`split_ops`]. Missing modifiers count as plain.
pub fn join_ops(ops: &mut [Op], modifiers: &[Modifier]) {
    for (op, modifier) in iter::zip(ops, modifiers) {
        *op = join_op(mem::replace(op, Op::Invalid), *modifier);
    }
}

fn join_op(op: Op, modifier: Modifier) -> Op {
    match (op, modifier) {
        (op, Modifier::Plain) => op,
        (
            Op::Create {
                path,
                data,
                acl,
                mode,
                stat,
            },
            Modifier::CreateIfNotExists,
        ) => Op::CreateIfNotExists {
            path,
            data,
            acl,
            mode,
            stat,
        },
        (Op::Check { path, version }, Modifier::CheckNotExists) => {
            Op::CheckNotExists { path, version }
        }
        (Op::Delete { path, .. }, Modifier::RemoveRecursive { limit }) => {
            Op::RemoveRecursive { path, limit }
        }
        _ => Op::Invalid,
    }
}

fn split_op(op: Op) -> (Op, Modifier) {
    match op {
        Op::Create { .. }
        | Op::Delete { .. }
        | Op::SetData { .. }
        | Op::SetAcl { .. }
        | Op::Check { .. }
        | Op::Require { .. }
        | Op::RaiseCounter { .. } => (op, Modifier::Plain),
        Op::CreateIfNotExists {
            path,
            data,
            acl,
            mode,
            stat,
        } => (
            Op::Create {
                path,
                data,
                acl,
                mode,
                stat,
            },
            Modifier::CreateIfNotExists,
        ),
        Op::CheckNotExists { path, version } => {
            (Op::Check { path, version }, Modifier::CheckNotExists)
        }
        Op::RemoveRecursive { path, limit } => {
            (Op::delete(path, -1), Modifier::RemoveRecursive { limit })
        }
        // Any modifier that does not fit its operation.
        Op::Invalid => (Op::delete(String::new(), -1), Modifier::CheckNotExists),
    }
}

fn join_query(read: Read, modifier: Modifier) -> Query {
    match modifier {
        Modifier::FilteredList { ephemeral } if read.kind == ReadKind::Children => {
            Query::FilteredList {
                path: read.path,
                watch: read.watch,
                ephemeral,
            }
        }
        _ => Query::Standard(read),
    }
}

fn split_query(query: &Query) -> (Read, Modifier) {
    let modifier = match *query {
        Query::Standard(_) => Modifier::Plain,
        Query::FilteredList { ephemeral, .. } => Modifier::FilteredList { ephemeral },
    };
    (query.unfiltered(), modifier)
}
