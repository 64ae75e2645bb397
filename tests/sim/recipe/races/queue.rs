//! A job has one worker, and leaves its queue only by that worker's verdict. The operator may take
//! a job from its worker, whose late verdict must then spare the next one.

use std::collections::BTreeMap;

use otterkeeper_core::base::id::Index;
use otterkeeper_core::client::Event;
use otterkeeper_core::recipe::{Out, Recipe, RecipeStatus};
use otterkeeper_core::request::Request;
use otterkeeper_core::service::path;
use otterkeeper_node::internal::{Dispatcher, JobEvent, Verdict, is_receipt};

use super::client::{AnyClient, Client, any};
use super::explorer::{Scenario, Step, explore};
use super::operator::{Action, Edit, create, without_number};
use super::tree::{Tree, Znode};

const ENTRIES: &str = "/q/entries";
const TAKEN: &str = "/q/taken";
const FAILED: &str = "/q/failed/entries";
const VERDICTS: [Verdict; 3] = [Verdict::Finish, Verdict::GiveBack, Verdict::SetAside];

type Events = Out<(u64, JobEvent)>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Waiting,
    Working,
    /// The worker has given its verdict.
    Releasing,
}

/// The workers of one client. Each takes one job, and ends it with a fixed verdict.
#[derive(Clone, Debug)]
pub(super) struct Pool {
    dispatcher: Dispatcher,
    verdicts: Vec<Verdict>,
    workers: BTreeMap<u64, Phase>,
}

impl Pool {
    pub(super) fn client(path: &str, client: u128, verdicts: &[Verdict]) -> Client<Self> {
        let pool = Self {
            dispatcher: Dispatcher::new(path, client << 8),
            verdicts: verdicts.into(),
            workers: BTreeMap::new(),
        };
        let has_job = |pool: &Self| pool.first(Phase::Working).is_some();
        let client = Client::new(pool, Self::start);
        (0..verdicts.len()).fold(client, |client, _| client.then(has_job, Self::release))
    }

    fn first(&self, phase: Phase) -> Option<u64> {
        let mut workers = self.workers.iter();
        workers.find(|(_, own)| **own == phase).map(|(id, _)| *id)
    }

    fn start(&mut self, out: &mut Events) {
        for id in 0..self.verdicts.len() as u64 {
            self.dispatcher.take(id, "");
            self.workers.insert(id, Phase::Waiting);
        }
        self.flush(out);
    }

    fn release(&mut self, out: &mut Events) {
        let id = self.first(Phase::Working).expect("a worker has a job");
        self.workers.insert(id, Phase::Releasing);
        self.dispatcher.release(id, self.verdicts[id as usize], out);
        self.flush(out);
    }

    fn flush(&mut self, out: &mut Events) {
        self.dispatcher.flush(out);
        for (id, event) in &out.events {
            let previous = match event {
                JobEvent::Taken { .. } => self.workers.insert(*id, Phase::Working),
                _ => self.workers.remove(id),
            };
            assert!(
                previous.is_some(),
                "{event:?} follows a worker's last event"
            );
        }
    }
}

impl Recipe for Pool {
    type Event = (u64, JobEvent);

    fn status(&self) -> RecipeStatus {
        self.dispatcher.status()
    }

    fn handle(&mut self, event: &Event, out: &mut Events) {
        self.dispatcher.handle(event, out);
        self.flush(out);
    }
}

/// An entry that a worker believes it has.
#[derive(Clone, Debug)]
struct Job {
    client: usize,
    worker: u64,
    name: String,
    token: Index,
}

impl Job {
    fn has_claim(&self, tree: &Tree) -> bool {
        let claim = tree.get(&format!("{TAKEN}/{}", self.name));
        claim.is_some_and(|claim| claim.stat.czxid == self.token)
    }

    /// An entry that is younger than the claim is another job with the same name.
    fn entry<'a>(&self, tree: &'a Tree) -> Option<&'a Znode> {
        let entry = tree.get(&format!("{ENTRIES}/{}", self.name));
        entry.filter(|entry| entry.stat.czxid < self.token)
    }
}

#[derive(Clone, Debug)]
struct Queue {
    clients: Vec<Client<Pool>>,
    jobs: Vec<Job>,
    includes: fn(&Edit) -> bool,
}

impl Queue {
    fn new(verdicts: &[&[Verdict]], includes: fn(&Edit) -> bool) -> Self {
        let client = |(client, verdicts): (_, &&[_])| Pool::client("/q", client, verdicts);
        Self {
            clients: (0..).zip(verdicts).map(client).collect(),
            jobs: Vec::new(),
            includes,
        }
    }

    fn verdict(&self, job: &Job) -> Verdict {
        self.clients[job.client].recipe().verdicts[job.worker as usize]
    }

    /// No client takes a job from another one, or from another library.
    fn check_claims(&self, sender: usize, step: &Step) {
        for job in self.jobs.iter().filter(|job| job.client != sender) {
            let has_ended = job.has_claim(step.before) && !job.has_claim(step.after);
            assert!(!has_ended, "a rival has ended {job:?}");
        }
        for znode in step.deleted().filter(|znode| znode.parent() == TAKEN) {
            let is_foreign = znode.is_persistent() && !is_receipt(znode.name());
            assert!(!is_foreign, "a foreign claim is deleted");
        }
    }

