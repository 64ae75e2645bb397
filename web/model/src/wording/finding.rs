//! Findings of the checker, and why nodes halt, as sentences.

use otterkeeper_sim::raft::halt::Halt;
use otterkeeper_sim::sim::Finding;
use otterkeeper_sim::sim::judge::{Met, Misfit};

use crate::i18n::Words;

pub fn finding(words: &Words, finding: &Finding) -> String {
    use Finding as F;

    match *finding {
        F::TwoLeaders { one, other, term } => {
            words.with("saw-two-leaders", &args![one, other, term])
        }
        F::TwoVotes {
            node,
            one,
            other,
            term,
        } => words.with("saw-two-votes", &args![node, one, other, term]),
        F::VoteNotOnDisk {
            node,
            candidate,
            term,
            disk,
            voted_for,
        } => {
            let other = voted_for.unwrap_or_default();
            let arguments = args![node, candidate, term, disk, other];
            match voted_for {
                Some(_) => words.with("saw-vote-not-on-disk", &arguments),
                None => words.with("saw-no-vote-on-disk", &arguments),
            }
        }
        F::TermNotOnDisk {
            node,
            to,
            term,
            disk,
        } => words.with("saw-term-not-on-disk", &args![node, to, term, disk]),
        F::EntriesNotOnDisk {
            node,
            term,
            matched,
            last,
        } => {
            let arguments = args![node, term, index = matched, last = last.unwrap_or_default()];
            match last {
                Some(_) => words.with("saw-entries-not-on-disk", &arguments),
                None => words.with("saw-entries-unsure", &arguments),
            }
        }
        F::EntriesTakenBack {
            node,
            term,
            matched,
            last,
        } => words.with(
            "saw-entries-taken-back",
            &args![node, term, index = matched, last],
        ),
        F::ShownNotOnDisk { node, zxid, last } => {
            words.with("saw-shown-not-on-disk", &args![node, index = zxid, last])
        }
        F::FewDisks {
            node,
            commit,
            having,
            voters,
        } => {
            let (index, having, voters) = (commit, having as u64, voters as u64);
            words.with("saw-few-disks", &args![node, index, having, voters])
        }
        F::LeaderChanged { node, term, index } => {
            words.with("saw-leader-changed", &args![node, term, index])
        }
        F::LeaderLacks { node, term, index } => {
            words.with("saw-leader-lacks", &args![node, term, index])
        }
        F::OtherLog { node, index, term } => words.with("saw-other-log", &args![node, term, index]),
        F::EntryMissing { node, last, index } => {
            words.with("saw-entry-missing", &args![node, last, index])
        }
        F::OtherCommitted { node, index } => words.with("saw-other-committed", &args![node, index]),
        F::OtherBefore { node, commit } => {
            words.with("saw-other-before", &args![node, index = commit])
        }
        F::CommitsMissing { node, commit } => {
            words.with("saw-commits-missing", &args![node, index = commit])
        }
        F::SnapshotNotCommitted { node, last } => {
            words.with("saw-snapshot-not-committed", &args![node, index = last])
        }
        F::OtherState { node, index } => words.with("saw-other-state", &args![node, index]),
        F::AppliedWrong {
            node,
            from,
            to,
            commit,
        } => words.with("saw-applied-wrong", &args![node, from, to, commit]),
        F::DiskSilent { node, ms } => words.with("saw-disk-silent", &args![node, ms]),
        F::OldMembers { node, at, newest } => {
            words.with("saw-old-members", &args![node, at, newest])
        }
        F::EarlyChange { node, at, commit } => {
            words.with("saw-early-change", &args![node, at, commit])
        }
        F::EarlyVote {
            node,
            member,
            at,
            last,
            joined,
        } => words.with("saw-early-vote", &args![node, member, at, last, joined]),
        F::Halted { node, ref why } => {
            let why = halt(words, why);
            words.with("halted", &args![node, why])
        }
        F::Event(ref text) => text.clone(),
    }
}

/// A reply that no order of all calls explains. `asked` is the command of its call.
pub fn misfit(words: &Words, why: &Misfit, asked: &str) -> String {
    let met = |Met { path, holds, .. }: &Met| match holds {
        Some((data, version)) => words.with("misfit-holds", &args![path, data, version]),
        None => words.with("misfit-absent", &args![path]),
    };
    let ways = why.met.iter().map(|way| {
        let way: Vec<String> = way.iter().map(met).collect();
        way.join(", ")
    });
    let given = why.highest.iter();
    let given = given.map(|(path, number)| words.with("misfit-number", &args![path, number]));
    let ways: Vec<String> = ways.filter(|way| !way.is_empty()).collect();
    let met = given.chain((!ways.is_empty()).then(|| ways.join(&words.get("misfit-or"))));
    let met = Vec::from_iter(met).join("; ");
    words.with("misfit", &args![client = why.client, asked, met])
}

pub fn halt(words: &Words, why: &Halt) -> String {
    match *why {
        Halt::TwoLeaders { other, own, term } => {
            words.with("halt-two-leaders", &args![other, own, term])
        }
        Halt::CommittedDiffers { leader, entry } => words.with(
            "halt-committed-differs",
            &args![leader, index = entry.index, term = entry.term],
        ),
        Halt::SnapshotDiffers { last } => words.with(
            "halt-snapshot-differs",
            &args![index = last.index, term = last.term],
        ),
        Halt::AcknowledgedLost { commit, last } => {
            words.with("halt-acknowledged-lost", &args![index = commit, last])
        }
        Halt::EntryMissing { index } => words.with("halt-entry-missing", &args![index]),
        Halt::Unreadable { index, ref why } => words.with("halt-unreadable", &args![index, why]),
        Halt::StateDiffers { index } => words.with("halt-state-differs", &args![index]),
        Halt::NoMajorityAgrees { index } => words.with("halt-no-majority-agrees", &args![index]),
        Halt::NobodyVotes => words.get("halt-no-voters"),
        Halt::Disk(ref why) | Halt::Bug(ref why) => why.clone(),
    }
}
