//! The four actions, which are always visible. The highlighted one is the best next move, and a
//! disabled one says why.

use otterkeeper_sim::sim::SimAction;
use otterkeeper_web_model::state::{Client, Intervene, Model, Move, Travel, Ui};
use yew::prelude::*;

use crate::browser::dom;
use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::widgets::icon::{self, icon};

const KILL: &str = "M12 3v9M6.600 6.400a8 8 0 1 0 10.800 0";
const SPLIT: &str = "M13.500 2.500l-3.500 6 4 6-3.500 7M6 9l-3 3 3 3M18 9l3 3-3 3";
const HEAL: &str = "M10 14a4.500 4.500 0 0 0 6.400 0l3.200-3.200a4.500 4.500 0 0 0-6.400-6.400L12 5.600M14 10a4.500 4.500 0 0 0-6.400 0l-3.200 3.200a4.500 4.500 0 0 0 6.400 6.400L12 18.400";
const WRITE: &str = "M4 20l1-5L16 4l4 4L9 19zM13.500 6.500l4 4";
/// The id of the field for the visitor's own value.
const VALUE: &str = "own-value";

#[component]
pub(crate) fn Dock(props: &PanelProps) -> Html {
    let (handle, model) = (&props.handle, props.handle.read());
    if model.recorded.is_some() {
        return html! {};
    }
    let words = &model.words;
    let next = match model.suggestion() {
        Some(name) => (name == "heal").then_some(Move::Heal),
        None => model.headline().next,
    };
    let next = next.filter(|_| model.course.lesson.is_none());
    let act = |(id, name, path): (&'static str, &'static str, &'static str),
               is: Move,
               detail: Result<String, &str>,
               action: Intervene| {
        let disabled = detail.is_err();
        let detail = detail.unwrap_or_else(|why| words.get(why));
        // A button that is really disabled would lose the keyboard's focus as soon as it is
        // pressed.
        let onclick = (!disabled).then(|| handle.on(action));
        html! {
            <button class={classes!("act", id, (next == Some(is) && !disabled).then_some("go"))} data-testid={id} title={detail.clone()} aria-disabled={disabled.to_string()} {onclick}>
                { picture(path) }<span><b>{ words.get(name) }</b><small>{ detail }</small></span>
            </button>
        }
    };
    let extras = (model.ui.more && model.shown_dev().is_none()).then(|| html! {
        <>
            <button class={classes!("btn", "icon", model.stage.scissors.then_some("on"))} data-testid="scissors" aria-label={words.get("tool-scissors")} title={words.get("tool-scissors-hint")} aria-pressed={model.stage.scissors.to_string()} aria-keyshortcuts="C" onclick={handle.on(Ui::ToggleScissors)}>{ icon(icon::SCISSORS) }</button>
            { undo(handle, &model) }
        </>
    });
    // With real nodes and in lessons the process is killed, as from an otter's menu.
    let unplugs = model.is_simulated() && !model.course.learning;
    let kill = act(
        (
            "kill-leader",
            if unplugs { "dock-unplug" } else { "dock-kill" },
            KILL,
        ),
        Move::Kill,
        victim(&model),
        Intervene::KillLeader,
    );
    let heal = act(
        ("heal", "dock-heal", HEAL),
        Move::Heal,
        repair(&model),
        Intervene::Recover,
    );
    if model.scene().is_some() && model.shows_tree() {
        return html! {
            <div class="dock" role="toolbar" aria-label={words.get("dock")}>
                { super::scenes::buttons(handle, &model) }{ kill }{ heal }{ for model.ui.more.then(|| undo(handle, &model)) }
            </div>
        };
    }
    html! {
        <div class="dock" role="toolbar" aria-label={words.get("dock")}>
            { kill }
            { act(("split-network", "dock-split", SPLIT), Move::Split, sides(&model), Intervene::SplitNetwork) }
            { heal }
            { write(handle, &model, next == Some(Move::Write)) }
            { for extras }
        </div>
    }
}

pub(crate) fn undo(handle: &ModelHandle, model: &Model) -> Html {
    let name = model.words.get("tool-undo");
    html! { <button class="btn icon" data-testid="undo" aria-label={name.clone()} title={name} disabled={!model.is_touched()} onclick={handle.on(Travel::Undo)}>{ icon(icon::UNDO) }</button> }
}

fn picture(path: &'static str) -> Html {
    html! { <svg viewBox="0 0 24 24" aria-hidden="true"><path d={path} /></svg> }
}

fn victim(model: &Model) -> Result<String, &'static str> {
    let leader = model.leader().ok_or("dock-no-leader")?;
    Ok(
        match model.shown_dev().and_then(|dev| dev.node(leader)?.pid) {
            Some(pid) => format!("kill -9 {pid}"),
            None => model.words.with("end-node", &args![node = leader]),
        },
    )
}

fn sides(model: &Model) -> Result<String, &'static str> {
    let all = model.cluster().members().len() as u64;
    let few = (all.saturating_sub(1) / 2).max(1);
    match (model.islands().len(), all) {
        (2.., _) => Err("dock-is-split"),
        (_, ..2) => Err("dock-too-few"),
        _ => Ok(model
            .words
            .with("dock-sides", &args![many = all - few, few])),
    }
}

fn repair(model: &Model) -> Result<String, &'static str> {
    let (key, node) = match model.repairs()[..] {
        [] => return Err("dock-is-whole"),
        [SimAction::HealAll] if model.shows_tree() => ("dock-reconnect", 0),
        [SimAction::HealAll] => ("dock-rejoin", 0),
        [SimAction::Restart(id)] => ("dock-restart", id.0),
        [SimAction::Resume(id)] => ("dock-wake", id.0),
        _ => ("dock-revive", 0),
    };
    Ok(model.words.with(key, &args![node]))
}

/// The button, with a field for a value of the visitor's own.
fn write(handle: &ModelHandle, model: &Model, is_next: bool) -> Html {
    let held = handle.clone();
    let write = move || {
        let typed = dom::take_value(VALUE);
        held.act(Client::Write(Some(typed).filter(|text| !text.is_empty())));
    };
    let click = write.clone();
    let onkeydown = Callback::from(move |event: KeyboardEvent| {
        if event.key() == "Enter" && !event.is_composing() {
            write();
        }
    });
    html! {
        <div class={classes!("act", "write", is_next.then_some("go"))}>
            <button data-testid="write" title={model.words.get("tool-write-what")} aria-keyshortcuts="R" onclick={move |_| click()}>{ picture(WRITE) }<b>{ model.words.get("tool-write") }</b></button>
            <input id={VALUE} data-testid={VALUE} maxlength="40" autocomplete="off" autocapitalize="off" spellcheck="false" aria-label={model.words.get("dock-value")} title={model.words.get("dock-value")} placeholder={model.next_word()} {onkeydown} />
        </div>
    }
}
