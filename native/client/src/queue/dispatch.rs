//! The background task that serves all of a client's workers on one queue.

use core::time::Duration;
use std::collections::HashMap;

use otterkeeper_protocol::internal::{Dispatcher, JobEvent, Verdict};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::yield_now;
use tokio::time::{Instant, interval, sleep_until};

use super::registry::Command;
use crate::client::Client;
use crate::lease::Lease;
use crate::running::{Running, unique};

/// How long the listing and the watch outlive the last worker, who usually comes right back.
const LINGER: Duration = Duration::from_secs(1);

/// One call of `take`, from its wait to the end of its job. Dropping it gives the entry back.
#[derive(Debug)]
pub(super) struct Worker {
    id: u64,
    commands: UnboundedSender<Command>,
    events: UnboundedReceiver<(JobEvent, Lease)>,
    /// The lease of the session in which it has taken its entry.
    pub(super) lease: Lease,
}

impl Worker {
    /// Returns `None` if the client is closed or shutting down.
    pub(super) fn start(client: &Client, path: &str, name: &str) -> Option<Self> {
        let queues = &mut client.attachment().queues;
        if queues.is_draining {
            return None;
        }
        let commands = queues.tasks.entry(path.into()).or_insert_with(|| {
            let (commands, inbox) = unbounded_channel();
            client
                .runtime
                .spawn(serve(client.clone(), path.into(), inbox));
            commands
        });
        queues.last_worker += 1;
        let (id, commands) = (queues.last_worker, commands.clone());
        let (sender, events) = unbounded_channel();
        commands.send(Command::Take(id, name.into(), sender)).ok()?;
        Some(Self {
            id,
            commands,
            events,
            lease: Lease::default(),
        })
    }

    pub(super) async fn next_event(&mut self) -> Option<JobEvent> {
        let (event, lease) = self.events.recv().await?;
        if matches!(event, JobEvent::Taken { .. }) {
            self.lease = lease;
        }
        Some(event)
    }

    pub(super) fn has_event(&self) -> bool {
        !self.events.is_empty()
    }

    pub(super) fn release(&self, verdict: Verdict) {
        // If the task has ended, `next_event` says so.
        let _ = self.commands.send(Command::Release(self.id, verdict));
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.release(Verdict::GiveBack);
    }
}

/// Stops handing out entries, and waits until no worker has one and all new ones are stored.
pub(super) async fn drain(client: &Client) {
    client.attachment().queues.is_draining = true;
    let mut tasks = client.attachment().queues.tasks.clone();
    tasks.retain(|_, task| task.send(Command::Drain).is_ok());
    for task in tasks.values() {
        task.closed().await;
    }
    let producers = client.attachment().queues.producers.clone();
    for task in producers.values() {
        task.closed().await;
    }
}

struct Task {
    dispatcher: Running<Dispatcher>,
    workers: HashMap<u64, UnboundedSender<(JobEvent, Lease)>>,
    linger: Duration,
    last_used: Instant,
}

impl Task {
    fn obey(&mut self, command: Command) {
        self.dispatcher.send(|dispatcher, out| match command {
            Command::Take(id, name, events) => {
                self.workers.insert(id, events);
                dispatcher.take(id, &name);
            }
            Command::Release(id, verdict) => dispatcher.release(id, verdict, out),
            Command::Drain => {
                self.linger = Duration::ZERO;
                dispatcher.dismiss_waiting(out);
            }
        });
    }

    /// Passes on the events that have arrived. Returns whether a worker got any.
    fn deliver(&mut self) -> bool {
        let mut has_news = self.deliver_ready();
        while self.dispatcher.step() {
            has_news |= self.deliver_ready();
        }
        has_news
    }

    fn deliver_ready(&mut self) -> bool {
        let mut has_news = false;
        while let Some((id, event)) = self.dispatcher.ready_event() {
            (has_news, self.last_used) = (true, Instant::now());
            let goes_on = matches!(event, JobEvent::Taken { .. } | JobEvent::Suspended);
            if let Some(worker) = self.workers.get(&id) {
                // A worker that has left has sent its verdict.
                let _ = worker.send((event, self.dispatcher.lease()));
            }
            if !goes_on {
                self.workers.remove(&id);
            }
        }
        has_news
    }
}

async fn serve(client: Client, path: String, mut inbox: UnboundedReceiver<Command>) {
    let mut task = Task {
        dispatcher: client.start(Dispatcher::new(&path, unique())),
        workers: HashMap::new(),
        linger: LINGER,
        last_used: Instant::now(),
    };
    let mut refresh = interval(Duration::from_millis(Dispatcher::REFRESH.as_ms()));
    refresh.reset();
    loop {
        let is_done = task.dispatcher.recipe().is_done();
        tokio::select! {
            _ = refresh.tick() => task.dispatcher.send(|dispatcher, _| dispatcher.refresh()),
            Some(command) = inbox.recv() => task.obey(command),
            progress = task.dispatcher.advance() => {
                if progress.is_none() {
                    return;
                }
            }
            () = sleep_until(task.last_used + task.linger), if is_done => {
                // New workers send their command under this lock, so none is missed.
                let queues = &mut client.attachment().queues;
                if inbox.is_empty() {
                    queues.tasks.remove(&path);
                    return;
                }
            }
        }
        if task.deliver() {
            // Workers that react at once can then share the next request.
            yield_now().await;
        }
        while let Ok(command) = inbox.try_recv() {
            task.obey(command);
        }
        task.deliver();
        task.dispatcher.send(Dispatcher::flush);
    }
}
