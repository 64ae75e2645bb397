//! Methods of [`NodeHandle`] that tell connections when to wait, and wake them afterwards.
// See docs/design-rules.md#flow-control.

use std::rc::Rc;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::flow::{self, Limits, Room, Turn, Window};
use otterkeeper_node::node::NodeInput;
use otterkeeper_node::request::Request;

use super::delivery::too_long;
use super::handle::{NodeHandle, Queues};
use crate::net::throttle::Turns;

/// A typical upper bound on the bytes that a command adds to a client's request.
const BESIDE_REQUEST: usize = 256;

impl NodeHandle {
    /// The limits of this server's windows and queues.
    pub(crate) fn flow(&self) -> Limits {
        self.shared.flow.get()
    }

    /// Reports the bytes that have arrived of a request, before it is passed on.
    pub(crate) fn receiving(&self, bytes: usize) {
        let mut requests = self.shared.long_requests.borrow_mut();
        if requests.warns(bytes, &self.flow(), || self.now()) {
            self.notify(NodeInput::LongRequest);
        }
    }

    /// Describes the limit on a write, as in "the request is ...".
    pub(crate) fn too_long(&self) -> String {
        too_long(&self.shared.node.borrow())
    }

    /// The approximate current size of the reply to a read; `None` for other requests.
    pub(crate) fn reply_bytes(&self, request: &Request) -> Option<usize> {
        self.with_view(|view| flow::reply_bytes(request, view.machine().tree(), &self.flow()))
    }

    /// The turns that connections take for large pieces of work, weighed in bytes.
    pub(crate) fn turns(&self) -> &Rc<Turns> {
        &self.shared.turns
    }

    /// The window of a new connection.
    pub(crate) fn open_window(&self) -> Window {
        Window::new(self.flow(), &self.shared.pipelines)
    }

    /// Counts a client as alive although none of its requests was passed on.
    pub(crate) fn touch(&self, conn: ConnId) {
        if let Some(client) = self.shared.clients.borrow_mut().get_mut(&conn) {
            self.shared.queues.borrow_mut().touch(conn, client);
        }
    }

    /// Whether a write of this length may be passed on now, so that the node will not refuse it as
    /// busy. If not, the sink's `resume` is called when it is the connection's turn.
    pub(crate) fn takes_write(&self, conn: ConnId, length: usize) -> bool {
        let bytes = (length + BESIDE_REQUEST) as u64;
        let (mut clients, mut queues) = (
            self.shared.clients.borrow_mut(),
            self.shared.queues.borrow_mut(),
        );
        let Some(client) = clients.get_mut(&conn) else {
            return true;
        };
        let (asker, room) = ((conn, &mut client.turn), self.room(&queues));
        let is_taken = queues.line.takes(asker, bytes, room, || self.now());
        if is_taken {
            queues.write_bytes += bytes;
        }
        is_taken
    }

    fn room(&self, queues: &Queues) -> Room {
        self.with_view(|view| Room {
            used: view.pending_bytes() + queues.write_bytes,
            limit: view.settings().pending_bytes,
        })
    }

    /// Resumes the connections whose writes fit now.
    pub(super) fn resume_writes(&self, now: Time) {
        let mut queues = self.shared.queues.borrow_mut();
        if queues.line.is_empty() {
            return;
        }
        let (mut clients, mut room) = (self.shared.clients.borrow_mut(), self.room(&queues));
        while let Some(conn) = queues.line.call(&mut room, now) {
            if let Some(client) = clients.get_mut(&conn) {
                client.turn = Turn::Called;
                client.sink.resume();
            }
        }
    }

    /// Whether output that has had to wait may be written now. Otherwise the sink's `resume` is
    /// called once the session's lease is renewed. A client that has made room in its socket
    /// meanwhile counts as alive.
    pub(crate) fn may_send_backlog(
        &self,
        conn: ConnId,
        has_made_room: impl FnOnce() -> bool,
    ) -> bool {
        let lease = self.with_view(|view| view.session_lease(conn));
        let Some(ended) = lease.filter(|until| *until <= self.now()) else {
            return true;
        };
        self.shared.queues.borrow_mut().unleased.insert(conn, ended);
        if has_made_room() {
            self.touch(conn);
        }
        false
    }

    pub(super) fn resume_backlogs(&self) {
        let mut woken = 0;
        self.shared
            .queues
            .borrow_mut()
            .unleased
            .retain(|conn, ended| {
                let waits = self.with_view(|view| view.session_lease(*conn)) == Some(*ended);
                if !waits && let Some(client) = self.shared.clients.borrow_mut().get_mut(conn) {
                    self.shared.pace_wake(woken, client);
                    woken += 1;
                    client.sink.resume();
                }
                waits
            });
    }
}
