//! WebSocket frames between members. The library opens the connection and encodes the headers.
//!
//! The library's own stream type is not suitable: it cannot raise its limits once a peer is
//! admitted, its buffers keep their largest size, and it does not show that a long frame is still
//! arriving.

use core::hash::BuildHasher;
use core::mem;
use std::hash::RandomState;
use std::io;

use tokio::io::{
    AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, ReadHalf, WriteHalf, split,
};
use tokio::task::yield_now;
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Control, Data, OpCode};

use super::held::{Held, Total};
use crate::net::websocket_frame::{self, apply_mask};

/// Size of the read buffer. Longer payloads bypass it.
pub(in crate::peer) const READ_BYTES: usize = 16 << 10;
/// Frames are collected until they have this size.
const WRITE_BYTES: usize = 64 << 10;
/// A longer message is sent in fragments of this size. A reader allocates at most this much for
/// bytes that have not arrived, and lets the node run after each such amount.
pub(super) const FRAGMENT_BYTES: usize = 2 << 20;
/// The weight of a frame in addition to its payload, so that a flood of short frames also yields.
const FRAME_WEIGHT: usize = 2 << 10;

/// Both directions of a connection.
pub(in crate::peer) struct Socket<S> {
    pub(in crate::peer) reader: Reader<ReadHalf<S>>,
    pub(in crate::peer) writer: Writer<WriteHalf<S>>,
}

impl<S: AsyncRead + AsyncWrite> Socket<S> {
    /// Takes over a stream that has been upgraded, and has carried no frame yet.
    pub(in crate::peer) fn new(stream: S, role: Role, total: &Total) -> Self {
        let (read, write) = split(stream);
        Self {
            reader: Reader::new(read, role, total),
            writer: Writer::new(write, role, total),
        }
    }
}

pub(in crate::peer) struct Reader<R> {
    from: BufReader<R>,
    role: Role,
    /// The type of a message whose last fragment has not arrived.
    unfinished: Option<OpCode>,
    /// Each message gets its own allocation, which the commands in it then share.
    message: Vec<u8>,
    read_since_yield: usize,
    held: Held,
}

impl<R: AsyncRead + Unpin> Reader<R> {
    pub(in crate::peer) fn new(from: R, role: Role, total: &Total) -> Self {
        Self {
            from: BufReader::with_capacity(READ_BYTES, from),
            role,
            unfinished: None,
            message: Vec::new(),
            read_since_yield: 0,
            held: total.hold(READ_BYTES),
        }
    }

    /// Reads the next message or control frame, and calls `on_progress` whenever bytes arrive. The
    /// reader cannot be used again after an error, or if the future is dropped.
    ///
    /// # Errors
    /// `FileTooLarge` as soon as a header shows that the message exceeds `limit`, and
    /// `InvalidData` for a breach of the protocol.
    pub(in crate::peer) async fn next(
        &mut self,
        limit: usize,
        on_progress: impl Fn(),
    ) -> io::Result<Frame> {
        loop {
            if self.read_since_yield >= FRAGMENT_BYTES {
                self.read_since_yield = 0;
                yield_now().await;
            }
            let frame = self.header().await?;
            let (header, length) = (&frame.header, frame.length);
            on_progress();
            self.read_since_yield += FRAME_WEIGHT;
            if let OpCode::Control(kind) = header.opcode {
                return self.control(kind, header, length).await;
            }
            let kind = frame.kind(self.unfinished).map_err(invalid)?;
            let start = self.message.len();
            if length > limit.saturating_sub(start) {
                let why = format!("a message is longer than {limit} bytes");
                return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
            }
            let end = start + length;
            let most = if header.is_final { end } else { limit };
            self.read_until(end, most, &on_progress).await?;
            apply_mask(&mut self.message[start..], header.mask);
            self.unfinished = (!header.is_final).then_some(kind);
            if header.is_final {
                self.held.set(READ_BYTES);
                let message = mem::take(&mut self.message);
                return match kind {
                    OpCode::Data(Data::Text) => {
                        String::from_utf8(message).map(Frame::text).map_err(invalid)
                    }
                    _ => Ok(Frame::binary(message)),
                };
            }
        }
    }

