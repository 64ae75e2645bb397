//! The story: what happened and why, newest first. A click on a line goes to its moment.

use std::rc::Rc;

use otterkeeper_sim::sim::judge::{Judgement, Misfit};
use otterkeeper_sim::sim::{ClientEvent, ClientId, EventDetail, Property, SimAction, SimEvent};
use otterkeeper_web_model::command;
use otterkeeper_web_model::derived::causality::Lens;
use otterkeeper_web_model::i18n::{Lang, Word, seconds};
use otterkeeper_web_model::state::{Model, Travel, Ui, client_event, raft_note, weight};
use otterkeeper_web_model::view_state::Selection;
use otterkeeper_web_model::wording::{self, Actor};
use yew::prelude::*;

use crate::model_handle::{ModelHandle, PanelProps};
use crate::view::widgets::term::term_class;

const SHOWN: usize = 60;

#[component]
pub(crate) fn Story(props: &PanelProps) -> Html {
    let model = props.handle.read();
    let words = &model.words;
    let least = u8::from(!model.ui.details);
    let journal = model.run.journal();
    let lens = Lens::of(&model);
    let mut lines: Vec<LineProps> = Vec::new();
    for (place, event) in journal.iter().enumerate().rev() {
        let hidden = lens.as_ref().is_some_and(|lens| !lens.tells(event));
        if weight(&event.what) < least || hidden {
            continue;
        }
        // All directions that one stroke of the scissors cut are one line.
        if let Some(last) = lines.last_mut()
            && many(event).is_some_and(|key| many(&last.event) == Some(key))
            && last.event.time == event.time
        {
            (last.times, last.place, last.event) = (last.times + 1, place, event.clone());
            continue;
        }
        // The failed attempts of a client to connect are one line with a count, unless the visitor
        // wants details.
        let later = attempt(event)
            .filter(|_| !model.ui.details)
            .and_then(|client| {
                lines
                    .iter()
                    .rposition(|one| speaker(&one.event) == Some(client))
            })
            .filter(|last| attempt(&lines[*last].event).is_some())
            .map_or(0, |last| lines.remove(last).times);
        if lines.len() == SHOWN {
            break;
        }
        lines.push(LineProps {
            handle: props.handle.clone(),
            place,
            event: event.clone(),
            times: later + 1,
            lang: words.lang,
        });
    }
    let lines: Vec<Html> = lines
        .into_iter()
        .map(|line| {
            let key = line.place;
            html! { <Line {key} ..line /> }
        })
        .collect();
    html! {
        <section class="panel story" aria-label={words.get("story")}>
            <h2>{ words.get("story") }<span class="grow"></span>
                <label class="check"><input type="checkbox" checked={model.ui.details} onchange={props.handle.on(Ui::ToggleDetails)} />{ words.get("story-details") }</label>
            </h2>
            { if lens.is_some() { html! { <p class="sub" data-testid="lensed">{ words.get("diagram-lens-what") }</p> } } else { html! {} } }
            { if lines.is_empty() { html! { <p class="empty">{ words.get("story-empty") }</p> } } else { html! { <ol data-testid="story">{ lines }</ol> } } }
        </section>
    }
}

/// A line of the story. It is drawn again only when one of its properties changes.
#[derive(Clone, Properties)]
struct LineProps {
    handle: ModelHandle,
    place: usize,
    event: Rc<SimEvent>,
    /// How many events the line summarises.
    times: u64,
    lang: Lang,
}

impl PartialEq for LineProps {
    fn eq(&self, other: &Self) -> bool {
        (self.place, self.times, self.lang) == (other.place, other.times, other.lang)
            && Rc::ptr_eq(&self.event, &other.event)
    }
}

