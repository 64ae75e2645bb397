//! The clients with their sessions, and a command line with the commands of zkCli.

use otterkeeper_sim::recipe::{RecipeKind, RecipeStatus};
use otterkeeper_sim::request::Error;
use otterkeeper_sim::sim::{ClientId, ClientView};
use otterkeeper_web_model::command::{Body, Line, Mistake, USAGE, error_name};
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::state::{Client, GoneClient, Model};
use otterkeeper_web_model::wording;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;
use crate::view::panels::znodes::chooser;

/// Commands that the page suggests.
const FIRST: &[&str] = &[
    "create /app 1",
    "get -w /app",
    "set /app 2",
    "create -e -s /app-",
    "ls -w /",
    "stat /app",
    "lock /lock",
    "unlock /lock",
    "put /queue job",
    "take /queue",
    "finish /queue",
    "stand /boss",
    "join /group",
    "roll /group",
];

#[component]
pub(crate) fn Clients(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let cluster = model.cluster();
    let ours: Vec<ClientView> = cluster
        .clients()
        .filter(|client| client.id.0 < 1_000)
        .collect();
    let load = cluster
        .clients()
        .filter(|client| client.id.0 >= 1_000 && client.node.is_some())
        .count();
    let cards = ours.iter().map(|client| card(props, &model, client));
    html! {
        <section class="panel right clients" role="tabpanel" aria-label={words.get("tab-clients")}>
            { chooser(props, &model, &words.get("clients-at")) }
            <label class="check" title={words.get("clients-repeat-why")}><input type="checkbox" data-testid="repeat" checked={model.console.repeat} onchange={props.handle.on(Client::ToggleRepeat)} />{ words.get("clients-repeat") }</label>
            <div class="cards">{ for cards }{ for model.gone_clients().iter().map(|client| gone(words, client)) }</div>
            { stores(&model) }
            { if ours.is_empty() { html! { <p class="empty">{ words.get("clients-none") }</p> } } else { html! {} } }
            { console(props, &model) }
            { if load == 0 { html! {} } else { html! { <p class="sub">{ words.with("clients-workload", &args![n = load as u64]) }</p> } } }
        </section>
    }
}

fn card(props: &PanelProps, model: &Model, client: &ClientView) -> Html {
    let words = &model.words;
    let on = model.console.client == Some(client.id);
    let state = match client.node {
        _ if client.paused => words.get("role-paused"),
        Some(node) if client.read_only => words.with("clients-read-only", &args![node]),
        Some(node) if client.attached => words.with("clients-attached", &args![node]),
        Some(_) => words.get("clients-connecting"),
        None => words.get("clients-away"),
    };
    // What is left of the session timeout, as the client itself counts it.
    let left = client
        .timeout
        .0
        .saturating_sub(model.cluster().now().since(client.heard).0);
    let part = left as f64 * 100.0 / client.timeout.0.max(1) as f64;
    let state = if client.repeat {
        format!("{state}, {}", words.get("clients-repeats"))
    } else {
        state
    };
    html! {
        <div key={client.id.0} class={classes!("card", on.then_some("on"))} data-testid={format!("client-{}", wording::client_hook(client.id))}>
            <button class="cardname" aria-pressed={on.to_string()} onclick={props.handle.on(Client::Select(client.id))}>
                <b class="who you">{ wording::client_name(client.id) }</b><span>{ state }</span><span class="grow"></span>
                { if client.session.0 == 0 || client.read_only { html! {} } else { html! { <span class="num">{ words.with("clients-session", &args![session = client.session.0]) }</span> } } }
            </button>
            { if client.session.0 == 0 { html! {} } else { html! {
                <>{ recipes(model, client.id) }
                <div class="cardfoot">
                    <span class="life" title={words.with("clients-left", &args![left = left / 1_000_000, all = client.timeout.0 / 1_000_000])}><i style={format!("width:{part:.0}%")}></i></span>
                    <button class="tinytext" aria-pressed={client.paused.to_string()} onclick={props.handle.on(Client::PauseOrResume(client.id))}>{ words.get(if client.paused { "tool-resume" } else { "tool-pause" }) }</button>
                    <button class="tinytext" onclick={props.handle.on(Client::Disconnect(client.id))}>{ words.get("clients-break") }</button>
                    <button class="tinytext" onclick={props.handle.on(Client::Kill(client.id))}>{ words.get("client-kill") }</button>
                </div></>
            } } }
        </div>
    }
}

