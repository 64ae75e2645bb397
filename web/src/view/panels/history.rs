//! The clients' calls: whether they are linearizable, which reads returned an old state, and which
//! outcomes are unknown. A chart shows a bar for each call from its request to its reply, and a
//! list shows the same data.

mod bands;
mod chart;
mod groups;
mod plot;

use otterkeeper_sim::base::time::{Span, Time};

use otterkeeper_sim::raft::note::{Note as RaftNote, Role};
use otterkeeper_sim::request::{Request, Response};
use otterkeeper_sim::sim::judge::{Behind, Judgement};
use otterkeeper_sim::sim::{Call, CallEnd, ClientEvent, ClientId};
use otterkeeper_web_model::command;
use otterkeeper_web_model::i18n::{Words, seconds};
use otterkeeper_web_model::state::{Model, Panel, Travel, client_event, new_role, raft_note};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::PanelProps;
use crate::view::panels::story::misfit;
use crate::view::widgets::icon::{self, icon};

/// The width of the chart, and where its bars begin.
const WIDTH: f64 = 312.0;
const LEFT: f64 = 26.0;
/// The maximum numbers of bars and of list rows. The newest are kept.
const BARS: usize = 150;
const SHOWN: usize = 40;
/// How many seconds the visitor can choose; 0 is the whole run.
const WINDOWS: [u32; 4] = [1, 5, 30, 0];

#[derive(Clone, Copy)]
struct Bar<'a> {
    client: ClientId,
    call: &'a Call,
    /// `ok`, `failed`, `unknown` or `open`.
    state: &'static str,
    write: bool,
    end: Option<Time>,
    behind: Option<Behind>,
}

#[component]
pub(crate) fn History(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let all = asked(&model);
    let bars = newest(&model, &all);
    let windows = WINDOWS.into_iter().map(|seconds| {
        let name = match seconds {
            0 => words.get("history-all"),
            _ => format!("{seconds} s"),
        };
        html! { <button key={seconds} class="btn" aria-pressed={(model.panels.window == seconds).to_string()} onclick={props.handle.on(Panel::Window(seconds))}>{ name }</button> }
    });
    html! {
        <section class="panel right history" role="tabpanel" aria-label={words.get("tab-history")}>
            { verdicts(props, &model, &bars) }
            <div class="seg windows" role="group" aria-label={words.get("history-window")}>{ for windows }</div>
            { if bars.is_empty() {
                html! { <p class="empty">{ words.get("history-none") }</p> }
            } else {
                let callers = groups::callers(&model, &all);
                let some = if callers.len() == all.len() { bars } else { newest(&model, &callers) };
                let shown = groups::shown(&model, &some);
                html! { <>{ groups::buttons(props, &model, &all, &some, shown.len()) }{ chart::chart(props, &model, &shown) }{ list(props, &model, &shown) }</> }
            } }
        </section>
    }
}

/// The calls of the chosen time, in the order of their requests.
fn asked(model: &Model) -> Vec<Bar<'_>> {
    let cluster = model.cluster();
    let window = u64::from(model.panels.window) * 1_000_000;
    let from = match window {
        0 => Time(0),
        _ => Time(cluster.now().0.saturating_sub(window)),
    };
    let calls = cluster.callers().into_iter().flat_map(|client| {
        let calls = cluster.calls(client);
        calls.map(move |call| (client, call))
    });
    let bars = calls.filter_map(|(client, call)| {
        let (state, end) = match &call.end {
            None => ("open", None),
            Some(CallEnd::Returned { time, reply, .. }) => match command::result_of(reply) {
                Ok(_) => ("ok", Some(*time)),
                Err(_) => ("failed", Some(*time)),
            },
            Some(CallEnd::Unknown { time }) => ("unknown", Some(*time)),
        };
        let asked = !matches!(call.request, Request::Ping | Request::Connect(_));
        let shown = end.is_none_or(|end| from <= end);
        (asked && shown).then_some(Bar {
            client,
            call,
            state,
            write: matches!(
                call.request,
                Request::Write(_) | Request::Multi(_) | Request::Once(_) | Request::Reconfig(_)
            ),
            end,
            behind: None,
        })
    });
    let mut bars: Vec<Bar<'_>> = bars.collect();
    bars.sort_by_key(|bar| bar.call.invoked);
    bars
}

/// The newest calls, with those marked that returned an old state.
fn newest<'a>(model: &Model, bars: &[Bar<'a>]) -> Vec<Bar<'a>> {
    let mut bars = bars[bars.len().saturating_sub(BARS)..].to_vec();
    let since = bars.first().map_or(Time::NEVER, |bar| bar.call.invoked);
    let behind = model.cluster().behind(since);
    for bar in &mut bars {
        bar.behind = behind.get(&(bar.client, bar.call.tag)).copied();
    }
    bars
}

