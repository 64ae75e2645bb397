//! A client in the simulator: the core's client on simulated connections. Some clients wait for
//! interventions (`visitor`), those of the workload draw their next operation. Each reply is
//! checked before the client sees it (`answers`).

mod answers;
mod application;
mod interventions;
mod persistent;
mod watches;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

use self::application::Application;
use self::interventions::Intent;
use self::persistent::PersistentWatches;
use self::watches::Watches;
use super::worker_pool::{HostedPool, WorkerPool};
use super::{Next, Worker};
use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::client::{self, ClientConfig, Event, Input, Outcome, Output};
use crate::config::Flaw;
use crate::node::View;
use crate::recipe::group::GroupMember;
use crate::recipe::{self, RecipeKind, RecipeOutput, RecipeStatus};
use crate::request::{Op, ReplyCache, Request};
use crate::sim::cow_vec::CowVec;
use crate::sim::event::{Call, CallEnd, ClientEvent};
use crate::sim::verify::oracle::{Oracle, Verdict};
use crate::sim::world::clock::{Clocks, Since};
use crate::sim::world::net::Net;
use crate::sim::{ClientId, ClientView, PacketBody, Store};

/// Calls that are kept of one client.
pub(crate) const HISTORY: u64 = 1_024;
/// Calls that are kept of one client once their judgement is final, so that the page can still show
/// them.
const SHOWN: u64 = 160;
/// How long a client waits for its session to be attached.
const TIMEOUT: Span = Span::from_ms(1_000);
/// Longest pause before the next attempt to connect.
const PAUSE: Span = Span::from_ms(100);

/// What a client needs of the cluster around it.
pub(crate) struct ClientContext<'a> {
    pub(crate) now: Time,
    pub(crate) net: &'a mut Net,
    pub(crate) oracle: &'a mut Oracle,
    pub(crate) clocks: Clocks,
    /// The ID of the last client connection.
    pub(crate) conns: &'a mut u64,
    pub(crate) events: &'a mut Vec<ClientEvent>,
    /// The external stores that locks protect, by lock path.
    pub(crate) stores: &'a mut BTreeMap<String, Store>,
}

/// The settings that a client starts with.
pub(crate) struct Start {
    pub(crate) id: ClientId,
    /// The members that the client knows, in the order in which it tries them.
    pub(crate) servers: Vec<NodeId>,
    pub(crate) timeout_ms: u32,
    /// Whether the client accepts a member without a leader, for reads.
    pub(crate) read_only: bool,
    /// Whether the client repeats the requests that a lost connection left without a reply.
    pub(crate) repeat: bool,
    pub(crate) flaw: Option<Flaw>,
    pub(crate) now: Time,
    pub(crate) rng: Rng,
}

#[derive(Clone)]
struct Pending {
    /// The call's number, over all sessions of this client.
    tag: u64,
    /// The call's number in the core's client.
    of: u64,
    request: Request,
    since: Since,
    /// The latest zxid that any client had seen when the request was sent.
    after: Index,
    /// `since` and `after` of the first time that the request was sent.
    first: (Since, Index),
}

#[derive(Clone)]
pub(crate) struct Client {
    id: ClientId,
    servers: Vec<NodeId>,
    config: ClientConfig,
    core: client::Client,
    /// Draws the seeds of the core's clients, one for each session after a close.
    rng: Rng,
    /// The connection, its number in the core's client, and the member at its other end.
    conn: Option<(ConnId, u64, NodeId)>,
    last_zxid: Index,
    /// When the client sent the last request that a majority acknowledged. The session lives at
    /// least its timeout from then on.
    contact: Option<Since>,
    /// The session that an operator has ended, which may therefore expire early.
    pub(crate) ended: SessionId,
    /// The session timeout that the server granted.
    timeout: Span,
    last_tag: u64,
    /// Requests without a reply, in the order in which they were sent.
    pending: VecDeque<Pending>,
    /// Requests of interventions that wait for a session.
    waiting: VecDeque<Request>,
    /// The one-shot watches of this connection.
    watches: Watches,
    /// The session's persistent watch.
    persistent: PersistentWatches,
    calls: CowVec<Call, 16>,
    /// The first call whose judgement is not final yet.
    judged: u64,
    /// The last call's number in the core's client, and the indexes in `calls` of those without an
    /// outcome.
    last_call: u64,
    places: LiteMap<u64, u64>,
    /// When these calls were first sent, and the latest zxid that any client had seen then.
    firsts: LiteMap<u64, (Since, Index)>,
    worker: Option<Worker>,
    recipes: recipe::RecipeSet,
    /// The calls of recipes that the core's client is yet to get.
    recipe_calls: Vec<u64>,
    flaw: Option<Flaw>,
    application: Application,
    pub(crate) pool: Option<Box<dyn HostedPool>>,
    /// What has arrived since the process was paused. `None` while the process runs.
    paused: Option<VecDeque<PacketBody>>,
    /// Whether the process was paused since it opened its connection.
    was_frozen: bool,
    /// What the process does as soon as it resumes.
    intends: Vec<Intent>,
}

