//! The browser's left side: the search field and the tree.

use otterkeeper_sim::request::Error;
use otterkeeper_sim::service::path;
use otterkeeper_web_model::live::{Dialog, Node, Row, Tree, Znodes, address};
use wasm_bindgen::JsValue;
use web_sys::Element;
use yew::prelude::*;

use super::Page;
use crate::browser::dom::{self, call};
use crate::live;
use crate::model_handle::ModelHandle;
use crate::view::live::as_of;
use crate::view::widgets::icon::{self, icon};

const LENS: &str = "M7 2.5a4.5 4.5 0 1 0 .01 0ZM10.5 10.5 14 14";
const BARRED: &str = "M8 2.5a5.5 5.5 0 1 0 .01 0ZM4.2 4.2l7.6 7.6";

pub(super) fn side(page: Page) -> Html {
    let Page { words, znodes, .. } = page;
    let (search, rows) = (&znodes.search, znodes.rows());
    let is_chosen = |row: &Row| matches!(row, Row::Znode(one) if one.path == znodes.chosen.path);
    let chosen = rows.iter().position(is_chosen);
    let items = rows.iter().enumerate().map(|(place, row)| {
        // The tree is a single tab stop.
        let stop = if place == chosen.unwrap_or(0) {
            "0"
        } else {
            "-1"
        };
        match row {
            Row::Znode(node) => znode(page, node, stop),
            Row::More { parent, after } => more(page, parent, after),
        }
    });
    let oninput = page.handle.listener(move |held, event: InputEvent| {
        let query = dom::input(&event).unwrap_or_default();
        live::browse(held, |znodes| znodes.search.start(query));
    });
    let onkeydown = page.handle.listener(move |held, event: KeyboardEvent| {
        if pressed(held, &event).is_some() {
            event.prevent_default();
        }
    });
    let found = if search.query.is_empty() {
        String::new()
    } else if search.is_running() {
        words.get("browser-searching")
    } else {
        page.count("browser-matches", search.matches())
    };
    let cut = search
        .is_cut
        .then(|| page.count("browser-search-cut", search.seen as usize));
    let denied =
        (0 < search.denied).then(|| page.count("browser-search-denied", search.denied as usize));
    let age = (!search.query.is_empty() && !search.is_running()).then(|| {
        let again = page.button("browser-refresh", "zb-link", None, page.asking(Znodes::search_again));
        html! { <div class="zb-head"><small>{ as_of(words, znodes.searched_ms) }</small>{ again }</div> }
    });
    let create = page.on(|znodes| znodes.open(Some(Dialog::create(&znodes.chosen))));
    let shown = chosen.map(|_| address(&znodes.chosen.path));
    html! {
        <nav class="zb-side" aria-label={words.get("header-znodes")}>
            <div class="zb-find">{ icon(LENS) }
                <input type="search" data-testid="live-seek" spellcheck="false" aria-label={words.get("live-seek")} placeholder={words.get("live-seek")} value={search.query.clone()} {oninput} />
                <small role="status" data-testid="browser-matches">{ found }</small>
            </div>
            <div class="zb-tree" role={(!rows.is_empty()).then_some("tree")} aria-label={words.get("header-znodes")} {onkeydown}>{ for items }</div>
            <InSight id={shown.unwrap_or_default()} is_search={!search.query.is_empty()} />
            <div class="zb-notes">{ for [cut, denied].into_iter().flatten().map(|note| html! { <p>{ note }</p> }) }{ for age }</div>
            <p class="zb-legend"><span><i class="zb-ephemeral"></i>{ words.get("browser-ephemeral") }</span><span class="zb-bell">{ icon(icon::BELL) }{ words.get("browser-watched") }</span></p>
            { page.button("browser-new", "btn", Some(icon::PLUS), page.unlocked(create)) }
        </nav>
    }
}

