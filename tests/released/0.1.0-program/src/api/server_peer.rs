//! Every public name of `otterkeeper::peer`, written by machine.

pub use otterkeeper::peer as m0;
pub type T1 = otterkeeper::peer::Peers;
pub async fn f2(a0: &otterkeeper::peer::Peers) -> Result<otterkeeper::identity::Cluster, String> { otterkeeper::peer::Peers::formed(a0).await }
pub async fn f3(a0: &otterkeeper::peer::Peers, a1: otterkeeper_core::id::NodeId, a2: &str) -> Result<otterkeeper::identity::Member, String> { otterkeeper::peer::Peers::meet(a0, a1, a2).await }
pub fn f4(a0: &otterkeeper::peer::Peers) { otterkeeper::peer::Peers::dial(a0) }
pub async fn f5<S: tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin>(a0: otterkeeper::peer::Peers, a1: tokio_tungstenite::WebSocketStream<S>) { otterkeeper::peer::Peers::accept(a0, a1).await }
pub fn f6(a0: otterkeeper::identity::Identity, a1: otterkeeper::identity::DataDir, a2: &std::collections::BTreeMap<otterkeeper_core::id::NodeId, String>, a3: bool, a4: String) -> otterkeeper::peer::Peers { otterkeeper::peer::Peers::new(a0, a1, a2, a3, a4) }
pub fn f7(a0: &otterkeeper::peer::Peers) -> Vec<(otterkeeper_core::id::NodeId, String)> { otterkeeper::peer::Peers::addresses(a0) }
pub fn f8(a0: &otterkeeper::peer::Peers) -> bool { otterkeeper::peer::Peers::is_joining(a0) }
pub async fn f9(a0: &otterkeeper::peer::Peers) -> String { otterkeeper::peer::Peers::refused(a0).await }
pub fn f10(a0: &otterkeeper::peer::Peers, a1: otterkeeper::driver::Hub) { otterkeeper::peer::Peers::attach(a0, a1) }
pub fn f11(a0: &otterkeeper::peer::Peers) -> usize { otterkeeper::peer::Peers::reached(a0) }
has!(otterkeeper::peer::Peers: Clone + otterkeeper::driver::Network + otterkeeper::driver::Scout);
pub fn f13() -> tokio_tungstenite::tungstenite::protocol::WebSocketConfig { otterkeeper::peer::frame_limits() }
