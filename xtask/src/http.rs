//! A minimal HTTP client for servers on this machine. A library would slow the first build of every command.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{Read, Write};
use std::net::TcpStream;

use anyhow::{Context, Result, ensure};

/// The body of a successful reply to `GET path`.
pub(crate) fn fetch(address: SocketAddr, path: &str) -> Result<String> {
    let (head, body) = get(address, path, "")?;
    let status = head.lines().next().unwrap_or_default();
    ensure!(status.contains(" 200"), "{status}");
    Ok(String::from_utf8_lossy(&body).into_owned())
}

/// Head and body of the reply to `GET path` with these additional headers.
pub(crate) fn get(address: SocketAddr, path: &str, headers: &str) -> Result<(String, Vec<u8>)> {
    let mut stream = TcpStream::connect_timeout(&address, Duration::from_secs(2))?;
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: {address}\r\n{headers}Connection: close\r\n\r\n"
    )?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    let end = answer.windows(4).position(|four| four == b"\r\n\r\n");
    let body = answer.split_off(end.context("no HTTP answer")? + 4);
    Ok((String::from_utf8(answer)?, body))
}
