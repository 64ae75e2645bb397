//! Notices over the stage, other than the headline.

use otterkeeper_sim::raft::note::Role;
use otterkeeper_web_model::i18n::Word;
use otterkeeper_web_model::state::{Learn, Model, Notice, Recorded, Timeline, Ui};
use otterkeeper_web_model::wording;
use yew::prelude::*;

use crate::browser::{dom, share};
use crate::model_handle::ModelHandle;
use crate::view::widgets::field::Field;
use crate::view::widgets::icon::{self, icon};

const NOTE_FIELD: &str = "note-field";

/// The line that takes the place of the headline, if there is one.
pub(super) fn above(model: &Model) -> Option<Html> {
    if let Some(dev) = model.shown_dev() {
        let lost = dev.is_lost.then(|| model.words.get("dev-lost"));
        let why = lost.or_else(|| Some(dev.refusal.as_ref()?.text(&model.words)))?;
        return Some(
            html! { <p class="hint bad" role="alert" data-testid="dev-trouble" data-lost={dev.is_lost.to_string()}>{ why }</p> },
        );
    }
    recorded_line(model)
}

/// Warns that the nodes have a bug, or with all panels open that they lack PreVote, and offers a
/// fix.
pub(super) fn planted(handle: &ModelHandle, model: &Model) -> Option<Html> {
    if model.run.is_classic && model.ui.more && model.is_simulated() {
        let (nodes, seed) = (model.run.nodes, model.run.seed);
        let restart = handle.on(Timeline::New { nodes, seed });
        return Some(html! {
            <p class="aside">{ model.words.get("classic") }{ " " }<button class="link" data-testid="with-pre-vote" onclick={restart}>{ model.words.get("classic-leave") }</button></p>
        });
    }
    let (words, bug) = (&model.words, model.planted()?);
    Some(html! {
        <p class="planted" data-testid="planted">
            <b>{ words.with("planted", &args![bug = bug.name()]) }</b>
            <button data-testid="planted-leave" onclick={handle.on(Learn::StartOver)}>{ words.get("planted-leave") }</button>
        </p>
    })
}

/// Explains the pre-candidate role if a lesson stops at one before the lesson on votes has
/// introduced it.
pub(super) fn aside(model: &Model) -> Option<Html> {
    model
        .course
        .lesson
        .as_ref()
        .filter(|progress| progress.number <= 4 && !model.playback.playing)?;
    let cluster = model.cluster();
    let mut members = cluster
        .members()
        .into_iter()
        .filter_map(|id| cluster.member(id));
    members.find(|member| member.role == Role::PreCandidate)?;
    Some(
        html! { <p class="aside" data-testid="aside">{ model.words.get("aside-pre-candidate") }</p> },
    )
}

/// Explains why a move in a challenge has led nowhere.
pub(super) fn setback(model: &Model) -> Option<Html> {
    let text = model.setback()?;
    Some(html! { <p class="hint" role="status" data-testid="setback">{ text }</p> })
}

/// Says that the stage shows a recording of real servers.
fn recorded_line(model: &Model) -> Option<Html> {
    let Recorded { start, members, .. } = model.recorded.as_ref()?;
    let date = js_sys::Date::new(&(start.as_ms() as f64).into()).to_iso_string();
    let date = String::from(date).replace('T', " ");
    let date = date.split('.').next().unwrap_or_default();
    let count = Word::Count(*members as u64);
    let what = (model.words).with("recorded", &args![date, n = count]);
    Some(
        html! { <p class="hint" data-testid="recorded"><span>{ what }{ " " }{ model.words.get("stage-legend") }</span></p> },
    )
}

