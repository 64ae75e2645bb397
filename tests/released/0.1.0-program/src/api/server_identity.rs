//! Every public name of `otterkeeper::identity`, written by machine.

pub use otterkeeper::identity as m0;
pub fn s1(v: otterkeeper::identity::Cluster) -> otterkeeper::identity::Cluster { let otterkeeper::identity::Cluster { id, members } = v; otterkeeper::identity::Cluster { id, members } }
has!(otterkeeper::identity::Cluster: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T3 = otterkeeper::identity::DataDir;
pub fn f4(a0: &std::path::Path) -> std::io::Result<otterkeeper::identity::DataDir> { otterkeeper::identity::DataDir::lock(a0) }
pub fn f5(a0: &otterkeeper::identity::DataDir) -> &std::path::Path { otterkeeper::identity::DataDir::path(a0) }
pub fn f6(a0: &otterkeeper::identity::DataDir, a1: otterkeeper_core::id::NodeId) -> std::io::Result<otterkeeper::identity::Identity> { otterkeeper::identity::DataDir::identity(a0, a1) }
pub fn f7(a0: &otterkeeper::identity::DataDir, a1: &otterkeeper::identity::Identity) -> std::io::Result<()> { otterkeeper::identity::DataDir::store(a0, a1) }
pub fn s8(v: &otterkeeper::identity::Identity) { let _ = (&v.node, &v.replica, &v.cluster, &v.contacts,); }
has!(otterkeeper::identity::Identity: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s10(v: otterkeeper::identity::Member) -> otterkeeper::identity::Member { let otterkeeper::identity::Member { node, replica, clients } = v; otterkeeper::identity::Member { node, replica, clients } }
has!(otterkeeper::identity::Member: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T12 = otterkeeper::identity::RandomId;
pub fn f13() -> std::io::Result<otterkeeper::identity::RandomId> { otterkeeper::identity::RandomId::draw() }
pub fn f14(a0: &otterkeeper::identity::RandomId) -> otterkeeper_core::id::ReplicaId { otterkeeper::identity::RandomId::number(a0) }
pub fn f15(a0: &otterkeeper::identity::RandomId) -> u64 { otterkeeper::identity::RandomId::salt(a0) }
has!(otterkeeper::identity::RandomId: Clone + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::convert::From<otterkeeper_core::id::ReplicaId> + std::fmt::Debug + std::fmt::Display);
pub fn f17<const N: usize>() -> std::io::Result<[u8; N]> { otterkeeper::identity::random() }
