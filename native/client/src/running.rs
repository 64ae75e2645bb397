//! An async driver for recipes.

use otterkeeper_protocol::client::Event;
use otterkeeper_protocol::recipe::{Out, Recipe, RecipeStatus, Runner, RunnerOutput};
use tokio::sync::mpsc;

use crate::client::Client;
use crate::error::ClientError;
use crate::task::{Asker, Order, created_ephemeral, discard, seed};

/// A recipe running on a session. It makes progress only while [`Running::next_event`] is being awaited.
///
/// Dropping it while it is waiting, for example for a lock, cancels the wait and deletes its znode. Anything that it
/// already holds stays held until the session ends. [`Client::lock`], [`Client::elect`],
/// [`Client::join`] and [`Client::take`] return guards that release when they are dropped.
#[derive(Debug)]
pub struct Running<R: Recipe> {
    runner: Runner<R>,
    id: u64,
    pub(crate) client: Client,
    /// Receives the outcomes of the recipe's requests, so that they are in order with the session's events.
    sender: mpsc::UnboundedSender<Event>,
    /// It has no limit, because a recipe must see every event of its paths and of the session.
    events: mpsc::UnboundedReceiver<Event>,
    /// The recipe's events that were not returned yet, the next one last.
    ready: Vec<R::Event>,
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
        let (sender, events) = mpsc::unbounded_channel();
        let id = {
            let mut attachment = self.attachment();
            attachment.last_recipe += 1;
            attachment.last_recipe
        };
        // If the client is closed, `next_event` says so.
        let _ = self
            .orders()
            .send(Order::AddRecipe(id, recipe.watched_paths(), sender.clone()));
        Running {
            runner: Runner::new(recipe),
            id,
            client: self.clone(),
            sender,
            events,
            ready: Vec::new(),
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

    /// Handles the events that have arrived, so that a command does not act on what is lost.
    pub(crate) fn catch_up(&mut self) {
        while let Ok(event) = self.events.try_recv() {
            self.drive(|runner, out| runner.handle(&event, out));
        }
    }

    fn drive(&mut self, act: impl FnOnce(&mut Runner<R>, &mut RunnerOutput<R::Event>)) {
        let mut out = RunnerOutput::default();
        self.runner.protection = self.client.attachment().protection.clone();
        act(&mut self.runner, &mut out);
        for (id, request) in out.requests {
            let asker = Asker::Recipe(self.sender.clone(), id);
            // If the client is closed, `next_event` says so.
            let _ = self.client.orders().send(Order::Call(request, asker));
        }
        self.ready.splice(0..0, out.events.into_iter().rev());
    }

    /// Waits for the recipe's next event. Returns `None` once the client is closed.
    ///
    /// This method is cancel safe: dropping the future loses no events.
    pub async fn next_event(&mut self) -> Option<R::Event> {
        loop {
            if let Some(event) = self.ready.pop() {
                return Some(event);
            }
            self.advance().await?;
        }
    }

    /// Like [`Running::next_event`], with the reason why the client is closed.
    pub(crate) async fn next(&mut self) -> Result<R::Event, ClientError> {
        self.next_event().await.ok_or_else(|| self.client.closed())
    }

    pub(crate) fn ready_event(&mut self) -> Option<R::Event> {
        self.ready.pop()
    }

    /// Handles one event of the session. Returns `None` once the client is closed.
    pub(crate) async fn advance(&mut self) -> Option<()> {
        let event = tokio::select! {
            biased;
            event = self.events.recv() => event?,
            // This value's own sender keeps the channel of events open.
            () = self.client.orders().closed() => self.events.try_recv().ok()?,
        };
        self.drive(|runner, out| runner.handle(&event, out));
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
        // The task deletes what is created after this.
        self.events.close();
        let mut own = self.runner.take_znode();
        while let Ok(event) = self.events.try_recv() {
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
