//! One WebSocket connection to a server: binary frames in both directions, carried by a task of its
//! own. Knows nothing of sessions.

use core::time::Duration;

use futures_util::{SinkExt, StreamExt};
use otterkeeper_protocol::client::internal::Assembler;
use otterkeeper_protocol::request::Request;
use otterkeeper_protocol::wire::client::{ClientFrame, ServerFrame, encode_client};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::error::ProtocolError;
use tokio_tungstenite::tungstenite::http::Response;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, client_async_with_config};

use crate::dial::{NoConnection, Tls, dial};

/// How long a server has to accept a connection.
const CONNECT_LIMIT: Duration = Duration::from_secs(2);
/// Limit on a frame from a server: twice the largest znode.
const REPLY_BYTES: usize = 128 << 20;

/// The most characters of a server's response that an error quotes.
const ANSWER_LENGTH: usize = 300;

/// What a connection reports.
pub(crate) enum Arrival {
    /// A frame, with the cause that the server gave for it.
    Frame(ServerFrame, Option<String>),
    /// A part of a reply, with more to come.
    Part,
    /// The connection ended, or the server sent bytes that are no frame.
    End,
    /// The server closed the connection because a request was too long.
    TooLong,
    /// The connection could not be opened, or the server rejected it, for this reason.
    Unreachable(NoConnection),
}

/// The handle of a connection. Dropping it closes the connection after the frames that were sent.
pub(crate) struct Link {
    pub(crate) number: u64,
    server: String,
    /// Frames to send. The channel needs no limit, because the core limits the open requests.
    frames: mpsc::UnboundedSender<Message>,
}

impl Link {
    /// Starts connecting. Each arrival is tagged with the connection's ID.
    pub(crate) fn open(
        number: u64,
        server: &str,
        tls: Option<Tls>,
        arrivals: mpsc::Sender<(u64, Arrival)>,
    ) -> Self {
        let (frames, outgoing) = mpsc::unbounded_channel();
        let address = server.to_owned();
        tokio::spawn(async move {
            let end = match connect(&address, tls.as_ref()).await {
                Ok(socket) => carry(socket, outgoing, number, &arrivals).await,
                Err(why) => Arrival::Unreachable(why),
            };
            // The client may be closed.
            let _ = arrivals.send((number, end)).await;
        });
        Self {
            number,
            server: server.to_owned(),
            frames,
        }
    }

    pub(crate) fn server(&self) -> &str {
        &self.server
    }

    /// Sends a request as soon as the connection is open. If the connection ends first, that is
    /// reported as an arrival.
    pub(crate) fn send(&self, tag: u64, request: Request) {
        let frame = encode_client(&ClientFrame { id: tag, request });
        let _ = self.frames.send(Message::Binary(frame));
    }
}

/// The library zeroes this much before each read, and its default is 128 KiB.
const READ_BYTES: usize = 8 << 10;

type Socket = WebSocketStream<MaybeTlsStream<TcpStream>>;

/// Carries frames in both directions until the connection ends.
async fn carry(
    socket: Socket,
    mut outgoing: mpsc::UnboundedReceiver<Message>,
    number: u64,
    arrivals: &mpsc::Sender<(u64, Arrival)>,
) -> Arrival {
    let (mut sink, mut stream) = socket.split();
    let mut cause = None;
    let mut assembler = Assembler::default();
    loop {
        tokio::select! {
            biased;
            message = stream.next() => match message {
                Some(Ok(Message::Binary(bytes))) => {
                    let arrival = match assembler.push(&bytes) {
                        Ok(Some(frame)) => Arrival::Frame(frame, cause.take()),
                        Ok(None) if assembler.buffered() <= REPLY_BYTES => Arrival::Part,
                        _ => return Arrival::End,
                    };
                    if arrivals.send((number, arrival)).await.is_err() {
                        return Arrival::End;
                    }
                }
                Some(Ok(Message::Text(text))) => cause = Some(shortened(&text)),
                Some(Ok(Message::Close(Some(close)))) if close.code == CloseCode::Again => {
                    return Arrival::Unreachable(NoConnection::Answered(shortened(&close.reason)));
                }
                Some(Ok(Message::Close(Some(close)))) if close.code == CloseCode::Size => {
                    return Arrival::TooLong;
                }
                Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => {
                    // The WebSocket library has queued the answer to a ping; the flush sends it.
                    if sink.flush().await.is_err() {
                        return Arrival::End;
                    }
                }
                _ => return Arrival::End,
            },
            message = outgoing.recv() => {
                let Some(message) = message else {
                    let _ = sink.close().await;
                    return Arrival::End;
                };
                if sink.feed(message).await.is_err() {
                    return Arrival::End;
                }
                // One flush for all frames that are ready.
                while let Ok(message) = outgoing.try_recv() {
                    if sink.feed(message).await.is_err() {
                        return Arrival::End;
                    }
                }
                if sink.flush().await.is_err() {
                    return Arrival::End;
                }
            }
        }
    }
}

async fn connect(server: &str, tls: Option<&Tls>) -> Result<Socket, NoConnection> {
    // Resolve before the timeout starts, because a single DNS retry would exceed it.
    crate::dial::resolver::resolve(server)
        .await
        .map_err(io_failure)?;
    let open = async {
        let stream = dial(server, tls).await?;
        let limits = WebSocketConfig::default()
            .read_buffer_size(READ_BYTES)
            .max_message_size(Some(REPLY_BYTES))
            .max_frame_size(Some(REPLY_BYTES));
        let url = format!("ws://{server}/ws?causes&early_pongs&parts&reply_cache&level");
        client_async_with_config(url, stream, Some(limits)).await
    };
    match timeout(CONNECT_LIMIT, open).await {
        Ok(Ok((socket, _))) => Ok(socket),
        Ok(Err(Error::Protocol(ProtocolError::HandshakeIncomplete))) => {
            let why = "it does not speak HTTP; is this its ZooKeeper client port?";
            Err(NoConnection::failed(why))
        }
        Ok(Err(Error::Http(answer))) => Err(NoConnection::Answered(refusal(&answer))),
        Ok(Err(Error::Io(error))) => Err(error.downcast().unwrap_or_else(io_failure)),
        Ok(Err(error)) => Err(NoConnection::failed(innermost(&error))),
        Err(_) => Err(NoConnection::Silent),
    }
}

/// Keeps an error of the operating system, so that it can be the source of the client's error.
fn io_failure(error: std::io::Error) -> NoConnection {
    if error.raw_os_error().is_some() {
        NoConnection::Failed(error.into())
    } else {
        NoConnection::failed(innermost(&error))
    }
}

/// The message with which a server refused a connection, or else the HTTP status.
fn refusal(answer: &Response<Option<Vec<u8>>>) -> String {
    let text = String::from_utf8_lossy(answer.body().as_deref().unwrap_or_default());
    let text = shortened(&text);
    // A proxy may reply with an HTML page.
    if text.is_empty() || text.starts_with('<') {
        answer.status().to_string()
    } else {
        text
    }
}

fn shortened(text: &str) -> String {
    text.trim().chars().take(ANSWER_LENGTH).collect()
}

/// The text of the innermost error, which is the most precise and the shortest.
fn innermost(error: &dyn core::error::Error) -> String {
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    innermost.to_string()
}
