//! Whether the run is still the one that the lesson's texts describe.

use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::sim::{EventDetail, TimedAction};

use crate::state::claims::label;
use crate::state::{Model, Run};

/// The state of the run when the script last acted on it.
pub(super) struct Mark {
    event: u64,
    time: Time,
    /// How many interventions there were, and the last of them.
    count: usize,
    last: Option<TimedAction>,
    /// When the first of the labelled messages arrives, which a text may call "on its way".
    expires: Time,
}

impl Mark {
    pub(super) fn of(run: &Run) -> Self {
        Self {
            event: run.events(),
            time: run.sim.now(),
            count: run.interventions().len(),
            last: run.interventions().last().cloned(),
            expires: Time::NEVER,
        }
    }

    /// A moment that the text still describes, but from which the script cannot continue.
    pub(super) fn beside(run: &Run) -> Self {
        Self {
            time: Time::NEVER,
            ..Self::of(run)
        }
    }

    /// A moment that a text describes.
    pub(super) fn for_text(model: &Model) -> Self {
        let labelled = model
            .sim()
            .packets()
            .filter(|packet| label::of(model, packet).is_some());
        Self {
            expires: labelled
                .map(|packet| packet.arrives)
                .min()
                .unwrap_or(Time::NEVER),
            ..Self::of(&model.run)
        }
    }

    /// Whether nothing but heartbeats has happened since.
    pub(super) fn holds(&self, run: &Run) -> bool {
        let (done, mut new) = (run.interventions(), run.journal_after(self.event).iter());
        let is_past = run.events() > self.event && run.sim.now() >= self.expires;
        (done.len(), done.last()) == (self.count, self.last.as_ref())
            && run.events() >= self.event
            && !is_past
            && new.all(|event| matches!(event.what, EventDetail::Lost { .. }))
    }

    /// Whether the run is at this very moment, so that the script can continue from it.
    pub(super) fn is_at(&self, run: &Run) -> bool {
        self.holds(run) && (run.events(), run.sim.now()) == (self.event, self.time)
    }
}
