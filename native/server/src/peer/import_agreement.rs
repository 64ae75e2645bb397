//! Servers that were started in place of ZooKeeper's. Each reports in its greetings how far its ZooKeeper got. Once a voter has
//! greeted all others in one round, and `import_rules::choose` picks it, it imports its data as a provisional cluster. The leader of
//! that cluster adds the other servers of the ensemble.
//!
//! Safety does not rest on the reports staying true: only one provisional cluster can win a majority, and a server whose
//! ZooKeeper has gone on after an import refuses to join it.

use core::cell::{Cell, OnceCell, RefCell};
use core::time::Duration;
use std::collections::BTreeMap;

use futures_util::future::join_all;
use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::base::time::Span;
use otterkeeper_node::members::{Change, Member, MemberRole};
use otterkeeper_node::node::{Admin, Inheritance, Objection};
use tokio::sync::{Mutex, Notify};
use tokio::time::{sleep, timeout};

use super::Peers;
use super::forming::GREET_EVERY;
use super::wire::handshake::{Hello, Process};
use crate::driver::NodeHandle;
use crate::storage::import_rules::{
    self, AFTER_A_RERUN, Fingerprint, Import, Position, Record, Report,
};
use crate::storage::new_cluster;

/// The longest pause between two rounds of greetings while voters are missing. It is long because ZooKeeper's leader logs an
/// error for each greeting. A server that starts greets the others, which begins their next round at once.
const COMPARE_EVERY: Duration = Duration::from_secs(10);
/// Time between two looks at this member's own state.
const POLL: Duration = Duration::from_millis(20);
/// Time before a server that could not be added is tried again.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// What a server without a cluster brings to a swap.
pub(crate) struct Contribution {
    pub(crate) report: Report,
    pub(crate) files: Fingerprint,
    /// HOST:PORT of the ensemble's observers.
    pub(crate) observers: BTreeMap<NodeId, String>,
}

#[derive(Default)]
pub(super) struct Swap {
    own: OnceCell<Contribution>,
    /// Each voter's last reply to a greeting, or why it was refused. Only replies are compared, because they come from the
    /// addresses in the settings.
    replies: RefCell<BTreeMap<NodeId, Result<Hello, String>>>,
    /// The process of each voter that has greeted this server, and whether it had a cluster.
    greeters: RefCell<BTreeMap<NodeId, (Option<Process>, bool)>>,
    /// Notified when a new round of greetings may have another outcome.
    news: Notify,
    round_ended: Notify,
    /// The last pause between two rounds. It starts short after news, in case a busy server has replied too late.
    pause: Cell<Duration>,
    /// Held while a server is added, because the members change one at a time.
    adding: Mutex<()>,
}

enum Verdict {
    Chosen(NodeId, Position),
    Missing(Vec<String>),
    Unsafe(String),
}

/// Why a voter's report is missing.
enum NoReport<'a> {
    /// It has not replied yet.
    Silent,
    Because(&'a str),
}

impl Peers {
    /// Makes this server take part in a swap. Call it before `dial`.
    pub(crate) fn contribute(&self, contribution: Contribution) {
        // A process starts once.
        let _ = self.0.swap.own.set(contribution);
    }

    /// This server's contribution, until it belongs to a cluster or waits for an operator to add it to one.
    fn contribution(&self) -> Option<&Contribution> {
        let identity = self.0.identity.borrow();
        let is_free = identity.cluster.is_none() && identity.contacts.is_empty();
        self.0.swap.own.get().filter(|_| is_free)
    }

    pub(super) fn report(&self) -> Option<Report> {
        Some(self.contribution()?.report.clone())
    }

    /// Whether this server or another voter has ZooKeeper's data. Otherwise the servers form a cluster as usual.
    pub(super) fn is_swapping(&self) -> bool {
        let has_data = |report: &Report| *report != Report::Empty;
        let replies = self.0.swap.replies.borrow();
        let mut replies = replies.values().flatten();
        self.contribution().is_some_and(|own| {
            has_data(&own.report)
                || replies.any(|it| it.import.is_some() || it.report.as_ref().is_some_and(has_data))
        })
    }

