//! `GET /api/v1/flight` returns the contents of this server's flight recorder. With `?data` the
//! file has the snapshot on the disk and the committed entries after it too, so that the page can
//! apply them again. With `?member` it fetches the recording of another member, which a browser
//! cannot ask itself.
//!
//! The recording itself shows no data of clients, but which members there are and what each did
//! when, so it is for administrators. With data it shows what a backup shows, and needs the same
//! permission.

use std::path::PathBuf;

use axum::extract::State;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::flight::Piece;
use otterkeeper_node::flight::wire::{begin, put_piece};
use otterkeeper_node::node::View;
use otterkeeper_node::raft::message::{Entry, SnapshotMeta};
use serde::Deserialize;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::streaming_body::{Gone, Outflow, Slot};
use crate::api::cluster_report::{self, Part};
use crate::api::http::input::{Params, flag};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, may_read, on_node, running};
use crate::storage::snapshots::{self, FileReader};

/// Entries in one piece.
const ENTRIES: usize = 1_000;

/// How often to retry opening the snapshot if a newer one replaces it meanwhile.
const ATTEMPTS: usize = 3;

const KIND: [(HeaderName, &str); 1] = [(header::CONTENT_TYPE, "application/octet-stream")];

/// The query of the request.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::api::http) struct FlightQuery {
    /// Whether the file is to have the snapshot and the log too.
    #[serde(default, deserialize_with = "flag")]
    data: bool,
    /// The member whose recording this server is to fetch.
    member: Option<u64>,
}

/// The committed entries in memory, and the snapshot before them.
struct Log {
    snapshot: Option<SnapshotMeta>,
    entries: Box<dyn Iterator<Item = Entry> + Send + Sync>,
}

pub(in crate::api::http) async fn flight(
    State(site): State<SiteHandle>,
    Params(FlightQuery { data, member }): Params<FlightQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let slot = Slot::take()?;
    if let Some(member) = member.map(NodeId::of_server) {
        if data {
            let why = "only a server's own recording can include data: ask that member directly";
            return Err(Refusal::bad_request(why));
        }
        site.get(move |site| may_read(&headers, &site.host_names))
            .await??;
        return relay(site, slot, member).await;
    }
    for _ in 0..ATTEMPTS {
        let headers = headers.clone();
        let taken = site.get(move |site| {
            may_read(&headers, &site.host_names)?;
            let node = running(site)?;
            node.with_view(|view| {
                let recording = node.flight().pieces(view).ok_or_else(nothing)?;
                Ok((recording, data.then(|| Log::of(view))))
            })
        });
        let ((pieces, folder), log) = taken.await??;
        let Ok(image) = snapshot_of(log.as_ref(), folder).await else {
            continue;
        };
        let entries = log.into_iter().flat_map(|log| log.entries);
        let body = slot.answer(move |out| write(pieces, image, entries, &out));
        return Ok((KIND, body).into_response());
    }
    let why = "the snapshot on disk cannot be read, or keeps being replaced by newer ones: try again later";
    Err(Refusal::unavailable(why))
}

/// Passes on a member's recording as it arrives.
async fn relay(site: SiteHandle, slot: Slot, member: NodeId) -> Result<Response, Refusal> {
    let (first, mut next) = fetch(&site, member, None).await?;
    let runtime = Handle::current();
    let body = slot.answer(move |out| {
        out.send([begin(), first].concat())?;
        while next.is_some() {
            let part = runtime.block_on(fetch(&site, member, next));
            let (bytes, following) = part.map_err(|_| Gone)?;
            out.send(bytes)?;
            next = following;
        }
        Ok(())
    });
    Ok((KIND, body).into_response())
}

/// A part of a member's recording, and how to ask for the following one.
async fn fetch(
    site: &SiteHandle,
    member: NodeId,
    next: Option<u64>,
) -> Result<(Vec<u8>, Option<u64>), Refusal> {
    let part = on_node(site, async move |site, node| {
        if node.with_view(|view| view.configuration().member(member).is_none()) {
            return Err(Refusal::no_member(member));
        }
        let part = cluster_report::recording(&site.peers, member, next).await;
        part.map_err(Refusal::unavailable)
    });
    let Part::Pieces { bytes, next } = part.await? else {
        return Err(nothing());
    };
    let bytes = STANDARD.decode(bytes);
    Ok((
        bytes.map_err(|error| Refusal::unavailable(error.to_string()))?,
        next,
    ))
}

fn nothing() -> Refusal {
    let why = "this server has no flight recorder: enable it with --flight-bytes";
    Refusal::new(StatusCode::NOT_FOUND, "NO_RECORDING", why)
}

impl Log {
    fn of(node: View<'_>) -> Self {
        let snapshot = node.snapshot().cloned();
        let entries = Box::new(node.applied_entries());
        Self { snapshot, entries }
    }
}

/// Opens the snapshot before a log.
async fn snapshot_of(log: Option<&Log>, folder: PathBuf) -> Result<Option<FileReader>, ()> {
    let Some(meta) = log.and_then(|log| log.snapshot.clone()) else {
        return Ok(None);
    };
    let image = spawn_blocking(move || snapshots::open(&folder, &meta).ok()).await;
    image.ok().flatten().map(Some).ok_or(())
}

fn write(
    pieces: Vec<Piece>,
    image: Option<FileReader>,
    entries: impl Iterator<Item = Entry>,
    out: &Outflow,
) -> Result<(), Gone> {
    out.send(begin())?;
    let send = |piece: &Piece| {
        let mut bytes = Vec::new();
        put_piece(piece, &mut bytes);
        out.send(bytes)
    };
    pieces.iter().try_for_each(send)?;
    if let Some(mut parts) = image {
        send(&Piece::Snapshot(parts.meta.clone()))?;
        // Without its end marker, no reader accepts the recording.
        parts.try_for_each(|part| send(&Piece::Part(part.map_err(|_| Gone)?)))?;
    }
    let mut entries = entries.peekable();
    while entries.peek().is_some() {
        send(&Piece::Entries(entries.by_ref().take(ENTRIES).collect()))?;
    }
    send(&Piece::End)
}