/// The recipes of a client with what they hold or wait for, and its watches.
fn recipes(model: &Model, client: ClientId) -> Html {
    let (cluster, words) = (model.cluster(), &model.words);
    let recipes = cluster.recipes(client).into_iter().filter_map(|recipe| {
        let (state, key, token) = match recipe.status {
            RecipeStatus::Idle => return None,
            RecipeStatus::Busy => ("busy", "recipe-busy", None),
            RecipeStatus::Waiting => ("waits", "recipe-waits", None),
            RecipeStatus::Holding { token } => ("holds", "recipe-holds", token),
        };
        let name = words.get(recipe_name(recipe.kind));
        let token = token.map(|token| html! { <b class="num token">{ format!("#{token}") }</b> });
        let group = recipe.group.iter().map(|member| wording::stored_name(&String::from_utf8_lossy(&member.data)));
        let group: Vec<String> = group.collect();
        let state_text = match recipe.kind {
            RecipeKind::Group | RecipeKind::Directory => {
                let arguments = args![n = group.len().to_string(), who = group.join(" ")];
                words.with("recipe-sees", &arguments)
            }
            _ => words.get(key),
        };
        let path = recipe.path.to_owned();
        Some(html! {
            <li key={format!("{name}{path}")} data-state={state}>
                <span class="mark" aria-hidden="true"></span><span>{ name }</span><code>{ path }</code><span class="grow"></span><span>{ state_text }</span>{ for token }
            </li>
        })
    });
    let watches = cluster.watches(client).map(|(path, children)| {
        let path = if children { format!("{path}/*") } else { path.to_owned() };
        html! { <li key={path.clone()} data-state="bell"><span class="mark" aria-hidden="true"></span><span>{ words.get("recipe-watch") }</span><code>{ path }</code></li> }
    });
    let items: Vec<Html> = recipes.chain(watches).collect();
    if items.is_empty() {
        return html! {};
    }
    html! { <ul class="recipes">{ items }</ul> }
}

/// The key of the name of a recipe.
const fn recipe_name(kind: RecipeKind) -> &'static str {
    match kind {
        RecipeKind::Lock => "recipe-lock",
        RecipeKind::Election => "recipe-election",
        RecipeKind::Producer => "recipe-producer",
        RecipeKind::Consumer => "recipe-consumer",
        RecipeKind::Member => "recipe-member",
        RecipeKind::Group => "recipe-roll",
        RecipeKind::Barrier => "recipe-barrier",
        RecipeKind::Counter => "recipe-counter",
        RecipeKind::Reader => "recipe-reader",
        RecipeKind::Writer => "recipe-writer",
        RecipeKind::Directory => "recipe-directory",
    }
}

/// A client that was killed, until its session ends.
fn gone(words: &Words, client: &GoneClient) -> Html {
    let left = client.left.0 / 1_000_000;
    let text = words.with("stage-client-gone", &args![client = client.id, left]);
    html! { <div key={format!("gone-{}", client.id.0)} class="card ended" data-testid={format!("gone-{}", wording::client_hook(client.id))}>{ text }</div> }
}

/// The stores outside of the cluster that locks protect.
fn stores(model: &Model) -> Html {
    let words = &model.words;
    let stores = model.cluster().stores().map(|(path, store)| {
        let (who, value) = match &store.value {
            Some((client, value)) => (wording::client_name(*client), value.clone()),
            None => (String::new(), String::new()),
        };
        let arguments = args![value, client = who];
        let token = store.greatest().0;
        let token = (0 < token).then(|| words.with("store-token", &args![token]));
        html! {
            <div key={path.to_owned()} class="card store" data-testid={format!("store:{path}")}>
                <b>{ words.with("store", &args![path]) }</b><span>{ words.with("store-value", &arguments) }</span>{ for token }
            </div>
        }
    });
    html! { <div class="cards">{ for stores }</div> }
}

