//! How a term is shown. Each has a colour, and the colours repeat.

use otterkeeper_web_model::i18n::Words;
pub(crate) use otterkeeper_web_model::message::shape::term_class;
use yew::prelude::*;

/// The name of a term in its colour.
pub(crate) fn term_chip(words: &Words, term: u64) -> Html {
    html! { <span class={classes!("chip", term_class(term))}>{ words.with("term", &args![term]) }</span> }
}
