//! The decisions of a node that planted bugs change, the right way and the wrong way side by side. The node calls each
//! decision by its name and knows no bug. The server is built without planted bugs, and there `has` is constant
//! false, so that only the right way is left (docs/design-rules.md#planted-bugs).

use alloc::string::String;

use crate::base::id::{Index, LogId, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::config::{Bug, Config, Flaw};
use crate::members::Configuration;
use crate::raft::Raft;
use crate::raft::message::Entry;
use crate::request::{Error, Identity, Read, ReadKind, Response};
use crate::service::acl::SUPER;
use crate::service::command::{Command, WriteRequest};
use crate::service::machine::Machine;

/// The entry that a node has applied when it starts, with its stamp: the last one of its snapshot. Everything after
/// is applied again.
pub(super) fn applied_at_boot(
    snapshot: (LogId, Time),
    raft: &Raft,
    config: &Config,
) -> (LogId, Time) {
    match raft.entry(raft.commit()) {
        Some(entry) if config.has(Bug::AppliedFromCommit) => (entry.id, entry.stamp),
        _ => snapshot,
    }
}

/// The entry up to which a node skips what it should apply, after this many entries in a row: none.
pub(super) fn skips_to<'a>(in_a_row: u64, raft: &'a Raft, config: &Config) -> Option<&'a Entry> {
    match config.has(Bug::PageSkips) && 4 <= in_a_row {
        false => None,
        true => raft.entry(raft.ready()),
    }
}

/// Whether a node applies the command at this index. All nodes apply all commands.
pub(super) fn applies(index: Index, config: &Config) -> bool {
    !(config.has(Bug::ReplicaDiverges) && config.id == NodeId(2) && index.0.is_multiple_of(50))
}

/// Lets the write with this number run again that the state machine has run before. The right way leaves the state
/// alone.
pub(super) fn allow_repeat(
    machine: &mut Machine,
    session: SessionId,
    number: u64,
    config: &Config,
) {
    if config.has(Bug::WritesRunAgain) {
        machine.sessions.expect_number(session, number);
    }
}

/// Lets a numbered change run again, if the command holds one. The right way leaves the state alone.
pub(super) fn forget_answers(machine: &mut Machine, command: &Command, config: &Config) {
    if let Command::Write {
        session,
        request: WriteRequest::Once(_),
        ..
    } = command
        && config.has(Bug::RepeatsRunAgain)
    {
        machine.sessions.forget_answers(*session);
    }
}

/// Whether a new leader gives every session its full timeout, so that no session expires because of an election.
pub(super) fn renews_sessions(config: &Config) -> bool {
    !config.has(Bug::DeadlinesOutliveLeadership)
}

/// The time that sessions gain when the disk reports a write: none, because a leader hears keepalives while it waits for
/// its disk.
pub(super) fn forgiven_for_write(now: Time, raft: &Raft) -> Option<Span> {
    let took = now.since(raft.writing_since()?);
    (raft.has_flaw(Flaw::SlowDiskForgiven) && Span::from_ms(500) < took).then_some(took)
}

/// Whether the end of silent sessions goes through the log, like every change of the state.
pub(super) fn expires_through_the_log(config: &Config) -> bool {
    !config.has(Bug::ExpiresBesideTheLog)
}

/// The time that decides whether a znode has expired: the leader's clock, not the stamps of the log, which may run
/// ahead of it.
pub(super) fn cleaning_time(now: Time, config: &Config) -> Time {
    match config.has(Bug::EndsByAnotherClock) {
        false => now,
        true => now + Span::from_ms(1_000),
    }
}

/// The limit on the bytes of one clean-up.
pub(super) fn cleaning_bytes(limit: usize, raft: &Raft) -> usize {
    match raft.has_flaw(Flaw::CleanUpUnbounded) {
        false => limit,
        true => usize::MAX,
    }
}

/// When a leader cleans again after it has removed znodes.
pub(super) fn next_cleaning(due: Time, config: &Config) -> Time {
    match config.has(Bug::CleansOnce) {
        false => due,
        true => Time::NEVER,
    }
}

/// The configuration in a snapshot of the state at `applied`: the one of that index, not one that is still on its way.
pub(super) fn snapshot_configuration<'a>(
    applied: Index,
    raft: &'a Raft,
    config: &Config,
) -> &'a Configuration {
    match config.has(Bug::SnapshotOfNewestMembers) {
        false => raft.configuration_at(applied),
        true => raft.configuration(),
    }
}

/// Whether the log is cut only after the snapshot that replaces its entries is durable.
pub(super) fn keeps_log_until_saved(config: &Config) -> bool {
    !config.has(Bug::LogCutBeforeSnapshot)
}

/// Changes the state that came with a snapshot. The right way leaves it as it is.
pub(super) fn alter_installed(machine: &mut Machine, config: &Config) {
    if config.has(Bug::SnapshotForgetsIncarnations) {
        machine.sessions.forget_incarnations();
    }
}

/// Whether a node closes its client connections when it installs a snapshot, because their watches may have missed
/// changes.
pub(super) fn closes_clients_on_install(config: &Config) -> bool {
    !config.has(Bug::ClientsOutliveInstall)
}

/// Whether persistent watches are registered again after a reconnect.
pub(super) fn restores_persistent_watches(config: &Config) -> bool {
    !config.has(Bug::PersistentWatchesLost)
}

/// Reads the state for a client with these identities.
pub(super) fn read(
    machine: &Machine,
    session: SessionId,
    read: &Read,
    ids: &[Identity],
    config: &Config,
) -> Result<Response, Error> {
    if read.kind == ReadKind::Acl && config.has(Bug::ListsShownToAll) {
        let superuser = Identity {
            scheme: SUPER.into(),
            id: String::new(),
        };
        return machine.read(session, read, &[superuser]);
    }
    machine.read(session, read, ids)
}
