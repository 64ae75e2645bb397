//! Connects the core's flow control to the node's handle and to the runtime.
// See docs/design-rules.md#flow-control.

use core::cell::Ref;
use core::future::poll_fn;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::flow::{Admitted, Connections, Host, Incoming, Limits, ReplySize};
use otterkeeper_node::node::View;
use otterkeeper_node::request::Request;
use tokio::task::yield_now;

use super::delivery::too_long;
use super::handle::NodeHandle;

impl Host for NodeHandle {
    fn now(&self) -> Time {
        self.now()
    }

    fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> R {
        self.with_view(look)
    }
}

impl NodeHandle {
    /// The flow control that all client connections share.
    pub(crate) fn flow(&self) -> Ref<'_, Connections> {
        self.shared.flow.borrow()
    }

    /// The limits of this server's windows and queues.
    pub(crate) fn flow_limits(&self) -> Limits {
        *self.flow().limits()
    }

    /// Describes the limit on a write, as in "the request is ...".
    pub(crate) fn too_long(&self) -> String {
        too_long(&self.shared.node.borrow())
    }

    /// The approximate current size of the reply to a read.
    pub(crate) fn reply_bytes(&self, request: &Request) -> usize {
        let limits = self.flow_limits();
        let size = self.with_view(|view| ReplySize::of(request, view.machine(), &limits));
        size.map_or(0, |size| size.bytes)
    }

    /// Passes on a request that its connection has admitted.
    pub(crate) fn pass_on(&self, conn: ConnId, admitted: Admitted) {
        let Incoming {
            tag,
            request,
            length,
        } = admitted.incoming;
        self.submit(conn, tag, request, length + admitted.reply_bytes);
    }
}

/// Begins a new portion of work each time the sockets have been polled and all ready tasks have
/// run.
pub(super) async fn renew_portions(connections: Connections) {
    loop {
        poll_fn(|cx| connections.poll_portion(cx)).await;
        yield_now().await;
        connections.renew_portion();
    }
}