#[component]
fn Line(line: &LineProps) -> Html {
    let model = line.handle.read();
    let words = &model.words;
    let event = &line.event;
    let weight = weight(&event.what);
    let bad = matches!(
        event.what,
        EventDetail::Violated(_) | EventDetail::Halted { .. }
    );
    let (sign, visitor) = match wording::actor(&event.what) {
        Actor::Node(id) => (id.to_string(), false),
        Actor::Client(id) => (wording::client_name(id), true),
        Actor::Visitor => (words.get("you"), true),
        Actor::Check => ("!".to_owned(), false),
    };
    let sign = if visitor && sign.chars().count() > 2 {
        "\u{2022}".to_owned()
    } else {
        sign
    };
    let class = classes!(
        term(event),
        (weight > 1).then_some("big"),
        bad.then_some("bad")
    );
    let text = match (line.times, many(event)) {
        (1, _) => wording::describe_event(words, event),
        (times, Some(key)) => words.with(key, &args![n = Word::Count(times)]),
        (times, None) => format!("{} \u{d7}{times}", wording::describe_event(words, event)),
    };
    let (handle, number) = (line.handle.clone(), event.number);
    let lost = match event.what {
        EventDetail::Lost { flight, .. } => Some(Selection::Message(flight)),
        _ => None,
    };
    let onclick = Callback::from(move |_| {
        handle.act(Travel::ToEvent(number));
        if lost.is_some() {
            handle.act(Ui::Select(lost));
        }
    });
    html! {
        <li {class}>
            <button {onclick}>
                <span class={classes!("who", visitor.then_some("you"))} aria-hidden="true">{ sign }</span>
                <span class="said">{ text }<time>{ seconds(model.run.since_start(event.time).0) }</time></span>
            </button>
        </li>
    }
}

/// The key of the text for several such interventions, if there is one.
fn many(event: &SimEvent) -> Option<&'static str> {
    match event.what {
        EventDetail::Intervened(SimAction::Cut { .. }) => Some("did-cuts"),
        EventDetail::Intervened(SimAction::Clog { .. }) => Some("did-clogs"),
        _ => None,
    }
}

fn speaker(event: &SimEvent) -> Option<ClientId> {
    client_event(&event.what).map(|event| event.0)
}

/// The client that an event reports to be disconnected.
fn attempt(event: &SimEvent) -> Option<ClientId> {
    let (client, event) = client_event(&event.what)?;
    matches!(event, ClientEvent::Disconnected { .. }).then_some(client)
}

/// The CSS class of the term that an event is about.
fn term(event: &SimEvent) -> Option<String> {
    use otterkeeper_sim::raft::note::Note as Raft;
    match raft_note(&event.what)?.1 {
        Raft::Role { term, .. } | Raft::Voted { term, .. } => Some(term_class(term.0)),
        _ => None,
    }
}

/// What screen readers say: the headline, or in a lesson the newest important event and its number.
pub(crate) fn spoken(model: &Model) -> Option<(u64, String)> {
    let tells_news = model.is_simulated() && !model.course.learning && !model.shows_tree();
    if tells_news || model.shown_dev().is_some() {
        return Some((0, model.headline().text));
    }
    let event = model
        .run
        .journal()
        .iter()
        .rev()
        .find(|event| weight(&event.what) > 1)?;
    Some((event.number, wording::describe_event(&model.words, event)))
}

/// A reply that violates linearizability, with the command of its call.
pub(crate) fn misfit(model: &Model, why: &Misfit) -> String {
    let (cluster, words) = (model.cluster(), &model.words);
    let call = cluster.calls(why.client).find(|call| call.tag == why.tag);
    let asked = call.map(|call| command::typed(&call.request));
    wording::misfit(words, why, &asked.unwrap_or_default())
}

/// How a guarantee has broken: the action that jumps to the event, and what the checker saw. `None`
/// while it holds.
pub(crate) fn broken(model: &Model, guarantee: Property) -> Option<(Travel, String)> {
    let violations = model.cluster().counterexamples();
    let found = violations
        .iter()
        .find(|violation| violation.property == guarantee);
    if let Some(found) = found {
        let finding = wording::finding(&model.words, &found.seen);
        return Some((Travel::ToEvent(found.event), finding));
    }
    // This invariant is judged from all calls together, not after each event.
    match &model.judged.order {
        Judgement::Broken { at, why } if guarantee == Property::Linearizable => {
            Some((Travel::To(model.run.since_start(*at)), misfit(model, why)))
        }
        _ => None,
    }
}
