//! What is wrong with a cluster or will be, and what to do. `otterkeeper doctor` applies these
//! rules to the servers that it reaches, and `/api/v1/doctor` to the members that a server reaches.

pub mod answers;
pub mod clients;
mod elections;
mod links;
pub mod plain;
pub mod verdict;
mod voters;

use std::collections::BTreeSet;

use indicatif::HumanBytes;
use otterkeeper_api::cluster::{Cluster, Trouble, readable};
use otterkeeper_api::doctor::Level;
use otterkeeper_api::members::Member;
use otterkeeper_api::names::{Role, State};
use otterkeeper_api::status::{Status, Warning};
use otterkeeper_node::config::OLDEST_LEVEL;

use self::answers::{
    Answers, NoStatus, reachable, refusals, several_clusters, stale_addresses, statuses,
};
use self::verdict::{pending_changes, verdict};
pub use self::voters::settled_cluster;

/// A member that has run for less than this may still be catching up.
const START_MS: u64 = 10_000;

/// A finding's severity and message.
pub type Finding = (Level, String);

/// All findings for these servers. `cluster` is empty if none of them reports on it.
pub fn examine(answers: &Answers, cluster: &Cluster) -> Vec<Finding> {
    if answers.values().all(Result::is_err) {
        let servers: Vec<&str> = answers.keys().map(String::as_str).collect();
        let text = refusals(answers).unwrap_or_else(|| {
            format!(
                "no server can be reached ({}): start one, or specify one with --server HOST:PORT",
                servers.join(", ")
            )
        });
        return vec![(Level::Problem, text)];
    }
    // Comparing the members of two clusters would only mislead.
    if let Some(text) = several_clusters(answers) {
        let states = statuses(answers).filter_map(state);
        return [(Level::Problem, text)].into_iter().chain(states).collect();
    }
    let mut findings = Vec::new();
    findings.extend(verdict(answers).map(|text| (Level::Problem, text)));
    let running: Vec<(&String, &Status)> = statuses(answers)
        .filter(|(_, status)| status.state != State::Forming)
        .collect();
    let leader = running
        .iter()
        .find(|(_, status)| status.role == Role::Leader);
    if let Some((server, status)) = leader {
        findings.push((
            Level::Good,
            format!(
                "member {} at {server} is the leader",
                status.id.unwrap_or_default()
            ),
        ));
        findings.extend(running.iter().filter_map(|other| cut_off(*other)));
        // A server that refuses the request may still be a running voter.
        if !answers
            .values()
            .any(|answer| matches!(answer, Err(NoStatus::Refused(_))))
        {
            findings.extend(voters::quorum(status, &running, cluster));
        }
        findings.extend(
            running
                .iter()
                .filter_map(|other| voters::lag(status, *other, cluster)),
        );
    }
    findings.extend(links::broken(answers, cluster));
    findings.extend(cluster.troubles().into_iter().map(trouble));
    findings.extend(links::far_leader(cluster));
    findings.extend(elections::recent(cluster));
    findings.extend(running.iter().filter_map(|server| removed(*server)));
    for server in stale_addresses(answers) {
        let text = format!(
            "nothing answers at {server}, but all members are running: if that server was removed, \
             take its address out of --server and the clients' connection strings"
        );
        findings.push((Level::Warning, text));
    }
    findings.extend(running.iter().filter_map(|one| disk(*one)));
    let others_serve = running.iter().any(|(_, status)| status.outage.is_none());
    findings.extend(
        running
            .iter()
            .filter_map(|one| outage(*one, cluster, others_serve)),
    );
    findings.extend(versions(&running));
    findings.extend(leader.and_then(|(_, status)| feature_level(status, &running)));
    findings.extend(leader.and_then(|(_, status)| quotas(status)));
    findings.extend(config_writers(&running));
    findings.extend(mirror(&running));
    findings.extend(statuses(answers).filter_map(state));
    findings.extend(
        pending_changes(answers)
            .into_iter()
            .map(|text| (Level::Warning, text)),
    );
    findings.extend(statuses(answers).flat_map(warnings));
    // A relayed status has no paths.
    findings.extend(reachable(answers).find_map(|(_, status)| largest_subtrees(status)));
    findings.extend(answers.iter().filter_map(|(server, answer)| {
        Some(relayed(server, answer.as_ref().ok()?.relayed.as_ref()?))
    }));
    findings
}

