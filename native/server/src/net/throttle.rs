//! Lets tasks take turns for work that many clients ask for at once, such as TLS handshakes and
//! large replies. That work runs on the node's thread, whose heartbeats must not be delayed.

use core::cell::{Cell, RefCell};
use core::future::poll_fn;
use core::pin::pin;
use core::task::{Poll, Waker};
use std::rc::Rc;

use otterkeeper_node::flow;
use tokio::task::{spawn_local, yield_now};

pub(crate) struct Turns {
    /// The waiting tasks, each identified by the address in its waker.
    line: RefCell<flow::Turns<usize, Waker>>,
    is_renewing: Cell<bool>,
}

impl Turns {
    /// Turns for work of this weight between two steps of the node.
    pub(crate) fn new(portion: usize) -> Rc<Self> {
        Rc::new(Self {
            line: RefCell::new(flow::Turns::new(portion)),
            is_renewing: Cell::new(false),
        })
    }

    /// Whether work of this weight may be done now. If not, `waker` is woken when it is worth
    /// asking again.
    pub(crate) fn take(self: &Rc<Self>, weight: usize, waker: &Waker) -> bool {
        self.keep_renewing();
        let task = waker.data().addr();
        self.line.borrow_mut().take(weight, task, || waker.clone())
    }

    fn keep_renewing(self: &Rc<Self>) {
        if !self.is_renewing.replace(true) {
            spawn_local(Rc::clone(self).renew());
        }
    }

    /// Runs a future to its end. Each of its pieces takes a turn of weight 1.
    pub(crate) async fn run<F: Future>(self: &Rc<Self>, future: F) -> F::Output {
        let mut future = pin!(future);
        poll_fn(|cx| {
            if self.take(1, cx.waker()) {
                future.as_mut().poll(cx)
            } else {
                Poll::Pending
            }
        })
        .await
    }

    /// Begins a new portion each time the sockets have been polled and all ready tasks have run,
    /// until no task waits.
    async fn renew(self: Rc<Self>) {
        while self.is_renewing.get() {
            yield_now().await;
            let had_waiters = self.line.borrow_mut().renew(Waker::wake);
            self.is_renewing.set(had_waiters);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PORTION: usize = 16;

    #[test]
    fn a_task_that_gives_up_its_turn_holds_up_no_other() {
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        runtime.block_on(async {
            let turns = Turns::new(PORTION);
            assert!(turns.take(PORTION, Waker::noop()));
            assert!((0..3).all(|_| !turns.take(PORTION, Waker::noop())));
            let limit = core::time::Duration::from_secs(30);
            let waiter = spawn_local(async move { turns.run(async {}).await });
            assert!(tokio::time::timeout(limit, waiter).await.is_ok());
        });
    }

    #[test]
    fn others_run_between_two_portions() {
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        runtime.block_on(async {
            let (turns, done) = (Turns::new(PORTION), Rc::new(Cell::new(0)));
            let work = |_| {
                let (turns, done) = (Rc::clone(&turns), Rc::clone(&done));
                spawn_local(async move { turns.run(async { done.set(done.get() + 1) }).await })
            };
            let work: Vec<_> = (0..10 * PORTION).map(work).collect();
            let mut last = 0;
            while done.get() < 10 * PORTION {
                yield_now().await;
                assert!(done.get() - last <= 2 * PORTION, "{last} {}", done.get());
                last = done.get();
            }
            for task in work {
                task.await.unwrap();
            }
        });
    }
}
