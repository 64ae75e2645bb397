//! The task that drives the client of the core: it has the clock and the connection, and hands out
//! events and outcomes.

use core::hash::BuildHasher;
use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::collections::HashMap;
use std::hash::RandomState;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use otterkeeper_protocol::base::id::SessionId;
use otterkeeper_protocol::base::time::Time;
use otterkeeper_protocol::client::internal::part_arrived;
use otterkeeper_protocol::client::{Client, ClientConfig, Event, Input, Outcome, Output};
use otterkeeper_protocol::internal::{Call, Router, RouterOutput};
use otterkeeper_protocol::request::{CloseReason, Error, Op, Reply, Request, Response};
use otterkeeper_protocol::wire::client::ServerFrame;
use tokio::sync::{mpsc, oneshot};
use tokio::task::yield_now;
use tokio::time::sleep;

use crate::dial::{NoConnection, Tls};
use crate::lease::Lease;
use crate::link::{Arrival, Link};
use crate::mailbox;
use crate::platform::steady_time;
use crate::queue::registry::Queues;

/// Tokio's timers stop while the machine sleeps. So the task checks its clock at least this often,
/// to notice soon after waking that its session has expired.
const LONGEST_WAIT: Duration = Duration::from_secs(1);

/// Frames that a connection may read ahead of the task.
const ARRIVALS: usize = 256;

const TOO_LONG: &str = "a server closed the connection because a request exceeded its size limit";

/// The server and the session that handles show.
#[derive(Clone, Default, Debug)]
pub(crate) struct Attachment {
    pub(crate) server: String,
    pub(crate) session: SessionId,
    /// The latest lease, and the session that it belongs to.
    pub(crate) lease: (SessionId, Lease),
    /// The latest error that the server gave a cause for, and that cause.
    pub(crate) refusal: Option<(Error, String)>,
    /// The cause that the server gave for the end of the latest connection.
    pub(crate) disconnect: Option<String>,
    /// Why the client has closed by itself.
    pub(crate) failure: Option<&'static str>,
    /// How often the client has lost its connection, or a request has timed out.
    pub(crate) outages: u64,
    /// How many writes the client has been given.
    pub(crate) writes: u64,
    pub(crate) is_gone: bool,
    pub(crate) is_read_only: bool,
    pub(crate) queues: Queues,
}

/// A command from a handle to the task.
#[derive(Debug)]
pub(crate) enum Order {
    /// Send a request as the call with this ID, and give its outcome to the asker.
    Call(u64, Request, Asker),
    /// Cancel this call, which has timed out, and report whether it was still unsent.
    Withdraw(u64, oneshot::Sender<bool>),
    /// Send the session's events, and those of the application's watches, to this channel.
    Listen(mpsc::UnboundedSender<Event>),
    /// Send the session's events, and the watch events of these paths, to the recipe with this ID.
    AddRecipe(u64, Option<Vec<String>>, mailbox::Sender),
    /// Send a request of the recipe with this ID.
    RecipeCall(u64, Call),
    RemoveRecipe(u64),
    /// End the task and leave the session to expire.
    Stop,
}

/// The receiver of an outcome.
#[derive(Debug)]
pub(crate) enum Asker {
    Call(oneshot::Sender<Outcome>),
    /// One of our own tools, whose calls are treated like a recipe's.
    Tool(oneshot::Sender<Outcome>),
    /// The router, with its own ID for the request.
    Router(u64),
    /// A recipe that has ended, and cleans up.
    Nobody,
}

/// The result of an attempt to open the first session. An error names the server.
pub(crate) type Trial = Result<(), (String, Setback)>;

/// Why a server opened no session.
#[derive(Debug)]
pub(crate) enum Setback {
    /// It cannot be reached, or refuses the client for a reason that an election will not fix.
    Unreachable(NoConnection),
    /// It is catching up, or installing a snapshot.
    Lagging(CloseReason),
    /// It has no leader, or gave no reason.
    Leaderless,
}

pub(crate) struct Task {
    core: Client,
    servers: Arc<[String]>,
    tls: Option<Tls>,
    /// The steady clock when the core's clock was zero.
    start: u64,
    orders: mpsc::UnboundedReceiver<Order>,
    attachment: Arc<Mutex<Attachment>>,
    /// The attachment's lease, and the session that it belongs to.
    lease: Lease,
    leased_session: SessionId,
    /// Receives the results of attempts until the first session is open.
    trials: Option<mpsc::UnboundedSender<Trial>>,
    /// Why the present connection could not be opened.
    unreachable: Option<NoConnection>,
    link: Option<Link>,
    arrivals: mpsc::Receiver<(u64, Arrival)>,
    /// The other end of `arrivals`, which each connection gets.
    arrivals_sender: mpsc::Sender<(u64, Arrival)>,
    listeners: Vec<mpsc::UnboundedSender<Event>>,
    recipes: HashMap<u64, mailbox::Sender>,
    router: Router,
    askers: HashMap<u64, Asker>,
}

