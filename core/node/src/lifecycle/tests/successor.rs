//! What a restarted member concludes from the answers at the other members' addresses.

use self::Answer::*;
use self::Verdict::*;
use super::*;

const SUCCESSOR: Uid = Uid(3);

#[derive(Clone, Copy, Debug)]
enum Answer {
    /// The greeting has no outcome yet.
    Pending,
    Down,
    // Members of this cluster.
    Serving,
    HasServed,
    Starting,
    HasYielded,
    // Members of other clusters.
    Successor,
    ProvisionalSuccessor,
    Unrelated,
}

#[derive(PartialEq, Debug)]
enum Verdict {
    Waits,
    Proceeds,
    Yields,
}

fn reply(from: NodeId, answer: Answer) -> Option<Result<Greeting, NoReply>> {
    let mut peer = match answer {
        Pending => return None,
        Down => return Some(Err(NoReply::Silent(String::new()))),
        Serving | HasServed | Starting | HasYielded => member_of(OURS),
        Successor | ProvisionalSuccessor => Greeting {
            supersedes: vec![OURS],
            ..member_of(SUCCESSOR)
        },
        Unrelated => member_of(OLDER),
    };
    peer.from = from;
    peer.serves = matches!(answer, Serving | Successor | Unrelated);
    peer.has_served = matches!(answer, HasServed | HasYielded | Successor | Unrelated);
    peer.yielded_to = matches!(answer, HasYielded).then_some(SUCCESSOR);
    peer.awaited = Vec::from_iter(matches!(answer, ProvisionalSuccessor).then_some(from));
    Some(Ok(peer))
}

/// Boots member 1, and answers its greetings to members 2, 3 and so on.
fn asked(node: &Node, answers: &[Answer]) -> Lifecycle {
    let mut lifetime = restarted(|_, _| {});
    lifetime.handle(START, Input::Booted, Some(node.view()));
    let replies = Vec::from_iter(lifetime.out.iter().filter_map(|output| match *output {
        Output::Greet { number, to, .. } => {
            let reply = reply(to, answers[to.0 as usize - 2])?;
            Some(Input::Reply { number, reply })
        }
        _ => None,
    }));
    for input in replies {
        lifetime.handle(START, input, Some(node.view()));
    }
    lifetime
}

/// What the node has been told, this long after the start.
fn verdict(lifetime: &mut Lifecycle, node: &Node, ms: u64) -> Verdict {
    lifetime.handle(START + Span::from_ms(ms), Input::Tick, Some(node.view()));
    let last = lifetime.out.iter().rev().find_map(|output| match output {
        Output::Tell(NodeInput::AskingPeers(true)) => Some(Waits),
        Output::Tell(NodeInput::AskingPeers(false)) => Some(Proceeds),
        Output::Tell(NodeInput::Yield) => Some(Yields),
        _ => None,
    });
    last.expect("a member asks at each start")
}

fn check(answers: &[Answer], ms: u64, expected: Verdict) {
    let node = node_among(1..=answers.len() as u64 + 1);
    let mut lifetime = asked(&node, answers);
    let found = verdict(&mut lifetime, &node, ms);
    assert_eq!(found, expected, "{answers:?} after {ms} ms");
    let successor = lifetime.greeting(NodeId(2), "", None).yielded_to;
    assert_eq!(successor, (expected == Yields).then_some(SUCCESSOR));
}

#[test]
fn without_a_successor_a_member_waits_for_all_outcomes_or_two_seconds() {
    check(&[], 0, Proceeds);
    check(&[Down, Starting], 0, Proceeds);
    check(&[Starting, Pending], 1_999, Waits);
    check(&[Pending, Pending], 2_000, Proceeds);
    check(&[Unrelated, Down], 0, Proceeds);
    check(&[ProvisionalSuccessor, Down], 0, Proceeds);
}

#[test]
fn a_member_yields_once_the_silent_voters_are_too_few_for_a_majority() {
    check(&[Successor, Pending], 0, Yields);
    check(&[Successor, Down, Down], 0, Yields);
    check(&[Successor, Down, Down, Down], 60_000, Waits);
    check(&[Successor, Starting, Down, Down], 0, Yields);
}

#[test]
fn a_recovered_clone_cannot_stop_a_cluster_that_has_served_since() {
    check(&[Serving, Successor], 0, Proceeds);
    check(&[HasServed, Successor], 0, Proceeds);
    check(&[Successor, Serving, Down, Down], 0, Proceeds);
    check(&[HasYielded, Successor], 0, Yields);
}

#[test]
fn a_member_stops_asking_once_it_is_removed_or_an_old_copy() {
    let node = node_among(1..=3);
    let mut removed = asked(&node, &[Pending; 2]);
    assert_eq!(verdict(&mut removed, &node_among(2..=3), 0), Proceeds);
    let mut old_copy = asked(&node, &[Pending; 2]);
    old_copy.amend(Output::Store, |own| own.forgotten = Some(Index(9)));
    assert_eq!(verdict(&mut old_copy, &node, 0), Proceeds);
}

/// Nothing would end the asking, so a provisional cluster would never report that it serves.
#[test]
fn an_old_copy_and_a_provisional_member_do_not_ask() {
    let old_copy = restarted(|_, history| history.forgotten = Some(Index(9)));
    let provisional = restarted(|_, history| history.awaited = Some(Vec::new()));
    assert!(old_copy.asking == Asking::No);
    assert!(provisional.asking == Asking::No);
}
