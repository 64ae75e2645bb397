//! Replays after a reconnect that are correct, although they do not continue what the client knew.

use super::*;
use crate::request::EventKind::{NodeCreated, NodeDataChanged, NodeDeleted};

const PATH: &str = "/a";

/// A watch that was registered at zxid 1, and has seen its znode created at zxid 2.
fn watch() -> Watch {
    let mut watch = Watch::new(PATH.into(), WatchMode::Persistent);
    assert!(watch.answered(Index(1), true).is_ok());
    assert!(watch.notified(&event((NodeCreated, 2))).is_ok());
    watch.hear(Index(2));
    watch
}

fn event((kind, zxid): (EventKind, u64)) -> WatchEvent {
    WatchEvent {
        kind,
        path: PATH.into(),
        zxid: Index(zxid),
    }
}

/// The connection breaks, and the next one replays these events. Its reply has yet to come.
fn replay(watch: &mut Watch, events: &[(EventKind, u64)]) {
    assert!(watch.broke_off().is_ok());
    watch.ask(Asked::Since);
    watch.early.extend(events.iter().copied().map(event));
}

fn may_be_gone(watch: &Watch) -> bool {
    let read = Read::new(ReadKind::Exists, PATH);
    watch.none_is_missed(&read, &Err(Error::NoNode)).is_ok()
}

#[test]
fn only_a_complete_replay_must_continue_what_was_known() {
    for complete in [false, true] {
        let mut watch = watch();
        // The deletion before it is missing.
        replay(&mut watch, &[(NodeCreated, 9)]);
        assert_eq!(watch.answered(Index(9), complete).is_err(), complete);
    }
}

#[test]
fn a_replay_that_breaks_off_may_have_been_incomplete() {
    let mut watch = watch();
    replay(&mut watch, &[(NodeCreated, 9)]);
    assert!(watch.broke_off().is_ok());
}

#[test]
fn a_whole_replay_may_follow_its_own_end() {
    let mut watch = watch();
    replay(&mut watch, &[(NodeDeleted, 9)]);
    replay(&mut watch, &[(NodeDataChanged, 5), (NodeDeleted, 9)]);
    assert!(watch.answered(Index(9), true).is_ok());
    assert!(may_be_gone(&watch));
}

#[test]
fn a_repeated_event_supersedes_an_earlier_one_of_a_longer_replay() {
    let mut watch = watch();
    replay(&mut watch, &[(NodeDeleted, 9)]);
    replay(&mut watch, &[(NodeDataChanged, 5), (NodeDeleted, 9)]);
    assert!(watch.answered(Index(9), false).is_ok());
    assert!(may_be_gone(&watch));
}
