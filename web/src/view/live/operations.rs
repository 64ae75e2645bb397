//! The operator's controls for the cluster: the buttons, the confirmation, and the result.

use otterkeeper_sim::raft::note::Role;
use otterkeeper_web_model::i18n::Words;
use otterkeeper_web_model::live::{ApiError, Live, Member, Operation};
use yew::prelude::*;

use super::{button, login};
use crate::browser::dom;
use crate::live;
use crate::model_handle::ModelHandle;

/// Why the visitor cannot manage the cluster yet, and how to change that.
fn locked(handle: &ModelHandle, words: &Words, live: &Live) -> Option<Html> {
    if !live.login.is_unlocked {
        let unlock = button(handle, "browser-unlock", "primary", live::open_form);
        return Some(html! { <div class="row">{ unlock }</div> });
    }
    let why = login::failure(handle, words, &ApiError::AdminsOnly);
    (!live.login.is_administrator).then(|| html! { <p class="quote">{ why }</p> })
}

/// The confirmation prompt for the planned operation.
pub(super) fn question(handle: &ModelHandle, words: &Words, live: &Live) -> Html {
    let Some(planned) = &live.planned else {
        return html! { <div></div> };
    };
    let key = match planned {
        Operation::Add { learner: true, .. } => "live-learner-will",
        Operation::Add { .. } => "live-add-will",
        Operation::Transfer(_) => "live-transfer-will",
        Operation::Promote(_) => "live-promote-will",
        Operation::Remove(_) => "live-remove-will",
        Operation::Backup | Operation::SaveRecording => "live-backup-will",
        Operation::EndSession(_) => "live-end-will",
    };
    let subject = planned.subject();
    let will = words.with(
        key,
        &args![node = subject.as_str(), session = subject.as_str()],
    );
    let cancel = button(handle, "live-no", "", |handle| {
        live::change(handle, |live| live.planned = None);
    });
    let answers = match locked(handle, words, live) {
        Some(locked) => html! { <>{ locked }<div class="row">{ cancel }</div></> },
        None => {
            html! { <div class="row">{ button(handle, "live-yes", "danger", live::confirm) }{ cancel }</div> }
        }
    };
    html! {
        <div><Focused key={format!("{subject}-{}", live.login.is_unlocked)}>
            <p class="quote" role="status" data-testid="live-will">{ will }</p>{ answers }
        </Focused></div>
    }
}

/// Takes the focus when it appears, because the button that led here may be far away.
#[component]
fn Focused(props: &html::ChildrenProps) -> Html {
    let node = use_node_ref();
    use_effect_with(node.clone(), |node| {
        if let Some(element) = node.cast::<web_sys::HtmlElement>() {
            let _ = element.focus();
        }
    });
    html! { <div ref={node} tabindex="-1">{ props.children.clone() }</div> }
}

/// The operations of one panel that are running or have ended, each by its name.
pub(super) fn results(
    handle: &ModelHandle,
    words: &Words,
    live: &Live,
    belongs: fn(&Operation) -> bool,
) -> Html {
    let tasks = live.tasks.iter().filter(|task| belongs(&task.operation));
    let lines = tasks.map(|task| {
        let (name, subject) = (words.get(task.operation.key()), task.operation.subject());
        let name = if subject.is_empty() { name } else { format!("{name} ({subject})") };
        let (text, class) = match &task.result {
            None => (words.get("live-running").into(), None),
            Some(Ok(text)) => (text.clone().into(), None),
            Some(Err(why)) => (login::failure(handle, words, why), Some("bad")),
        };
        html! { <p class={classes!("quote", class)} data-testid="live-outcome"><b>{ name }{ ": " }</b>{ text }</p> }
    });
    html! { <div role="status">{ for lines }</div> }
}

pub(super) fn of_members(
    handle: &ModelHandle,
    words: &Words,
    live: &Live,
    chosen: Option<&Member>,
) -> Html {
    let mut offered = Vec::new();
    if let Some(member) = chosen {
        let role = member.report.as_ref().map(|report| report.view.role);
        if member.is_learner() {
            offered.push(Operation::Promote(member.id));
        } else if role != Some(Role::Leader) {
            offered.push(Operation::Transfer(member.id));
        }
        offered.push(Operation::Remove(member.id));
    }
    offered.push(Operation::Backup);
    let buttons = offered.into_iter().map(|operation| {
        button(handle, operation.key(), "", move |handle| {
            live::change(handle, |live| live.plan(operation.clone()));
        })
    });
    // The form stays in the page during the confirmation, so that a refusal does not empty it.
    let controls = locked(handle, words, live).unwrap_or_else(|| {
        html! { <div hidden={live.planned.is_some()}><div class="row">{ for buttons }</div>{ add_form(handle, words, live) }</div> }
    });
    let belongs = |operation: &Operation| {
        !matches!(
            operation,
            Operation::EndSession(_) | Operation::SaveRecording
        )
    };
    html! { <>{ results(handle, words, live, belongs) }{ question(handle, words, live) }{ controls }</> }
}

fn add_form(handle: &ModelHandle, words: &Words, live: &Live) -> Html {
    let onsubmit = handle.listener(|handle, event: SubmitEvent| {
        event.prevent_default();
        let [id, address] = ["live-new-id", "live-new-address"].map(dom::value);
        let protocol = web_sys::window().and_then(|window| window.location().protocol().ok());
        let scheme = if protocol.as_deref() == Some("https:") {
            "wss://"
        } else {
            "ws://"
        };
        let add = Operation::add(&id, &address, scheme, !dom::is_checked("live-new-voter"));
        live::change(handle, |live| {
            live.forget_successes();
            (live.form_error, live.planned) = (add.as_ref().err().copied(), add.ok());
        });
    });
    html! {
        <details><summary>{ words.get("live-add") }</summary>
            <form class="goals" {onsubmit}>
                <input id="live-new-id" data-testid="live-new-id" inputmode="numeric" required=true placeholder={words.get("live-new-id")} aria-label={words.get("live-new-id")} />
                <input id="live-new-address" data-testid="live-new-address" required=true placeholder="10.0.0.4:8080" aria-label={words.get("live-address")} />
                <label class="check"><input id="live-new-voter" data-testid="live-new-voter" type="checkbox" />{ words.get("live-new-voter") }</label>
                <div class="row"><button class="btn" data-testid="live-new">{ words.get("live-new") }</button></div>
                <div role="alert">{ for live.form_error.map(|key| html! { <p class="quote bad">{ words.get(key) }</p> }) }</div>
            </form>
        </details>
    }
}
