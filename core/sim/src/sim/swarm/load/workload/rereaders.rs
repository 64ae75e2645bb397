//! Watchers that read while their events still wait, as caches do.

use alloc::vec::Vec;
use core::iter::repeat_n;

use super::{
    Flow, Load, PROMPTLY, WAIT_TIMEOUT, children, per_tick, persistent, read, scaled, set,
};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::flow::NAME_BYTES;
use crate::request::{CreateMode, ReadKind, Request, WatchMode};

impl Load {
    pub(super) fn rereaders(&mut self, main: usize, at: NodeId) -> Flow {
        let values = [("/a", 0), ("/small", 3_000), ("/large", 500_000)];
        self.ask(main, values.map(|(path, bytes)| persistent(path, bytes)))?;
        let count = self.rng.between(100, 120);
        let watchers = self.open_many(count, at)?;
        for watcher in &watchers {
            let (path, mode, since) = ("/a".into(), WatchMode::Recursive, None);
            self.ask(*watcher, [Request::AddWatch { path, mode, since }])?;
            self.clients[*watcher].speed = per_tick(200_000);
            self.clients[*watcher].socket_bytes = scaled(32 << 10);
        }
        // So many that their list is built from a frozen tree.
        let znodes = (self.limits.step / NAME_BYTES) as u64 + 1;
        self.clients[main].send([children(0..znodes, CreateMode::Persistent)]);
        let have_events = |load: &Self| watchers.iter().all(|id| load.clients[*id].events > 0);
        self.within(WAIT_TIMEOUT, "all watchers get an event", have_events)?;

        for watcher in &watchers {
            let list = self
                .rng
                .chance(100)
                .then(|| read(ReadKind::Children, "/a", false));
            let gets = repeat_n(read(ReadKind::Data, "/small", false), 40);
            self.clients[*watcher].send(Vec::from_iter(list.into_iter().chain(gets)));
        }
        self.ask(main, [])?;
        self.clients[main].send([read(ReadKind::Data, "/large", false)]);
        let is_done = |load: &Self| load.clients[main].is_done();
        self.within(PROMPTLY, "a large read passes watchers", is_done)?;
        self.repeat(main, set("/large", 500_000), Span::from_ms(50));
        watchers
            .iter()
            .try_for_each(|watcher| self.ask(*watcher, []))
    }
}
