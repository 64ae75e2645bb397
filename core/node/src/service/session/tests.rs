use alloc::collections::BTreeSet;

use super::*;
use crate::base::id::NodeId;

const ID: SessionId = SessionId(5);
const ORIGIN: Origin = Origin {
    node: NodeId(1),
    incarnation: 2,
    ticket: 3,
};

fn one_session() -> Sessions {
    let session = Session {
        timeout_ms: 4_000,
        epoch: Index(5),
        origin: ORIGIN,
        next_number: 1,
    };
    let mut sessions = Sessions::new();
    sessions.insert(ID, session, None);
    sessions
}

/// Members compare their digests to find out that their states have diverged.
#[test]
fn every_change_of_a_session_changes_the_digest() {
    let changes: [fn(&mut Sessions); 8] = [
        |_| {},
        |sessions| assert!(sessions.begin_write(ID, Index(5), 1)),
        |sessions| assert!(sessions.attach(ID, Index(6), ORIGIN, 4_000).is_some()),
        |sessions| assert_eq!(sessions.recall(ID, 1, 0), Recall::New),
        |sessions| sessions.set_imported(ID, true),
        |sessions| sessions.set_revoked(ID, true),
        |sessions| sessions.set_salt(ID, NonZeroU64::new(2).unwrap()),
        |sessions| sessions.set_salt(ID, NonZeroU64::MIN),
    ];
    let mut digests = BTreeSet::new();
    for (number, change) in changes.into_iter().enumerate() {
        let mut sessions = one_session();
        change(&mut sessions);
        assert!(digests.insert(sessions.digest()), "change {number}");
        assert!(sessions.is_digest_right());
    }
}

#[test]
fn a_session_that_is_damaged_in_memory_is_noticed() {
    let mut sessions = one_session();
    sessions.live.get_mut(key(ID)).unwrap().session.timeout_ms = 1;
    assert!(!sessions.is_digest_right());
}

#[test]
fn a_session_stays_revoked_until_it_ends_or_all_marks_are_cleared() {
    for end in [
        |sessions: &mut Sessions| sessions.close(ID),
        Sessions::clear_marks,
    ] {
        let mut sessions = one_session();
        for _ in 0..2 {
            sessions.set_revoked(ID, true);
            assert!(sessions.is_revoked(ID));
        }
        assert!(!sessions.begin_write(ID, Index(5), 1));
        end(&mut sessions);
        assert!(!sessions.is_revoked(ID));
    }
}
