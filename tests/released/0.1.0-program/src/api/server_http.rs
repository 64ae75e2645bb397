//! Every public name of `otterkeeper::http`, written by machine.

pub use otterkeeper::http as m0;
pub fn s1(v: otterkeeper::http::Site) -> otterkeeper::http::Site { let otterkeeper::http::Site { peers, host_names, request_bytes, hub } = v; otterkeeper::http::Site { peers, host_names, request_bytes, hub } }
pub async fn f2(a0: tokio::net::TcpListener, a1: std::rc::Rc<otterkeeper::http::Site>) { otterkeeper::http::serve(a0, a1).await }
