//! Sends each call with a tag, matches replies to calls, and resends or fails the in-flight
//! requests of a broken connection.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use super::persistent::kind_of;
use super::slow_replies::EARLY_PING;
use super::window::Window;
use super::{Client, Event, Outcome, Output, Pending, Purpose, Waiting, overtaken};
use crate::base::time::Time;
use crate::request::{Change, Error, Once, Read, Reply, ReplyCache, Request, Response, WatchMode};

/// The most requests without a reply.
pub(super) const IN_FLIGHT: usize = 1_000;

impl Client {
    /// Like `Input::Call`, but the call is repeated while servers throttle it. Its outcome may
    /// therefore follow those of later calls. A recipe has no clock, so its `Ping` is sent only
    /// after a pause of up to a second.
    ///
    /// Below feature level 7, its conditions are checked by a read just before the write.
    pub fn call_for_recipe(&mut self, now: Time, id: u64, request: Request, out: &mut Vec<Output>) {
        self.call(now, id, request, true, out);
    }

    /// Cancels a call that was never sent. If this returns true, the call gets no outcome.
    pub fn withdraw(&mut self, id: u64) -> bool {
        let mut waiting = self.waiting.iter();
        let position = waiting.position(|call| call.id == id && !call.was_sent);
        position.is_some_and(|position| self.waiting.remove(position).is_some())
    }

    /// Call this when the last recipe has released a persistent watch. Unless the application uses
    /// it too, returns the request that removes it, for [`Client::call_for_recipe`].
    pub fn release_watch(&mut self, path: String, mode: WatchMode) -> Option<Request> {
        for call in self.waiting.iter().filter(|call| !call.is_retried) {
            if matches!(&call.request, Request::AddWatch { path: other, .. } if *other == path) {
                self.persistent.sent(&call.request, false);
            }
        }
        let (is_unused, kind) = (self.persistent.release(&path, mode), kind_of(mode));
        is_unused.then_some(Request::RemoveWatches { path, kind })
    }

    pub(super) fn call(
        &mut self,
        now: Time,
        id: u64,
        request: Request,
        is_for_recipe: bool,
        out: &mut Vec<Output>,
    ) {
        if self.is_gone() || self.ended.is_some() || matches!(request, Request::Connect(_)) {
            let outcome = Outcome::Unsent;
            self.tell(Event::Done { id, outcome }, out);
        } else if request.has_extension() {
            // No frame can carry it, and `Once` cannot store it.
            self.answer_unsent(id, Err(Error::Unimplemented), out);
        } else {
            if let Request::AddWatch { path, .. } = &request {
                self.cancel_removal(path);
            }
            if !is_for_recipe {
                self.persistent.called(&request);
            }
            let call = Waiting {
                id,
                request,
                number: None,
                was_sent: false,
                is_retried: is_for_recipe,
                is_overtaken: false,
            };
            if is_for_recipe && call.request == Request::Ping {
                return self.pause(now, call);
            }
            self.waiting.push_back(call);
            self.send_waiting(now, out);
        }
    }

    /// Ends a call without sending it.
    pub(super) fn answer_unsent(
        &self,
        id: u64,
        result: Result<Response, Error>,
        out: &mut Vec<Output>,
    ) {
        let zxid = self.last_zxid;
        let outcome = Outcome::Answered(Reply { zxid, result });
        self.tell(Event::Done { id, outcome }, out);
    }

    /// Sends the waiting calls in order, up to the first one that has to wait for a reply.
    pub(super) fn send_waiting(&mut self, now: Time, out: &mut Vec<Output>) {
        while self.is_attached()
            && self.pending.len() < IN_FLIGHT
            && self
                .waiting
                .front()
                .is_some_and(|next| self.has_room_for(&next.request))
            && !self.awaits_probes(now, out)
            && let Some(next) = self.waiting.pop_front()
        {
            // A server that announces no level could not decode it.
            if self.level == 0 && next.request.needs_level_7() {
                self.answer_unsent(next.id, Err(Error::Unimplemented), out);
                continue;
            }
            if next.request == Request::Close {
                self.end_lease(now, out);
            }
            let purpose = Purpose::Call(next.id);
            self.persistent.sent(&next.request, next.is_retried);
            match next.number {
                None => self.send(now, next.request, purpose, out),
                number => self.send_as(now, next.request, number, true, purpose, out),
            }
            if let Some(sent) = self.pending.back_mut() {
                (sent.is_retried, sent.is_overtaken) = (next.is_retried, next.is_overtaken);
            }
        }
    }

