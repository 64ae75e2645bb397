//! The clients of the cluster: each one does its work again and again, and records the replies.
//! `judge` checks those records.

mod ours;

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::sync::Arc;

use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::sim::linearizability::{Cell, Operation, Outcome, Reason, Step};
use tokio::time::{sleep, timeout};
use zookeeper_client::{
    Acls, AddWatchMode, Client, CreateMode, CreateOptions, Error, EventType, LockOptions,
    LockPrefix, Stat,
};

use super::history::{Colour, History};
use super::machines::Machines;
use super::watches::{Change, Stretch, WATCHED};
use crate::zookeeper::foreign::secured;

const OPEN: CreateOptions<'static> = CreateMode::Persistent.with_acls(Acls::anyone_all());
const EPHEMERAL: CreateOptions<'static> = CreateMode::Ephemeral.with_acls(Acls::anyone_all());
const ITEM: CreateOptions<'static> = CreateMode::PersistentSequential.with_acls(Acls::anyone_all());
/// The parents of everything that the clients create.
pub(super) const PARENTS: [&str; 8] = [
    "/registers",
    "/queue",
    "/lock",
    "/counter",
    "/alive",
    WATCHED,
    "/jobs",
    "/jobs/entries",
];
/// New registers replace the old ones after this time, so that their histories stay short.
const PERIOD_US: u64 = 2_000_000;
const REGISTERS: u64 = 3;
const SESSION: Duration = Duration::from_secs(6);
/// Every request ends in this time, because faults are shorter, and sessions expire sooner.
const WAIT_TIMEOUT: Duration = Duration::from_secs(45);

/// A request about a register.
pub(super) struct Call {
    /// The period and the number of the register.
    pub(super) register: (u64, u64),
    pub(super) operation: Operation,
}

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
}

pub(super) struct Worker {
    pub(super) number: u64,
    pub(super) machines: Arc<Machines>,
    pub(super) history: History,
    pub(super) stop: Arc<AtomicBool>,
    pub(super) rng: Rng,
    pub(super) notes: Notes,
    pub(super) written: u64,
}

impl Worker {
    /// Works until it is told to stop, with a new session whenever the last one has expired.
    pub(super) async fn run(mut self, work: Work) -> Notes {
        if matches!(work, Work::OurWrites | Work::OurWatch | Work::OurJobs) {
            self.run_ours(work).await;
            return self.notes;
        }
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
        self.notes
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
                    Work::Registers => self.use_register(client, called).await,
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

    /// Reads or changes a register.
    async fn use_register(&mut self, client: &Client, called: u64) -> Done {
        let register = (called / PERIOD_US, self.rng.below(REGISTERS));
        let path = format!("/registers/{}-{}", register.0, register.1);
        self.written += 1;
        let value = self.number << 32 | self.written;
        let key = 0;
        let (step, result) = match self.rng.below(10) {
            0..4 => return self.read_register(client, called, register, &path).await,
            4..6 => {
                let data = value.to_string();
                let result = client.create(&path, data.as_bytes(), &OPEN).await;
                let step = Step::Create {
                    key,
                    value,
                    mortal: false,
                };
                (step, result.map(|(stat, _)| Some(stat)))
            }
            6..9 => {
                let version = self.rng.chance(300).then(|| self.rng.below(4));
                let expected = version.map(|version| version as i32);
                let data = value.to_string();
                let result = client.set_data(&path, data.as_bytes(), expected).await;
                let then = result.as_ref().ok().map(|stat| stat.version as u64);
                let step = Step::Set {
                    key,
                    value,
                    version,
                    then,
                };
                (step, result.map(Some))
            }
            _ => {
                let result = client.delete(&path, None).await;
                (Step::Delete { key, version: None }, result.map(|()| None))
            }
        };
        let (what, colour) = outcome(step, &result);
        let text = format!("{path} {step:?}: {}", describe(&result));
        let returned = self.history.now();
        let operation = Operation {
            called,
            returned,
            what,
        };
        self.notes.calls.push(Call {
            register,
            operation,
        });
        match result {
            Err(error @ Error::SessionExpired) => Err(error),
            _ => Ok((colour, text)),
        }
    }

    /// A linearizable read.
    async fn read_register(
        &mut self,
        client: &Client,
        called: u64,
        register: (u64, u64),
        path: &str,
    ) -> Done {
        client.sync(path).await?;
        let seen = match client.get_data(path).await {
            Ok((data, stat)) => Some(Cell {
                value: String::from_utf8_lossy(&data).parse().unwrap_or(0),
                version: stat.version as u64,
                mortal: false,
            }),
            Err(Error::NoNode) => None,
            Err(error) => return Err(error),
        };
        let operation = Operation {
            called,
            returned: self.history.now(),
            what: Outcome::Read { key: 0, seen },
        };
        self.notes.calls.push(Call {
            register,
            operation,
        });
        Ok((Colour::Read, format!("{path} holds {seen:?}")))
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

/// What a result says of a step.
fn outcome(step: Step, result: &Result<Option<Stat>, Error>) -> (Outcome, Colour) {
    let why = match result {
        Ok(_) => return (Outcome::Done(vec![step]), Colour::Done),
        Err(Error::NoNode) => Reason::Absent,
        Err(Error::NodeExists) => Reason::There,
        Err(Error::BadVersion) => Reason::Version,
        Err(_) => return (Outcome::Unknown(vec![step]), Colour::Unknown),
    };
    let refused = Outcome::Refused {
        steps: vec![step],
        at: 0,
        why,
    };
    (refused, Colour::Refused)
}

fn describe(result: &Result<Option<Stat>, Error>) -> String {
    match result {
        Ok(_) => "done".into(),
        Err(error) => error.to_string(),
    }
}