impl Client {
    pub(crate) fn new(start: Start, worker: Option<Worker>) -> Self {
        let Start {
            id,
            servers,
            timeout_ms,
            read_only,
            repeat,
            flaw,
            now,
            mut rng,
        } = start;
        let config = ClientConfig {
            shuffle: worker.is_some(),
            timeout_ms,
            attach_limit: TIMEOUT,
            pause: PAUSE,
            pause_max: PAUSE,
            read_only,
            repeat,
            suspends_late: Flaw::ClientSuspendsLate.is(flaw),
            has_no_window: Flaw::WritesOutrunReplies.is(flaw),
            // A simulated cluster has at most nine members.
            ..ClientConfig::new(servers.len() as u32)
        };
        let core = client::Client::new(config, rng.next_u64(), now);
        Self {
            id,
            servers,
            config,
            core,
            rng,
            conn: None,
            last_zxid: Index(0),
            contact: None,
            ended: SessionId(0),
            timeout: Span(0),
            last_tag: 0,
            pending: VecDeque::new(),
            waiting: VecDeque::new(),
            watches: Watches::default(),
            persistent: PersistentWatches::default(),
            calls: CowVec::new(1),
            judged: 1,
            last_call: 0,
            places: LiteMap::new(),
            firsts: LiteMap::new(),
            worker,
            recipes: recipe::RecipeSet::default(),
            recipe_calls: Vec::new(),
            flaw,
            application: Application::default(),
            pool: None,
            paused: None,
            was_frozen: false,
            intends: Vec::new(),
        }
    }

    /// A new client with the ID of one that is gone. The calls of the old client stay in the
    /// history, because replies to others may depend on them.
    pub(crate) fn after(gone: Self, start: Start) -> Self {
        Self {
            calls: gone.calls,
            judged: gone.judged,
            last_tag: gone.last_tag,
            application: gone.application.restarted(),
            ..Self::new(start, None)
        }
    }

    pub(crate) fn view(&self) -> ClientView {
        ClientView {
            id: self.id,
            node: self.conn.map(|(_, _, node)| node),
            attached: self.core.is_attached(),
            session: self.core.session(),
            timeout: self.core.timeout(),
            heard: self.core.heard(),
            last_zxid: self.last_zxid,
            pending: self.core.calls() + self.waiting.len(),
            paused: self.paused.is_some(),
            read_only: self.core.is_read_only(),
            repeat: self.config.repeat,
        }
    }

    /// This client and its timeout, if it has been running and believes that it is connected in
    /// this session.
    pub(crate) fn belief(&self, session: SessionId) -> Option<(ClientId, Span)> {
        // Recipes hold on to their locks without a connection, until the client is unsure.
        let trusts = self.core.is_attached() || !(self.core.is_unsure() || self.is_gone());
        let believes = !self.was_frozen && trusts && self.core.session() == session;
        believes.then(|| (self.id, self.core.timeout()))
    }

    /// The cluster was replaced, so the session may be reported as expired at once.
    pub(crate) fn expect_expiry(&mut self) {
        self.contact = None;
    }

