//! Whether a member may stop now. The route and the command line both decide it here, so that the
//! command also works with servers that lack the route.

use core::time::Duration;

use super::{Cluster, ClusterMember, Report};
use crate::names::MemberRole::{Demoted, Incoming, Outgoing, Voter};
use crate::names::{Role, State, Stream};

/// A frozen member stays connected, and its last report is shown for a while.
const OLDEST_REPORT_MS: u64 = 1_000;
/// With more entries to fetch, a member would hold up writes.
const LONGEST_LAG: u64 = 10_000;

impl Cluster {
    /// How long a server reuses a survey. Wait this long to see what has just happened.
    pub const REUSED_FOR: Duration = Duration::from_millis(500);

    /// Checks that the cluster would keep accepting writes without this member.
    ///
    /// # Errors
    /// Why it would not, or why that is unknown.
    pub fn may_stop(&self, id: u64) -> Result<(), String> {
        let refuse = |why: &str| Err(format!("member {id} must not stop now: {why}"));
        let Some((leader, lead)) = self.leader() else {
            return refuse("no leader answers");
        };
        if self.members.iter().all(|it| it.id != id) {
            return Err(format!("{id} is not a member"));
        }
        let (mut fit, mut flaws) = (Vec::new(), Vec::new());
        for member in self.members.iter().filter(|it| it.id != id) {
            match flaw(member, leader, lead) {
                None => fit.push(member),
                Some(why) => flaws.push(format!("member {} {why}", member.id)),
            }
        }
        // During a change of members, both the old and the new voters need a majority.
        let is_majority = |group: &[&ClusterMember]| {
            [&[Voter, Incoming][..], &[Voter, Outgoing, Demoted]]
                .iter()
                .all(|roles| {
                    let all = self.members.iter().filter(|it| roles.contains(&it.role));
                    2 * group.iter().filter(|it| roles.contains(&it.role)).count() > all.count()
                })
        };
        let can_lead = |one: &&ClusterMember| {
            let reached = fit.iter().copied().filter(|other| reaches(one, other.id));
            matches!(one.role, Voter | Incoming) && is_majority(&Vec::from_iter(reached))
        };
        if fit.iter().any(can_lead) {
            Ok(())
        } else if is_majority(&fit) {
            refuse("the other voters are not connected to each other")
        } else if flaws.is_empty() {
            refuse("with fewer than three voters, writes pause while any of them is down")
        } else {
            refuse(&flaws.join(", and "))
        }
    }

    fn leader(&self) -> Option<(u64, &Report)> {
        let reports = self
            .members
            .iter()
            .filter_map(|it| Some((it.id, it.report.as_ref()?)));
        reports
            .filter(|(_, it)| it.role == Some(Role::Leader))
            .max_by_key(|(_, it)| it.term)
    }
}

/// Why a majority cannot rely on this member.
fn flaw(member: &ClusterMember, leader: u64, lead: &Report) -> Option<&'static str> {
    let is_fresh = member.age_ms.is_some_and(|age| age <= OLDEST_REPORT_MS);
    let Some(report) = member.report.as_ref().filter(|_| is_fresh) else {
        return Some("is not responding");
    };
    let stream = lead
        .links
        .iter()
        .find(|it| it.to == member.id)
        .and_then(|it| it.stream);
    let [needed, logged] = [lead.committed, report.last].map(|it| it.unwrap_or_default().0);
    let has_outage = report.status.as_ref().is_some_and(|it| it.outage.is_some());
    if report.leader != Some(leader) || report.term != lead.term {
        Some("does not follow the leader")
    } else if stream == Some(Stream::Snapshot) || needed.saturating_sub(logged) > LONGEST_LAG {
        Some("is still catching up")
    } else if member.state != State::Running || report.halted == Some(true) || has_outage {
        Some("is not serving clients")
    } else if report.disk_nearly_full == Some(true) {
        Some("has a nearly full disk")
    } else {
        None
    }
}

fn reaches(member: &ClusterMember, other: u64) -> bool {
    let mut links = member.report.iter().flat_map(|it| &it.links);
    member.id == other || links.any(|it| it.to == other && it.up != Some(false))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// Who may stop among healthy members with these roles, led by the first, after a change.
    fn allowed(roles: &str, change: impl FnOnce(&mut [Value])) -> Vec<u64> {
        let ids = 1..=roles.split(' ').count() as u64;
        let links = Vec::from_iter(ids.clone().map(|to| json!({ "to": to, "up": true })));
        let mut members = Vec::from_iter(ids.clone().zip(roles.split(' ')).map(|(id, role)| {
            let report = json!({
                "leader": 1, "term": 2, "committed": "50000", "last": "50000", "links": links,
            });
            json!({ "id": id, "role": role, "state": "running", "age_ms": 0, "report": report })
        }));
        members[0]["report"]["role"] = "leader".into();
        change(&mut members);
        let cluster: Cluster = from_value(json!({ "members": members })).unwrap();
        ids.filter(|id| cluster.may_stop(*id).is_ok()).collect()
    }

    const THREE: &str = "voter voter voter";

    #[test]
    fn the_others_must_be_a_majority_of_both_sets() {
        assert_eq!(allowed(THREE, |_| {}), [1, 2, 3]);
        assert_eq!(allowed("voter voter learner", |_| {}), [3]);
        assert_eq!(allowed("voter voter incoming", |_| {}), [3]);
        assert_eq!(allowed("voter voter outgoing", |_| {}), [3]);
        assert!(allowed(THREE, |all| all[0]["report"] = Value::Null).is_empty());
    }

    #[test]
    fn only_the_unfit_member_of_three_may_stop() {
        assert_eq!(allowed(THREE, |all| all[2]["age_ms"] = 2_000.into()), [3]);
        for (field, value) in [
            ("leader", Value::Null),
            ("last", json!("7")),
            ("halted", json!(true)),
            ("disk_nearly_full", json!(true)),
            ("status", json!({ "outage": "its disk has stalled" })),
        ] {
            assert_eq!(
                allowed(THREE, |all| all[2]["report"][field] = value),
                [3],
                "{field}"
            );
        }
    }

    #[test]
    fn the_leader_stays_while_its_followers_cannot_reach_each_other() {
        let cut = |all: &mut [Value]| {
            all[1]["report"]["links"][2]["up"] = false.into();
            all[2]["report"]["links"][1]["up"] = false.into();
        };
        assert_eq!(allowed(THREE, cut), [2, 3]);
    }
}
