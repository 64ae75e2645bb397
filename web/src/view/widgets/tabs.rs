//! A row of tabs. It is a single tab stop, and arrow keys go from one to the next.

use yew::prelude::*;

use crate::browser::dom;

/// A tab: the id of its element, its name, and whether only a narrow page has it.
pub(crate) struct TabName {
    pub(crate) id: &'static str,
    pub(crate) name: String,
    pub(crate) is_narrow: bool,
}

/// `choose` gets the index of the tab that is chosen next.
pub(crate) fn tabs(
    tabs: Vec<TabName>,
    chosen: usize,
    narrow: bool,
    choose: &Callback<usize>,
) -> Html {
    let there: Vec<(usize, &'static str)> = tabs
        .iter()
        .enumerate()
        .filter(|(_, tab)| narrow || !tab.is_narrow)
        .map(|(place, tab)| (place, tab.id))
        .collect();
    let buttons = tabs.into_iter().enumerate().map(|(place, tab)| {
        let stop = if place == chosen { "0" } else { "-1" };
        let onclick = choose.reform(move |_: MouseEvent| place);
        html! {
            <button key={tab.id} id={tab.id} role="tab" class={tab.is_narrow.then_some("narrow-only")} tabindex={stop} aria-selected={(place == chosen).to_string()} data-testid={tab.id} {onclick}>{ tab.name }</button>
        }
    });
    let choose = choose.clone();
    let keys = Callback::from(move |event: KeyboardEvent| {
        let here = there.iter().position(|(place, _)| *place == chosen);
        let (here, count) = (here.unwrap_or(0), there.len());
        let next = match event.key().as_str() {
            "ArrowRight" => (here + 1) % count,
            "ArrowLeft" => (here + count - 1) % count,
            "Home" => 0,
            "End" => count - 1,
            _ => return,
        };
        dom::consume(&event);
        let (place, id) = there[next];
        choose.emit(place);
        dom::focus_later(id);
    });
    html! { <div class="tabs" role="tablist" onkeydown={keys}>{ for buttons }</div> }
}