    async fn header(&mut self) -> io::Result<websocket_frame::Frame> {
        let mut bytes = [0; 14];
        // The length of every header is even.
        for end in (2..=bytes.len()).step_by(2) {
            self.from.read_exact(&mut bytes[end - 2..end]).await?;
            if let Some(frame) =
                websocket_frame::Frame::at(&bytes[..end], self.role).map_err(invalid)?
            {
                return Ok(frame);
            }
        }
        Err(invalid("a header has no end"))
    }

    async fn control(
        &mut self,
        kind: Control,
        header: &FrameHeader,
        length: usize,
    ) -> io::Result<Frame> {
        let mut payload = vec![0; length];
        self.from.read_exact(&mut payload).await?;
        apply_mask(&mut payload, header.mask);
        Ok(match kind {
            Control::Ping => Frame::Ping(payload.into()),
            Control::Pong => Frame::Pong(payload.into()),
            Control::Close | Control::Reserved(_) => Frame::Close(None),
        })
    }

    /// Extends the message to `end` bytes. It cannot become longer than `most`.
    async fn read_until(
        &mut self,
        end: usize,
        most: usize,
        on_progress: &impl Fn(),
    ) -> io::Result<()> {
        while self.message.len() < end {
            let length = self.message.len();
            if length == self.message.capacity() {
                let capacity = (2 * length).max(end.min(FRAGMENT_BYTES)).min(most);
                self.message.reserve_exact(capacity - length);
                self.held.set(READ_BYTES + capacity);
            }
            let mut rest = (&mut self.from).take((end - length) as u64);
            let read = rest.read_buf(&mut self.message).await?;
            if read == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            on_progress();
            self.read_since_yield += read;
        }
        Ok(())
    }
}

pub(in crate::peer) struct Writer<W> {
    to: W,
    /// The end that dials masks its frames, each with a keyed hash of its number.
    masks: Option<(RandomState, u64)>,
    buffer: Vec<u8>,
    held: Held,
}

impl<W: AsyncWrite + Unpin> Writer<W> {
    fn new(to: W, role: Role, total: &Total) -> Self {
        Self {
            to,
            masks: (role == Role::Client).then(|| (RandomState::new(), 0)),
            buffer: Vec::new(),
            held: total.hold(0),
        }
    }

    /// Writes a frame, whose end may stay in the buffer until [`Self::flush`].
    pub(in crate::peer) async fn feed(
        &mut self,
        opcode: OpCode,
        payload: &[u8],
        is_final: bool,
    ) -> io::Result<()> {
        let mask = self.masks.as_mut().map(|(keys, number)| {
            *number += 1;
            (keys.hash_one(*number) as u32).to_ne_bytes()
        });
        let header = FrameHeader {
            is_final,
            opcode,
            mask,
            ..FrameHeader::default()
        };
        let formatted = header.format(payload.len() as u64, &mut self.buffer);
        formatted.map_err(invalid)?;
        if mask.is_none() && payload.len() > WRITE_BYTES {
            self.drain().await?;
            return self.to.write_all(payload).await;
        }
        // Each piece starts at a multiple of the mask's length.
        for piece in payload.chunks(WRITE_BYTES) {
            let start = self.buffer.len();
            self.buffer.extend_from_slice(piece);
            apply_mask(&mut self.buffer[start..], mask);
            if self.buffer.len() >= WRITE_BYTES {
                self.drain().await?;
            }
        }
        Ok(())
    }

    pub(in crate::peer) async fn flush(&mut self) -> io::Result<()> {
        self.drain().await?;
        self.to.flush().await
    }

    async fn drain(&mut self) -> io::Result<()> {
        self.held.set(self.buffer.capacity());
        self.to.write_all(&self.buffer).await?;
        self.buffer.clear();
        Ok(())
    }
}

