//! The state of all members for viewers of the cluster. They share one survey: it asks the members
//! twice a second while there are viewers, and not at all without them.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Instant, SystemTime};

use bytes::Bytes;
use futures_util::future::join_all;
use otterkeeper_api::cluster::{Cluster, ClusterMember, Link, Settings};
use otterkeeper_api::names::State;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::members::Member;
use otterkeeper_node::node::View;
use serde_json::{Value, json};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::{sleep_until, timeout_at};

use super::report::{self, Answer, Summarize, member_role_name, state_without_node};
use super::{Question, ms_since_1970};
use crate::driver::NodeHandle;
use crate::peer::Peers;

/// The time between two polls of the cluster.
const LOOK_EVERY: Duration = Cluster::REUSED_FOR;
/// How long a poll waits for a member that has answered lately, and for one that has not.
const REPLY_TIMEOUT: Duration = Duration::from_millis(250);
const FIRST_REPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// A member whose last answer is older counts as unreachable.
const FRESH: Duration = Duration::from_secs(3);

/// A client that follows the cluster.
pub(crate) struct Viewer {
    /// Receives each state as JSON. The channel fills up if the viewer does not read.
    pub(crate) states: mpsc::Sender<Bytes>,
    /// Closes the connection of the viewer.
    pub(crate) hang_up: Arc<Notify>,
}

/// A request from the HTTP port to the survey.
pub(crate) enum SurveyRequest {
    /// The present state.
    Once(oneshot::Sender<Bytes>),
    /// The present state and all later ones.
    Follow(Viewer),
}

/// What is known of the other members.
pub(crate) struct Survey {
    peers: Peers,
    summarize: Summarize,
    asked: BTreeMap<NodeId, Asked>,
    /// The last state, and when it was made.
    last: Option<(Instant, Bytes)>,
}

/// What is known of one other member.
#[derive(Default)]
struct Asked {
    /// The request that has no reply yet.
    open: Option<oneshot::Receiver<Value>>,
    /// When the last request was sent.
    since: Option<Instant>,
    /// The last reply, and when it was requested, so that its age is never underestimated.
    answer: Option<(Instant, Answer)>,
}

impl Survey {
    pub(crate) fn new(peers: Peers, summarize: Summarize) -> Self {
        Self {
            peers,
            summarize,
            asked: BTreeMap::new(),
            last: None,
        }
    }

    /// Answers requests for as long as it is polled.
    pub(crate) async fn run(mut self, mut requests: mpsc::Receiver<SurveyRequest>) {
        let mut viewers: Vec<Viewer> = Vec::new();
        let mut next = tokio::time::Instant::now();
        loop {
            let request = tokio::select! {
                biased;
                () = sleep_until(next), if !viewers.is_empty() => {
                    next = tokio::time::Instant::now() + LOOK_EVERY;
                    let state = self.look().await;
                    let is_leaving = self.peers.lifecycle().node().is_some_and(|node| node.is_leaving());
                    viewers.retain(|viewer| !is_leaving && viewer.take(&state));
                    continue;
                }
                request = requests.recv() => request,
            };
            let state = match &self.last {
                Some((made, state)) if made.elapsed() <= LOOK_EVERY => state.clone(),
                _ => self.look().await,
            };
            match request {
                // An error means that the HTTP client has gone.
                Some(SurveyRequest::Once(sender)) => drop(sender.send(state)),
                Some(SurveyRequest::Follow(viewer)) => {
                    if viewers.is_empty() {
                        next = tokio::time::Instant::now() + LOOK_EVERY;
                    }
                    if viewer.take(&state) {
                        viewers.push(viewer);
                    }
                }
                None => return,
            }
        }
    }

    /// Polls all members, and combines their replies.
    async fn look(&mut self) -> Bytes {
        let state = match self.peers.lifecycle().node() {
            Some(node) => self.of_cluster(&node).await,
            None => Cluster {
                waits_for: self.peers.lifecycle().waits_for(),
                ..self.without_members(state_without_node(&self.peers))
            },
        };
        let state = Bytes::from(json!(state).to_string());
        self.last = Some((Instant::now(), state.clone()));
        state
    }

