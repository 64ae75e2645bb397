//! The menu of the export formats, with a way to open a file.

use otterkeeper_web_model::export_format::Format;
use otterkeeper_web_model::state::Ui;
use wasm_bindgen::JsCast;
use yew::prelude::*;

use crate::browser::{dom, export};
use crate::model_handle::PanelProps;

#[component]
pub(crate) fn ExportMenu(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let open = model.ui.export_menu;
    let toggle = {
        let handle = props.handle.clone();
        Callback::from(move |_: MouseEvent| {
            handle.act(Ui::ExportMenu(!open));
            if !open {
                dom::focus_later("export-first");
            }
        })
    };
    html! {
        <div class="menu" onkeydown={moved(props)}>
            <button id="export-button" class="btn" data-testid="export" aria-haspopup="menu" aria-expanded={open.to_string()} onclick={toggle}>{ words.get("export") }</button>
            { if open { items(props) } else { html! {} } }
        </div>
    }
}

fn items(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let item = |form: Format| {
        let handle = props.handle.clone();
        let save = Callback::from(move |_: MouseEvent| export::save(&handle, form));
        let (name, hint) = match form {
            Format::Trace => ("export-trace", "export-trace-hint"),
            Format::Scenario => ("export-scenario", "export-scenario-hint"),
            Format::Rust => ("export-rust", "export-rust-hint"),
            Format::Perfetto => ("export-perfetto", "export-perfetto-hint"),
            Format::ShiViz => ("export-shiviz", "export-shiviz-hint"),
            Format::Lanes => ("export-lanes", "export-lanes-hint"),
            Format::Svg => ("export-svg", "export-svg-hint"),
        };
        let id = (form == Format::ALL[0]).then_some("export-first");
        html! {
            <button key={form.name()} {id} role="menuitem" data-testid={format!("export-{}", form.name())} onclick={save}><b>{ words.get(name) }</b><small>{ words.get(hint) }</small></button>
        }
    };
    // Of a recording, there is only the picture.
    let fits = |form: &Format| model.recorded.is_none() || *form == Format::Svg;
    let all: Vec<Html> = Format::ALL.into_iter().filter(fits).map(item).collect();
    let picked = {
        let handle = props.handle.clone();
        Callback::from(move |event: Event| export::picked(&handle, &event))
    };
    let pick = Callback::from(|_: MouseEvent| {
        let input = dom::element("import-file");
        if let Some(input) = input.and_then(|input| input.dyn_into::<web_sys::HtmlElement>().ok()) {
            input.click();
        }
    });
    html! {
        <>
            <button class="behind" tabindex="-1" aria-hidden="true" onclick={props.handle.on(Ui::ExportMenu(false))}></button>
            <div class="menu-items" role="menu" aria-label={words.get("export")}>
                { all }
                <button role="menuitem" class="apart" data-testid="import" onclick={pick}><b>{ words.get("import") }</b><small>{ words.get("import-hint") }</small></button>
            </div>
            <input id="import-file" class="sr" type="file" tabindex="-1" aria-label={words.get("import")} data-testid="import-file" onchange={picked} />
        </>
    }
}

/// Arrow keys go from item to item, and Escape closes the menu.
fn moved(props: &PanelProps) -> Callback<KeyboardEvent> {
    let handle = props.handle.clone();
    Callback::from(move |event: KeyboardEvent| {
        let key = event.key();
        let up = match key.as_str() {
            "ArrowDown" => false,
            "ArrowUp" => true,
            "Escape" if handle.read().ui.export_menu => {
                event.stop_propagation();
                handle.act(Ui::ExportMenu(false));
                dom::focus("export-button");
                return;
            }
            _ => return,
        };
        dom::consume(&event);
        let Some(document) = dom::document() else {
            return;
        };
        let Ok(items) = document.query_selector_all(".menu-items [role=menuitem]") else {
            return;
        };
        let count = items.length();
        let focused = document.active_element();
        let here = (0..count).find(|place| {
            let item = items.item(*place);
            item.is_some_and(|item| item.is_same_node(focused.as_deref()))
        });
        let next = match (here, up) {
            (Some(here), false) => (here + 1) % count.max(1),
            (Some(here), true) => (here + count - 1) % count.max(1),
            (None, _) => 0,
        };
        let next = items
            .item(next)
            .and_then(|item| item.dyn_into::<web_sys::HtmlElement>().ok());
        if let Some(next) = next {
            let _ = next.focus();
        }
    })
}
