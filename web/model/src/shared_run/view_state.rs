//! What the page showed, as readable parts of a link. What makes no sense is ignored.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::{ClientId, FlightId};

use crate::view_state::{Selection, Tab, ViewState};

/// The part of a fragment that says what the page shows.
pub(super) fn write(state: &ViewState) -> String {
    let mut text = String::new();
    if let Some(tab) = state.tab {
        text += &format!("&tab={}", tab.name());
    }
    text += &match state.selection {
        Some(Selection::Node(id)) => format!("&sel=n{id}"),
        Some(Selection::Message(id)) => format!("&sel=m{}", id.0),
        Some(Selection::Link(from, to)) => format!("&sel=n{from}-n{to}"),
        None => String::new(),
    };
    if let Some(id) = state.at {
        text += &format!("&at={id}");
    }
    if let Some(id) = state.client {
        text += &format!("&client={}", id.0);
    }
    if let Some(open) = state.diagram {
        text += if open { "&view=diagram" } else { "&view=stage" };
    }
    if state.is_tree {
        text += "&stage=tree";
    }
    if let Some(name) = &state.branch {
        text += "&b=";
        for byte in name.bytes() {
            match byte {
                b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' => {
                    text.push(byte.into());
                }
                _ => text += &format!("%{byte:02X}"),
            }
        }
    }
    text
}

/// Reads it back. `find` gives the value of a name in the fragment.
pub(super) fn read<'a>(find: impl Fn(&str) -> Option<&'a str>) -> ViewState {
    let node = |text: &str| text.parse().ok().map(NodeId);
    let selection = |text: &str| match text.split_once('-') {
        Some((from, to)) => Some(Selection::Link(
            node(from.strip_prefix('n')?)?,
            node(to.strip_prefix('n')?)?,
        )),
        None => match text.strip_prefix('m') {
            Some(id) => Some(Selection::Message(FlightId(id.parse().ok()?))),
            None => Some(Selection::Node(node(text.strip_prefix('n')?)?)),
        },
    };
    ViewState {
        tab: find("tab").and_then(Tab::called),
        selection: find("sel").and_then(selection),
        at: find("at").and_then(node),
        client: find("client").and_then(|id| Some(ClientId(id.parse().ok()?))),
        diagram: find("view").and_then(|view| match view {
            "diagram" => Some(true),
            "stage" => Some(false),
            _ => None,
        }),
        is_tree: find("stage") == Some("tree"),
        branch: find("b").and_then(unescaped),
    }
}

/// Decodes percent signs.
fn unescaped(text: &str) -> Option<String> {
    let mut bytes = text.bytes();
    let mut plain = Vec::new();
    while let Some(byte) = bytes.next() {
        plain.push(match byte {
            b'%' => {
                let mut digit = || char::from(bytes.next()?).to_digit(16);
                (digit()? * 16 + digit()?) as u8
            }
            byte => byte,
        });
    }
    String::from_utf8(plain).ok()
}
