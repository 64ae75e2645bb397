//! A simulated client as an application, which runs recipes in a loop.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Client, ClientContext};
use crate::base::time::{Span, Time};
use crate::recipe::queue::ConsumerEvent;
use crate::recipe::settings::SettingsEvent;
use crate::recipe::{RecipeCommand, RecipeEvent, RecipeKind, RecipeStatus};
use crate::sim::looped_recipe;
use crate::sim::verify::oracle::Verdict;

/// The shortest pause between rounds, so that a recipe that keeps failing does not spin.
const BACKOFF: Span = Span::from_ms(100);

#[derive(Clone, Default)]
pub(super) struct Application {
    loops: Vec<Loop>,
    /// The job that it took last, or the values of the settings that it read last.
    input: Option<String>,
}

#[derive(Clone)]
struct Loop {
    command: RecipeCommand,
    kind: RecipeKind,
    work: Span,
    /// The status that `next` was planned for.
    status: Option<RecipeStatus>,
    next: Option<(Time, Step)>,
    /// The number in the last value that it put or stored.
    count: u64,
}

#[derive(Clone, Copy)]
enum Step {
    Ask,
    Work,
    Finish,
}

impl Application {
    /// The same program in a new process.
    pub(super) fn restarted(mut self) -> Self {
        for one in &mut self.loops {
            (one.status, one.next) = (None, None);
        }
        self.input = None;
        self
    }

    pub(super) fn observe(&mut self, event: &RecipeEvent) {
        match event {
            RecipeEvent::Take {
                event: ConsumerEvent::Taken { value, .. },
                ..
            } => {
                self.input = Some(String::from_utf8_lossy(value).into());
            }
            RecipeEvent::Read {
                event: SettingsEvent::Now(settings),
                ..
            } => {
                let values = settings
                    .values
                    .values()
                    .map(|value| String::from_utf8_lossy(value).into());
                self.input = values.reduce(|all, value| format!("{all} {value}"));
            }
            _ => {}
        }
    }
}

impl Client {
    /// Adds a loop. It replaces one with the same command at that path.
    pub(crate) fn start_loop(&mut self, now: Time, command: &RecipeCommand, work: Span) {
        let Some(kind) = looped_recipe(command) else {
            return;
        };
        let loops = &mut self.application.loops;
        loops.retain(|running| running.kind != kind || running.command.path() != command.path());
        loops.push(Loop {
            command: command.clone(),
            kind,
            work,
            status: None,
            next: None,
            count: 0,
        });
        self.plan_loops(now);
    }

    /// Plans the next step of each loop whose recipe has changed its status.
    pub(super) fn plan_loops(&mut self, now: Time) {
        for one in &mut self.application.loops {
            let mut recipes = self.recipes.statuses();
            let recipe =
                recipes.find(|recipe| (recipe.0, recipe.1) == (one.kind, one.command.path()));
            let status = recipe.map_or(RecipeStatus::Idle, |recipe| recipe.2);
            if one.status.replace(status) == Some(status) {
                continue;
            }
            one.next = match (status, one.kind) {
                (RecipeStatus::Idle, RecipeKind::Producer) => {
                    Some((now + one.work.max(BACKOFF), Step::Ask))
                }
                (RecipeStatus::Idle, _) => Some((now + BACKOFF, Step::Ask)),
                (RecipeStatus::Holding { .. }, RecipeKind::Lock | RecipeKind::Consumer) => {
                    Some((now, Step::Work))
                }
                _ => None,
            };
        }
    }

    /// When the next step is due. An application waits while it knows that it is disconnected.
    pub(super) fn loops_deadline(&self) -> Time {
        let due = self
            .application
            .loops
            .iter()
            .filter_map(|running| Some(running.next?.0))
            .min();
        due.filter(|_| self.core.is_attached() && !self.core.is_unsure())
            .unwrap_or(Time::NEVER)
    }

    pub(super) fn run_loops(&mut self, context: &mut ClientContext<'_>) -> Verdict {
        let now = context.now;
        if self.loops_deadline() > now {
            return Ok(());
        }
        for index in 0..self.application.loops.len() {
            let one = &mut self.application.loops[index];
            let Some((_, step)) = one.next.take_if(|(at, _)| *at <= now) else {
                continue;
            };
            if matches!(step, Step::Work) {
                one.next = Some((now + one.work, Step::Finish));
            }
            match (step, one.command.clone()) {
                (Step::Ask, mut command) => {
                    if let RecipeCommand::Put { value, .. } = &mut command {
                        one.count += 1;
                        *value = format!("{value}{}", one.count);
                    }
                    self.command(context, &command)?;
                }
                // The first write shows the store the new token, which fences off earlier holders.
                (Step::Work, RecipeCommand::Lock { path, .. }) => {
                    one.count = context.stores.get(&path).map_or(0, |store| store.writes) + 1;
                    let value = format!("v{}", one.count);
                    self.store(context, &path, &value, true);
                }
                (Step::Finish, RecipeCommand::Lock { path, kind }) => {
                    let value = format!("v{}", one.count + 1);
                    self.store(context, &path, &value, true);
                    self.command(context, &RecipeCommand::Unlock { path, kind })?;
                }
                (Step::Finish, RecipeCommand::Take { path }) => {
                    self.command(context, &RecipeCommand::Finish { path })?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    pub(crate) fn application_input(&self) -> Option<&str> {
        self.application.input.as_deref()
    }
}
