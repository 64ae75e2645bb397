//! The outcomes of the leadership transfers that start on this node, for operators and for the log.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::io::NodeOutput;
use super::replica::Replica;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::raft::note::TransferEnd;

/// A transfer whose target did not become the leader, although nobody cancelled it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailedTransfer {
    /// When that became clear.
    pub at: Time,
    /// The reason, as a sentence.
    pub why: String,
}

#[derive(Clone, Default)]
pub(super) struct Transfers {
    /// The operator's request that waits for the transfer in progress.
    pub(super) tag: Option<u64>,
    /// The transfers that timed out after the target was asked to campaign. On slow disks, it may
    /// yet win.
    late: Vec<Ended>,
    pub(super) failed: Option<FailedTransfer>,
}

/// A transfer that Raft has ended.
#[derive(Clone)]
struct Ended {
    tag: Option<u64>,
    to: NodeId,
    at: Time,
    took: Span,
    obstacle: Option<&'static str>,
}

impl Transfers {
    pub(super) fn ended(&mut self, to: NodeId, end: TransferEnd, replica: &mut Replica) {
        let attempt = replica.raft.last_attempt;
        let transfer = Ended {
            tag: self.tag.take(),
            to,
            at: replica.now,
            took: attempt.took,
            obstacle: attempt.obstacle,
        };
        if end == TransferEnd::TimedOut && attempt.may_succeed {
            self.late.push(transfer);
        } else {
            self.report(&transfer, end, replica);
        }
    }

    /// Reports the late transfers whose outcome is known by now. A node with peers steps often
    /// enough for this to need no timer.
    pub(super) fn step(&mut self, replica: &mut Replica) {
        for transfer in core::mem::take(&mut self.late) {
            match transfer.late_end(replica) {
                Some(end) => self.report(&transfer, end, replica),
                None => self.late.push(transfer),
            }
        }
    }

    fn report(&mut self, transfer: &Ended, end: TransferEnd, replica: &mut Replica) {
        let at = replica.now;
        let result = transfer.result(end, at);
        if let Err(why) = result.clone()
            && end != TransferEnd::Cancelled
        {
            self.failed = Some(FailedTransfer { at, why });
        }
        if let Some(tag) = transfer.tag {
            replica.out.push(NodeOutput::Done { tag, result });
        }
    }
}

impl Ended {
    fn late_end(&self, replica: &Replica) -> Option<TransferEnd> {
        let waited = replica.now.since(self.at);
        let limit = replica.config.stall_limit_max();
        match replica.raft.leader() {
            Some(leader) if leader == self.to => Some(TransferEnd::Done),
            Some(leader) if leader != replica.config.id => Some(TransferEnd::Overtaken(leader)),
            Some(_) if waited >= limit => Some(TransferEnd::TimedOut),
            // An election is in progress, in which the voters sync too.
            None if waited >= limit.times(3) => Some(TransferEnd::TimedOut),
            _ => None,
        }
    }

    fn result(&self, end: TransferEnd, now: Time) -> Result<(), String> {
        let to = self.to;
        match end {
            TransferEnd::Done => Ok(()),
            TransferEnd::TimedOut => {
                let ms = (self.took + now.since(self.at)).as_ms();
                let why = self
                    .obstacle
                    .map_or(String::new(), |why| format!(": {why}"));
                Err(format!("member {to} did not take over within {ms} ms{why}"))
            }
            TransferEnd::Cancelled => Err("the transfer was cancelled".into()),
            TransferEnd::Overtaken(leader) => Err(format!(
                "member {leader} became the leader instead of member {to}"
            )),
        }
    }
}
