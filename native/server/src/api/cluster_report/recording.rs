//! Passes a member's flight recording to another member, one part per request. The member keeps the
//! blocks that it had at the first request, so that the parts fit together.

use core::cell::RefCell;
use core::time::Duration;
use std::collections::VecDeque;
use std::time::Instant;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use otterkeeper_node::flight::Piece;
use otterkeeper_node::flight::wire::put_piece;
use serde::{Deserialize, Serialize};

use crate::driver::NodeHandle;

/// The pieces in one part. Each has up to 64 KiB.
const PIECES: usize = 4;
/// The most recordings that are kept at a time.
const KEPT: usize = 2;
/// A recording is dropped if nobody has asked for its next part for this long.
const IDLE: Duration = Duration::from_secs(60);

/// The reply to a request for a recording.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Part {
    /// The member has no flight recorder.
    Disabled,
    Pieces {
        /// In Base64.
        bytes: String,
        /// What to ask for to get the rest, if there is any.
        next: Option<u64>,
    },
}

/// The recordings that other members are fetching.
#[derive(Default)]
pub(super) struct Outgoing(RefCell<VecDeque<Rest>>);

struct Rest {
    number: u64,
    asked: Instant,
    pieces: std::vec::IntoIter<Piece>,
}

impl Outgoing {
    /// The first part of a recording, or the next one of `number`. `None` if that was dropped.
    pub(super) fn part(&self, node: &NodeHandle, number: Option<u64>) -> Option<Part> {
        let mut kept = self.0.borrow_mut();
        let (number, mut pieces) = match number {
            Some(number) => {
                let position = kept.iter().position(|rest| rest.number == number)?;
                (number, kept.remove(position)?.pieces)
            }
            None => {
                let Some((mut pieces, _)) = node.with_view(|view| node.flight().pieces(view))
                else {
                    return Some(Part::Disabled);
                };
                pieces.push(Piece::End);
                (getrandom::u64().ok()?, pieces.into_iter())
            }
        };
        let mut bytes = Vec::new();
        for piece in pieces.by_ref().take(PIECES) {
            put_piece(&piece, &mut bytes);
        }
        let next = (pieces.len() > 0).then_some(number);
        if next.is_some() {
            kept.truncate(KEPT - 1);
            let asked = Instant::now();
            kept.push_front(Rest {
                number,
                asked,
                pieces,
            });
        }
        let bytes = STANDARD.encode(bytes);
        Some(Part::Pieces { bytes, next })
    }

    pub(super) fn drop_idle(&self) {
        self.0
            .borrow_mut()
            .retain(|rest| rest.asked.elapsed() < IDLE);
    }
}
