//! `client-load LIBRARY SERVER JOB PATH` answers each line of input with the milliseconds that a
//! burst of requests took, and exits when its input ends.

use std::time::Instant;
use std::{env, io};

use anyhow::{Result, bail};
use futures_util::future::{join_all, try_join};
use otterkeeper_client::request::{Read, ReadKind};
use otterkeeper_client::{Client, ConnectOptions, Request};

const BURST: usize = 1_000;
const VALUE: &[u8] = &[b'x'; 100];

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Vec::from_iter(env::args().skip(1));
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        ["otterkeeper", server, job, path] => ours(server, job, path).await,
        ["zookeeper-client", server, job, path] => peer(server, job, path).await,
        _ => bail!("usage: client-load otterkeeper|zookeeper-client SERVER JOB PATH"),
    }
}

async fn ours(server: &str, job: &str, path: &str) -> Result<()> {
    let client = Client::connect(ConnectOptions::new([server])).await?;
    // A raw request is local in every version, whatever the default of `get` is.
    let local = async || {
        let read = Request::Read(Read::new(ReadKind::Data, path));
        anyhow::Ok(client.call(read).await?.result?)
    };
    match job {
        "write" => time_bursts(|| client.set(path, VALUE, None)).await,
        "latest" => time_bursts(|| client.get_latest(path)).await,
        "local" => time_bursts(local).await,
        _ => bail!("unknown job: {job}"),
    }
}

async fn peer(server: &str, job: &str, path: &str) -> Result<()> {
    let client = zookeeper_client::Client::connect(server).await?;
    match job {
        "write" => time_bursts(|| client.set_data(path, VALUE, None)).await,
        // ZooKeeper's protocol has no linearizable read, so a sync precedes each read.
        "latest" => time_bursts(|| try_join(client.sync(path), client.get_data(path))).await,
        "local" => time_bursts(|| client.get_data(path)).await,
        _ => bail!("unknown job: {job}"),
    }
}

async fn time_bursts<T, E>(request: impl AsyncFn() -> Result<T, E>) -> Result<()>
where
    anyhow::Error: From<E>,
{
    for line in io::stdin().lines() {
        line?;
        let start = Instant::now();
        for reply in join_all((0..BURST).map(|_| request())).await {
            reply?;
        }
        println!("{}", start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(())
}
