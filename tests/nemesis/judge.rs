//! Checks that the replies to all clients are consistent with each other and with the final tree.

use std::collections::{BTreeMap, BTreeSet};

use otterkeeper_core::sim::linearizability::{History, Operation, Verdict};
use otterkeeper_tests::process::{Cluster, http, wait_until, wait_until_async};
use serde_json::Value;
use zookeeper_client::Client;

use super::clients::Notes;
use super::order::{Order, Stored};
use super::watches;

/// More placements than the history of one register needs.
const BUDGET: u64 = 200_000_000;

/// What is in the tree at the end.
#[derive(Default)]
pub(super) struct Remains {
    items: BTreeSet<String>,
    jobs: BTreeSet<String>,
    count: u64,
    /// The registers. A late write shows only here, because nobody reads an old one.
    order: Order,
}

/// Returns all violations. Every member has had feature level 7 since `raised`.
pub(super) fn judge(mut notes: Vec<Notes>, mut remains: Remains, raised: u64) -> Vec<String> {
    let changes = Vec::from_iter(notes.iter().flat_map(|notes| notes.changes.clone()));
    let stretches = Vec::from_iter(notes.iter_mut().flat_map(|notes| notes.stretches.drain(..)));
    let mut wrong = watches::judge(&changes, &stretches);
    notes
        .iter_mut()
        .for_each(|notes| remains.order.append(&mut notes.order));
    wrong.extend(remains.order.judge(raised));
    wrong.extend(judge_jobs(&notes, &remains.jobs));
    let (left, count) = (&remains.items, remains.count);
    let mut registers: BTreeMap<(u64, u64), Vec<Operation>> = BTreeMap::new();
    let (mut put, mut taken, mut perhaps_taken) = (Vec::new(), Vec::new(), BTreeSet::new());
    let (mut counted, mut perhaps_counted) = (0, 0);
    for note in notes {
        for call in note.calls {
            registers
                .entry(call.register)
                .or_default()
                .push(call.operation);
        }
        put.extend(note.put);
        taken.extend(note.taken);
        perhaps_taken.extend(note.perhaps_taken);
        counted += note.counted;
        perhaps_counted += note.perhaps_counted;
        wrong.extend(note.wrong);
    }
    for (register, operations) in registers {
        let history = History {
            operations,
            ..History::default()
        };
        match history.check(BUDGET) {
            Verdict::Linearizable(_) => {}
            Verdict::Broken(why) => {
                let operation = &history.operations[why.operation];
                wrong.push(format!(
                    "register {register:?}: {operation:?} fits nowhere: {why:?}"
                ));
            }
            Verdict::Undecided => wrong.push(format!("register {register:?} is undecided")),
        }
    }

    // Each item is there, or was taken once.
    let mut once = BTreeSet::new();
    for item in &taken {
        if !once.insert(item) || left.contains(item) {
            wrong.push(format!("item {item} was taken twice, or is still there"));
        }
    }
    put.sort_by_key(|item| item.called);
    for item in &put {
        let name = format!("{:010}", item.number);
        if !left.contains(&name) && !once.contains(&name) && !perhaps_taken.contains(&name) {
            wrong.push(format!("item {name} is lost"));
        }
    }
    // Numbers grow: an item that was put after another one had been put has a higher one.
    let mut returned: Vec<(u64, i64)> = put
        .iter()
        .map(|item| (item.returned, item.number))
        .collect();
    returned.sort_unstable();
    let (mut before, mut highest) = (returned.into_iter().peekable(), -1);
    for item in &put {
        while let Some((_, number)) = before.next_if(|(returned, _)| *returned < item.called) {
            highest = highest.max(number);
        }
        if item.number <= highest {
            wrong.push(format!("item {} came after {highest}", item.number));
        }
    }

    if !(counted..=counted + perhaps_counted).contains(&count) {
        wrong.push(format!(
            "the count is {count} after {counted} and perhaps {perhaps_counted} more"
        ));
    }
    wrong
}

