//! ZooKeeper's frames, written and read by hand, so that no codec of ours comes between a test and
//! a server. It knows connections and values, not their meaning.

pub mod op;

use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// How long a reply may take.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// The error code in a reply's frame.
#[must_use]
pub fn error_of(reply: &[u8]) -> Option<i32> {
    Reader(reply.get(12..)?).int()
}

#[must_use]
pub fn is_event(frame: &[u8]) -> bool {
    Reader(frame).int() == Some(-1)
}

/// Reads a frame, without its length.
pub fn read_frame(mut from: impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    from.read_exact(&mut frame)?;
    Ok(frame)
}

/// A connection to one server, which panics if that server stays silent.
pub struct Wire {
    stream: TcpStream,
    address: String,
    /// The last request, which a failure prints.
    last: Vec<u8>,
    /// The ID and the password of the session, once the server has granted one.
    pub session: (i64, Vec<u8>),
}

impl Wire {
    pub fn open(address: &str) -> io::Result<Self> {
        Self::over(TcpStream::connect(address)?, address)
    }

    /// A connection to this address that is open already.
    pub fn over(stream: TcpStream, address: &str) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
        Ok(Self {
            stream,
            address: address.to_owned(),
            last: Vec::new(),
            session: (0, vec![0; 16]),
        })
    }

    /// A connection with a new session.
    #[must_use]
    pub fn session(address: &str, timeout_ms: i32) -> Self {
        let wire = Self::open(address).expect("the server listens");
        wire.connect(&Jute::hello(0, timeout_ms))
    }

    /// Sends a connect request, and waits for the session.
    #[must_use]
    pub fn connect(mut self, hello: &Jute) -> Self {
        self.send(&hello.framed());
        let granted = self.frame().expect("a session");
        let mut granted = Reader(&granted[8..]);
        let session = granted.long().zip(granted.buffer().flatten());
        self.session = session.expect("an ID and a password");
        self
    }

    /// The error code of the next reply.
    pub fn next_error(&mut self) -> i32 {
        error_of(&self.frame().expect("a reply")).expect("a header")
    }

    pub fn request(&mut self, xid: i32, op: i32, body: &[u8]) {
        self.send(&Jute::request(xid, op, body).framed());
    }

    /// Sends bytes as they are. Whether the server has closed the connection shows at the next
    /// read.
    pub fn send(&mut self, bytes: &[u8]) {
        bytes.clone_into(&mut self.last);
        let _ = self.stream.write_all(bytes);
    }

    /// The next frame without its length; `None` if the server has closed the connection.
    pub fn frame(&mut self) -> Option<Vec<u8>> {
        match read_frame(&self.stream) {
            Ok(frame) => Some(frame),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                panic!(
                    "{} neither answers nor closes within {} s after {}",
                    self.address,
                    WAIT_TIMEOUT.as_secs(),
                    self.last.escape_ascii()
                )
            }
            Err(_) => None,
        }
    }
}

/// A frame under construction. Strings are bytes, because clients also send invalid UTF-8.
#[derive(Clone, Default)]
pub struct Jute(pub Vec<u8>);

impl Jute {
    /// The request for a new session, by a client that has seen this zxid.
    #[must_use]
    pub fn hello(zxid: i64, timeout_ms: i32) -> Self {
        Self::resume(zxid, timeout_ms, 0, &[0; 16])
    }

    #[must_use]
    pub fn resume(zxid: i64, timeout_ms: i32, session: i64, password: &[u8]) -> Self {
        let head = Self::default().int(0).long(zxid).int(timeout_ms);
        head.long(session).text(password)
    }

    #[must_use]
    pub fn request(xid: i32, op: i32, body: &[u8]) -> Self {
        let mut request = Self::default().int(xid).int(op);
        request.0.extend(body);
        request
    }

    /// The body of a create whose ACL lets anyone do anything.
    #[must_use]
    pub fn create(path: &str, data: &[u8], flags: i32) -> Self {
        let head = Self::default().text(path.as_bytes()).text(data);
        head.int(1)
            .int(31)
            .text(b"world")
            .text(b"anyone")
            .int(flags)
    }

    pub fn bool(mut self, value: bool) -> Self {
        self.0.push(u8::from(value));
        self
    }

    pub fn int(mut self, value: i32) -> Self {
        self.0.extend(value.to_be_bytes());
        self
    }

    pub fn long(mut self, value: i64) -> Self {
        self.0.extend(value.to_be_bytes());
        self
    }

    pub fn buffer(self, value: Option<&[u8]>) -> Self {
        let Some(bytes) = value else {
            return self.int(-1);
        };
        let mut jute = self.int(i32::try_from(bytes.len()).expect("a test's value is short"));
        jute.0.extend(bytes);
        jute
    }

    pub fn text(self, value: &[u8]) -> Self {
        self.buffer(Some(value))
    }

    pub fn texts(self, values: &[Vec<u8>]) -> Self {
        let count = i32::try_from(values.len()).expect("a test's list is short");
        values
            .iter()
            .fold(self.int(count), |jute, value| jute.text(value))
    }

    /// The frame with its length in front.
    pub fn framed(&self) -> Vec<u8> {
        Self::default().text(&self.0).0
    }
}

/// Reads values from a frame; `None` once the frame ends early.
pub struct Reader<'a>(pub &'a [u8]);

impl Reader<'_> {
    pub fn bool(&mut self) -> Option<bool> {
        self.take(1).map(|byte| byte[0] != 0)
    }

    pub fn int(&mut self) -> Option<i32> {
        let bytes = self.take(4)?.try_into().ok()?;
        Some(i32::from_be_bytes(bytes))
    }

    pub fn long(&mut self) -> Option<i64> {
        let bytes = self.take(8)?.try_into().ok()?;
        Some(i64::from_be_bytes(bytes))
    }

    /// A buffer; the inner `None` stands for null.
    pub fn buffer(&mut self) -> Option<Option<Vec<u8>>> {
        match self.int()? {
            -1 => Some(None),
            length => {
                let length = usize::try_from(length).ok()?;
                Some(Some(self.take(length)?.to_vec()))
            }
        }
    }

    fn take(&mut self, length: usize) -> Option<&[u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }
}
