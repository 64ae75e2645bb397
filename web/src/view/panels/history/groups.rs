//! The groups of calls that can be hidden: by client, and by kind. Hidden calls are still checked.

use litemap::LiteMap;
use otterkeeper_sim::sim::ClientId;
use otterkeeper_web_model::state::{Model, Panel};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use super::Bar;
use crate::model_handle::PanelProps;

/// The kinds of calls: the key of the name, and the CSS class of the bars.
pub(super) const KINDS: [(&str, &str); 5] = [
    ("history-reads", ""),
    ("history-old", "behind"),
    ("history-writes", "write"),
    ("history-failed", "failed"),
    ("history-lost", "unknown"),
];

/// The index of a call's kind in the list of kinds.
pub(super) fn kind(bar: &Bar<'_>) -> usize {
    match bar.state {
        "failed" => 3,
        "unknown" => 4,
        _ if bar.write => 2,
        _ if bar.behind.is_some() => 1,
        _ => 0,
    }
}

/// The calls of clients that are not hidden.
pub(super) fn callers<'a>(model: &Model, bars: &[Bar<'a>]) -> Vec<Bar<'a>> {
    let hidden = &model.panels.callers_hidden;
    let shown = bars.iter().filter(|bar| !hidden.contains(&bar.client));
    shown.copied().collect()
}

/// The calls of kinds that are not hidden.
pub(super) fn shown<'a>(model: &Model, bars: &[Bar<'a>]) -> Vec<Bar<'a>> {
    let hidden = model.panels.kinds_hidden;
    let shown = bars.iter().filter(|bar| (hidden >> kind(bar)) & 1 == 0);
    shown.copied().collect()
}

/// The buttons that show and hide groups, with the number of calls in each.
pub(super) fn buttons(
    props: &PanelProps,
    model: &Model,
    all: &[Bar<'_>],
    some: &[Bar<'_>],
    shown: usize,
) -> Html {
    let (words, choices) = (&model.words, &model.panels);
    let kinds = KINDS.into_iter().enumerate().map(|(place, (key, class))| {
        let count = some.iter().filter(|bar| kind(bar) == place).count();
        let on = (choices.kinds_hidden >> place) & 1 == 0;
        html! {
            <button {key} class="btn" data-testid={key} aria-pressed={on.to_string()} onclick={props.handle.on(Panel::ToggleKind(place))}>
                <svg class="chart" viewBox="0 0 14 9" aria-hidden="true"><rect class={classes!("bar", class)} x="1" y="1" width="12" height="7" rx="2" /></svg>{ words.get(key) }<span class="num">{ count }</span>
            </button>
        }
    });
    let mut counts: LiteMap<ClientId, u64> = LiteMap::new();
    for bar in all {
        *counts.entry(bar.client).or_default() += 1;
    }
    let clients = counts.iter().map(|(client, count)| {
        let on = !choices.callers_hidden.contains(client);
        html! { <button key={client.0} class="btn" data-testid={format!("caller-{}", client.0)} aria-pressed={on.to_string()} onclick={props.handle.on(Panel::ToggleCaller(*client))}>{ wording::client_name(*client) }<span class="num">{ count }</span></button> }
    });
    let left = (shown < all.len()).then(|| {
        let arguments = args![n = shown as u64, all = all.len() as u64];
        html! { <p class="sub" role="status" data-testid="history-shown">{ words.with("history-shown", &arguments) }</p> }
    });
    html! {
        <>
            <div class="groups" role="group" aria-label={words.get("history-kinds")}>{ for kinds }</div>
            <div class="groups" role="group" aria-label={words.get("diagram-clients")}>{ for clients }</div>
            { for left }
        </>
    }
}

#[cfg(test)]
mod tests {
    use super::super::{asked, newest};
    use super::*;
    use otterkeeper_sim::base::time::Span;
    use otterkeeper_web_model::i18n::Lang;
    use otterkeeper_web_model::state::{Client, Intervene};

    #[test]
    fn calls_are_hidden_by_client_and_by_kind_and_judged_all_the_same() {
        let mut model = Model::new(5, 42, Lang::En);
        model.seek(Span::from_ms(1_000));
        model.update(Intervene::Load(60));
        model.seek(Span::from_ms(4_000));
        model.update(Client::Write(None));
        model.update(Client::Command("delete /none".to_owned()));
        model.seek(Span::from_ms(4_200));
        model.update(Intervene::Load(0));
        model.seek(Span::from_ms(6_000));
        let digest = model.digest();
        let count = |model: &Model| {
            let all = asked(model);
            let some = newest(model, &callers(model, &all));
            let shown = shown(model, &some);
            let mut kinds = [0; KINDS.len()];
            for bar in &shown {
                kinds[kind(bar)] += 1;
            }
            (all.len(), some.len(), kinds)
        };
        let (all, some, kinds) = count(&model);
        assert!(
            super::super::BARS < all && some == super::super::BARS,
            "{all}"
        );
        assert_eq!(kinds.iter().sum::<usize>(), some);
        assert!(0 < kinds[0] && 0 < kinds[2] && 0 < kinds[3], "{kinds:?}");
        let mut expected = kinds;
        for place in 0..KINDS.len() {
            model.update(Panel::ToggleKind(place));
            expected[place] = 0;
            assert_eq!(count(&model), (all, some, expected));
        }
        for place in 0..KINDS.len() {
            model.update(Panel::ToggleKind(place));
        }
        assert_eq!(count(&model), (all, some, kinds));
        // Without the workload, the visitor's calls are left, which can be older than all that were
        // shown.
        let callers = model.cluster().callers();
        let callers = callers.into_iter().filter(|id| 1_000 <= id.0);
        for client in callers {
            model.update(Panel::ToggleCaller(client));
        }
        let (_, some, kinds) = count(&model);
        // The first press of Write is two calls: it creates the znode, then sets it.
        assert_eq!((some, kinds[2], kinds[3]), (3, 2, 1));
        assert_eq!(model.digest(), digest);
    }
}
