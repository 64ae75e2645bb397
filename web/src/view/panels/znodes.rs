//! The znodes as the chosen node has applied them, and the Stat of one of them.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::base::words::quoted;
use otterkeeper_sim::request::{Acl, CreateMode};
use otterkeeper_sim::service::tree::{Tree, Znode};
use otterkeeper_web_model::command;
use otterkeeper_web_model::derived::rows::{self, SHOWN, page};
use otterkeeper_web_model::i18n::{Word, Words, seconds};
use otterkeeper_web_model::state::{Action, Client, HeldTree, Model, Outcome, Panel};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;
use crate::view::widgets::filter::filter;
use crate::view::widgets::icon::{self, icon};

/// How long changes outside the shown page are reported, and how many of them by name.
const RECENT: Span = Span::from_ms(2_000);
const NAMED: usize = 3;

#[component]
pub(crate) fn Znodes(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    html! {
        <section class="panel right znodes" role="tabpanel" aria-label={words.get("tab-znodes")}>
            { chooser(props, &model, &words.get("znodes-as")) }
            { match model.cluster().tree(model.console.at) {
                Some(applied) => tree(props, &model, applied),
                None => html! { <p class="empty">{ words.with("znodes-down", &args![node = model.console.at.0]) }</p> },
            } }
        </section>
    }
}

pub(crate) fn chooser(props: &PanelProps, model: &Model, name: &str) -> Html {
    let buttons = model.cluster().members().into_iter().map(|id| {
        let down = model.cluster().member(id).is_none();
        html! {
            <button key={id.0} class={classes!(down.then_some("down"))} aria-pressed={(model.console.at == id).to_string()} data-testid={format!("at-{id}")} onclick={props.handle.on(Client::At(id))}>{ id.0 }</button>
        }
    });
    html! { <div class="as" role="group" aria-label={name.to_owned()}><span>{ name }</span>{ for buttons }</div> }
}

fn tree(props: &PanelProps, model: &Model, applied: &Tree) -> Html {
    let words = &model.words;
    let held = model.held();
    let tree = held.map_or(applied, |held| &held.tree);
    let watched = model.cluster().watched(model.console.at);
    let sought = &model.panels.path_search;
    let (rows, from, all) = page(tree, sought, model.panels.tree_from);
    let to = from + rows.len();
    let news = news(props, model, applied, &rows, all);
    let rows = rows.into_iter().map(|znode| {
        let (stat, path) = (znode.stat(), znode.path());
        let depth = if path == "/" || !sought.is_empty() { 0 } else { path.matches('/').count() };
        // A found znode is listed without its parents, so it needs its whole path.
        let name = match znode.name() {
            "" => path,
            _ if !sought.is_empty() => path,
            name => name,
        };
        let kind = kind(znode.mode());
        let value = znode.data().filter(|data| !data.is_empty()).map(|data| wording::stored_name(&command::show(Some(data)))).unwrap_or_default();
        let watches = watched.iter().filter(|watched| **watched == path).count();
        html! {
            <li key={path} style={format!("padding-left:{}px", depth * 14)}>
                // Each version is an element of its own, so that a change flashes.
                <button key={stat.mzxid.0} class="fresh" data-testid={format!("znode:{path}")} aria-pressed={(model.panels.znode == path).to_string()} onclick={props.handle.on(Panel::Znode(path.to_owned()))}>
                    <span class="key">{ name.to_owned() }</span><span class="val">{ value }</span>{ for kind }
                    { if stat.ephemeral_owner.0 == 0 { html! {} } else { html! { <span class="tag eph">{ words.with("clients-session", &args![session = stat.ephemeral_owner.0]) }</span> } } }
                    { if watches == 0 { html! {} } else { html! { <span class="tag watch" title={words.get("znodes-watches")}>{ icon(icon::BELL) }{ watches }</span> } } }
                </button>
            </li>
        }
    });
    let turn = |id: &'static str, path: &'static str, row: usize, disabled: bool| {
        html! { <button class="tiny" data-testid={id} aria-label={words.get(id)} title={words.get(id)} {disabled} onclick={props.handle.on(Panel::TreeFrom(row))}>{ icon(path) }</button> }
    };
    let place = args![from = from as u64 + 1, to = to as u64, all = all as u64];
    html! {
        <>
            <div class="pages">
                { filter(props, "znodes-find", sought, Panel::FindPath) }
                { if all <= SHOWN { html! {} } else { html! {
                    <>{ turn("znodes-before", icon::BACK, from.saturating_sub(SHOWN), from == 0) }<span class="num" data-testid="znodes-page">{ words.with("znodes-page", &place) }</span>{ turn("znodes-after", icon::NEXT, to, all <= to) }</>
                } } }
            </div>
            { state(props, model) }
            <div role="status" data-testid="news">{ news }</div>
            <ul class="tree">{ for rows }</ul>
            { if all == 0 { html! { <p class="empty">{ words.get("znodes-none") }</p> } } else { html! {} } }
            { stat(props, model, tree) }
            <div role="status">{ refusal(model) }</div>
        </>
    }
}

