//! The clients of the cluster: each one does its work again and again, and records the replies.
//! `judge` checks those records.

mod acls;
mod http;
mod ours;
mod registers;

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::sync::Arc;

use otterkeeper_core::base::rng::Rng;
use tokio::time::{sleep, timeout};
use zookeeper_client::{
    Acls, AddWatchMode, Client, CreateMode, CreateOptions, Error, EventType, LockOptions,
    LockPrefix,
};

use self::registers::{Call, Shown};
use super::history::{Colour, History};
use super::machines::Machines;
use super::order::{Order, Register};
use super::watches::{Change, Stretch, WATCHED};
use crate::zookeeper::foreign::secured;

const OPEN: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());
const EPHEMERAL: CreateOptions<'static> = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
const ITEM: CreateOptions<'static> = CreateMode::PersistentSequential.with_acls(Acls::anyone_all());
/// The parents of everything that the clients create.
pub(super) const PARENTS: [&str; 9] = [
    acls::PARENT,
    "/registers",
    "/queue",
    "/lock",
    "/counter",
    "/alive",
    WATCHED,
    "/jobs",
    "/jobs/entries",
];
const SESSION: Duration = Duration::from_secs(6);
/// Every request ends in this time, because faults are shorter, and sessions expire sooner.
const WAIT_TIMEOUT: Duration = Duration::from_secs(45);

/// An item of the queue that a client has put there.
pub(super) struct Item {
    pub(super) called: u64,
    pub(super) returned: u64,
    pub(super) number: i64,
}

/// A job that a consumer held, and whether it is known to have deleted it.
pub(super) struct Held {
    pub(super) job: String,
    pub(super) token: u64,
    pub(super) is_finished: bool,
}

/// What a client has observed.
#[derive(Default)]
pub(super) struct Notes {
    pub(super) calls: Vec<Call>,
    pub(super) order: Order,
    pub(super) put: Vec<Item>,
    /// The items that this client has taken, and those that it may have taken.
    pub(super) taken: Vec<String>,
    pub(super) perhaps_taken: Vec<String>,
    /// How often it has incremented the counter under the lock, and how often it may have.
    pub(super) counted: u64,
    pub(super) perhaps_counted: u64,
    /// Its writes to the watched znode, and what its watches reported.
    pub(super) changes: Vec<Change>,
    pub(super) stretches: Vec<Stretch>,
    /// The jobs that it has added, and those that it has held.
    pub(super) jobs: Vec<String>,
    pub(super) held: Vec<Held>,
    /// Violations that are evident immediately, such as a request that never ends.
    pub(super) wrong: Vec<String>,
    /// Requests with a reply, and without one.
    pub(super) replies: u64,
    pub(super) unknown: u64,
    pub(super) sessions: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Work {
    Registers,
    Queue,
    Lock,
    Watch,
    // With our own client.
    OurWrites,
    OurWatch,
    OurJobs,
    OurRegisters,
    OurAcls,
    OurHeirs,
    HttpRegisters,
    HttpWrites,
}

pub(super) struct Worker {
    pub(super) number: u64,
    pub(super) machines: Arc<Machines>,
    pub(super) history: History,
    pub(super) stop: Arc<AtomicBool>,
    pub(super) rng: Rng,
    pub(super) notes: Notes,
    pub(super) written: u64,
    /// What its last request has read, if that was a read.
    pub(super) last_read: Option<(Register, Shown)>,
}

impl Worker {
    /// Works until it is told to stop, with a new session whenever the last one has expired.
    pub(super) async fn run(mut self, work: Work) -> Notes {
        match work {
            Work::Registers | Work::Queue | Work::Lock | Work::Watch => {
                self.run_zookeeper(work).await
            }
            Work::HttpRegisters => self.use_registers_over_http().await,
            Work::HttpWrites => self.write_over_http().await,
            _ => self.run_ours(work).await,
        }
        self.notes
    }

