//! Filtered lists of children.

use core::slice;

use super::Machine;
use crate::request::{Acl, Error, Identity, Query, Response};
use crate::service::acl::Verdicts;
use crate::service::tree::Lifetime;

impl Machine {
    /// Narrows down the response to these queries' unfiltered reads, which must come from this
    /// state.
    pub(crate) fn filter(
        &self,
        queries: &[Query],
        ids: &[Identity],
        response: Response,
    ) -> Result<Response, Error> {
        let (mut filtered, mut verdicts) = (Ok(response), Verdicts::default());
        let results = match &mut filtered {
            Ok(Response::Multi(results)) => results,
            only => slice::from_mut(only),
        };
        for (query, result) in queries.iter().zip(results) {
            if let Query::FilteredList {
                ref path,
                ephemeral,
                ..
            } = *query
                && let Ok(Response::Children { names, .. }) = result
            {
                // The names are in the order of the children.
                let mut children = self.tree.children(path).map(|child| child.open().0);
                let mut is_readable = true;
                names.retain(|_| {
                    let is_wanted =
                        |lifetime| matches!(lifetime, Lifetime::Ephemeral(_)) == ephemeral;
                    let child = children.next().filter(|child| is_wanted(child.lifetime()));
                    // The kind of a znode is part of its Stat, so the client must be allowed to
                    // read it.
                    let list = child.and_then(|child| self.tree.acl(child.acl));
                    is_readable &= list.is_none_or(|list| verdicts.permits(list, ids, Acl::READ));
                    child.is_some()
                });
                if !is_readable {
                    *result = Err(Error::NoAuth);
                }
            }
        }
        filtered
    }
}
