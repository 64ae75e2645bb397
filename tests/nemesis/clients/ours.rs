//! The project's own client, which promises more than ZooKeeper's: each write happens once, a watch
//! misses nothing across connections, and a job has one holder.

use core::time::Duration;

use futures_util::future::join_all;
use otterkeeper_client::request::{
    Acl, Condition, Error, Op, Read, ReadKind, Request, Response, WatchMode,
};
use otterkeeper_client::{Client, ConnectOptions, CreateMode, SessionEvent, Zxid};
use otterkeeper_core::sim::linearizability::Reason;
use otterkeeper_tests::credentials::LOGIN;
use tokio::time::{sleep, timeout};

use super::registers::{self, Action, Answer, Shown, value_of};
use super::{Held, SESSION, Work, Worker};
use crate::nemesis::history::Colour;
use crate::nemesis::watches::{Stretch, WATCHED};

const LOOK_EVERY: Duration = Duration::from_millis(200);
/// Consumers that share one session.
const CONSUMERS: usize = 4;

impl Worker {
    /// Works with one client until it is told to stop. The client replaces expired sessions.
    pub(super) async fn run_ours(&mut self, work: Work) {
        let Some(client) = self.connect_ours().await else {
            return;
        };
        match work {
            Work::OurWrites => self.write(&client).await,
            Work::OurWatch => self.watch_ours(&client).await,
            Work::OurRegisters => self.use_registers(&client).await,
            Work::OurAcls => self.change_acls(&client).await,
            Work::OurHeirs => self.inherit(&client).await,
            _ => {
                let consumers = (0..CONSUMERS).map(|_| self.consume(&client));
                let held = join_all(consumers).await;
                self.notes.held.extend(held.into_iter().flatten());
            }
        }
        client.close().await;
    }

    async fn connect_ours(&self) -> Option<Client> {
        while !self.must_stop() {
            let options = ConnectOptions::new(&self.machines.http)
                .session_timeout(SESSION)
                .tls(self.machines.credentials.tls())
                .default_acl(vec![Acl::open()]);
            if let Ok(client) = Client::connect(options).await
                && client.authenticate(LOGIN.0, LOGIN.1).await.is_ok()
            {
                return Some(client);
            }
            sleep(LOOK_EVERY).await;
        }
        None
    }

    /// Changes the watched znode, and now and then adds a job.
    async fn write(&mut self, client: &Client) {
        while !self.must_stop() {
            let called = self.history.now();
            let (colour, text) = match client.set(WATCHED, "", None).await {
                Ok(stat) => {
                    self.notes.changes.push(Some((stat.mzxid.0, stat.version)));
                    (Colour::Done, format!("set version {}", stat.version))
                }
                Err(error) => {
                    self.notes.changes.push(None);
                    (Colour::Unknown, error.to_string())
                }
            };
            self.note_call(called, colour, &text);
            if self.rng.chance(100) {
                let (job, mode) = (called.to_string(), CreateMode::PersistentSequential);
                let created = client.create("/jobs/entries/entry-100-", job.clone(), mode);
                self.notes.jobs.extend(created.await.ok().map(|_| job));
            }
            sleep(Duration::from_micros(self.rng.between(2_000, 10_000))).await;
        }
    }

    async fn use_registers(&mut self, client: &Client) {
        while !self.must_stop() {
            let (called, request) = (self.history.now(), self.draw_request(true));
            let answer = call_register(client, &request).await;
            let (colour, text) = self.note_answer(&request, &answer);
            self.note_call(called, colour, &text);
            sleep(Duration::from_micros(self.rng.between(500, 5_000))).await;
        }
    }

    async fn watch_ours(&mut self, client: &Client) {
        let mut events = client.events();
        let (mut stretch, mut is_watching) = (Stretch::default(), false);
        let mut last_change = None;
        loop {
            if !is_watching && !self.must_stop() {
                let added = client.add_watch(WATCHED, WatchMode::Persistent, None);
                is_watching = added.await.is_ok();
            }
            match timeout(LOOK_EVERY, events.next_event()).await {
                // An event without a zxid only summarises the gap that is announced next.
                Ok(Some(SessionEvent::Watch(event))) if event.zxid.0 != 0 => {
                    stretch.events.push(event.zxid.0);
                }
                Ok(Some(
                    gap @ (SessionEvent::Expired { .. } | SessionEvent::WatchOverflow { .. }),
                )) => {
                    is_watching &= matches!(gap, SessionEvent::WatchOverflow { .. });
                    self.notes.stretches.push(core::mem::take(&mut stretch));
                }
                Ok(Some(_)) => {}
                _ if last_change.is_some() => break,
                // The events of a change come before a reply that shows it.
                _ if self.must_stop() => {
                    let latest = client.get_latest(WATCHED).await;
                    last_change = Some(latest.map_or(0, |(_, stat)| stat.mzxid.0));
                }
                _ => {}
            }
        }
        stretch.until = last_change.unwrap_or(0);
        self.notes.stretches.push(stretch);
    }

    async fn consume(&self, client: &Client) -> Vec<Held> {
        let mut all = Vec::new();
        loop {
            let taken = tokio::select! {
                taken = client.take("/jobs", "consumer") => taken,
                () = self.stopped() => return all,
            };
            let Ok(entry) = taken else {
                sleep(LOOK_EVERY).await;
                continue;
            };
            all.push(Held {
                job: String::from_utf8_lossy(entry.value()).into_owned(),
                token: entry.token(),
                is_finished: tokio::select! {
                    finished = entry.finish() => finished.unwrap_or(false),
                    () = self.stopped() => false,
                },
            });
        }
    }

    async fn stopped(&self) {
        while !self.must_stop() {
            sleep(LOOK_EVERY).await;
        }
    }
}

async fn call_register(client: &Client, call: &registers::Request) -> Answer {
    let (path, data) = (call.path(), Some(call.value.to_string().into()));
    let request = match &call.action {
        Action::Read => Request::Latest(Read::new(ReadKind::Data, &path)),
        Action::Create => {
            let (acl, mode) = (vec![Acl::open()], CreateMode::Persistent);
            Request::Write(Op::Create {
                path,
                data,
                acl,
                mode,
                stat: true,
            })
        }
        Action::Set { version } => Request::Write(Op::set_data(
            path,
            data,
            version.map_or(-1, |version| version as i32),
        )),
        Action::Replace(read) => {
            Op::set_data(path, data, -1).only_if(Condition::Mzxid(Zxid(read.mzxid)))
        }
        Action::Delete => Request::Write(Op::delete(path, -1)),
    };
    // As our own tools do, so that this also runs below feature level 7.
    let Ok(reply) = client.call_approximating(request).await else {
        return Answer::Unknown;
    };
    let (value, stat) = match reply.result.and_then(Response::into_last) {
        Ok(Response::Data { data, stat }) => (value_of(&data.unwrap_or_default()), stat),
        Ok(
            Response::Stat(stat)
            | Response::Created {
                stat: Some(stat), ..
            },
        ) => (call.value, stat),
        Ok(_) => return Answer::Done(None),
        Err(Error::NoNode) => return Answer::Refused(Reason::Absent),
        Err(Error::NodeExists) => return Answer::Refused(Reason::There),
        Err(Error::BadVersion) => return Answer::Refused(Reason::Version),
        Err(_) => return Answer::Unknown,
    };
    let (version, mzxid, etag) = (stat.version as u64, stat.mzxid.0, String::new());
    Answer::Done(Some(Shown {
        value,
        version,
        mzxid,
        etag,
    }))
}
