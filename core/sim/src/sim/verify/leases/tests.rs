//! The checks can fail. Each test makes a correct member contradict the record that is kept of it.

use alloc::string::ToString;

use super::*;
use crate::sim::{ClientId, SimAction, SimSettings};

const LEADER: NodeId = NodeId(1);
const FOLLOWER: NodeId = NodeId(2);
const CLIENT: ClientId = ClientId(1);

/// A cluster whose follower has just sent a report of its one session.
fn cluster() -> Sim {
    cluster_with(SimSettings::as_shipped(3))
}

fn cluster_with(settings: SimSettings) -> Sim {
    let mut sim = Sim::launch(settings, 1);
    sim.intervene(&SimAction::Campaign(LEADER));
    pass(&mut sim, 500);
    assert_eq!(sim.leader(), Some(LEADER));
    sim.intervene(&SimAction::OpenClientWith {
        client: CLIENT,
        servers: Vec::from([FOLLOWER]),
        timeout_ms: 4_000,
        read_only: false,
        repeat: false,
    });
    pass(&mut sim, 3_000);
    let last = report(&mut sim).number;
    for _ in 0..10_000 {
        sim.step_event();
        if report(&mut sim).number != last {
            return sim;
        }
    }
    panic!("the follower sends no report");
}

fn report(sim: &mut Sim) -> &mut Report {
    record(sim, FOLLOWER).report.as_mut().unwrap()
}

fn record(sim: &mut Sim, id: NodeId) -> &mut Leases {
    &mut sim.member_mut(id).unwrap().leases
}

fn pass(sim: &mut Sim, ms: u64) {
    sim.run_until(sim.now() + Span::from_ms(ms), u64::MAX);
}

#[track_caller]
fn assert_reports(sim: &Sim, text: &str) {
    let found = sim.counterexamples().first().expect("a check fails");
    assert_eq!(found.property, Property::OneHolder);
    assert!(found.seen.to_string().contains(text), "{}", found.seen);
}

#[test]
fn a_lease_that_is_a_microsecond_too_long_is_reported() {
    let mut sim = cluster();
    report(&mut sim).sent_at.0 -= 1;
    pass(&mut sim, 500);
    assert_reports(&sim, "after its last confirmed report was sent");
}

#[test]
fn a_reply_after_the_lease_is_reported() {
    let sim = cluster();
    let member = sim.member(FOLLOWER).unwrap();
    let (id, conn) = member.leases.conns.first_key_value().unwrap();
    let check = |now| member.leases.check_output(now, member.view().unwrap(), *id);
    assert!(check(conn.until - Span(1)).is_ok());
    assert!(check(conn.until).is_err());
}

#[test]
fn a_confirmation_without_a_later_heartbeat_is_reported() {
    let mut sim = cluster();
    let (now, number) = (sim.now(), report(&mut sim).number);
    let mut leases = record(&mut sim, LEADER).clone();
    let (from, sessions) = (FOLLOWER, Vec::new());
    let message = PeerMessage::Renew { number, sessions };
    leases.receive(now, &NodeInput::Peer { from, message });
    let message = PeerMessage::Renewed {
        number,
        refused: Vec::new(),
        commit: sim.committed(),
    };
    let out = [NodeOutput::Send {
        to: FOLLOWER,
        message,
    }];
    let checked = leases.check_step(now, sim.node(LEADER).unwrap(), &out);
    assert!(checked.unwrap_err().contains("before a quorum answered"));
}

#[test]
fn an_expiry_too_soon_after_the_election_is_reported() {
    // In server mode, the session's mark would justify the expiry.
    let mut settings = SimSettings::as_shipped(3);
    settings.node.server_mode = false;
    let mut sim = cluster_with(settings);
    sim.intervene(&SimAction::KillClient(CLIENT));
    pass(&mut sim, 1_000);
    let now = sim.now();
    record(&mut sim, LEADER).reign.as_mut().unwrap().since = now;
    pass(&mut sim, 5_000);
    assert_reports(&sim, "proposed the expiry");
}
