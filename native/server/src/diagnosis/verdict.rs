//! The one message that says what is wrong with a cluster, and its pending changes in words.

use indicatif::HumanBytes;
use otterkeeper_api::members::PendingChange;
use otterkeeper_api::names::State;

use super::answers::{self, Answers, refusals, statuses};

/// The membership changes that the leader is working on.
pub fn pending_changes(answers: &Answers) -> Vec<String> {
    let leader = answers.values().flatten().find(|answer| answer.leads());
    let describe = |change: &PendingChange| {
        let id = change.id;
        let what = outlook(change);
        let copied = change.copied_bytes.zip(change.total_bytes);
        let copied = copied.map_or_else(String::new, |(copied, total)| {
            format!(" ({} of {} copied)", HumanBytes(copied), HumanBytes(total))
        });
        format!("member {id} {what}{copied}; `otterkeeper cluster cancel {id}` cancels that")
    };
    leader
        .iter()
        .flat_map(|answer| &answer.status.pending)
        .map(describe)
        .collect()
}

/// What is wrong with the cluster, if anything.
pub fn verdict(answers: &Answers) -> Option<String> {
    if let Some(message) = answers::several_clusters(answers) {
        return Some(message);
    }
    let waiting = statuses(answers).find(|(_, status)| status.state == State::Forming);
    if let Some((_, status)) = waiting
        && let Some(message) = status.obstacle()
    {
        return Some(format!("the cluster has not been formed: {message}"));
    }
    // Old copies cannot be replaced without a leader, so its absence comes first.
    let has_leader = statuses(answers).any(|(_, status)| status.leader.is_some());
    let mut members = statuses(answers).filter(|(_, status)| {
        status.cluster.is_some() && (has_leader || !status.is_in("old-copy"))
    });
    if let Some(message) = members.find_map(|(_, status)| status.obstacle()) {
        return Some(message.to_owned());
    }
    let refusals = refusals(answers);
    // A server that refuses may be the leader, and its reason may be why the others know none.
    if refusals.is_none() && !has_leader {
        return Some(why_no_leader(answers));
    }
    let mut down = answers::down(answers);
    let stale = answers::stale_addresses(answers);
    down.retain(|server| !stale.contains(server));
    let down = (!down.is_empty()).then(|| {
        format!(
            "a member cannot be reached ({}): check its process and its network",
            down.join(", ")
        )
    });
    refusals
        .into_iter()
        .chain(down)
        .reduce(|first, second| format!("{first}; {second}"))
}

/// What an election needs, and which servers it lacks.
fn why_no_leader(answers: &Answers) -> String {
    let mut messages = vec![
        "there is no leader: a majority of the members must be running and able to reach each other"
            .to_owned(),
    ];
    // After a forced removal, most members may be running and still be unable to elect one.
    if statuses(answers).any(|(_, status)| status.change_pending) {
        messages.push(
            "A membership change is pending, which may need a majority of both the old and the \
             new voters"
                .to_owned(),
        );
    }
    let down = answers::down(answers);
    if !down.is_empty() {
        messages.push(format!("Unreachable: {}", down.join(", ")));
    }
    messages.extend(
        statuses(answers)
            .find_map(|(server, status)| Some(format!("{server}: {}", status.obstacle()?))),
    );
    messages.join(". ")
}

/// What will happen to a member, and what that change is waiting for.
pub fn outlook(change: &PendingChange) -> String {
    let (what, condition) = match change.role {
        Some(role) => (format!("becomes a {role}"), "it has caught up"),
        None => (
            "is removed".into(),
            "the members that are joining have caught up",
        ),
    };
    if change.unreachable.is_empty() {
        return format!("{what} once {condition}");
    }
    let down = Vec::from_iter(change.unreachable.iter().map(u64::to_string)).join(" and member ");
    // Starting the voter is not enough if the learner is stuck too.
    let also = if change.role.is_some() {
        "it has caught up and "
    } else {
        ""
    };
    format!(
        "{what} once {also}the new voters have a majority, but the leader cannot reach member {down}"
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn check(members: &[Value], expected: Option<&str>) {
        let verdict = verdict(&answers::answers_of(members));
        match (&verdict, expected) {
            (Some(verdict), Some(part)) => assert!(verdict.contains(part), "{verdict}"),
            _ => assert_eq!(verdict.as_deref(), expected),
        }
    }

    #[test]
    fn the_verdict_names_the_cause() {
        let of = |cluster: &str| json!({ "cluster": cluster, "leader": 1 });
        check(&[of("a"), of("a")], None);
        check(
            &[of("a"), of("b"), of("a")],
            Some(
                "2 separate clusters (h:1, h:3: serving clients, 0 znodes; h:2: serving \
                 clients, 0 znodes)",
            ),
        );
        check(&[of("a"), Value::Null], Some("cannot be reached (h:2)"));
        check(
            &[json!({ "cluster": "a", "leader": null })],
            Some("no leader"),
        );
        let expired = json!("the certificate has expired");
        check(
            &[
                json!({ "leader": null }),
                expired.clone(),
                expired,
                Value::Null,
            ],
            Some(
                "status of h:2, h:3: the certificate has expired; a member cannot be reached (h:4)",
            ),
        );
        let waits = "the first start needs all members, and waits for member 3 at h:3";
        check(
            &[json!({ "state": "forming", "waits_for": waits })],
            Some(waits),
        );
    }

    #[test]
    fn without_a_leader_the_missing_voter_is_named() {
        let waits = json!({ "cluster": "a", "leader": null, "change_pending": true });
        check(
            &[waits.clone(), Value::Null, waits],
            Some("both the old and the new voters. Unreachable: h:2"),
        );
    }

    #[test]
    fn an_address_is_stale_only_if_every_member_has_answered_and_none_lists_it() {
        let leader = |members: Value, other_members: Value| {
            json!({
                "id": 1, "role": "leader", "leader": 1,
                "members": members, "other_members": other_members,
            })
        };
        let (alone, pair) = (json!([{ "id": 1 }]), json!([{ "id": 1 }, { "id": 2 }]));
        check(&[leader(alone.clone(), json!([])), Value::Null], None);

        let unreachable = Some("cannot be reached (h:2)");
        check(&[leader(pair, json!([])), Value::Null], unreachable);
        let listed = json!([{ "id": 2, "http": "h:2" }]);
        check(&[leader(alone, listed), Value::Null], unreachable);
    }
}
