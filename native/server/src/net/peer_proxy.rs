//! How a node of `otterkeeper dev` connects to other members through the supervisor, which can then
//! cut the links.
//!
//! The node sends the target's HOST:PORT, preceded by its length in one byte. The proxy replies
//! with one byte once it has connected, or closes the connection if it cannot.

use core::net::SocketAddr;
use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Connects to `target` through the proxy.
pub(crate) async fn connect(proxy: SocketAddr, target: &str) -> io::Result<TcpStream> {
    let length = u8::try_from(target.len()).map_err(io::Error::other)?;
    let mut stream = TcpStream::connect(proxy).await?;
    let request = [&[length], target.as_bytes()].concat();
    stream.write_all(&request).await?;
    match stream.read_u8().await {
        Ok(_) => Ok(stream),
        // The same error as without a proxy, so that a member that is down is reported as usual.
        Err(_) => Err(io::Error::from_raw_os_error(libc::ECONNREFUSED)),
    }
}

/// Reads the HOST:PORT that a node wants to reach.
pub async fn read_target(stream: &mut TcpStream) -> io::Result<String> {
    let mut target = vec![0; stream.read_u8().await?.into()];
    stream.read_exact(&mut target).await?;
    String::from_utf8(target).map_err(io::Error::other)
}

/// Tells the node that it is connected.
pub async fn confirm(stream: &mut TcpStream) -> io::Result<()> {
    stream.write_u8(0).await
}
