//! Operations on a subtree are not atomic, but each covers every znode that exists all the while,
//! touches nothing else, and succeeds despite a few concurrent changes.

use std::collections::BTreeSet;

use otterkeeper_client::internal::{Edit, Subtree, SubtreeEvent, Walk};
use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::request::{Acl, Error};
use otterkeeper_core::service::path;

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};
use super::operator::create;
use super::tree::Znode;

const ROOT: &str = "/top/tree";
const SUBTREE: [&str; 4] = [ROOT, "/top/tree/a", "/top/tree/a/b", "/top/tree/c"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Operation {
    Create,
    Walk,
    /// With this many znodes per transaction.
    Delete(usize),
    SetAcl,
}

#[derive(Clone, Debug)]
struct Operations {
    clients: Vec<Client<Subtree>>,
    operations: Vec<Operation>,
    /// The znodes of the subtree that have existed from the start.
    lasting: BTreeSet<&'static str>,
    /// The znodes that have existed at any time.
    known: BTreeSet<String>,
    /// The znodes that were created below one with the old ACL, and may have inherited it.
    born_early: BTreeSet<String>,
    ended: usize,
}

impl Operations {
    fn new(operations: &[Operation]) -> Self {
        let client = |operation: &Operation| {
            Client::new(Subtree::new(ROOT), |subtree, out| match *operation {
                Operation::Create => subtree.create(out),
                Operation::Walk => subtree.walk(Walk::ALL, out),
                Operation::Delete(batch) => subtree.edit(Edit::Delete(batch), out),
                Operation::SetAcl => subtree.edit(Edit::SetAcl(vec![Acl::open()]), out),
            })
        };
        Self {
            clients: operations.iter().map(client).collect(),
            operations: operations.into(),
            lasting: SUBTREE.into(),
            known: BTreeSet::new(),
            born_early: BTreeSet::new(),
            ended: 0,
        }
    }

    fn check_event(&self, operation: Operation, event: &SubtreeEvent, step: &Step) {
        let has_root = step.after.get(ROOT).is_some();
        match (operation, event) {
            (Operation::Create, SubtreeEvent::Done) => assert!(has_root),
            (Operation::Delete(_), SubtreeEvent::Done) => assert!(!has_root),
            (Operation::SetAcl, SubtreeEvent::Done) => {
                for path in &self.lasting {
                    let acl_version = step.after.get(path).unwrap().stat.aversion;
                    assert_eq!(acl_version, 1, "{path}");
                }
                let mut znodes = step.after.subtree(ROOT);
                let escaped = znodes.find(|znode| {
                    znode.stat.aversion == 0 && self.born_early.contains(&znode.path)
                });
                assert_eq!(escaped.map(|znode| &znode.path), None);
            }
            (Operation::Walk, SubtreeEvent::Found(found)) => {
                let mut paths = BTreeSet::new();
                for path in found.iter().map(|znode| &*znode.path) {
                    assert!(path == ROOT || paths.contains(path::parent(path)));
                    assert!(self.known.contains(path) && paths.insert(path));
                }
                assert!(paths.is_superset(&self.lasting), "{paths:?}");
            }
            (Operation::Walk | Operation::SetAcl, SubtreeEvent::Failed(Error::NoNode, _)) => {
                assert!(!has_root);
            }
            (_, SubtreeEvent::Failed(Error::OutcomeUnknown, _)) => assert!(step.has_fault),
            (_, SubtreeEvent::Done | SubtreeEvent::Changed(_)) => {}
            _ => panic!("{operation:?} emits {event:?}"),
        }
    }
}

impl Scenario for Operations {
    const PATHS: &[&str] = &[ROOT, "/top/tree/a"];

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn check(&mut self, step: &Step) {
        self.lasting.retain(|path| {
            step.before
                .get(path)
                .is_some_and(|znode| step.after.contains(znode))
        });
        self.known
            .extend(step.before.znodes().map(|znode| znode.path.clone()));
        for znode in step.created() {
            let parent = step
                .after
                .get(znode.parent())
                .filter(|_| znode.path != ROOT);
            let is_old = |parent: &Znode| {
                let is_original = self.lasting.contains(&*parent.path);
                parent.stat.aversion == 0 && (is_original || self.born_early.contains(&parent.path))
            };
            if parent.is_some_and(is_old) {
                self.born_early.insert(znode.path.clone());
            } else {
                self.born_early.remove(&znode.path);
            }
        }
        for znode in step.before.znodes().filter(|_| step.sender.is_some()) {
            if path::parent(&znode.path) == "/" || znode.name() == "treeless" {
                let after = step.after.get(&znode.path).map(|after| after.stat.aversion);
                assert_eq!(after, Some(0), "{} is outside the subtree", znode.path);
            }
        }
        for (client, operation) in self.clients.iter().zip(&self.operations) {
            for event in &client.events {
                self.check_event(*operation, event, step);
                let is_last = matches!(event, SubtreeEvent::Done | SubtreeEvent::Failed(..));
                self.ended += usize::from(is_last);
            }
        }
    }

    fn check_end(&self, _step: &Step) {
        assert_eq!(self.ended, self.clients.len());
        for client in &self.clients {
            assert_eq!(client.status(), RecipeStatus::Idle);
        }
    }
}

fn run(operations: &[Operation], edits: usize, expected: &[&'static str]) {
    let paths = ["/top", "/top/treeless"].into_iter().chain(SUBTREE);
    let setup = Vec::from_iter(paths.map(|path| create(path, "")));
    explore(Operations::new(operations), &setup, edits, expected);
}

#[test]
fn a_path_is_created_although_its_parents_come_and_go() {
    let operations = Operations::new(&[Operation::Create; 2]);
    explore(operations, &[], 2, &["NodeExists"]);
}

#[test]
fn a_walk_finds_every_lasting_znode() {
    run(&[Operation::Walk], 2, &["Found", "Failed(NoNode"]);
    run(&[Operation::Walk, Operation::Delete(1)], 0, &["Found"]);
}

#[test]
fn a_deletion_ends_without_the_subtree() {
    run(
        &[Operation::Delete(2)],
        2,
        &["NotEmpty", "NoNode", "OutcomeUnknown"],
    );
    run(
        &[Operation::Delete(1), Operation::Delete(2)],
        0,
        &["NoNode"],
    );
}

#[test]
fn every_lasting_znode_gets_the_acl() {
    run(&[Operation::SetAcl], 2, &["NoNode"]);
    run(&[Operation::SetAcl, Operation::Delete(1)], 0, &["NoNode"]);
}