fn invalid(why: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why.to_string())
}

#[cfg(test)]
mod tests {
    use futures_util::{SinkExt, StreamExt};
    use tokio::io::duplex;
    use tokio_tungstenite::WebSocketStream;

    use super::*;

    /// Released members use the library's stream.
    #[tokio::test]
    async fn frames_pass_to_and_from_the_library_and_leave_no_large_buffer() {
        for (ours, theirs) in [(Role::Client, Role::Server), (Role::Server, Role::Client)] {
            let (near, far) = duplex(10_007);
            let total = Total::default();
            let mut socket = Socket::new(near, ours, &total);
            let mut library = WebSocketStream::from_raw_socket(far, theirs, None).await;
            let binary = OpCode::Data(Data::Binary);
            for length in [0, 1, 17, 125, 126, 65_535, 65_536, 65_537, (2 << 20) + 3] {
                let payload: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
                let echo = async {
                    let frame = library.next().await.unwrap().unwrap();
                    assert!(frame == Frame::binary(payload.clone()), "{length}");
                    library.send(frame).await.unwrap();
                };
                let exchange = async {
                    socket.writer.feed(binary, &payload, true).await.unwrap();
                    socket.writer.flush().await.unwrap();
                    socket.reader.next(length, || {}).await.unwrap()
                };
                let ((), echoed) = tokio::join!(echo, exchange);
                assert!(echoed == Frame::binary(payload), "{length}");
            }
            assert!(total.get() < 512 << 10, "{}", total.get());
            drop(socket);
            assert_eq!(total.get(), 0);
        }
    }

    fn reader(bytes: &[u8]) -> Reader<&[u8]> {
        Reader::new(bytes, Role::Client, &Total::default())
    }

    #[tokio::test]
    async fn fragments_are_joined_around_a_ping() {
        let mut reader = reader(b"\x01\x02a\xc3\x89\x01p\x00\x00\x80\x02\xa4b");
        let ping = Frame::Ping("p".into());
        assert_eq!(reader.next(4, || {}).await.unwrap(), ping);
        assert_eq!(reader.next(4, || {}).await.unwrap(), Frame::text("aäb"));
    }

    #[tokio::test]
    async fn bad_frames_are_refused_by_their_headers() {
        use io::ErrorKind::{FileTooLarge, InvalidData, UnexpectedEof};
        for (bytes, kind) in [
            (&b"\x82\x05"[..], FileTooLarge),
            (b"\x82\x7f\xff\xff\xff\xff\xff\xff\xff\xff", FileTooLarge),
            (b"\x02\x03abc\x00\x02", FileTooLarge),
            (b"\x80\x01", InvalidData),
            (b"\x02\x01a\x82\x01", InvalidData),
            (b"\x89\x7e\x00\x7e", InvalidData),
            (b"\x09\x00", InvalidData),
            (b"\xc2\x01", InvalidData),
            (b"\x83\x01", InvalidData),
            (b"\x82\x81mask", InvalidData),
            (b"\x81\x01\xff", InvalidData),
            (b"\x82\x04abc", UnexpectedEof),
        ] {
            let error = reader(bytes).next(4, || {}).await.unwrap_err();
            assert_eq!(error.kind(), kind, "{bytes:?}");
        }
    }

    #[tokio::test]
    async fn an_unfinished_message_counts_and_shows_progress() {
        let (total, arrivals) = (Total::default(), core::cell::Cell::new(0));
        // It claims 100 MiB.
        let head = &b"\x82\x7f\0\0\0\0\x06\x40\0\0"[..];
        let stream = head.chain(&[0; 100][..]).chain(&[0; 100][..]);
        let mut reader = Reader::new(stream, Role::Client, &total);
        let read = reader.next(usize::MAX, || arrivals.set(arrivals.get() + 1));
        assert!(read.await.is_err());
        assert_eq!(arrivals.get(), 3);
        assert_eq!(total.get(), READ_BYTES + FRAGMENT_BYTES);
    }
}
