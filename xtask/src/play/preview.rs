//! Serves the page's files while the server is still being built.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Component, Path};
use std::{fs, thread};

use crate::step::both;

const POLL: Duration = Duration::from_millis(10);
const TIMEOUT: Duration = Duration::from_secs(30);
const HEAD_BYTES: u64 = 64 << 10;

/// Serves `folder` until `work` is done, and then frees the port.
pub(super) fn serve_during<T>(
    listener: TcpListener,
    folder: &Path,
    work: impl FnOnce() -> T,
) -> io::Result<T> {
    listener.set_nonblocking(true)?;
    let is_done = AtomicBool::new(false);
    let accept = || {
        while !is_done.load(Ordering::Relaxed) {
            let Ok((stream, _)) = listener.accept() else {
                thread::sleep(POLL);
                continue;
            };
            let folder = folder.to_owned();
            thread::spawn(move || answer(&stream, &folder));
        }
    };
    let ((), result) = both(accept, || {
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        result
    });
    Ok(result)
}

/// Answers one request. A connection that stayed open would never reach the real server.
fn answer(mut stream: &TcpStream, folder: &Path) -> io::Result<()> {
    // On macOS, a connection inherits this from its listener.
    stream.set_nonblocking(false)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut head = BufReader::new(stream.take(HEAD_BYTES)).lines();
    let request = head.next().ok_or(io::ErrorKind::UnexpectedEof)??;
    // Closing with unread headers would reset the connection.
    while head
        .next()
        .transpose()?
        .is_some_and(|line| !line.is_empty())
    {}
    let (status, (kind, body)) = match file(&request, folder) {
        Some(found) => ("200 OK", found),
        None => ("404 Not Found", ("text/plain", Vec::new())),
    };
    let length = body.len();
    // This page later controls the nodes without being reloaded, so no other site may frame it.
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\n\
         Content-Security-Policy: frame-ancestors 'self'\r\n\
         Cache-Control: no-store\r\nConnection: close\r\n\r\n"
    );
    stream.write_all(&[head.into_bytes(), body].concat())
}

/// The media type and content of the file that a request line asks for.
fn file(request: &str, folder: &Path) -> Option<(&'static str, Vec<u8>)> {
    let path = match request.strip_prefix("GET /")?.split([' ', '?']).next()? {
        // `www/start.js` polls this until the supervisor of the nodes answers instead.
        "place.txt" => return Some(("text/plain", "building\n".into())),
        "" => Path::new("index.html"),
        path => Path::new(path),
    };
    if !path
        .components()
        .all(|component| matches!(component, Component::Normal(_)))
    {
        return None;
    }
    let kind = match path.extension()?.to_str()? {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        _ => "application/octet-stream",
    };
    Some((kind, fs::read(folder.join(path)).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::fetch;

    #[test]
    fn only_the_page_is_served() {
        let scratch = tempfile::tempdir().unwrap();
        let (page, outside) = (scratch.path().join("page"), scratch.path().join("a.txt"));
        fs::create_dir(&page).unwrap();
        fs::write(page.join("index.html"), "otter").unwrap();
        fs::write(&outside, "private").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let absolute = format!("/{}", outside.display());
        let paths = ["/?a=1", "/place.txt", "/../a.txt", &absolute];
        let ask =
            || paths.map(|path| fetch(address, path).unwrap_or_else(|error| error.to_string()));
        let missing = "HTTP 404 Not Found";
        let replies = serve_during(listener, &page, ask).unwrap();
        assert_eq!(replies, ["otter", "building\n", missing, missing]);
    }

    #[test]
    fn no_other_site_may_frame_the_page() {
        let page = tempfile::tempdir().unwrap();
        fs::write(page.path().join("index.html"), "otter").unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();
        let reply = serve_during(listener, page.path(), || io::read_to_string(stream));
        let reply = reply.unwrap().unwrap();
        assert!(reply.contains("\r\nContent-Security-Policy: frame-ancestors 'self'\r\n"));
    }
}