    /// The fencing tokens of the client's recipes, as far as the client knows.
    pub(crate) fn tokens(&self) -> impl Iterator<Item = (&str, Index)> {
        self.recipes.tokens()
    }

    /// The client's recipes: kind, path and status of each.
    pub(crate) fn statuses(&self) -> impl Iterator<Item = (RecipeKind, &str, RecipeStatus)> {
        self.recipes.statuses()
    }

    /// The members of a group, as the client's group watcher sees them.
    pub(crate) fn present(&self, path: &str) -> impl Iterator<Item = GroupMember> {
        self.recipes.present(path)
    }

    /// The paths of the registered watches, and whether each is for the children.
    pub(crate) fn watches(&self) -> impl Iterator<Item = (&str, bool)> {
        self.core.watches()
    }

    pub(crate) fn history(&self) -> impl Iterator<Item = &Call> {
        self.calls.iter()
    }

    pub(crate) fn is_gone(&self) -> bool {
        self.core.is_gone()
    }

    /// The calls whose judgement is not final yet.
    pub(crate) fn unjudged(&self) -> impl Iterator<Item = &Call> {
        (self.judged..self.calls.next()).filter_map(|place| self.calls.get(place))
    }

    pub(crate) const fn count_unjudged(&self) -> u64 {
        self.calls.next() - self.judged
    }

    /// Whether all unjudged calls are still kept.
    pub(crate) const fn has_unjudged(&self) -> bool {
        self.calls.first() <= self.judged
    }

    /// Records that the judgement of all calls before `cut` is final.
    pub(crate) fn judged_before(&mut self, cut: Time) {
        let before = self.unjudged().take_while(|call| call.invoked < cut);
        self.judged += before.count() as u64;
        let shown = self.calls.next().saturating_sub(SHOWN);
        self.calls.drop_before(shown.min(self.judged));
    }

    pub(crate) const fn has_history(&self) -> bool {
        !self.calls.is_empty()
    }

    /// When the client must be woken next.
    pub(crate) fn deadline(&self) -> Time {
        match self.paused {
            Some(_) => Time::NEVER,
            None => self
                .core
                .deadline()
                .min(self.works())
                .min(self.loops_deadline()),
        }
    }

    /// When the next operation of the workload is due.
    fn works(&self) -> Time {
        match &self.worker {
            Some(worker) if self.core.is_attached() && self.pending.is_empty() => worker.next(),
            _ => Time::NEVER,
        }
    }

    /// Does what is due.
    pub(crate) fn wake(&mut self, context: &mut ClientContext<'_>) -> Verdict {
        if self.works() <= context.now
            && let Some(worker) = &mut self.worker
        {
            match worker.draw(
                context.now,
                self.id,
                self.last_tag + 1,
                self.persistent.kept(),
            ) {
                Next::Ask(request) => self.ask(context, request)?,
                Next::Wait => {}
                Next::Move => self.disconnect(context)?,
                Next::Leave => self.ask(context, Request::Close)?,
                Next::Abandon => {
                    self.input(context, Input::Stop)?;
                    self.begin_anew(context);
                }
            }
        }
        if self.core.deadline() <= context.now {
            self.input(context, Input::Wake)?;
        }
        self.run_loops(context)
    }

    pub(crate) fn pace(&mut self, interval: Span) {
        if let Some(worker) = &mut self.worker {
            worker.pace(interval);
        }
    }

    /// Handles a member's announcement on a connection.
    pub(crate) fn announce(
        &mut self,
        context: &mut ClientContext<'_>,
        on: ConnId,
        cache: ReplyCache,
    ) -> Verdict {
        match self.conn {
            Some((conn, link, _)) if conn == on && self.paused.is_none() => {
                self.input(context, Input::ReplyCache { link, cache })
            }
            _ => Ok(()),
        }
    }

    /// This has no other effect, so a paused client can take it at once.
    pub(crate) fn announce_level(&mut self, now: Time, on: ConnId, level: u32) {
        if let Some((_, link, _)) = self.conn.filter(|(conn, ..)| *conn == on) {
            self.core
                .handle(now, Input::Level { link, level }, &mut Vec::new());
        }
    }

