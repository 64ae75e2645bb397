use alloc::vec::Vec;

use super::*;

const PORT: u16 = 8080;

/// Under the smallest budget, with sockets on which nothing happens.
struct Server {
    connections: Unidentified,
    verdicts: Vec<(u64, Verdict)>,
    awaits_server: bool,
}

fn at(ms: u64) -> Time {
    Time(0) + Span::from_ms(ms)
}

fn origin(host: u8) -> Origin {
    Origin {
        address: [10, 0, 0, host].into(),
        is_plain_request: false,
    }
}

impl Server {
    fn new() -> Self {
        let mut connections = Unidentified::default();
        connections.set_share(Some(16 << 20));
        Self {
            connections,
            verdicts: Vec::new(),
            awaits_server: false,
        }
    }

    fn accept(&mut self, host: u8) -> TicketId {
        self.connections
            .insert(PORT, Stage::Accepted, origin(host), at(0))
    }

    /// Returns whether a new connection gets a slot for its HTTP request at once.
    fn connect(&mut self, host: u8, is_plain_request: bool) -> bool {
        let (id, mut has_place) = (self.accept(host), false);
        let next = (Stage::PlainHttp, is_plain_request);
        self.connections
            .advance(id, next, at(0), &mut |_, _| has_place = true);
        has_place
    }

    fn socket(&self) -> impl Fn(TicketId) -> SocketState + use<> {
        let state = SocketState {
            awaits_server: self.awaits_server,
            since_sent: None,
        };
        move |_| state
    }

    fn enforce(&mut self, ms: u64) -> Vec<(u64, Verdict)> {
        let socket = self.socket();
        let act = &mut |id: TicketId, verdict| self.verdicts.push((id.0, verdict));
        self.connections.enforce(at(ms), &socket, act);
        core::mem::take(&mut self.verdicts)
    }

    fn make_way(&mut self, candidates: Candidates<'_>, ms: u64) -> Option<u64> {
        let (socket, mut closed) = (self.socket(), None);
        let act = &mut |id: TicketId, _| closed = closed.or(Some(id.0));
        self.connections
            .make_way((PORT, candidates), at(ms), &socket, act);
        closed
    }
}

#[test]
fn one_origin_leaves_a_quarter_of_the_places_to_others() {
    let mut server = Server::new();
    assert_eq!(server.connections.limit(Stage::PlainHttp), 42);
    let mut admitted = |host, is_plain_request| {
        let attempts = (0..100).filter(|_| server.connect(host, is_plain_request));
        attempts.count()
    };
    assert_eq!(admitted(1, false), 32);
    assert_eq!([admitted(1, true), admitted(2, false)], [4, 4]);
    assert_eq!([admitted(3, false), admitted(4, false)], [2, 0]);
}

#[test]
fn the_oldest_makes_way_for_the_newest_at_a_limited_rate() {
    let mut server = Server::new();
    (0..100).for_each(|_| _ = server.connect(1, false));
    assert_eq!(server.enforce(950), []);
    let replaces = |old, new| [(old, Verdict::Close), (new, Verdict::Proceed)];
    assert_eq!(server.enforce(1_000), replaces(1, 100));
    assert_eq!(server.enforce(1_090), []);
    assert_eq!(server.connections.deadline().as_ms(), 1_095);
    assert_eq!(server.enforce(1_100), replaces(2, 99));
}

#[test]
fn a_connection_that_the_server_keeps_waiting_stays_longer() {
    let mut server = Server::new();
    server.awaits_server = true;
    (0..33).for_each(|_| _ = server.connect(1, false));
    assert_eq!(server.enforce(9_900), []);
    assert_eq!(server.enforce(10_000).len(), 2);
    assert_eq!(server.connections.deadline(), Time::NEVER);
}

#[test]
fn an_overfull_pool_shrinks_at_once() {
    let mut server = Server::new();
    for _ in 0..100 {
        server
            .connections
            .insert(PORT, Stage::PlainHttp, origin(1), at(0));
    }
    assert!(!server.connections.may_idle(PORT, Stage::PlainHttp));
    assert!(!server.connect(2, true));
    let verdicts = server.enforce(1_000);
    assert_eq!(
        verdicts[58..],
        [(59, Verdict::Close), (101, Verdict::Proceed)]
    );
}

#[test]
fn a_newcomer_replaces_the_oldest_candidate() {
    let mut server = Server::new();
    while server.connections.may_accept(PORT) {
        server.accept(1);
    }
    assert_eq!(server.make_way(Candidates::Accepted, 950), None);
    assert_eq!(server.make_way(Candidates::Accepted, 1_000), Some(1));
    assert!(server.connections.may_accept(PORT));
    let holds = |id: TicketId| id.0 > 7;
    assert_eq!(server.make_way(Candidates::Holding(&holds), 1_000), Some(8));
}

#[test]
fn half_of_the_places_are_kept_alive() {
    let mut server = Server::new();
    for _ in 0..32 {
        server
            .connections
            .insert_idle(PORT, Stage::PlainHttp, origin(1), at(0));
    }
    (0..2).for_each(|_| assert!(!server.connect(1, false)));
    assert_eq!(server.enforce(1_000)[0], (22, Verdict::Close));
    assert_eq!(server.enforce(10_000)[0], (1, Verdict::Close));
}
