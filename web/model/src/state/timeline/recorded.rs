//! A recording of real servers shown instead of a simulated run. It can be played forwards and
//! backwards, and nothing in it can be changed.

use std::rc::Rc;

use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::cluster_view::ClusterView;
use otterkeeper_sim::playback::recording::Recording;
use otterkeeper_sim::playback::replayed::Replayed;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::EventDetail;
use otterkeeper_sim::wire::WireError;

use crate::i18n::{Word, Words};
use crate::shared_run::OpenError;

use super::run::LOST;
use crate::state::{Action, MessageTrace, Model, Run, Timeline, Travel, is_in_journal, new_role};

/// The maximum number of common message records loaded from a file. The newest are kept.
const MOST: usize = 400_000;
/// A recording opens this long before the last leader was elected.
const BEFORE: Span = Span::from_ms(1_000);

/// What the page says of a recording.
#[derive(Clone, PartialEq, Debug)]
pub struct Recorded {
    /// When it begins.
    pub start: Time,
    /// The number of members that contributed a recording.
    pub members: usize,
    /// The result of replaying its log, if it includes the log.
    pub replayed: Option<Result<Replayed, WireError>>,
}

impl Recorded {
    /// The maximum file size in bytes.
    pub const FILE: usize = 512 << 20;

    /// Describes the result of replaying the log.
    pub fn log(&self, words: &Words) -> String {
        let Some(replayed) = &self.replayed else {
            return words.get("recorded-alone");
        };
        match replayed {
            Ok(Replayed {
                applied: (from, to),
                equal,
                differs: None,
            }) => words.with("recorded-equal", &args![from, to, n = Word::Count(*equal)]),
            Ok(Replayed {
                differs: Some((index, ..)),
                ..
            }) => words.with("recorded-differs", &args![index]),
            Err(_) => words.get("recorded-damaged"),
        }
    }
}

impl Model {
    /// Shows a recording instead of the run.
    ///
    /// # Errors
    /// Why the file is refused.
    pub fn open_recording(&mut self, file: &[u8]) -> Result<(), OpenError> {
        let recording = match Recording::read(file, MOST) {
            Ok(recording) if !recording.members().is_empty() => recording,
            _ => {
                self.refuse(OpenError::FileDamaged);
                return Err(OpenError::FileDamaged);
            }
        };
        let data = recording.data.as_ref();
        let recorded = Recorded {
            start: recording.start(),
            members: recording.recorders.len(),
            replayed: data.map(|data| data.replay(&recording.digests)),
        };
        self.reset(Run::of_recording(recording));
        self.recorded = Some(recorded);
        self.leave_real_nodes();
        self.playback.playing = false;
        self.after_change();
        Ok(())
    }
}

impl Run {
    fn of_recording(mut recording: Recording) -> Self {
        let ids = recording.members();
        let most = ids.iter().map(|id| id.0).max().unwrap_or(1);
        let mut run = Self::new(3, 1);
        run.nodes = u8::try_from(most).unwrap_or(u8::MAX);
        let branch = &mut run.branches[0];
        let mut events = Vec::new();
        let mut elected = None;
        while recording.advance(&mut events) {
            for event in events.drain(..) {
                if let Some((_, Role::Leader, _)) = new_role(&event.what) {
                    elected = Some(event.time);
                }
                branch.traces.extend(MessageTrace::of(&event));
                if is_in_journal(&event.what) {
                    branch.journal.push(Rc::new(event));
                }
            }
        }
        branch.end_event = recording.events();
        branch.end = recording.end().since(recording.start());
        recording.go_to(elected.unwrap_or(recording.start()) - BEFORE);
        run.recording = Some(recording);
        run
    }

    /// Plays a recording up to a time, at most `budget` events. False if the budget ended first.
    pub(crate) fn play_recording(&mut self, until: Span, budget: u64) -> bool {
        let until = self.start() + until;
        for _ in 0..budget {
            if self.next_event().is_none_or(|next| until < next) {
                if let Some(recording) = &mut self.recording {
                    recording.go_to(until);
                }
                return true;
            }
            self.step_recording();
        }
        false
    }

    /// Goes to the next event of a recording. False at its end.
    pub(crate) fn step_recording(&mut self) -> bool {
        let Some(recording) = &mut self.recording else {
            return false;
        };
        let mut events = Vec::new();
        let went_on = recording.advance(&mut events);
        let is_lost = |event: &_| matches!(event, EventDetail::Lost { .. });
        self.lost
            .extend(events.into_iter().filter(|event| is_lost(&event.what)));
        self.lost.truncate(LOST);
        went_on
    }
}

/// Whether an action leaves a recording as it is, or opens something else.
pub(crate) const fn is_allowed(action: &Action) -> bool {
    match action {
        Action::Ui(_)
        | Action::Lanes(_)
        | Action::Panel(_)
        | Action::Learn(_)
        | Action::Game(_) => true,
        Action::Travel(travel) => !matches!(travel, Travel::RunUntil | Travel::Undo | Travel::Redo),
        Action::Timeline(timeline) => {
            matches!(timeline, Timeline::New { .. } | Timeline::Rehearse { .. })
        }
        Action::Intervene(_) | Action::Client(_) | Action::Export(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::Intervene;

    const INCIDENT: &[u8] = include_bytes!("../../../../../tests/browser/incident.flight");

    #[test]
    fn a_recording_is_played_forth_and_back_and_not_changed() {
        let mut model = Model::new(5, 1, Lang::En);
        let half = &INCIDENT[..INCIDENT.len() / 2];
        assert_eq!(model.open_recording(half), Err(OpenError::FileDamaged));
        assert_eq!(model.cluster().members().len(), 5);

        model.open_recording(INCIDENT).expect("it is whole");
        let recorded = model.recorded.clone().expect("it is shown");
        assert_eq!((recorded.members, model.cluster().members().len()), (2, 3));
        assert!(recorded.replayed.is_some_and(|replayed| {
            replayed.is_ok_and(|replayed| replayed.differs.is_none() && 0 < replayed.equal)
        }));
        let (old, here) = (model.leader().expect("it leads still"), model.events());
        model.update(Travel::Newest);
        let new = model.leader().expect("another one leads");
        assert_ne!(old, new);
        assert!(model.cluster().member(old).is_none());
        let end = model.events();
        for action in [
            Intervene::Kill,
            Intervene::HealAll,
            Intervene::IsolateLeader,
        ] {
            model.update(action);
        }
        assert_eq!((model.leader(), model.events()), (Some(new), end));
        model.update(Travel::ToEvent(here));
        assert_eq!(model.leader(), Some(old));
        model.update(Travel::StepBack);
        model.update(Travel::StepForward);
        assert_eq!(model.events(), here);
        model.update(Travel::Play(true));
        for _ in 0..100 {
            model.frame(16.0);
        }
        assert!(here < model.events());

        model.update(Timeline::New { nodes: 5, seed: 2 });
        assert_eq!(
            (model.recorded.clone(), model.cluster().members().len()),
            (None, 5)
        );
    }
}
