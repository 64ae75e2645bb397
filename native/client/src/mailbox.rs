//! The channel from the task to one recipe.

use core::sync::atomic::{AtomicUsize, Ordering};
use core::task::{Context, Poll, ready};
use std::sync::Arc;

use otterkeeper_protocol::client::Event;
use tokio::sync::mpsc;

/// With this many unread events, further events of a persistent watch are replaced by one overflow.
const UNREAD: usize = 100_000;

#[derive(Debug)]
pub(crate) struct Sender {
    events: mpsc::UnboundedSender<Event>,
    unread: Arc<AtomicUsize>,
    /// Whether an overflow has been sent since the last watch event.
    is_overflowing: bool,
}

#[derive(Debug)]
pub(crate) struct Receiver {
    events: mpsc::UnboundedReceiver<Event>,
    unread: Arc<AtomicUsize>,
}

pub(crate) fn channel() -> (Sender, Receiver) {
    let (sender, events) = mpsc::unbounded_channel();
    let unread = Arc::<AtomicUsize>::default();
    let sender = Sender {
        events: sender,
        unread: Arc::clone(&unread),
        is_overflowing: false,
    };
    (sender, Receiver { events, unread })
}

impl Sender {
    /// Returns the event if the recipe was dropped.
    pub(crate) fn send(&self, event: Event) -> Option<Event> {
        if matches!(event, Event::Watch(_)) {
            self.unread.fetch_add(1, Ordering::Relaxed);
        }
        self.events.send(event).err().map(|error| error.0)
    }

    /// Sends a watch event to a recipe that has a persistent watch at `path`.
    pub(crate) fn send_or_overflow(&mut self, event: &Event, path: &str) {
        let is_full = self.unread.load(Ordering::Relaxed) >= UNREAD;
        if !is_full {
            self.send(event.clone());
        } else if !self.is_overflowing {
            self.send(Event::Missed { path: path.into() });
        }
        self.is_overflowing = is_full;
    }
}

impl Receiver {
    pub(crate) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<Event>> {
        let event = ready!(self.events.poll_recv(context));
        Poll::Ready(event.inspect(|event| self.count(event)))
    }

    pub(crate) fn take(&mut self) -> Option<Event> {
        let event = self.events.try_recv().ok();
        event.inspect(|event| self.count(event))
    }

    pub(crate) fn close(&mut self) {
        self.events.close();
    }

    fn count(&self, event: &Event) {
        if matches!(event, Event::Watch(_)) {
            self.unread.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use core::iter;

    use otterkeeper_protocol::base::id::Index;
    use otterkeeper_protocol::request::{EventKind, WatchEvent};

    use super::*;

    #[test]
    fn one_overflow_replaces_what_a_reader_has_no_room_for() {
        let (mut sender, mut receiver) = channel();
        let event = Event::Watch(WatchEvent {
            kind: EventKind::NodeDataChanged,
            path: "/a".into(),
            zxid: Index(1),
        });
        for _ in 0..2 {
            (0..UNREAD + 10).for_each(|_| sender.send_or_overflow(&event, "/a"));
            let events = Vec::from_iter(iter::from_fn(|| receiver.take()));
            assert_eq!(events[UNREAD..], [Event::Missed { path: "/a".into() }]);
        }
    }
}
