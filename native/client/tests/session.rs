//! The client against a server of this test, which answers just enough for one lock and then falls
//! silent.

use core::error::Error as _;
use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::sync::Arc;

use futures_util::{SinkExt, StreamExt};
use otterkeeper_client::request::{CONDITIONS_LEVEL, Change, Op, Response};
use otterkeeper_client::{
    Client, ClientError, ConnectOptions, ErrorKind, Reply, Request, SessionEvent, SessionId, Stat,
    Zxid,
};
use otterkeeper_protocol::wire::client::{ServerFrame, decode_client, encode_server};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::accept_async;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

const SESSION: SessionId = SessionId(5);
const TOKEN: Zxid = Zxid(7);
/// Far more than any step of these tests takes.
const LIMIT: Duration = Duration::from_secs(20);

#[tokio::test]
async fn a_lock_is_lost_when_the_server_falls_silent() {
    let (address, is_silent) = start_server().await;
    let options = ConnectOptions::new([address.clone()]);
    let client = Client::connect(options).await.expect("the server answers");
    assert_eq!((client.session(), client.server()), (SESSION, address));
    let mut events = client.events();
    let mut lock = client.lock("/lock", "test").await.expect("it is free");
    assert_eq!(lock.token(), TOKEN.0);
    let early = timeout(Duration::from_millis(50), lock.lost()).await;
    assert!(early.is_err(), "the session is alive");

    is_silent.store(true, Ordering::Relaxed);
    timeout(LIMIT, lock.lost())
        .await
        .expect("the session may have expired");
    timeout(LIMIT, lock.lost())
        .await
        .expect("a second call sees the same state");
    let suspended = async {
        while events.next_event().await.expect("the client is open") != SessionEvent::Suspended {}
    };
    timeout(LIMIT, suspended)
        .await
        .expect("the session has the same event");
}

#[tokio::test]
async fn unreachable_servers_are_told_from_none() {
    let none = Client::connect(ConnectOptions::new::<String>([])).await;
    let error = none.expect_err("there is no server");
    assert_eq!(error.kind(), ErrorKind::Unreachable);
    assert_eq!(error.to_string(), "no server was specified");
    assert!(error.source().is_none());

    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound").to_string();
    drop(listener);
    let closed = Client::connect(ConnectOptions::new([address.clone()])).await;
    let error = closed.expect_err("the port is closed");
    assert_eq!(error.kind(), ErrorKind::Unreachable);
    assert!(error.to_string().contains(&address), "{error}");
    let source = error.source().and_then(|source| source.downcast_ref());
    let kind = source.map(std::io::Error::kind);
    assert_eq!(kind, Some(std::io::ErrorKind::ConnectionRefused));
    let closed = Client::connect(ConnectOptions::new([address])).await;
    assert!(
        matches!(closed, Err(ClientError::Unreachable(_))),
        "{closed:?}"
    );
}

#[tokio::test]
async fn a_refusal_is_repeated_in_the_servers_words() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound").to_string();
    tokio::spawn(async move {
        let why = "this server does not go by that name: see --host-name";
        let head = format!("HTTP/1.1 403 Forbidden\r\nContent-Length: {}", why.len());
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = [0; 4096];
            let read = stream.read(&mut request).await.expect("a request");
            assert!(0 < read, "the client says something");
            let reply = format!("{head}\r\n\r\n{why}");
            stream.write_all(reply.as_bytes()).await.expect("it reads");
        }
    });
    let refused = Client::connect(ConnectOptions::new([address.clone()])).await;
    assert!(
        matches!(refused, Err(ClientError::Rejected(_))),
        "{refused:?}"
    );
    let refused = Client::connect(ConnectOptions::new([address.clone()])).await;
    let error = refused.expect_err("the server refuses");
    assert_eq!(error.kind(), ErrorKind::Unreachable);
    assert_eq!(
        error.to_string(),
        format!(
            "no server accepted the connection ({address}: it replied: \
             this server does not go by that name: see --host-name)"
        )
    );
}

#[tokio::test]
async fn a_lock_that_is_no_longer_awaited_leaves_no_znode() {
    let (sender, mut deleted) = mpsc::unbounded_channel();
    let server = Server {
        deleted: Some(sender),
        ..Server::default()
    };
    let client = Client::connect(ConnectOptions::new([start(server).await]));
    let client = client.await.expect("the server answers");
    // The first future is dropped before the reply to the creation, the second one while another
    // client holds the lock.
    for wait in [CREATION / 4, CREATION * 4] {
        let lock = timeout(wait, client.lock("/lock", "test")).await;
        assert!(lock.is_err(), "another client holds the lock");
        let path = timeout(LIMIT, deleted.recv()).await.expect("it is deleted");
        let path = path.expect("the server runs");
        assert!(path.ends_with("__lock__0000000001"), "{path}");
    }
}

