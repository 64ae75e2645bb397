//! Follows each procedure of `docs/members.md` and `docs/recovery.md` word for word, on servers
//! with settings files and TLS, while clients write and hold a lock.

mod clients;
mod machines;

use std::collections::BTreeSet;
use std::fs;

use otterkeeper_tests::process::skip;

use self::clients::Clients;
use self::machines::{Machines, runbook, runbooks, skip_if_unchanged};
use super::{manual, root};

/// The sections that the tests below follow.
const FOLLOWED: [&str; 16] = [
    "add-a-learner",
    "add-a-member",
    "back-up",
    "begin-afresh",
    "move-a-member",
    "never-two-clusters",
    "read-without-a-leader",
    "recover-from-one-member",
    "remove-a-member",
    "replace-a-damaged-directory",
    "replace-a-lost-disk",
    "restore-a-backup",
    "salvage-a-damaged-directory",
    "save-the-writes-of-a-halted-member",
    "undo-a-deletion",
    "with-zookeepers-reconfig",
];

#[test]
fn every_runbook_is_followed() {
    let sections: BTreeSet<String> = runbooks().map(|block| block.section).collect();
    // The last release's manual may have fewer sections. A test fails if the section that it
    // follows is missing.
    assert!(
        sections.is_subset(&FOLLOWED.map(str::to_owned).into()),
        "{sections:?}"
    );
    let source = include_str!("runbooks.rs");
    for section in FOLLOWED {
        assert!(
            3 <= source.matches(&format!("\"{section}\"")).count(),
            "{section}"
        );
    }
}

/// Follows a procedure on three members, and demands that no client notices more than a reconnect.
fn unnoticed(
    prepare: impl FnOnce(&mut Machines),
    section: &str,
    voters: &[u64],
) -> (Machines, String) {
    let mut machines = Machines::start();
    let clients = Clients::start(&machines, 40);
    prepare(&mut machines);
    let output = machines.follow(section);
    machines.wait_for_voters(voters);
    let outcome = clients.finish(&machines);
    assert_eq!(outcome.missing, Vec::<u64>::new());
    assert!(!outcome.lock_was_lost, "the holder lost its lock");
    (machines, output)
}

#[test]
fn a_member_is_added() {
    if skip_if_unchanged(&["add-a-member"]) {
        return;
    }
    let (_, output) = unnoticed(|_| {}, "add-a-member", &[1, 2, 3, 4]);
    assert_eq!(output, "member 4 is a voter\n");
}

#[test]
fn a_learner_is_added_and_promoted() {
    if skip_if_unchanged(&["add-a-learner"]) {
        return;
    }
    let (_, output) = unnoticed(|_| {}, "add-a-learner", &[1, 2, 3, 4]);
    assert_eq!(output, "member 4 is a learner\nmember 4 is a voter\n");
}

#[test]
fn a_member_is_added_by_reconfig() {
    if skip_if_unchanged(&["with-zookeepers-reconfig"]) {
        return;
    }
    unnoticed(|_| {}, "with-zookeepers-reconfig", &[1, 2, 3, 4]);
}

#[test]
fn a_member_is_removed() {
    if skip_if_unchanged(&["remove-a-member"]) {
        return;
    }
    unnoticed(|_| {}, "remove-a-member", &[2, 3]);
}

#[test]
fn a_member_moves() {
    if skip_if_unchanged(&["move-a-member"]) {
        return;
    }
    let (machines, _) = unnoticed(|_| {}, "move-a-member", &[1, 2, 3]);
    machines
        .operator
        .wait_for_output("otterkeeper cluster config", "10.0.0.13:8080");
}

#[test]
fn a_lost_disk_is_replaced() {
    if skip_if_unchanged(&["replace-a-lost-disk"]) {
        return;
    }
    let (mut machines, _) = unnoticed(
        |machines| machines.operator.lose(3),
        "replace-a-lost-disk",
        &[1, 2, 3],
    );
    // Its vote counts.
    machines.operator.lose(1);
    machines
        .operator
        .wait_for_output("otterkeeper set / written && echo done", "done");
}

