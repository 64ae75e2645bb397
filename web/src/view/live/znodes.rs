//! The znodes of the real cluster: the opened part of the tree, and the chosen znode.

use bytes::Bytes;
use otterkeeper_core::request::{Error, Op, Request};
use yew::prelude::*;

use super::{button, bytes as size};
use crate::command;
use crate::dom;
use crate::i18n::{Word, Words};
use crate::live;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::state::Model;
use crate::state::live::{Ask, Chosen, Live, Notation, Purpose, Row, Znodes};
use crate::view::field::Field;
use crate::view::znodes::{acl, kind};

pub(super) fn side(props: &PanelProps, model: &Model, live: &Live) -> Html {
    let (words, handle) = (&model.words, &props.handle);
    let chosen = live.znodes.chosen.as_ref();
    let rows = live.znodes.rows().into_iter().map(|row| match row {
        Row::Znode { path, depth, znode, open } => {
            let stat = &znode.stat;
            let is_chosen = chosen.is_some_and(|one| one.path == path);
            let (toggled, picked) = (path.clone(), path.clone());
            let sign = if open { "\u{25be}" } else { "\u{25b8}" };
            let fold = (0 < stat.num_children).then(|| {
                let onclick = asks(handle, move |znodes| znodes.toggle(&toggled));
                html! { <button class="tiny fold" aria-expanded={open.to_string()} aria-label={words.with("live-children", &[("n", Word::Count(stat.num_children as u64))])} data-testid={format!("open:{path}")} {onclick}>{ sign }</button> }
            });
            let onclick = asks(handle, move |znodes| znodes.choose(&picked));
            let owner = (stat.ephemeral_owner.0 != 0).then(|| html! { <span class="tag eph">{ words.with("znodes-session", &[("session", stat.ephemeral_owner.0.into())]) }</span> });
            html! {
                <li key={path.clone()} style={format!("padding-left:{}px", depth * 14)}>{ for fold }
                    <button key={stat.mzxid.0} class="fresh" data-testid={format!("znode:{path}")} aria-pressed={is_chosen.to_string()} {onclick}>
                        <span class="key">{ znode.name.clone() }</span><span class="val">{ size(stat.data_length as u64) }</span>{ for owner }
                    </button>
                </li>
            }
        }
        Row::More { parent, after, depth } => {
            let onclick = asks(handle, move |znodes| vec![znodes.more(&parent, &after)]);
            html! { <li key={format!("more {depth}")} style={format!("padding-left:{}px", depth * 14)}><button data-testid="live-next" {onclick}>{ words.get("live-next") }</button></li> }
        }
    });
    let rows: Vec<Html> = rows.collect();
    let is_empty = rows.is_empty();
    let held = handle.clone();
    let seek = Callback::from(move |event: InputEvent| {
        let text = dom::input(&event).unwrap_or_default();
        act(&held, |znodes| znodes.seek(text));
    });
    html! {
        <>
            <span class="field find"><input type="search" data-testid="live-seek" aria-label={words.get("live-seek")} placeholder={words.get("live-seek")} value={live.znodes.sought.clone()} oninput={seek} /></span>
            <ul class="tree">{ rows }</ul>
            { if is_empty { html! { <p class="empty">{ words.get("live-none") }</p> } } else { html! {} } }
            { match chosen {
                Some(one) => znode(handle, words, live, one),
                None => html! {},
            } }
        </>
    }
}

/// Changes what is opened, and sends the requests that follow.
fn act(handle: &ModelHandle, does: impl FnOnce(&mut Znodes) -> Vec<Ask>) {
    let mut asks = Vec::new();
    live::change(handle, |live| asks = does(&mut live.znodes));
    live::ask(handle, asks);
}

fn asks(
    handle: &ModelHandle,
    does: impl Fn(&mut Znodes) -> Vec<Ask> + 'static,
) -> Callback<MouseEvent> {
    let handle = handle.clone();
    Callback::from(move |_| act(&handle, |znodes| does(znodes)))
}