    pub(super) fn has_room_for(&self, request: &Request) -> bool {
        let has_window = self.config.repeat && !self.config.has_no_window;
        let ops = request.ops().filter(|_| has_window);
        ops.is_none_or(|ops| self.window.has_room_for(ops))
    }

    /// Acknowledges the replies to a burst of writes. Only a later write evicts cached replies, so
    /// they would otherwise stay in the members' memory for as long as the session only reads.
    fn acknowledge_burst(&mut self, now: Time, out: &mut Vec<Output>) {
        let kept = self.last_number - self.acknowledged;
        if kept > ReplyCache::SMALL.replies.into()
            && self.window.cache != ReplyCache::SMALL
            && self.window.is_empty()
            && self.is_attached()
            && self
                .pending
                .iter()
                .all(|sent| sent.request != Request::Close)
            && self.pending.len() < IN_FLIGHT
        {
            self.send(now, Request::Multi(Vec::new()), Purpose::Acknowledge, out);
        }
    }

    pub(super) fn send(
        &mut self,
        now: Time,
        request: Request,
        purpose: Purpose,
        out: &mut Vec<Output>,
    ) {
        let number = match request {
            Request::Write(_) | Request::Multi(_) if self.config.repeat => {
                self.last_number += 1;
                Some(self.last_number)
            }
            _ => None,
        };
        self.send_as(now, request, number, false, purpose, out);
    }

    fn send_as(
        &mut self,
        now: Time,
        request: Request,
        number: Option<u64>,
        again: bool,
        purpose: Purpose,
        out: &mut Vec<Output>,
    ) {
        self.last_tag += 1;
        let (link, mut tag) = (self.link, self.last_tag);
        if purpose == Purpose::Ping {
            (tag, self.pinged) = (EARLY_PING, now);
        }
        let call = match purpose {
            Purpose::Call(id) => Some(id),
            _ => None,
        };
        if let Some(ops) = request.ops() {
            self.window.add(ops);
        }
        self.pending.push_back(Pending {
            tag,
            purpose,
            request: request.clone(),
            number,
            again,
            is_retried: false,
            is_overtaken: false,
            sent: now,
        });
        let request = match number {
            Some(number) => {
                // Sequence numbers increase along `pending`, so all numbers below its first have
                // been answered.
                let first = self.pending.iter().find_map(|pending| pending.number);
                self.acknowledged = first.map_or(0, |first| first - 1);
                once(number, self.acknowledged, request)
            }
            None => request,
        };
        out.push(Output::Send {
            link,
            tag,
            request,
            call,
        });
    }

    pub(super) fn returned(&mut self, now: Time, tag: u64, reply: Reply, out: &mut Vec<Output>) {
        let Some(pending) = self.take_answered(tag, &reply) else {
            // A server that replies out of order is faulty.
            self.hang_up(now, out);
            return;
        };
        if let Some(ops) = pending.request.ops() {
            self.window.remove(ops);
        }
        if pending.purpose == Purpose::Attach {
            self.attached(now, pending.sent, reply, out);
            return;
        }
        self.last_zxid = self.last_zxid.max(reply.zxid);
        self.is_sure(now, pending.sent, out);
        self.is_restoring &= pending.purpose != Purpose::RearmPersistent;
        // A server stops sending events when the session ends or moves.
        let is_detached = matches!(
            reply.result,
            Err(Error::SessionExpired | Error::SessionMoved)
        );
        if !self.is_restoring && !is_detached {
            self.reported_zxid = self.reported_zxid.max(reply.zxid);
        }
        match pending.purpose {
            // The next connection restores the watches.
            Purpose::RearmPersistent | Purpose::Resume if is_detached => {}
            Purpose::RearmPersistent | Purpose::Resume => {
                self.restored(pending.request, &reply, out);
            }
            Purpose::Rearm(key) => {
                if let Some(event) = self.watches.rearmed(key, &reply) {
                    self.tell(Event::Watch(event), out);
                }
            }
            Purpose::Call(id) if pending.is_overtaken => {
                let outcome = Outcome::Unknown;
                self.tell(Event::Done { id, outcome }, out);
            }
            Purpose::Call(id) if pending.is_repeated_after(&reply) => {
                self.postpone(now, id, pending)
            }
            Purpose::Call(id) => {
                let closed = reply.result == Ok(Response::Closed);
                if let Some(read) = watched(&pending.request)
                    && let Some(missed) = self.watches.registered(read, &reply)
                {
                    self.tell(Event::Watch(missed), out);
                }
                match (&pending.request, &reply.result) {
                    (request, Err(_)) => self.persistent.registration_failed(request),
                    (request @ Request::AddWatch { path, mode, .. }, _) => {
                        // The reply to an earlier removal may have deleted it meanwhile.
                        self.persistent.sent(request, pending.is_retried);
                        self.watch_added(path, *mode, out);
                    }
                    (Request::RemoveWatches { path, kind }, _) => {
                        self.watches.removed(path, *kind);
                        self.persistent.removed(path, *kind);
                    }
                    _ => {}
                }
                if reply.result == Ok(Response::Authenticated)
                    && !self.proofs.contains(&pending.request)
                    && self.proofs.len() < self.config.proofs as usize
                {
                    self.proofs.push(pending.request);
                }
                let outcome = match reply.result {
                    // These refusals do not say whether the first attempt was executed.
                    Err(Error::ThrottledOp | Error::SessionExpired | Error::SessionMoved)
                        if pending.again =>
                    {
                        Outcome::Unknown
                    }
                    _ => Outcome::Answered(reply),
                };
                self.tell(Event::Done { id, outcome }, out);
                if closed {
                    self.closed(out);
                }
            }
            Purpose::Probe => self.resolve_probe(now, &pending.request, &reply.result, out),
            Purpose::Attach | Purpose::Ping | Purpose::Proof | Purpose::Acknowledge => {}
        }
        self.send_waiting(now, out);
        self.acknowledge_burst(now, out);
    }

