//! Writes a long reply into a buffer of exactly its length. A growing one would need up to three
//! times the memory, and without `std`, `serde_json` cannot write into ours.
//!
//! So `serde_json` writes the reply without its data and names, and these are then filled in.

use alloc::string::String;
use alloc::vec::Vec;
use core::{mem, str};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;

use super::shape::{Outcome, ServerText, Success};

/// Data and names up to this size are not worth the second pass.
const SHORT_BYTES: usize = 64 << 10;
/// Data is encoded in pieces of this size. As a multiple of 3, it needs no padding in base64.
const PIECE_BYTES: usize = 3 << 12;

/// A part of a reply that can be long.
enum Part<D, N> {
    Data(D),
    /// A list, and how it appears in the text while it is empty.
    Names(N, &'static str),
}

pub(super) fn write(mut reply: ServerText) -> String {
    let mut bytes = 0;
    visit(&mut reply.result, &mut |part| match part {
        Part::Data(data) => bytes += data.len(),
        Part::Names(names, _) => bytes += names.iter().map(|name| name.len() + 3).sum::<usize>(),
    });
    if bytes <= SHORT_BYTES {
        return super::write(&reply);
    }

    let mut parts = Vec::new();
    visit(&mut reply.result, &mut |part| {
        parts.push(match part {
            Part::Data(data) => Part::Data(mem::take(data)),
            Part::Names(names, empty) => Part::Names(mem::take(names), empty),
        });
    });
    let outline = super::write(&reply);
    drop(reply);
    let mut length = Length(0);
    fill(&outline, &parts, &mut length);
    let mut text = String::with_capacity(length.0);
    fill(&outline, &parts, &mut text);
    text
}

/// Visits all data and all lists of names, in the order of the text.
fn visit(outcome: &mut Outcome, each: &mut impl FnMut(Part<&mut Bytes, &mut Vec<String>>)) {
    match &mut outcome.ok {
        Some(Success::Data {
            data: Some(data), ..
        }) => each(Part::Data(&mut data.0)),
        Some(Success::Page { znodes, .. }) => {
            for data in znodes.iter_mut().filter_map(|child| child.data.as_mut()) {
                each(Part::Data(&mut data.0));
            }
        }
        Some(Success::Children { names, .. }) => each(Part::Names(names, r#""names":[]"#)),
        Some(Success::Paths { paths }) => each(Part::Names(paths, r#""paths":[]"#)),
        Some(Success::Multi { results }) => {
            for result in results {
                visit(result, each);
            }
        }
        _ => {}
    }
}

/// Puts the parts where the outline has empty ones. No string can look like those, because its
/// quotes are escaped.
fn fill(mut outline: &str, parts: &[Part<Bytes, Vec<String>>], out: &mut impl Output) {
    for part in parts {
        let empty = match part {
            Part::Data(_) => r#"{"text":""}"#,
            Part::Names(_, empty) => empty,
        };
        // `visit` emptied each part and found them in the order of the text, so its gap comes next.
        let (before, after) = outline.split_once(empty).expect("each part left a gap");
        out.raw(before);
        outline = after;
        match part {
            Part::Data(data) => {
                if let Ok(text) = str::from_utf8(data) {
                    out.raw(r#"{"text":""#);
                    out.escaped(text);
                } else {
                    out.raw(r#"{"base64":""#);
                    out.base64(data);
                }
                out.raw(r#""}"#);
            }
            Part::Names(names, _) => {
                out.raw(empty.trim_end_matches(']'));
                for (index, name) in names.iter().enumerate() {
                    out.raw(if index == 0 { "\"" } else { ",\"" });
                    out.escaped(name);
                    out.raw("\"");
                }
                out.raw("]");
            }
        }
    }
    out.raw(outline);
}

trait Output {
    fn raw(&mut self, json: &str);
    /// Appends the contents of a JSON string.
    fn escaped(&mut self, text: &str);
    fn base64(&mut self, bytes: &[u8]);
}

/// Counts the bytes instead of storing them.
struct Length(usize);

impl Output for Length {
    fn raw(&mut self, json: &str) {
        self.0 += json.len();
    }

    fn escaped(&mut self, text: &str) {
        self.0 += escaped_length(text);
    }

    fn base64(&mut self, bytes: &[u8]) {
        self.0 += bytes.len().div_ceil(3) * 4;
    }
}

/// The length of data or a name in JSON, without what surrounds it.
pub(crate) fn encoded_length(data: &[u8]) -> usize {
    str::from_utf8(data).map_or_else(|_| data.len().div_ceil(3) * 4, escaped_length)
}

fn escaped_length(text: &str) -> usize {
    // Counted in bytes, so that the compiler vectorises it. A chunk's sum fits in one.
    let added = |chunk: &[u8]| usize::from(chunk.iter().map(added_by_escape).sum::<u8>());
    let (chunks, rest) = text.as_bytes().as_chunks::<32>();
    text.len() + chunks.iter().map(|chunk| added(chunk)).sum::<usize>() + added(rest)
}

fn added_by_escape(byte: &u8) -> u8 {
    // No `match`, whose branches would prevent vectorisation.
    let is_short_control = (8..=13).contains(byte) & (*byte != 11);
    let is_short = is_short_control | (*byte == b'"') | (*byte == b'\\');
    u8::from(is_short) + 5 * u8::from((*byte < b' ') & !is_short)
}

impl Output for String {
    fn raw(&mut self, json: &str) {
        self.push_str(json);
    }

    fn escaped(&mut self, mut text: &str) {
        while !text.is_empty() {
            let end = text.floor_char_boundary(PIECE_BYTES);
            let piece = &text[..end];
            if escaped_length(piece) == end {
                self.push_str(piece);
            } else {
                let quoted = super::write(&piece);
                self.push_str(&quoted[1..quoted.len() - 1]);
            }
            text = &text[end..];
        }
    }

    fn base64(&mut self, bytes: &[u8]) {
        for piece in bytes.chunks(PIECE_BYTES) {
            BASE64.encode_string(piece, self);
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::super::answer::outcome;
    use super::*;

    #[test]
    fn every_character_is_counted_as_serde_json_writes_it() {
        for character in '\0'..='\u{100}' {
            let text = String::from(character).repeat(70);
            assert_eq!(escaped_length(&text) + 2, super::super::write(&text).len());
        }
    }
    use crate::request::{Error, Listed, Response, Stat};

    #[test]
    fn a_long_reply_has_the_usual_text_and_no_spare_capacity() {
        let stat = Stat::default();
        let every_escape: String = ('\0'..='\u{100}').chain(['🦦']).collect();
        let values = [
            None,
            Some(Bytes::new()),
            Some(every_escape.repeat(500).into()),
            Some("🦦a".repeat(PIECE_BYTES).into()),
            Some(vec![0xff; 2 * PIECE_BYTES + 1].into()),
        ];
        let decoy = String::from(r#"{"text":""}"names":[]"paths":[]"#);
        let names = vec![decoy.clone(), String::new(), "a".into(), every_escape];
        let child = |data| Listed {
            name: decoy.clone(),
            stat,
            data,
        };
        let page = Response::Page {
            znodes: values.clone().map(child).into(),
            stat,
            more: true,
        };
        let mut results = vec![
            Ok(Response::Synced { path: decoy }),
            Ok(Response::Paths(Vec::new())),
            Ok(Response::Paths(names.clone())),
            Err(Error::NoNode),
            Ok(Response::Children { names, stat }),
        ];
        results.extend(values.map(|data| Ok(Response::Data { data, stat })));
        for response in [page, Response::Multi(results)] {
            let reply = ServerText {
                result: outcome(&Ok(response)),
                ..ServerText::default()
            };
            let text = write(reply.clone());
            assert!(text == serde_json::to_string(&reply).unwrap());
            assert_eq!(text.capacity(), text.len());
        }
    }
}
