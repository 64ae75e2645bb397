//! Carries out what an operator does to the cluster, and reports how it went.

use js_sys::Uint8Array;
use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::flight::collection::Collection;
use otterkeeper_web_model::live::{ApiError, Operation, Reply};
use wasm_bindgen::JsCast;

use super::{change, fetch, look, reply};
use crate::browser::export;
use crate::model_handle::ModelHandle;

/// Carries out what the visitor has confirmed.
pub(crate) fn confirm(handle: &ModelHandle) {
    let planned = handle
        .write()
        .live
        .as_mut()
        .and_then(|live| live.planned.take());
    if let Some(operation) = planned {
        carry_out(handle, operation);
    }
}

pub(crate) fn carry_out(handle: &ModelHandle, operation: Operation) {
    let (mut is_new, mut members) = (false, Vec::new());
    change(handle, |live| {
        is_new = live.start(&operation);
        members.extend(live.cluster.members.iter().rev().map(|member| member.id));
    });
    if !is_new {
        return;
    }
    let Some((method, path, body)) = operation.request() else {
        return collect(handle, members, Collection::default(), String::new());
    };
    fetch(handle, (method, &path, &body), move |handle, answer| {
        let text = |key| handle.read().words.get(key);
        let result = match (reply::refusal(&answer), &operation) {
            (Some(ApiError::NoReply), _) => Err(ApiError::Other(text("browser-unknown"))),
            (Some(why), _) => Err(why),
            (None, Operation::EndSession(_)) => Ok(text("live-ended")),
            (None, _) => Ok(text("live-done")),
        };
        finish(handle, &operation, result);
        look(handle);
    });
}

fn finish(handle: &ModelHandle, operation: &Operation, result: Reply<String>) {
    change(handle, |live| live.finish(operation, result));
}

/// Fetches the recordings of these members, the last one first. `missing` says which have failed.
fn collect(
    handle: &ModelHandle,
    mut members: Vec<NodeId>,
    mut all: Collection,
    mut missing: String,
) {
    let Some(node) = members.pop() else {
        return save(handle, &all, &missing);
    };
    let path = format!("api/v1/flight?member={node}");
    fetch(handle, ("GET", &path, ""), move |handle, answer| {
        let failure = match answer.dyn_ref::<Uint8Array>() {
            Some(file) => all.add(&file.to_vec()).err().map(|_| ApiError::NoReply),
            None => reply::refusal(&answer),
        };
        match failure {
            Some(why @ ApiError::AdminsOnly) => {
                return finish(handle, &Operation::SaveRecording, Err(why));
            }
            Some(why) => {
                let words = &handle.read().words;
                let text = words.with("live-flight-missing", &args![node, why = why.text(words)]);
                missing = format!("{missing} {text}");
            }
            None => {}
        }
        collect(handle, members, all, missing);
    });
}

fn save(handle: &ModelHandle, all: &Collection, missing: &str) {
    let ids = Vec::from_iter(all.members.iter().map(|(id, _)| id.to_string()));
    let result = if ids.is_empty() {
        Err(ApiError::Other(
            handle.read().words.get("live-flight-none") + missing,
        ))
    } else {
        export::save_file("otterkeeper.flight", "application/octet-stream", &all.bytes);
        let saved = handle
            .read()
            .words
            .with("live-flight-saved", &args![members = ids.join(", ")]);
        Ok(saved + missing)
    };
    finish(handle, &Operation::SaveRecording, result);
}
