//! Every public name of `otterkeeper::snapshots`, written by machine.

pub use otterkeeper::snapshots as m0;
pub type T1<F: otterkeeper::files::Files> = otterkeeper::snapshots::Snapshots<F>;
pub fn f2<F: otterkeeper::files::Files>(a0: F, a1: Option<otterkeeper_core::id::LogId>) -> std::io::Result<otterkeeper::snapshots::Snapshots<F>> { <otterkeeper::snapshots::Snapshots<F>>::open(a0, a1) }
pub fn f3<F: otterkeeper::files::Files>(a0: &otterkeeper::snapshots::Snapshots<F>, a1: &otterkeeper_core::raft::message::SnapshotMeta) -> Result<otterkeeper_core::node::SnapshotImage, String> { <otterkeeper::snapshots::Snapshots<F>>::load(a0, a1) }
pub fn f4<F: otterkeeper::files::Files>(a0: &mut otterkeeper::snapshots::Snapshots<F>, a1: &otterkeeper_core::node::SavePart) -> std::io::Result<()> { <otterkeeper::snapshots::Snapshots<F>>::save(a0, a1) }
pub fn f5<F: otterkeeper::files::Files>(a0: &mut otterkeeper::snapshots::Snapshots<F>) -> std::io::Result<()> { <otterkeeper::snapshots::Snapshots<F>>::sync(a0) }
pub fn f6<F: otterkeeper::files::Files>(a0: &mut otterkeeper::snapshots::Snapshots<F>, a1: otterkeeper_core::id::LogId) -> std::io::Result<()> { <otterkeeper::snapshots::Snapshots<F>>::in_force(a0, a1) }