    async fn run_zookeeper(&mut self, work: Work) {
        while !self.must_stop() {
            let connector = secured(&self.machines.credentials).with_session_timeout(SESSION);
            let Ok(client) = connector.secure_connect(&self.machines.zk.join(",")).await else {
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            self.notes.sessions += 1;
            let own = format!("/alive/{}-{}", self.number, self.notes.sessions);
            // Ignore the result: the check is only that this znode is gone in the end.
            let _ = client.create(&own, b"", &EPHEMERAL).await;
            match work {
                Work::Watch => self.watch(&client).await,
                _ => self.work(&client, work).await,
            }
        }
    }

    fn must_stop(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    fn note_call(&mut self, called: u64, colour: Colour, text: &str) {
        match colour {
            Colour::Unknown => self.notes.unknown += 1,
            _ => self.notes.replies += 1,
        }
        let (lane, now) = (format!("client {}", self.number), self.history.now());
        self.history.draw(&lane, (called, now), colour, text);
    }

    async fn work(&mut self, client: &Client, work: Work) {
        while !self.must_stop() {
            let called = self.history.now();
            let request = async {
                match work {
                    Work::Registers => self.use_register(client).await,
                    Work::Queue => self.use_queue(client, called).await,
                    _ => self.count(client).await,
                }
            };
            let Ok(outcome) = timeout(WAIT_TIMEOUT, request).await else {
                let wrong = format!("client {} waits for {work:?}", self.number);
                return self.notes.wrong.push(wrong);
            };
            let (colour, text) = match outcome {
                Ok(done) => done,
                Err(Error::SessionExpired | Error::ClientClosed) => return,
                Err(error) => (Colour::Unknown, error.to_string()),
            };
            self.note_call(called, colour, &text);
            if work == Work::Lock && colour == Colour::Unknown {
                // The library's request to release the lock may be lost too, so end the session to
                // release it.
                return;
            }
            sleep(Duration::from_micros(self.rng.between(500, 5_000))).await;
        }
    }

    /// Puts an item into the queue, or takes one.
    async fn use_queue(&mut self, client: &Client, called: u64) -> Done {
        if self.rng.chance(600) {
            let (_, number) = client.create("/queue/", b"", &ITEM).await?;
            let returned = self.history.now();
            let number = number.into_i64();
            self.notes.put.push(Item {
                called,
                returned,
                number,
            });
            return Ok((Colour::Done, format!("put item {number}")));
        }
        let mut items = client.list_children("/queue").await?;
        items.sort();
        let place = self.rng.below(3) as usize;
        let Some(item) = items.into_iter().nth(place) else {
            return Ok((Colour::Read, "the queue is empty".into()));
        };
        match client.delete(&format!("/queue/{item}"), None).await {
            Ok(()) => {
                let text = format!("took item {item}");
                self.notes.taken.push(item);
                Ok((Colour::Done, text))
            }
            Err(Error::NoNode) => Ok((Colour::Refused, format!("item {item} was gone"))),
            Err(error) => {
                self.notes.perhaps_taken.push(item);
                Err(error)
            }
        }
    }

    /// Adds one to a number, under a lock.
    async fn count(&mut self, client: &Client) -> Done {
        let prefix = LockPrefix::new_curator("/lock", "lock-")?;
        let options = LockOptions::from(Acls::anyone_all());
        let lock = client.lock(prefix, b"", options).await?;
        let (data, _) = client.get_data("/counter").await?;
        let count: u64 = String::from_utf8_lossy(&data).parse().unwrap_or(0);
        // It fails if the lock is not this client's any more.
        let next = (count + 1).to_string();
        match lock.set_data("/counter", next.as_bytes(), None).await {
            Ok(_) => {
                self.notes.counted += 1;
                // The library gives the lock back too, but gives up if the connection is reset.
                // Then this session must end.
                match client.delete(lock.lock_path(), None).await {
                    Ok(()) | Err(Error::NoNode) => Ok((Colour::Done, format!("counted to {next}"))),
                    Err(error) => Err(error),
                }
            }
            Err(Error::RuntimeInconsistent) => Ok((Colour::Refused, "lost the lock".into())),
            Err(error) => {
                self.notes.perhaps_counted += 1;
                Err(error)
            }
        }
    }

    /// Notes the changes of the watched znode, for as long as the connection lasts.
    async fn watch(&mut self, client: &Client) {
        let Ok(mut events) = client.watch(WATCHED, AddWatchMode::Persistent).await else {
            return sleep(Duration::from_millis(100)).await;
        };
        let mut stretch = Stretch::default();
        while !self.must_stop() {
            let next = timeout(Duration::from_millis(200), events.changed());
            match next.await {
                // The library does not restore persistent watches when it reconnects.
                Ok(event) if event.event_type == EventType::Session => break,
                Ok(event) => stretch.events.push(event.zxid.cast_unsigned()),
                Err(_) => {}
            }
        }
        self.notes.stretches.push(stretch);
    }
}

/// How a request ended, for the picture. An error means that there was no reply.
type Done = Result<(Colour, String), Error>;