#[tokio::test]
async fn a_request_on_which_the_server_hangs_up_is_not_resent_for_ever() {
    let (address, _) = start_server().await;
    let client = Client::connect(ConnectOptions::new([address]));
    let client = client.await.expect("the server answers");
    let set = timeout(LIMIT, client.set("/a", vec![0; MESSAGE_BYTES], None)).await;
    let error = set.expect("the client gives up").expect_err("too long");
    assert_eq!(error.kind(), ErrorKind::Closed);
    assert!(error.to_string().contains("size limit"), "{error}");
}

/// The server of this test closes the connection on a longer message.
const MESSAGE_BYTES: usize = 10_000;
/// Time that a server with another holder of the lock takes to create a znode.
const CREATION: Duration = Duration::from_millis(200);

/// How a server of this test behaves.
#[derive(Clone, Default)]
struct Server {
    is_silent: Arc<AtomicBool>,
    /// Receives the paths of deleted znodes, if another client holds the lock.
    deleted: Option<mpsc::UnboundedSender<String>>,
}

/// Starts a server. Returns its address, and a switch that makes it fall silent.
async fn start_server() -> (String, Arc<AtomicBool>) {
    let server = Server::default();
    let is_silent = Arc::clone(&server.is_silent);
    (start(server).await, is_silent)
}

async fn start(server: Server) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound").to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, server.clone()));
        }
    });
    address
}

async fn serve(stream: TcpStream, server: Server) {
    let mut socket = accept_async(stream).await.expect("a WebSocket");
    let mut contender = String::new();
    while let Some(Ok(Message::Binary(bytes))) = socket.next().await {
        if bytes.len() > MESSAGE_BYTES {
            let (code, reason) = (CloseCode::Size, "too long".into());
            let closed = socket.close(Some(CloseFrame { code, reason })).await;
            return closed.expect("the client waits for a reply");
        }
        let frame = decode_client(&bytes).expect("a request");
        if server.is_silent.load(Ordering::Relaxed) {
            continue;
        }
        let mut response = answer(frame.request.clone(), &mut contender);
        if let Some(deleted) = &server.deleted {
            match (&frame.request, &mut response) {
                (_, Response::Multi(_)) => sleep(CREATION).await,
                (_, Response::Children { names, .. }) => {
                    names.push("other__lock__0000000000".into());
                }
                (Request::Once(once), _) => {
                    if let Change::One(Op::Delete { path, .. }) = &once.change {
                        deleted.send(path.clone()).expect("the test runs");
                    }
                }
                _ => {}
            }
        }
        if matches!(response, Response::Connected { .. }) {
            let level = encode_server(&ServerFrame::Level(CONDITIONS_LEVEL));
            let _ = socket.send(Message::Binary(level)).await;
        }
        let result = Ok(response);
        let reply = Reply {
            zxid: TOKEN,
            result,
        };
        let id = frame.id;
        let bytes = encode_server(&ServerFrame::Reply { id, reply });
        // The client may have left.
        let _ = socket.send(Message::Binary(bytes)).await;
    }
}

/// Answers the requests of a client that acquires one lock. `contender` is the name of its znode.
fn answer(request: Request, contender: &mut String) -> Response {
    let stat = Stat {
        czxid: TOKEN,
        ephemeral_owner: SESSION,
        ..Stat::default()
    };
    match request {
        Request::Connect(_) => Response::Connected {
            session: SESSION,
            password: [1; 16],
            timeout_ms: 600,
            read_only: false,
        },
        Request::Once(once) => match once.change {
            Change::All(ref ops) if let [_, Op::Create { path, .. }] = &ops[..] => {
                let path = format!("{path}0000000001");
                *contender = path.rsplit('/').next().unwrap_or_default().to_owned();
                let stat = Some(stat);
                Response::Multi(vec![
                    Ok(Response::Checked),
                    Ok(Response::Created { path, stat }),
                ])
            }
            _ => Response::Deleted,
        },
        Request::Read(_) => Response::Children {
            names: vec![contender.clone()],
            stat,
        },
        _ => Response::Pong,
    }
}
