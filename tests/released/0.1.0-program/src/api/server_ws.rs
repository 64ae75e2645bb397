//! Every public name of `otterkeeper::ws`, written by machine.

pub use otterkeeper::ws as m0;
pub async fn f1(a0: axum::extract::ws::WebSocket, a1: otterkeeper::driver::Hub, a2: String) { otterkeeper::ws::serve(a0, a1, a2).await }
