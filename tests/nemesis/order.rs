//! What the log decides from feature level 7, checked by zxids: conditions, inherited ACLs, and the
//! place of an HTTP write that got 503. Any other unknown outcome stays open.

use std::collections::{BTreeMap, BTreeSet};

/// The period and the number of a register.
pub(super) type Register = (u64, u64);

/// The most violations of one kind that are reported.
const REPORTED: usize = 3;

/// What clients have learnt about the order of writes.
#[derive(Default)]
pub(super) struct Order {
    pub(super) stored: Vec<Stored>,
    pub(super) guarded: Vec<Guarded>,
    pub(super) given_up: Vec<GivenUp>,
    /// The parent's ACLs, whose numbers grow, each with the zxid that set it.
    pub(super) acls: Vec<(u32, u64)>,
    pub(super) heirs: Vec<Heir>,
}

/// A value that a register had.
pub(super) struct Stored {
    pub(super) register: Register,
    pub(super) value: u64,
    pub(super) mzxid: u64,
    /// When the write began, if this comes from its reply.
    pub(super) written_after: Option<u64>,
}

/// A successful write whose condition was an `mzxid`.
pub(super) struct Guarded {
    pub(super) register: Register,
    pub(super) called: u64,
    pub(super) read: u64,
    pub(super) written: u64,
}

/// A write that got an error which promises something.
pub(super) struct GivenUp {
    pub(super) value: u64,
    pub(super) called: u64,
    pub(super) returned: u64,
    pub(super) may_have_run: bool,
}

/// A znode, and the number of the ACL that it has inherited.
pub(super) struct Heir {
    pub(super) called: u64,
    pub(super) czxid: u64,
    pub(super) acl: u32,
}

impl Order {
    pub(super) fn append(&mut self, other: &mut Self) {
        self.stored.append(&mut other.stored);
        self.guarded.append(&mut other.guarded);
        self.given_up.append(&mut other.given_up);
        self.acls.append(&mut other.acls);
        self.heirs.append(&mut other.heirs);
    }

    /// The violations among the calls from `since` on.
    pub(super) fn judge(&self, since: u64) -> Vec<String> {
        let kinds = [
            self.missed_changes(since),
            self.late_writes(since),
            self.stale_acls(since),
        ];
        let first_few = |all: Vec<String>| {
            let count = all.len();
            all.into_iter()
                .take(REPORTED)
                .map(move |text| format!("{text} (one of {count})"))
        };
        kinds.into_iter().flat_map(first_few).collect()
    }

    fn missed_changes(&self, since: u64) -> Vec<String> {
        let changes = BTreeSet::from_iter(self.stored.iter().map(|one| (one.register, one.mzxid)));
        let missed = |write: &Guarded| {
            let &Guarded {
                register,
                read,
                written,
                ..
            } = write;
            let (_, other) = changes
                .range((register, read + 1)..(register, written))
                .next()?;
            Some(format!(
                "write {written} demanded mzxid {read}, but came after write {other}"
            ))
        };
        self.guarded
            .iter()
            .filter(|write| write.called >= since)
            .filter_map(missed)
            .collect()
    }

    fn late_writes(&self, since: u64) -> Vec<String> {
        let zxids = BTreeMap::from_iter(self.stored.iter().map(|one| (one.value, one.mzxid)));
        let late = |write: &GivenUp| {
            let zxid = *zxids.get(&write.value)?;
            if !write.may_have_run {
                return Some(format!("write {zxid} was refused, and ran all the same"));
            }
            let began_later = |one: &&Stored| one.written_after > Some(write.returned);
            let first = self
                .stored
                .iter()
                .filter(began_later)
                .map(|one| one.mzxid)
                .min()?;
            (first < zxid).then(|| format!("write {zxid} got 503 before write {first} began"))
        };
        self.given_up
            .iter()
            .filter(|write| write.called >= since)
            .filter_map(late)
            .collect()
    }

    fn stale_acls(&self, since: u64) -> Vec<String> {
        let stale = |&Heir { czxid, acl, .. }: &Heir| {
            let (newer, _) = self.acls.iter().rfind(|(_, zxid)| *zxid < czxid)?;
            (acl < *newer).then(|| format!("znode {czxid} inherited ACL {acl} instead of {newer}"))
        };
        self.heirs
            .iter()
            .filter(|heir| heir.called >= since)
            .filter_map(stale)
            .collect()
    }
}

#[test]
fn what_the_log_should_have_prevented_is_noticed() {
    let register = (0, 0);
    let stored = |value, mzxid, written_after| Stored {
        register,
        value,
        mzxid,
        written_after,
    };
    let guarded = |read, written| Guarded {
        register,
        called: 5,
        read,
        written,
    };
    let given_up = |value, returned, may_have_run| GivenUp {
        value,
        called: 5,
        returned,
        may_have_run,
    };
    let heir = |czxid, acl| Heir {
        called: 5,
        czxid,
        acl,
    };
    let order = Order {
        stored: vec![
            stored(1, 10, None),
            stored(2, 11, Some(20)),
            stored(3, 12, None),
            stored(4, 13, None),
        ],
        guarded: vec![guarded(10, 11), guarded(10, 12)],
        given_up: vec![
            given_up(1, 19, true),
            given_up(3, 19, true),
            given_up(3, 20, true),
            given_up(4, 6, false),
        ],
        acls: vec![(1, 10), (3, 20)],
        heirs: vec![heir(19, 1), heir(19, 2), heir(21, 2)],
    };
    let expected = [
        "write 12 demanded mzxid 10, but came after write 11 (one of 1)",
        "write 12 got 503 before write 11 began (one of 2)",
        "write 13 was refused, and ran all the same (one of 2)",
        "znode 21 inherited ACL 2 instead of 3 (one of 1)",
    ];
    assert_eq!(order.judge(5), expected);
    assert!(order.judge(6).is_empty());
}
