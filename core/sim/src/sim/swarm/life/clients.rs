//! A writer and a reader on every machine, and what their replies must satisfy.

use alloc::string::String;
use alloc::{format, vec};

use super::World;
use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::config::FEATURE_LEVEL;
use crate::node::NodeInput;
use crate::request::{Connect, CreateMode, Op, Reply, Request};
use crate::sim::Property;

#[derive(Default)]
pub(super) struct Client {
    conn: Option<ConnId>,
    has_session: bool,
    /// While a request waits: the last zxid that its cluster had acknowledged before it.
    floor: Option<Index>,
    next_at: Time,
}

/// What one cluster has acknowledged.
#[derive(Clone, Copy, Default)]
pub(super) struct Writes {
    zxid: Index,
    pub(super) count: i32,
    pub(super) last_at: Time,
}

const WRITER: usize = 0;

/// The inputs that open a connection and a session.
fn connect(conn: ConnId) -> [NodeInput; 2] {
    let connect = Connect {
        session: SessionId(0),
        password: [0; 16],
        timeout_ms: 30_000,
        last_zxid: Index(0),
        read_only: false,
        replaces: None,
    };
    let address = String::new();
    [
        NodeInput::ClientOpened { conn, address },
        NodeInput::client(conn, 0, Request::Connect(connect)),
    ]
}

impl World {
    pub(super) fn run_clients(&mut self, id: NodeId) {
        let (now, server) = (self.now, self.server(id));
        let Some(view) = server.view() else { return };
        // Steady writes at the leader keep a slow learner from ever being level with it.
        let pause = Span::from_ms(if view.leader() == Some(id) { 100 } else { 700 });
        let writes = server.cluster().and_then(|it| self.writes.get(&it));
        let floor = writes.map_or(Index(0), |it| it.zxid);
        let Some(run) = &mut self.server_mut(id).run else {
            return;
        };
        for (place, client) in run.clients.iter_mut().enumerate() {
            if client.floor.is_some() || now < client.next_at {
                continue;
            }
            (client.floor, client.next_at) = (Some(floor), now + pause);
            let Some(conn) = client.conn else {
                let conn = client.conn.insert(ConnId(now.0 + place as u64));
                run.inbox.extend(connect(*conn));
                continue;
            };
            let request = if place == WRITER {
                Request::Write(Op::set_data("/", None, -1))
            } else {
                Request::Sync { path: "/".into() }
            };
            run.inbox.push(NodeInput::client(conn, 0, request));
        }
    }

    /// Has a member store 700 KB, which take over a minute on a narrow link.
    pub(super) fn add_ballast(&mut self, id: NodeId) -> super::Flow {
        let conn = ConnId(self.now.0 + 2);
        if let Some(run) = &mut self.server_mut(id).run {
            run.inbox.extend(connect(conn));
        }
        self.pass(Span::from_ms(500))?;
        let create = |number| {
            Op::create(
                format!("/{number}"),
                Some(vec![0; 1_000].into()),
                CreateMode::Persistent,
            )
        };
        if let Some(run) = &mut self.server_mut(id).run {
            run.inbox
                .extend((0..700).map(|it| NodeInput::client(conn, 0, Request::Write(create(it)))));
        }
        self.pass(Span::from_ms(3_000))
    }

    /// Takes a reply, or the end of a connection.
    pub(super) fn replied(&mut self, id: NodeId, conn: ConnId, reply: Option<&Reply>) {
        let Some(run) = &mut self.server_mut(id).run else {
            return;
        };
        let Some(place) = run.clients.iter().position(|it| it.conn == Some(conn)) else {
            return;
        };
        let client = &mut run.clients[place];
        let floor = client.floor.take().unwrap_or_default();
        let had_session = core::mem::replace(&mut client.has_session, reply.is_some());
        match reply {
            None => client.conn = None,
            Some(reply) if !had_session || reply.result.is_err() => {}
            Some(reply) if reply.zxid < floor => {
                let text = format!(
                    "member {id} answered as of {}, after {floor} was acknowledged",
                    reply.zxid
                );
                self.breach(Property::NoStaleReads, text);
            }
            Some(reply) if place == WRITER => self.acknowledged(id, reply.zxid),
            Some(_) => {}
        }
    }

    fn acknowledged(&mut self, id: NodeId, zxid: Index) {
        let server = self.server(id);
        let Some((cluster, view)) = server.cluster().zip(server.view()) else {
            return;
        };
        let level = view.machine().features();
        if level != FEATURE_LEVEL {
            let text =
                format!("a new cluster is at level {level}, below what all founders support");
            self.breach(Property::FeatureLevelSupported, text);
        }
        if *self.main.get_or_insert(cluster) == cluster {
            self.check_has_zookeepers_data(id);
        } else if self.may_split.is_none() {
            let text = format!("server {id} acknowledged a write in a second cluster");
            self.breach(Property::OneHistory, text);
        }
        let writes = self.writes.entry(cluster).or_default();
        *writes = Writes {
            zxid: writes.zxid.max(zxid),
            count: writes.count + 1,
            last_at: self.now,
        };
    }
}
