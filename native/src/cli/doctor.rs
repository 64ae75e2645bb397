//! `doctor`: says what is wrong with a cluster or will be, and what to do.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::process::ExitCode;

use serde_json::{Value, json};

use super::cluster::survey::{Answers, survey};
use super::cluster::verdict;
use super::remote::{Servers, UNREACHABLE};

/// Entries of the log by which a follower may be behind before that is worth a line.
const USUAL_LAG: u64 = 1_000;

/// Examine the cluster, and say what to do about what is found.
///
/// The exit code is 1 if clients are affected, and 3 if no server can be reached.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    servers: Servers,
    /// Print one line of JSON for each finding.
    #[arg(long)]
    json: bool,
}

/// How much a finding matters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Level {
    Good,
    Warning,
    Problem,
}

type Finding = (Level, String);

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let answers = runtime.block_on(survey(&args.servers));
    let findings = examine(&answers);
    for (level, text) in &findings {
        let word = match level {
            Level::Good => "ok",
            Level::Warning => "warning",
            Level::Problem => "problem",
        };
        match args.json {
            true => writeln!(
                io::stdout(),
                "{}",
                json!({ "level": word, "message": text })
            )?,
            false => writeln!(io::stdout(), "{word:<9}{text}")?,
        }
    }
    Ok(
        match findings.iter().any(|(level, _)| *level == Level::Problem) {
            _ if answers.values().all(Result::is_err) => ExitCode::from(UNREACHABLE),
            true => ExitCode::FAILURE,
            false => ExitCode::SUCCESS,
        },
    )
}

/// Everything that can be said of these servers.
fn examine(answers: &Answers) -> Vec<Finding> {
    if answers.values().all(Result::is_err) {
        let servers: Vec<&str> = answers.keys().map(String::as_str).collect();
        let text = format!(
            "no server can be reached ({}): start one, or name one with --server HOST:PORT",
            servers.join(", ")
        );
        return vec![(Level::Problem, text)];
    }
    let mut findings = Vec::new();
    findings.extend(verdict(answers).map(|text| (Level::Problem, text)));
    let running: Vec<(&String, &Value)> = answers
        .iter()
        .filter_map(|(server, answer)| Some((server, answer.as_ref().ok()?)))
        .filter(|(_, status)| status["state"] != "forming")
        .collect();
    let leader = running
        .iter()
        .find(|(_, status)| status["role"] == "leader");
    if let Some((server, status)) = leader {
        findings.push((
            Level::Good,
            format!("member {} at {server} leads", status["id"]),
        ));
        findings.extend(running.iter().filter_map(|other| cut_off(*other)));
        findings.extend(quorum(status, &running));
        findings.extend(running.iter().filter_map(|other| lag(status, *other)));
    }
    for (server, status) in &running {
        if status["state"] == "removed" {
            let text = format!(
                "{server} was removed from the cluster, and serves no clients: stop it, and take its address out of the clients' lists"
            );
            findings.push((Level::Warning, text));
        }
    }
    findings.extend(running.iter().filter_map(|one| disk(*one)));
    findings.extend(running.iter().filter_map(|one| outage(*one)));
    findings.extend(versions(&running));
    findings.extend(leader.and_then(|(_, status)| feature_level(status, &running)));
    findings.extend(leader.and_then(|(_, status)| quotas(status)));
    findings
}

/// Whether a member of a cluster that has a leader does not follow it.
fn cut_off((server, status): (&String, &Value)) -> Option<Finding> {
    (status["state"] == "running" && status["leader"].is_null()).then(|| {
        let text = format!(
            "{server} runs but is not in touch with the leader: check its network, its version and its log"
        );
        (Level::Problem, text)
    })
}

/// How many voters may fail.
fn quorum(leader: &Value, running: &[(&String, &Value)]) -> Vec<Finding> {
    let voters: BTreeSet<u64> = of_list(&leader["voters"], Value::as_u64);
    let up = running
        .iter()
        .filter(|(_, status)| !status["leader"].is_null())
        .filter_map(|(_, status)| status["id"].as_u64())
        .filter(|id| voters.contains(id))
        .count();
    let spare = up.saturating_sub(voters.len() / 2 + 1);
    let text = format!(
        "{up} of {} voters run, and {spare} more may fail",
        voters.len()
    );
    let mut findings = vec![match (spare, voters.len()) {
        (0, 1) => (
            Level::Warning,
            "there is one voter: if it fails, so does the cluster, so add two more members".into(),
        ),
        (0, _) => (
            Level::Warning,
            format!("{text}: bring the others back soon"),
        ),
        _ => (Level::Good, text),
    }];
    if 1 < voters.len() && voters.len().is_multiple_of(2) {
        findings.push((
            Level::Warning,
            format!(
                "{} voters survive no more failures than {}: add or remove one",
                voters.len(),
                voters.len() - 1
            ),
        ));
    }
    findings
}

/// Whether a server is far behind the leader.
fn lag(leader: &Value, (server, status): (&String, &Value)) -> Option<Finding> {
    let number = |value: &Value| value.as_str()?.parse::<u64>().ok();
    let behind = number(&leader["commit"])?.saturating_sub(number(&status["applied"])?);
    (USUAL_LAG < behind).then(|| {
        let text = format!(
            "{server} is {behind} entries behind the leader: if that does not shrink, look at its disk and its network"
        );
        (Level::Warning, text)
    })
}

