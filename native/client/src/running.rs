//! An async driver for recipes.

use core::future::poll_fn;
use core::task::{Context, Poll, ready};
use std::collections::VecDeque;

use otterkeeper_protocol::client::Event;
use otterkeeper_protocol::recipe::{Out, Recipe, RecipeStatus, Runner, RunnerOutput};

use crate::client::Client;
use crate::error::ClientError;
use crate::lease::Lease;
use crate::mailbox;
use crate::task::{Order, created_ephemeral, discard, next_id, seed};

/// A recipe running on a session. It makes progress only while [`Running::next_event`] is being
/// awaited.
///
/// Dropping it while it is waiting, for example for a lock, cancels the wait and deletes its znode.
/// Its persistent watch ends, unless another user shares it. Anything that it already holds stays
/// held until the session ends. [`Client::lock`], [`Client::elect`], [`Client::join`] and
/// [`Client::take`] return guards that release when they are dropped.
#[derive(Debug)]
pub struct Running<R: Recipe> {
    runner: Runner<R>,
    id: u64,
    pub(crate) client: Client,
    /// The outcomes of the recipe's requests, in order with the events of its paths and the
    /// session.
    events: mailbox::Receiver,
    /// The recipe's events that were not returned yet.
    ready: VecDeque<R::Event>,
    lease: Lease,
}

impl Client {
    /// Starts a recipe on this session. The recipe is idle until the first [`Running::send`].
    ///
    /// Locks, elections, queues, groups and settings have [their own methods](crate). Use this for
    /// the others, such as a shared counter:
    ///
    /// ```no_run
    /// use otterkeeper_client::Client;
    /// use otterkeeper_client::recipe::counter::{Counter, CounterEvent};
    ///
    /// # async fn example(client: Client) {
    /// let mut counter = client.start(Counter::new("/counters/visits"));
    /// counter.send(|counter, out| counter.add(1, out));
    /// if let Some(CounterEvent::Added { value }) = counter.next_event().await {
    ///     println!("visit {value}");
    /// }
    /// # }
    /// ```
    ///
    /// A double barrier, at which three clients wait for each other before and after their work:
    ///
    /// ```no_run
    /// use otterkeeper_client::recipe::barrier::DoubleBarrier;
    /// use otterkeeper_client::{Client, unique};
    ///
    /// # async fn example(client: Client) {
    /// let party = DoubleBarrier::new("/barriers/round", 3, unique(), "one of three".into());
    /// let mut party = client.start(party);
    /// party.send(DoubleBarrier::enter);
    /// println!("{:?}", party.next_event().await);
    /// party.send(DoubleBarrier::leave);
    /// println!("{:?}", party.next_event().await);
    /// # }
    /// ```
    #[must_use]
    pub fn start<R: Recipe>(&self, mut recipe: R) -> Running<R> {
        recipe.identify(unique());
        let (id, (sender, events)) = (next_id(), mailbox::channel());
        // If the client is closed, `next_event` says so.
        let _ = self
            .orders()
            .send(Order::AddRecipe(id, recipe.watched_paths(), sender));
        Running {
            runner: Runner::new(recipe, self.default_acl()),
            id,
            client: self.clone(),
            events,
            ready: VecDeque::new(),
            lease: Lease::default(),
        }
    }
}

impl<R: Recipe> Running<R> {
    /// Returns the recipe, so that you can inspect its state.
    pub const fn recipe(&self) -> &R {
        self.runner.recipe()
    }

    /// Sends the recipe a command, for example `lock.send(Lock::acquire)`.
    pub fn send(&mut self, command: impl FnOnce(&mut R, &mut Out<R::Event>)) {
        self.drive(|runner, out| runner.send(command, out));
    }

    /// The lease of the session that the recipe last saw, which owns whatever it has just acquired.
    #[doc(hidden)]
    pub fn lease(&self) -> Lease {
        self.lease.clone()
    }

    /// Handles an event that has arrived. Returns false if there is none.
    pub(crate) fn step(&mut self) -> bool {
        self.events
            .take()
            .map(|event| self.handle(&event))
            .is_some()
    }

    fn handle(&mut self, event: &Event) {
        if let Event::Connected { session, .. } = event {
            let (latest, lease) = self.client.attachment().lease.clone();
            // If that is no longer the latest session, it has ended, as a later event will report.
            self.lease = if latest == *session {
                lease
            } else {
                Lease::default()
            };
        }
        self.drive(|runner, out| runner.handle(event, out));
    }

    fn drive(&mut self, act: impl FnOnce(&mut Runner<R>, &mut RunnerOutput<R::Event>)) {
        let mut out = RunnerOutput::default();
        act(&mut self.runner, &mut out);
        for call in out.requests {
            // If the client is closed, `next_event` says so.
            let _ = self.client.orders().send(Order::RecipeCall(self.id, call));
        }
        self.ready.extend(out.events);
    }

    /// Waits for the recipe's next event. Returns `None` once the client is closed.
    ///
    /// This method is cancel safe: dropping the future loses no events.
    pub async fn next_event(&mut self) -> Option<R::Event> {
        poll_fn(|context| self.poll_event(context)).await
    }

    pub(crate) fn poll_event(&mut self, context: &mut Context<'_>) -> Poll<Option<R::Event>> {
        while self.ready.is_empty() {
            let Some(event) = ready!(self.events.poll(context)) else {
                break;
            };
            self.handle(&event);
        }
        Poll::Ready(self.ready.pop_front())
    }

    /// Like [`Running::next_event`], with the reason why the client is closed.
    pub(crate) async fn next(&mut self) -> Result<R::Event, ClientError> {
        self.next_event().await.ok_or_else(|| self.client.closed())
    }

    pub(crate) fn ready_event(&mut self) -> Option<R::Event> {
        self.ready.pop_front()
    }

    /// Handles one event of the session. Returns `None` once the client is closed.
    pub(crate) async fn advance(&mut self) -> Option<()> {
        let event = poll_fn(|context| self.events.poll(context)).await?;
        self.handle(&event);
        Some(())
    }
}

impl<R: Recipe> Drop for Running<R> {
    fn drop(&mut self) {
        let _ = self.client.orders().send(Order::RemoveRecipe(self.id));
        let status = self.recipe().status();
        if matches!(status, RecipeStatus::Idle | RecipeStatus::Holding { .. }) {
            return;
        }
        // From now on, the task deletes any ephemeral znode that is still created for this recipe.
        self.events.close();
        let mut own = self.runner.take_znode();
        while let Some(event) = self.events.take() {
            own = created_ephemeral(&event).map(str::to_owned).or(own);
        }
        if let Some(path) = own {
            let _ = self.client.orders().send(discard(path));
        }
    }
}

/// Returns a random 128-bit ID, which a recipe uses to recognize its own znode.
#[must_use]
pub fn unique() -> u128 {
    (u128::from(seed()) << 64) | u128::from(seed())
}