    /// Whether dialling a peer is pointless, because one of the two has yet to be added. The peer may still be ZooKeeper.
    pub(super) fn holds_back_from(&self, to: NodeId) -> bool {
        let members = self.0.members.borrow();
        let is_adding = self.is_provisional()
            && self.import().is_some()
            && members.member(self.own_id()).is_some();
        self.is_swapping() || is_adding && members.member(to).is_none()
    }

    pub(super) fn import(&self) -> Option<Import> {
        Some(self.0.identity.borrow().swap.as_ref()?.import.clone())
    }

    /// Whether the server is one of the ensemble's observers and no member, so that it must not be offered as a voter.
    pub(super) fn awaits_observer(&self, id: NodeId) -> bool {
        let is_observer = self
            .import()
            .is_some_and(|it| it.observers.contains_key(&id));
        is_observer && self.0.members.borrow().member(id).is_none()
    }

    /// Greets a server, and keeps its reply for the comparison.
    pub(super) async fn ask_for_report(&self, id: NodeId, address: &str) {
        let reply = self.try_greet(id, address).await.transpose();
        if let Some(Ok(hello)) = &reply {
            self.greeted(hello);
        }
        let mut replies = self.0.swap.replies.borrow_mut();
        match reply {
            Some(reply) => replies.insert(id, reply),
            None => replies.remove(&id),
        };
    }

    /// Begins a new round of greetings if the sender of `hello` has started or imported since its last one.
    pub(super) fn note_greeter(&self, hello: &Hello) {
        if self.contribution().is_none() || !self.0.listed.contains_key(&hello.from) {
            return;
        }
        let now = (hello.process.clone(), hello.cluster.is_some());
        let mut greeters = self.0.swap.greeters.borrow_mut();
        if greeters.insert(hello.from, now.clone()) != Some(now) {
            self.0.swap.pause.take();
            self.greet_now();
        }
    }

    /// Greets all other voters once, and waits until the next round is due.
    pub(super) async fn compare_once(&self) {
        let swap = &self.0.swap;
        let others = self.0.listed.iter().filter(|(id, _)| **id != self.own_id());
        let round = join_all(others.map(|(id, address)| self.ask_for_report(*id, address)));
        tokio::select! {
            biased;
            // A greeting to a machine that was down would hold the round up.
            () = swap.news.notified() => return,
            _ = round => swap.round_ended.notify_one(),
        }
        if self.is_swapping() {
            let is_stuck =
                self.invitation().is_none() && !matches!(self.verdict(), Verdict::Chosen(..));
            if let Some(sentence) = self
                .waits_for_swap()
                .filter(|_| is_stuck && 1 < self.0.listed.len())
            {
                self.0.warnings.warn(&sentence);
            }
            let longest = self.invitation().map_or(COMPARE_EVERY, |_| GREET_EVERY);
            let pause = (2 * swap.pause.get()).clamp(GREET_EVERY, longest);
            swap.pause.set(pause);
            // Either way the next round is due.
            let _ = timeout(pause, swap.news.notified()).await;
        }
    }

    /// Ends the pause between two rounds of greetings.
    pub(super) fn greet_now(&self) {
        self.0.swap.news.notify_one();
    }

    /// The voter that has replied as a member of an imported cluster, if there is one.
    fn invitation(&self) -> Option<NodeId> {
        let replies = self.0.swap.replies.borrow();
        let member = replies.values().flatten().find(|it| it.import.is_some());
        member.map(|hello| hello.from)
    }

