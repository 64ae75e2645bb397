//! A program with certain credentials, on each of a server's interfaces.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use otterkeeper_client::{Tls, dial};
use otterkeeper_tests::process::{Request, Socket, WAIT_TIMEOUT, wait_until_async};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_util::io::SyncIoBridge;

#[derive(Clone, Default, Debug)]
pub(super) struct Caller {
    pub(super) http: String,
    pub(super) zk: String,
    pub(super) tls: Option<Tls>,
    pub(super) token: Option<&'static str>,
    /// `USER:PASSWORD`
    pub(super) user: Option<&'static str>,
}

impl Caller {
    /// The status and the whole answer to a request such as `GET /metrics`.
    pub(super) async fn http(&self, request: &str, body: &str) -> (u16, String) {
        let token = self.token.map(|token| format!("Bearer {token}"));
        let user = self
            .user
            .map(|user| format!("Basic {}", BASE64.encode(user)));
        let proofs = token.iter().chain(&user);
        let request = Request::new(&self.http, request)
            .headers(proofs.map(|proof| format!("Authorization: {proof}")))
            .body(body);
        let ask = async || {
            let reply = request.send_with(self.tls.as_ref()).await.unwrap();
            (reply.code, format!("{}\r\n\r\n{}", reply.head, reply.body))
        };
        // A server sends few long answers at a time, and may not have finished the last one.
        wait_until_async("the server is not busy", ask, |(status, _)| *status != 503).await
    }

    pub(super) async fn word(&self, word: &str) -> String {
        let mut stream = dial(&self.zk, self.tls.as_ref()).await.unwrap();
        stream.write_all(word.as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        let mut answer = Vec::new();
        // A server may end the connection without TLS's `close_notify`.
        let _ = timeout(WAIT_TIMEOUT, stream.read_to_end(&mut answer))
            .await
            .unwrap();
        String::from_utf8_lossy(&answer).into_owned()
    }

    /// The reply to an operation in a new session; `None` if the WebSocket is refused.
    pub(super) async fn operation(&self, op: &str, fields: &str) -> Option<String> {
        let stream = SyncIoBridge::new(dial(&self.http, self.tls.as_ref()).await.unwrap());
        let mut requests = vec![json!({ "op": "connect" })];
        if op != "connect" {
            let auth = |user| json!({ "op": "auth", "scheme": "digest", "data": user });
            requests.extend(self.user.map(auth));
            requests.push(format!(r#"{{"op":"{op}"{fields}}}"#).parse().unwrap());
        }
        let server = self.http.clone();
        let ask = move || {
            let mut socket = Socket::upgrade(stream, &server, "").ok()?;
            let mut replies = Vec::from_iter(requests.into_iter().map(|one| socket.ask(one)));
            Some(replies.pop()?.to_string())
        };
        spawn_blocking(ask).await.unwrap()
    }
}
