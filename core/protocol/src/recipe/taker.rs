//! A dispatcher with one worker, which is how a [`RecipeSet`](super::RecipeSet) takes from a queue.

use alloc::boxed::Box;
use alloc::string::String;

use super::dispatcher::{Dispatcher, JobEvent, Verdict};
use super::queue::ConsumerEvent;
use super::steps::{Out, Recipe, RecipeStatus};
use crate::base::id::Index;
use crate::client::Event;

type Events = Out<ConsumerEvent>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Taker {
    dispatcher: Box<Dispatcher>,
    name: String,
    /// The ID of the current or the last worker.
    worker: u64,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Idle,
    Waiting,
    Holding(Index),
    Finishing,
    GivingBack { takes_again: bool },
}

impl Taker {
    pub(super) fn new(path: &str, unique: u128, name: &str) -> Self {
        Self {
            dispatcher: Box::new(Dispatcher::new(path, unique)),
            name: name.into(),
            worker: 0,
            state: State::Idle,
        }
    }

    pub(super) fn take(&mut self, out: &mut Events) {
        match &mut self.state {
            State::Idle => self.start(),
            State::GivingBack { takes_again } => *takes_again = true,
            _ => {}
        }
        self.flush(Out::default(), out);
    }

    pub(super) fn finish(&mut self, out: &mut Events) {
        if matches!(self.state, State::Holding(_)) {
            self.state = State::Finishing;
            self.release(Verdict::Finish, out);
        }
    }

    pub(super) fn give_back(&mut self, out: &mut Events) {
        if !matches!(self.state, State::Idle | State::Finishing) {
            self.state = State::GivingBack { takes_again: false };
            self.release(Verdict::GiveBack, out);
        }
    }

    fn start(&mut self) {
        self.worker += 1;
        self.dispatcher.take(self.worker, &self.name);
        self.state = State::Waiting;
    }

    fn release(&mut self, verdict: Verdict, out: &mut Events) {
        let mut inner = Out::default();
        self.dispatcher.release(self.worker, verdict, &mut inner);
        self.flush(inner, out);
    }

    /// Passes on the dispatcher's output, and lets it send its next request.
    fn flush(&mut self, mut inner: Out<(u64, JobEvent)>, out: &mut Events) {
        for (_, event) in inner.events.drain(..) {
            let before = self.state;
            let (state, event) = match (event, before) {
                (JobEvent::Taken { name, value, token }, _) => {
                    let taken = ConsumerEvent::Taken { name, value, token };
                    (State::Holding(token), taken)
                }
                (JobEvent::Suspended, State::Holding(_)) => (before, ConsumerEvent::Suspended),
                (JobEvent::Suspended, _) => continue,
                (JobEvent::Failed(error, _), _) => (State::Idle, ConsumerEvent::Failed(error)),
                (_, State::GivingBack { .. }) => (State::Idle, ConsumerEvent::GivenBack),
                (JobEvent::Done, _) => (State::Idle, ConsumerEvent::Finished),
                (JobEvent::Lost, _) => (State::Idle, ConsumerEvent::Lost),
            };
            self.state = state;
            out.emit(event);
            if before == (State::GivingBack { takes_again: true }) {
                self.start();
            }
        }
        self.dispatcher.flush(&mut inner);
        out.requests.append(&mut inner.requests);
    }
}

impl Recipe for Taker {
    type Event = ConsumerEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            State::Waiting => self.dispatcher.status(),
            State::Holding(token) => RecipeStatus::Holding { token: Some(token) },
            State::Finishing | State::GivingBack { .. } => RecipeStatus::Busy,
        }
    }

    fn handle(&mut self, event: &Event, out: &mut Events) {
        if let (Event::Resumed { .. }, State::Holding(_)) = (event, self.state) {
            out.emit(ConsumerEvent::Resumed);
        }
        let mut inner = Out::default();
        self.dispatcher.handle(event, &mut inner);
        self.flush(inner, out);
    }
}
