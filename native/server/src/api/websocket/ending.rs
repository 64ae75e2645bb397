//! How a WebSocket connection ends.

use std::borrow::Cow;
use std::io;

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

use super::Client;
use super::frames::{self, CLOSE};
use crate::api::transfer::Broken;
use crate::net::socket::{ABRUPT_LIMIT, CLOSING_LIMIT, closes_at_once};
use crate::net::websocket_frame::{CONTROL_BYTES, Violation};
use crate::telemetry::incidents::{Incident, note};

/// A close frame has room for this much of a reason.
const MOST_REASON_BYTES: usize = CONTROL_BYTES - 2;

/// Why a connection ends.
pub(super) enum End {
    Broken(Broken),
    /// The client sent a close frame with this payload.
    Left(Bytes),
    /// The node closed the connection, and everything is sent.
    Closed,
    /// The node closed the connection, and what the client has not read is dropped.
    Late,
    /// The server is stopping or shedding clients, and everything is sent.
    SentAway,
    /// The client violated the protocol or a limit, as this message describes.
    CutOff(Incident, Cow<'static, str>),
}

impl From<Broken> for End {
    fn from(broken: Broken) -> Self {
        Self::Broken(broken)
    }
}

impl From<io::Error> for End {
    fn from(_: io::Error) -> Self {
        Self::Broken(Broken::Gone)
    }
}

impl From<Violation> for End {
    fn from(violation: Violation) -> Self {
        Self::CutOff(Incident::Malformed, violation.into())
    }
}

/// The code of the WebSocket protocol for the end of a connection.
const fn code_of(incident: Incident) -> CloseCode {
    match incident {
        Incident::LongRequest => CloseCode::Size,
        Incident::Malformed => CloseCode::Unsupported,
        _ => CloseCode::Policy,
    }
}

fn close_frame(code: CloseCode, reason: &str) -> Vec<u8> {
    let reason = &reason[..reason.floor_char_boundary(MOST_REASON_BYTES)];
    let payload = [&u16::from(code).to_be_bytes(), reason.as_bytes()].concat();
    let mut frame = Vec::new();
    frames::push(&mut frame, CLOSE, &payload);
    frame
}

/// Sends the last bytes, and waits for the client to end the connection too. Closing with unread
/// input would reset the connection, and the last frames could be lost.
async fn part(stream: &mut (impl AsyncRead + AsyncWrite + Unpin), last: &[u8]) -> io::Result<()> {
    stream.write_all(last).await?;
    stream.shutdown().await?;
    let mut unread = vec![0; 1_024];
    while stream.read(&mut unread).await? > 0 {}
    Ok(())
}

/// Tells a client to try again later, because this server has no free connection slot.
pub(super) async fn turn_away(mut stream: impl AsyncRead + AsyncWrite + Unpin, reason: &str) {
    let frame = close_frame(CloseCode::Again, reason);
    // Without an answer in time, the connection ends all the same.
    let _ = timeout(CLOSING_LIMIT, part(&mut stream, &frame)).await;
}

impl Client {
    /// Tells the client why the connection ends, if it still listens.
    pub(super) async fn end(self, end: End, address: &str) {
        let log = |incident, why: &str| {
            note(incident, || {
                format!("closed the connection from {address}: {why}")
            });
        };
        let frame = match end {
            End::Broken(Broken::Gone) => return,
            End::Broken(Broken::Evicted(incident, why)) => {
                log(incident, &why);
                None
            }
            End::Late => None,
            End::Left(payload) => {
                let code = payload
                    .first_chunk()
                    .map(|bytes| u16::from_be_bytes(*bytes).into());
                Some(match code {
                    Some(code) if CloseCode::is_allowed(code) => {
                        close_frame(code, str::from_utf8(&payload[2..]).unwrap_or_default())
                    }
                    Some(_) => close_frame(CloseCode::Protocol, "invalid close code"),
                    None => close_frame(CloseCode::Normal, ""),
                })
            }
            End::Closed => {
                let why = "see the previous frame for the reason";
                Some(close_frame(CloseCode::Normal, why))
            }
            End::SentAway => {
                let why = if self.node.is_leaving() {
                    "the server is stopping: try another server"
                } else {
                    "an operator is rebalancing the clients: try another server"
                };
                Some(close_frame(CloseCode::Away, why))
            }
            End::CutOff(incident, why) => {
                log(incident, &why);
                Some(close_frame(code_of(incident), &why))
            }
        };
        let is_abrupt = self.out.borrow().closing.is_some_and(closes_at_once);
        let (mut stream, tcp) = self.into_stream();
        let must_reset = match frame {
            Some(frame) if is_abrupt => timeout(ABRUPT_LIMIT, part(&mut stream, &frame))
                .await
                .is_err(),
            Some(frame) => {
                let _ = timeout(CLOSING_LIMIT, part(&mut stream, &frame)).await;
                false
            }
            None => true,
        };
        if must_reset {
            tcp.reset_on_close();
        }
    }
}
