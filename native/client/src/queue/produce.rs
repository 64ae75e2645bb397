//! The background task that stores a client's entries for one queue, in the order of the calls.

use std::collections::VecDeque;

use bytes::Bytes;
use otterkeeper_protocol::recipe::queue::{Producer, ProducerEvent};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::yield_now;

use super::registry::Put;
use crate::client::Client;

/// Stores a value after those of earlier calls. Returns `None` if the client closed before that.
pub(super) async fn put(
    client: &Client,
    path: &str,
    priority: u16,
    value: Bytes,
) -> Option<ProducerEvent> {
    let (reply, outcome) = oneshot::channel();
    {
        let producers = &mut client.attachment().queues.producers;
        let task = producers.entry(path.into()).or_insert_with(|| {
            let (task, inbox) = unbounded_channel();
            client
                .runtime
                .spawn(serve(client.clone(), path.into(), inbox));
            task
        });
        task.send(Put {
            priority,
            value,
            reply,
        })
        .ok()?;
    }
    outcome.await.ok()
}

async fn serve(client: Client, path: String, mut inbox: UnboundedReceiver<Put>) {
    let mut producer = client.start(Producer::new(&path));
    loop {
        let (mut values, mut replies) = (Vec::new(), VecDeque::new());
        {
            // Callers send their values under this lock, so none is missed.
            let producers = &mut client.attachment().queues.producers;
            while let Ok(put) = inbox.try_recv() {
                if !put.reply.is_closed() {
                    values.push((put.priority, put.value));
                    replies.push_back(put.reply);
                }
            }
            if values.is_empty() {
                producers.remove(&path);
                return;
            }
        }
        producer.send(|producer, out| producer.put_all(values.into_iter(), out));
        loop {
            tokio::select! {
                biased;
                event = producer.next_event() => {
                    let Some((event, reply)) = event.zip(replies.pop_front()) else {
                        return;
                    };
                    // Its caller may have left.
                    let _ = reply.send(event);
                    if replies.is_empty() {
                        break;
                    }
                }
                // Values that nobody waits for are not carried into a later session.
                () = all_closed(&mut replies) => {
                    producer = client.start(Producer::new(&path));
                    break;
                }
            }
        }
        // Callers that enqueue again at once can then share the next request.
        yield_now().await;
    }
}

async fn all_closed(replies: &mut VecDeque<oneshot::Sender<ProducerEvent>>) {
    for reply in replies.iter_mut().rev() {
        reply.closed().await;
    }
}
