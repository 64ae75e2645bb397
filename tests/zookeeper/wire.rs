//! ZooKeeper's frames, written and read by hand, so that no codec of ours stands between the bytes of the two
//! servers. It knows connections and values, not their meaning.

use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// How long a reply may take.
const PATIENCE: Duration = Duration::from_secs(30);

/// A connection to one server.
pub(crate) struct Wire {
    stream: TcpStream,
    address: String,
    /// The last request, which a failure prints.
    last: Vec<u8>,
}

impl Wire {
    pub(crate) fn open(address: &str) -> io::Result<Self> {
        Self::over(TcpStream::connect(address)?, address)
    }

    /// A connection to this address that is open already.
    pub(crate) fn over(stream: TcpStream, address: &str) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        Ok(Self {
            stream,
            address: address.to_owned(),
            last: Vec::new(),
        })
    }

    /// Sends bytes as they are. Whether the server has closed the connection shows at the next read.
    pub(crate) fn send(&mut self, bytes: &[u8]) {
        bytes.clone_into(&mut self.last);
        let _ = self.stream.write_all(bytes);
    }

    /// The next frame without its length; `None` if the server has closed the connection.
    pub(crate) fn frame(&mut self) -> Option<Vec<u8>> {
        let mut length = [0; 4];
        self.fill(&mut length)?;
        let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
        self.fill(&mut bytes)?;
        Some(bytes)
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Option<()> {
        match self.stream.read_exact(bytes) {
            Ok(()) => Some(()),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                panic!(
                    "{} neither answers nor closes within {} s after {}",
                    self.address,
                    PATIENCE.as_secs(),
                    self.last.escape_ascii()
                )
            }
            Err(_) => None,
        }
    }
}

/// A frame under construction. Texts are bytes, because clients also send bytes that are no text.
#[derive(Clone, Default)]
pub(crate) struct Jute(pub(crate) Vec<u8>);

impl Jute {
    pub(crate) fn bool(mut self, value: bool) -> Self {
        self.0.push(u8::from(value));
        self
    }

    pub(crate) fn int(mut self, value: i32) -> Self {
        self.0.extend(value.to_be_bytes());
        self
    }

    pub(crate) fn long(mut self, value: i64) -> Self {
        self.0.extend(value.to_be_bytes());
        self
    }

    pub(crate) fn buffer(self, value: Option<&[u8]>) -> Self {
        let Some(bytes) = value else {
            return self.int(-1);
        };
        let mut jute = self.int(i32::try_from(bytes.len()).expect("a test's value is short"));
        jute.0.extend(bytes);
        jute
    }

    pub(crate) fn text(self, value: &[u8]) -> Self {
        self.buffer(Some(value))
    }

    pub(crate) fn texts(self, values: &[Vec<u8>]) -> Self {
        let count = i32::try_from(values.len()).expect("a test's list is short");
        values
            .iter()
            .fold(self.int(count), |jute, value| jute.text(value))
    }

    /// The frame with its length in front.
    pub(crate) fn framed(&self) -> Vec<u8> {
        Self::default().text(&self.0).0
    }
}

/// Reads values from a frame; `None` once the frame ends early.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl Reader<'_> {
    pub(crate) fn bool(&mut self) -> Option<bool> {
        self.take(1).map(|byte| byte[0] != 0)
    }

    pub(crate) fn int(&mut self) -> Option<i32> {
        let bytes = self.take(4)?.try_into().ok()?;
        Some(i32::from_be_bytes(bytes))
    }

    pub(crate) fn long(&mut self) -> Option<i64> {
        let bytes = self.take(8)?.try_into().ok()?;
        Some(i64::from_be_bytes(bytes))
    }

    /// A buffer; the inner `None` stands for null.
    pub(crate) fn buffer(&mut self) -> Option<Option<Vec<u8>>> {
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
