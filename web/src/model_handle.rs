//! What components hold: the one model of the page, and the way to act on it. Handles are compared
//! by their pointers, so a component is drawn again only when its `version` changes.

use core::cell::{Cell, Ref, RefCell, RefMut};
use std::rc::Rc;

use otterkeeper_web_model::export_format::Download;
use otterkeeper_web_model::state::{Action, Model};
use strum::VariantArray;
use yew::{Callback, Properties};

#[derive(Clone)]
pub(crate) struct ModelHandle {
    model: Rc<RefCell<Model>>,
    redraw: Callback<()>,
    /// Makes the browser save a file.
    save: Callback<Download>,
    /// The oldest version of the model that any part of the page shows.
    shown: Rc<Cell<u64>>,
}

impl ModelHandle {
    pub(crate) fn new(model: Model, redraw: Callback<()>, save: Callback<Download>) -> Self {
        Self {
            model: Rc::new(RefCell::new(model)),
            redraw,
            save,
            shown: Rc::default(),
        }
    }

    pub(crate) fn read(&self) -> Ref<'_, Model> {
        self.model.borrow()
    }

    pub(crate) fn write(&self) -> RefMut<'_, Model> {
        self.model.borrow_mut()
    }

    /// Notes that every part shows this version, or a later one.
    pub(crate) fn show(&self, version: u64) {
        self.shown.set(version);
    }

    /// Whether the page is up to date. While the run plays, it is always a little late and counts
    /// as up to date.
    pub(crate) fn is_shown(&self) -> bool {
        let model = self.read();
        let idle = !model.is_at_work() && model.is_judged();
        model.playback.playing || self.shown.get() == model.version && idle
    }

    /// Lets `ms` of wall time pass.
    pub(crate) fn frame(&self, ms: f64) {
        let was_playing = self.read().playback.playing;
        self.write().frame(ms);
        self.save_downloads();
        if was_playing && !self.read().playback.playing {
            // Time has stopped for the reader, so all parts must show the same moment.
            self.redraw.emit(());
        }
    }

    /// Carries out an action, and redraws the page. The clients' replies are checked first, so that
    /// one redraw shows all changes.
    pub(crate) fn act(&self, action: impl Into<Action>) {
        self.write().update(action);
        self.write().judge_when_due(0.0);
        self.save_downloads();
        self.redraw.emit(());
    }

    fn save_downloads(&self) {
        let downloads = self.write().take_downloads();
        downloads.into_iter().for_each(|file| self.save.emit(file));
    }

    /// A listener that gets this handle along with its event.
    pub(crate) fn listener<E>(&self, listen: impl Fn(&Self, E) + 'static) -> Callback<E> {
        let handle = self.clone();
        Callback::from(move |event| listen(&handle, event))
    }

    /// A listener that carries out an action.
    pub(crate) fn on<E>(&self, action: impl Into<Action>) -> Callback<E> {
        let action = action.into();
        self.listener(move |handle, _| handle.act(action.clone()))
    }
}

impl PartialEq for ModelHandle {
    fn eq(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.model, &other.model)
    }
}

/// A part of the page that is drawn as a whole. While the run plays, the parts take turns: a frame
/// draws at most one of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, VariantArray)]
pub(crate) enum Part {
    Stage,
    Logs,
    /// The story, the lesson and the verdicts. They are drawn together, so that they agree.
    Story,
    Right,
    Diagram,
    Time,
    /// All that changes only with an action, or when a node dies.
    Frame,
}

impl Part {
    pub(crate) const ALL: &[Self] = Self::VARIANTS;

    /// The minimum time between two redraws, in ms.
    const fn pause(self, rare: bool) -> f64 {
        match self {
            _ if rare => 700.0,
            Self::Stage => 90.0,
            Self::Logs | Self::Right | Self::Diagram => 180.0,
            Self::Story | Self::Time => 240.0,
            Self::Frame => 400.0,
        }
    }
}

/// Chooses the part that is drawn next.
#[derive(Default)]
pub(crate) struct Turns {
    /// For each part, the version of the model that it shows, and when it was drawn.
    last: [(u64, f64); Part::ALL.len()],
}

impl Turns {
    /// The part that has waited longest, if one is due and has something new to show. The parts in
    /// `rare` are due less often.
    pub(crate) fn next(&mut self, version: u64, now: f64, rare: &[Part]) -> Option<Part> {
        let pause = |part: &Part| part.pause(rare.contains(part));
        let waits = |part: &Part| now - self.last[*part as usize].1 - pause(part);
        let due = |part: &Part| self.last[*part as usize].0 != version && 0.0 <= waits(part);
        let parts = Part::ALL.iter().copied().filter(due);
        let next = parts.max_by(|a, b| waits(a).total_cmp(&waits(b)))?;
        self.last[next as usize] = (version, now);
        Some(next)
    }
}

#[derive(Clone, PartialEq, Properties)]
pub(crate) struct PanelProps {
    pub(crate) handle: ModelHandle,
    /// The version of the model. A new version draws the panel again.
    pub(crate) version: u64,
    /// Whether the page has its narrow layout.
    pub(crate) narrow: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_take_turns_and_none_starves() {
        let mut turns = Turns::default();
        let mut drawn = [0; Part::ALL.len()];
        // Two seconds of sixty frames each, and each frame has something new.
        for frame in 0..120_u32 {
            let now = 1_000.0 + f64::from(frame) * 1_000.0 / 60.0;
            let rare: &[Part] = if frame < 60 { &[Part::Logs] } else { &[] };
            if let Some(part) = turns.next(u64::from(frame) + 1, now, rare) {
                drawn[part as usize] += 1;
            }
        }
        assert!(
            drawn.iter().all(|times| (4..=20).contains(times)),
            "{drawn:?}"
        );
        assert!(14 <= drawn[Part::Stage as usize], "{drawn:?}");
        // Without anything new, each part shows the last state once.
        let rest = (0..60).filter_map(|frame| {
            let now = 4_000.0 + f64::from(frame);
            turns.next(120, now, &[])
        });
        assert!(rest.count() <= Part::ALL.len());
        assert_eq!(turns.next(120, 9_000.0, &[]), None);
    }
}
