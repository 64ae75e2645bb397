//! Sessions with two live connections: one connection of a stream takes over the session of another
//! that is open.

use otterkeeper_rig::wire::Jute;

use super::{Stream, op};
use crate::zookeeper::java::against::action::{Action, Hello};
use crate::zookeeper::java::against::side::{SLOTS, Side};

impl Stream {
    /// This connection closes its session and takes over another one's. From then on both servers
    /// accept only this connection for the session; the old connection's requests are tried too.
    pub(super) fn take_over(&mut self, slot: usize, side: &Side) -> Action {
        let others = (0..SLOTS).filter(|&other| other != slot && side.is_open(other));
        let others: Vec<usize> = others.collect();
        if others.is_empty() {
            return self.request(slot);
        }
        let from = self.pick(&others);
        let hello = Hello {
            of: Some(from),
            wrong_password: self.rng.chance(200),
            ..self.fresh()
        };
        let server = self.rng.below(3) as usize;
        let connect = Action::Connect {
            slot,
            server,
            hello,
        };
        self.soon.push_back(connect);
        let old = self.old_connections(slot, from, side);
        self.soon.extend(old);
        self.ask(slot, op::CLOSE, Jute::default())
    }

    /// The actions of the connections that had this slot's session before: a write, by which a
    /// former owner learns of its loss, and then the end of the connection.
    pub(super) fn old_connections(&mut self, slot: usize, of: usize, side: &Side) -> Vec<Action> {
        let shares = |other: &usize| *other != slot && side.share(of, *other);
        let old = (0..SLOTS).filter(|other| side.is_open(*other));
        let old: Vec<usize> = old.filter(shares).collect();
        let mut actions = Vec::new();
        for old in old {
            let path = format!("{}/moved", self.root);
            let write = Jute::default().text(path.as_bytes()).buffer(None).int(-1);
            actions.push(self.ask(old, op::SET_DATA, write));
            actions.push(Action::Drop { slot: old });
        }
        actions
    }
}
