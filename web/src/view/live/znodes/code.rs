//! The editor itself: a transparent text field above the same text with line numbers, colours and
//! marks.

use otterkeeper_web_model::live::{HEX_LINE, Notation, View, changed_lines, tokens};
use yew::prelude::*;

use crate::browser::dom;
use crate::live;
use crate::model_handle::ModelHandle;

/// A longer text gets no colours, which would make typing slow.
const COLOURED: usize = 32 << 10;

#[derive(PartialEq, Properties)]
pub(super) struct CodeProps {
    pub(super) handle: ModelHandle,
    pub(super) text: AttrValue,
    /// The text before the visitor's changes.
    pub(super) base: AttrValue,
    pub(super) view: View,
    pub(super) readonly: bool,
    pub(super) label: AttrValue,
}

/// A component of its own, so that the reports of the cluster do not draw a long value again.
#[component]
pub(super) fn Code(props: &CodeProps) -> Html {
    let changed = changed_lines(&props.base, &props.text);
    let mut offset = 0;
    let lines = props
        .text
        .split('\n')
        .zip(changed)
        .zip(1..)
        .map(|((line, changed), number)| {
            let class = changed.then_some("zb-changed");
            match props.view {
                View::Hex => {
                    let bytes = Notation::Hex.read(line).unwrap_or_default();
                    let letter = |byte: &u8| {
                        if matches!(byte, b' '..=b'~') {
                            char::from(*byte)
                        } else {
                            '.'
                        }
                    };
                    let letters: String = bytes.iter().take(HEX_LINE).map(letter).collect();
                    let start = format!("{offset:04x}");
                    offset += bytes.len();
                    html! { <div {class} data-number={start} data-letters={letters}>{ line }</div> }
                }
                View::Json if props.text.len() <= COLOURED => {
                    let tokens = tokens(line)
                        .into_iter()
                        .map(|(class, token)| html! { <span {class}>{ token }</span> });
                    html! { <div {class} data-number={number.to_string()}>{ for tokens }</div> }
                }
                _ => html! { <div {class} data-number={number.to_string()}>{ line }</div> },
            }
        });
    let oninput = props.handle.listener(move |handle, event: InputEvent| {
        if let Some(text) = dom::input(&event) {
            live::change(handle, |live| live.znodes.edit(|editor| editor.edit(&text)));
        }
    });
    html! {
        <div class="zb-scroll"><div class="zb-code">
            <div class="zb-lines" aria-hidden="true" data-testid="live-data">{ for lines }</div>
            <textarea id="live-value" data-testid="live-value" spellcheck="false" autocapitalize="off" autocomplete="off" autocorrect="off" aria-label={props.label.clone()} readonly={props.readonly} value={props.text.clone()} {oninput} />
        </div></div>
    }
}