    /// Handles a message. One of an earlier connection is ignored.
    pub(crate) fn arrive(&mut self, context: &mut ClientContext<'_>, body: PacketBody) -> Verdict {
        let Some((conn, link, _)) = self.conn else {
            return Ok(());
        };
        if body.conn() != Some(conn) {
            return Ok(());
        }
        if let Some(inbox) = &mut self.paused {
            inbox.push_back(body);
            return Ok(());
        }
        match body {
            PacketBody::Reply { tag, reply, .. } => {
                let tag = self.returned(context, tag, &reply)?;
                self.input(context, Input::Reply { link, tag, reply })
            }
            PacketBody::Watch { event, .. } => {
                // The client's watch checks do not track the watches of recipes.
                let is_recipes = self.worker.is_none() && self.core.hears(&event);
                let stays = self.persistent.notified(&event)? || is_recipes;
                self.watches.fired(&event, stays)?;
                self.input(context, Input::Watch { link, event })
            }
            PacketBody::End { reason, .. } => self.input(context, Input::Ended { link, reason }),
            _ => Ok(()),
        }
    }

    fn ask(&mut self, context: &mut ClientContext<'_>, request: Request) -> Verdict {
        let call = self.new_call(request);
        self.input(context, call)
    }

    fn ask_waiting(&mut self, context: &mut ClientContext<'_>) -> Verdict {
        let waiting = core::mem::take(&mut self.waiting);
        let inputs = waiting.into_iter().map(|request| self.new_call(request));
        let inputs = inputs.collect();
        self.inputs(context, inputs)
    }

    fn new_call(&mut self, request: Request) -> Input {
        self.last_call += 1;
        let id = self.last_call;
        Input::Call { id, request }
    }

    fn new_recipe_call(&mut self, mut request: Request) -> Input {
        if Flaw::VerdictByName.is(self.flaw) {
            for op in request
                .ops_mut()
                .iter_mut()
                .filter(|op| matches!(op, Op::Require { .. }))
            {
                let (path, version) = (op.path().into(), -1);
                *op = Op::Check { path, version };
            }
        }
        let call = self.new_call(request);
        if !Flaw::ThrottlingEndsRecipe.is(self.flaw) {
            self.recipe_calls.push(self.last_call);
        }
        call
    }

    /// Begins another session, without what the client knew of the one before.
    fn begin_anew(&mut self, context: &ClientContext<'_>) {
        self.core = client::Client::new(self.config, self.rng.next_u64(), context.now);
        self.persistent.clear();
        if let Some(worker) = &mut self.worker {
            worker.begin_anew();
        }
    }

    fn input(&mut self, context: &mut ClientContext<'_>, input: Input) -> Verdict {
        self.inputs(context, VecDeque::from([input]))
    }

    /// Gives inputs to the core's client, and then whatever follows from its events.
    fn inputs(&mut self, context: &mut ClientContext<'_>, mut inputs: VecDeque<Input>) -> Verdict {
        let mut out = Vec::new();
        while let Some(input) = inputs.pop_front() {
            match input {
                Input::Call { id, request } if self.recipe_calls.contains(&id) => {
                    self.recipe_calls.retain(|call| *call != id);
                    self.core
                        .call_for_recipe(context.now, id, request, &mut out);
                }
                input => self.core.handle(context.now, input, &mut out),
            }
            for output in out.drain(..) {
                match output {
                    Output::Open { link, server } => self.open(context, link, server),
                    Output::Send {
                        tag, request, call, ..
                    } => self.send(context, tag, request, call),
                    Output::Close { .. } => self.close_connection(context),
                    Output::Event(event) => {
                        self.handle(context, &event, &mut inputs)?;
                        let mut wanted = RecipeOutput::default();
                        self.recipes.handle(&event, &mut wanted);
                        self.carry_out(context, wanted, &mut inputs);
                        self.with_pool(|pool| pool.handle(&event), &mut inputs)?;
                    }
                }
            }
        }
        self.plan_loops(context.now);
        Ok(())
    }