    /// An entry is deleted only by its worker's verdict, and is set aside with its latest data.
    /// `Finish` deletes it even if it was edited meanwhile.
    fn check_entries(&self, sender: usize, step: &Step) {
        let mut set_aside = step.created().filter(|znode| znode.parent() == FAILED);
        for entry in step.deleted().filter(|znode| znode.parent() == ENTRIES) {
            let mut jobs = self.jobs.iter();
            let job = jobs.find(|job| job.client == sender && job.name == entry.name());
            let job = job.expect("only a worker deletes its entry");
            let done = (job.worker, JobEvent::Done);
            assert!(self.clients[sender].events.contains(&done) || step.has_fault);
            assert_ne!(self.verdict(job), Verdict::GiveBack);
            assert!(job.entry(step.before).is_some(), "job lost");
            if self.verdict(job) == Verdict::SetAside {
                let copy = set_aside.next().expect("the entry is set aside");
                assert_eq!(without_number(copy.name()), without_number(entry.name()));
                assert_eq!(copy.data, entry.data, "an edit is lost");
            }
        }
        assert!(set_aside.next().is_none(), "a job is copied");
    }

    fn note_event(&mut self, client: usize, worker: u64, event: JobEvent, step: &Step) {
        if let JobEvent::Taken { name, value, token } = event {
            let job = Job {
                client,
                worker,
                name,
                token,
            };
            assert!(job.has_claim(step.after), "{job:?} has no claim");
            assert!(self.jobs.iter().all(|other| other.token != token));
            assert_eq!(job.entry(step.after).expect("it exists").data, value);
            return self.jobs.push(job);
        }
        let is_own = |job: &mut Job| (job.client, job.worker) == (client, worker);
        let job = self.jobs.extract_if(.., is_own).next();
        if event == JobEvent::Done {
            let job = job.expect("the worker had a job");
            assert!(!job.has_claim(step.after));
            let is_deleted = step.has_changed(&format!("{ENTRIES}/{}", job.name));
            let is_deleted = is_deleted || step.has_fault && job.entry(step.after).is_none();
            assert!(is_deleted || self.verdict(&job) == Verdict::GiveBack);
        } else {
            assert!(step.is_edited, "{event:?} has no cause");
        }
    }
}

impl Scenario for Queue {
    const CHILD: &str = "entry-050-";

    fn clients(&mut self) -> Vec<&mut dyn AnyClient> {
        any(&mut self.clients)
    }

    fn includes(&self, edit: &Edit) -> bool {
        (self.includes)(edit)
    }

    fn check(&mut self, step: &Step) {
        if let Some(sender) = step.sender {
            self.check_claims(sender, step);
            self.check_entries(sender, step);
        }
        for client in 0..self.clients.len() {
            for (worker, event) in self.clients[client].events.clone() {
                self.note_event(client, worker, event, step);
            }
        }
        for job in &self.jobs {
            let is_valid = job.has_claim(step.after) && job.entry(step.after).is_some();
            let may_learn = self.clients[job.client].has_request();
            assert!(is_valid || may_learn, "the loss of {job:?} is not noticed");
        }
    }

    fn check_end(&self, step: &Step) {
        let is_free = |entry: &Znode| {
            let claim = format!("{TAKEN}/{}", entry.name());
            step.after.get(&claim).is_none() && entry.stat.num_children == 0
        };
        let has_free_entry = step.after.children(ENTRIES).any(is_free);
        for client in self.clients.iter().filter(|client| !client.is_closed) {
            for phase in client.recipe().workers.values() {
                assert_eq!(*phase, Phase::Waiting);
                assert!(!has_free_entry, "a worker waits beside a free entry");
            }
            let left = step.after.owned_by(client.session).next();
            assert_eq!(left.map(|znode| &znode.path), None, "it is left behind");
        }
    }
}

fn queue_with(entries: usize) -> Vec<Request> {
    let parents = ["/q", ENTRIES, TAKEN, "/q/failed", FAILED].map(|path| create(path, ""));
    let entries = (0..entries).map(|job| create("/q/entries/entry-100-", &format!("job {job}")));
    parents.into_iter().chain(entries).collect()
}

/// Whether it edits an entry, a claim or a receipt. Only an entry can have children.
fn edits_job(edit: &Edit) -> bool {
    edit.path.contains("/entry-") && (edit.action != Action::AddChild || !edit.path.contains(TAKEN))
}

fn deletes_claim_or_receipt(edit: &Edit) -> bool {
    edit.action == Action::Delete && path::parent(&edit.path) == TAKEN
}

#[test]
fn a_job_has_one_worker_whatever_the_operator_does() {
    for verdict in VERDICTS {
        let queue = Queue::new(&[&[verdict], &[Verdict::Finish]], |_| true);
        explore(queue, &queue_with(1), 1, &["Done", "NodeExists"]);
    }
}

#[test]
fn a_worker_copes_with_two_edits() {
    for verdict in VERDICTS {
        let queue = Queue::new(&[&[verdict]], edits_job);
        explore(queue, &queue_with(1), 2, &["Lost", "BadVersion"]);
    }
}

#[test]
fn a_job_may_be_taken_from_one_worker_after_another() {
    let verdicts: [&[_]; 2] = [&[Verdict::Finish], &[Verdict::GiveBack]];
    let queue = Queue::new(&verdicts, deletes_claim_or_receipt);
    explore(queue, &queue_with(1), 2, &["Lost"]);
}

#[test]
fn workers_that_share_requests_do_not_share_jobs() {
    let verdicts = [Verdict::Finish, Verdict::SetAside];
    let queue = Queue::new(&[&verdicts], |_| true);
    explore(queue, &queue_with(2), 1, &["Lost"]);
    let queue = Queue::new(&[&verdicts, &[Verdict::GiveBack]], |_| true);
    explore(queue, &queue_with(2), 0, &["NodeExists"]);
}

#[test]
fn workers_create_a_missing_queue_and_wait_for_an_entry() {
    let queue = Queue::new(&[&[Verdict::SetAside], &[Verdict::Finish]], |_| true);
    explore(queue, &[], 1, &["Taken"]);
}
