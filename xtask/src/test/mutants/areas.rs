//! The code that is mutated, the most important first, and the tests that run against it.

/// The folder that the files below are relative to.
pub(super) const SOURCES: &str = "core/node/src/";

pub(super) struct Area {
    pub(super) name: &'static str,
    /// Files, each followed by the names of functions if the others do not belong to the area.
    code: &'static [&'static str],
    /// Substrings of the names of the tests to run. A surviving mutant has to run all of them.
    pub(super) tests: &'static [&'static str],
}

pub(super) const AREAS: &[Area] = &[
    Area {
        name: "silent sessions and old locks",
        code: &[
            "node/replica/silences.rs",
            "node/leader/marking.rs",
            "node/replica/lock_wait.rs",
        ],
        tests: &["tests::sessions", "lock_wait::", "salvage::"],
    },
    Area {
        name: "who may join, serve and lead",
        code: &[
            "lifecycle/protection.rs",
            "lifecycle/demands.rs",
            "lifecycle/successor.rs",
            "node/facts/directory.rs",
            "raft/election/transfer.rs is_fit is_successor_at successor possible_successors",
        ],
        tests: &["lifecycle::", "facts::", "raft::tests::transfer"],
    },
    Area {
        name: "inherited ACLs and writes without a session",
        code: &[
            "service/acl/inheritance.rs",
            "node/clients/heirs.rs",
            "node/clients/sessionless.rs",
        ],
        tests: &["inheritance::", "heirs::", "sessionless::"],
    },
    Area {
        name: "leases and expiry",
        code: &[
            "node/clients/session_lease.rs",
            "node/leader/renewals.rs",
            "node/leader/expiry.rs",
            "node/clients/keepalive.rs",
            "node/clients/outages.rs",
            "service/session/deadlines.rs",
            "node.rs lead begin_leadership forgive_lateness",
            "node/replica.rs serves_as_leader predates_leases touch",
            "node/clients/replies.rs reader",
            "service/machine.rs expire revoke",
            "raft/read/lease.rs",
        ],
        tests: &[
            "tests::sessions",
            "deadlines::",
            "raft::tests::lease",
            "expire",
            "imported::",
            "read_only::",
        ],
    },
    Area {
        name: "sessions",
        code: &[
            "node/clients/attach.rs",
            "service/machine.rs open attach write once end password is_password keyed",
            "node/clients.rs request touched gone close close_all is_own",
            "node/apply.rs session_ended",
            "node/inputs.rs end_session",
            "service/session.rs",
            "service/session/answers.rs",
        ],
        tests: &[
            "session",
            "service::machine::",
            "imported::",
            "read_only::",
            "dropped_requests::",
            "passwords",
        ],
    },
    Area {
        name: "watches",
        code: &[
            "node/clients/watches.rs",
            "node/clients/firing.rs",
            "node/clients/events.rs",
            "node/clients/backlogs.rs",
            "service/watch.rs",
            "service/watch/history.rs",
            "node/clients/stale_watches.rs",
        ],
        tests: &[
            "watch",
            "read_only::",
            "deferred",
            "explained",
            "tests::cost",
        ],
    },
    Area {
        name: "permissions",
        code: &[
            "service/acl.rs",
            "service/machine.rs read open_znode list hides_nothing",
            "service/machine/transaction.rs permit",
            "service/machine/filter.rs",
            "node/clients.rs is_admitted identify",
            "node/clients/auth.rs",
            "node/access.rs",
            "node/replica/reads.rs may_explain",
        ],
        tests: &[
            "acl::",
            "access::",
            "permissions::",
            "logins::",
            "service::machine::",
            "watches::",
        ],
    },
    Area {
        name: "membership changes",
        code: &[
            "node/leader/member_change.rs",
            "service/machine/reconfig.rs",
            "members.rs is_sound towards changed has_replica meets",
            "raft/membership.rs reconfigure has_caught_up reaches_majority_of \
             reaches_majority_without hears_from admits",
            "node/clients/write.rs reconfig is_forbidden new_members server_identified",
        ],
        tests: &[
            "member",
            "removals::",
            "promotions::",
            "held::",
            "levels::",
            "reconfig",
            "operator",
        ],
    },
];

/// What a change touches outside these areas.
pub(super) const OTHER_CODE: Area = Area {
    name: "other code",
    code: &[],
    tests: &[""],
};

/// Parts of the names of tests that take half a second or more without optimisation.
pub(super) const SLOW_TESTS: &[&str] = &[
    "tree_limit::",
    "large::",
    "chaos::",
    "total::",
    "model::",
    "very_long",
    "8_mib",
    "a_long_list",
];

impl Area {
    /// The area of a function, such as `Lease::allows`.
    pub(super) fn of(file: &str, function: &str) -> &'static Self {
        let name = function.rsplit("::").next().unwrap_or_default();
        let is_in = |area: &&Self| {
            area.parts().any(|(own, functions)| {
                own == file && (functions.is_empty() || functions.contains(&name))
            })
        };
        AREAS.iter().find(is_in).unwrap_or(&OTHER_CODE)
    }

    pub(super) fn files(&self) -> impl Iterator<Item = String> {
        self.parts().map(|(file, _)| file)
    }

    /// Sorts the files of all areas in the order of this table, and other code last.
    pub(super) fn rank(&self, file: &str) -> (usize, Option<usize>) {
        let area = AREAS.iter().position(|area| area.name == self.name);
        let file = self.files().position(|own| own == file);
        (area.unwrap_or(AREAS.len()), file)
    }

    /// Each file, and the functions that are named in it.
    pub(super) fn parts(&self) -> impl Iterator<Item = (String, Vec<&'static str>)> {
        self.code.iter().map(|part| {
            let mut words = part.split(' ');
            let file = format!("{SOURCES}{}", words.next().unwrap_or_default());
            (file, words.collect())
        })
    }
}