    /// Sends the requests of recipes, and reports their events.
    fn carry_out(
        &mut self,
        context: &mut ClientContext<'_>,
        wanted: RecipeOutput,
        inputs: &mut VecDeque<Input>,
    ) {
        for (place, request) in wanted.requests {
            context.oracle.intervened(&request);
            inputs.push_back(self.new_recipe_call(request));
            self.recipes.asked(place, self.last_call);
        }
        for event in &wanted.events {
            self.application.observe(event);
        }
        let events = wanted.events.into_iter().map(ClientEvent::Recipe);
        context.events.extend(events);
    }

    /// Has the client's worker pool of recipes do something.
    pub(crate) fn direct_pool(
        &mut self,
        context: &mut ClientContext<'_>,
        act: impl FnOnce(&mut WorkerPool) -> Verdict,
    ) -> Verdict {
        let mut inputs = VecDeque::new();
        self.with_pool(|pool| act(pool.get_mut()), &mut inputs)?;
        self.inputs(context, inputs)
    }

    fn with_pool(
        &mut self,
        act: impl FnOnce(&mut dyn HostedPool) -> Verdict,
        inputs: &mut VecDeque<Input>,
    ) -> Verdict {
        let Some(mut pool) = self.pool.take() else {
            return Ok(());
        };
        let verdict = act(&mut *pool).and_then(|()| pool.deliver());
        pool.send_requests(&mut |request| {
            inputs.push_back(self.new_recipe_call(request));
            self.last_call
        });
        self.pool = Some(pool);
        verdict
    }

    fn close_connection(&self, context: &mut ClientContext<'_>) {
        if let Some((conn, _, node)) = self.conn {
            let end = PacketBody::End { conn, reason: None };
            context.net.client_sends(context.now, self.id, node, end);
        }
    }

    /// The member that a server index of the core's client refers to.
    fn node(&self, server: u32) -> NodeId {
        let known = self.servers.get(server as usize);
        known.copied().unwrap_or(NodeId(1))
    }

    fn open(&mut self, context: &mut ClientContext<'_>, link: u64, server: u32) {
        *context.conns += 1;
        let conn = ConnId(*context.conns);
        let node = self.node(server);
        (self.conn, self.was_frozen) = (Some((conn, link, node)), false);
        let open = PacketBody::Open { conn };
        context.net.client_sends(context.now, self.id, node, open);
    }

    fn send(
        &mut self,
        context: &mut ClientContext<'_>,
        of: u64,
        request: Request,
        call: Option<u64>,
    ) {
        let Some((conn, _, node)) = self.conn else {
            return;
        };
        self.last_tag += 1;
        // The history shows the change itself, not its envelope for repeats.
        let plain = match &request {
            Request::Once(once) => once.change.clone().request(),
            request => request.clone(),
        };
        let before = call.and_then(|id| self.places.get(&id).copied());
        let before = before.and_then(|place| self.calls.get(place));
        let tag = before.map_or(self.last_tag, |call| call.tag);
        if self.worker.is_some() {
            match before {
                None => context.oracle.send(self.id, tag, &plain),
                Some(_) => context.oracle.send_again(self.id, tag, &plain),
            }
            self.persistent.sent(&plain);
        }
        if let Some(id) = call
            && before.is_none()
        {
            self.places.insert(id, self.calls.next());
            self.calls.push(Call {
                tag,
                node,
                request: plain.clone(),
                invoked: context.now,
                end: None,
            });
            self.calls.keep_last(HISTORY);
            context.events.push(ClientEvent::Called {
                tag,
                request: plain.clone(),
            });
        } else if before.is_some() {
            context.events.push(ClientEvent::CalledAgain {
                tag,
                request: plain.clone(),
            });
        }
        let (since, after) = (context.clocks.mark(context.now), context.oracle.newest());
        let first = match call {
            Some(id) => *self.firsts.entry(id).or_insert((since, after)),
            None => (since, after),
        };
        self.pending.push_back(Pending {
            tag,
            of,
            request: plain,
            since,
            after,
            first,
        });
        let body = PacketBody::Request { conn, tag, request };
        context.net.client_sends(context.now, self.id, node, body);
    }

