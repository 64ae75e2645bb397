//! The frame of a dialog.

use wasm_bindgen::JsValue;
use yew::prelude::*;

use crate::browser::dom::{self, call};

#[derive(PartialEq, Properties)]
pub(super) struct ModalProps {
    pub(super) title: AttrValue,
    pub(super) close: Callback<()>,
    pub(super) children: Html,
}

/// The browser's own modal dialog, which keeps the focus inside and closes on Escape.
#[component]
pub(super) fn Modal(props: &ModalProps) -> Html {
    use_effect_with((), |()| {
        let opener = dom::focused();
        if let Some(dialog) = dom::element("dialog") {
            call(&dialog, "showModal", &JsValue::UNDEFINED);
        }
        // The focus can return only after the dialog has left the page.
        move || {
            let back = move || {
                opener
                    .iter()
                    .for_each(|one| call(one, "focus", &JsValue::UNDEFINED))
            };
            gloo_timers::callback::Timeout::new(0, back).forget();
        }
    });
    html! {
        <dialog id="dialog" class="zb-dialog" aria-label={props.title.clone()} onclose={props.close.reform(drop)}><h2>{ props.title.clone() }</h2>{ props.children.clone() }</dialog>
    }
}
