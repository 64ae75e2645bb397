//! The header of the page: its navigation links, the switch between real and simulated nodes,
//! export, link and language.

use otterkeeper_web_model::i18n::Lang;
use otterkeeper_web_model::state::{Learn, Model, Timeline, Ui};
use yew::prelude::*;

use crate::browser::{address, dom, share};
use crate::live;
use crate::model_handle::PanelProps;
use crate::view::controls::export::ExportMenu;
use crate::view::widgets::field::Field;
use crate::view::widgets::icon::{self, icon};

/// The id of the button that opens the drawer of a narrow page.
const DRAWER: &str = "header-menu";

#[component]
pub(crate) fn Header(props: &PanelProps) -> Html {
    let is_open = use_state(|| false);
    let model = props.handle.read();
    let words = &model.words;
    if model.ui.embedded {
        let href = if model.course.learning && !model.course.plays_on {
            address::place(&model)
        } else {
            address::unembedded(&address::fragment())
        };
        return html! {
            <header class="embed" data-testid="embed"><a {href} target="_blank" rel="noopener" data-testid="whole">{ words.get("embed-open") }</a></header>
        };
    }
    let is_real = model.is_real();
    let home = if model.dev.is_some() {
        address::REAL
    } else {
        address::CLUSTER
    };
    let is_simulated = model.is_simulated();
    let real = if model.live.is_some() {
        Some(
            html! { <a href={home} data-testid="live-cluster" aria-current={is_real.then_some("true")}><i class="led"></i>{ words.get("header-real") }</a> },
        )
    } else {
        live::is_building().then(|| html! { <span class="building" data-testid="live-building" title={words.get("header-building-what")}>{ words.get("header-real") }<small>{ words.get("header-building") }</small></span> })
    };
    let switch = real.map(|real| html! {
        <div class="switch" role="group">
            { real }
            <button data-testid="live-playground" aria-current={is_simulated.then_some("true")} title={words.get("header-simulated-what")} onclick={props.handle.on(Ui::Simulate { tree: false })}><i class="led simulated"></i>{ words.get("header-simulated") }</button>
        </div>
    });
    let (other, name) = match words.lang {
        Lang::En => (Lang::Ko, "\u{d55c}\u{ad6d}\u{c5b4}"),
        Lang::Ko => (Lang::En, "English"),
    };
    let brand = html! { <h1 class="brand">{ icon::mark() }<span>{ "Otterkeeper" }</span></h1> };
    let nav = html! {
        <nav class="places">
            { places(props, &model, is_real.then_some(home)) }
            { for manual_link(&model) }
            { for (!is_real && model.course.attempt.is_none()).then(|| html! { <button class="panels" data-testid="more" aria-pressed={model.ui.more.to_string()} title={words.get("more-what")} onclick={props.handle.on(Ui::ToggleMore)}>{ words.get("more") }</button> }) }
        </nav>
    };
    let tools = html! {
        <>
            { for (!is_real && !model.course.shows_list()).then(|| of_simulation(props, &model)) }
            <button class="btn quiet" lang={other.tag()} data-testid={format!("lang-{}", other.tag())} title={words.get("language")} onclick={props.handle.on(Ui::Language(other))}>{ name }</button>
        </>
    };
    if !props.narrow {
        return html! { <header class="top">{ brand }{ nav }<span class="grow"></span>{ for switch }{ tools }</header> };
    }
    // A phone has room for one row, and the rest is in a drawer.
    let (toggled, clicked, pressed) = (is_open.clone(), is_open.clone(), is_open.clone());
    let close = move |_: MouseEvent| {
        clicked.set(false);
        dom::focus(DRAWER);
    };
    let onkeydown = move |event: KeyboardEvent| {
        if *pressed && event.key() == "Escape" {
            pressed.set(false);
            dom::focus(DRAWER);
        }
    };
    html! {
        <header class="top" {onkeydown}>
            { brand }<span class="grow"></span>{ for switch }
            <button class="btn icon quiet" id={DRAWER} data-testid={DRAWER} aria-label={words.get("header-menu")} aria-expanded={is_open.to_string()} onclick={move |_| toggled.set(!*toggled)}>{ icon(icon::MENU) }</button>
            <div class="drawer" hidden={!*is_open} onclick={close}><div>{ nav }{ tools }</div></div>
        </header>
    }
}

