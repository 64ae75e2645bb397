//! Methods of [`Connection`] that keep a client from timing out while its read waits for memory.

use core::mem;
use core::task::Context;
use core::time::Duration;

use bytes::BytesMut;
use otterkeeper_node::request::Request;
use tokio::time::sleep;

use super::{Connection, End, READ_BYTES, Stage};
use crate::api::zookeeper::decode::op;
use crate::api::zookeeper::encode::Tag;

/// Pings have this fixed xid, so clients accept a ping reply before the replies to earlier
/// requests.
const PING_XID: i32 = -2;
const PING: [[u8; 4]; 3] = [
    8_i32.to_be_bytes(),
    PING_XID.to_be_bytes(),
    op::PING.to_be_bytes(),
];

impl Connection {
    /// Passes a ping on ahead of the read that waits, or reads on to find one. The node answers it
    /// under the session's lease, like any other. Returns whether anything happened.
    pub(super) fn answer_pings(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        let is_idle = {
            let out = self.out.borrow();
            out.window.unanswered() == 0 && out.buffer.unsent().is_empty()
        };
        let (Stage::Open(id), true) = (self.stage, is_idle) else {
            return Ok(false);
        };
        if take_ping(&mut self.rest) || self.is_about_to_time_out(cx) {
            self.out.borrow_mut().window.ask(0, None);
            let tag = Tag::Packet {
                xid: PING_XID,
                op: op::PING,
            };
            self.server.node.request(id, tag.into(), Request::Ping);
            return Ok(true);
        }
        let room = self
            .read_size(READ_BYTES, 0)
            .saturating_sub(self.rest.len());
        if room == 0 {
            return Ok(false);
        }
        let mut rest = mem::take(&mut self.rest);
        let read = self.fill(cx, &mut rest, room);
        self.rest = rest;
        Ok(read?.is_ready())
    }

    /// A client gives up after two thirds of its timeout without a packet. Yet one that keeps
    /// sending requests sends no pings, nor does the C client while a request is unanswered.
    fn is_about_to_time_out(&mut self, cx: &mut Context<'_>) -> bool {
        let out = self.out.borrow();
        let Some(silence) = out.written.and_then(|at| at.elapsed().ok()) else {
            return false;
        };
        let left = (Duration::from_millis(out.session.1.into()) / 2).saturating_sub(silence);
        let timer = self.pong_timer.insert(Box::pin(sleep(left)));
        left.is_zero() || timer.as_mut().poll(cx).is_ready()
    }
}

/// Removes the first ping from these frames. Returns whether there was one.
fn take_ping(frames: &mut BytesMut) -> bool {
    let (ping, mut at) = (PING.as_flattened(), 0_usize);
    while let Some(frame) = frames.get(at..)
        && let Some(length) = frame.first_chunk()
    {
        if frame.starts_with(ping) {
            frames.copy_within(at + ping.len().., at);
            frames.truncate(frames.len() - ping.len());
            return true;
        }
        at = at.saturating_add(4 + u32::from_be_bytes(*length) as usize);
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_frames_are_taken_for_pings() {
        let ping = PING.as_flattened();
        let write = [&12_i32.to_be_bytes(), ping].concat();
        let mut frames = BytesMut::from(&*[&write, ping, &write, &ping[..11]].concat());
        assert!(take_ping(&mut frames));
        assert!(!take_ping(&mut frames));
        assert_eq!(frames, [&write, &write, &ping[..11]].concat());
    }
}
