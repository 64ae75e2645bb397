//! A sharded service. Each member registers, and the leader spreads 64 shards over all of them. A
//! member works on its shards while it has one of three permits, and numbers its batches with
//! unique IDs. Start it several times, and stop or freeze some of the processes:
//! `cargo run -p otterkeeper-client --example shards --
//! 127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082`

use core::time::Duration;

use otterkeeper_client::{
    Client, ClientError, ConnectOptions, Leadership, LockOptions, Registration, TreeCache,
};
use tokio::time::sleep;

const SHARDS: usize = 64;
const MEMBERS: &str = "/shards/members";
/// Each child's data is the token of the member that owns this shard.
const OWNERS: &str = "/shards/owners";
const IDS: &str = "/shards/ids";
const PAUSE: Duration = Duration::from_millis(200);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), ClientError> {
    let servers = std::env::args().nth(1).unwrap_or("127.0.0.1:8080".into());
    let options = ConnectOptions::new(servers.split(',')).session_timeout(Duration::from_secs(4));
    let client = Client::connect(options).await?;
    let name = format!("process {}", std::process::id());
    client.ensure_path(IDS).await?;
    for shard in 0..SHARDS {
        client.ensure_path(&format!("{OWNERS}/{shard}")).await?;
    }
    let mut registration = client.join(MEMBERS, name.clone()).await?;
    let owners = client.cache(OWNERS).await?;

    let (candidate, candidate_name) = (client.clone(), name.clone());
    let election = tokio::spawn(async move {
        let term = async |leadership| assign(&candidate, &leadership).await;
        loop {
            let ended = candidate
                .lead("/shards/leader", &candidate_name, term)
                .await;
            retry_unless_closed(ended.and_then(|result| result)).await?;
        }
    });
    let work = async {
        loop {
            registration.rejoined().await?;
            retry_unless_closed(run_batch(&client, &name, &registration, &owners).await).await?;
        }
    };
    tokio::select! {
        ended = election => ended.expect("the task does not panic"),
        ended = work => ended,
    }
}

/// Spreads the shards again whenever the members change. A deposed leader's transaction fails.
async fn assign(client: &Client, leadership: &Leadership) -> Result<(), ClientError> {
    let mut group = client.members(MEMBERS);
    loop {
        let members = group.next_event().await?;
        let mut transaction = leadership.transaction();
        for (shard, member) in (0..SHARDS).zip(members.iter().cycle()) {
            let owner = member.token.to_string();
            transaction = transaction.set(&format!("{OWNERS}/{shard}"), owner, None);
        }
        transaction.commit().await?;
        println!("assigned the shards to {} members", members.len());
    }
}

async fn run_batch(
    client: &Client,
    name: &str,
    registration: &Registration,
    owners: &TreeCache,
) -> Result<(), ClientError> {
    let options = LockOptions::new(name).limit(3);
    let mut permit = client.lock_with("/shards/permits", options).await?;
    let id = client.set(IDS, "", None).await?.mzxid;
    let token = registration.token().to_string();
    let mut shards = owners.below(OWNERS)?;
    shards.retain(|(_, owner)| owner.data == token);
    // The process may have been paused since it got the permit.
    if permit.is_held() && registration.is_held() {
        println!("batch {id} begins on {} shards", shards.len());
        tokio::select! {
            biased;
            () = permit.lost() => println!("batch {id} is cancelled"),
            () = sleep(PAUSE) => println!("batch {id} is done"),
        }
    }
    permit.release().await
}

/// Both loops can safely repeat a step that has failed, for example because its session expired.
async fn retry_unless_closed(result: Result<(), ClientError>) -> Result<(), ClientError> {
    match result {
        Err(error @ ClientError::Closed(_)) => return Err(error),
        Err(error) => eprintln!("{error}"),
        Ok(()) => return Ok(()),
    }
    sleep(PAUSE).await;
    Ok(())
}