/// Only the published site has a manual.
fn manual_link(model: &Model) -> Option<Html> {
    let mut href = dom::element("manual")?.get_attribute("href")?;
    if model.words.lang == Lang::Ko {
        href += "introduction.ko.html";
    }
    Some(html! { <a {href} data-testid="manual">{ model.words.get("header-manual") }</a> })
}

/// `real` is the address of the real cluster while that is shown.
fn places(props: &PanelProps, model: &Model, real: Option<&'static str>) -> Html {
    let words = &model.words;
    let current = |is_here: bool| is_here.then_some("page");
    let place = |id: &'static str, key: &'static str, is_here: bool, action: Learn| {
        let (handle, tree) = (props.handle.clone(), id == "nav-znodes");
        let onclick = Callback::from(move |_: MouseEvent| {
            handle.write().update(Ui::Simulate { tree });
            handle.act(action.clone());
        });
        html! { <button data-testid={id} aria-current={current(is_here && real.is_none())} {onclick}>{ words.get(key) }</button> }
    };
    let (learns, tree) = (model.course.learning, model.shows_tree());
    let own = match real {
        Some(href) => {
            let browses = address::fragment().starts_with("#/znodes");
            html! { <><a {href} data-testid="sandbox" aria-current={current(!browses)}>{ words.get("header-cluster") }</a><a href="#/znodes" data-testid="nav-znodes" aria-current={current(browses)}>{ words.get("header-znodes") }</a></> }
        }
        None => {
            html! { <>{ place("sandbox", "header-cluster", !learns && !tree, Learn::Sandbox { tree: false }) }{ place("nav-znodes", "header-znodes", !learns && tree, Learn::Sandbox { tree: true }) }</> }
        }
    };
    html! {
        <>{ own }{ place("learn", "learn", learns, Learn::List { rules: false }) }</>
    }
}

fn of_simulation(props: &PanelProps, model: &Model) -> Html {
    let (words, handle) = (&model.words, props.handle.clone());
    let has_tools = model.ui.more || model.recorded.is_some();
    html! {
        <>
            { for (!props.narrow && has_tools).then(|| html! { <ExportMenu ..props.clone() /> }) }
            <button class="btn share" data-testid="share" aria-label={words.get("share")} disabled={model.recorded.is_some()} onclick={move |_| share::share(&handle)}>{ icon(icon::LINK) }<span>{ words.get("share") }</span></button>
            { for has_tools.then(|| html! { <button class="btn icon quiet wide-only" aria-label={words.get("help")} title={words.get("help")} data-testid="help" onclick={props.handle.on(Ui::Help(true))}>{ "?" }</button> }) }
        </>
    }
}

/// The number of nodes, the seed, and a new run.
pub(crate) fn run_controls(props: &PanelProps, nodes: u8, seed: u64) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let changed = props.handle.listener(move |handle, text: String| {
        if let Ok(seed) = text.trim().parse() {
            handle.act(Timeline::New { nodes, seed });
        }
    });
    let fresh = props.handle.listener(move |handle, _: MouseEvent| {
        let seed = (js_sys::Math::random() * 1_000_000.0) as u64;
        handle.act(Timeline::New { nodes, seed });
    });
    let sized = |nodes: u8| props.handle.on(Timeline::New { nodes, seed });
    html! {
        <div class="run-controls">
            <div class="seg" role="group">
                <button class="btn" disabled={nodes <= 3} aria-label={words.get("nodes-fewer")} title={words.get("nodes-fewer")} data-testid="nodes-fewer" onclick={sized(nodes.saturating_sub(1))}>{ icon(icon::MINUS) }</button>
                <output>{ words.with("nodes", &args![n = u64::from(nodes)]) }</output>
                <button class="btn" disabled={nodes >= 9} aria-label={words.get("nodes-more")} title={words.get("nodes-more")} data-testid="nodes-more" onclick={sized(nodes + 1)}>{ icon(icon::PLUS) }</button>
            </div>
            <label class="field"><span>{ words.get("seed") }</span><Field name="seed" alone=false inputmode="numeric" value={seed.to_string()} enter={changed} /></label>
            <button class="btn" data-testid="new-run" onclick={fresh}>{ words.get("new-run") }</button>
        </div>
    }
}