fn znode(handle: &ModelHandle, words: &Words, live: &Live, one: &Chosen) -> Html {
    let (data, stat) = match &one.read {
        None => return html! {},
        Some(Ok(read)) => read,
        Some(Err(error)) => {
            let why = match error {
                Error::NoAuth => words.get("browser-denied"),
                _ => command::error_name(*error).to_owned(),
            };
            return html! { <><h3>{ one.path.clone() }</h3><p class="quote bad" data-testid="live-unread">{ why }</p></> };
        }
    };
    let notation = Notation::of(data);
    let shown = notation.shown(data);
    let sizes = [("shown", shown.len()), ("all", data.len())];
    let sizes = sizes.map(|(name, size)| (name, (size as u64).into()));
    let cut = (shown.len() < data.len()).then(|| html! { <p class="quote" data-testid="live-cut">{ words.with("browser-cut", &sizes) }</p> });
    let is_editable = live.is_unlocked && cut.is_none();
    let editor = is_editable.then(|| editor(handle, words, one, data, stat.version));
    let facts = command::stat_lines(stat).into_iter().map(|(name, value)| {
        html! { <div key={name}><dt>{ name }</dt><dd key={value.clone()} class="changed">{ value }</dd></div> }
    });
    let facts: Vec<Html> = facts.collect();
    let author = one.last.as_ref().map(|last| {
        let names = last.ids.iter().map(|id| format!(" {}:{}", id.scheme, id.id));
        let author = format!("{:#x}{}", last.session.0, names.collect::<String>());
        html! { <div><dt>{ words.get("live-author") }</dt><dd data-testid="live-author">{ author }</dd></div> }
    });
    html! {
        <>
            <h3 data-testid="live-znode">{ one.path.clone() }{ " " }{ for one.mode.and_then(kind) }</h3>
            { if data.is_empty() { html! { <p class="sub">{ words.get("live-no-data") }</p> } } else { html! { <pre class="quote mono value" data-testid="live-data">{ notation.write(shown) }</pre> } } }
            { for cut }{ for editor }
            { if live.is_unlocked { changes(handle, words, live, one) } else { html! { <p class="sub">{ words.get("live-read-only") }</p> } } }
            <dl class="facts">{ facts }{ for author }</dl>
            { acl(words, one.acl.clone()) }
        </>
    }
}

fn editor(handle: &ModelHandle, words: &Words, one: &Chosen, data: &[u8], version: i32) -> Html {
    let (version, notation) = one.typed_over.unwrap_or((version, Notation::of(data)));
    let held = handle.clone();
    let begin = Callback::from(move |_: InputEvent| typed_over(&held, Some((version, notation))));
    let (held, path) = (handle.clone(), one.path.clone());
    let save = Callback::from(move |event: SubmitEvent| {
        event.prevent_default();
        let Some(data) = notation.read(&dom::value("live-value")) else {
            let wrong = Some(("browser-bad-hex".to_owned(), true));
            return live::change(&held, |live| live.outcome = wrong);
        };
        // If another client was faster, the next attempt is over its version.
        typed_over(&held, None);
        let set = Op::SetData {
            path: path.clone(),
            data: Some(Bytes::from(data)),
            version,
        };
        live::ask(&held, vec![(Purpose::Change, Request::Write(set))]);
    });
    html! {
        <form class="goals" onsubmit={save} oninput={begin}>
            <Field key={format!("{notation:?} {}", one.path)} name="live-value" kind="textarea" label={words.get("live-value")} value={notation.write(data)} />
            <div class="row"><button class="btn" data-testid="live-save">{ words.with("live-save", &[("version", u64::from(version.cast_unsigned()).into())]) }</button></div>
        </form>
    }
}

/// Creating, limiting and deleting.
fn changes(handle: &ModelHandle, words: &Words, live: &Live, one: &Chosen) -> Html {
    let (held, parent) = (handle.clone(), one.path.trim_end_matches('/').to_owned());
    let create = Callback::from(move |event: SubmitEvent| {
        event.prevent_default();
        let path = format!("{parent}/{}", dom::value("live-child").trim_matches('/'));
        let create = command::create(path, "", otterkeeper_core::request::CreateMode::Persistent);
        live::ask(&held, vec![(Purpose::Change, Request::Write(create))]);
    });
    html! {
        <>
            { match &live.outcome {
                Some((text, bad)) => html! { <p class={classes!("quote", bad.then_some("bad"))} role="status" data-testid="live-outcome">{ words.find(text).unwrap_or_else(|| text.clone()) }</p> },
                None => html! {},
            } }
            <form class="goals" onsubmit={create}>
                <input id="live-child" data-testid="live-child" required=true autocomplete="off" placeholder={words.get("live-child")} aria-label={words.get("live-child")} />
                <div class="row"><button class="btn" data-testid="live-create">{ words.get("live-create") }</button></div>
            </form>
            { quota(handle, words, live, one) }
            { delete(handle, words, live, one) }
        </>
    }
}

