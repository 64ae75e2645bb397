//! How commands and traces store the operations that ZooKeeper lacks: as a standard request, and a
//! list with one modifier for each of its parts.
//!
//! This module is public only for the node's codecs, and may change in any version.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::request::{Batch, NodeRequest, Op, Operation, Query, Read, ReadKind, Request};

/// Modifiers are stored by position, so new ones go last.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Modifier {
    Plain,
    CreateIfNotExists,
    CheckNotExists,
    RemoveRecursive { limit: u32 },
    FilteredList { ephemeral: bool },
    Resume { seen: u32 },
}

/// The stored form of a request. A standard request has no modifiers.
pub fn split(request: NodeRequest) -> (Request, Vec<Modifier>) {
    match request {
        NodeRequest::Standard(request) => (request, Vec::new()),
        NodeRequest::Resume { request, seen } => (request, [Modifier::Resume { seen }].into()),
        NodeRequest::Write(Batch::One(operation)) => {
            let (op, modifier) = split_operation(operation);
            (Request::Write(op), [modifier].into())
        }
        NodeRequest::Write(Batch::Multi(operations)) => {
            let (ops, modifiers) = operations.into_iter().map(split_operation).unzip();
            (Request::Multi(ops), modifiers)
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
pub fn join(request: Request, modifiers: Vec<Modifier>) -> NodeRequest {
    if modifiers.is_empty() {
        return NodeRequest::Standard(request);
    }
    let mut modifiers = modifiers.into_iter();
    let mut next = || modifiers.next().unwrap_or(Modifier::Plain);
    match request {
        Request::Write(op) => NodeRequest::Write(Batch::One(operation(op, next()))),
        Request::Multi(ops) => {
            let ops = ops.into_iter().map(|op| operation(op, next()));
            NodeRequest::Write(Batch::Multi(ops.collect()))
        }
        Request::Read(read) => NodeRequest::Read(Batch::One(query(read, next()))),
        Request::MultiRead(reads) => {
            let reads = reads.into_iter().map(|read| query(read, next()));
            NodeRequest::Read(Batch::Multi(reads.collect()))
        }
        Request::Once(_) | Request::Close => NodeRequest::Write(Batch::One(Operation::Invalid)),
        request => match next() {
            Modifier::Resume { seen } => NodeRequest::Resume { request, seen },
            _ => NodeRequest::Standard(request),
        },
    }
}

fn operation(op: Op, modifier: Modifier) -> Operation {
    match (op, modifier) {
        (op, Modifier::Plain) => Operation::Standard(op),
        (
            Op::Create {
                path,
                data,
                acl,
                mode,
                stat,
            },
            Modifier::CreateIfNotExists,
        ) => Operation::CreateIfNotExists {
            path,
            data,
            acl,
            mode,
            stat,
        },
        (Op::Check { path, version }, Modifier::CheckNotExists) => {
            Operation::CheckNotExists { path, version }
        }
        (Op::Delete { path, .. }, Modifier::RemoveRecursive { limit }) => {
            Operation::RemoveRecursive { path, limit }
        }
        _ => Operation::Invalid,
    }
}

fn split_operation(operation: Operation) -> (Op, Modifier) {
    match operation {
        Operation::Standard(op) => (op, Modifier::Plain),
        Operation::CreateIfNotExists {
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
        Operation::CheckNotExists { path, version } => {
            (Op::Check { path, version }, Modifier::CheckNotExists)
        }
        Operation::RemoveRecursive { path, limit } => {
            (Op::delete(path, -1), Modifier::RemoveRecursive { limit })
        }
        // Any modifier that does not fit its operation.
        Operation::Invalid => (Op::delete(String::new(), -1), Modifier::CheckNotExists),
    }
}

fn query(read: Read, modifier: Modifier) -> Query {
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
