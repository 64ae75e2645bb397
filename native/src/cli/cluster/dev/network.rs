//! The network between the nodes, which a split cuts.
//!
//! Each node opens all its connections to other members through a proxy of its own in the
//! supervisor. The proxy thus knows both ends, whichever address the node dials, so correcting
//! addresses cannot get around it. Across a split it passes on nothing, not even the end of a
//! connection: to the nodes, all packets are lost.

use core::net::{Ipv4Addr, SocketAddr};
use core::pin::pin;
use std::io;
use std::net::UdpSocket;

use otterkeeper_server::net::accept::next_connection;
use otterkeeper_server::net::peer_proxy;
use otterkeeper_server::os::open_files::Purpose;
use tokio::io::{AsyncReadExt, copy_bidirectional_with_sizes};
use tokio::net::{TcpListener, TcpStream, lookup_host};

use super::state::{Cluster, Node, Shared, until};

const BUFFER_BYTES: usize = 64 << 10;

/// Starts the proxy for node `from`, and returns its address.
pub(super) async fn start_proxy(shared: Shared, from: usize) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    tokio::spawn(async move {
        loop {
            let (stream, _) = next_connection(&listener, Purpose::Http).await;
            // An error closes the connection, which is all that the node needs to know.
            tokio::spawn(carry(shared.clone(), from, stream));
        }
    });
    Ok(address)
}

async fn carry(shared: Shared, from: usize, mut near: TcpStream) -> io::Result<()> {
    let target = peer_proxy::read_target(&mut near).await?;
    let addresses: Vec<SocketAddr> = lookup_host(target).await?.collect();
    let to = node_at(&shared.borrow(), &addresses);
    // The supervisor does not cut off members that were added by hand.
    let is_open = |cluster: &Cluster| to.is_none_or(|to| cluster.are_linked(from, to));
    tokio::select! {
        () = until(&shared, is_open) => {}
        // The node sends nothing before it is connected, so it has given up.
        _ = near.read_u8() => return Ok(()),
    }
    let mut far = TcpStream::connect(&*addresses).await?;
    far.set_nodelay(true)?;
    peer_proxy::confirm(&mut near).await?;
    let copy = copy_bidirectional_with_sizes(&mut near, &mut far, BUFFER_BYTES, BUFFER_BYTES);
    let mut copy = pin!(copy);
    loop {
        tokio::select! {
            biased;
            () = until(&shared, |cluster| !is_open(cluster)) => until(&shared, is_open).await,
            copied = &mut copy => return copied.map(drop),
        }
    }
}

/// The node that listens at one of these addresses.
fn node_at(cluster: &Cluster, addresses: &[SocketAddr]) -> Option<usize> {
    let listens = |node: &Node, address: &SocketAddr| {
        let is_local = || UdpSocket::bind((address.ip(), 0)).is_ok();
        node.http.port() == address.port()
            && (node.http.ip() == address.ip() || node.http.ip().is_unspecified() && is_local())
    };
    let mut nodes = cluster.nodes.iter();
    let node = nodes.find(|node| addresses.iter().any(|address| listens(node, address)))?;
    Some(node.status.id)
}