#[test]
fn a_damaged_directory_is_replaced() {
    if skip_if_unchanged(&["replace-a-damaged-directory"]) {
        return;
    }
    unnoticed(|_| {}, "replace-a-damaged-directory", &[1, 2, 3]);
}

#[test]
fn the_writes_of_a_halted_member_are_saved() {
    if skip_if_unchanged(&["save-the-writes-of-a-halted-member"]) {
        return;
    }
    let mut machines = Machines::start();
    let clients = Clients::start(&machines, 40);
    // The member has a write that the cluster no longer shows.
    machines.operator.type_in(
        "otterkeeper create /only-here precious && otterkeeper sync --server 10.0.0.3:8080",
    );
    machines.operator.stop(3);
    machines
        .operator
        .wait_for_output("otterkeeper delete /only-here && echo done", "done");
    let output = machines.follow("save-the-writes-of-a-halted-member");
    assert!(output.contains("/only-here"), "{output}");
    let saved =
        fs::read_to_string(machines.operator.home().join("halted.jsonl")).expect("it was saved");
    assert!(saved.contains("precious"), "{saved}");
    let outcome = clients.finish(&machines);
    assert!(outcome.missing.is_empty() && !outcome.lock_was_lost);
}

#[test]
fn a_deletion_is_undone() {
    if runbook("undo-a-deletion").is_empty() && manual() != root() {
        return skip("the last release's manual has no such runbook");
    }
    let mut machines = Machines::start();
    let put = |job| format!("otterkeeper queue put /mail/jobs {job}\n");
    machines
        .operator
        .type_in(&["a", "b", "c"].map(put).concat());
    machines.follow("back-up");
    machines.operator.type_in("otterkeeper delete -r /mail");
    machines.operator.type_in(&put("d"));
    let output = machines.follow("undo-a-deletion");
    let page = include_str!("../../../docs/recovery.md");
    for line in output.lines() {
        assert!(page.contains(line), "{output}");
    }
    assert!(output.contains("2 znodes created"), "{output}");
}

#[test]
fn a_backup_is_restored() {
    if skip_if_unchanged(&["back-up", "restore-a-backup"]) {
        return;
    }
    let mut machines = Machines::start_with_short_sessions();
    let clients = Clients::start(&machines, 6);
    let saved = clients.acknowledged();
    machines.follow("back-up");
    clients.wait_for_writes();
    let output = machines.follow("restore-a-backup");
    assert!(
        output.ends_with("member 2 is a voter\nmember 3 is a voter\n"),
        "{output}"
    );
    machines.wait_for_voters(&[1, 2, 3]);
    clients.wait_until_lock_is_handed_over();
    let missing = clients.finish(&machines).missing;
    assert!(
        missing.first().is_some_and(|first| saved < *first),
        "{saved}: {missing:?}"
    );
}

#[test]
fn restoring_on_every_machine_ends_in_one_cluster() {
    if skip_if_unchanged(&["back-up", "restore-a-backup", "never-two-clusters"]) {
        return;
    }
    let mut machines = Machines::start_with_short_sessions();
    let clients = Clients::start(&machines, 6);
    machines.follow("back-up");
    let [put_away, restore] = &runbook("restore-a-backup")[..] else {
        panic!("the runbook has two blocks");
    };
    machines.operator.type_in(put_away);
    let mistaken = restore.replace("On machine 1", "On every machine");
    machines
        .operator
        .type_in(&mistaken.replace("cluster add", "cluster add # exits with 1"));
    let written = clients.acknowledged();
    for id in 1..=3 {
        machines
            .operator
            .wait_for_log(id, "belong to another cluster: keep one of them");
        let server = format!("--server 10.0.0.{id}:8080");
        machines.operator.wait_for_output(
            &format!("otterkeeper doctor {server} || true"),
            "serves no clients until 2 of",
        );
    }
    assert_eq!(
        clients.acknowledged(),
        written,
        "a provisional cluster served"
    );
    machines.follow("never-two-clusters");
    machines.wait_for_voters(&[1, 2, 3]);
    clients.wait_until_lock_is_handed_over();
    clients.finish(&machines);
}