/// The findings for a server that is not a member, and so cannot see the cluster.
pub fn examine_outsider(server: (&String, &Status)) -> Vec<Finding> {
    let own = removed(server).into_iter().chain(state(server));
    own.chain(warnings(server)).collect()
}

fn removed((server, status): (&String, &Status)) -> Option<Finding> {
    (status.state == State::Removed).then(|| {
        let text = format!(
            "{server} was removed from the cluster and serves no clients: stop it and remove its address from the clients' connection strings"
        );
        (Level::Warning, text)
    })
}

fn relayed(server: &str, why: &NoStatus) -> Finding {
    let level = match why {
        NoStatus::Down(_) => Level::Good,
        NoStatus::Refused(_) => Level::Warning,
    };
    (
        level,
        format!("{server} was asked through another member ({why})"),
    )
}

/// The state of a server that waits for something, unless another finding covers it.
fn state((server, status): (&String, &Status)) -> Option<Finding> {
    let lifecycle = status.lifecycle.as_ref()?;
    let level = match &*lifecycle.state {
        "removed" => return None,
        "mirroring" => Level::Good,
        _ => Level::Warning,
    };
    Some((
        level,
        format!(
            "{server} is in state {}: {}",
            lifecycle.state,
            lifecycle.waits_for.as_ref()?
        ),
    ))
}

/// Whether a member of a cluster that has a leader does not follow it.
fn cut_off((server, status): (&String, &Status)) -> Option<Finding> {
    (status.state == State::Running && status.leader.is_none() && !status.is_in("old-copy")).then(|| {
        let text = format!(
            "{server} is running but has no contact with the leader: check its network, its version and its log"
        );
        (Level::Problem, text)
    })
}

/// An ongoing trouble needs a remedy. One that is over is only mentioned.
fn trouble((member, trouble): (u64, &Trouble)) -> Finding {
    let (text, age) = (trouble.describe(member), readable(trouble.age_ms));
    if trouble.ongoing {
        let remedy = trouble.remedy();
        (
            Level::Warning,
            format!("{text} (last seen {age} ago): {remedy}"),
        )
    } else {
        (Level::Good, format!("{text}, which ended {age} ago"))
    }
}

/// Whether a server's disk is nearly full.
fn disk((server, status): (&String, &Status)) -> Option<Finding> {
    if status.only_deletes {
        let text = format!(
            "clients of {server} can only read and delete because the disks of too many members are nearly full: free up disk space"
        );
        return Some((Level::Problem, text));
    }
    status.disk_nearly_full.then(|| {
        let text = format!("the disk of {server} is nearly full: free up disk space");
        (Level::Warning, text)
    })
}

/// Whether a member that knows a leader still serves no clients.
fn outage(
    (server, status): (&String, &Status),
    cluster: &Cluster,
    others_serve: bool,
) -> Option<Finding> {
    let why = status.outage.as_ref()?;
    let is_news = status.state == State::Running && status.leader.is_some();
    let report = status.id.and_then(|id| cluster.report(id));
    let is_starting = others_serve && report.is_some_and(|report| report.uptime_ms < START_MS)
        || status.is_in("joining");
    let level = if is_starting {
        Level::Warning
    } else {
        Level::Problem
    };
    is_news.then(|| (level, format!("{server} serves no clients: {why}")))
}

/// Whether all members support a higher feature level than the cluster has.
fn feature_level(leader: &Status, running: &[(&String, &Status)]) -> Option<Finding> {
    let level = leader.feature_level?;
    let newest = |member: &Member| {
        let (_, status) = running
            .iter()
            .find(|(_, status)| status.id == Some(member.id))?;
        status.newest_feature_level
    };
    let newest = leader.members.iter().map(newest).min()??;
    (level < newest).then(|| {
        let when = if level < OLDEST_LEVEL {
            "until it is raised, members newer than 0.2.0 refuse writes over HTTP, so"
        } else {
            "until it is raised, inherited ACLs, recipes and writes over HTTP can miss a concurrent \
             change; once you are sure that you will not downgrade,"
        };
        let text = format!(
            "the cluster is at feature level {level}, and all members support level {newest}: {when} run `otterkeeper cluster raise-level`"
        );
        (Level::Warning, text)
    })
}