/// Whether a server's disk is nearly full.
fn disk((server, status): (&String, &Value)) -> Option<Finding> {
    if status["only_deletes"] == true {
        let text = format!(
            "clients of {server} may only read and delete, because the disks of too many members are nearly full: make room"
        );
        return Some((Level::Problem, text));
    }
    (status["disk_nearly_full"] == true).then(|| {
        let text = format!("the disk of {server} is nearly full: make room");
        (Level::Warning, text)
    })
}

/// Whether a member that knows a leader still serves no clients.
fn outage((server, status): (&String, &Value)) -> Option<Finding> {
    let why = status["outage"].as_str()?;
    let is_news = status["state"] == "running" && !status["leader"].is_null();
    is_news.then(|| (Level::Warning, format!("{server} serves no clients: {why}")))
}

/// Whether all members support a higher feature level than the cluster has.
fn feature_level(leader: &Value, running: &[(&String, &Value)]) -> Option<Finding> {
    let level = leader["feature_level"].as_u64()?;
    let newest = |member: &Value| {
        let (_, status) = running.iter().find(|(_, it)| it["id"] == member["id"])?;
        status["newest_feature_level"].as_u64()
    };
    let newest = leader["members"].as_array()?.iter().map(newest).min()??;
    (level < newest).then(|| {
        let text = format!(
            "the cluster is at feature level {level}, and all members support level {newest}: once you are sure that you will not downgrade, run `otterkeeper cluster raise-level`"
        );
        (Level::Warning, text)
    })
}

/// Whether all servers have one version.
fn versions(running: &[(&String, &Value)]) -> Option<Finding> {
    let version = |(_, status): &(&String, &Value)| Some(status["version"].as_str()?.to_owned());
    let versions: BTreeSet<String> = running.iter().filter_map(version).collect();
    (1 < versions.len()).then(|| {
        let versions: Vec<String> = versions.into_iter().collect();
        let text = format!(
            "the servers have several versions ({}): finish the upgrade",
            versions.join(", ")
        );
        (Level::Warning, text)
    })
}

/// Subtrees that hold more than their quota.
fn quotas(leader: &Value) -> Option<Finding> {
    let over = of_list(&leader["quotas_exceeded"], |path| {
        path.as_str().map(str::to_owned)
    });
    (!over.is_empty()).then(|| {
        let over: Vec<String> = over.into_iter().collect();
        let text = format!(
            "more than their quotas is in {}: see `otterkeeper quota get`, and delete something or raise the quota",
            over.join(", ")
        );
        (Level::Warning, text)
    })
}

fn of_list<T: Ord>(list: &Value, item: impl Fn(&Value) -> Option<T>) -> BTreeSet<T> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(item)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64, role: &str) -> Value {
        json!({
            "id": id, "role": role, "leader": 1, "cluster": "a", "state": "running", "version": "1",
            "voters": [1, 2, 3], "commit": "5000", "applied": "5000", "quotas_exceeded": [],
        })
    }

    fn check(members: &[Value], expected: &[(Level, &str)]) {
        let answer = |(port, status): (u16, &Value)| {
            let answer = match status {
                Value::Null => Err("refused".to_owned()),
                status => Ok(status.clone()),
            };
            (format!("h:{port}"), answer)
        };
        let findings = examine(&(1..).zip(members).map(answer).collect());
        assert_eq!(findings.len(), expected.len(), "{findings:?}");
        for ((level, text), (wanted, part)) in findings.iter().zip(expected) {
            assert!(level == wanted && text.contains(part), "{text}");
        }
    }

    #[test]
    fn each_finding_has_its_level() {
        let leads = (Level::Good, "member 1 at h:1 leads");
        let all = [
            member(1, "leader"),
            member(2, "follower"),
            member(3, "follower"),
        ];
        check(&all, &[leads, (Level::Good, "1 more may fail")]);
        check(
            &[all[0].clone(), all[1].clone(), Value::Null],
            &[
                (Level::Problem, "h:3"),
                leads,
                (Level::Warning, "0 more may fail"),
            ],
        );
        let mut cut_off = all.clone();
        cut_off[2]["leader"] = Value::Null;
        check(
            &cut_off,
            &[
                leads,
                (Level::Problem, "h:3 runs but is not in touch"),
                (Level::Warning, "0 more may fail"),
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
    fn a_higher_level_is_suggested_once_all_members_support_it() {
        let mut all = [
            member(1, "leader"),
            member(2, "follower"),
            member(3, "follower"),
        ];
        all[0]["members"] = json!([{ "id": 1 }, { "id": 2 }, { "id": 3 }]);
        all[0]["feature_level"] = 1.into();
        let usual = [(Level::Good, "leads"), (Level::Good, "1 more")];
        for upgraded in 0..3 {
            check(&all, &usual);
            all[upgraded]["newest_feature_level"] = 3.into();
        }
        check(
            &all,
            &[usual[0], usual[1], (Level::Warning, "cluster raise-level")],
        );
        all[0]["feature_level"] = 3.into();
        check(&all, &usual);
    }
}
