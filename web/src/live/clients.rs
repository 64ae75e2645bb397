//! Finds the clients of the chosen znode, which only the HTTP API knows: its watchers, and the address of its owner.

use super::{change, fetch};
use crate::model_handle::ModelHandle;
use crate::state::live::{Json, Watch, Watchers, lineage};

pub(super) fn look(handle: &ModelHandle, path: &str, owner: u64) {
    watches(handle, Watchers::of(path), 0);
    let Some(before) = owner.checked_sub(1) else {
        return;
    };
    let route = format!("api/v1/sessions?limit=1&after={before}");
    fetch(handle, ("GET", &route, ""), move |handle, answer| {
        let mut sessions = answer.at("sessions").list().into_iter();
        let session = sessions.find(|one| one.at("id").count() == owner);
        let address = session.map(|one| one.at("address").text());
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
        let found = answer.at("watches").list().iter().map(watch).collect();
        let more = answer.at("more").is_true();
        watchers.take(&level, found, more, own.unwrap_or_default());
        watchers.is_partial |= !answer.at("missing").list().is_empty();
        watchers.refusal = answer.refusal();
        match more && !is_last {
            true => watches(handle, watchers, depth + 1),
            false => change(handle, |live| live.znodes.take_watchers(watchers)),
        }
    });
}

fn watch(json: &Json) -> Watch {
    Watch {
        path: json.at("path").text(),
        kind: json.at("kind").text(),
        session: json.at("session").count(),
        address: json.at("address").text(),
    }
}
