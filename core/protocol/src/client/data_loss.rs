//! Notices a cluster that has lost data which the client has seen, for example because it restarted
//! empty. Its servers would refuse the client forever, for the same reason as lagging ones do.
//!
//! To tell the two apart, the client opens a throwaway session. That is a write, so its zxid is
//! higher than all that the cluster knows.

use alloc::vec::Vec;

use super::{Client, Output};
use crate::base::time::Time;
use crate::request::{CloseReason, Reply, Response};

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct DataLoss {
    pub(super) is_proved: bool,
    /// Whether the current connection asks for a throwaway session.
    pub(super) is_probing: bool,
    /// The servers that have said that they are behind, since the last session or probe.
    pub(super) behind: Vec<u32>,
}

impl DataLoss {
    pub(super) fn note_refusal(&mut self, server: u32, reason: Option<CloseReason>) {
        self.behind.retain(|other| *other != server);
        if !self.is_probing && reason == Some(CloseReason::Behind) {
            self.behind.push(server);
        }
    }
}

impl Client {
    /// Why the client has closed by itself, if it has.
    #[must_use]
    pub fn failure(&self) -> Option<&'static str> {
        self.data_loss.is_proved.then_some(
            "the cluster lacks data that this client has seen, so it was reset or replaced: \
             connect with a new client",
        )
    }

    /// Whether to probe. A probe must not delay resuming a session that certainly still exists. A
    /// majority of the servers must also be behind, so that one server of another cluster cannot
    /// stop the client.
    pub(super) fn should_probe(&self, now: Time) -> bool {
        let behind = &self.data_loss.behind;
        self.config.detect_data_loss
            && now >= self.certain_until()
            && behind.len() > self.order.len() / 2
            && behind.contains(&self.server)
    }

    pub(super) fn probed(&mut self, now: Time, reply: &Reply, out: &mut Vec<Output>) {
        self.hang_up(now, out);
        if matches!(reply.result, Ok(Response::Connected { .. })) && reply.zxid < self.last_zxid {
            self.data_loss.is_proved = true;
            self.closed(out);
        }
    }
}
