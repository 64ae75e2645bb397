//! The requests that JavaScript makes, and their responses. Converting all kinds would take much
//! more WebAssembly.

use bytes::Bytes;
use otterkeeper_protocol::request::{Acl, Op, Read, Request, Response, Stat};
use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
pub(crate) enum ScriptRequest {
    Read(Read),
    Latest(Read),
    Write(Op),
    Multi(Vec<Op>),
    Auth { scheme: String, proof: Bytes },
    Close,
}

impl From<ScriptRequest> for Request {
    fn from(request: ScriptRequest) -> Self {
        match request {
            ScriptRequest::Read(read) => Self::Read(read),
            ScriptRequest::Latest(read) => Self::Latest(read),
            ScriptRequest::Write(op) => Self::Write(op),
            ScriptRequest::Multi(ops) => Self::Multi(ops),
            ScriptRequest::Auth { scheme, proof } => Self::Auth { scheme, proof },
            ScriptRequest::Close => Self::Close,
        }
    }
}

#[derive(Serialize)]
pub(crate) enum ScriptResponse {
    Created {
        path: String,
        stat: Option<Stat>,
    },
    Stat(Stat),
    Data {
        data: Option<Bytes>,
        stat: Stat,
    },
    Acl {
        acl: Vec<Acl>,
        stat: Stat,
    },
    Children {
        names: Vec<String>,
    },
    /// The results of a transaction that has succeeded.
    Multi(Vec<Self>),
    Empty,
}

impl From<Response> for ScriptResponse {
    fn from(response: Response) -> Self {
        match response {
            Response::Created { path, stat } => Self::Created { path, stat },
            Response::Stat(stat) => Self::Stat(stat),
            Response::Data { data, stat } => Self::Data { data, stat },
            Response::Acl { acl, stat } => Self::Acl { acl, stat },
            Response::Children { names, .. } => Self::Children { names },
            Response::Multi(results) => {
                Self::Multi(results.into_iter().flatten().map(Self::from).collect())
            }
            _ => Self::Empty,
        }
    }
}