impl Task {
    pub(crate) fn new(
        config: ClientConfig,
        (servers, tls): (Arc<[String]>, Option<Tls>),
        orders: mpsc::UnboundedReceiver<Order>,
        attachment: Arc<Mutex<Attachment>>,
        trials: mpsc::UnboundedSender<Trial>,
    ) -> Self {
        let (arrivals_sender, arrivals) = mpsc::channel(ARRIVALS);
        let core = Client::new(config, seed(), Time(0));
        Self {
            core,
            servers,
            tls,
            start: steady_time(),
            orders,
            attachment,
            lease: Lease::default(),
            leased_session: SessionId(0),
            trials: Some(trials),
            unreachable: None,
            link: None,
            arrivals,
            arrivals_sender,
            listeners: Vec::new(),
            recipes: HashMap::new(),
            router: Router::default(),
            askers: HashMap::new(),
        }
    }

    /// Runs until the session is closed or all handles are dropped. Then the channels close, which
    /// tells the waiting handles.
    pub(crate) async fn run(mut self) {
        while !self.core.is_gone() {
            let deadline = self.core.deadline();
            let left = (deadline != Time::NEVER).then(|| deadline.since(self.now()).0);
            tokio::select! {
                biased;
                // Handle frames first, because one that has arrived may postpone the deadline.
                Some((link, arrival)) = self.arrivals.recv() => {
                    self.arrived(link, arrival);
                    self.take_ready();
                }
                order = self.orders.recv() => {
                    self.ordered(order.unwrap_or(Order::Stop));
                    self.take_ready();
                }
                () = wait(left) => {
                    if deadline <= self.now() {
                        self.input(Input::Wake);
                    }
                }
            }
        }
    }

    /// Handles a batch of what is waiting, without setting up the timer for each item.
    fn take_ready(&mut self) {
        for _ in 0..ARRIVALS {
            if self.core.is_gone() {
                return;
            } else if let Ok((link, arrival)) = self.arrivals.try_recv() {
                self.arrived(link, arrival);
            } else if let Ok(order) = self.orders.try_recv() {
                self.ordered(order);
            } else {
                return;
            }
        }
    }

    fn now(&self) -> Time {
        Time(steady_time().saturating_sub(self.start))
    }

    fn ordered(&mut self, order: Order) {
        match order {
            Order::Call(id, request, asker) => self.call(id, request, asker),
            Order::Withdraw(id, reply) => {
                self.askers.remove(&id);
                self.lock_attachment().outages += 1;
                let _ = reply.send(self.core.withdraw(id));
            }
            Order::Listen(listener) => {
                if let Some(event) = self.greeting() {
                    // The listener may have been dropped already.
                    let _ = listener.send(event);
                }
                // Prune dropped listeners here, because an idle session has no events that would
                // remove them.
                if self.listeners.len() == self.listeners.capacity() {
                    self.listeners.retain(|listener| !listener.is_closed());
                }
                self.listeners.push(listener);
            }
            Order::AddRecipe(id, paths, events) => {
                self.greeting().and_then(|event| events.send(event));
                self.router.add(id, paths);
                self.recipes.insert(id, events);
            }
            Order::RecipeCall(id, call) => self.route(|router, out| router.call(id, call, out)),
            Order::RemoveRecipe(id) => {
                self.recipes.remove(&id);
                if let Some((path, mode)) = self.route(|router, out| router.remove(id, out))
                    && let Some(removal) = self.core.release_watch(path, mode)
                {
                    self.call(next_id(), removal, Asker::Nobody);
                }
            }
            Order::Stop => self.input(Input::Stop),
        }
    }

    fn call(&mut self, id: u64, request: Request, asker: Asker) {
        if request.ops().is_some() {
            self.lock_attachment().writes += 1;
        }
        let is_plain = matches!(asker, Asker::Call(_));
        self.askers.insert(id, asker);
        if is_plain {
            self.input(Input::Call { id, request });
        } else {
            let (now, mut out) = (self.now(), Vec::new());
            self.core.call_for_recipe(now, id, request, &mut out);
            self.carry_out(out, false);
        }
    }

    /// The event that informs a new listener or recipe of the current session.
    fn greeting(&self) -> Option<Event> {
        let (session, server) = (self.core.session(), self.core.server()?);
        (session != SessionId(0)).then_some(Event::Connected {
            server,
            session,
            resumed: true,
        })
    }

