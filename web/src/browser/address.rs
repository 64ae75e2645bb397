//! The addresses of runs, lessons and steps, and the notes that they carry.

use js_sys::{decode_uri_component, encode_uri_component};
use otterkeeper_web_model::boards;
use otterkeeper_web_model::state::{Model, SOLUTION};

/// The maximum length of a shared link, in characters. Many apps truncate longer links.
pub(crate) const LINK: usize = 6_000;
/// Asks for the text of an embedded lesson.
pub(crate) const TEXT: &str = "/text";

/// The address of the real cluster, and that of the playground beside it.
pub(crate) const CLUSTER: &str = "#/cluster";
pub(crate) const PLAYGROUND: &str = "#/playground";
/// The address of the stage with the nodes of `otterkeeper dev`.
pub(crate) const REAL: &str = "#/real";
/// The address of the sandbox with the ZooKeeper stage.
pub(crate) const TREE: &str = "#/tree";
/// The address of the page on running a real cluster.
pub(crate) const SERVER: &str = "#/server";

pub(crate) fn fragment() -> String {
    let window = web_sys::window();
    let hash = window.and_then(|window| window.location().hash().ok());
    hash.unwrap_or_default()
}

/// Whether the address asks for the page without its header.
pub(crate) fn is_embedded() -> bool {
    fragment().starts_with("#/embed/")
}

/// The address of what is shown; empty for the run that every visit begins with.
pub(crate) fn place(model: &Model) -> String {
    if model.shows_live() {
        let browser = model
            .live
            .as_ref()
            .and_then(|live| live.znodes.address.clone());
        return browser.unwrap_or_else(|| CLUSTER.to_owned());
    }
    if model.shown_dev().is_some() {
        return REAL.to_owned();
    }
    if let Some(attempt) = &model.course.attempt {
        let challenge = format!("#/challenge/{}", attempt.board.name());
        return match &attempt.moves[..] {
            _ if attempt.is_solution => format!("{challenge}/{SOLUTION}"),
            [] => challenge,
            moves => format!("{challenge}?moves={}", moves.join(".")),
        };
    }
    if let Some(scene) = model
        .scene()
        .filter(|_| model.shows_tree() && !model.is_touched())
    {
        // Rewriting the address that opened the scene would trap the browser's Back button.
        let is_first = boards::scenes()
            .take(1)
            .any(|first| first.key() == scene.key());
        let name = format!("{TREE}/{}", scene.name());
        return if is_first && head(&fragment()) != name {
            TREE.to_owned()
        } else {
            name
        };
    }
    match &model.course.lesson {
        Some(progress) => progress.address(),
        None if model.course.learning && model.course.rules_first => "#/rule".to_owned(),
        None if model.course.learning => "#/learn".to_owned(),
        // A recording is in a file, and no address leads there.
        None if model.recorded.is_some() || !model.is_touched() && model.origin.is_first_run => {
            let place = match model.live {
                _ if model.shows_tree() => TREE,
                Some(_) if model.dev.is_none() => PLAYGROUND,
                _ => "",
            };
            place.to_owned()
        }
        None => model.shared_run().fragment(),
    }
}

/// The part of an address that identifies its run or step.
pub(crate) fn head(place: &str) -> String {
    // The challenges with a planted bug were released under the addresses of lessons.
    if let ["#", "rule" | "learn", name, ..] = Vec::from_iter(place.split(['/', '?']))[..]
        && boards::challenges().any(|board| board.is_rule() && board.name() == name)
    {
        return format!("#/challenge/{name}");
    }
    match place.strip_prefix("#/run?") {
        None => place
            .split('?')
            .next()
            .unwrap_or_default()
            .trim_end_matches('/')
            .to_owned(),
        Some(query) => {
            let named = |pair: &&str| {
                ["n=", "seed=", "l="]
                    .iter()
                    .any(|name| pair.starts_with(name))
            };
            query.split('&').filter(named).collect()
        }
    }
}

/// The ordinary address of what an embed shows. Other addresses stay as they are.
pub(crate) fn unembedded(place: &str) -> String {
    let Some(rest) = place.strip_prefix("#/embed/") else {
        return place.to_owned();
    };
    match rest.split(['/', '?']).next() {
        Some("sandbox") => PLAYGROUND.to_owned(),
        Some("run" | "tree" | "challenge") => format!("#/{rest}"),
        _ => format!("#/learn/{rest}"),
    }
}

/// The HTML that embeds a place of the page at this URL. A lesson comes with its text.
pub(crate) fn iframe(page: &str, place: &str) -> String {
    let rest = match place.strip_prefix("#/learn/") {
        Some(lesson) => {
            let (step, query) = lesson.split_at(lesson.find('?').unwrap_or(lesson.len()));
            format!("{step}{TEXT}{query}")
        }
        None => place.trim_start_matches("#/").to_owned(),
    };
    // A URL has no quotes, but an `&` could start an entity.
    let src = format!("{page}#/embed/{rest}").replace('&', "&amp;");
    format!(
        r#"<iframe src="{src}" title="Otterkeeper" width="100%" height="640" style="border:0"></iframe>"#
    )
}

/// Whether the address of an embedded lesson asks for its text, before or after the query.
pub(crate) fn wants_text(place: &str) -> bool {
    place.split('?').any(|part| part.ends_with(TEXT))
}

/// The note of an address, and the address with a note.
pub(crate) fn note_of(place: &str) -> Option<String> {
    // A note's own slashes are escaped.
    let (_, query) = place.trim_end_matches(TEXT).split_once('?')?;
    let note = query
        .split('&')
        .find_map(|pair| pair.strip_prefix("note="))?;
    decode_uri_component(note).ok()?.as_string()
}

pub(crate) fn with_note(place: &str, note: &str) -> String {
    let mark = if place.contains('?') { '&' } else { '?' };
    if note.is_empty() {
        place.to_owned()
    } else {
        format!("{place}{mark}note={}", encode_uri_component(note))
    }
}
