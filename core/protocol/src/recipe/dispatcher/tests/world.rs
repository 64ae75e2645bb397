//! Two clients with a dispatcher each, on a tree of znodes that answers at once.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::super::{Dispatcher, Events, JobEvent, Verdict};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::recipe::Recipe;
use crate::request::{
    CreateMode, Error, EventKind, Listed, Op, Read, ReadKind, Reply, Request, Response, Stat,
    WatchEvent,
};
use crate::service::path;

pub(super) struct Client {
    pub(super) dispatcher: Dispatcher,
    pub(super) out: Events,
    inbox: VecDeque<Event>,
    /// While it is offline, its requests and events wait.
    pub(super) is_offline: bool,
    /// Whether the reply to its next write is lost.
    pub(super) loses_reply: bool,
    pub(super) requests: usize,
}

pub(super) struct World {
    pub(super) clients: [Client; 2],
    znodes: BTreeMap<String, (Option<Bytes>, Stat)>,
    zxid: u64,
    /// How many ephemeral znodes fit.
    pub(super) room: usize,
    pub(super) allows_writing: bool,
}

impl World {
    pub(super) fn new() -> Self {
        let client = |id: u64| {
            let connected = Event::Connected {
                server: 0,
                session: SessionId(id),
                resumed: false,
            };
            Client {
                dispatcher: Dispatcher::new("/q", u128::from(id) << 64),
                out: Events::default(),
                inbox: [connected].into(),
                is_offline: false,
                loses_reply: false,
                requests: 0,
            }
        };
        Self {
            clients: [1, 2].map(client),
            znodes: BTreeMap::new(),
            zxid: 0,
            room: usize::MAX,
            allows_writing: true,
        }
    }

    pub(super) fn put(&mut self, name: &str, value: &'static str) {
        let path = ["/q/entries/", name].concat();
        self.write(
            SessionId(0),
            &[Op::create(path, Some(value.into()), CreateMode::Persistent)],
        );
        self.run();
    }

    /// Claims an entry as kazoo does.
    pub(super) fn claim_without_receipt(&mut self, name: &str) {
        let claim = Op::create(["/q/taken/", name].concat(), None, CreateMode::Ephemeral);
        self.write(SessionId(3), &[claim]);
    }

    /// Deletes the znodes whose paths are `wanted`, as an operator does.
    pub(super) fn delete(&mut self, wanted: impl Fn(&str) -> bool) {
        let paths = self.znodes.keys().filter(|path| wanted(path));
        self.write(
            SessionId(0),
            &Vec::from_iter(paths.map(|path| Op::delete(path, -1))),
        );
        self.run();
    }

    pub(super) fn take(&mut self, client: usize, id: u64) {
        self.clients[client].dispatcher.take(id, "worker");
        self.run();
    }

    pub(super) fn release(&mut self, client: usize, id: u64, verdict: Verdict) {
        let Client {
            dispatcher, out, ..
        } = &mut self.clients[client];
        dispatcher.release(id, verdict, out);
        dispatcher.flush(out);
        self.run();
    }

    /// Takes the events of a client's workers.
    pub(super) fn events(&mut self, client: usize) -> Vec<JobEvent> {
        let events = self.clients[client].out.events.drain(..);
        events.map(|(_, event)| event).collect()
    }

    pub(super) fn children(&self, parent: &str) -> Vec<&str> {
        let paths = self
            .znodes
            .keys()
            .filter(|child| path::parent(child) == parent);
        paths.map(|path| path::name(path)).collect()
    }

    /// Runs until nothing is left to do. Requests go first, as resent ones do after a reconnect.
    pub(super) fn run(&mut self) {
        for _ in 0..100_000 {
            if !(self.step(0) | self.step(1)) {
                return;
            }
        }
        panic!("the dispatchers do not come to rest");
    }

