//! Methods of [`Machine`] for requests with extensions.

use alloc::vec::Vec;
use core::slice;

use super::{Machine, Transaction, Write};
use crate::base::id::Index;
use crate::base::time::Time;
use crate::request::{Acl, Error, Extension, Identity, Read, Response};
use crate::service::acl;
use crate::service::command::{Applied, Change, Command, WriteRequest};
use crate::service::tree::Life;

/// Runs a request whose operations have these extensions.
pub(super) fn run(
    transaction: Transaction<'_>,
    request: &WriteRequest,
    extensions: &[Extension],
) -> Result<Response, Error> {
    match request {
        WriteRequest::Op(op) => transaction
            .all(slice::from_ref(op), extensions)
            .pop()
            .unwrap_or(Err(Error::BadArguments)),
        WriteRequest::Multi(ops) => Ok(Response::Multi(transaction.all(ops, extensions))),
        _ => Err(Error::BadArguments),
    }
}

impl Machine {
    /// Applies a `Directive::ExtendedWrite`, as [`Machine::apply`] does an ordinary write.
    pub fn apply_extended(
        &mut self,
        index: Index,
        stamp: Time,
        write: &Command,
        extensions: &[Extension],
        changes: &mut Vec<Change>,
    ) -> Applied {
        let &Command::Write {
            session,
            epoch,
            number,
            ref ids,
            ref request,
        } = write
        else {
            return Applied::Nothing;
        };
        let (moment, write) = ((index, stamp.as_ms()), Write::Extended(request, extensions));
        self.write(moment, (session, epoch, number), ids, write, changes)
    }

    /// Applies the filters of these reads to their result, which must come from this state.
    pub(crate) fn filter(
        &self,
        reads: &[Read],
        extensions: &[Extension],
        ids: &[Identity],
        result: &mut Result<Response, Error>,
    ) {
        let results = match result {
            Ok(Response::Multi(results)) => results,
            only => slice::from_mut(only),
        };
        for ((read, extension), result) in reads.iter().zip(extensions).zip(results) {
            if let Extension::FilteredList { ephemeral } = *extension
                && let Ok(Response::Children { names, .. }) = result
            {
                // The names are in the order of the children.
                let mut children = self.tree.children(&read.path).map(|child| child.open().0);
                let mut is_readable = true;
                names.retain(|_| {
                    let is_wanted = |life| matches!(life, Life::Ephemeral(_)) == ephemeral;
                    let child = children.next().filter(|child| is_wanted(child.life()));
                    // The kind of a znode is part of its Stat, so the client must be allowed to read it.
                    let list = child.and_then(|child| self.tree.acl(child.acl));
                    is_readable &= list.is_none_or(|list| acl::permits(list, ids, Acl::READ));
                    child.is_some()
                });
                if !is_readable {
                    *result = Err(Error::NoAuth);
                }
            }
        }
    }
}
