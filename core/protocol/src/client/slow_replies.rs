//! Keeps a connection whose reply is slow, because its read waits for the server's memory or the
//! link is busy.
//!
//! Any arrival postpones hanging up. Only a whole reply proves that the session exists, and the
//! proof counts from when its request was sent.
// See docs/design-rules.md#session-leases.

use alloc::vec::Vec;

use super::{Client, Input, Output, Pending, Purpose};
use crate::base::time::Time;
use crate::request::{Reply, Request, Response};

/// The tag of the pings that a server may answer before earlier requests. A ping that the
/// application calls has an ordinary tag, so it stays in order.
pub const EARLY_PING: u64 = 0;

/// Sends a ping now, if the session is attached.
pub fn ping(client: &mut Client, now: Time, out: &mut Vec<Output>) {
    if client.is_attached() {
        client.send(now, Request::Ping, Purpose::Ping, out);
    }
}

/// Reports that a part of a reply has arrived on this connection, but not its last one.
pub fn part_arrived(client: &mut Client, now: Time, link: u64, out: &mut Vec<Output>) {
    if client.is_open(link) && client.is_attached() {
        client.heard = now;
        // The driver's timer may be late: a hidden tab throttles it, and arrivals take precedence.
        client.handle(now, Input::Wake, out);
    }
}

impl Client {
    /// Takes the request that this reply answers, unless the reply is out of order.
    pub(super) fn take_answered(&mut self, tag: u64, reply: &Reply) -> Option<Pending> {
        if tag == EARLY_PING && reply.result == Ok(Response::Pong) {
            // Early pings share one tag, so match the oldest. That gives the shortest, and
            // therefore safe, proof that the session exists.
            let index = self.pending.iter().position(|sent| sent.tag == tag)?;
            return self.pending.remove(index);
        }
        self.pending.pop_front_if(|sent| sent.tag == tag)
    }
}
