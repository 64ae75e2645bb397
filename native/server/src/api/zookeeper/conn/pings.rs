//! Methods of [`Connection`] that keep a client from timing out while its read waits.

use core::task::Context;
use core::time::Duration;

use bytes::BytesMut;
use otterkeeper_node::request::Request;
use tokio::time::sleep;

use super::{Connection, Stage};
use crate::api::zookeeper::decode::op;
use crate::api::zookeeper::encode::Tag;

const PING_XID: i32 = -2;
const PING: [[u8; 4]; 3] = [
    8_i32.to_be_bytes(),
    PING_XID.to_be_bytes(),
    op::PING.to_be_bytes(),
];

impl Connection {
    /// Passes a ping on ahead of the read that waits. Returns whether there was one.
    pub(super) fn pass_ping(&mut self, cx: &mut Context<'_>) -> bool {
        let may_overtake = self.out.borrow().flow.may_ping_overtake();
        let (Stage::Open(id), true) = (self.stage, may_overtake) else {
            return false;
        };
        let has_ping = take_ping(&mut self.rest) || self.is_about_to_time_out(cx);
        if has_ping {
            self.out.borrow_mut().flow.count_request(0);
            let tag = Tag::Packet {
                xid: PING_XID,
                op: op::PING,
            };
            self.server.node.request(id, tag.into(), Request::Ping);
        }
        has_ping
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
