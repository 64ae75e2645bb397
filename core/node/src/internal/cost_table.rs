//! A table of worst cases: every kind of request and timer, with each of its dimensions, and each
//! pair of them, at the limit. A test compares the counted work of their steps with allocation, and
//! a benchmark times them.
// See docs/design-rules.md#cost.

mod requests;
mod scene;

use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use core::{fmt, iter};

pub use otterkeeper_protocol::internal::RequestKind;

use self::scene::Scene;
use crate::node::NodeOutput;

/// A row ends after this many steps. Any later ones would only send more of the same events.
const STEPS: usize = 60;

/// What a member is to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// Answer a client.
    Request(RequestKind),
    /// Let a session expire.
    Expiry,
    /// Remove znodes whose time to live is over.
    Cleaning,
}

/// Something that the work of an action may grow with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Dimension {
    /// Bytes of each znode's data.
    Data,
    /// Bytes of the path.
    Name,
    /// Elements of the path.
    Depth,
    /// Children other than the znodes in the request.
    Children,
    /// The parts of a request, or else pipelined requests.
    Operations,
    /// Entries of the ACLs of the parent and of one znode.
    AclEntries,
    /// Logins of the client.
    Identities,
    /// Quotas on ancestors.
    Quotas,
    /// Ephemeral or expired znodes.
    Ephemerals,
    /// One-shot watches on the znodes.
    Watches,
    /// Connections with a recursive watch.
    Watchers,
}

impl Dimension {
    /// The default limit, or a large value where there is none.
    const fn limit(self) -> usize {
        match self {
            Self::Data | Self::Name => 1_000_000,
            Self::Depth => 1_020,
            Self::Children | Self::Ephemerals => 100_000,
            Self::Operations => 130_000,
            Self::AclEntries => 24_000,
            Self::Identities => 150,
            Self::Quotas => 100,
            Self::Watches => 200_000,
            Self::Watchers => 19_000,
        }
    }
}

/// An action, and the dimensions that are large.
#[derive(Clone, Debug)]
pub struct Row {
    /// What the member does.
    pub action: Action,
    /// One or two dimensions.
    pub large: Vec<Dimension>,
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.action {
            Action::Request(kind) => write!(f, "{kind:?} {:?}", self.large),
            timer => write!(f, "{timer:?} {:?}", self.large),
        }
    }
}

impl Row {
    /// All rows.
    #[must_use]
    pub fn all() -> Vec<Self> {
        let requests = RequestKind::ALL
            .iter()
            .map(|(kind, _)| Action::Request(*kind));
        let mut rows = Vec::new();
        for action in requests.chain([Action::Expiry, Action::Cleaning]) {
            let (dimensions, has_pairs) = requests::dimensions(action);
            for (position, &first) in dimensions.iter().enumerate() {
                let others = dimensions[position + 1..].iter().filter(|_| has_pairs);
                let sets = iter::once(vec![first]).chain(others.map(|&second| vec![first, second]));
                rows.extend(sets.map(|large| Self { action, large }));
            }
        }
        rows
    }

    /// Whether it ends a session with very many ephemerals, which is neither refused nor split.
    #[must_use]
    pub fn is_exception(&self) -> bool {
        use RequestKind::{Close, ReplaceSession};
        matches!(
            self.action,
            Action::Expiry | Action::Request(Close | ReplaceSession)
        ) && self.large.contains(&Dimension::Ephemerals)
    }

    /// Runs the row on one member, at its limits divided by `divisor`. `measure` must call each
    /// step that it is given once, and gets the step's counted work.
    pub fn run(&self, divisor: usize, measure: &mut dyn FnMut(&mut dyn FnMut() -> u64)) {
        let size = |dimension: Dimension| {
            if self.large.contains(&dimension) {
                dimension.limit() / divisor
            } else {
                0
            }
        };
        let mut scene = Scene::new(self.action, &size);
        let mut waiting = VecDeque::from(requests::inputs(self.action, &mut scene));
        let cluster = &mut scene.cluster;
        let (mut out, mut synced) = (Vec::new(), Vec::new());
        for _ in 0..STEPS {
            let (node, now) = (&mut cluster.nodes[0], cluster.now);
            measure(&mut || {
                let mut waiting = iter::from_fn(|| waiting.pop_front());
                node.handle_bounded(now, synced.drain(..), &mut waiting, &mut out)
            });
            for output in out.drain(..) {
                if let NodeOutput::DeferredReply { conn, .. } = output {
                    cluster.nodes[0].take_deferred(conn);
                }
                synced.extend(cluster.carry_out(0, output).map(|(_, input)| input));
            }
            cluster.outputs.clear();
            if waiting.is_empty() && synced.is_empty() {
                let due = cluster.nodes[0].deadline();
                if due > scene.ends_at {
                    return;
                }
                cluster.now = due.max(now);
            }
        }
    }
}
