//! The limit on the tree. Every member holds all of it, so the voter with the least memory decides.

use core::time::Duration;

use indicatif::HumanBytes;
use otterkeeper_api::status::{Memory, Warning};
use otterkeeper_node::internal::counted_bytes;
use otterkeeper_node::node::{NodeInput, View};
use tokio::time::sleep;

use super::Peers;
use crate::driver::budget::Budget;
use crate::driver::{NodeHandle, memory};
use crate::os::Usage;

const CHECK_EVERY: Duration = Duration::from_millis(250);

impl Peers {
    /// Call this before the first handshake, which is where peers learn the budget.
    pub(crate) fn set_budget(&self, budget: Budget) {
        self.0.budget.set(budget);
    }

    pub(crate) fn budget(&self) -> Budget {
        self.effective(self.0.budget.get())
    }

    /// Enforces a default budget too, unless the cluster is old enough to have outgrown it. A peer
    /// cannot decide that in its handshake, because it may not have joined the cluster yet.
    pub(super) fn effective(&self, mut budget: Budget) -> Budget {
        let life = self.0.life.borrow();
        budget.is_enforced |= life.record().history().is_some_and(|it| it.limits_memory);
        budget
    }

    fn enforced_limit(&self, view: View<'_>) -> Option<u64> {
        let others = view.voters().iter().filter_map(|id| {
            self.effective(self.peer(*id)?.budget.get())
                .enforced_share()
        });
        others.chain(self.budget().enforced_share()).min()
    }

    pub(crate) fn memory(&self, view: View<'_>) -> Memory {
        let (budget, enforced) = (self.budget(), self.enforced_limit(view));
        Memory {
            budget_bytes: budget.bytes,
            tree_bytes: counted_bytes(view),
            tree_limit_bytes: enforced.or(budget.share()),
            enforced: enforced.is_some(),
            largest_subtrees: Vec::new(),
        }
    }

    pub(crate) fn memory_warning(&self, view: View<'_>) -> Option<Warning> {
        let memory = Some(self.memory(view)).filter(Memory::is_nearly_full)?;
        let (kind, effect) = if memory.is_full() {
            (Warning::TREE_FULL, "so writes that grow it are refused")
        } else if memory.enforced {
            (
                Warning::TREE_NEARLY_FULL,
                "at which writes that grow it will be refused",
            )
        } else {
            (
                Warning::TREE_NEARLY_FULL,
                "and nothing is refused until --memory-bytes is set",
            )
        };
        let message = format!(
            "the tree uses {} of the {} that the memory budget allows, {effect}: delete znodes, or \
             give every member more memory and raise --memory-bytes",
            HumanBytes(memory.tree_bytes),
            HumanBytes(memory.tree_limit_bytes?)
        );
        Some(Warning::new(kind, message))
    }

    /// Keeps the node's limits up to date, and logs when the tree approaches its own.
    pub(crate) async fn watch_memory(self, hub: NodeHandle) {
        let (budget, mut told) = (self.budget(), None);
        loop {
            let limit = hub.with_view(|view| self.enforced_limit(view));
            if limit != told {
                told = limit;
                hub.hear(NodeInput::MemoryBudget {
                    tree_bytes: limit.unwrap_or(u64::MAX),
                    log_bytes: budget.enforced_share().unwrap_or(u64::MAX),
                });
            }
            if let Some(warning) = hub.with_view(|view| self.memory_warning(view)) {
                self.0.warnings.warn_of(&warning.kind, &warning.message);
            }
            // The allocator keeps freed memory for a while, which a container counts as used.
            let both = Usage::read().memory_bytes.zip(budget.bytes);
            if both.is_some_and(|(used, budget)| used > budget / 4 * 3) {
                memory::release().await;
            }
            sleep(CHECK_EVERY).await;
        }
    }
}