/// Notes over which version the visitor types.
fn typed_over(handle: &ModelHandle, over: Option<(i32, Notation)>) {
    let mut model = handle.write();
    let chosen = model
        .live
        .as_mut()
        .and_then(|live| live.znodes.chosen.as_mut());
    if let Some(chosen) = chosen {
        chosen.typed_over = over;
    }
}

/// The limits of a znode with all below it.
fn quota(handle: &ModelHandle, words: &Words, live: &Live, one: &Chosen) -> Html {
    if one.path == "/" {
        return html! {};
    }
    if let Some(limits) = live.znodes.limits {
        let limit = |limit: Option<i64>| {
            limit.map_or_else(|| words.get("live-no-limit"), |most| most.to_string())
        };
        let [count, bytes] = limits.map(|one| limit(one).into());
        let will = words.with(
            "live-quota-will",
            &[
                ("path", one.path.as_str().into()),
                ("count", count),
                ("bytes", bytes),
            ],
        );
        let yes = button(handle, "live-yes", "danger", |handle| {
            act(handle, Znodes::limit)
        });
        let no = button(handle, "live-no", "", |handle| {
            live::change(handle, |live| live.znodes.limits = None)
        });
        return html! { <div class="row" role="group" aria-label={words.get("live-quota")}><p class="quote" role="status" data-testid="live-will">{ will }</p>{ yes }{ no }</div> };
    }
    let known = &one.quota;
    let used = [
        ("count", known.used.count.unsigned_abs().into()),
        ("bytes", known.used.bytes.unsigned_abs().into()),
    ];
    let (count, bytes) = known.limits().hard;
    let text = |limit: Option<i64>| limit.map(|limit| limit.to_string()).unwrap_or_default();
    let held = handle.clone();
    let submit = Callback::from(move |event: SubmitEvent| {
        event.prevent_default();
        let typed =
            ["live-quota-count", "live-quota-bytes"].map(|id| dom::value(id).trim().parse().ok());
        live::change(&held, |live| live.znodes.limits = Some(typed));
    });
    let form = match &known.other {
        Some(other) => {
            html! { <p class="sub">{ words.with("live-quota-other", &[("path", other.as_str().into())]) }</p> }
        }
        None => html! {
            <form class="goals" onsubmit={submit}>
                <p class="sub">{ words.with("live-quota-used", &used) }</p>
                <Field key={format!("count {}", one.path)} name="live-quota-count" inputmode="numeric" label={words.get("live-quota-count")} value={text(count)} />
                <Field key={format!("bytes {}", one.path)} name="live-quota-bytes" inputmode="numeric" label={words.get("live-quota-bytes")} value={text(bytes)} />
                <div class="row"><button class="btn" data-testid="live-quota-set">{ words.get("live-quota-set") }</button></div>
            </form>
        },
    };
    html! { <details><summary data-testid="live-quota">{ words.get("live-quota") }</summary>{ form }</details> }
}

/// Deletes a znode with all below it, after a question that says how many they are.
fn delete(handle: &ModelHandle, words: &Words, live: &Live, one: &Chosen) -> Html {
    let path = one.path.clone();
    let Some(doomed) = live
        .znodes
        .doomed
        .as_ref()
        .filter(|doomed| doomed.path == path)
    else {
        let ask = button(handle, "live-delete", "danger", move |handle| {
            act(handle, |znodes| znodes.doom(&path));
        });
        return html! { <div class="row">{ ask }</div> };
    };
    let count = ("n", Word::Count(doomed.paths.len() as u64));
    let key = match doomed.is_known() {
        _ if doomed.is_too_much() => "live-delete-too-much",
        true => "znodes-delete-count",
        false => "live-begins",
    };
    let yes = doomed.is_known() && !doomed.is_too_much();
    let yes = yes.then(|| {
        button(handle, "live-yes", "danger", |handle| {
            act(handle, Znodes::delete)
        })
    });
    html! {
        <div class="row" role="group" aria-label={words.get("live-delete")}>
            <p class="quote" role="status" data-testid="live-doomed">{ words.with(key, &[count, ("path", one.path.as_str().into())]) }</p>
            { for yes }{ button(handle, "live-no", "", |handle| live::change(handle, |live| live.znodes.doomed = None)) }
        </div>
    }
}