    fn arrived(&mut self, link: u64, arrival: Arrival) {
        // Ignore earlier connections, as the core does, so that their causes are not attributed to
        // the current one.
        if self
            .link
            .as_ref()
            .is_none_or(|present| present.number != link)
        {
            return;
        }
        let input = match arrival {
            Arrival::Frame(ServerFrame::Reply { id, reply }, cause) => {
                self.note_refusal(&reply, cause);
                Input::Reply {
                    link,
                    tag: id,
                    reply,
                }
            }
            Arrival::Frame(ServerFrame::Event(event), _) => Input::Watch { link, event },
            Arrival::Frame(ServerFrame::ReplyCache(cache), _) => Input::ReplyCache { link, cache },
            Arrival::Frame(ServerFrame::Level(level), _) => Input::Level { link, level },
            Arrival::Frame(ServerFrame::Bye(reason), cause) => {
                self.unreachable = cause.map(NoConnection::Answered);
                Input::Ended {
                    link,
                    reason: Some(reason),
                }
            }
            Arrival::Part => {
                let (now, mut out) = (self.now(), Vec::new());
                part_arrived(&mut self.core, now, link, &mut out);
                return self.carry_out(out, false);
            }
            // Every server would close the connection again if the request were resent.
            Arrival::TooLong => {
                self.lock_attachment().failure = Some(TOO_LONG);
                Input::Stop
            }
            Arrival::End => Input::Ended { link, reason: None },
            Arrival::Unreachable(why) => {
                self.unreachable = Some(why);
                Input::Ended { link, reason: None }
            }
        };
        self.input(input);
    }

    /// Keeps the cause of an error. The same error without a cause, as within a multi, makes an
    /// earlier cause obsolete.
    fn note_refusal(&self, reply: &Reply, cause: Option<String>) {
        let results = match &reply.result {
            Ok(Response::Multi(results)) => results,
            result => core::slice::from_ref(result),
        };
        for &error in results.iter().filter_map(|result| result.as_ref().err()) {
            let refusal = &mut self.lock_attachment().refusal;
            match &cause {
                Some(cause) => *refusal = Some((error, cause.clone())),
                None => drop(refusal.take_if(|(earlier, _)| *earlier == error)),
            }
        }
    }

    fn input(&mut self, input: Input) {
        let is_for_recipes =
            matches!(&input, Input::Watch { event, .. } if !self.core.is_for_application(event));
        let mut out = Vec::new();
        self.core.handle(self.now(), input, &mut out);
        self.carry_out(out, is_for_recipes);
    }

    /// `is_for_recipes` keeps a watch event from the listeners.
    fn carry_out(&mut self, out: Vec<Output>, is_for_recipes: bool) {
        self.update_lease();
        if self.core.is_gone() {
            let mut attachment = self.lock_attachment();
            attachment.is_gone = true;
            attachment.failure = attachment.failure.or(self.core.failure());
        }
        for output in out {
            match output {
                Output::Open { link, server } => {
                    self.unreachable = None;
                    let server = &self.servers[server as usize];
                    let tls = self.tls.clone();
                    self.link = Some(Link::open(link, server, tls, self.arrivals_sender.clone()));
                }
                Output::Send { tag, request, .. } => {
                    if let Some(link) = &self.link {
                        link.send(tag, request);
                    }
                }
                // Dropping a link closes its connection.
                Output::Close { .. } => self.link = None,
                Output::Event(event) => self.publish(event, is_for_recipes),
            }
        }
    }

    fn update_lease(&mut self) {
        if self.leased_session != self.core.session() {
            self.leased_session = self.core.session();
            core::mem::take(&mut self.lease).end();
            self.lock_attachment().lease = (self.leased_session, self.lease.clone());
        }
        let (certain_until, stop_by) = (self.core.certain_until(), self.core.stop_by());
        self.lease
            .renew(self.start + certain_until.0, self.start + stop_by.0);
    }