/// Why the last command was refused. The console that prints it is in another tab.
fn refusal(model: &Model) -> Option<Html> {
    let (call, Outcome::Refused(error)) = model.last_call(model.console.client?)? else {
        return None;
    };
    let text = model.words.with(
        "znodes-refused",
        &args![call, error = command::error_name(error)],
    );
    Some(html! { <p class="quote bad" data-testid="znodes-refused">{ text }</p> })
}

/// The applied index of the node whose tree is shown.
fn applied(model: &Model) -> u64 {
    let member = model.cluster().member(model.console.at);
    member.map_or(0, |member| member.applied.0)
}

/// The moment of the tree, and the switch that holds it.
fn state(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let of = |held: &HeldTree| {
        args![
            at = seconds(held.at.0),
            index = held.applied,
            node = held.node.0
        ]
    };
    let held = model.held();
    let text = match held {
        Some(held) => words.with("znodes-held", &of(held)),
        None => words.with("znodes-applied", &args![index = applied(model)]),
    };
    let rests = model.panels.held.as_ref().filter(|_| held.is_none());
    let rests = rests.map(|held| {
        html! { <p class="sub">{ words.with("znodes-hold-rests", &of(held)) }</p> }
    });
    html! {
        <>
            <p class="sub apart"><span>{ text }</span><label class="check"><input type="checkbox" data-testid="znodes-hold" checked={held.is_some()} onchange={props.handle.on(Panel::ToggleHold)} />{ words.get("znodes-hold") }</label></p>
            { for rests }
        </>
    }
}

