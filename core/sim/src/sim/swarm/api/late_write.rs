//! A link holds back a write without a session until its client has been sent away. The client may
//! then write elsewhere, so the old write must never enter the log afterwards.

use alloc::format;

use super::client::World;
use crate::base::time::Span;
use crate::node::WRITE_LIMIT;
use crate::request::{CreateMode, NodeRequest, Op, Request};
use crate::sim::verify::oracle::{Verdict, broken};
use crate::sim::{DRIFT_PER_MILLE, PacketBody, Property, Sim, SimAction};

const PATH: &str = "/late";

/// The cluster must be healthy.
pub(super) fn run(
    World {
        sim,
        rng,
        hard_paths,
        ..
    }: &mut World<'_>,
) -> Verdict {
    let Some(to) = sim.leader() else {
        return Ok(());
    };
    let follower = sim
        .views()
        .find(|view| view.id() != to && view.leader() == Some(to));
    let Some(from) = follower.map(|view| view.id()) else {
        return Ok(());
    };
    // The leader's clock is slow, so that its deadline comes as late as it can.
    for (node, per_mille) in [
        (from, 1_000 + DRIFT_PER_MILLE),
        (to, 1_000 - DRIFT_PER_MILLE),
    ] {
        sim.intervene(&SimAction::ClockRate { node, per_mille });
    }
    let conn = sim.guest_connects(from);
    pass(sim, Span::from_ms(rng.between(200, 500)));
    sim.intervene(&SimAction::Clog { from, to });
    let request = Request::Write(Op::create(PATH, None, CreateMode::Persistent));
    sim.guest_asks(
        from,
        conn,
        NodeRequest::Sessionless {
            request,
            expected: None,
        },
    );

    let is_end = |packet: &PacketBody| packet.conn() == Some(conn);
    let limit = sim.now() + WRITE_LIMIT.times(2);
    while !sim.take_guest_packets().iter().any(is_end) {
        if sim.run_until(limit, 1) == 0 {
            return broken(
                Property::Answers,
                "a write without a session never ends".into(),
            );
        }
    }
    // Another leader would have taken it in time.
    let is_applied = |sim: &Sim| {
        sim.views()
            .any(|view| view.machine().tree().get(PATH).is_some())
    };
    if sim.leader() != Some(to) || is_applied(sim) {
        return Ok(());
    }
    hard_paths.writes_delivered_after_their_deadline += 1;
    sim.intervene(&SimAction::Unclog { from, to });
    pass(sim, Span::from_ms(500));
    if is_applied(sim) {
        let text = format!("member {to} has run a write after member {from} gave it up");
        return broken(Property::NoLostWrite, text);
    }
    Ok(())
}

fn pass(sim: &mut Sim, time: Span) {
    sim.run_until(sim.now() + time, u64::MAX);
}