    /// Gives an outcome to its asker, and every other event to those that it concerns.
    fn publish(&mut self, event: Event, is_for_recipes: bool) {
        match &event {
            Event::Done { id, .. } => {
                // A receiver that was dropped needs no outcome.
                return match (self.askers.remove(id), event) {
                    (
                        Some(Asker::Call(sender) | Asker::Tool(sender)),
                        Event::Done { outcome, .. },
                    ) => {
                        drop(sender.send(outcome));
                    }
                    (Some(Asker::Router(id)), Event::Done { outcome, .. }) => {
                        self.route(|router, out| router.handle(Event::Done { id, outcome }, out));
                    }
                    _ => {}
                };
            }
            Event::Connected {
                server, session, ..
            } => {
                let mut attachment = self.lock_attachment();
                attachment
                    .server
                    .clone_from(&self.servers[*server as usize]);
                attachment.session = *session;
                attachment.is_read_only = self.core.is_read_only();
                drop(attachment);
                self.tried(Ok(()));
                self.trials = None;
            }
            Event::Disconnected { reason } => self.disconnected(*reason),
            Event::Expired { .. } | Event::Closed { .. } => {
                self.lock_attachment().session = self.core.session();
            }
            Event::Connecting { .. }
            | Event::Suspended { .. }
            | Event::Resumed { .. }
            | Event::Missed { .. }
            | Event::Watch(_) => {}
        }
        #[cfg(feature = "tracing")]
        if !matches!(event, Event::Watch(_)) {
            // A `tracing` subscriber may call the client, so release the lock before logging.
            let attachment = self.lock_attachment();
            let (server, cause) = (attachment.server.clone(), attachment.disconnect.clone());
            drop(attachment);
            crate::log::record(&event, &server, cause.as_deref());
        }
        self.route(|router, out| router.handle(event.clone(), out));
        if !(is_for_recipes && matches!(event, Event::Watch(_))) {
            self.listeners
                .retain(|listener| listener.send(event.clone()).is_ok());
        }
    }

    /// Calls the router, and carries out what it wants.
    fn route<T>(&mut self, act: impl FnOnce(&mut Router, &mut RouterOutput) -> T) -> T {
        let mut out = RouterOutput::default();
        let result = act(&mut self.router, &mut out);
        for (recipe, event) in out.events {
            self.send_to_recipe(recipe, event);
        }
        for (id, request) in out.requests {
            self.call(next_id(), request, Asker::Router(id));
        }
        result
    }

    fn send_to_recipe(&mut self, id: u64, event: Event) {
        let undelivered = match (self.recipes.get_mut(&id), self.router.watch_of(id), &event) {
            (Some(events), Some(path), Event::Watch(_)) => {
                return events.send_or_overflow(&event, path);
            }
            (Some(events), ..) => events.send(event),
            (None, ..) => Some(event),
        };
        // A recipe that was dropped meanwhile leaves no znode.
        if let Some(path) = undelivered.as_ref().and_then(created_ephemeral) {
            self.ordered(discard(path.to_owned()));
        }
    }

    fn disconnected(&mut self, reason: Option<CloseReason>) {
        let why = self.unreachable.take();
        self.lock_attachment().outages += 1;
        self.lock_attachment().disconnect = match &why {
            Some(NoConnection::Answered(cause)) => Some(cause.clone()),
            _ => None,
        };
        let setback = match (why, reason) {
            (Some(why), _) => Setback::Unreachable(why),
            (None, Some(reason @ (CloseReason::Behind | CloseReason::SnapshotInstalled))) => {
                Setback::Lagging(reason)
            }
            (None, _) => Setback::Leaderless,
        };
        if let Some(link) = self.link.take() {
            self.tried(Err((link.server().to_owned(), setback)));
        }
    }

    fn lock_attachment(&self) -> MutexGuard<'_, Attachment> {
        self.attachment
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn tried(&self, trial: Trial) {
        if let Some(trials) = &self.trials {
            // The program may have dropped the future that connects.
            let _ = trials.send(trial);
        }
    }
}

/// The path of the ephemeral znode whose creation for a recipe this event reports.
pub(crate) fn created_ephemeral(event: &Event) -> Option<&str> {
    let Event::Done {
        outcome: Outcome::Answered(reply),
        ..
    } = event
    else {
        return None;
    };
    let response = match reply.result.as_ref().ok()? {
        Response::Multi(results) => results.last()?.as_ref().ok()?,
        response => response,
    };
    match response {
        Response::Created {
            path,
            stat: Some(stat),
        } if stat.ephemeral_owner != SessionId(0) => Some(path),
        _ => None,
    }
}

/// Deletes a znode, whatever the outcome.
pub(crate) fn discard(path: String) -> Order {
    let request = Request::Write(Op::delete(path, -1));
    Order::Call(next_id(), request, Asker::Nobody)
}

/// A new ID for a call or a recipe.
pub(crate) fn next_id() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Sleeps until the core's deadline, which is `left` microseconds away, but at most for
/// `LONGEST_WAIT`. Without a deadline, it never completes.
async fn wait(left: Option<u64>) {
    match left {
        // A timer would round up to its next millisecond, and so delay every first connection.
        Some(0) => yield_now().await,
        Some(left) => sleep(Duration::from_micros(left).min(LONGEST_WAIT)).await,
        None => core::future::pending().await,
    }
}

/// 64 random bits. The standard library keys its hash tables with the system's entropy, and each
/// call gets other keys.
pub(crate) fn seed() -> u64 {
    RandomState::new().hash_one(std::process::id())
}
