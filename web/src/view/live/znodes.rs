//! The page of the real cluster's znodes: the tree, the chosen znode's value, and its details.

mod code;
mod details;
mod dialogs;
mod tree;
mod value;

use otterkeeper_web_model::i18n::{Word, Words};
use otterkeeper_web_model::live::{Ask, BROWSER, Live, Znodes};
use yew::prelude::*;

use crate::live;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::widgets::icon::icon;

/// What every part of the browser draws from.
#[derive(Clone, Copy)]
struct Page<'a> {
    handle: &'a ModelHandle,
    words: &'a Words,
    live: &'a Live,
    znodes: &'a Znodes,
}

pub(super) fn browser(props: &PanelProps, words: &Words, live: &Live) -> Html {
    let (handle, znodes) = (&props.handle, &live.znodes);
    let page = Page {
        handle,
        words,
        live,
        znodes,
    };
    // A phone has room for one of the two.
    let pane = match znodes.address.as_deref() {
        Some(BROWSER) => "tree",
        _ => "znode",
    };
    let outage = znodes.outage.as_ref().filter(|_| live.silence.is_none());
    let outage = outage.map(|(since, cause)| {
        let cause = cause
            .clone()
            .unwrap_or_else(|| words.get("browser-no-leader"));
        words.with("browser-outage", &args![time = super::clock(*since), cause])
    });
    html! {
        <><p class="live-outage" role="status" data-testid="live-outage">{ for outage }</p>
        <main class="zb" data-pane={pane} data-stale={znodes.outage.is_some().then_some("")} data-testid="browser">
            { tree::side(page) }{ value::pane(page) }{ details::side(page) }{ dialogs::open(page) }
        </main></>
    }
}

impl Page<'_> {
    /// A listener that changes the browser.
    fn on<E>(self, does: impl Fn(&mut Znodes) + 'static) -> Callback<E> {
        self.handle
            .listener(move |handle, _| live::change(handle, |live| does(&mut live.znodes)))
    }

    /// A listener that changes the browser, and sends the requests that follow.
    fn asking<E>(self, does: impl Fn(&mut Znodes) -> Vec<Ask> + 'static) -> Callback<E> {
        self.handle
            .listener(move |handle, _| live::browse(handle, &does))
    }

    fn sign_in(self) -> Callback<MouseEvent> {
        self.handle.listener(|handle, _| live::open_form(handle))
    }

    /// A listener for a change, which first asks the visitor to unlock changes.
    fn unlocked(self, then: Callback<MouseEvent>) -> Callback<MouseEvent> {
        if self.live.login.is_unlocked {
            then
        } else {
            self.sign_in()
        }
    }

    /// A button, named by the key that is also its test id.
    fn button(
        self,
        key: &'static str,
        class: &'static str,
        sign: Option<&'static str>,
        onclick: Callback<MouseEvent>,
    ) -> Html {
        html! { <button type="button" {class} data-testid={key} {onclick}>{ for sign.map(icon) }{ self.words.get(key) }</button> }
    }

    fn count(self, key: &str, count: usize) -> String {
        self.words.with(key, &args![n = Word::Count(count as u64)])
    }

    /// The result of the last action.
    fn outcome(self) -> Html {
        let (text, class) = match &self.znodes.outcome {
            _ if self.znodes.is_busy => (self.words.get("live-running"), None),
            None => (String::new(), None),
            Some(Ok(key)) => (self.words.get(key), None),
            Some(Err(why)) => (why.text(self.words), Some("zb-bad")),
        };
        html! { <p class={classes!("zb-outcome", class)} role="status" data-testid="live-outcome">{ text }</p> }
    }
}