    /// Handles the reply to a request that restores persistent watches.
    fn restored(&mut self, request: Request, reply: &Reply, out: &mut Vec<Output>) {
        match (request, &reply.result) {
            (Request::AddWatch { path, mode, .. }, Ok(_)) => self.watch_added(&path, mode, out),
            (Request::AddWatch { path, mode, .. }, Err(_)) => {
                self.persistent.interrupt(&path, mode);
            }
            (_, Ok(Response::WatchesSet { complete: true })) => {}
            (Request::SetWatches(part), result) => {
                for (path, mode) in self.persistent.restored_by(&part) {
                    if result.is_err() {
                        self.persistent.interrupt(&path, mode);
                    }
                    self.tell(Event::Missed { path }, out);
                }
            }
            _ => {}
        }
    }

    fn watch_added(&mut self, path: &str, mode: WatchMode, out: &mut Vec<Output>) {
        if self.persistent.added(path, mode) {
            self.tell(Event::Missed { path: path.into() }, out);
        }
    }

    /// Queues the open requests of a broken connection before all newer calls, so that the next
    /// connection repeats them.
    pub(super) fn put_back_pending(&mut self, out: &mut Vec<Output>) {
        overtaken::mark(&mut self.pending);
        let mut again = VecDeque::new();
        for pending in self.take_pending() {
            let Purpose::Call(id) = pending.purpose else {
                continue;
            };
            self.persistent.registration_failed(&pending.request);
            let is_final = matches!(pending.request, Request::Close | Request::Reconfig(_));
            if is_final || !self.config.repeat {
                let outcome = Outcome::Unknown;
                self.tell(Event::Done { id, outcome }, out);
            } else {
                again.push_back(Waiting {
                    id,
                    request: pending.request,
                    number: pending.number,
                    was_sent: true,
                    is_retried: pending.is_retried,
                    is_overtaken: pending.is_overtaken,
                });
            }
        }
        again.append(&mut self.waiting);
        self.waiting = again;
    }

    fn take_pending(&mut self) -> VecDeque<Pending> {
        self.window = Window::new(self.window.cache);
        core::mem::take(&mut self.pending)
    }

    pub(super) fn give_up_pending(&mut self, out: &mut Vec<Output>) {
        for pending in self.take_pending() {
            if let Purpose::Call(id) = pending.purpose {
                let outcome = Outcome::Unknown;
                self.tell(Event::Done { id, outcome }, out);
            }
        }
    }

    pub(super) fn give_up_waiting(&mut self, out: &mut Vec<Output>) {
        self.end_pause();
        for Waiting { id, was_sent, .. } in core::mem::take(&mut self.waiting) {
            let outcome = if was_sent {
                Outcome::Unknown
            } else {
                Outcome::Unsent
            };
            self.tell(Event::Done { id, outcome }, out);
        }
    }
}

fn once(number: u64, answered: u64, request: Request) -> Request {
    let change = match request {
        Request::Write(op) => Change::One(op),
        Request::Multi(ops) => Change::All(ops),
        other => return other,
    };
    Request::Once(Once {
        number,
        answered,
        change,
    })
}

fn watched(request: &Request) -> Option<&Read> {
    match request {
        Request::Read(read) | Request::Latest(read) if read.watch => Some(read),
        _ => None,
    }
}
