//! Whether a member may stop now. The route and the command line both decide it here.

use core::time::Duration;

use super::Cluster;
use super::tolerance::{Voters, fresh_report};
use crate::names::Unfit;
use crate::status::Warning;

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
        let report = self.report(id).into_iter();
        let mut warnings = report.flat_map(|report| &report.status.warnings);
        if let Some(failed) = warnings.find(|warning| warning.kind == Warning::FAILED_RELOAD) {
            let why = &failed.message;
            return Err(format!(
                "member {id} might not start or rejoin again: {why}"
            ));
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
        let member = self.members.iter().find(|member| member.id == id);
        let report = member.and_then(fresh_report);
        report.is_some_and(|report| report.unfit.contains(&why))
    }

    fn can_do_without(&self, id: u64) -> Result<(), String> {
        let refuse = |why: &str| Err(format!("member {id} must not stop now: {why}"));
        let Some(voters) = Voters::of(self) else {
            return refuse("no leader answers");
        };
        if self.members.iter().all(|member| member.id != id) {
            return Err(format!("{id} is not a member"));
        }
        if voters.can_elect_without(&[id]) {
            return Ok(());
        }
        let defects = voters.defects_beside(Some(id));
        if defects.is_empty() {
            refuse("with fewer than three voters, writes pause while any of them is down")
        } else {
            refuse(&defects.join(", and "))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::cluster::samples::{THREE, cluster, cut};

    fn allowed(roles: &str, change: impl FnOnce(&mut [Value])) -> Vec<u64> {
        let cluster = cluster(roles, change);
        let ids = cluster.members.iter().map(|member| member.id);
        ids.filter(|id| cluster.may_stop(*id).is_ok()).collect()
    }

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
            ("unfit", json!(["full_disk"])),
            ("unfit", json!(["wrong_clock", "damaged_files"])),
            ("unfit", json!(["lost_directory"])),
            ("unfit", json!(["corrupt_memory"])),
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
    fn a_wrong_clock_or_a_rejected_snapshot_keeps_nobody_from_stopping() {
        let change = |all: &mut [Value]| {
            all[1]["report"]["unfit"] = json!(["wrong_clock"]);
            all[2]["report"]["status"] = json!({ "warnings": [{ "kind": "damage" }] });
        };
        assert_eq!(allowed(THREE, change), [1, 2, 3]);
    }

    #[test]
    fn corrupt_memory_may_always_restart_and_damage_is_warned_of() {
        let cluster = cluster(THREE, |all| {
            all[1]["report"]["unfit"] = json!(["damaged_files"]);
            all[2]["report"]["unfit"] = json!(["corrupt_memory"]);
        });
        let allowed = [1, 2, 3].map(|id| cluster.may_stop(id).is_ok());
        assert_eq!(allowed, [false, false, true]);
        let [sound, damaged, corrupt] = [1, 2, 3].map(|id| cluster.stop_warning(id));
        assert_eq!(sound, None);
        assert!(damaged.unwrap().contains("might not start again"));
        assert!(corrupt.unwrap().contains("writes may pause"));
    }

    #[test]
    fn the_leader_stays_while_its_followers_cannot_reach_each_other() {
        assert_eq!(allowed(THREE, |all| cut(all, 2, 3)), [2, 3]);
        let refusal = cluster(THREE, |all| cut(all, 2, 3)).may_stop(1);
        assert!(
            refusal
                .unwrap_err()
                .ends_with("members 2 and 3 cannot reach each other")
        );
    }
}
