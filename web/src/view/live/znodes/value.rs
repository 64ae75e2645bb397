//! The browser's middle: the chosen znode's path, its value, and the bar that saves it.

use otterkeeper_sim::request::{CreateMode, Error};
use otterkeeper_sim::service::path;
use otterkeeper_web_model::live::{
    BROWSER, Editor, Notation, Refusal, View, Znodes, address, lineage,
};
use wasm_bindgen::JsValue;
use yew::prelude::*;

use super::Page;
use super::code::Code;
use crate::browser::{dom, export, js};
use crate::live;
use crate::view::widgets::icon::{self, icon};

const LINK: &str = "M6.5 9.5l3-3M7 4.5l1-1a3 3 0 0 1 4.5 4.5l-1 1M9 11.5l-1 1A3 3 0 0 1 3.5 8l1-1";
const DOWNLOAD: &str = "M8 2.5V10M5 7l3 3 3-3M3.5 13.5h9";

pub(super) fn pane(page: Page) -> Html {
    let chosen = &page.znodes.chosen;
    let body = match (chosen.editor(), chosen.error) {
        (Some(editor), _) => body(page, editor),
        (None, error) => unread(page, error),
    };
    html! { <section class="zb-main" aria-label={page.words.get("live-value")}>{ title(page) }{ tools(page) }{ body }</section> }
}

fn title(page: Page) -> Html {
    let path = &page.znodes.chosen.path;
    let place = web_sys::window().map(|window| window.location());
    let home = place.and_then(|place| Some(place.origin().ok()? + &place.pathname().ok()?));
    let link = home.unwrap_or_default() + &address(path);
    let (held, copied) = (page.handle.clone(), link.clone());
    let copy = Callback::from(move |_| {
        let held = held.clone();
        let done = move |copied: JsValue| {
            let key = if copied.is_truthy() {
                "browser-copied"
            } else {
                "browser-not-copied"
            };
            live::change(&held, |live| live.znodes.outcome = Some(Ok(key)));
        };
        js::copy(&copied, &js::once(done));
    });
    let above = lineage(path::parent(path)).into_iter().skip(1);
    let above =
        above.map(|one| html! { <><a href={address(one)}>{ path::name(one) }</a>{ "/" }</> });
    html! {
        <div class="zb-title">
            <a class="btn zb-back" href={BROWSER} data-testid="browser-back" aria-label={page.words.get("browser-back")}>{ icon(icon::BACK) }</a>
            <div><h2 data-testid="live-znode">{ "/" }{ for above }<b>{ path::name(path) }</b></h2><small>{ link }</small></div>
            { page.button("browser-copy", "btn", Some(LINK), copy) }
        </div>
    }
}

fn tools(page: Page) -> Html {
    let Page { words, znodes, .. } = page;
    let chosen = &znodes.chosen;
    let views = chosen.editor().map(|editor| {
        let views = [(View::Json, "browser-json"), (View::Text, "browser-text"), (View::Hex, "browser-hex")];
        let buttons = views.map(|(view, key)| {
            let onclick = page.on(move |znodes| znodes.edit(|editor| editor.show(view)));
            html! { <button data-testid={key} aria-pressed={(view == editor.view).to_string()} disabled={!editor.can_show(view)} {onclick}>{ words.get(key) }</button> }
        });
        html! { <div class="zb-views" role="group">{ for buttons }</div> }
    });
    let kind = chosen.mode.and_then(|mode| match mode {
        CreateMode::Container | CreateMode::ContainerSequential => {
            Some(words.get("browser-container"))
        }
        CreateMode::Ttl { ms } | CreateMode::TtlSequential { ms } => Some(format!("TTL {ms} ms")),
        _ => mode.is_ephemeral().then(|| words.get("browser-ephemeral")),
    });
    let kind =
        kind.map(|kind| html! { <span class="zb-chip" data-testid="browser-kind">{ kind }</span> });
    let download = chosen.editor().map(|editor| {
        let (name, data) = (
            path::name(&chosen.path).to_owned(),
            editor.stored.data.clone(),
        );
        let save = Callback::from(move |_| {
            let name = if name.is_empty() { "root" } else { &name };
            export::save_file(
                name,
                "application/octet-stream",
                data.as_deref().unwrap_or_default(),
            );
        });
        page.button("browser-download", "btn", Some(DOWNLOAD), save)
    });
    // Deleting requires a permission on the parent, so a znode that cannot be read may still be
    // deleted.
    let exists = chosen.editor().is_some() || chosen.error == Some(Error::NoAuth);
    let delete = (exists && !path::is_system(&chosen.path)).then(|| {
        let doom = page.asking(|znodes| vec![znodes.doom()]);
        page.button("live-delete", "btn danger", None, page.unlocked(doom))
    });
    // Each button keeps its slot when another is missing, so that the focus stays where it is.
    let [views, kind, download, delete] =
        [views, kind, download, delete].map(Option::unwrap_or_default);
    html! { <div class="zb-tools">{ views }{ kind }<span class="grow"></span>{ download }{ delete }</div> }
}

/// Says why there is no value.
fn unread(page: Page, error: Option<Error>) -> Html {
    let Page { words, znodes, .. } = page;
    let why = match error {
        None if znodes.outage.is_some() => words.get("browser-unread"),
        None => words.get("live-begins"),
        Some(Error::NoAuth) => words.get("browser-denied"),
        Some(Error::NoNode) => words.get("browser-missing"),
        Some(Error::BadArguments) => words.get("browser-bad-path"),
        Some(error) => Refusal::Error(error).text(words),
    };
    let sign_in = matches!(
        error,
        Some(Error::NoAuth | Error::SessionClosedRequireSaslAuth)
    )
    .then(|| page.button("browser-sign-in", "btn primary", None, page.sign_in()));
    let draft = znodes.chosen.draft().map(|draft| html! { <><small>{ words.get("browser-draft-left") }</small><pre tabindex="0">{ draft.text.clone() }</pre></> });
    html! { <div class="zb-unread"><p data-testid="live-unread">{ why }</p>{ for sign_in }{ for draft }{ page.outcome() }</div> }
}