    /// Handles an event of the core's client.
    fn handle(
        &mut self,
        context: &mut ClientContext<'_>,
        event: &Event,
        inputs: &mut VecDeque<Input>,
    ) -> Verdict {
        match *event {
            Event::Connecting { server } => {
                let node = self.node(server);
                context.events.push(ClientEvent::Connecting { node });
            }
            Event::Connected {
                server, session, ..
            } => {
                let node = self.node(server);
                context.events.push(ClientEvent::Attached { node, session });
                context.oracle.attached(self.id, session, self.last_zxid)?;
                if self.persistent.is_kept() && !self.sets_watches() && self.rng.chance(500) {
                    let again = self.persistent.again();
                    inputs.extend(again.map(|request| self.new_call(request)));
                }
                for request in core::mem::take(&mut self.waiting) {
                    inputs.push_back(self.new_call(request));
                }
            }
            Event::Disconnected { reason } => {
                self.conn = None;
                self.pending.clear();
                self.watches.clear();
                self.persistent.disconnected()?;
                context.events.push(ClientEvent::Disconnected { reason });
            }
            Event::Expired { session } => {
                context.events.push(ClientEvent::Expired { session });
                self.forget_session();
            }
            Event::Closed { .. } => {
                self.conn = None;
                self.pending.clear();
                self.watches.clear();
                self.persistent.clear();
                self.forget_session();
                if self.worker.is_some() {
                    self.begin_anew(context);
                }
            }
            Event::Done { id, ref outcome } => self.done(context, id, outcome),
            Event::Watch(ref event) => context.events.push(ClientEvent::Watch(event.clone())),
            Event::Suspended { .. } | Event::Resumed { .. } | Event::Missed { .. } => {}
        }
        Ok(())
    }

    /// Whether a request without an outcome, which will be repeated, adds or removes the persistent
    /// watch.
    fn sets_watches(&self) -> bool {
        let mut open = self.places.values().filter_map(|at| self.calls.get(*at));
        open.any(|call| {
            matches!(
                call.request,
                Request::AddWatch { .. } | Request::RemoveWatches { .. }
            )
        })
    }

    fn done(&mut self, context: &mut ClientContext<'_>, id: u64, outcome: &Outcome) {
        self.firsts.remove(&id);
        // A request that was never sent is not in the history.
        let place = self.places.remove(&id);
        let Some(call) = place.and_then(|place| self.calls.get_mut(place)) else {
            return;
        };
        let (tag, time) = (call.tag, context.now);
        match outcome {
            Outcome::Answered(reply) => {
                if let Some(worker) = &mut self.worker {
                    worker.answer(&call.request, reply);
                }
                call.end = Some(CallEnd::Returned {
                    time,
                    zxid: reply.zxid,
                    reply: reply.clone(),
                });
                let reply = reply.clone();
                context.events.push(ClientEvent::Returned { tag, reply });
            }
            Outcome::Unknown | Outcome::Unsent => {
                if call.request == Request::Close {
                    // The session may be closed, so it can end before its timeout.
                    self.contact = None;
                }
                call.end = Some(CallEnd::Unknown { time });
                context.events.push(ClientEvent::Unknown { tag });
            }
        }
    }

    fn forget_session(&mut self) {
        self.contact = None;
        if let Some(worker) = &mut self.worker {
            worker.forget_session();
        }
    }

    /// Checks that no watch has missed a change. The member that the client is attached to must
    /// have nothing left to send.
    pub(crate) fn audit(&self, member: NodeId, view: View<'_>) -> Verdict {
        let listens = self.core.is_attached() && self.paused.is_none();
        if !listens || self.conn.is_none_or(|(_, _, node)| node != member) {
            return Ok(());
        }
        for read in self.watches.reads() {
            let result = view.machine().read(SessionId(0), &read, &[]);
            self.watches
                .none_is_missed(&read, &result, view.applied())?;
        }
        for read in self.persistent.reads() {
            let result = view.machine().read(SessionId(0), &read, &[]);
            self.persistent.none_is_missed(&read, &result)?;
        }
        Ok(())
    }
}
