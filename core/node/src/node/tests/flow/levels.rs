//! An operator raises the feature level while the membership changes.

use super::removals::{request, server};
use super::*;
use crate::base::id::ReplicaId;
use crate::members::{Change, Member, MemberRole};

const TAG: u64 = 7;
const OLD_LEVEL: u32 = FEATURE_LEVEL - 1;

fn raise(trio: &mut Trio) {
    let (tag, level) = (TAG, FEATURE_LEVEL);
    trio.tell(LEADER, NodeInput::RaiseLevel { tag, level });
}

/// The result of the request, and the level in the end.
fn outcome(mut trio: Trio) -> (Result<(), String>, u32) {
    trio.pass(4_000);
    let (_, result) = trio.done.iter().find(|(tag, _)| *tag == TAG).unwrap();
    let level = trio.nodes[LEADER].view().machine().features();
    (result.clone(), level)
}

/// Stops once the change of the far member's address is pending. Members make such changes by
/// themselves, often right after a rolling restart.
fn moving(far_delay_ms: Option<u64>) -> Trio {
    let mut trio = Trio::of(kept_at(OLD_LEVEL, 3));
    trio.delay_ms = [Some(10), Some(10), far_delay_ms];
    let joining = vec![Member {
        replica: ReplicaId(0),
        address: "elsewhere:8080".into(),
        ..server(3, MemberRole::Voter)
    }];
    let (version, leaving) = (None, Vec::new());
    let change = Change::Incremental { joining, leaving };
    let request = Admin::Reconfigure(Reconfigure { version, change });
    trio.tell(LEADER, NodeInput::admin(1, request));
    let is_pending = |_| {
        trio.pass(1);
        let view = trio.nodes[LEADER].view();
        view.machine().members().pending().is_some()
    };
    assert!((0..100).any(is_pending));
    trio
}

#[test]
fn a_brief_change_does_not_fail_the_request() {
    let mut trio = moving(Some(10));
    raise(&mut trio);
    assert_eq!(outcome(trio), (Ok(()), FEATURE_LEVEL));
}

#[test]
fn a_brief_change_does_not_hide_the_member_that_is_down() {
    let mut trio = moving(None);
    raise(&mut trio);
    let (result, level) = outcome(trio);
    let why = result.unwrap_err();
    assert!(why.starts_with("member 3 did not confirm"), "{why}");
    assert!(!why.contains("membership change"), "{why}");
    assert_eq!(level, OLD_LEVEL);
}

#[test]
fn a_change_that_stays_pending_fails_the_request() {
    let mut trio = Trio::of(kept_at(OLD_LEVEL, 3));
    request(&mut trio, vec![server(4, MemberRole::Voter)], &[]);
    raise(&mut trio);
    let (result, level) = outcome(trio);
    let why = result.unwrap_err();
    assert!(why.contains("a membership change is in progress"), "{why}");
    assert_eq!(level, OLD_LEVEL);
}

#[test]
fn a_confirmation_does_not_count_for_a_replacement() {
    let mut trio = Trio::of(kept_at(OLD_LEVEL, 3));
    // The new member 4 holds the request back until member 3 has confirmed and been replaced.
    request(&mut trio, vec![server(4, MemberRole::Learner)], &[]);
    raise(&mut trio);
    trio.pass(100);
    trio.delay_ms[FAR] = None;
    request(&mut trio, Vec::new(), &[3]);
    let replacement = Member {
        replica: ReplicaId(33),
        ..server(3, MemberRole::Learner)
    };
    request(&mut trio, vec![replacement], &[4]);
    let (result, level) = outcome(trio);
    let why = result.unwrap_err();
    assert!(why.starts_with("member 3 did not confirm"), "{why}");
    assert_eq!(level, OLD_LEVEL);
}
