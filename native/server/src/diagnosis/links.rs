//! Broken links between running members, and a leader that is far from the majority.

use otterkeeper_api::cluster::{Cluster, ClusterMember, readable};
use otterkeeper_api::doctor::Level;
use otterkeeper_api::names::{MemberRole, State};
use otterkeeper_api::status::Warning;

use super::Finding;
use super::answers::{Answers, statuses};

/// A member that has just started may still be dialling.
const CONNECT_MS: u64 = 2_000;
/// A leader is far if its round trip to a majority is this many times another voter's, and longer
/// by this much. Between continents, the factor is usually about two.
const FAR_FACTOR: u64 = 3;
const FAR_US: u64 = 20_000;

pub(super) fn broken(answers: &Answers, cluster: &Cluster) -> Vec<Finding> {
    let should_be_linked = |member: &&ClusterMember| {
        let uptime = member.report.as_ref().map(|report| report.uptime_ms);
        let status = statuses(answers).find(|(_, status)| status.id == Some(member.id));
        uptime.is_none_or(|uptime| uptime > CONNECT_MS)
            && status.is_some_and(|(_, status)| {
                status.state == State::Running && !status.is_in("old-copy")
            })
    };
    let has_failed_lookup = |id| {
        let own = statuses(answers).filter(|(_, status)| status.id == Some(id));
        own.flat_map(|(_, status)| &status.warnings)
            .any(|warning| warning.kind == Warning::FAILED_LOOKUP)
    };
    let members = Vec::from_iter(cluster.members.iter().filter(should_be_linked));
    let mut findings = Vec::new();
    for (position, one) in members.iter().enumerate() {
        let later = members[position + 1..].iter();
        for other in later.filter(|other| cluster.is_link_down(one.id, other.id)) {
            let ends = [
                cluster.link(one.id, other.id),
                cluster.link(other.id, one.id),
            ];
            let silence = ends
                .iter()
                .flatten()
                .filter_map(|link| link.silent_ms)
                .max();
            let silence = silence.map_or("since they started".into(), |ms| {
                format!("for {}", readable(ms))
            });
            let advice = if [one.id, other.id].into_iter().any(has_failed_lookup) {
                "a name cannot be looked up".to_owned()
            } else {
                let (from, to) = (&one.address, &other.address);
                format!("check the network and the firewalls between {from} and {to}")
            };
            let text = format!(
                "members {} and {} have had no connection {silence}{}: {advice}",
                one.id,
                other.id,
                cluster.link_error(one.id, other.id)
            );
            findings.push((Level::Warning, text));
        }
    }
    findings
}

pub(super) fn far_leader(cluster: &Cluster) -> Option<Finding> {
    let (leader, _) = cluster.leader()?;
    let voters = cluster
        .members
        .iter()
        .filter(|member| member.role == MemberRole::Voter);
    let voters = Vec::from_iter(voters.map(|member| member.id));
    let priority = |id| cluster.report(id)?.status.leader_priority;
    let own = majority_round_trip(cluster, leader, &voters)?;
    // An operator who has given the leader a higher priority wants it there.
    let rivals = voters
        .iter()
        .filter(|id| priority(**id).unwrap_or(0) >= priority(leader).unwrap_or(0));
    let timed = rivals.filter_map(|id| Some((majority_round_trip(cluster, *id, &voters)?, id)));
    let (best, nearest) = timed.min()?;
    (own >= FAR_FACTOR * best && own >= best + FAR_US).then(|| {
        let text = format!(
            "the leader, member {leader}, needs {} to reach a majority, and member {nearest} only \
             {}: run `otterkeeper cluster transfer {nearest}`, and give the members near the \
             majority a higher leader-priority",
            readable(own / 1_000),
            readable(best.div_ceil(1_000))
        );
        (Level::Warning, text)
    })
}

/// The microseconds in which a voter hears from a majority, if enough of its links are measured.
fn majority_round_trip(cluster: &Cluster, voter: u64, voters: &[u64]) -> Option<u64> {
    let round_trip = |other: &u64| {
        let ends = [cluster.link(voter, *other), cluster.link(*other, voter)];
        let measured = ends.into_iter().filter_map(|link| link?.min_round_trip_us);
        if *other == voter {
            Some(0)
        } else {
            measured.min()
        }
    };
    let mut round_trips = Vec::from_iter(voters.iter().filter_map(round_trip));
    round_trips.sort_unstable();
    round_trips.get(voters.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    /// The advice for three voters with these round trips: 1 to 2, 1 to 3 and 2 to 3.
    fn advice(ms: [u64; 3], leader: u64, leader_priority: u32) -> Option<String> {
        let members = (1..=3).map(|id: u64| {
            let others = (1..=3).filter(|to| *to != id);
            let link = |to: u64| json!({ "to": to, "min_round_trip_us": 1_000 * ms[(id + to) as usize - 3] });
            let mut report = json!({ "links": Vec::from_iter(others.map(link)) });
            if id == leader {
                report["role"] = "leader".into();
                report["status"] = json!({ "leader_priority": leader_priority });
            }
            json!({ "id": id, "role": "voter", "report": report })
        });
        let cluster = from_value(json!({ "members": Vec::from_iter(members) })).unwrap();
        far_leader(&cluster).map(|(_, text)| text)
    }

    #[test]
    fn a_leader_is_far_only_if_another_voter_would_be_much_better() {
        let text = advice([80, 80, 1], 1, 0).unwrap();
        assert!(
            text.contains("member 1, needs 80 ms") && text.contains("transfer 2`"),
            "{text}"
        );
        assert_eq!(advice([80, 80, 1], 2, 0), None);
        assert_eq!(advice([80, 80, 1], 1, 1), None, "it was chosen");
        assert_eq!(advice([10, 10, 1], 1, 0), None, "it hardly matters");
        for leader in 1..=3 {
            assert_eq!(advice([75, 160, 230], leader, 0), None, "three continents");
        }
    }
}