    pub(super) fn step(&mut self, index: usize) -> bool {
        let client = &mut self.clients[index];
        if client.is_offline {
            return false;
        }
        for request in core::mem::take(&mut client.out.requests) {
            let result = self.answer(SessionId(index as u64 + 1), &request);
            let (client, zxid) = (&mut self.clients[index], Index(self.zxid));
            let outcome = if request.ops().is_some() && core::mem::take(&mut client.loses_reply) {
                Outcome::Unknown
            } else {
                Outcome::Answered(Reply { zxid, result })
            };
            client.requests += 1;
            client.inbox.push_back(Event::Done { id: 0, outcome });
        }
        let Client {
            dispatcher,
            out,
            inbox,
            ..
        } = &mut self.clients[index];
        let event = inbox.pop_front();
        if let Some(event) = &event {
            dispatcher.handle(event, out);
        }
        dispatcher.flush(out);
        event.is_some() || !out.requests.is_empty()
    }

    fn answer(&mut self, session: SessionId, request: &Request) -> Result<Response, Error> {
        Ok(match request {
            Request::AddWatch { .. } => Response::Watching { complete: true },
            Request::Multi(ops) => self.write(session, ops),
            Request::Write(op) => self.write(session, core::slice::from_ref(op)),
            Request::Read(read) => self.read(read)?,
            Request::MultiRead(reads) => {
                Response::Multi(reads.iter().map(|read| self.read(read)).collect())
            }
            Request::List(list) => {
                let mut names = self
                    .children(&list.path)
                    .into_iter()
                    .filter(|name| **name > *list.after);
                let stat = Stat::default();
                let listed = |name: &str| Listed {
                    name: name.into(),
                    stat,
                    data: None,
                };
                let znodes = names
                    .by_ref()
                    .take(list.limit as usize)
                    .map(listed)
                    .collect();
                Response::Page {
                    znodes,
                    stat,
                    more: names.next().is_some(),
                }
            }
            other => panic!("a dispatcher has sent {other:?}"),
        })
    }

    fn read(&self, read: &Read) -> Result<Response, Error> {
        if read.kind == ReadKind::Children {
            let names = self
                .children(&read.path)
                .into_iter()
                .map(String::from)
                .collect();
            return Ok(Response::Children {
                names,
                stat: Stat::default(),
            });
        }
        let (data, stat) = self.znodes.get(&read.path).cloned().ok_or(Error::NoNode)?;
        Ok(Response::Data { data, stat })
    }

    fn write(&mut self, session: SessionId, ops: &[Op]) -> Response {
        let before = self.znodes.clone();
        self.zxid += 1;
        let results = Vec::from_iter(ops.iter().map(|op| self.apply(session, op)));
        if results.iter().any(Result::is_err) {
            self.znodes = before;
            return Response::Multi(results);
        }
        for op in ops {
            let kind = match op {
                Op::Create { .. } => EventKind::NodeCreated,
                Op::Delete { .. } => EventKind::NodeDeleted,
                _ => continue,
            };
            let event = WatchEvent {
                kind,
                path: op.path().into(),
                zxid: Index(self.zxid),
            };
            for client in &mut self.clients {
                client.inbox.push_back(Event::Watch(event.clone()));
            }
        }
        Response::Multi(results)
    }

    fn apply(&mut self, session: SessionId, op: &Op) -> Result<Response, Error> {
        let exists = self.znodes.contains_key(op.path());
        match op {
            Op::Create { .. } if exists => Err(Error::NodeExists),
            Op::Create { mode, .. }
                if mode.is_ephemeral() && self.children("/q/taken").len() >= self.room =>
            {
                Err(Error::QuotaExceeded)
            }
            Op::Create { path, data, .. } => {
                let stat = Stat {
                    czxid: Index(self.zxid),
                    ephemeral_owner: session,
                    ..Stat::default()
                };
                self.znodes.insert(path.clone(), (data.clone(), stat));
                Ok(Response::Created {
                    path: path.clone(),
                    stat: None,
                })
            }
            _ if !exists => Err(Error::NoNode),
            Op::SetData { .. } if !self.allows_writing => Err(Error::NoAuth),
            Op::SetData { path, .. } => {
                let (_, stat) = self.znodes.get_mut(path).unwrap();
                stat.version += 1;
                Ok(Response::Stat(*stat))
            }
            Op::Delete { path, version }
                if ![-1, self.znodes[path].1.version].contains(version) =>
            {
                Err(Error::BadVersion)
            }
            Op::Delete { path, .. } => {
                self.znodes.remove(path);
                Ok(Response::Deleted)
            }
            _ => Ok(Response::Checked),
        }
    }
}