/// The field for a note that goes with the link, and the button for the embedding code.
fn note_field(handle: &ModelHandle, model: &Model) -> Html {
    let words = &model.words;
    let take_note = |handle: &ModelHandle| {
        let note = Some(dom::value(NOTE_FIELD)).filter(|text| !text.trim().is_empty());
        handle.act(Ui::Note(note));
    };
    let enter = handle.listener(move |handle, event: KeyboardEvent| {
        if event.key() == "Enter" && !event.is_composing() {
            take_note(handle);
            share::share(handle);
        }
    });
    let embed = handle.listener(move |handle, _: MouseEvent| {
        take_note(handle);
        share::share_embedded(handle);
    });
    html! {
        <>
            <Field name={NOTE_FIELD} class="note-field" label={words.get("note-field")} value={model.origin.note.clone().unwrap_or_default()} onkeydown={enter} />
            <button class="btn" data-testid="copy-embed" onclick={embed}>{ words.get("note-embed") }</button>
        </>
    }
}

/// The note that came with the link.
pub(super) fn note(handle: &ModelHandle, model: &Model) -> Option<Html> {
    let note = model
        .origin
        .note
        .as_ref()
        .filter(|_| model.ui.notice != Some(Notice::Copied))?;
    Some(html! {
        <p class="hint note" data-testid="note"><span tabindex="0">{ note }</span>
            <button class="close" aria-label={model.words.get("close")} onclick={handle.on(Ui::Note(None))}>{ icon(icon::CROSS) }</button>
        </p>
    })
}

pub(crate) fn notice(handle: &ModelHandle, model: &Model) -> Html {
    let words = &model.words;
    let Some(notice) = &model.ui.notice else {
        return html! {};
    };
    let hash = |hash: &u64| format!("{hash:016x}");
    let text = match notice {
        Notice::Differs { theirs, ours, core } => {
            let key = if *core {
                "notice-differs"
            } else {
                "notice-differs-core"
            };
            let hashes = args![theirs = hash(theirs), ours = hash(ours)];
            words.with(key, &hashes)
        }
        Notice::BadLink(error) => words.get(error.key()),
        Notice::Replaying(part) => {
            words.with("notice-replaying", &args![percent = u64::from(*part) / 10])
        }
        Notice::Copied if model.course.lesson.is_some() => words.get("notice-copied-screen"),
        Notice::Copied if model.course.attempt.is_some() => words.get("notice-copied-moves"),
        Notice::Copied => words.get("notice-copied"),
        Notice::CodeCopied => words.get("notice-copied-code"),
        Notice::NoEffect(key) => words.get(key),
        Notice::NewRun => words.get("notice-new-run"),
        Notice::Filed => words.get("notice-filed"),
        Notice::Link(link) => link.clone(),
        Notice::NotReached => words.get("notice-not-reached"),
        Notice::Promise(promise) => wording::promise(words, *promise),
        Notice::Working(part) => words.with("notice-working", &args![percent = u64::from(*part)]),
    };
    let bad = matches!(
        notice,
        Notice::Differs { .. } | Notice::BadLink(_) | Notice::NotReached
    );
    // The page with the core that made the link can still open it.
    let foreign = matches!(
        notice,
        Notice::BadLink(_) | Notice::Differs { core: false, .. }
    );
    let page = match model.origin.matching_page.clone().filter(|_| foreign) {
        Some(href) => {
            html! { <>{ " " }<a {href} data-testid="elder">{ words.get("link-matching-page") }</a></> }
        }
        None => html! {},
    };
    let more = match notice {
        Notice::Copied => note_field(handle, model),
        Notice::NewRun => {
            let back = Callback::from(|_: MouseEvent| {
                let history = web_sys::window().and_then(|window| window.history().ok());
                let _ = history.map(|history| history.back());
            });
            html! { <button class="btn" data-testid="last-run" onclick={back}>{ words.get("notice-last-run") }</button> }
        }
        _ => html! {},
    };
    html! {
        <div class={classes!("toast", bad.then_some("bad"))} data-testid="notice">
            <span>{ text }{ page }{ more }</span><button aria-label={words.get("close")} onclick={handle.on(Ui::CloseNotice)}>{ icon(icon::CROSS) }</button>
        </div>
    }
}