fn console(props: &PanelProps, model: &Model) -> Html {
    let words = &model.words;
    let open = model
        .console
        .client
        .and_then(|id| model.cluster().clients().find(|client| client.id == id));
    let prompt = match open {
        Some(client) => {
            let node = client
                .node
                .map_or_else(|| "-".to_owned(), |node| node.to_string());
            format!("{}@{node}>", wording::client_name(client.id))
        }
        None => format!("@{}>", model.console.at),
    };
    let enter = props.handle.listener(move |handle, event: KeyboardEvent| {
        match (
            event.key().as_str(),
            dom::target::<HtmlInputElement>(&event),
        ) {
            ("Enter", _) => {
                handle.act(Client::Command(dom::take_input(&event).unwrap_or_default()))
            }
            (key @ ("ArrowUp" | "ArrowDown"), Some(input)) => {
                event.prevent_default();
                input.set_value(handle.write().console.recall(key == "ArrowUp"));
            }
            _ => {}
        }
    });
    let lines = model.console_lines();
    let shown: Vec<Html> = lines
        .iter()
        .rev()
        .enumerate()
        .map(|(place, line)| html! { <div key={lines.len() - place}>{ describe(words, line) }</div> })
        .collect();
    let tries = FIRST.iter().map(|text| html! { <button key={*text} class="btn" onclick={props.handle.on(Client::Command((*text).to_owned()))}>{ *text }</button> });
    html! {
        <>
            <div class="cli">
                // The column is reversed, so that it stays scrolled to the newest line.
                <div class="log" data-testid="command-output" role="log" tabindex="0">{ shown }</div>
                <label><span>{ prompt }</span><input id="command" data-testid="command" autocomplete="off" autocapitalize="off" spellcheck="false" aria-label={words.get("command")} placeholder={words.get("command-hint")} onkeydown={enter} /></label>
            </div>
            <div class="try" role="group" aria-label={words.get("command-try")}>{ for tries }</div>
        </>
    }
}

fn describe(words: &Words, line: &Line) -> Html {
    let who = line.client.map(wording::client_name).unwrap_or_default();
    match &line.body {
        Body::Typed(text) => html! { <span class="in">{ format!("{who}> {text}") }</span> },
        Body::Text(text) => html! { <span>{ text }</span> },
        Body::Watch(text) => html! { <span class="ev">{ text }</span> },
        Body::Failed(error, path) => {
            let meaning = words.get(match error {
                Error::NoNode => "error-no-node",
                Error::NodeExists => "error-node-exists",
                Error::BadVersion => "error-bad-version",
                Error::NotEmpty => "error-not-empty",
                Error::NoChildrenForEphemerals => "error-no-children",
                Error::BadArguments => "error-bad-arguments",
                Error::SessionExpired => "error-expired",
                Error::SessionMoved => "error-moved",
                _ => "error-other",
            });
            let error = error_name(*error);
            let name = match path {
                Some(path) => words.with("error-on", &args![error, path]),
                None => error,
            };
            html! { <span class="err">{ format!("{name}: {meaning}") }</span> }
        }
        Body::Mistake(typed, mistake) => {
            let what = |key: &str, what: &str| words.with(key, &args![what]);
            let text = match mistake {
                Mistake::Unknown(word) => what("mistake-unknown", word),
                Mistake::OpenQuote => words.get("mistake-quote"),
                Mistake::NoPath => words.get("mistake-path"),
                Mistake::BadPath(path) => what("mistake-bad-path", path),
                Mistake::NoData => words.get("mistake-data"),
                Mistake::BadFlag(flag) => what("mistake-flag", flag),
                Mistake::BadVersion(version) => what("mistake-version", version),
                Mistake::Usage(usage) => what("mistake-usage", usage),
                Mistake::OutOfRange => words.get("mistake-range"),
            };
            html! { <><span class="in">{ format!("> {typed}") }</span>{ "\n" }<span class="err">{ text }</span></> }
        }
        Body::Help(typed) => html! {
            <><span class="in">{ format!("> {typed}") }</span>{ "\n" }<span>{ format!("{}\n  {}", words.get("help-line"), USAGE.join("\n  ")) }</span></>
        },
        Body::Event(event) => {
            let client = line.client.unwrap_or(ClientId(0));
            let often =
                (1 < line.times).then(|| html! { <b>{ format!(" \u{d7}{}", line.times) }</b> });
            html! { <span class="note">{ wording::describe_client_event(words, client, event) }{ for often }</span> }
        }
    }
}
