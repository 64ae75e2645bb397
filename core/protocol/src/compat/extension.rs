//! Operations as 0.1.2 expressed them, and as version 2 of commands stores them: a standard
//! operation, and a modifier in a parallel list.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::request::{Batch, NodeRequest, Op, Operation, Query, Read, ReadKind, Request};

#[deprecated(note = "use `Operation` or `Query`")]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Extension {
    Plain,
    CreateIfNotExists,
    CheckNotExists,
    RemoveRecursive { limit: u32 },
    FilteredList { ephemeral: bool },
}

#[deprecated(note = "use `NodeRequest`")]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Extended {
    pub request: Request,
    pub extensions: Vec<Extension>,
}

impl From<Extended> for NodeRequest {
    fn from(
        Extended {
            request,
            extensions,
        }: Extended,
    ) -> Self {
        if extensions.is_empty() {
            return Self::Standard(request);
        }
        let mut extensions = extensions.into_iter();
        let mut next = || extensions.next().unwrap_or(Extension::Plain);
        match request {
            Request::Write(op) => Self::Write(Batch::One(operation(op, next()))),
            Request::Multi(ops) => {
                let ops = ops.into_iter().map(|op| operation(op, next()));
                Self::Write(Batch::Multi(ops.collect()))
            }
            Request::Read(read) => Self::Read(Batch::One(query(read, next()))),
            Request::MultiRead(reads) => {
                let reads = reads.into_iter().map(|read| query(read, next()));
                Self::Read(Batch::Multi(reads.collect()))
            }
            Request::Once(_) | Request::Close => Self::Write(Batch::One(Operation::Invalid)),
            other => Self::Standard(other),
        }
    }
}

impl From<NodeRequest> for Extended {
    fn from(request: NodeRequest) -> Self {
        let (request, extensions) = match request {
            NodeRequest::Standard(request) => (request, Vec::new()),
            NodeRequest::Write(Batch::One(operation)) => {
                let (op, extension) = split_operation(operation);
                (Request::Write(op), [extension].into())
            }
            NodeRequest::Write(Batch::Multi(operations)) => {
                let (ops, extensions) = operations.into_iter().map(split_operation).unzip();
                (Request::Multi(ops), extensions)
            }
            NodeRequest::Read(Batch::One(query)) => {
                let (read, extension) = split_query(&query);
                (Request::Read(read), [extension].into())
            }
            NodeRequest::Read(Batch::Multi(queries)) => {
                let (reads, extensions) = queries.iter().map(split_query).unzip();
                (Request::MultiRead(reads), extensions)
            }
        };
        Self {
            request,
            extensions,
        }
    }
}

impl TryFrom<NodeRequest> for Request {
    type Error = ();

    fn try_from(request: NodeRequest) -> Result<Self, ()> {
        match request {
            NodeRequest::Standard(request) => Ok(request),
            _ => Err(()),
        }
    }
}

fn operation(op: Op, extension: Extension) -> Operation {
    match (op, extension) {
        (op, Extension::Plain) => Operation::Standard(op),
        (
            Op::Create {
                path,
                data,
                acl,
                mode,
                stat,
            },
            Extension::CreateIfNotExists,
        ) => Operation::CreateIfNotExists {
            path,
            data,
            acl,
            mode,
            stat,
        },
        (Op::Check { path, version }, Extension::CheckNotExists) => {
            Operation::CheckNotExists { path, version }
        }
        (Op::Delete { path, .. }, Extension::RemoveRecursive { limit }) => {
            Operation::RemoveRecursive { path, limit }
        }
        _ => Operation::Invalid,
    }
}

fn split_operation(operation: Operation) -> (Op, Extension) {
    match operation {
        Operation::Standard(op) => (op, Extension::Plain),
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
            Extension::CreateIfNotExists,
        ),
        Operation::CheckNotExists { path, version } => {
            (Op::Check { path, version }, Extension::CheckNotExists)
        }
        Operation::RemoveRecursive { path, limit } => {
            (Op::delete(path, -1), Extension::RemoveRecursive { limit })
        }
        // Any modifier that does not fit its operation.
        Operation::Invalid => (Op::delete(String::new(), -1), Extension::CheckNotExists),
    }
}

fn query(read: Read, extension: Extension) -> Query {
    match extension {
        Extension::FilteredList { ephemeral } if read.kind == ReadKind::Children => {
            Query::FilteredList {
                path: read.path,
                watch: read.watch,
                ephemeral,
            }
        }
        _ => Query::Standard(read),
    }
}

fn split_query(query: &Query) -> (Read, Extension) {
    let extension = match *query {
        Query::Standard(_) => Extension::Plain,
        Query::FilteredList { ephemeral, .. } => Extension::FilteredList { ephemeral },
    };
    (query.unfiltered(), extension)
}