    fn without_members(&self, state: State) -> Cluster {
        Cluster {
            state,
            lifecycle: Some(report::lifecycle(&self.peers)),
            id: self.peers.own_id().server_id(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            at_ms: ms_since_1970(SystemTime::now()),
            ..Cluster::default()
        }
    }

    async fn of_cluster(&mut self, node: &NodeHandle) -> Cluster {
        let own = self.peers.own_id();
        let members = node.with_view(|view| view.configuration().members().to_vec());
        let is_other = |id: NodeId| id != own && members.iter().any(|member| member.id == id);
        self.asked.retain(|id, _| is_other(*id));
        for member in members.iter().filter(|member| member.id != own) {
            let asked = self.asked.entry(member.id).or_default();
            asked.ask(&self.peers, member.id);
        }
        join_all(self.asked.values_mut().map(Asked::hear)).await;
        self.ask_through_others().await;
        let members = members.iter().map(|member| {
            if member.id == own {
                let report = report::of_member(&self.peers, self.summarize);
                shown(member, report, Some(Duration::ZERO))
            } else {
                self.of_other(member)
            }
        });
        let members: Vec<ClusterMember> = members.collect();
        let state = if self.peers.lifecycle().is_removed() {
            State::Removed
        } else {
            State::Running
        };
        let mut cluster = Cluster {
            cluster: self.peers.lifecycle().cluster(),
            settings: Some(node.with_view(|view| settings(&view))),
            members,
            ..self.without_members(state)
        };
        cluster.failure_tolerance = cluster.count_failure_tolerance();
        cluster
    }

    /// Gets the reports of the members that only others have a link to. Otherwise a broken link
    /// would look like a dead member from its two ends.
    async fn ask_through_others(&mut self) {
        let unlinked = self
            .asked
            .keys()
            .filter(|id| !self.peers.is_connected(**id));
        let relays =
            BTreeMap::from_iter(unlinked.filter_map(|id| Some((*id, self.relay_to(*id)?))));
        let asked = self.asked.iter_mut().filter_map(|(id, asked)| {
            asked.ask_through(&self.peers, *relays.get(id)?, *id);
            Some(asked.hear())
        });
        join_all(asked).await;
    }

    /// A connected member that reports a link to this one.
    fn relay_to(&self, member: NodeId) -> Option<NodeId> {
        let reaches = |link: &Link| link.to == member.server_id() && link.up;
        self.asked.iter().find_map(|(id, asked)| {
            let links = &asked.fresh()?.1.report.as_ref()?.links;
            (self.peers.is_connected(*id) && links.iter().any(reaches)).then_some(*id)
        })
    }

    fn of_other(&self, member: &Member) -> ClusterMember {
        let answer = self.asked.get(&member.id).and_then(Asked::fresh);
        let is_connected = self.peers.is_connected(member.id);
        if let Some((since, answer)) = answer
            && (is_connected || self.relay_to(member.id).is_some())
        {
            return shown(member, answer.clone(), Some(since.elapsed()));
        }
        let why = if is_connected {
            format!("member {} is connected but not responding", member.id)
        } else {
            format!(
                "there is no connection from member {} to member {}",
                self.peers.own_id(),
                member.id
            )
        };
        let answer = Answer {
            state: State::Unreachable,
            report: None,
        };
        ClusterMember {
            why: Some(why),
            ..shown(member, answer, self.peers.silence_of(member.id))
        }
    }
}

impl Viewer {
    /// Sends a state. Returns whether the viewer stays: its connection is closed if it does not
    /// read.
    fn take(&self, state: &Bytes) -> bool {
        let sent = self.states.try_send(state.clone());
        if let Err(mpsc::error::TrySendError::Full(_)) = sent {
            self.hang_up.notify_one();
        }
        sent.is_ok()
    }
}

impl Asked {
    /// Asks the member, unless a recent request is still pending.
    fn ask(&mut self, peers: &Peers, member: NodeId) {
        let is_recent = |since: Instant| since.elapsed() < FRESH;
        if self.open.is_some() && self.since.is_some_and(is_recent) {
            return;
        }
        self.open = peers.ask(member, json!(Question::Report)).ok();
        self.since = Some(Instant::now());
    }

    /// Asks another member for the report, unless an earlier request is still pending.
    fn ask_through(&mut self, peers: &Peers, relay: NodeId, member: NodeId) {
        if self.open.is_none() {
            let question = json!(Question::ReportOf(member.server_id()));
            (self.open, self.since) = (peers.ask(relay, question).ok(), Some(Instant::now()));
        }
    }

    /// Waits briefly for the reply.
    async fn hear(&mut self) {
        let is_known = self.fresh().is_some();
        let (Some(open), Some(since)) = (&mut self.open, self.since) else {
            return;
        };
        let soon = Instant::now() + REPLY_TIMEOUT;
        let until = if is_known {
            soon
        } else {
            soon.max(since + FIRST_REPLY_TIMEOUT)
        };
        // An unanswered request stays pending, and the next poll picks up a late reply.
        let Ok(answer) = timeout_at(until.into(), open).await else {
            return;
        };
        self.open = None;
        if let Ok(answer) = answer
            && let Ok(answer) = serde_json::from_value(answer)
        {
            self.answer = Some((since, answer));
        }
    }

    /// The last answer, if it still counts.
    fn fresh(&self) -> Option<&(Instant, Answer)> {
        let answer = self.answer.as_ref();
        answer.filter(|(since, _)| since.elapsed() <= FRESH)
    }
}

/// A member with its own report, or with what others report about it.
fn shown(member: &Member, answer: Answer, age: Option<Duration>) -> ClusterMember {
    ClusterMember {
        id: member.id.server_id(),
        role: member_role_name(member.role),
        address: member.address.to_string(),
        state: answer.state,
        why: None,
        age_ms: age.map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX)),
        report: answer.report,
    }
}

fn settings(view: &View<'_>) -> Settings {
    let config = view.settings();
    Settings {
        election_timeout_ms: [config.election_min.as_ms(), config.election_max().as_ms()],
        heartbeat_ms: config.heartbeat.as_ms(),
        session_timeout_ms: [config.session_min.as_ms(), config.session_max.as_ms()],
    }
}