/// Whether all servers have one version.
fn versions(running: &[(&String, &Status)]) -> Option<Finding> {
    let versions = running.iter().map(|(_, status)| &*status.version);
    let versions: BTreeSet<&str> = versions.filter(|version| !version.is_empty()).collect();
    (1 < versions.len()).then(|| {
        let versions: Vec<&str> = versions.into_iter().collect();
        let text = format!(
            "the servers run different versions ({}): finish the upgrade",
            versions.join(", ")
        );
        (Level::Warning, text)
    })
}

/// Whether the cluster is a mirror of ZooKeeper, and which members keep it up to date.
fn mirror(running: &[(&String, &Status)]) -> Option<Finding> {
    let mirrors = running
        .iter()
        .filter_map(|(server, status)| Some((server.as_str(), status.mirror.as_ref()?)));
    mirrors.clone().next()?;
    let feeders = mirrors.filter(|(_, mirror)| mirror.feeding);
    let feeders = Vec::from_iter(feeders.map(|(server, _)| server)).join(", ");
    let text = "the cluster is a read-only mirror of ZooKeeper";
    Some(if !feeders.is_empty() {
        (Level::Good, format!("{text}, fed by {feeders}"))
    } else {
        (
            Level::Warning,
            format!(
                "{text}, and no reachable member is feeding it: run one with `otterkeeper \
             mirror`, and check that it reaches ZooKeeper's leader. If ZooKeeper is gone \
             for good, run `otterkeeper cluster take-over --zookeeper-lost`"
            ),
        )
    })
}

/// Who may write `/zookeeper/config`, and so change the members or administer the cluster.
fn config_writers(running: &[(&String, &Status)]) -> Option<Finding> {
    let mut lists = running.iter().map(|(_, status)| &status.config_writers);
    let writers = lists.find(|list| !list.is_empty())?.join(", ");
    let text = format!(
        "/zookeeper/config, which names administrators, can be changed by {writers}: unless you \
         intend that, run `otterkeeper acl set /zookeeper/config world:anyone:r`, if necessary \
         with the --auth of the super-digest user"
    );
    Some((Level::Warning, text))
}

/// The warnings that a server itself reports.
fn warnings((server, status): (&String, &Status)) -> Vec<Finding> {
    let level = |kind: &str| match kind {
        Warning::RIVAL_CLUSTER
        | Warning::LATE_WRITE
        | Warning::TREE_FULL
        | Warning::DAMAGE
        | Warning::FAILED_RELOAD
        | Warning::UNSAFE_SETTING
        | Warning::REFUSED_CLIENTS
        | Warning::UNPROTECTED_MEMBERSHIP => Level::Problem,
        _ => Level::Warning,
    };
    let warnings = status.warnings.iter();
    warnings
        .map(|warning| {
            (
                level(&warning.kind),
                format!("{server}: {}", warning.message),
            )
        })
        .collect()
}

/// Where the memory of a nearly full tree goes.
fn largest_subtrees(status: &Status) -> Option<Finding> {
    let memory = status
        .memory
        .as_ref()
        .filter(|memory| memory.is_nearly_full())?;
    let all = Vec::from_iter(memory.largest_subtrees.iter().map(|subtree| {
        format!(
            "{} ({} in {} znodes)",
            subtree.path,
            HumanBytes(subtree.bytes),
            subtree.znodes
        )
    }));
    let text = if all.is_empty() {
        "run `otterkeeper doctor` as an administrator to see the largest subtrees".into()
    } else {
        format!("the largest subtrees: {}", all.join(", "))
    };
    Some((Level::Warning, text))
}

