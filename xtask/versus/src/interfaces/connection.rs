//! A keep-alive HTTP connection. `xtask` is not optimised, so a library would take longer than the
//! servers that are measured.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use anyhow::{Result, ensure};

use crate::client::TIMEOUT;

pub(super) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(super) fn open(address: &str) -> Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Sends a request such as `GET /path`, and returns the body of a successful response.
    pub(super) fn ask(&mut self, request: &str, body: &str) -> Result<Vec<u8>> {
        let (mut stream, length) = (self.0.get_ref(), body.len());
        let headers = format!("Host: {}\r\nContent-Length: {length}", stream.peer_addr()?);
        stream.write_all(format!("{request} HTTP/1.1\r\n{headers}\r\n\r\n{body}").as_bytes())?;
        let status = self.line()?;
        ensure!(status.starts_with("HTTP/1.1 2"), "{request}: {status}");
        let (mut body, mut length, mut is_chunked) = (Vec::new(), 0, false);
        while let Some((name, value)) = self.line()?.split_once(": ") {
            if name.eq_ignore_ascii_case("content-length") {
                length = value.parse()?;
            }
            is_chunked |= value == "chunked";
        }
        self.0.by_ref().take(length).read_to_end(&mut body)?;
        while is_chunked {
            let length = u64::from_str_radix(&self.line()?, 16)?;
            self.0.by_ref().take(length).read_to_end(&mut body)?;
            // A trailer may follow the last chunk.
            while !self.line()?.is_empty() {}
            is_chunked = length > 0;
        }
        Ok(body)
    }

    fn line(&mut self) -> Result<String> {
        let mut line = String::new();
        ensure!(self.0.read_line(&mut line)? > 0, "the server disconnected");
        Ok(line.trim_end().to_owned())
    }
}