fn znode(page: Page, node: &Node, tabindex: &'static str) -> Html {
    let Page { words, znodes, .. } = page;
    let path = &node.path;
    let is_chosen = *path == znodes.chosen.path;
    let is_denied = node.is_denied || is_chosen && znodes.chosen.error == Some(Error::NoAuth);
    let children = node.stat.map(|stat| stat.num_children);
    let folds = znodes.search.query.is_empty() && children != Some(0);
    let sign = if folds {
        let (held, path) = (page.handle.clone(), path.clone());
        let onclick = Callback::from(move |event: MouseEvent| {
            // The row around it is a link.
            event.prevent_default();
            toggle(&held, &path);
        });
        html! { <span class="zb-sign zb-fold" data-testid={format!("open:{}", node.path)} {onclick}>{ icon(icon::NEXT) }</span> }
    } else if node.stat.is_none() {
        // An ancestor of a match.
        html! { <span class="zb-sign zb-above">{ icon(icon::NEXT) }</span> }
    } else if is_denied {
        html! { <span class="zb-sign">{ icon(BARRED) }</span> }
    } else if node.stat.is_some_and(|stat| stat.ephemeral_owner.0 != 0) {
        html! { <span class="zb-sign"><i class="zb-ephemeral" role="img" aria-label={words.get("browser-ephemeral")}></i></span> }
    } else {
        html! { <span class="zb-sign"><i></i></span> }
    };
    let name = if path == "/" { "/" } else { path::name(path) };
    let hit = znodes.search.hit(path).unwrap_or_default();
    // A long name is cut in its middle, because only their numbers distinguish sequential znodes.
    let digits = name
        .bytes()
        .rev()
        .take_while(u8::is_ascii_digit)
        .take(10)
        .count();
    let (name, number) = name.split_at((name.len() - digits).max(hit.end));
    let mark = (!hit.is_empty()).then(|| html! { <mark>{ &name[hit.clone()] }</mark> });
    let draft = znodes
        .has_draft(path)
        .then(|| html! { <small class="zb-draft">{ words.get("browser-draft") }</small> });
    let watches = znodes.watchers.count(path).filter(|count| 0 < *count);
    let watches = watches.map(|count| html! { <small class="zb-bell" title={words.get("browser-watched")}>{ icon(icon::BELL) }{ count }</small> });
    let end = match children.filter(|count| 0 < *count) {
        _ if is_denied => Some(words.get("browser-no-access")),
        count => count.map(|count| count.to_string()),
    };
    let (depth, href) = (path::depth(path), address(path));
    html! {
        <a key={path.clone()} id={href.clone()} {href} class="zb-row" role="treeitem" {tabindex} title={path.clone()} style={format!("--depth:{depth}")} data-testid={format!("znode:{path}")}
            aria-level={(depth + 1).to_string()} aria-selected={is_chosen.to_string()} aria-expanded={folds.then(|| node.is_open.to_string())}>
            { sign }<code><span>{ &name[..hit.start] }{ for mark }{ &name[hit.end..] }</span>{ number }</code>{ for draft }{ for watches }{ for end.map(|end| html! { <small>{ end }</small> }) }
        </a>
    }
}

fn more(page: Page, parent: &str, after: &str) -> Html {
    let (depth, ask) = (path::depth(parent) + 1, Tree::more(parent, after));
    let onclick = page.asking(move |_| vec![ask.clone()]);
    html! {
        <button key={format!("more {parent}")} class="zb-row zb-more" role="treeitem" tabindex="-1" aria-level={(depth + 1).to_string()} style={format!("--depth:{depth}")} data-testid="live-next" {onclick}>
            <span class="zb-sign"></span>{ page.words.get("live-next") }
        </button>
    }
}

fn toggle(handle: &ModelHandle, path: &str) {
    live::browse(handle, |znodes| Vec::from_iter(znodes.tree.toggle(path)));
}

/// The keys of a tree view. `None` leaves the key to the browser.
fn pressed(handle: &ModelHandle, event: &KeyboardEvent) -> Option<()> {
    // Alt and an arrow are the browser's Back and Forward.
    let row = dom::target::<Element>(event).filter(|_| !event.alt_key() && !event.meta_key())?;
    let (path, open) = (
        row.get_attribute("title"),
        row.get_attribute("aria-expanded"),
    );
    let next = match (&*event.key(), open.as_deref()) {
        ("ArrowRight", Some("false")) | ("ArrowLeft", Some("true")) => {
            toggle(handle, &path?);
            None
        }
        ("ArrowDown", _) | ("ArrowRight", Some(_)) => row.next_element_sibling(),
        ("ArrowUp", _) => row.previous_element_sibling(),
        ("ArrowLeft", _) => dom::element(&address(path::parent(&path?))),
        ("Home", _) => row.parent_element()?.first_element_child(),
        ("End", _) => row.parent_element()?.last_element_child(),
        _ => return None,
    };
    if let Some(next) = next {
        call(&next, "focus", &JsValue::UNDEFINED);
    }
    Some(())
}

#[derive(PartialEq, Properties)]
struct InSightProps {
    id: String,
    is_search: bool,
}

/// Scrolls a row into view when it is chosen, or when the tree replaces a search.
#[component]
fn InSight(props: &InSightProps) -> Html {
    use_effect_with((props.id.clone(), props.is_search), |(id, _)| {
        if let (Some(row), Ok(how)) = (
            dom::element(id),
            js_sys::JSON::parse(r#"{"block":"nearest"}"#),
        ) {
            call(&row, "scrollIntoView", &how);
        }
    });
    html! {}
}
