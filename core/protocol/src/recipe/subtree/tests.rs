//! Walks and edits, against a server that has only paths and answers each round backwards.

use alloc::collections::BTreeSet;
use alloc::{format, vec};

use super::*;
use crate::base::id::Index;
use crate::request::{Listed, Op, Response, Stat};

const PAGE: usize = 400;

struct Server {
    paths: BTreeSet<String>,
    closed: Option<&'static str>,
    most_operations: usize,
    /// Another client's change, just before the first write.
    rival: Option<fn(&mut BTreeSet<String>)>,
    round_trips: usize,
}

fn children<'a>(paths: &'a BTreeSet<String>, parent: &'a str) -> impl Iterator<Item = &'a String> {
    let below = paths.range(format!("{parent}/")..format!("{parent}0"));
    below.filter(move |child| path::parent(child) == parent)
}

impl Server {
    /// `/t`, and 1,000 znodes below it with this many children each.
    fn new(width: usize) -> Self {
        let mut paths = vec![String::from("/t")];
        for number in 0..1_000 {
            paths.push(format!("{}/n{}", paths[number / width], number % width));
        }
        Self {
            paths: paths.into_iter().collect(),
            closed: None,
            most_operations: usize::MAX,
            rival: None,
            round_trips: 0,
        }
    }

    fn stat(&self, path: &str) -> Stat {
        Stat {
            num_children: children(&self.paths, path).count() as i32,
            ..Stat::default()
        }
    }

    fn answer(&mut self, request: Request) -> Result<Response, Error> {
        match request {
            Request::List(list) if !self.paths.contains(&list.path) => Err(Error::NoNode),
            Request::List(list) if self.closed == Some(&list.path) => Err(Error::NoAuth),
            Request::List(list) => {
                let all = children(&self.paths, &list.path).map(|child| Listed {
                    name: path::name(child).into(),
                    stat: self.stat(child),
                    data: None,
                });
                let mut znodes = Vec::from_iter(all.filter(|child| {
                    child.name > list.after && child.name.starts_with(&list.prefix)
                }));
                let (more, stat) = (znodes.len() > PAGE, self.stat(&list.path));
                znodes.truncate(PAGE);
                Ok(Response::Page { znodes, stat, more })
            }
            Request::Multi(ops) if ops.len() > self.most_operations => {
                assert!(
                    ops.len() <= 4 * self.most_operations,
                    "a server would hang up"
                );
                Err(Error::MarshallingError)
            }
            Request::Multi(ops) => Ok(Response::Multi(self.transaction(&ops))),
            other => panic!("{other:?}"),
        }
    }

    fn transaction(&mut self, ops: &[Op]) -> Vec<Result<Response, Error>> {
        if let Some(rival) = self.rival.take() {
            rival(&mut self.paths);
        }
        let mut paths = self.paths.clone();
        for (position, op) in ops.iter().enumerate() {
            let error = match op {
                _ if !paths.contains(op.path()) => Error::NoNode,
                Op::SetAcl { .. } => continue,
                _ if children(&paths, op.path()).next().is_some() => Error::NotEmpty,
                _ => {
                    paths.remove(op.path());
                    continue;
                }
            };
            return [vec![Err(Error::Ok); position], vec![Err(error)]].concat();
        }
        self.paths = paths;
        vec![Ok(Response::Checked); ops.len()]
    }

    fn run(
        &mut self,
        start: impl FnOnce(&mut Subtree, &mut Out<SubtreeEvent>),
    ) -> Vec<SubtreeEvent> {
        let (mut subtree, mut out) = (Subtree::new("/t"), Out::default());
        start(&mut subtree, &mut out);
        let mut asked = 0;
        while !out.requests.is_empty() {
            self.round_trips += 1;
            let first = asked;
            asked += out.requests.len();
            let results =
                Vec::from_iter(out.requests.drain(..).map(|request| self.answer(request)));
            for (id, result) in results.into_iter().enumerate().rev() {
                let outcome = Outcome::Answered(Reply {
                    zxid: Index(0),
                    result,
                });
                subtree.answered((first + id) as u64, &outcome, &mut out);
            }
        }
        assert_eq!(subtree.status(), RecipeStatus::Idle);
        out.events
    }

    fn walk(&mut self, walk: Walk) -> Vec<String> {
        match &self.run(|subtree, out| subtree.walk(walk, out))[..] {
            [SubtreeEvent::Found(found), SubtreeEvent::Done] => {
                found.iter().map(|znode| znode.path.clone()).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_walk_takes_a_round_trip_per_level_or_page() {
    for (width, round_trips) in [(3, 6), (1_000, 3)] {
        let mut server = Server::new(width);
        assert_eq!(server.walk(Walk::ALL), Vec::from_iter(server.paths.clone()));
        assert_eq!(server.round_trips, round_trips);
    }
}

#[test]
fn a_walk_keeps_to_its_depth_and_prefix() {
    let walk = |depth, prefix: &str| {
        let prefix = prefix.into();
        Server::new(2).walk(Walk {
            depth,
            prefix,
            ..Walk::ALL
        })
    };
    assert_eq!(walk(0, ""), ["/t"]);
    assert_eq!(walk(2, "n1"), ["/t", "/t/n1", "/t/n1/n0", "/t/n1/n1"]);
}

#[test]
fn a_deletion_outlasts_rivals_and_the_servers_limits() {
    let rivals: [fn(&mut BTreeSet<String>); 3] = [
        |_| {},
        |paths| paths.extend(["/t/n1/new".into()]),
        |paths| drop(paths.pop_last()),
    ];
    for (rival, most_operations) in rivals
        .into_iter()
        .flat_map(|rival| [(rival, 50), (rival, 1_000)])
    {
        let mut server = Server::new(3);
        (server.rival, server.most_operations) = (Some(rival), most_operations);
        assert_eq!(server.run(Subtree::delete).pop(), Some(SubtreeEvent::Done));
        assert!(
            server.paths.is_empty() && server.round_trips <= 25,
            "{}",
            server.round_trips
        );
        assert_eq!(server.run(Subtree::delete), [SubtreeEvent::Done]);
    }
}

#[test]
fn nothing_is_deleted_if_a_part_cannot_be_listed() {
    let mut server = Server::new(3);
    server.closed = Some("/t/n1");
    let refused = SubtreeEvent::Failed(Error::NoAuth, "/t/n1".into());
    assert_eq!(server.run(Subtree::delete), [refused]);
    assert_eq!(server.paths.len(), 1_001);
}

#[test]
fn an_acl_is_set_once_on_each_znode_that_is_left() {
    let mut server = Server::new(3);
    server.rival = Some(|paths| drop(paths.pop_last()));
    let events = server.run(|subtree, out| subtree.edit(Edit::SetAcl(Vec::new()), out));
    let changed = events.iter().map(|event| match event {
        SubtreeEvent::Changed(Reply {
            result: Ok(Response::Multi(results)),
            ..
        }) => results.len(),
        _ => 0,
    });
    assert_eq!(
        (changed.sum::<usize>(), events.last()),
        (1_000, Some(&SubtreeEvent::Done))
    );
}
