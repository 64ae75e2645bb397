//! The names and types of earlier releases, as conversions around the current ones.
// See docs/compatibility.md.

#![allow(deprecated, missing_docs, non_upper_case_globals)]

pub(crate) mod events;
pub(crate) mod properties;
pub(crate) mod runs;
pub(crate) mod scripts;

use alloc::vec::Vec;

use otterkeeper_node::compat::convert::Memo;

pub(crate) type FlightMemo = Memo<Option<events::Flight>>;
pub(crate) type RecordMemo = Memo<Option<scripts::Record>>;

/// What the deprecated methods of `Sim` return by reference.
#[derive(Clone, Default)]
pub(crate) struct SimMemo {
    config: Memo<runs::SimConfig>,
    interventions: Memo<Vec<events::TimedIntervention>>,
    violations: Memo<Vec<properties::Violation>>,
    breaches: Memo<Vec<properties::Breach>>,
}

impl SimMemo {
    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }
}

/// The deprecated methods of `ClusterView`, which must be declared inside the trait.
macro_rules! cluster_view_methods {
    (provided) => {
        #[allow(deprecated, missing_docs)]
        #[deprecated(note = "use `packets`")]
        fn flights(&self) -> Items<'_, &$crate::sim::Flight> {
            Box::new(self.packets().filter_map(Packet::as_flight))
        }

        #[allow(deprecated, missing_docs)]
        #[deprecated(note = "use `packet`")]
        fn flight(&self, id: FlightId) -> Option<&$crate::sim::Flight> {
            self.packet(id)?.as_flight()
        }

        #[allow(deprecated, missing_docs)]
        #[deprecated(note = "use `counterexamples`")]
        fn violations(&self) -> &[$crate::sim::Violation] {
            &[]
        }
    };
    (for Sim) => {
        #[allow(deprecated)]
        fn violations(&self) -> &[$crate::sim::Violation] {
            self.violations()
        }
    };
}
pub(crate) use cluster_view_methods;
