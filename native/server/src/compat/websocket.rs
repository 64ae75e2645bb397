//! Serves axum's WebSocket, by turning its messages back into the frames that the server reads.

use axum::extract::ws::{CloseFrame, Message, WebSocket};
use bytes::{Buf, Bytes, BytesMut};
use futures_util::{Sink, SinkExt, Stream, StreamExt};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, duplex, split};
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;

use crate::api::websocket::frames::{BINARY, CLOSE, Frame, PING, PONG, TEXT};
use crate::api::websocket::{Accepted, Options, run};
use crate::driver::NodeHandle;

const PIPE_BYTES: usize = 64 << 10;

/// Serves one client until its connection ends.
pub async fn serve_websocket(socket: WebSocket, node: NodeHandle, address: String) {
    let (ours, theirs) = duplex(PIPE_BYTES);
    let accepted = Accepted {
        stream: Box::new(theirs),
        tcp: None,
        is_encrypted: false,
        address,
        ids: Vec::new(),
        options: Options::default(),
        ticket: Default::default(),
    };
    let relay = async {
        let ((sink, messages), (frames, pipe)) = (socket.split(), split(ours));
        tokio::select! {
            _ = to_server(messages, pipe) => {}
            _ = to_client(frames, sink) => {}
        }
    };
    let mut server = core::pin::pin!(run(accepted, node, Default::default()));
    tokio::select! {
        biased;
        () = relay => server.await,
        () = &mut server => {}
    }
}

async fn to_server(
    mut messages: impl Stream<Item = Result<Message, axum::Error>> + Unpin,
    mut pipe: impl AsyncWrite + Unpin,
) -> Option<()> {
    loop {
        let (opcode, payload) = match messages.next().await?.ok()? {
            Message::Text(text) => (TEXT, Bytes::from(text)),
            Message::Binary(bytes) => (BINARY, bytes),
            Message::Pong(bytes) => (PONG, bytes),
            // The library answers these itself, at the next read.
            Message::Ping(_) | Message::Close(_) => continue,
        };
        let header = FrameHeader {
            opcode,
            mask: Some([0; 4]),
            ..FrameHeader::default()
        };
        let mut head = Vec::new();
        header.format(payload.len() as u64, &mut head).ok()?;
        pipe.write_all_buf(&mut Buf::chain(&*head, payload))
            .await
            .ok()?;
    }
}

async fn to_client(
    mut pipe: impl AsyncRead + Unpin,
    mut sink: impl Sink<Message> + Unpin,
) -> Option<()> {
    let mut bytes = BytesMut::new();
    loop {
        let frame = Frame::at(&bytes).ok()?;
        let Some(frame) = frame.filter(|frame| frame.end() <= bytes.len()) else {
            bytes.reserve(PIPE_BYTES);
            pipe.read_buf(&mut bytes).await.ok().filter(|it| *it > 0)?;
            continue;
        };
        let payload = bytes.split_to(frame.end()).freeze().slice(frame.start..);
        let message = match frame.header.opcode {
            TEXT => Message::Text(payload.try_into().ok()?),
            PING => Message::Ping(payload),
            CLOSE => Message::Close(Some(CloseFrame {
                code: u16::from_be_bytes(*payload.first_chunk()?),
                reason: payload.slice(2..).try_into().ok()?,
            })),
            _ => Message::Binary(payload),
        };
        sink.send(message).await.ok()?;
    }
}

#[cfg(test)]
mod tests {
    use core::convert::Infallible;
    use core::iter::from_fn;
    use core::pin::pin;

    use futures_util::{sink, stream};

    use super::*;
    use crate::api::websocket::frames::{self, Inbox};

    #[tokio::test]
    async fn messages_and_frames_are_translated_both_ways() {
        let sent = [
            Message::text("a"),
            Message::Ping("answered by the library".into()),
            Message::binary("b"),
            Message::Pong(Bytes::new()),
        ];
        let (mut pipe, mut inbox) = (Vec::new(), Inbox::default());
        to_server(stream::iter(sent.map(Ok)), &mut pipe).await;
        inbox.bytes.extend_from_slice(&pipe);
        let read: Vec<_> = from_fn(|| inbox.next(9).unwrap()).collect();
        use frames::Message::{Binary, Pong, Text};
        assert_eq!(read, [Text("a".into()), Binary("b".into()), Pong]);

        let (mut pipe, mut received) = (Vec::new(), Vec::new());
        for (opcode, payload) in [(TEXT, &b"a"[..]), (PING, b""), (CLOSE, b"\x03\xe9why")] {
            frames::push(&mut pipe, opcode, payload);
        }
        let collect = sink::unfold(&mut received, async |all, message| {
            all.push(message);
            Ok::<_, Infallible>(all)
        });
        to_client(&*pipe, pin!(collect)).await;
        let close = Message::Close(Some(CloseFrame {
            code: 1001,
            reason: "why".into(),
        }));
        assert_eq!(
            received,
            [Message::text("a"), Message::Ping(Bytes::new()), close]
        );
    }
}
