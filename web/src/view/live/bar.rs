//! The bar above the real cluster and its znodes: whether they are current, who the visitor is, and
//! what `doctor` finds.

use otterkeeper_api::doctor::{Finding, Level};
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::live::{ApiError, Live};
use yew::prelude::*;

use super::{clock, login, waiting, with_commands};
use crate::model_handle::ModelHandle;

/// The levels, the worst first, each with the key of its name.
const LEVELS: [(Level, &str); 3] = [
    (Level::Problem, "live-problem"),
    (Level::Warning, "live-warning"),
    (Level::Good, "live-ok"),
];

pub(super) fn bar(handle: &ModelHandle, words: &Words, live: &Live) -> Html {
    let findings = match &live.findings {
        Some(Ok(findings)) => self::findings(words, findings),
        Some(Err(why)) => {
            html! { <p class="live-findings">{ words.get("live-no-findings") }{ " " }{ why.text(words) }</p> }
        }
        None if live.silence.is_none() => {
            html! { <p class="live-findings">{ words.get("live-diagnosing") }</p> }
        }
        None => html! {},
    };
    html! {
        <section class="live-bar" aria-label={words.get("header-cluster")}>
            <p role="status" data-testid="live-state" data-lost={live.silence.is_some().to_string()}>{ state(handle, words, live) }</p>
            { login::identity(handle, words, &live.login) }{ findings }
        </section>
    }
}

/// Where the data on this page comes from, and whether it is still current.
fn state(handle: &ModelHandle, words: &Words, live: &Live) -> Html {
    let (cluster, node) = (&live.cluster, live.cluster.by);
    match (&live.silence, live.heard_ms, &cluster.waits) {
        (Some(why @ ApiError::AdminsOnly), ..) | (Some(why), None, _) => {
            login::failure(handle, words, why)
        }
        (Some(why), Some(heard_ms), _) => {
            let others = cluster.members.iter().filter(|member| member.id.0 != node);
            let others = others.map(|member| {
                let name = words.with("end-node", &args![node = member.id]);
                html! { <>{ " " }<a href={format!("//{}/", member.address)}>{ name }</a></> }
            });
            let why = (*why != ApiError::NoReply).then(|| format!(" ({})", why.text(words)));
            html! { <>{ words.with("live-lost", &args![node, time = clock(heard_ms)]) }{ for others }{ for why }</> }
        }
        (None, _, Some(waits)) => waiting(words, node, waits),
        (None, None, _) => words.get("live-begins").into(),
        (None, Some(_), _) => words.with("live-from", &args![node]).into(),
    }
}

fn findings(words: &Words, findings: &[Finding]) -> Html {
    let of = |level| {
        findings
            .iter()
            .filter(move |finding| finding.level == level)
    };
    let [problems, warnings] =
        [Level::Problem, Level::Warning].map(|level| of(level).count() as u64);
    let mut lines = Vec::new();
    for (level, key) in LEVELS {
        for finding in of(level) {
            lines.push(html! { <li data-level={level.as_str()}><b>{ words.get(key) }</b>{ with_commands(&finding.message) }</li> });
        }
    }
    let has_news = problems + warnings > 0;
    let summary = if has_news {
        "live-findings"
    } else {
        "live-healthy"
    };
    html! {
        <details class="live-findings" data-testid="live-findings" open={has_news}>
            <summary>{ words.with(summary, &args![problems, warnings]) }</summary>
            <ul tabindex="0">{ lines }</ul>
        </details>
    }
}
