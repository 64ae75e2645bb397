//! How a term is shown. Each has a colour, and the colours repeat.

use otterkeeper_web_model::i18n::Words;
use yew::prelude::*;

/// The CSS class that gives an element the colour of a term.
pub(crate) fn term_class(term: u64) -> String {
    format!("t{}", term % 8)
}

/// The name of a term in its colour.
pub(crate) fn term_chip(words: &Words, term: u64) -> Html {
    html! { <span class={classes!("chip", term_class(term))}>{ words.with("term", &[("term", term.into())]) }</span> }
}
