//! Fields that keep what a visitor types while the page is drawn again. A plain field is reset to
//! the model's value on every redraw, which would discard uncommitted input.

use yew::prelude::*;

use crate::browser::dom;

#[derive(PartialEq, Properties)]
pub(crate) struct FieldProps {
    /// Its test id, and its id unless the page has it twice.
    pub(crate) name: &'static str,
    #[prop_or(true)]
    pub(crate) alone: bool,
    pub(crate) value: AttrValue,
    /// The type of the `input`.
    #[prop_or("text")]
    pub(crate) kind: &'static str,
    #[prop_or_default]
    pub(crate) class: &'static str,
    /// Also shown while the field is empty.
    #[prop_or_default]
    pub(crate) label: Option<AttrValue>,
    #[prop_or_default]
    pub(crate) inputmode: Option<&'static str>,
    #[prop_or_default]
    pub(crate) maxlength: Option<&'static str>,
    /// For a slider: the minimum, the maximum and the step.
    #[prop_or_default]
    pub(crate) range: Option<[&'static str; 3]>,
    /// Called with the text when it is submitted. Without it, the typed text stays until the
    /// model's value matches it.
    #[prop_or_default]
    pub(crate) enter: Option<Callback<String>>,
    #[prop_or_default]
    pub(crate) onkeydown: Option<Callback<KeyboardEvent>>,
}

#[component]
pub(crate) fn Field(props: &FieldProps) -> Html {
    let typed = use_mut_ref(|| None::<String>);
    let redraw = use_force_update();
    typed.borrow_mut().take_if(|text| **text == *props.value);
    let value = typed.borrow().clone();
    let value = value.map_or_else(|| props.value.clone(), AttrValue::from);
    let held = typed.clone();
    let oninput = Callback::from(move |event: InputEvent| *held.borrow_mut() = dom::input(&event));
    let onchange = props.enter.clone().map(|enter| {
        Callback::from(move |event: Event| {
            let text = typed.take().or_else(|| dom::input(&event));
            // Redraw, so that input which the model rejects is reset.
            redraw.force_update();
            enter.emit(text.unwrap_or_default());
        })
    });
    let id = props.alone.then_some(props.name);
    let [min, max, step] = props.range.map_or([None; 3], |range| range.map(Some));
    html! {
        <input {id} data-testid={props.name} class={props.class} type={props.kind} aria-label={props.label.clone()} placeholder={props.label.clone()}
            inputmode={props.inputmode} maxlength={props.maxlength} {min} {max} {step} {value} {oninput} {onchange} onkeydown={props.onkeydown.clone()} />
    }
}
