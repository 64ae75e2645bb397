//! The browser's dialogs. Each says what it will do, and stays open if the server refuses.

use otterkeeper_sim::request::{Acl, CreateMode};
use otterkeeper_web_model::i18n::Word;
use otterkeeper_web_model::live::{Deletion, Dialog, Znodes};
use yew::prelude::*;

use super::Page;
use super::details::PERMISSIONS;
use crate::browser::dom;
use crate::live;
use crate::view::live::modal::Modal;
use crate::view::widgets::icon::{self, icon};

pub(super) fn open(page: Page) -> Html {
    let Page { words, znodes, .. } = page;
    let Some(dialog) = &znodes.dialog else {
        return html! {};
    };
    let close = || page.on(|znodes| znodes.open(None));
    let cancel = page.button("live-no", "btn", None, close().reform(drop));
    let form = |fields: Html, yes: &str, class: &'static str, is_ready: bool| {
        let confirm = page.asking(Znodes::confirm);
        let onsubmit = confirm.reform(|event: SubmitEvent| event.prevent_default());
        html! {
            <form {onsubmit}>{ fields }{ page.outcome() }
                <div class="zb-buttons">{ cancel.clone() }<button {class} data-testid="live-yes" disabled={!is_ready || znodes.is_busy}>{ words.get(yes) }</button></div>
            </form>
        }
    };
    let save = |fields| form(fields, "browser-save", "btn primary", true);
    let (title, body) = match dialog {
        Dialog::Create { path, mode } => (
            "browser-new",
            form(
                create(page, path, *mode),
                "live-create",
                "btn primary",
                true,
            ),
        ),
        Dialog::Delete(deletion) => (
            "browser-delete",
            form(
                delete(page, deletion),
                "browser-delete",
                "btn danger",
                deletion.is_ready(),
            ),
        ),
        Dialog::Acl { entries, .. } => ("browser-acl", save(access(page, entries))),
        Dialog::Quota(limits) => ("live-quota", save(quota(page, limits))),
    };
    html! { <Modal title={words.get(title)} close={close()}>{ body }</Modal> }
}

/// A listener that writes a field's text into the dialog.
fn typed<E: AsRef<Event>>(
    page: Page,
    write: impl Fn(&mut Dialog, String) + 'static,
) -> Callback<E> {
    page.handle.listener(move |handle, event: E| {
        let text = dom::input(event.as_ref()).unwrap_or_default();
        live::change(handle, |live| {
            if let Some(dialog) = &mut live.znodes.dialog {
                write(dialog, text);
            }
        });
    })
}

fn create(page: Page, path: &str, mode: CreateMode) -> Html {
    let words = page.words;
    let oninput = typed(page, |dialog, text| {
        if let Dialog::Create { path, .. } = dialog {
            *path = text;
        }
    });
    let modes = [
        (CreateMode::Persistent, "browser-persistent"),
        (CreateMode::PersistentSequential, "browser-sequential"),
        (CreateMode::Container, "browser-container"),
    ];
    let modes = modes.map(|(one, key)| {
        let onchange = typed(page, move |dialog, _| {
            if let Dialog::Create { mode, .. } = dialog {
                *mode = one;
            }
        });
        html! { <label><input type="radio" name="mode" data-testid={key} checked={one == mode} {onchange} />{ words.get(key) }</label> }
    });
    html! {
        <>
            <label>{ words.get("browser-path") }<input data-testid="browser-path" required=true autocomplete="off" autocapitalize="off" spellcheck="false" value={path.to_owned()} {oninput} /></label>
            <div class="zb-choices" role="radiogroup">{ for modes }</div>
            <small>{ words.get("browser-new-open") }</small>
        </>
    }
}

fn delete(page: Page, deletion: &Deletion) -> Html {
    let key = if deletion.is_too_much() {
        "live-delete-too-much"
    } else if deletion.is_ready() {
        "browser-delete-count"
    } else {
        "browser-counting"
    };
    let count = Word::Count(deletion.paths.len() as u64);
    let arguments = [("n", count), ("path", deletion.paths[0].as_str().into())];
    let unsure = deletion
        .is_unsure
        .then(|| html! { <small>{ page.words.get("browser-delete-unsure") }</small> });
    html! { <><p role="status" data-testid="live-doomed">{ page.words.with(key, &arguments) }</p>{ for unsure }</> }
}

fn access(page: Page, entries: &[(String, u32)]) -> Html {
    fn list(dialog: &mut Dialog, change: impl FnOnce(&mut Vec<(String, u32)>)) {
        if let Dialog::Acl { entries, .. } = dialog {
            change(entries);
        }
    }
    let words = page.words;
    let rows = entries.iter().enumerate().map(|(place, (who, perms))| {
        let oninput = typed(page, move |dialog, text| list(dialog, |all| all[place].0 = text));
        let boxes = PERMISSIONS.map(|(bit, letter, key)| {
            let onchange = typed(page, move |dialog, _| list(dialog, |all| all[place].1 ^= bit));
            html! { <label title={words.get(key)}>{ letter }<input type="checkbox" aria-label={words.get(key)} checked={perms & bit != 0} {onchange} /></label> }
        });
        let onclick = typed(page, move |dialog, _| list(dialog, |all| drop(all.remove(place))));
        html! {
            <div key={place} class="zb-rule" role="group" aria-label={who.clone()} data-testid="browser-acl-entry">
                <input required=true autocomplete="off" autocapitalize="off" spellcheck="false" aria-label={words.get("browser-acl-who")} placeholder={words.get("browser-acl-who")} value={who.clone()} {oninput} />
                { for boxes }
                <button type="button" class="btn icon quiet" aria-label={words.get("browser-acl-remove")} disabled={entries.len() == 1} {onclick}>{ icon(icon::CROSS) }</button>
            </div>
        }
    });
    let add = typed(page, |dialog, _| {
        list(dialog, |all| all.push((String::new(), Acl::READ)))
    });
    let has_admin = entries.iter().any(|(_, perms)| perms & Acl::ADMIN != 0);
    let warning = (!has_admin).then(
        || html! { <p class="zb-notice" role="alert">{ words.get("browser-acl-no-admin") }</p> },
    );
    html! {
        <>
            <div class="zb-rules">{ for rows }</div>
            <div>{ page.button("browser-acl-add", "btn", Some(icon::PLUS), add) }</div>
            <small>{ words.get("browser-acl-help") }</small>{ warning.unwrap_or_default() }
        </>
    }
}

fn quota(page: Page, limits: &[String; 2]) -> Html {
    let words = page.words;
    let fields = [(0, "live-quota-count"), (1, "live-quota-bytes")].map(|(place, key)| {
        let oninput = typed(page, move |dialog, text| {
            if let Dialog::Quota(limits) = dialog {
                limits[place] = text;
            }
        });
        html! { <label>{ words.get(key) }<input inputmode="numeric" pattern="[0-9]{0,18}" autocomplete="off" placeholder={words.get("live-no-limit")} value={limits[place].clone()} {oninput} /></label> }
    });
    let will = words.with(
        "live-quota-will",
        &args![path = page.znodes.chosen.path.as_str()],
    );
    html! { <><p>{ will }</p>{ for fields }</> }
}
