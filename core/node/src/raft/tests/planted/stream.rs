//! Scenes of the bugs in replication and in writes to the disk.

use super::*;

/// Whether the scene of this bug goes wrong; `None` if the bug is not among these.
pub(super) fn goes_wrong(scene: Flaw, bug: Option<Flaw>) -> Option<bool> {
    let mut fresh = net(3, bug);
    Some(match scene {
        Flaw::AckBeforeSync => {
            fresh.receive(1, 2, append(1, id(0, 0), log(&[1]), 0));
            !fresh.sent(1, 2).is_empty()
        }
        Flaw::EntriesBeforeVote => {
            fresh.receive(1, 2, append(1, id(0, 0), log(&[1]), 0));
            fresh.disk(1).pending[0].1.vote.is_none()
        }
        Flaw::VoteNotSynced => {
            fresh.receive(1, 2, vote(1, id(0, 0)));
            !fresh.disk(1).pending[0].1.sync
        }
        Flaw::AppliesUnsynced => {
            fresh.elect(1);
            fresh.disk(1).frozen = true;
            fresh.propose(1);
            fresh.settle();
            fresh.raft(1).durable() < fresh.raft(1).ready()
        }
        Flaw::AckOfOldTermCounts => {
            let mut net = leads_alone(bug, &[1, 2]);
            let (term, matched) = (Term(3), Index(3));
            net.receive(1, 2, Message::Appended { term, matched });
            net.sync(1);
            net.raft(1).commit() == matched
        }
        Flaw::RepeatNotAcked => {
            let mut net = with_log(bug, &[1, 1]);
            let answer = net.answer(1, 2, append(3, id(0, 0), log(&[1, 1]), 0));
            let is_full = |message: &Message| matches!(message, Message::Appended { matched, .. } if *matched == Index(2));
            !answer.iter().any(is_full)
        }
        Flaw::StaleBelowSnapshot => {
            fresh.disk(1).vote.term = Term(3);
            fresh.disk(1).snapshot = Some(SnapshotMeta {
                last: id(1, 3),
                stamp: START,
                configuration: fresh.configs[&1].members.clone(),
            });
            fresh.restart(1);
            let answer = fresh.answer(1, 2, append(3, id(1, 1), vec![entry(1, 2)], 0));
            matches!(answer[..], [Message::Rejected { .. }])
        }
        Flaw::HoleInAppend => {
            let mut net = with_log(bug, &[1, 1, 1, 1]);
            net.elect(1);
            net.raft(2).last() != net.raft(1).last()
        }
        Flaw::HintBeyondProbe => {
            let mut net = with_log(bug, &[1, 1, 1]);
            let answer = net.answer(1, 2, append(3, id(2, 2), Vec::new(), 0));
            matches!(answer[..], [Message::Rejected { hint, .. }] if Index(2) < hint.index)
        }
        Flaw::BackOffByOne => {
            let mut net = leads_alone(bug, &[1, 1, 1, 1, 1]);
            let (term, prev, hint) = (net.raft(1).term(), Index(5), id(0, 0));
            net.receive(1, 2, Message::Rejected { term, prev, hint });
            net.peer(1, 2).2 != 1
        }
        _ => return None,
    })
}

/// A cluster whose member 1 has just won an election, with entries of these terms that the others lack.
fn leads_alone(bug: Option<Flaw>, terms: &[u64]) -> Net {
    let mut net = with_log(bug, terms);
    net.pass(Span::from_ms(500));
    net.step(1, |raft, now, out| raft.campaign(now, out));
    while !net.raft(1).is_leader() {
        net.sync_all();
        net.deliver();
    }
    net.wire.clear();
    net
}
