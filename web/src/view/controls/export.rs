//! The menu of the export formats, with a way to open a file.

use otterkeeper_web_model::export_format::Format;
use otterkeeper_web_model::state::Ui;
use wasm_bindgen::JsValue;
use yew::prelude::*;

use crate::browser::{dom, export};
use crate::model_handle::PanelProps;

#[component]
pub(crate) fn ExportMenu(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let open = model.ui.export_menu;
    let toggle = props.handle.listener(move |handle, _: MouseEvent| {
        handle.act(Ui::ExportMenu(!open));
        if !open {
            dom::focus_later("export-first");
        }
    });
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
        let save = props
            .handle
            .listener(move |handle, _: MouseEvent| export::save(handle, form));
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
    // A recording can only be exported as a picture.
    let fits = |form: &Format| model.recorded.is_none() || *form == Format::Svg;
    let all: Vec<Html> = Format::ALL.iter().copied().filter(fits).map(item).collect();
    let picked = props
        .handle
        .listener(move |handle, event: Event| export::picked(handle, &event));
    let pick = Callback::from(|_: MouseEvent| {
        if let Some(input) = dom::element("import-file") {
            dom::call(&input, "click", &JsValue::UNDEFINED);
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
    props.handle.listener(move |handle, event: KeyboardEvent| {
        if event.key() == "Escape" && handle.read().ui.export_menu {
            event.stop_propagation();
            handle.act(Ui::ExportMenu(false));
            dom::focus("export-button");
        }
        dom::move_focus(&event, ".menu-items [role=menuitem]");
    })
}
