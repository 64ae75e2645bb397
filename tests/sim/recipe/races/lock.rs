//! Locks, semaphores and elections admit contenders in order of arrival, and no more than their
//! limit. If the operator deletes a holder's znode, the next one may start, but the first learns
//! of its loss, and its token is the lower one.

use core::fmt::Debug;

use otterkeeper_core::recipe::election::Election;
use otterkeeper_core::recipe::fence::Fence;
use otterkeeper_core::recipe::lock::{Kind, Lock};
use otterkeeper_core::recipe::{Recipe, RecipeStatus};

use super::client::{AnyClient, Client, always, any, is_holding};
use super::explorer::{Scenario, Step, explore};
use super::operator::{Action, Edit, create};
use super::tree::{Tree, Znode};

const PATH: &str = "/lock";

#[derive(Clone, Debug)]
struct Contenders<R: Recipe<Event: Clone + Debug>> {
    clients: Vec<Client<R>>,
    /// Whether each client has held the lock, or may give up without it.
    is_served: Vec<bool>,
    fence: Fence,
}

impl<R: Recipe<Event: Clone + Debug>> Contenders<R> {
    fn new(clients: impl Into<Vec<Client<R>>>) -> Self {
        let clients = clients.into();
        Self {
            is_served: vec![false; clients.len()],
            clients,
            fence: Fence::default(),
        }
    }

    fn first_may_give_up(mut self) -> Self {
        self.is_served[0] = true;
        self
    }
}

fn contenders(tree: &Tree) -> impl Iterator<Item = &Znode> {
    tree.children(PATH)
        .filter(|znode| znode.name().contains("lock"))
}

fn is_reader(contender: &Znode) -> bool {
    contender.name().contains("__rlock__")
}

fn limit(contender: &Znode) -> usize {
    let mut limits = 2..=3;
    let limit = limits.find(|limit| contender.name().contains(&format!("__limit{limit}__")));
    limit.unwrap_or(1)
}

/// The manual's rule, given which contenders precede this one.
fn may_hold(tree: &Tree, own: &Znode, precedes: impl Fn(&Znode) -> bool) -> bool {
    let conflicts = |other: &&Znode| precedes(other) && !(is_reader(own) && is_reader(other));
    let limits = Vec::from_iter(contenders(tree).filter(conflicts).map(limit));
    limits.iter().all(|limit| limits.len() < *limit) && limits.len() < limit(own)
}

impl<R: Recipe<Event: Clone + Debug> + Clone + Debug> Scenario for Contenders<R> {
    /// A contender of another library.
    const CHILD: &str = "_c_other-lock-";

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    /// With three contenders, the operator only deletes the first. All edits would take too long.
    fn includes(&self, edit: &Edit) -> bool {
        self.clients.len() < 3
            || edit.action == Action::Delete && edit.path.ends_with("__0000000000")
    }

    fn check(&mut self, step: &Step) {
        for (client, is_served) in self.clients.iter().zip(&mut self.is_served) {
            let mut znodes = step.after.owned_by(client.session);
            let own = znodes.next();
            assert!(znodes.next().is_none(), "a contender has two znodes");
            match (client.status(), own) {
                (RecipeStatus::Holding { token }, Some(own)) => {
                    assert_eq!(token, Some(own.stat.czxid));
                    let is_older = |other: &Znode| other.stat.czxid < own.stat.czxid;
                    assert!(may_hold(step.after, own, is_older), "too many holders");
                    if !is_reader(own) && limit(own) == 1 {
                        assert_eq!(self.fence.admit(own.stat.czxid), Ok(()));
                    }
                }
                (RecipeStatus::Holding { .. }, None) => {
                    assert!(step.is_edited, "a holder has no znode");
                    assert!(client.has_request(), "a holder has not noticed its loss");
                }
                (RecipeStatus::Waiting, Some(own)) if !client.has_request() => {
                    // A znode that the operator has recreated keeps its sequence number.
                    let may_precede =
                        |other: &Znode| other.stat.czxid < own.stat.czxid || other.is_persistent();
                    assert!(!may_hold(step.after, own, may_precede), "it waits in vain");
                }
                _ => {}
            }
            *is_served |= is_holding(client.recipe());
        }
        if let Some(sender) = step.sender {
            if let Some(path) = self.clients[sender].recipe().held_znode() {
                let znode = step.after.get(&path);
                assert!(znode.is_some(), "it holds the lock without a znode");
            }
            for znode in step.deleted() {
                let name = format!("{sender:032x}");
                assert!(znode.name().starts_with(&name), "it has deleted a rival");
            }
        }
    }

    fn check_end(&self, step: &Step) {
        let is_blocked = contenders(step.after).any(Znode::is_persistent);
        for (client, is_served) in self.clients.iter().zip(&self.is_served) {
            if !(client.is_closed || is_blocked && client.status() == RecipeStatus::Waiting) {
                assert_eq!(client.status(), RecipeStatus::Idle);
                assert!(is_served, "a contender has given up");
                assert_eq!(step.after.owned_by(client.session).count(), 0);
            }
        }
    }
}

fn lock(client: u128, kind: Kind) -> Lock {
    Lock::new(PATH, kind, client, "".into())
}

fn holder(lock: Lock) -> Client<Lock> {
    Client::new(lock, Lock::acquire).then(is_holding, Lock::release)
}

#[test]
fn an_exclusive_lock_has_one_holder() {
    let first = holder(lock(0, Kind::Exclusive));
    let second = holder(lock(1, Kind::Exclusive).temporary(true));
    explore(Contenders::new([first, second]), &[], 1, &["Lost"]);
}

#[test]
fn readers_share_a_lock_but_not_with_a_writer() {
    let kinds = [(0, Kind::Read), (1, Kind::Write), (2, Kind::Read)];
    let clients = kinds.map(|(client, kind)| holder(lock(client, kind)));
    explore(Contenders::new(clients), &[create(PATH, "")], 1, &["Lost"]);
}

#[test]
fn a_semaphore_keeps_the_smallest_limit() {
    let limits = [(0, 2), (1, 2), (2, 3)];
    let clients = limits.map(|(client, limit)| holder(lock(client, Kind::Exclusive).limit(limit)));
    explore(Contenders::new(clients), &[create(PATH, "")], 1, &["Lost"]);
}

#[test]
fn a_contender_may_give_up_or_start_again_at_any_time() {
    let trying = Client::new(lock(0, Kind::Exclusive), Lock::try_acquire);
    let returning = Client::new(lock(0, Kind::Exclusive), Lock::acquire)
        .then(always, Lock::release)
        .then(always, Lock::acquire);
    for first in [trying, returning] {
        let first = first.then(is_holding, Lock::release);
        let scenario = Contenders::new([first, holder(lock(1, Kind::Exclusive))]);
        let setup = [create(PATH, "")];
        explore(scenario.first_may_give_up(), &setup, 1, &["Released"]);
    }
}

#[test]
fn an_election_has_one_leader() {
    let clients = [0, 1].map(|client| {
        let election = Election::new(PATH, client, String::new());
        Client::new(election, Election::stand).then(is_holding, Election::withdraw)
    });
    explore(
        Contenders::new(clients),
        &[create(PATH, "")],
        1,
        &["Deposed"],
    );
}
