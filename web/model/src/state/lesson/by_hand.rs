//! Recognises a task in what the student does by hand. That counts as pressing the lesson's button.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::scenario::Order;
use otterkeeper_sim::sim::SimAction;

use super::path::Mark;
use super::{LessonProgress, Phase};
use crate::command::value_of;
use crate::state::{Action, Client, Intervene, Model, Travel};

/// The word in a script's line for which the student may choose a node.
pub(super) const FOLLOWER: &str = "follower";

/// The follower that the student has chosen for a line.
#[derive(Clone, Copy)]
pub(super) struct Choice {
    /// The step, and the line's position in it.
    pub(super) line: (usize, usize),
    pub(super) node: NodeId,
}

/// One way to start a task by hand.
#[derive(Clone)]
pub(crate) struct Way {
    /// The position of its line in the step.
    position: usize,
    interventions: Vec<SimAction>,
    pub(super) choice: Option<Choice>,
}

impl LessonProgress {
    /// The lines of the screen's task that are left for the student, with their positions.
    fn lines(&self) -> impl Iterator<Item = (usize, &str)> {
        let begun = self.begun.as_ref().map(|way| way.position);
        let positions = self
            .screen()
            .actions
            .clone()
            .filter(move |position| Some(*position) != begun);
        positions.filter_map(|position| match &self.current().actions[position] {
            Order::Do(line) => Some((position, line.as_str())),
            _ => None,
        })
    }

    /// Whether the task does the same to a second node, which the student is about to choose.
    fn has_twin(&self, way: &Way) -> bool {
        let commands = self
            .lines()
            .filter_map(|(position, line)| Some((position, line.split_once(' ')?.0)));
        let twins = commands.filter(|(_, command)| matches!(*command, "pause" | "campaign"));
        let twins = Vec::from_iter(twins.map(|(position, _)| position));
        twins.len() > 1 && twins.contains(&way.position)
    }
}

impl Model {
    /// *Play* starts a task that only lets time pass.
    pub(crate) fn is_task_of(&self, travel: &Travel) -> bool {
        let plays = *travel == Travel::Play(true)
            || *travel == Travel::TogglePlay && !self.playback.playing;
        plays
            && self
                .ready_lesson()
                .is_some_and(|progress| progress.lines().next().is_none())
    }

    /// Whether *Write* would repeat a write that the task has just made for the student.
    pub(crate) fn take_spare_write(&mut self) -> bool {
        let progress = self.course.lesson.as_mut();
        let progress = progress.filter(|one| one.spare_writes > 0 && one.phase() != Phase::Left);
        progress
            .map(|progress| progress.spare_writes -= 1)
            .is_some()
    }

    /// What the student could do now to start the task.
    pub(crate) fn ways_by_hand(&self) -> Vec<Way> {
        let Some(progress) = self.ready_lesson() else {
            return Vec::new();
        };
        let mut ways = Vec::new();
        for (position, line) in progress.lines() {
            ways.push(Way {
                position,
                interventions: self.meant(line),
                choice: None,
            });
            let others = self.spare_followers().filter(|_| line.ends_with(FOLLOWER));
            ways.extend(others.map(|node| Way {
                position,
                interventions: self.meant(&line.replace(FOLLOWER, &node.to_string())),
                choice: Some(Choice {
                    line: (progress.step, position),
                    node,
                }),
            }));
        }
        ways
    }

    /// If the interventions that an action made match one of `ways`, runs the task instead.
    pub(crate) fn follow_hand(&mut self, ways: &[Way], action: &Action, made: &[SimAction]) {
        let Some(way) = ways.iter().find(|way| self.is_way(way, action, made)) else {
            return;
        };
        if let Some(progress) = &mut self.course.lesson
            && progress.has_twin(way)
        {
            (progress.begun, progress.mark) = (Some(way.clone()), Mark::beside(&self.run));
            return self.playback.hold();
        }
        let writes = ways
            .iter()
            .flat_map(|way| &way.interventions)
            .filter(|one| is_write(one));
        let spare_writes = writes
            .count()
            .saturating_sub(usize::from(made.iter().any(is_write)));
        self.press_button(way.choice);
        if let Some(progress) = &mut self.course.lesson {
            progress.spare_writes = spare_writes;
        }
    }

    fn ready_lesson(&self) -> Option<&LessonProgress> {
        let progress = self.course.lesson.as_ref();
        progress.filter(|progress| progress.phase() == Phase::Ready)
    }

    /// The healthy followers that no client of the script depends on.
    fn spare_followers(&self) -> impl Iterator<Item = NodeId> {
        let sim = self.sim();
        sim.nodes().filter(|id| {
            let is_healthy =
                sim.node(*id).is_some() && !sim.is_paused(*id) && !sim.is_isolated(*id);
            is_healthy
                && sim.leader() != Some(*id)
                && sim.clients().all(|view| view.node != Some(*id))
        })
    }

    fn is_way(&self, way: &Way, action: &Action, made: &[SimAction]) -> bool {
        let wanted = &way.interventions;
        match (action, &wanted[..]) {
            _ if made.is_empty() => false,
            (Action::Client(Client::Write(None)), _) => wanted.iter().any(is_write),
            (Action::Intervene(Intervene::Split | Intervene::SplitNetwork), _) => {
                matches!(wanted.first(), Some(SimAction::Cut { .. }))
            }
            (Action::Intervene(Intervene::Cut(links)), [SimAction::Isolate(node)]) => {
                let is_own = |(from, to): &(NodeId, NodeId)| from == node || to == node;
                links.iter().all(is_own) && self.islands().contains(&vec![*node])
            }
            (Action::Intervene(Intervene::Cut(_)), _) => {
                made.iter().all(|cut| wanted.contains(cut))
            }
            _ => made
                .iter()
                .any(|made| wanted.iter().any(|wanted| does(made, wanted))),
        }
    }
}

/// Whether the student's intervention is equivalent to the script's. The client does not matter.
fn does(made: &SimAction, wanted: &SimAction) -> bool {
    match (made, wanted) {
        (SimAction::Rejoin(_) | SimAction::Heal { .. }, SimAction::HealAll) => true,
        (SimAction::Client { request: own, .. }, SimAction::Client { request, .. }) => {
            own == request || value_of(own).is_some() && value_of(own) == value_of(request)
        }
        (SimAction::Recipe { command: own, .. }, SimAction::Recipe { command, .. }) => {
            own == command
        }
        _ => made == wanted,
    }
}

fn is_write(action: &SimAction) -> bool {
    matches!(action, SimAction::Client { request, .. } if value_of(request).is_some())
}