#[test]
fn a_lost_majority_is_recovered() {
    if skip_if_unchanged(&["recover-from-one-member"]) {
        return;
    }
    let mut machines = Machines::start_with_short_sessions();
    let clients = Clients::start(&machines, 6);
    let saved = clients.acknowledged();
    machines
        .operator
        .type_in("otterkeeper sync --server 10.0.0.3:8080");
    [1, 2].into_iter().for_each(|id| machines.operator.lose(id));
    // The service manager starts the empty servers again, and they wait.
    machines
        .operator
        .type_in("# On machines 1 and 2\nsystemctl start otterkeeper");
    machines.operator.wait_for_log(1, "its cluster exists");
    machines.follow("recover-from-one-member");
    machines.wait_for_voters(&[1, 2, 3]);
    clients.wait_until_lock_is_handed_over();
    let missing = clients.finish(&machines).missing;
    assert!(
        missing.iter().all(|number| saved < *number),
        "{saved}: {missing:?}"
    );
}

#[test]
fn a_member_without_a_leader_is_read() {
    if skip_if_unchanged(&["read-without-a-leader"]) {
        return;
    }
    let mut machines = Machines::start();
    let clients = Clients::start(&machines, 40);
    let read = "otterkeeper stat /writes/1 --server 10.0.0.1:8080";
    machines.operator.wait_for_output(read, "cZxid");
    [2, 3].into_iter().for_each(|id| machines.operator.stop(id));
    machines.follow("read-without-a-leader");
    let saved =
        fs::read_to_string(machines.operator.home().join("saved.jsonl")).expect("it was saved");
    assert!(saved.contains("writes/1"), "{saved}");
    machines
        .operator
        .type_in("# On machines 2 and 3\nsystemctl start otterkeeper");
    assert_eq!(clients.finish(&machines).missing, Vec::<u64>::new());
}

#[test]
fn a_cluster_whose_logs_are_all_damaged_is_salvaged() {
    if skip_if_unchanged(&["salvage-a-damaged-directory"]) {
        return;
    }
    let mut machines = Machines::start_with_short_sessions();
    machines
        .operator
        .type_in("otterkeeper create /kept precious --server 10.0.0.1:8080");
    let before = token(&mut machines);
    for id in 1..=3 {
        machines.operator.stop(id);
        let log = machines
            .operator
            .on(id, "/var/lib/otterkeeper/data/log/0000000000000001.wal");
        crate::storage::scrub::flip(log.as_ref(), 550);
    }
    let output = machines.follow("salvage-a-damaged-directory");
    assert!(output.contains("nothing is missing"), "{output}");
    machines.wait_for_voters(&[1, 2, 3]);
    machines
        .operator
        .wait_for_output("otterkeeper get /kept", "precious");
    assert!(token(&mut machines) > before);
}

fn token(machines: &mut Machines) -> u64 {
    let lock = "otterkeeper lock /job -- printenv OTTERKEEPER_TOKEN";
    machines.operator.type_in(lock).trim().parse().unwrap()
}

#[test]
fn a_cluster_begins_afresh_only_on_purpose() {
    if skip_if_unchanged(&["begin-afresh"]) {
        return;
    }
    let mut machines = Machines::start();
    machines.operator.type_in("otterkeeper create /old");
    (1..=3).for_each(|id| machines.operator.lose(id));
    machines
        .operator
        .type_in("# On every machine\nsystemctl start otterkeeper");
    (1..=3).for_each(|id| machines.operator.wait_for_log(id, "Only for a new cluster"));
    machines.follow("begin-afresh");
    machines.wait_for_voters(&[1, 2, 3]);
    machines.operator.type_in("otterkeeper create /old");
}