/// Changes that the table does not show: since the tree is held, or outside of the shown page.
fn news(
    props: &PanelProps,
    model: &Model,
    tree: &Tree,
    shown: &[Znode<'_>],
    all: usize,
) -> Option<Html> {
    let words = &model.words;
    let applied = applied(model);
    let (key, paths) = match model.held() {
        Some(held) if held.applied == applied => return None,
        Some(held) => ("znodes-changed", rows::changed(&held.tree, tree)),
        // The table shows the whole tree.
        None if shown.len() == all && model.panels.path_search.is_empty() => return None,
        None => {
            let zxid = model.committed_before(model.console.at, RECENT);
            if applied <= zxid {
                return None;
            }
            let found = rows::since(tree, zxid, shown);
            let paths = found.iter().map(|znode| znode.path().to_owned());
            ("znodes-elsewhere", paths.collect())
        }
    };
    let first = paths.first()?.trim_start_matches(['+', '-']).to_owned();
    let mut names = paths[..paths.len().min(NAMED)].join(", ");
    if NAMED < paths.len() {
        names += ", \u{2026}";
    }
    let arguments = args![n = Word::Count(paths.len() as u64), paths = names];
    Some(html! {
        <p class="quote news"><span>{ words.with(key, &arguments) }</span><button class="btn" data-testid="znodes-reveal" onclick={props.handle.on(Panel::Reveal(first))}>{ words.get("znodes-reveal") }</button></p>
    })
}

fn stat(props: &PanelProps, model: &Model, tree: &Tree) -> Html {
    let words = &model.words;
    let (handle, path) = (props.handle.clone(), model.panels.znode.clone());
    let enter = Callback::from(move |event: KeyboardEvent| {
        if event.key() == "Enter"
            && let Some(value) = dom::take_input(&event)
        {
            let (path, value) = (quoted(&path), quoted(&value));
            handle.act(Client::Command(format!("set {path} {value}")));
        }
    });
    let Some(znode) = tree.get(&model.panels.znode) else {
        return html! {};
    };
    let facts = command::stat_lines(&znode.stat()).into_iter().map(|(name, value)| {
        html! { <div key={name}><dt>{ name }</dt><dd key={value.clone()} class="changed">{ value }</dd></div> }
    });
    html! {
        <>
            <h3>{ words.with("znodes-stat", &args![path = model.panels.znode.as_str()]) }</h3>
            { match znode.data() {
                Some(data) if !data.is_empty() => html! { <p class="quote mono">{ command::show(Some(data)) }</p> },
                _ => html! {},
            } }
            <label class="field">{ words.get("znodes-set") }<input data-testid="znodes-set" autocomplete="off" spellcheck="false" onkeydown={enter} /></label>
            <dl class="facts">{ for facts }</dl>
            { acl(words, tree.acl_of(znode)) }
            { delete(props, model) }
        </>
    }
}

/// Says that a znode is a container or has a time to live.
fn kind(mode: CreateMode) -> Option<Html> {
    let kind = match mode {
        CreateMode::Container => "container".to_owned(),
        CreateMode::Ttl { ms } => format!("ttl {ms} ms"),
        _ => return None,
    };
    Some(html! { <span class="tag">{ kind }</span> })
}

/// The access control list of a znode.
fn acl(words: &Words, list: Vec<Acl>) -> Html {
    let rows = list.into_iter().enumerate().map(|(key, acl)| {
        let bits = [
            (Acl::READ, "acl-read"),
            (Acl::WRITE, "acl-write"),
            (Acl::CREATE, "acl-create"),
            (Acl::DELETE, "acl-delete"),
            (Acl::ADMIN, "acl-admin"),
        ];
        let granted = bits.into_iter().filter(|(bit, _)| acl.perms & bit != 0);
        let granted: Vec<String> = granted.map(|(_, key)| words.get(key)).collect();
        html! { <tr {key}><td>{ acl.scheme }</td><td>{ acl.id }</td><td>{ granted.join(", ") }</td></tr> }
    });
    html! {
        <>
            <h3>{ words.get("acl") }</h3>
            <table class="grid acl" data-testid="acl">
                <thead><tr><th scope="col">{ words.get("acl-scheme") }</th><th scope="col">{ words.get("acl-id") }</th><th scope="col">{ words.get("acl-may") }</th></tr></thead>
                <tbody>{ for rows }</tbody>
            </table>
        </>
    }
}

/// Deletes the chosen znode with its children, after a confirmation that shows how many they are.
fn delete(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let path = &model.panels.znode;
    let tree = model.cluster().tree(model.console.at);
    let Some(tree) = tree.filter(|tree| path != "/" && tree.get(path).is_some()) else {
        return html! {};
    };
    let button = |id: &'static str, class: &'static str, action: Action| {
        html! { <button key={id} class={classes!("btn", class)} data-testid={id} onclick={props.handle.on(action)}>{ words.get(id) }</button> }
    };
    let choose = |path| Panel::AskDelete(path).into();
    if model.panels.delete_asked.as_ref() != Some(path) {
        let ask = button("znodes-delete", "danger", choose(Some(path.clone())));
        return html! { <div class="row">{ ask }</div> };
    }
    let arguments = args![
        n = Word::Count(tree.count_below(path) + 1),
        path = path.as_str()
    ];
    let line = format!("deleteall {}", quoted(path));
    html! {
        <div class="row" role="group" aria-label={words.get("znodes-delete")}>
            <p class="quote" role="status" data-testid="znodes-doomed">{ words.with("znodes-delete-count", &arguments) }</p>
            { button("znodes-delete-yes", "danger", Client::Command(line).into()) }
            { button("znodes-delete-no", "", choose(None)) }
        </div>
    }
}
