//! Checks each reply to a simulated client against what the client has seen before, and reports it
//! to the oracle. `watches` and `persistent` check notifications.

use alloc::format;

use super::{Client, ClientContext};
use crate::base::id::SessionId;
use crate::base::time::Span;
use crate::request::{Error, Reply, Request, Response};
use crate::sim::Property;
use crate::sim::verify::oracle::{Answered, Verdict, broken};
use crate::sim::world::clock::Since;

impl Client {
    /// Checks a reply, and returns the core's number for the call.
    pub(super) fn returned(
        &mut self,
        context: &mut ClientContext<'_>,
        tag: u64,
        reply: &Reply,
    ) -> Verdict<u64> {
        let Some(pending) = self.pending.pop_front() else {
            let text = format!("a reply to call {tag}, which waits for none");
            return broken(Property::Answers, text);
        };
        if pending.tag != tag {
            let text = format!(
                "the reply to call {tag} came before that to call {}",
                pending.tag
            );
            return broken(Property::Answers, text);
        }
        if let Request::Connect(connect) = &pending.request {
            self.connected(context, connect.session, pending.since, reply)?;
            return Ok(pending.of);
        }
        if reply.zxid < self.last_zxid {
            let text = format!(
                "a reply shows {} after {} was seen",
                reply.zxid, self.last_zxid
            );
            return broken(Property::MonotonicClients, text);
        }
        self.last_zxid = reply.zxid;
        if reply.result.is_ok() && matches!(pending.request, Request::Write(_) | Request::Multi(_))
        {
            self.contact = Some(pending.since);
        }
        self.watches.answered(&pending.request, reply)?;
        self.persistent.answered(&pending.request, reply)?;
        if pending.request == Request::Close {
            if reply.result.is_ok() {
                context.oracle.ended(self.core.session(), reply.zxid);
            }
        } else if let Some(worker) = &self.worker {
            // A repeated change may have been made the first time; a read is always made anew.
            let (asked, after) = match pending.request {
                Request::Write(_) | Request::Multi(_) => pending.first,
                _ => (pending.since, pending.after),
            };
            context.oracle.answer(&Answered {
                client: self.id,
                tag,
                session: self.core.session(),
                who: worker.who(),
                asked,
                after,
                now: context.now,
                clocks: context.clocks,
                request: &pending.request,
                reply,
            })?;
        }
        Ok(pending.of)
    }

    fn connected(
        &mut self,
        context: &mut ClientContext<'_>,
        asked: SessionId,
        since: Since,
        reply: &Reply,
    ) -> Verdict {
        match &reply.result {
            Ok(Response::Connected {
                session,
                timeout_ms,
                ..
            }) => {
                if asked != SessionId(0) && asked != *session {
                    let text = format!("asked for session {asked} and got {session}");
                    return broken(Property::Answers, text);
                }
                if reply.zxid < self.last_zxid {
                    let text = format!(
                        "attached at {} after {} was seen",
                        reply.zxid, self.last_zxid
                    );
                    return broken(Property::MonotonicClients, text);
                }
                self.timeout = Span::from_ms(u64::from(*timeout_ms));
                self.contact = Some(since);
                self.last_zxid = reply.zxid;
                Ok(())
            }
            Ok(Response::Expired) => {
                context.oracle.ended(asked, reply.zxid);
                let early = self.contact.is_some_and(|contact| {
                    context.clocks.is_sooner(contact, context.now, self.timeout)
                });
                if early && asked != SessionId(0) && asked != self.ended {
                    let text = format!("session {asked} expired before its timeout");
                    return broken(Property::NoEarlyExpiry, text);
                }
                Ok(())
            }
            Err(Error::SessionExpired | Error::SessionMoved) => Ok(()),
            other => broken(
                Property::Answers,
                format!("the reply to a connect was {other:?}"),
            ),
        }
    }
}