fn body(page: Page, editor: &Editor) -> Html {
    let Page { words, live, .. } = page;
    let cut = editor.cut.map(|shown| {
        let sizes = [("shown", shown), ("all", editor.stored.bytes().len())];
        let sizes = sizes.map(|(name, size)| (name, (size as u64).into()));
        html! { <p class="zb-notice" data-testid="live-cut">{ words.with("browser-cut", &sizes) }</p> }
    });
    let size = match &editor.draft {
        None => String::new(),
        Some(draft) if editor.is_changed() => page.count("browser-draft-size", draft.len()),
        Some(_) if editor.stored.data.is_none() => words.get("live-no-data"),
        Some(draft) => page.count("browser-bytes", draft.len()),
    };
    let save = page.asking::<()>(|znodes| Vec::from_iter(znodes.save()));
    let onkeydown = Callback::from(move |event: KeyboardEvent| {
        if (event.ctrl_key() || event.meta_key()) && event.key() == "s" {
            event.prevent_default();
            save.emit(());
        }
    });
    html! {
        <div key={page.znodes.chosen.path.clone()} class="zb-body" {onkeydown}>
            <div>{ for cut }{ for editor.is_stale().then(|| conflict(page, editor)) }</div>
            <Code handle={page.handle.clone()} text={editor.text.clone()} base={editor.base_text.clone()} view={editor.view} readonly={!live.login.is_unlocked || editor.cut.is_some()} label={words.get("live-value")} />
            <p class="zb-status" data-testid="browser-status"><span>{ format(page, editor) }</span><span>{ size }</span></p>
            { footer(page, editor) }
        </div>
    }
}

/// What kind of bytes the editor has.
fn format(page: Page, editor: &Editor) -> String {
    let is_json = || js_sys::JSON::parse(editor.text.trim_start_matches('\u{feff}')).is_ok();
    let json = (editor.view == View::Json && editor.cut.is_none()).then(|| {
        if is_json() {
            "browser-valid-json"
        } else {
            "browser-invalid-json"
        }
    });
    let encoding = match editor.kind {
        _ if editor.draft.is_none() => "browser-bad-hex",
        Notation::Hex => "browser-binary",
        _ if editor.has_bom() => "browser-utf8-bom",
        _ => "browser-utf8",
    };
    let ends = match editor.kind {
        Notation::Lf => editor.text.contains('\n').then_some("browser-lf"),
        Notation::CrLf => Some("browser-crlf"),
        Notation::Mixed => Some("browser-mixed"),
        Notation::Hex => None,
    };
    let keys = [
        json,
        Some(encoding),
        ends.filter(|_| editor.view != View::Hex),
    ];
    let texts = keys.into_iter().flatten().map(|key| page.words.get(key));
    texts.collect::<Vec<_>>().join(" \u{b7} ")
}

/// Shows what another client has stored since the draft began.
fn conflict(page: Page, editor: &Editor) -> Html {
    let theirs = editor.stored.bytes();
    let notation = Notation::of(theirs);
    let shown = notation.shown(theirs);
    let rest = if shown.len() < theirs.len() {
        "\u{2026}"
    } else {
        ""
    };
    let rebase = and_edit(page, |znodes| znodes.edit(Editor::rebase));
    html! {
        <div class="zb-notice" data-testid="browser-conflict">
            <p role="alert">{ page.words.with("browser-conflict", &args![version = editor.stored.stat.version.to_string()]) }</p>
            <pre tabindex="0">{ notation.write(shown) }{ rest }</pre>
            { page.button("browser-rebase", "btn", None, rebase) }
        </div>
    }
}

/// A listener for a button that its own click removes or disables: the focus goes back to the text.
fn and_edit(page: Page, does: fn(&mut Znodes)) -> Callback<MouseEvent> {
    page.on(does).reform(|_| dom::focus("live-value"))
}

fn footer(page: Page, editor: &Editor) -> Html {
    let Page { words, znodes, .. } = page;
    let version = editor.base.stat.version;
    let [now, next] =
        [version, version.wrapping_add(1)].map(|one| args![version = one.to_string()]);
    let (title, note) = if !page.live.login.is_unlocked {
        ("browser-read-only", words.get("live-read-only"))
    } else if editor.is_changed() {
        ("browser-unsaved", words.with("browser-checks", &now))
    } else {
        ("browser-unchanged", words.with("browser-at-version", &now))
    };
    let save = page.asking(|znodes| Vec::from_iter(znodes.save()));
    let onclick = save.reform(|_| dom::focus("live-value"));
    let discard = and_edit(page, |znodes| znodes.edit(Editor::discard));
    let buttons = if editor.cut.is_some() {
        html! {}
    } else if !page.live.login.is_unlocked {
        page.button("browser-unlock", "btn primary", None, page.sign_in())
    } else {
        html! {
            <>
                <button class="btn" data-testid="browser-discard" disabled={!editor.is_changed()} onclick={discard}>{ words.get("browser-discard") }</button>
                <button class="btn primary" data-testid="live-save" disabled={!editor.is_changed() || editor.draft.is_none() || znodes.is_busy} {onclick}>{ words.with("live-save", &next) }</button>
            </>
        }
    };
    let outcome = znodes.dialog.is_none().then(|| page.outcome());
    html! { <div class="zb-foot"><div><b>{ words.get(title) }</b>{ for outcome }<small>{ note }</small></div>{ buttons }</div> }
}
