//! Times a split so that it shows two leaders. The old one steps down after the longest election
//! timeout, so whether the majority has a leader and a confirmed write by then is a matter of
//! chance. The split is tried on copies of the cluster.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{ClientId, Sim, SimAction};

/// How many moments are tried, and how far apart they are. Together they span two heartbeats.
const MOMENTS: u64 = 8;
const STEP: Span = Span::from_ms(13);
/// How many new timeouts are tried.
const DRAWS: usize = 16;
/// For how many events a trial is followed.
const EVENTS: u64 = 1_000;

/// Returns how long to wait before `split`, and which actions to add, so that `writer` gets its
/// reply and its side applies the value while the old leader still leads. If all election timeouts
/// of the `majority` are too long, one of its nodes is forced to time out and draw a new one. If
/// nothing works, the split is left unchanged.
pub(crate) fn rehearse(
    sim: &Sim,
    split: &[SimAction],
    majority: &[NodeId],
    writer: ClientId,
) -> (Span, Vec<SimAction>) {
    let draws = (0..DRAWS).map(|draw| {
        let campaign = SimAction::Campaign(majority[draw % majority.len()]);
        vec![campaign; draw.div_ceil(majority.len())]
    });
    let mut plans = draws.flat_map(|hurried| {
        (0..MOMENTS).map(move |moment| (Span(moment * STEP.0), hurried.clone()))
    });
    let works = |(wait, hurried): &(Span, Vec<SimAction>)| {
        let mut trial = sim.clone();
        trial.run_until(sim.now() + *wait, EVENTS);
        let old = trial.nodes().find(|id| leads(&trial, *id));
        for intervention in split.iter().chain(hurried) {
            trial.intervene(intervention);
        }
        for _ in 0..EVENTS {
            if !trial.step_event() || !old.is_some_and(|id| leads(&trial, id)) {
                break;
            }
            let is_answered = trial
                .clients()
                .any(|view| view.id == writer && view.pending == 0);
            let mut side = majority.iter().filter_map(|id| trial.node(*id));
            if is_answered && side.all(|view| view.applied() == trial.committed()) {
                return true;
            }
        }
        false
    };
    plans.find(works).unwrap_or_default()
}

fn leads(sim: &Sim, id: NodeId) -> bool {
    sim.node(id).is_some_and(|node| node.role() == Role::Leader)
}
