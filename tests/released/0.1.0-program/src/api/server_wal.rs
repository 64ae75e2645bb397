//! Every public name of `otterkeeper::wal`, written by machine.

pub use otterkeeper::wal as m0;
pub fn s1(v: otterkeeper::wal::Recovered) -> otterkeeper::wal::Recovered { let otterkeeper::wal::Recovered { fresh, vote, commit_hint, snapshot, log, torn } = v; otterkeeper::wal::Recovered { fresh, vote, commit_hint, snapshot, log, torn } }
has!(otterkeeper::wal::Recovered: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub const C3: u64 = otterkeeper::wal::SEGMENT_BYTES;
pub type T4<F: otterkeeper::files::Files> = otterkeeper::wal::Wal<F>;
pub fn f5<F: otterkeeper::files::Files>(a0: F, a1: u64, a2: u64) -> Result<(otterkeeper::wal::Wal<F>, otterkeeper::wal::Recovered), otterkeeper::wal::WalError> { <otterkeeper::wal::Wal<F>>::open(a0, a1, a2) }
pub fn f6<F: otterkeeper::files::Files>(a0: &mut otterkeeper::wal::Wal<F>, a1: impl IntoIterator<Item = otterkeeper_core::node::Records>) -> std::io::Result<()> { <otterkeeper::wal::Wal<F>>::append(a0, a1) }
pub fn f7<F: otterkeeper::files::Files>(a0: &mut otterkeeper::wal::Wal<F>, a1: impl FnOnce(Box<dyn FnOnce() + Send>)) { <otterkeeper::wal::Wal<F>>::prepare(a0, a1) }
pub fn f8<F: otterkeeper::files::Files>(a0: &mut otterkeeper::wal::Wal<F>) -> std::io::Result<()> { <otterkeeper::wal::Wal<F>>::seal(a0) }
pub fn f9<F: otterkeeper::files::Files>(a0: &otterkeeper::wal::Wal<F>) -> u64 { <otterkeeper::wal::Wal<F>>::disk_bytes(a0) }
pub fn e10(v: otterkeeper::wal::WalError) -> otterkeeper::wal::WalError { use otterkeeper::wal::WalError as E; match v { E::Io(a0) => E::Io(a0), E::Damaged(a0) => E::Damaged(a0), other => other } }
has!(otterkeeper::wal::WalError: std::convert::From<std::io::Error> + std::error::Error + std::fmt::Debug + std::fmt::Display);
