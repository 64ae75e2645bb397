//! A retry moves each set-aside entry back once, with its priority and its latest data, unless a
//! worker has claimed it.

use otterkeeper_client::internal::{Retry, RetryEvent};
use otterkeeper_core::recipe::RecipeStatus;
use otterkeeper_core::request::{Error, Request};
use otterkeeper_node::internal::Verdict;

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};
use super::operator::{create, without_number};
use super::queue::Pool;

const ENTRIES: &str = "/q/entries";
const FAILED: &str = "/q/failed/entries";
const CLAIMS: &str = "/q/failed/taken";

#[derive(Clone, Debug)]
struct Retries {
    clients: Vec<Client<Retry>>,
    /// Workers on the queue of failed entries.
    workers: Vec<Client<Pool>>,
    /// How many entries each retry has left to a worker.
    claimed: Vec<usize>,
    /// How many retries have emitted their last event.
    ended: usize,
}

impl Retries {
    fn new(retries: u128, workers: &[Verdict]) -> Self {
        let retry = |client| Client::new(Retry::new("/q", client), Retry::start);
        let worker = |verdict: &Verdict| Pool::client("/q/failed", 9, &[*verdict]);
        Self {
            clients: (0..retries).map(retry).collect(),
            workers: workers.iter().map(worker).collect(),
            claimed: vec![0; retries as usize],
            ended: 0,
        }
    }
}

impl Scenario for Retries {
    const CHILD: &str = "entry-050-";
    const PATHS: &[&str] = &["/q/failed/taken/entry-100-0000000000"];

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        let mut clients = any(&mut self.clients);
        clients.extend(any(&mut self.workers));
        clients
    }

    fn check(&mut self, step: &Step) {
        let events = self.clients.iter().flat_map(|client| &client.events);
        let last =
            events.filter(|event| matches!(event, RetryEvent::Done | RetryEvent::Failed(..)));
        self.ended += last.count();
        let Some(sender) = step.sender.filter(|sender| *sender < self.clients.len()) else {
            return;
        };
        let mut copies = step.created().filter(|znode| znode.parent() == ENTRIES);
        // The marker ends with its session.
        let deleted = Vec::from_iter(step.deleted().filter(|znode| znode.is_persistent()));
        for entry in &deleted {
            assert_eq!(entry.parent(), FAILED);
            let claim = step.before.get(&format!("{CLAIMS}/{}", entry.name()));
            assert!(claim.is_none(), "a claimed entry is moved");
            let copy = copies.next().expect("a deleted entry is moved");
            assert_eq!(without_number(copy.name()), without_number(entry.name()));
            assert_eq!(copy.data, entry.data, "an edit is lost");
        }
        assert!(copies.next().is_none(), "an entry is copied");

        let (mut moved, mut is_unknown) = (0, false);
        for event in &self.clients[sender].events {
            match event {
                RetryEvent::Moved => moved += 1,
                RetryEvent::Claimed => self.claimed[sender] += 1,
                RetryEvent::Done if !step.is_edited => {
                    assert!(step.after.children(FAILED).count() <= self.claimed[sender]);
                }
                RetryEvent::Done => {
                    let entries = step.after.children(FAILED);
                    let left = entries.filter(|entry| entry.data.starts_with("job"));
                    assert!(left.count() <= self.claimed[sender], "an entry is skipped");
                }
                RetryEvent::Failed(error, _) => {
                    assert!(step.is_edited, "{event:?}");
                    is_unknown = *error == Error::OutcomeUnknown;
                }
            }
        }
        assert!(moved == deleted.len() || is_unknown && moved == 0);
    }

    fn check_end(&self, _step: &Step) {
        assert_eq!(self.ended, self.clients.len());
        for client in &self.clients {
            assert_eq!(client.status(), RecipeStatus::Idle);
        }
    }
}

fn failed_entries() -> Vec<Request> {
    let mut setup = Vec::from(["/q", "/q/failed", FAILED].map(|path| create(path, "")));
    setup.push(create("/q/failed/entries/entry-100-", "job 0"));
    setup.push(create("/q/failed/entries/entry-200-", "job 1"));
    setup
}

#[test]
fn competing_retries_move_each_entry_once() {
    let mut setup = failed_entries();
    setup.extend([create(ENTRIES, ""), create(CLAIMS, "")]);
    explore(Retries::new(2, &[]), &setup, 1, &["BadVersion", "Claimed"]);
}

#[test]
fn a_retry_creates_what_is_missing() {
    let expected = ["Moved", "Failed(OutcomeUnknown", "Failed(SessionExpired"];
    explore(Retries::new(1, &[]), &failed_entries(), 1, &expected);
}

#[test]
fn a_retry_leaves_an_entry_to_its_worker() {
    let mut setup = failed_entries();
    setup.extend([create(ENTRIES, ""), create(CLAIMS, "")]);
    explore(Retries::new(1, &[Verdict::Finish]), &setup, 0, &["Claimed"]);
}