    fn verdict(&self) -> Verdict {
        let replies = self.0.swap.replies.borrow();
        let (mut reports, mut missing) = (BTreeMap::new(), Vec::new());
        for (id, address) in &self.0.listed {
            let report = match replies.get(id) {
                _ if *id == self.own_id() => self.contribution().map(|own| &own.report).ok_or(NoReport::Silent),
                None => Err(NoReport::Silent),
                Some(Err(refusal)) => Err(NoReport::Because(refusal)),
                Some(Ok(hello)) if !hello.listed.iter().eq(self.0.listed.keys()) => {
                    Err(NoReport::Because("it lists different voters: give all servers the newest server.N lines, which after a reconfig are in the file named by dynamicConfigFile, and restart those that differed"))
                }
                Some(Ok(hello)) => hello.report.as_ref().ok_or(NoReport::Because(
                    "it runs without --zoo-cfg, with --join or on an older version, or has already contacted a cluster",
                )),
            };
            match report {
                Ok(report) => drop(reports.insert(*id, report)),
                Err(NoReport::Silent) => missing.push(format!("member {id} at {address}")),
                Err(NoReport::Because(why)) => {
                    missing.push(format!("member {id} at {address} ({why})"))
                }
            }
        }
        if !missing.is_empty() {
            return Verdict::Missing(missing);
        }
        import_rules::choose(&reports)
            .map_or_else(Verdict::Unsafe, |(id, at)| Verdict::Chosen(id, at))
    }

    fn is_observer(&self) -> bool {
        let own = self.0.swap.own.get();
        own.is_some_and(|own| own.observers.contains_key(&self.own_id()))
    }

    /// What this server waits for during a swap.
    pub(super) fn waits_for_swap(&self) -> Option<String> {
        if self.contribution().is_some() && self.is_observer() {
            return Some(
                "this observer waits until the voters have imported ZooKeeper's data and add it. In any other cluster, \
                 run `otterkeeper cluster add --learner`"
                    .into(),
            );
        }
        self.is_swapping().then(|| match (self.invitation(), self.verdict()) {
            (Some(id), _) => format!(
                "ZooKeeper's data has been imported, and this server waits until the cluster of member {id} adds it. If \
                 it was removed from that cluster, run `otterkeeper cluster add`"
            ),
            (None, Verdict::Chosen(id, _)) => format!("member {id} is importing ZooKeeper's data"),
            (None, Verdict::Missing(missing)) => format!(
                "ZooKeeper's data is imported once every voter runs Otterkeeper: waiting for {}",
                missing.join(" and ")
            ),
            (None, Verdict::Unsafe(why)) => why,
        })
    }

    /// Waits until this server is the one to import, which may be never.
    ///
    /// # Errors
    /// Why the only voter cannot import its data.
    pub(crate) async fn chosen(&self) -> Result<Record, String> {
        loop {
            self.0.swap.round_ended.notified().await;
            let own = self.contribution();
            let Some(own) = own.filter(|_| self.is_swapping() && !self.is_observer()) else {
                continue;
            };
            match self.verdict() {
                Verdict::Chosen(id, position) if id == self.own_id() => {
                    let import = Import {
                        position,
                        voters: self.0.listed.clone(),
                        observers: own.observers.clone(),
                    };
                    let files = own.files.clone();
                    return Ok(Record { import, files });
                }
                Verdict::Unsafe(why) if self.0.listed.len() == 1 => return Err(why),
                _ => {}
            }
        }
    }

    /// Replaces this server's empty directory by a provisional cluster with ZooKeeper's data. It blocks the thread, so that no
    /// handshake can change the directory meanwhile.
    pub(crate) fn found(&self, record: Record, inheritance: Inheritance) -> anyhow::Result<()> {
        let said = self.0.said.borrow();
        let addresses = (said.address.clone(), said.clients.clone());
        let voters = record.import.voters.keys().copied().collect();
        let (data, id) = (&self.0.data, self.own_id());
        let identity = new_cluster::write_swapped(data, id, addresses, record, inheritance)?;
        self.0.identity.replace(identity);
        self.0.awaited.replace(voters);
        self.greet_now();
        Ok(())
    }

