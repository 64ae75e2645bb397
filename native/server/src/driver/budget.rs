//! How a member divides its memory.
// See docs/design-rules.md#memory-budget.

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
    /// Otherwise, it only causes warnings.
    pub(crate) is_enforced: bool,
}

impl Budget {
    /// The budget for this value of `memory-bytes`.
    pub(crate) fn new(setting: Option<u64>) -> Self {
        Self {
            bytes: setting
                .or_else(os::memory::available)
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
        if let Some(share) = self.enforced_share() {
            fit_buffers(config, share);
            *flight_bytes = (share / 4).min(*flight_bytes);
        }
    }
}
