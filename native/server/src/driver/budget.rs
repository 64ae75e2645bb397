//! How a member divides its memory.
// See docs/design-rules.md#memory-budget.

use indicatif::HumanBytes;
use otterkeeper_api::status::Memory;
use otterkeeper_node::config::NodeConfig;
use otterkeeper_node::internal::fit_buffers;
use serde::{Deserialize, Serialize};

use crate::os;

/// The program itself, its threads and the allocator's overhead.
const BASE_BYTES: u64 = 64 << 20;
pub(crate) const LEAST_BYTES: u64 = 128 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Budget {
    /// Absent if the operator has turned the budget off.
    pub(crate) bytes: Option<u64>,
    /// Whether a full tree refuses writes. Otherwise, it only causes warnings.
    pub(crate) is_enforced: bool,
}

impl Budget {
    /// The budget for this value of `memory-bytes`.
    pub(crate) fn new(setting: Option<u64>) -> Self {
        Self {
            bytes: setting
                .or_else(|| Some(os::memory::available()?.bytes))
                .filter(|bytes| *bytes > 0),
            is_enforced: setting.is_some(),
        }
    }

    pub(crate) const fn is_off(&self) -> bool {
        self.bytes.is_none()
    }

    /// What the tree, its frozen copies, the log and the buffers may each use.
    pub(crate) fn share(self) -> Option<u64> {
        Some((self.bytes?.max(LEAST_BYTES) - BASE_BYTES) / 4)
    }

    pub(crate) fn enforced_share(self) -> Option<u64> {
        self.share().filter(|_| self.is_enforced)
    }

    /// Shrinks the node's buffers and the flight recorder to fit.
    pub(crate) fn fit(self, config: &mut NodeConfig, flight_bytes: &mut u64) {
        if let Some(share) = self.share() {
            fit_buffers(config, share);
            *flight_bytes = (share / 4).min(*flight_bytes);
        }
    }
}

/// Says how large the budget for this value of `memory-bytes` is, and where it comes from.
pub(crate) fn describe(setting: Option<u64>) -> String {
    let found = match setting {
        Some(0) => return "there is no memory budget, because --memory-bytes is 0".into(),
        Some(bytes) => Some((bytes, "--memory-bytes".into())),
        None => os::memory::available().map(|limit| (limit.bytes, limit.source.to_string())),
    };
    match found.zip(Budget::new(setting).share()) {
        Some(((bytes, source), share)) => format!(
            "the memory budget is {}, from {source}, and allows a tree of {}",
            HumanBytes(bytes),
            HumanBytes(share)
        ),
        None => "there is no memory budget, because no limit was found: set --memory-bytes".into(),
    }
}

/// The `memory-bytes` that the manual advises for a tree.
fn advised_bytes(tree_bytes: u64) -> u64 {
    (BASE_BYTES + 6 * tree_bytes).max(LEAST_BYTES)
}

/// A warning if data does not fit the budget of a server that has not started yet.
pub(crate) fn excess(setting: Option<u64>, tree_bytes: u64) -> Option<String> {
    let budget = Budget::new(setting);
    (tree_bytes >= budget.share()?).then(|| {
        format!(
            "the tree needs {}, but {}. Writes that grow it will be refused: give every member \
             {}MiB or more, and set --memory-bytes to that, or to 0 for no limit",
            HumanBytes(tree_bytes),
            describe(setting),
            advised_bytes(tree_bytes).div_ceil(1 << 20)
        )
    })
}

/// A warning if a mirror's tree does not fit. It names no size that changes with each write,
/// because `cluster take-over` prints every new wording.
pub(crate) fn mirror_excess(memory: &Memory) -> Option<String> {
    let limit = memory.tree_limit_bytes?;
    (memory.tree_bytes >= limit).then(|| {
        format!(
            "the tree exceeds the {} that the memory budget allows, so writes that grow it will \
             be refused after the take-over: first give every member more memory, and raise \
             --memory-bytes",
            HumanBytes(limit)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advised_budget_starts_and_does_not_warn() {
        let advice = "64 MiB plus six times the tree, and at least 128 MiB";
        assert!(include_str!("../../../../docs/deploy.md").contains(advice));
        assert_eq!(advised_bytes(1 << 20), 128 << 20);
        assert_eq!(advised_bytes(100 << 20), (64 + 600) << 20);
        for tree_bytes in (0..50).chain([1_000, 100_000]).map(|mib| mib << 20) {
            let memory = Memory {
                tree_bytes,
                tree_limit_bytes: Budget::new(Some(advised_bytes(tree_bytes))).share(),
                ..Memory::default()
            };
            assert!(!memory.is_nearly_full(), "{tree_bytes}");
        }
    }
}
