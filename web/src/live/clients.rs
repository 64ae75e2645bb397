//! Finds the clients of the chosen znode, which only the HTTP API knows: its watchers, and the
//! address of its owner.

use otterkeeper_api::clients::{Sessions, Watches};
use otterkeeper_web_model::live::{Watchers, lineage};

use super::{change, fetch, now_ms, reply};
use crate::model_handle::ModelHandle;

pub(super) fn look(handle: &ModelHandle, path: &str, owner: u64) {
    watches(handle, Watchers::of(path), 0);
    if owner == 0 {
        return;
    }
    let route = format!("api/v1/sessions?session={owner}");
    fetch(handle, ("GET", &route, ""), move |handle, answer| {
        let page: Sessions = reply::read(answer).unwrap_or_default();
        let session = page.sessions.into_iter().next();
        let address = session.map(|one| one.address.unwrap_or_default());
        change(handle, |live| {
            live.znodes.chosen.owner_address = address.map(|address| (owner, address));
        });
    });
}

/// Requests the watches on the ancestor at this depth and below it.
fn watches(handle: &ModelHandle, mut watchers: Watchers, depth: usize) {
    let levels = lineage(&watchers.path);
    let (level, is_last) = (levels[depth].to_owned(), depth + 1 == levels.len());
    let escaped = js_sys::encode_uri_component(&level);
    let route = format!("api/v1/watches?limit=1000&path={escaped}");
    fetch(handle, ("GET", &route, ""), move |handle, answer| {
        let own = handle.read().live.as_ref().map(|live| live.znodes.session);
        let page = reply::read::<Watches>(answer);
        watchers.refusal = page.as_ref().err().cloned();
        let page = page.unwrap_or_default();
        watchers.take(&level, page.watches, page.more, own.unwrap_or_default());
        watchers.is_partial |= !page.missing.is_empty();
        if page.more && !is_last {
            return watches(handle, watchers, depth + 1);
        }
        change(handle, |live| {
            live.znodes.watchers_ms = now_ms();
            live.znodes.take_watchers(watchers);
        });
    });
}