/// No job is lost or finished twice, and no two holders have the same token.
fn judge_jobs(notes: &[Notes], left: &BTreeSet<String>) -> Vec<String> {
    let mut wrong = Vec::new();
    let (mut tokens, mut finished, mut seen) = (BTreeSet::new(), BTreeSet::new(), left.clone());
    for held in notes.iter().flat_map(|notes| &notes.held) {
        seen.insert(held.job.clone());
        if !tokens.insert(held.token) {
            wrong.push(format!("two consumers had the token {}", held.token));
        }
        if held.is_finished && (!finished.insert(&held.job) || left.contains(&held.job)) {
            wrong.push(format!("job {} was finished, and came back", held.job));
        }
    }
    let lost = notes
        .iter()
        .flat_map(|notes| &notes.jobs)
        .filter(|job| !seen.contains(*job));
    wrong.extend(lost.map(|job| format!("job {job} is lost")));
    wrong
}

pub(super) async fn remains(client: &Client) -> Remains {
    let text = async |path: &str| {
        let (data, _) = client.get_data(path).await.ok()?;
        Some(String::from_utf8_lossy(&data).into_owned())
    };
    let mut jobs = BTreeSet::new();
    for name in children(client, "/jobs/entries").await {
        jobs.extend(text(&format!("/jobs/entries/{name}")).await);
    }
    let mut order = Order::default();
    for name in children(client, "/registers").await {
        let (data, stat) = client
            .get_data(&format!("/registers/{name}"))
            .await
            .expect("it was listed");
        let number = |text: &str| text.parse().expect("clients write numbers");
        let (period, register) = name.split_once('-').expect("clients chose the name");
        order.stored.push(Stored {
            register: (number(period), number(register)),
            value: number(&String::from_utf8_lossy(&data)),
            mzxid: stat.mzxid as u64,
            written_after: None,
        });
    }
    Remains {
        order,
        items: children(client, "/queue").await,
        jobs,
        count: text("/counter")
            .await
            .and_then(|text| text.parse().ok())
            .unwrap_or(0),
    }
}

async fn children(client: &Client, path: &str) -> BTreeSet<String> {
    client.sync(path).await.expect("a leader");
    let children = client.list_children(path).await.expect("it is there");
    children.into_iter().collect()
}

/// Waits until all members have applied the same entries, and compares their trees.
pub(super) fn have_equal_trees(cluster: &Cluster) -> bool {
    let status = |number| {
        let answer = http(&cluster.member(number).http, "GET", "/api/v1/status")?.1;
        let status: Value = serde_json::from_str(&answer).ok()?;
        Some((
            status["applied"].clone(),
            status["digest"].as_str()?.to_owned(),
        ))
    };
    let statuses = || (0..cluster.count()).map(status).collect::<Option<Vec<_>>>();
    let all = wait_until(
        "all members have applied the same entries",
        statuses,
        |all| {
            all.as_ref()
                .is_some_and(|all| all.iter().all(|(applied, _)| *applied == all[0].0))
        },
    );
    let all = all.expect("all have answered");
    all.iter().all(|(_, digest)| *digest == all[0].1)
}

/// Waits until the ephemeral znodes of ended sessions are gone.
pub(super) async fn wait_for_no_leftovers(client: &Client) {
    let left = async || children(client, "/alive").await;
    wait_until_async("/alive has no children", left, BTreeSet::is_empty).await;
}

#[test]
fn what_cannot_be_true_is_noticed() {
    use super::clients::Item;

    let item = |called, returned, number| Item {
        called,
        returned,
        number,
    };
    let held = |job: &str, token| super::clients::Held {
        job: job.into(),
        token,
        is_finished: true,
    };
    let notes = Notes {
        jobs: vec!["a".into(), "b".into()],
        held: vec![held("a", 7), held("a", 7)],
        put: vec![item(1, 2, 5), item(3, 4, 4)],
        taken: vec!["0000000005".into(), "0000000005".into()],
        counted: 3,
        ..Notes::default()
    };
    let wrong = judge(
        vec![notes],
        Remains {
            count: 2,
            ..Remains::default()
        },
        0,
    );
    let expected = [
        "token 7",
        "came back",
        "job b is lost",
        "taken twice",
        "is lost",
        "came after",
        "the count is 2",
    ];
    assert_eq!(wrong.len(), expected.len(), "{wrong:?}");
    for (wrong, expected) in wrong.iter().zip(expected) {
        assert!(wrong.contains(expected), "{wrong}");
    }
}
