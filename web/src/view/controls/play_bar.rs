//! The play bar: buttons, speed, the time line with its marks, and the clock. The frame loop moves
//! the head on the time line and sets the clock.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::sim::EventDetail;
use otterkeeper_web_model::i18n::seconds;
use otterkeeper_web_model::state::{Lanes, Model, Travel, weight};
use yew::prelude::*;

use crate::browser::dom::{self, element};
use crate::model_handle::PanelProps;
use crate::view::controls::dock::undo;
use crate::view::widgets::icon::{self, icon};

const WIDTH: f64 = 996.0;
/// The maximum number of marks on the time line.
const MARKS: usize = 300;
/// How many presses of an arrow key cross the time line.
const STEPS: u64 = 50;

#[component]
pub(crate) fn Time(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let button = |id: &'static str, path: &'static str, action: Travel, class: &'static str| {
        let name = words.get(id);
        html! { <button key={id} class={classes!("btn", "icon", class)} data-testid={id} aria-label={name.clone()} title={name} onclick={props.handle.on(action)}>{ icon(path) }</button> }
    };
    let play = words.get(if model.playback.playing {
        "pause"
    } else {
        "play"
    });
    html! {
        <div class="bar" id="bar">
            <div class="deck">
                { button("start", icon::START, Travel::Start, "wide-only") }
                { button("step-back", icon::BACK, Travel::StepBack, "") }
                <button class="btn primary play" data-testid="play" aria-pressed={model.playback.playing.to_string()} onclick={props.handle.on(Travel::TogglePlay)}>
                    { icon(if model.playback.playing { icon::PAUSE } else { icon::PLAY }) }{ play }
                </button>
                { button("step", icon::NEXT, Travel::StepForward, "") }
                { button("newest", icon::NEWEST, Travel::Newest, "wide-only") }
            </div>
            { pace(props, &model, "speed") }
            { track(props, &model) }
            <button class={classes!("btn", "icon", model.diagram.open.then_some("on"))} data-testid="diagram" aria-pressed={model.diagram.open.to_string()} aria-label={words.get("diagram")} title={words.get("diagram")} aria-keyshortcuts="V" onclick={props.handle.on(Lanes::Toggle)}>{ icon(icon::LANES) }</button>
            <output class="clock" id="clock" data-testid="clock" aria-live="off"></output>
        </div>
    }
}

/// The short form of the play bar, in a corner of the first screen.
#[component]
pub(crate) fn Corner(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let (words, playback) = (&model.words, &model.playback);
    let (name, path) = if playback.playing {
        ("pause", icon::PAUSE)
    } else {
        ("play", icon::PLAY)
    };
    html! {
        <>
            <div class="when">{ track(props, &model) }<output class="clock" id="clock" data-testid="clock" aria-live="off"></output></div>
            { pace(props, &model, "speed-menu") }
            { undo(&props.handle, &model) }
            <button class="btn icon" data-testid="play" aria-label={words.get(name)} title={words.get(name)} aria-pressed={playback.playing.to_string()} onclick={props.handle.on(Travel::TogglePlay)}>{ icon(path) }</button>
        </>
    }
}

/// The menu whose choice multiplies the automatic speed.
fn pace(props: &PanelProps, model: &Model, id: &'static str) -> Html {
    let (handle, words) = (props.handle.clone(), &model.words);
    let onchange = move |event: Event| {
        let pace = dom::input(&event).and_then(|text| text.parse().ok());
        handle.act(Travel::Pace(pace.unwrap_or_default()));
    };
    let paces = [(-1, "speed-slower"), (0, "speed-normal"), (1, "speed-faster")].map(|(pace, name)| {
        // Once an option has been chosen by hand, it ignores its `selected` attribute, so the key
        // forces a new element.
        let selected = pace == model.playback.pace;
        html! { <option key={format!("{pace}{selected}")} value={pace.to_string()} {selected}>{ words.get(name) }</option> }
    });
    html! { <select class="speed" data-testid={id} aria-label={words.get("speed")} title={words.get("speed")} {onchange}>{ for paces }</select> }
}

fn track(props: &PanelProps, model: &Model) -> Html {
    let now = model.run.now().0;
    let end = model.run.current().end.0.max(now).max(1);
    let seek = props.handle.listener(move |handle, event: PointerEvent| {
        // The current target of the event is the root of the page, because Yew listens there.
        let Some(track) = element("track") else {
            return;
        };
        if event.type_() == "pointerdown" {
            let _ = track.set_pointer_capture(event.pointer_id());
        } else if event.buttons() == 0 {
            return;
        }
        let area = track.get_bounding_client_rect();
        let part =
            ((f64::from(event.client_x()) - area.left()) / area.width().max(1.0)).clamp(0.0, 1.0);
        let end = handle.read().run.current().end.0;
        handle.act(Travel::Scrub(Span((end as f64 * part) as u64)));
    });
    let handle = props.handle.clone();
    let onkeydown = move |event: KeyboardEvent| {
        let now = handle.read().run.now().0;
        let to = match &*event.key() {
            "ArrowLeft" => now.saturating_sub(end / STEPS),
            "ArrowRight" => end.min(now + end / STEPS),
            _ => return,
        };
        dom::consume(&event);
        handle.act(Travel::Scrub(Span(to)));
    };
    html! {
        <div class="track" id="track" data-testid="timeline" role="slider" tabindex="0" aria-label={model.words.get("timeline")} aria-valuemin="0" aria-valuemax={(end / 1_000).to_string()}
            aria-valuenow={(now / 1_000).to_string()} aria-valuetext={seconds(now)} onpointerdown={seek.clone()} onpointermove={seek} {onkeydown}>
            <svg viewBox="0 0 1000 34" preserveAspectRatio="none" aria-hidden="true">
                <path class="rail" d="M2 17H998" /><path class="run" id="rail-run" />
                { marks(model, end) }
                <path class="mk flag" d={flags(model, end)} />
            </svg>
            <span class="head" id="head"></span>
        </div>
    }
}

/// The marked moments of this branch, as flags.
fn flags(model: &Model, end: u64) -> String {
    let here = model.bookmarks.iter();
    let here = here.filter(|mark| mark.branch == model.run.branch);
    here.map(|mark| {
        let x = 2.0 + WIDTH * mark.at.0 as f64 / end as f64;
        format!("M{x:.1} 17V3h7l-2 3 2 3h-7")
    })
    .collect()
}

/// Important events as strokes, in one path for each kind.
fn marks(model: &Model, end: u64) -> Html {
    let mut paths = [
        ("mk elect", String::new()),
        ("mk fault", String::new()),
        ("mk bad", String::new()),
    ];
    let turns = model
        .run
        .current()
        .journal
        .iter()
        .rev()
        .filter(|event| weight(&event.what) > 1)
        .take(MARKS);
    for event in turns {
        let kind = match event.what {
            EventDetail::Violated(_) | EventDetail::Halted { .. } => 2,
            EventDetail::Intervened(_) | EventDetail::Died { .. } => 1,
            _ => 0,
        };
        let x = 2.0 + WIDTH * model.run.since_start(event.time).0 as f64 / end as f64;
        paths[kind].1 += &format!("M{x:.1} 8v18");
    }
    paths
        .into_iter()
        .map(|(class, d)| html! { <path key={class} {class} {d} /> })
        .collect()
}
