//! Operations as 0.1.2 expressed them: a standard operation, and an extension in a parallel list.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::request::{NodeRequest, Request};
use crate::wire::modifier::{self, Modifier};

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

impl From<Extension> for Modifier {
    fn from(extension: Extension) -> Self {
        match extension {
            Extension::Plain => Self::Plain,
            Extension::CreateIfNotExists => Self::CreateIfNotExists,
            Extension::CheckNotExists => Self::CheckNotExists,
            Extension::RemoveRecursive { limit } => Self::RemoveRecursive { limit },
            Extension::FilteredList { ephemeral } => Self::FilteredList { ephemeral },
        }
    }
}

impl From<Extended> for NodeRequest {
    fn from(old: Extended) -> Self {
        let modifiers = old.extensions.into_iter().map(Modifier::from);
        modifier::join(old.request, modifiers.collect())
    }
}

impl TryFrom<NodeRequest> for Extended {
    type Error = ();

    fn try_from(request: NodeRequest) -> Result<Self, ()> {
        let (request, modifiers) = modifier::split(request);
        let extensions = modifiers.into_iter().map(|modifier| match modifier {
            Modifier::Plain => Ok(Extension::Plain),
            Modifier::CreateIfNotExists => Ok(Extension::CreateIfNotExists),
            Modifier::CheckNotExists => Ok(Extension::CheckNotExists),
            Modifier::RemoveRecursive { limit } => Ok(Extension::RemoveRecursive { limit }),
            Modifier::FilteredList { ephemeral } => Ok(Extension::FilteredList { ephemeral }),

            _ => Err(()),
        });
        Ok(Self {
            request,
            extensions: extensions.collect::<Result<_, _>>()?,
        })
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
