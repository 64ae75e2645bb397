//! Requests and replies that exceed a limit, in a cluster that demands a login.

use alloc::format;
use alloc::vec;

use super::{Flow, Load, Over, PROMPTLY, persistent, set};
use crate::base::id::NodeId;
use crate::request::{Error, Read, ReadKind, Request};

const VALUE_BYTES: u64 = 1_000_000;

impl Load {
    pub(super) fn oversized(&mut self, main: usize, at: NodeId) -> Flow {
        // The request is pipelined after the login, without waiting for its reply.
        self.ask(main, [persistent("/a", VALUE_BYTES)])?;

        let stranger = self.open_strict(at);
        self.ask(stranger, [])?;
        // Only the start arrives, so the node never sees the request.
        self.clients[stranger].stalls_at = Some(1);
        self.clients[stranger].send([set("/a", self.rng.between(140_000, VALUE_BYTES))]);
        let is_closed = |load: &Self| !load.clients[stranger].is_connected;
        self.within(PROMPTLY, "a stranger's long request is refused", is_closed)?;

        // The limit on a reply is not scaled, and is 24 MiB under all budgets here.
        let count = self.rng.between(900, 1_500) as usize;
        let reads = vec![Read::new(ReadKind::Data, "/a"); count];
        self.clients[main].may_be_refused = true;
        self.ask(main, [Request::MultiRead(reads)])?;
        let refusal = self.clients[main].refusal;
        if refusal != Some(Error::QuotaExceeded) {
            self.harm(format!("a reply beyond the budget ended in {refusal:?}"));
            return Err(Over);
        }
        Ok(())
    }
}
