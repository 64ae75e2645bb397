//! Estimates what a request's reply will cost, before the request is passed on.

use alloc::vec::Vec;
use core::slice;

use super::Limits;
use crate::node::read_size::{children, name_bytes, read_bytes};
use crate::request::{NodeRequest, Query, Read, Request};
use crate::service::machine::Machine;

/// What one result of a multi-read costs in addition to its data or names.
const RESULT_BYTES: usize = 128;

/// The reply to a read, as the tree is now.
#[derive(Clone, Copy)]
pub struct ReplySize {
    /// About how long it is.
    pub bytes: usize,
    /// Whether another thread builds it from a frozen tree, however short it is.
    pub is_costly: bool,
}

impl ReplySize {
    /// Returns `None` unless the request is a read.
    #[must_use]
    pub fn of(request: &Request, machine: &Machine, limits: &Limits) -> Option<Self> {
        Some(match request {
            Request::Read(read) | Request::Latest(read) => {
                Self::of_reads(slice::from_ref(read), 0, machine)
            }
            Request::MultiRead(reads) => Self::of_reads(reads, RESULT_BYTES, machine),
            Request::List(list) => {
                let listed = children(&list.path, machine.tree()).min(list.limit as usize);
                let name = name_bytes(&list.path, listed, machine.tree());
                let each = if list.data { limits.large + name } else { name };
                let bytes = each.saturating_mul(listed).min(limits.step);
                let is_costly = false;
                Self { bytes, is_costly }
            }
            _ => return None,
        })
    }

    pub(super) fn of_any(
        request: &NodeRequest,
        machine: &Machine,
        limits: &Limits,
    ) -> Option<Self> {
        match request {
            NodeRequest::Standard(request) => Self::of(request, machine, limits),
            NodeRequest::Read(queries) => {
                let reads = Vec::from_iter(queries.parts().iter().map(Query::unfiltered));
                Some(Self::of_reads(&reads, RESULT_BYTES, machine))
            }
            _ => None,
        }
    }

    fn of_reads(reads: &[Read], overhead: usize, machine: &Machine) -> Self {
        let bytes = |read| overhead + read_bytes(read, machine.tree());
        Self {
            bytes: reads.iter().map(bytes).sum(),
            is_costly: machine.are_costly(reads),
        }
    }
}