/// The verdicts: whether the replies are linearizable, how stale local reads were, and how long
/// replies took.
fn verdicts(props: &PanelProps, model: &Model, bars: &[Bar<'_>]) -> Html {
    let words = &model.words;
    let order = match &model.judged.order {
        Judgement::Order {
            calls: 0,
            unchecked: 0,
            ..
        } => html! {},
        Judgement::Order {
            calls,
            unchecked,
            undecided,
        } => {
            let mut text = words.with("history-order", &args![n = *calls as u64]);
            if 0 < *unchecked {
                text += " ";
                text += &words.with("history-unchecked", &args![n = *unchecked as u64]);
            }
            if !undecided.is_empty() {
                text += " ";
                text += &words.with("history-undecided", &args![paths = undecided.join(", ")]);
            }
            html! { <p class="judged" data-testid="order" data-state="ok">{ icon(icon::TICK) }<span>{ text }</span></p> }
        }
        Judgement::Undecided => {
            html! { <p class="judged" data-testid="order" data-state="unknown">{ icon(icon::MINUS) }<span>{ words.get("history-unjudged") }</span></p> }
        }
        Judgement::Broken { at, why } => html! {
            <button class="judged" data-testid="order" data-state="broken" onclick={props.handle.on(Travel::To(model.run.since_start(*at)))}>
                { icon(icon::CROSS) }<span><b>{ words.get("history-broken") }</b>{ " " }{ misfit(model, why) }</span>
            </button>
        },
    };
    let plain = |bar: &&Bar<'_>| matches!(bar.call.request, Request::Read(_)) && bar.state == "ok";
    let reads = bars.iter().filter(plain).count() as u64;
    let old: Vec<u64> = bars
        .iter()
        .filter_map(|bar| Some(bar.behind?.by.0))
        .collect();
    let fresh = match old.iter().max() {
        _ if reads == 0 => html! {},
        None => {
            html! { <p class="judged" data-testid="behind" data-n="0" data-state="ok">{ icon(icon::TICK) }<span>{ words.get("history-fresh") }</span></p> }
        }
        Some(most) => {
            let arguments = args![n = old.len() as u64, all = reads, ms = milliseconds(*most)];
            html! { <p class="judged" data-testid="behind" data-n={old.len().to_string()} data-state="allowed">{ icon(icon::CLOCK) }<span>{ words.with("history-behind", &arguments) }</span></p> }
        }
    };
    let answered = bars
        .iter()
        .filter(|bar| matches!(bar.state, "ok" | "failed"));
    let took = answered.filter_map(|bar| Some(bar.end?.since(bar.call.invoked).0));
    let mut took: Vec<u64> = took.collect();
    took.sort_unstable();
    let pace = took.last().map(|most| {
        let middle = took[took.len() / 2];
        let arguments = args![ms = milliseconds(middle), most = milliseconds(*most)];
        html! { <p class="judged" data-testid="pace">{ icon(icon::CLOCK) }<span>{ words.with("history-pace", &arguments) }</span></p> }
    });
    html! { <>{ order }{ fresh }{ for pace }</> }
}

/// When the commit index rose: each index with its time.
fn commits(model: &Model) -> Vec<(u64, Span)> {
    let mut commits: Vec<(u64, Span)> = Vec::new();
    for event in model.run.journal() {
        if let Some((_, RaftNote::Committed { index })) = raft_note(&event.what)
            && commits.last().is_none_or(|(known, _)| *known < index.0)
        {
            commits.push((index.0, model.run.since_start(event.time)));
        }
    }
    commits
}

/// The index of a write in the log, and when it was committed.
fn committed(bar: &Bar<'_>, commits: &[(u64, Span)]) -> Option<(u64, Span)> {
    let Some(CallEnd::Returned { zxid, .. }) = &bar.call.end else {
        return None;
    };
    let place = commits.partition_point(|(index, _)| *index < zxid.0);
    let written = bar.write && bar.state == "ok";
    let (_, at) = commits.get(place).filter(|_| written)?;
    Some((zxid.0, *at))
}

fn list(props: &PanelProps, model: &Model, bars: &[Bar<'_>]) -> Html {
    let words = &model.words;
    let commits = commits(model);
    let lines = bars.iter().rev().take(SHOWN).map(|bar| {
        let (answer, mark) = answer(words, bar);
        let took = plot::took(bar).map(|us| {
            let arguments = args![ms = milliseconds(us)];
            html! { <>{ " + " }{ words.with("history-ms", &arguments) }</> }
        });
        let behind = bar.behind.map(|behind| {
            let (client, tag) = behind.missed;
            let missed = model.cluster().calls(client).find(|call| call.tag == tag);
            let arguments = args![ms = milliseconds(behind.by.0), client, what = missed.map(|call| command::typed(&call.request)).unwrap_or_default()];
            html! { <small class="allowed">{ words.with("history-allowed", &arguments) }</small> }
        });
        let place = committed(bar, &commits).map(|(index, at)| {
            let arguments = args![n = index, at = seconds(at.0)];
            html! { <small>{ words.with("history-place", &arguments) }</small> }
        });
        let misfit = matches!(&model.judged.order, Judgement::Broken { at, .. } if bar.end == Some(*at));
        let misfit = misfit.then(|| html! { <small class="misfit">{ words.get("history-misfit") }</small> });
        let state = if misfit.is_some() { "misfit" } else { bar.state };
        html! {
            <li key={format!("{}-{}", bar.client.0, bar.call.tag)} data-state={state} data-testid="call">
                <button data-at={moment(model, bar).0.to_string()}>
                    <b class="who you" aria-hidden="true">{ wording::client_name(bar.client) }</b>
                    <span><code>{ command::typed(&bar.call.request) }</code>
                        <span class="answer">{ icon(mark) }{ answer }</span>
                        { for place }{ for behind }{ for misfit }{ for outcome(model, bar) }
                        <time>{ seconds(model.run.since_start(bar.call.invoked).0) }{ for took }</time>
                    </span>
                </button>
            </li>
        }
    });
    html! { <ol class="calls" onclick={go(props)}>{ for lines }</ol> }
}

/// The outcome of a call in a few words, and its icon.
fn answer(words: &Words, bar: &Bar<'_>) -> (String, &'static str) {
    match &bar.call.end {
        None => (words.get("history-open"), icon::MINUS),
        Some(CallEnd::Unknown { .. }) => (words.get("history-unknown"), icon::MINUS),
        Some(CallEnd::Returned { reply, .. }) => match command::result_of(reply) {
            Err(error) => (command::error_name(error), icon::CROSS),
            Ok(Response::Data { data, .. }) => (command::show(data.as_deref()), icon::TICK),
            Ok(Response::Created { path, .. }) => (path.clone(), icon::TICK),
            Ok(Response::Children { names, .. }) => (format!("[{}]", names.join(", ")), icon::TICK),
            Ok(_) => (words.get("history-ok"), icon::TICK),
        },
    }
}

/// For a call without a reply, why the connection closed, and whether its node lost leadership
/// meanwhile.
fn outcome(model: &Model, bar: &Bar<'_>) -> Vec<Html> {
    let words = &model.words;
    if !matches!(bar.state, "unknown" | "open") {
        return Vec::new();
    }
    let until = bar.end.unwrap_or(model.cluster().now());
    let mut found = Vec::new();
    let mut led = false;
    for event in model.run.journal() {
        if until < event.time {
            break;
        }
        if let Some((node, role, _)) = new_role(&event.what)
            && node == bar.call.node
        {
            if led && role == Role::Follower && bar.call.invoked <= event.time {
                found.push(wording::describe_event(words, event));
            }
            led = role == Role::Leader;
        } else if let Some((client, ClientEvent::Disconnected { reason })) =
            client_event(&event.what)
            && client == bar.client
            && bar.end == Some(event.time)
        {
            let why = wording::close_reason(words, *reason);
            found.push(words.with("history-closed", &args![why]));
        }
    }
    found
        .into_iter()
        .map(|text| html! { <small>{ text }</small> })
        .collect()
}

/// Goes to the moment of the call that is clicked. One listener serves all calls, because each
/// drawing makes hundreds of them.
fn go(props: &PanelProps) -> Callback<MouseEvent> {
    props.handle.listener(move |handle, event: MouseEvent| {
        if let Some(us) = dom::closest_number(&event, "data-at") {
            handle.act(Travel::To(Span(us)));
        }
    })
}

/// The moment to which a click on a call leads: its end, or its request while it waits.
fn moment(model: &Model, bar: &Bar<'_>) -> Span {
    model.run.since_start(bar.end.unwrap_or(bar.call.invoked))
}

/// Microseconds in milliseconds, with one decimal below 10.
fn milliseconds(us: u64) -> String {
    match us {
        0..10_000 => format!("{}.{}", us / 1_000, us % 1_000 / 100),
        _ => format!("{}", us / 1_000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use otterkeeper_web_model::state::{Client, Intervene};

    #[test]
    fn writes_stand_in_the_order_between_question_and_answer() {
        let mut model = Model::new(5, 42, otterkeeper_web_model::i18n::Lang::En);
        for step in 1..=6 {
            model.seek(Span::from_ms(step * 700));
            model.update(Client::Write(None));
            model.update(Intervene::Load(40));
        }
        model.seek(Span::from_ms(5_000));
        let (bars, commits) = (newest(&model, &asked(&model)), commits(&model));
        let since = |time| model.run.since_start(time);
        let placed = bars
            .iter()
            .filter_map(|bar| Some((bar, committed(bar, &commits)?)));
        let mut placed: Vec<_> = placed.collect();
        for (bar, (_, at)) in &placed {
            assert!(since(bar.call.invoked) <= *at && Some(*at) <= bar.end.map(since));
        }
        // Writes with lower indexes were committed earlier.
        placed.sort_by_key(|(_, (index, _))| *index);
        let times: Vec<Span> = placed.iter().map(|(_, (_, at))| *at).collect();
        assert!(20 < times.len() && times.is_sorted(), "{times:?}");
    }
}
