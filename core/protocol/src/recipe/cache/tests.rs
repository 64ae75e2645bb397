//! A cache against a tree that changes between any two of its requests.

use alloc::format;

use super::*;
use crate::base::id::Index;
use crate::base::rng::Rng;
use crate::request::Reply;

#[derive(Default)]
struct Server {
    /// The zxid of each znode's last change, which is also its data.
    znodes: BTreeMap<String, u64>,
    zxid: u64,
    /// A longer multi-read is refused.
    limit: usize,
    reads: usize,
}

impl Server {
    fn children(&self, parent: &str) -> Vec<String> {
        let prefix = join(parent, "");
        let later = self.znodes.range(prefix.clone()..);
        let names = later.map_while(|(path, _)| path.strip_prefix(&prefix));
        Vec::from_iter(names.filter(|name| !name.contains('/')).map(String::from))
    }

    fn read(&mut self, read: &Read) -> Result<Response, Error> {
        self.reads += 1;
        let zxid = *self.znodes.get(&read.path).ok_or(Error::NoNode)?;
        let names = self.children(&read.path);
        let stat = Stat {
            mzxid: Index(zxid),
            num_children: names.len() as _,
            ..Stat::default()
        };
        let data = Some(format!("{zxid}").into());
        Ok(match read.kind {
            ReadKind::Children => Response::Children { names, stat },
            _ => Response::Data { data, stat },
        })
    }

    fn reply(&mut self, request: &Request) -> Event {
        let result = match request {
            Request::Read(read) => self.read(read),
            Request::MultiRead(reads) if reads.len() > self.limit => Err(Error::QuotaExceeded),
            Request::MultiRead(reads) => Ok(Response::Multi(
                reads.iter().map(|read| self.read(read)).collect(),
            )),
            _ => Ok(Response::Watching { complete: true }),
        };
        let zxid = Index(self.zxid);
        let outcome = Outcome::Answered(Reply { zxid, result });
        Event::Done { id: 0, outcome }
    }

    fn change(&mut self, path: &str, deletes: bool) -> Option<Event> {
        self.zxid += 1;
        let parent = path::parent(path);
        let kind = if deletes && self.children(path).is_empty() {
            self.znodes.remove(path).map(|_| EventKind::NodeDeleted)?
        } else if parent == "/" || self.znodes.contains_key(parent) {
            let before = self.znodes.insert(path.into(), self.zxid);
            before.map_or(EventKind::NodeCreated, |_| EventKind::NodeDataChanged)
        } else {
            return None;
        };
        let (path, zxid) = (path.into(), Index(self.zxid));
        Some(Event::Watch(WatchEvent { kind, path, zxid }))
    }

    /// Answers until the cache waits, and returns the number of round trips.
    fn settle(&mut self, cache: &mut Cache, out: &mut Out<CacheEvent>) -> usize {
        let mut round_trips = 0;
        while let Some(request) = out.requests.pop() {
            round_trips += 1;
            cache.handle(&self.reply(&request), out);
        }
        round_trips
    }
}

/// Applies the events to the program's own copy, and checks their order.
fn apply(copy: &mut Option<BTreeMap<String, Znode>>, cache: &Cache, out: &mut Out<CacheEvent>) {
    for event in out.events.drain(..) {
        let CacheEvent::Change(change) = event else {
            assert_eq!(event, CacheEvent::Loaded);
            assert_eq!(copy.replace(cache.znodes().clone()), None);
            continue;
        };
        let copy = copy.as_mut().expect("it is loaded first");
        match change {
            TreeChange::Added(path, znode) => {
                assert!(path == "/t" || copy.contains_key(path::parent(&path)));
                assert_eq!(copy.insert(path, znode), None);
            }
            TreeChange::Changed(path, znode) => assert!(copy.insert(path, znode).is_some()),
            TreeChange::Removed(path, _) => {
                assert!(copy.keys().all(|other| path::parent(other) != path));
                assert!(copy.remove(&path).is_some());
            }
        }
    }
}

#[test]
fn the_copy_converges_through_changes_overflows_and_lost_replies() {
    let paths = [
        "/t", "/t/a", "/t/a-b", "/t/a/x", "/t/a/x/y", "/t/a/z", "/t/b", "/t/b/x", "/tb",
    ];
    for seed in 0..500 {
        let mut rng = Rng::new(seed);
        let (mut server, mut cache) = (Server::default(), Cache::new("/t"));
        server.limit = 1 + rng.below(6) as usize;
        let (mut out, mut copy, mut is_deaf) = (Out::default(), None, false);
        cache.follow(&mut out);
        let missed = Event::Missed { path: "/t".into() };
        for step in 0..200 {
            let event = match rng.below(20) {
                0 if mem::take(&mut is_deaf) => Some(missed.clone()),
                1 => {
                    is_deaf |= rng.chance(200);
                    None
                }
                2 => out.requests.pop().map(|_| Event::Done {
                    id: 0,
                    outcome: Outcome::Unknown,
                }),
                3..8 => out.requests.pop().map(|request| server.reply(&request)),
                _ => {
                    let path = paths[rng.below(paths.len() as u64) as usize];
                    let deletes = rng.chance(if step / 40 % 2 == 0 { 200 } else { 950 });
                    server.change(path, deletes).filter(|_| !is_deaf)
                }
            };
            if let Some(event) = event {
                cache.handle(&event, &mut out);
            }
            assert!(out.requests.len() <= 1);
            apply(&mut copy, &cache, &mut out);
        }
        if is_deaf {
            cache.handle(&missed, &mut out);
        }
        while let Some(request) = out.requests.pop() {
            cache.handle(&server.reply(&request), &mut out);
            apply(&mut copy, &cache, &mut out);
        }
        server.znodes.remove("/tb");
        let copy = copy.expect("it is loaded").into_iter();
        let copy = BTreeMap::from_iter(copy.map(|(path, znode)| (path, znode.stat.mzxid.0)));
        assert_eq!(copy, server.znodes, "seed {seed}");
    }
}

#[test]
fn a_load_takes_few_round_trips_and_a_change_one_read() {
    let (mut server, mut cache) = (Server::default(), Cache::new("/t"));
    server.limit = usize::MAX;
    server.change("/t", false);
    for folder in 0..100 {
        server.change(&format!("/t/{folder}"), false);
        for leaf in 0..10 {
            server.change(&format!("/t/{folder}/{leaf}"), false);
        }
    }
    let mut out = Out::default();
    cache.follow(&mut out);
    assert_eq!(server.settle(&mut cache, &mut out), 6);
    assert_eq!(cache.znodes().len(), 1_101);
    for (path, deletes) in [("/t", false), ("/t/7/new", false), ("/t/7/3", true)] {
        server.reads = 0;
        cache.handle(&server.change(path, deletes).unwrap(), &mut out);
        assert_eq!((server.settle(&mut cache, &mut out), server.reads), (1, 1));
    }
}
