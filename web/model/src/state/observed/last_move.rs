//! The visitor's last move, which the headline must respond to.

use std::rc::Rc;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::node::View;
use otterkeeper_sim::sim::{ClientId, Sim, SimAction, TimedAction};

use crate::command::{self, value_of};
use crate::state::Model;
use crate::state::timeline::run::repeat;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MoveKind {
    /// A node was killed, unplugged or frozen.
    Stop(NodeId),
    /// Cuts with a write on each side, as *Split network* makes them.
    Split,
    Cut,
    Repair,
    Write,
    Other,
}

impl MoveKind {
    pub(crate) fn of(action: &SimAction) -> Self {
        match *action {
            SimAction::Kill(node)
            | SimAction::Unplug(node)
            | SimAction::Crash { node, .. }
            | SimAction::Pause(node) => Self::Stop(node),
            SimAction::Cut { .. } | SimAction::Isolate(_) => Self::Cut,
            SimAction::Restart(_)
            | SimAction::Resume(_)
            | SimAction::Rejoin(_)
            | SimAction::Heal { .. }
            | SimAction::HealAll => Self::Repair,
            _ if write_of(action).is_some() => Self::Write,
            _ => Self::Other,
        }
    }
}

pub(crate) struct LastMove {
    pub(crate) kind: MoveKind,
    /// One press of a button can be several interventions.
    pub(crate) actions: Vec<SimAction>,
    pub(crate) last: SimAction,
    /// How many events came before it.
    pub(crate) event: u64,
    pub(crate) time: Time,
    /// How many events came before its clients connected or gave up.
    pub(crate) start: u64,
    pub(crate) before: Sim,
    pub(crate) after: Sim,
    /// The branch, and how many interventions it had with this move.
    key: (usize, usize),
}

impl LastMove {
    /// A node's state just before the move. A dead node's disk can be read only after its restart,
    /// so that state is used instead.
    pub(crate) fn found(&self, id: NodeId) -> Option<View<'_>> {
        self.before.node(id).or_else(|| self.after.node(id))
    }
}

impl Model {
    /// Reconstructing the earlier cluster replays part of the run, so the result is cached.
    pub(crate) fn last_move(&self) -> Option<Rc<LastMove>> {
        if !self.is_simulated() || !self.is_touched() {
            return None;
        }
        let done = self.run.interventions();
        let key = (self.run.branch, done.len());
        let mut cached = self.last_move.borrow_mut();
        if cached.as_ref().is_none_or(|known| known.key != key) {
            let (kind, press) = last_press(done)?;
            let (first, last) = (press.first()?, press.last()?);
            let before = self.run.before(first.event + 1)?;
            let mut after = before.clone();
            press.iter().for_each(|action| repeat(&mut after, action));
            *cached = Some(Rc::new(LastMove {
                kind,
                actions: press.iter().map(|one| one.intervention.clone()).collect(),
                last: last.intervention.clone(),
                event: first.event,
                start: done[press_start(done)].event,
                time: first.time,
                before,
                after,
                key,
            }));
        }
        cached.clone()
    }
}

/// The client and the value, if this writes the otters' znode.
pub(crate) fn write_of(action: &SimAction) -> Option<(ClientId, String)> {
    let SimAction::Client { client, request } = action else {
        return None;
    };
    Some((*client, command::show(Some(value_of(request)?))))
}

/// The index of the first intervention of the last button press, including its preparatory client
/// actions.
pub(crate) fn press_start(done: &[TimedAction]) -> usize {
    let Some((kind, press @ [first, ..])) = last_press(done) else {
        return 0;
    };
    let prepares = |one: &&TimedAction| {
        let is_simultaneous = one.time == first.time;
        match (kind, &one.intervention) {
            (MoveKind::Split, SimAction::OpenClientWith { .. } | SimAction::CloseClient(_)) => true,
            (MoveKind::Repair, SimAction::DropClient(_) | SimAction::KillClient(_)) => {
                is_simultaneous
            }
            (_, SimAction::OpenClient { .. } | SimAction::OpenClientWith { .. }) => {
                is_simultaneous && matches!(first.intervention, SimAction::Client { .. })
            }
            (MoveKind::Write, SimAction::Client { .. }) => is_simultaneous,
            _ => false,
        }
    };
    let earlier = &done[..done.len() - press.len()];
    earlier.len() - earlier.iter().rev().take_while(prepares).count()
}

/// The last interventions that belong together. While time is paused, several presses share one
/// moment, so the time alone does not decide.
fn last_press(done: &[TimedAction]) -> Option<(MoveKind, &[TimedAction])> {
    let last = done.last()?;
    let moment = &done[done.partition_point(|one| one.time < last.time)..];
    let start_of = |kind, end: usize| {
        let is_other = |one: &TimedAction| MoveKind::of(&one.intervention) != kind;
        let other = moment[..end].iter().rposition(is_other);
        other.map_or(0, |index| index + 1)
    };
    // A split ends with two writes, and perhaps with timeouts that hurry its election.
    let is_timeout = |one: &&TimedAction| matches!(one.intervention, SimAction::Campaign(_));
    let end = moment.len() - moment.iter().rev().take_while(is_timeout).count();
    let writes = start_of(MoveKind::Write, end);
    let cuts = start_of(MoveKind::Cut, writes);
    if end - writes == 2 && cuts < writes {
        return Some((MoveKind::Split, &moment[cuts..]));
    }
    let kind = MoveKind::of(&last.intervention);
    let start = match kind {
        MoveKind::Other => moment.len() - 1,
        _ => start_of(kind, moment.len()),
    };
    Some((kind, &moment[start..]))
}
