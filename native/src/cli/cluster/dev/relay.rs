//! Passes HTTP requests and WebSockets on to a running node. All headers go along unchanged, so the
//! node's own checks of `Host` and `Origin` still apply. Administration also gets the local token.

use axum::body::Body;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::Response;
use hyper::upgrade::{self, OnUpgrade};
use hyper_util::rt::TokioIo;
use otterkeeper_server::api::http::Refusal;
use otterkeeper_server::net::http_client::send;
use otterkeeper_server::security::local_token;
use tokio::io::copy_bidirectional;
use tokio::net::TcpStream;

use super::state::{Shared, until};

pub(super) async fn relay(shared: &Shared, mut request: Request) -> Result<Response, Refusal> {
    let (id, stream) = connect(shared).await?;
    let server = stream.peer_addr().ok();
    if let Some(token) = server.and_then(|at| local_token::authorization(at, request.uri().path()))
        && let Ok(token) = token.try_into()
    {
        request.headers_mut().append(header::AUTHORIZATION, token);
    }
    let near = upgrade::on(&mut request);
    let mut response = tokio::select! {
        response = send(stream, request) => response.map_err(|error| {
            let error = anyhow::Error::new(error);
            Refusal::unavailable(format!("node {id} did not reply: {error:#}"))
        })?,
        () = stopped(shared, id) => {
            let why = format!("node {id} was paused or killed before it replied");
            return Err(Refusal::unavailable(why));
        }
    };
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let (shared, far) = (shared.clone(), upgrade::on(&mut response));
        tokio::spawn(async move {
            // Closing the connection makes the client reconnect, which takes it to another node.
            tokio::select! {
                _ = tunnel(near, far) => {}
                () = stopped(&shared, id) => {}
            }
        });
    }
    Ok(response.map(Body::new))
}

/// Connects to the best node that accepts connections. One that has just been restarted may not
/// yet.
async fn connect(shared: &Shared) -> Result<(usize, TcpStream), Refusal> {
    let nodes: Vec<_> = {
        let cluster = shared.borrow();
        let nodes = cluster.serving_order().into_iter();
        nodes.map(|node| (node.status.id, node.address())).collect()
    };
    for (id, address) in nodes {
        if let Ok(stream) = TcpStream::connect(address).await
            && stream.set_nodelay(true).is_ok()
        {
            return Ok((id, stream));
        }
    }
    let why = "no node is running: restart one, or heal the cluster";
    Err(Refusal::unavailable(why))
}

async fn stopped(shared: &Shared, id: usize) {
    until(shared, |cluster| !cluster.node(id).is_running()).await;
}

async fn tunnel(near: OnUpgrade, far: OnUpgrade) -> anyhow::Result<()> {
    let (near, far) = tokio::try_join!(near, far)?;
    copy_bidirectional(&mut TokioIo::new(near), &mut TokioIo::new(far)).await?;
    Ok(())
}