/// Subtrees that have reached their quota.
fn quotas(leader: &Status) -> Option<Finding> {
    let over = &leader.quotas_exceeded;
    (!over.is_empty()).then(|| {
        let text = format!(
            "quota reached or exceeded in {}: check `otterkeeper quota get`, then delete data or raise the quota",
            over.join(", ")
        );
        (Level::Warning, text)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::diagnosis::answers::answers_of;

    fn member(id: u64, role: &str) -> Value {
        let members = [1, 2, 3].map(|id| json!({ "id": id, "role": "voter" }));
        json!({
            "id": id, "role": role, "leader": 1, "cluster": "a", "state": "running", "version": "1",
            "members": members, "committed": "5000", "applied": "5000", "quotas_exceeded": [],
        })
    }

    /// What the first of these members reports, if all that run are connected.
    fn cluster_of(statuses: &[Value]) -> Cluster {
        let links = [1, 2, 3].map(|to| json!({ "to": to, "up": true }));
        let members = (1..).zip(statuses).map(|(id, status)| {
            let report = status.is_object().then(
                || json!({ "role": status["role"], "leader": status["leader"], "links": links }),
            );
            json!({ "id": id, "role": "voter", "state": "running", "age_ms": 0, "report": report })
        });
        serde_json::from_value(json!({ "members": Vec::from_iter(members) })).unwrap()
    }

    fn check(members: &[Value], expected: &[(Level, &str)]) {
        let findings = examine(&answers_of(members), &cluster_of(members));
        assert_eq!(findings.len(), expected.len(), "{findings:?}");
        for ((level, text), (wanted, part)) in findings.iter().zip(expected) {
            assert!(level == wanted && text.contains(part), "{text}");
        }
    }

    #[test]
    fn each_finding_has_its_level() {
        let leads = (Level::Good, "member 1 at h:1 is the leader");
        let all = [
            member(1, "leader"),
            member(2, "follower"),
            member(3, "follower"),
        ];
        check(&all, &[leads, (Level::Good, "tolerate losing 1 more")]);
        check(
            &[all[0].clone(), all[1].clone(), Value::Null],
            &[
                (Level::Problem, "h:3"),
                leads,
                (Level::Warning, "tolerate losing 0 more"),
            ],
        );
        let mut cut_off = all.clone();
        cut_off[2]["leader"] = Value::Null;
        check(
            &cut_off,
            &[
                leads,
                (Level::Problem, "h:3 is running but has no contact"),
                (Level::Warning, "tolerate losing 0 more"),
            ],
        );
        let mut late = all.clone();
        late[1]["applied"] = "7".into();
        late[2]["version"] = "2".into();
        late[0]["quotas_exceeded"] = json!(["/app"]);
        late[1]["disk_nearly_full"] = true.into();
        check(
            &late,
            &[
                leads,
                (Level::Good, "1 more"),
                (Level::Warning, "h:2 is 4993 entries behind"),
                (Level::Warning, "the disk of h:2"),
                (Level::Warning, "(1, 2)"),
                (Level::Warning, "/app"),
            ],
        );
        check(&[Value::Null], &[(Level::Problem, "no server")]);
    }

    #[test]
    fn mirrors_refusals_and_warnings_are_named() {
        let mut all = [
            member(1, "leader"),
            member(2, "follower"),
            member(3, "follower"),
        ];
        let (leads, spare) = ((Level::Good, "is the leader"), (Level::Good, "1 more"));
        all[0]["mirror"] = json!({ "feeding": false });
        check(
            &all,
            &[
                leads,
                spare,
                (Level::Warning, "no reachable member is feeding it"),
            ],
        );
        all[1]["mirror"] = json!({ "feeding": true });
        all[1]["warnings"] = json!([{ "kind": "of_a_newer_version", "message": "look here" }]);
        all[2] = json!("it wants TLS");
        let refused = (Level::Problem, "status of h:3: it wants TLS");
        check(
            &all,
            &[
                refused,
                leads,
                (Level::Good, "fed by h:2"),
                (Level::Warning, "h:2: look here"),
            ],
        );
    }

    #[test]
    fn a_higher_level_is_suggested_once_all_members_support_it() {
        let mut all = [
            member(1, "leader"),
            member(2, "follower"),
            member(3, "follower"),
        ];
        let usual = [(Level::Good, "is the leader"), (Level::Good, "1 more")];
        for (level, advice) in [
            (
                OLDEST_LEVEL - 1,
                "refuse writes over HTTP, so run `otterkeeper cluster raise-level`",
            ),
            (
                OLDEST_LEVEL,
                "will not downgrade, run `otterkeeper cluster raise-level`",
            ),
        ] {
            all[0]["feature_level"] = level.into();
            for upgraded in 0..3 {
                check(&all, &usual);
                all[upgraded]["newest_feature_level"] = (level + 1).into();
            }
            check(&all, &[usual[0], usual[1], (Level::Warning, advice)]);
        }
        all[0]["feature_level"] = (OLDEST_LEVEL + 1).into();
        check(&all, &usual);
    }
}