    /// What this server must remember if it joins the cluster of the member that sent `hello`.
    ///
    /// # Errors
    /// If its ZooKeeper has gone on after that cluster's import. The server then stops.
    pub(super) fn record_for(&self, hello: &Hello) -> Result<Option<Record>, String> {
        let Some((own, import)) = self.0.swap.own.get().zip(hello.import.clone()) else {
            return Ok(None);
        };
        if import.is_behind(&own.report) {
            let sentence = format!(
                "ZooKeeper has run on member {} after its data was imported at zxid {:#x}. {AFTER_A_RERUN}",
                self.own_id(),
                import.position.zxid
            );
            self.stop_refused(sentence.clone());
            return Err(sentence);
        }
        let files = own.files.clone();
        Ok(Some(Record { import, files }))
    }

    /// Adds the servers of the ensemble while this member leads, and ends once all of them are members.
    pub(super) async fn add_ensemble(self, hub: NodeHandle) {
        let Some(import) = self.import() else { return };
        let voters = import.voters.iter().map(|it| (it, MemberRole::Voter));
        let observers = import.observers.iter().map(|it| (it, MemberRole::Learner));
        let servers = voters.chain(observers).map(|((id, address), standing)| {
            let server = Member {
                id: *id,
                replica: ReplicaId(0),
                address: address.clone(),
                clients: String::new(),
                standing,
            };
            self.keep_adding(&hub, &import, server)
        });
        join_all(servers).await;
    }

    async fn keep_adding(&self, hub: &NodeHandle, import: &Import, server: Member) {
        let id = server.id;
        // Clients wait for the voters.
        while server.standing == MemberRole::Learner && self.is_provisional() {
            sleep(POLL).await;
        }
        while !hub.with_view(|view| view.machine().members().settled().member(id).is_some()) {
            match hub.with_view(|view| view.auto_join(&server, Span(u64::MAX))) {
                Err(Objection::Removed) => return,
                Err(_) if self.is_provisional() => sleep(POLL).await,
                Err(_) => sleep(10 * POLL).await,
                Ok(_) => {
                    if let Err(why) = self.add(hub, import, server.clone()).await {
                        tracing::debug!("member {id} has not been added yet: {why}");
                        sleep(RETRY_AFTER).await;
                    }
                }
            }
        }
    }

    async fn add(
        &self,
        hub: &NodeHandle,
        import: &Import,
        mut server: Member,
    ) -> Result<(), String> {
        self.check_no_rival().await?;
        let (id, address) = (server.id, server.address.clone());
        let hello = self.greet(id, &address).await?;
        self.compare_levels(&hello)?;
        // A server belongs to this cluster already if an earlier attempt was interrupted.
        let fits = match &hello.cluster {
            Some(theirs) => Some(theirs.id.to_string()) == self.cluster(),
            // A server that cannot tell how far it got may hide later writes, so it must not complete the first majority.
            None if matches!(hello.report, Some(Report::Unknown(_))) => !self.is_provisional(),
            None => hello
                .report
                .is_some_and(|report| !import.is_behind(&report)),
        };
        if !fits {
            return Err("it is not part of this migration".into());
        }
        (server.replica, server.clients) = (hello.replica.number(), hello.clients);
        let _turn = self.0.swap.adding.lock().await;
        let Ok(mut request) = hub.with_view(|view| view.auto_join(&server, Span(u64::MAX))) else {
            return Ok(()); // The caller looks again.
        };
        request.change = Change::Incremental {
            joining: vec![server],
            leaving: Vec::new(),
        };
        // The server learns from a greeting that the configuration names it.
        let tell = async {
            while self
                .greet(id, &address)
                .await
                .is_ok_and(|it| it.cluster.is_none())
            {
                sleep(POLL).await;
            }
            core::future::pending().await
        };
        tokio::select! {
            outcome = hub.admin(Admin::Reconfigure(request)) => outcome,
            never = tell => never,
        }
    }
}
