//! Types that Otterkeeper's other crates need, but that `otterkeeper-core` does not export.

mod request_kinds;

pub use self::request_kinds::{RequestKind, RequestKinds};
pub use crate::recipe::dispatcher::{
    Dispatcher, JobEvent, Retry, RetryEvent, Verdict, is_receipt, no_room_for_claims,
};
pub use crate::recipe::leader::{LeaderEvent, LeaderWatcher};
pub use crate::recipe::router::{Router, RouterOutput};
pub use crate::recipe::runner::Call;
pub use crate::recipe::subscription::{Subscription, SubscriptionEvent};
pub use crate::recipe::subtree::{Edit, Found, Subtree, SubtreeEvent, Walk};
pub use crate::request::reply_cache::reply_bytes;
