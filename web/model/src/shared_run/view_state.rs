//! Encodes the view state as readable parts of a link. Invalid parts are ignored.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::sim::{ClientId, FlightId};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::view_state::{Selection, Tab, ViewState};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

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
        text += &format!("&b={}", utf8_percent_encode(name, ESCAPED));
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

/// Returns `None` if an escape is broken, which the library would take literally.
fn unescaped(text: &str) -> Option<String> {
    let plain = percent_decode_str(text).decode_utf8().ok()?;
    (plain.len() + 2 * text.matches('%').count() == text.len()).then(|| plain.into())
}
