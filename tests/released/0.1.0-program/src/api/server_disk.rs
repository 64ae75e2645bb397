//! Every public name of `otterkeeper::disk`, written by machine.

pub use otterkeeper::disk as m0;
pub type T1 = otterkeeper::disk::Disk;
pub fn f2<F: otterkeeper::files::Files>(a0: otterkeeper::wal::Wal<F>, a1: otterkeeper::snapshots::Snapshots<F>, a2: &std::sync::Arc<otterkeeper::driver::Signals>) -> std::io::Result<otterkeeper::disk::Disk> { otterkeeper::disk::Disk::start(a0, a1, a2) }
has!(otterkeeper::disk::Disk: otterkeeper::driver::Storage);
