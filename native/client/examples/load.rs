//! The load of `cargo xtask versus --recipes`: `load SERVERS PATH KIND CLIENTS [WORKERS BACKLOG]`.
//!
//! Once it runs, it answers each line of input with a figure.

use core::error::Error;
use core::sync::atomic::{AtomicU64, Ordering};
use std::io::stdin;
use std::time::Instant;

use futures_util::future::try_join_all;
use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode, Update};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

static DONE: AtomicU64 = AtomicU64::new(0);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<&'static str> = std::env::args().map(|argument| &*argument.leak()).collect();
    let [_, servers, path, kind, ref numbers @ ..] = args[..] else {
        return Err("usage: load SERVERS PATH KIND CLIENTS [WORKERS BACKLOG]".into());
    };
    let numbers: Vec<usize> = numbers
        .iter()
        .map(|number| number.parse())
        .collect::<Result<_, _>>()?;
    let servers: Vec<&str> = servers.split(',').collect();
    let mut clients = Vec::new();
    for server in servers.iter().cycle().take(numbers[0] + 1) {
        clients.push(Client::connect(ConnectOptions::new([*server])).await?);
    }
    let writer = clients.remove(0);
    let (seen, mut sightings) = mpsc::unbounded_channel();
    if kind == "cache" {
        return measure_caches(&writer, path).await;
    }
    if kind == "queue" {
        fill(&writer, path, numbers[2]).await?;
    }
    for client in clients {
        match kind {
            "queue" => {
                (0..numbers[1]).for_each(|_| spawn(work(client.clone(), writer.clone(), path)))
            }
            "lock" => spawn(contend(client, path)),
            "config" => {
                spawn(follow(client, path, seen.clone()));
                sightings.recv().await;
            }
            _ => core::mem::forget(client.lock(path, "").await?),
        }
    }
    while spawn_blocking(|| stdin().read_line(&mut String::new())).await?? > 0 {
        if kind != "config" {
            println!("{}", DONE.load(Ordering::Relaxed));
            continue;
        }
        let (start, value) = (Instant::now(), DONE.fetch_add(1, Ordering::Relaxed));
        let values = [("limit".into(), Some(value.to_string().into()))].into();
        let update = Update {
            version: None,
            values,
        };
        let _ = writer.update_settings(path, update).await?;
        let mut left = numbers[0];
        while left > 0 {
            left -= usize::from(sightings.recv().await == Some(true));
        }
        println!("{}", start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(())
}

/// Loads a new cache for each line of input, and answers with the milliseconds that this took.
async fn measure_caches(client: &Client, path: &str) -> Result<(), Box<dyn Error>> {
    let mut cache = None;
    while spawn_blocking(|| stdin().read_line(&mut String::new())).await?? > 0 {
        drop(cache.take());
        tokio::task::yield_now().await;
        let start = Instant::now();
        cache = Some(client.cache(path).await?);
        println!("{}", start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(())
}

fn spawn(task: impl Future<Output = Result<(), ClientError>> + Send + 'static) {
    tokio::spawn(async {
        if let Err(error) = task.await {
            eprintln!("{error}");
            std::process::exit(1);
        }
    });
}

async fn fill(client: &Client, path: &'static str, backlog: usize) -> Result<(), ClientError> {
    for parent in [path, &format!("{path}/entries")] {
        client.create(parent, "", CreateMode::Persistent).await?;
    }
    for _ in 0..backlog / 100 {
        try_join_all((0..100).map(|_| put(client.clone(), path))).await?;
    }
    Ok(())
}

async fn put(client: Client, path: &str) -> Result<(), ClientError> {
    let (path, mode) = (
        format!("{path}/entries/entry-100-"),
        CreateMode::PersistentSequential,
    );
    client.create(&path, vec![0; 100], mode).await.map(drop)
}

/// Each job is replaced, so that the backlog stays the same.
async fn work(client: Client, producer: Client, path: &'static str) -> Result<(), ClientError> {
    loop {
        if client.take(path, "").await?.finish().await? {
            DONE.fetch_add(1, Ordering::Relaxed);
            spawn(put(producer.clone(), path));
        }
    }
}

async fn contend(client: Client, path: &str) -> Result<(), ClientError> {
    loop {
        client.lock(path, "").await?.release().await?;
        DONE.fetch_add(1, Ordering::Relaxed);
    }
}

/// Reports each snapshot, and whether it has the setting.
async fn follow(
    client: Client,
    path: &str,
    seen: mpsc::UnboundedSender<bool>,
) -> Result<(), ClientError> {
    let mut reader = client.settings(path);
    while seen
        .send(!reader.next_event().await?.values.is_empty())
        .is_ok()
    {}
    Ok(())
}
