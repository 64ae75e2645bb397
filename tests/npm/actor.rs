//! Runs one recipe with the Rust client: `actor SERVER RECIPE PATH TIMEOUT_MS`. `behaviours.mjs`
//! describes its input and output.

use core::error::Error;
use core::future::pending;
use core::time::Duration;
use std::io::stdin;
use std::{env, thread};

use futures_util::future::try_join_all;
use otterkeeper_client::{Client, ClientError, ConnectOptions, LockOptions};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

const VALUE: &str = "a__party____lock__0000000000";

static FREEZE: Notify = Notify::const_new();

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let [_, server, recipe, path, timeout] = &Vec::from_iter(env::args())[..] else {
        return Err("usage: actor SERVER RECIPE PATH TIMEOUT_MS".into());
    };
    let options = ConnectOptions::new([server])
        .session_timeout(Duration::from_millis(timeout.parse()?))
        .request_timeout(Duration::from_secs(60));
    let client = Client::connect(options).await?;
    let (own, recipe, path) = (client.clone(), recipe.clone(), path.clone());
    let task = tokio::spawn(async move {
        if let Err(error) = act(&own, &recipe, &path).await {
            println!("ended: {error}");
        }
    });
    while let Some(line) = spawn_blocking(|| stdin().lines().next()).await? {
        match line?.as_str() {
            "freeze" => FREEZE.notify_one(),
            "drop" => task.abort(),
            "close" => client.clone().close().await,
            _ => {
                try_join_all((0..3_000).map(|_| client.exists("/"))).await?;
                println!("answered");
            }
        }
    }
    Ok(())
}

/// Blocks the whole runtime, so that only the clock can tell what has happened.
fn freeze(is_held: impl Fn() -> bool) {
    thread::sleep(Duration::from_secs(3));
    println!("held {}", is_held());
}

macro_rules! hold {
    ($guard:expr) => {
        println!("holds {}", $guard.is_held());
        tokio::select! {
            () = $guard.lost() => println!("lost"),
            () = FREEZE.notified() => freeze(|| $guard.is_held()),
        }
    };
}

struct ReportLoss;

impl Drop for ReportLoss {
    fn drop(&mut self) {
        println!("lost");
    }
}

async fn act(client: &Client, recipe: &str, path: &str) -> Result<(), ClientError> {
    let znode = format!("{path}/{VALUE}");
    match recipe {
        "lock" | "semaphore" => {
            let options = LockOptions::new("").limit(if recipe == "lock" { 1 } else { 2 });
            let mut lock = client.lock_with(path, options).await?;
            hold!(lock);
        }
        "queue" => {
            let mut entry = client.take(path, "").await?;
            hold!(entry);
        }
        "member" => {
            let mut registration = client.join(path, "").await?;
            loop {
                hold!(registration);
                registration.rejoined().await?;
            }
        }
        "election" => {
            let term = async |leadership: otterkeeper_client::Leadership| {
                println!("holds {}", leadership.is_held());
                let _report = ReportLoss;
                FREEZE.notified().await;
                freeze(|| leadership.is_held());
                pending::<()>().await;
            };
            client.lead(path, "", term).await?;
        }
        "watch" => {
            let mut watch = client.watch(&znode).await?;
            loop {
                match client.get(&znode).await {
                    Err(ClientError::SessionExpired) => continue,
                    read => println!("{:?}", read?.0),
                }
                watch.next_event().await?;
            }
        }
        "cache" => {
            let cache = client.cache(path).await?;
            let (_, mut changes) = cache.subscribe()?;
            loop {
                println!("{:?}", cache.get(&znode)?);
                changes.next_event().await?;
            }
        }
        "members" => {
            let mut group = client.members(path);
            loop {
                println!("{:?}", group.next_event().await?);
            }
        }
        "leader" => {
            let mut election = client.watch_leader(path);
            loop {
                println!("{:?}", election.next_event().await?);
            }
        }
        _ => {
            let mut settings = client.settings(path);
            loop {
                println!("{:?}", settings.next_event().await?.values);
            }
        }
    }
    Ok(())
}
