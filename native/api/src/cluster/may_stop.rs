//! Whether a member may stop now. The route and the command line both decide it here, so that the
//! command also works with servers that lack the route.

use core::time::Duration;

use super::{Cluster, ClusterMember, Report};
use crate::names::MemberRole::{Demoted, Incoming, Outgoing, Voter};
use crate::names::{Role, State, Stream, Unfit};

/// A frozen member stays connected, and its last report is shown for a while.
const OLDEST_REPORT_MS: u64 = 1_000;
/// With more entries to fetch, a member would hold up writes.
const LONGEST_LAG: u64 = 10_000;

impl Cluster {
    /// How long a server reuses a survey. Wait this long to see what has just happened.
    pub const REUSED_FOR: Duration = Duration::from_millis(500);

    /// Checks that the cluster would keep accepting writes without this member. One with corrupt
    /// memory may always stop, because it serves wrong data until it restarts.
    ///
    /// # Errors
    /// Why it would not, or why that is unknown.
    pub fn may_stop(&self, id: u64) -> Result<(), String> {
        if self.is_unfit(id, Unfit::CorruptMemory) {
            return Ok(());
        }
        self.can_do_without(id)
    }

    /// What to know before stopping a member that may stop.
    #[must_use]
    pub fn stop_warning(&self, id: u64) -> Option<String> {
        let warning = if self.is_unfit(id, Unfit::LostDirectory) {
            "has lost its data directory, so it would not start again: run `otterkeeper backup` \
             first, and replace it afterwards"
        } else if self.is_unfit(id, Unfit::DamagedFiles) {
            "has a damaged file, so it might not start again: wait until `otterkeeper doctor` \
             shows the repair, or replace it afterwards"
        } else if self.is_unfit(id, Unfit::CorruptMemory) && self.can_do_without(id).is_err() {
            "needs a restart because its memory is corrupt, but writes may pause until it is back"
        } else {
            return None;
        };
        Some(format!("member {id} {warning}"))
    }

    fn is_unfit(&self, id: u64, why: Unfit) -> bool {
        let member = self.members.iter().find(|it| it.id == id);
        let report = member.and_then(fresh_report);
        report.is_some_and(|it| it.unfitness().contains(&why))
    }

    fn can_do_without(&self, id: u64) -> Result<(), String> {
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

fn fresh_report(member: &ClusterMember) -> Option<&Report> {
    let is_fresh = member.age_ms.is_some_and(|age| age <= OLDEST_REPORT_MS);
    member.report.as_ref().filter(|_| is_fresh)
}

/// Why a majority cannot rely on this member.
fn flaw(member: &ClusterMember, leader: u64, lead: &Report) -> Option<&'static str> {
    let Some(report) = fresh_report(member) else {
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
    } else {
        report.unfitness().iter().find_map(|why| match why {
            Unfit::CorruptMemory => Some("has corrupt memory"),
            Unfit::FullDisk => Some("has a nearly full disk"),
            Unfit::DamagedFiles => Some("has a damaged file"),
            Unfit::LostDirectory => Some("has lost its data directory"),
            // It still votes, and leads if no other member can.
            Unfit::WrongClock => None,
            Unfit::Unknown => Some("is unfit for a reason that only a newer version knows"),
        })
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

    /// Healthy members with these roles, led by the first, after a change.
    fn cluster(roles: &str, change: impl FnOnce(&mut [Value])) -> Cluster {
        let ids = 1..=roles.split(' ').count() as u64;
        let links = Vec::from_iter(ids.clone().map(|to| json!({ "to": to, "up": true })));
        let mut members = Vec::from_iter(ids.zip(roles.split(' ')).map(|(id, role)| {
            let report = json!({
                "leader": 1, "term": 2, "committed": "50000", "last": "50000", "links": links,
            });
            json!({ "id": id, "role": role, "state": "running", "age_ms": 0, "report": report })
        }));
        members[0]["report"]["role"] = "leader".into();
        change(&mut members);
        from_value(json!({ "members": members })).unwrap()
    }

    fn allowed(roles: &str, change: impl FnOnce(&mut [Value])) -> Vec<u64> {
        let cluster = cluster(roles, change);
        let ids = cluster.members.iter().map(|it| it.id);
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
            ("unfit", json!(["full_disk"])),
            ("unfit", json!(["wrong_clock", "damaged_files"])),
            ("unfit", json!(["lost_directory"])),
            ("unfit", json!(["corrupt_memory"])),
            ("status", old_damage("so do not restart it")),
            (
                "status",
                old_damage("this member loses its data when it stops"),
            ),
            ("status", json!({ "outage": "its disk has stalled" })),
        ] {
            assert_eq!(
                allowed(THREE, |all| all[2]["report"][field] = value),
                [3],
                "{field}"
            );
        }
    }

    /// The status of version 0.1.4.
    fn old_damage(message: &str) -> Value {
        json!({ "warnings": [{ "kind": "damage", "message": message }] })
    }

    #[test]
    fn a_wrong_clock_or_a_rejected_snapshot_keeps_nobody_from_stopping() {
        let change = |all: &mut [Value]| {
            all[1]["report"]["unfit"] = json!(["wrong_clock"]);
            all[2]["report"]["status"] = old_damage("this member is verifying its own state");
        };
        assert_eq!(allowed(THREE, change), [1, 2, 3]);
    }

    #[test]
    fn corrupt_memory_may_always_restart_and_damage_is_warned_of() {
        let old = old_damage("Its files were kept, so restart it to load them");
        for (field, value) in [("unfit", json!(["corrupt_memory"])), ("status", old)] {
            let cluster = cluster(THREE, |all| {
                all[1]["report"]["unfit"] = json!(["damaged_files"]);
                all[2]["report"][field] = value;
            });
            let allowed = [1, 2, 3].map(|id| cluster.may_stop(id).is_ok());
            assert_eq!(allowed, [false, false, true]);
            let [sound, damaged, corrupt] = [1, 2, 3].map(|id| cluster.stop_warning(id));
            assert_eq!(sound, None);
            assert!(damaged.unwrap().contains("might not start again"));
            assert!(corrupt.unwrap().contains("writes may pause"));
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
