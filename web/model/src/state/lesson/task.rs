//! Runs a step's script: visibly for a task, or instantly to reach a later screen.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::scenario::{Order, Progress, WAIT_LIMIT};

use super::path::Mark;
use super::{LessonProgress, Phase, conditions};
use crate::state::{Model, Run};

/// The maximum number of events that a step may wait for when it runs instantly.
const ORDER_EVENTS: u64 = 200_000;

/// How far the script of a step has come.
#[derive(Default)]
pub(super) struct Script {
    /// The event with which the step began. `seen` counts from there.
    pub(super) since: u64,
    /// How many of its lines are done.
    pub(super) done: usize,
    pub(super) is_running: bool,
    /// What the next line waits for.
    wait: Option<Wait>,
}

/// A line that lets time pass.
struct Wait {
    condition: Option<Progress>,
    /// The last event that the condition has counted.
    counted: u64,
    end: Span,
}

impl Script {
    pub(super) fn after(since: u64) -> Self {
        Self {
            since,
            ..Self::default()
        }
    }

    pub(super) fn awaited_time(&self) -> Option<Span> {
        self.wait.as_ref().map(|wait| wait.end)
    }
}

impl Wait {
    fn of(order: &Order, run: &Run, since: u64) -> Option<Self> {
        let (condition, span) = match order {
            Order::Do(_) => return None,
            Order::Run(span) => (None, *span),
            Order::Until(line) => (Some(conditions([line.as_str()])), WAIT_LIMIT),
        };
        Some(Self {
            condition,
            counted: since,
            end: run.now() + span,
        })
    }

    fn is_over(&mut self, run: &Run) -> bool {
        let new = run.journal_after(self.counted);
        self.counted = run.events();
        let holds = self.condition.as_mut().is_some_and(|condition| {
            new.iter().for_each(|event| condition.count(event));
            condition.is_done(&run.sim)
        });
        holds || run.has_reached(self.end)
    }
}

impl Model {
    /// Starts the present screen's task, or lets it continue.
    pub(super) fn start_task(&mut self) {
        let Some(progress) = &mut self.course.lesson else {
            return;
        };
        progress.script.is_running |= progress.phase() == Phase::Ready;
        self.playback.playing |= progress.phase() == Phase::Running;
    }

    /// Advances the running task by executing the script lines that are due. After the last one,
    /// time stops for the reader.
    pub(crate) fn direct(&mut self) {
        let is_running = |progress: &mut LessonProgress| progress.phase() == Phase::Running;
        let Some(mut progress) = self.course.lesson.take_if(is_running) else {
            return;
        };
        while progress.script.done < progress.screen().actions.end {
            let order = progress.order(progress.step, progress.script.done);
            let script = &mut progress.script;
            if let Order::Do(line) = &order {
                self.run_script_line(line);
            }
            script.wait = script
                .wait
                .take()
                .or_else(|| Wait::of(&order, &self.run, script.since));
            script.wait.take_if(|wait| wait.is_over(&self.run));
            if script.wait.is_some() {
                break;
            }
            script.done += 1;
        }
        progress.script.is_running = progress.script.wait.is_some();
        if progress.script.is_running {
            progress.mark = Mark::of(&self.run);
            self.course.lesson = Some(progress);
        } else {
            self.stop_for_reader(progress);
        }
    }

    /// Carries out orders without showing the moments between them. `seen` counts the events after
    /// the one with the number `since`.
    pub(crate) fn do_at_once(&mut self, orders: &[Order], since: u64) {
        for order in orders {
            if let Order::Do(line) = order {
                self.run_script_line(line);
            }
            let Some(mut wait) = Wait::of(order, &self.run, since) else {
                continue;
            };
            for _ in 0..ORDER_EVENTS {
                if wait.is_over(&self.run) {
                    break;
                }
                self.run.step_until(wait.end);
            }
        }
    }
}
