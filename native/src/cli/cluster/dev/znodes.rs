//! The demo's znodes. Its root holds the latest value, and each write also leaves a child, so that
//! every single one can be read back.

use core::net::SocketAddr;
use core::time::Duration;
use std::collections::BTreeSet;

use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode, Error, Transaction};

/// Short, because a client that moves to another node abandons its session.
const SESSION_TIMEOUT: Duration = Duration::from_secs(4);
const CHILD_PREFIX: &str = "write-";
const DELETES_PER_TRANSACTION: usize = 500;

/// Opens a session that stays with this node.
pub(super) async fn connect(node: SocketAddr) -> Result<Client, ClientError> {
    let options = ConnectOptions::new([node.to_string()]);
    Client::connect(options.session_timeout(SESSION_TIMEOUT)).await
}

/// Makes one write. The first one creates the root.
pub(super) async fn write(
    client: &Client,
    root: &str,
    number: u64,
    value: &str,
) -> Result<(), ClientError> {
    let (child, data, mode) = (
        child(root, number),
        || value.to_owned(),
        CreateMode::Persistent,
    );
    let mut has_root = true;
    loop {
        let transaction = if has_root {
            client.transaction().set(root, data(), None)
        } else {
            client.transaction().create(root, data(), mode)
        };
        match transaction.create(&child, data(), mode).commit().await {
            Err(ClientError::Refused(Error::NoNode, _)) if has_root => has_root = false,
            // The other client was faster.
            Err(ClientError::Refused(Error::NodeExists, _)) if !has_root => has_root = true,
            outcome => return outcome.map(drop),
        }
    }
}

/// The numbers of the writes that the cluster holds, as of a moment after this call began.
pub(super) async fn read_back(client: &Client, root: &str) -> Result<BTreeSet<u64>, ClientError> {
    client.sync().await?;
    let names = match client.get_children(root).await {
        Err(ClientError::Refused(Error::NoNode, _)) => Vec::new(),
        names => names?,
    };
    let number = |name: &String| name.strip_prefix(CHILD_PREFIX)?.parse().ok();
    Ok(names.iter().filter_map(number).collect())
}

/// Deletes the writes up to number `last`, and then the root. Returns false if the root has to stay
/// because somebody else has created znodes in it.
pub(super) async fn remove(client: &Client, root: &str, last: u64) -> Result<bool, ClientError> {
    loop {
        let found = read_back(client, root).await?;
        let own: Vec<&u64> = found.range(..=last).collect();
        for numbers in own.chunks(DELETES_PER_TRANSACTION) {
            let paths = numbers.iter().map(|number| child(root, **number));
            let all = paths.fold(client.transaction(), |all: Transaction<'_>, path| {
                all.delete(&path, None)
            });
            all.commit().await?;
        }
        match client.delete(root, None).await {
            Ok(()) | Err(ClientError::Refused(Error::NoNode, _)) => return Ok(true),
            Err(ClientError::Refused(Error::NotEmpty, _)) if own.is_empty() => return Ok(false),
            // An abandoned write may have arrived meanwhile.
            Err(ClientError::Refused(Error::NotEmpty, _)) => {}
            Err(error) => return Err(error),
        }
    }
}

fn child(root: &str, number: u64) -> String {
    format!("{root}/{CHILD_PREFIX}{number:05}")
}
