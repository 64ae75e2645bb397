//! The elections of the last minutes and their reasons, from the members' changes of role.

use std::collections::BTreeMap;

use otterkeeper_api::cluster::{Cluster, RoleChange, readable};
use otterkeeper_api::doctor::Level;
use otterkeeper_api::names::{Reason, Role};

use super::Finding;

const RECENT_MS: u64 = 300_000;
/// How many elections are described.
const DESCRIBED: usize = 3;

/// A member's time as the leader.
#[derive(Clone, Copy)]
struct Leadership {
    term: u64,
    leader: u64,
    age_ms: u64,
}

/// Describes the recent elections, except the cluster's first. Several unplanned ones cause a
/// warning.
pub(super) fn recent(cluster: &Cluster) -> Option<Finding> {
    let leaderships = leaderships(cluster);
    let pairs = leaderships.windows(2).rev();
    let (mut texts, mut unplanned) = (Vec::new(), 0);
    for pair in pairs.filter(|pair| pair[1].age_ms <= RECENT_MS) {
        let (old, new) = (pair[0], pair[1]);
        let (winner, age, loser) = (new.leader, readable(new.age_ms), old.leader);
        let elected = format!("member {winner} was elected {age} ago");
        texts.push(match reason(cluster, old, new) {
            Some((is_planned, reason)) => {
                unplanned += usize::from(!is_planned);
                format!("{elected}, because member {loser} {reason}")
            }
            None => elected,
        });
    }
    let count = texts.len();
    let latest = texts[..count.min(DESCRIBED)].join("; ");
    let text = match count {
        0 => return None,
        1 => latest,
        _ => format!(
            "{count} elections in the last {}: {latest}",
            readable(RECENT_MS)
        ),
    };
    if unplanned < 2 {
        return Some((Level::Good, text));
    }
    let remedy = "check the logs, links, disks and CPU of those members, or raise election-min-ms";
    Some((Level::Warning, format!("{text}: {remedy}")))
}

/// Every leadership that a member remembers, oldest first.
fn leaderships(cluster: &Cluster) -> Vec<Leadership> {
    let mut by_term = BTreeMap::new();
    for change in cluster.reports().flat_map(|(id, _)| changes(cluster, id)) {
        let Some(leader) = change.leader else {
            continue;
        };
        let (term, age_ms) = (change.term, cluster.at_ms.saturating_sub(change.at_ms));
        let known = by_term.entry(term).or_insert(Leadership {
            term,
            leader,
            age_ms,
        });
        // A member that was away has learnt of it late.
        known.age_ms = known.age_ms.max(age_ms);
    }
    by_term.into_values().collect()
}

fn changes(cluster: &Cluster, member: u64) -> &[RoleChange] {
    cluster.report(member).map_or(&[], |report| &report.changes)
}

/// Whether the end of the old leadership was planned, and what its leader did, if that is known.
fn reason(cluster: &Cluster, old: Leadership, new: Leadership) -> Option<(bool, &'static str)> {
    let own = changes(cluster, old.leader);
    let led = own
        .iter()
        .rposition(|change| change.role == Role::Leader && change.term == old.term);
    let end = led.and_then(|position| own.get(position + 1));
    let is_asked =
        |change: &RoleChange| change.term == new.term && change.why == Some(Reason::Asked);
    let has_restarted = |uptime| uptime < new.age_ms + 1_000;
    let has_won = |change: &RoleChange| change.term == new.term && change.role == Role::Leader;
    let reason = match (
        end.and_then(|change| change.why),
        cluster.report(old.leader),
    ) {
        (Some(Reason::DiskStalled), _) => (false, "had a stalled disk"),
        (Some(Reason::Removed), _) => (true, "was removed"),
        _ if changes(cluster, new.leader).iter().any(is_asked) => (true, "handed over"),
        (Some(Reason::LeadershipTransferred), _) => (true, "handed over"),
        (Some(Reason::NoQuorum), _) => (false, "heard nothing from a majority"),
        // Only the winner knew whether it was asked to lead, and it is down or has restarted.
        _ if !changes(cluster, new.leader).iter().any(has_won) => return None,
        (_, None) => (false, "became unreachable"),
        (_, Some(report)) if has_restarted(report.uptime_ms) => (false, "restarted"),
        _ => (false, "was silent for an election timeout"),
    };
    Some(reason)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// A change, as seconds ago, role, term, leader and reason.
    fn change(text: &str) -> Value {
        let [age, role, term, leader, why] = Vec::from_iter(text.split(' '))[..] else {
            panic!("{text}");
        };
        let number = |text: &str| text.parse::<u64>().ok();
        let at_ms = 1_000 * (1_000 - number(age).unwrap());
        json!({ "at_ms": at_ms, "role": role, "term": number(term), "leader": number(leader), "why": why })
    }

    fn finding(first: &[&str], second: &[&str]) -> Option<Finding> {
        let members = (1..).zip([first, second]).map(|(id, changes)| {
            let changes = Vec::from_iter(changes.iter().map(|text| change(text)));
            let report = json!({ "changes": changes, "uptime_ms": 1_000_000 });
            json!({ "id": id, "report": (!changes.is_empty()).then_some(report) })
        });
        let cluster = json!({ "at_ms": 1_000_000, "members": Vec::from_iter(members) });
        recent(&from_value(cluster).unwrap())
    }

    const LED: &str = "900 leader 1 1 won";
    const FOLLOWED: &str = "900 follower 1 1 -";
    const WON: &str = "20 leader 2 2 won";

    #[test]
    fn each_election_has_its_reason() {
        for (old, new, reason) in [
            (
                &[LED, "21 follower 1 - no_quorum"][..],
                &[WON][..],
                "heard nothing from a majority",
            ),
            (
                &[LED, "21 follower 1 - disk_stalled"],
                &[WON],
                "had a stalled disk",
            ),
            (
                &[LED, "17 follower 2 2 higher_term"],
                &[WON],
                "was silent for an election timeout",
            ),
            (
                &[],
                &[FOLLOWED, "20 candidate 2 - asked", WON],
                "handed over",
            ),
            (&[], &[FOLLOWED, WON], "became unreachable"),
        ] {
            let text = format!("member 2 was elected 20 s ago, because member 1 {reason}");
            assert_eq!(finding(old, new), Some((Level::Good, text)));
        }
    }

    #[test]
    fn no_reason_is_guessed_once_the_winner_has_forgotten_it() {
        let old = [LED, "20 follower 2 2 higher_term"];
        for new in [&[][..], &["5 follower 3 - -"]] {
            let text = "member 2 was elected 20 s ago".into();
            assert_eq!(finding(&old, new), Some((Level::Good, text)));
        }
    }

    #[test]
    fn first_and_old_elections_are_not_mentioned() {
        assert_eq!(finding(&["5 leader 1 1 won"], &["5 follower 1 1 -"]), None);
        assert_eq!(
            finding(&[LED, "2 follower 2 2 -"], &["301 leader 2 2 won"]),
            None
        );
    }

    #[test]
    fn only_several_unplanned_elections_are_a_warning() {
        for (why, expected) in [
            ("no_quorum", Level::Warning),
            ("leadership_transferred", Level::Good),
        ] {
            let first = [LED, "21 follower 1 - no_quorum", "9 leader 3 1 won"];
            let (level, text) = finding(&first, &[WON, &format!("10 follower 2 - {why}")]).unwrap();
            assert_eq!(level, expected);
            assert!(
                text.starts_with("2 elections in the last 5 min: member 1 was elected 9.0 s"),
                "{text}"
            );
        }
    }
}
