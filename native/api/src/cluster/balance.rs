//! Whether clients may be moved between members now, and how many each member has too many.

use std::collections::BTreeMap;

use super::Cluster;
use crate::names::MemberRole;

impl Cluster {
    /// Checks that the cluster is healthy enough for clients to be disconnected on purpose.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn may_rebalance(&self) -> Result<(), String> {
        let refuse = |why: &str| Err(format!("clients must not be moved now: {why}"));
        if self.leader().is_none() {
            return refuse("no leader answers");
        }
        let is_settled = |role| matches!(role, MemberRole::Voter | MemberRole::Learner);
        if !self.members.iter().all(|member| is_settled(member.role)) {
            return refuse("a membership change is in progress");
        }
        let mut defects = self.defects();
        let ongoing = self
            .troubles()
            .into_iter()
            .filter(|(_, trouble)| trouble.ongoing);
        defects.extend(ongoing.map(|(id, trouble)| trouble.describe(id)));
        if defects.is_empty() {
            Ok(())
        } else {
            refuse(&defects.join(", and "))
        }
    }

    /// The connections by which each of these members exceeds their mean. It is empty unless one of
    /// them is more than a tenth above it.
    #[must_use]
    pub fn excess_connections(&self, members: &[u64]) -> BTreeMap<u64, u64> {
        let counts = Vec::from_iter(members.iter().map(|id| (*id, self.connections(*id))));
        let total: u64 = counts.iter().map(|(_, count)| count).sum();
        let mean = total.div_ceil(members.len().max(1) as u64);
        if counts.iter().all(|(_, count)| *count <= mean + mean / 10) {
            return BTreeMap::new();
        }
        let above = counts.into_iter().filter(|(_, count)| *count > mean);
        above.map(|(id, count)| (id, count - mean)).collect()
    }

    /// A member's client connections; 0 if it does not answer.
    #[must_use]
    pub fn connections(&self, member: u64) -> u64 {
        self.report(member).map_or(0, |report| report.connections)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::cluster::samples::{THREE, cluster, cut};

    #[test]
    fn only_a_clear_excess_moves() {
        let excess = |counts: [u64; 3]| {
            let cluster = cluster(THREE, |all| {
                for (member, count) in all.iter_mut().zip(counts) {
                    member["report"]["connections"] = count.into();
                }
            });
            Vec::from_iter(cluster.excess_connections(&[1, 2, 3]))
        };
        assert_eq!(excess([0, 5_651, 3_349]), [(2, 2_651), (3, 349)]);
        assert_eq!(excess([2_700, 3_300, 3_000]), []);
        assert_eq!(excess([1, 1, 0]), []);
        assert_eq!(excess([0, 0, 0]), []);
    }

    #[test]
    fn a_degraded_cluster_keeps_its_clients() {
        let refusal =
            |roles, change: fn(&mut [Value])| cluster(roles, change).may_rebalance().err();
        assert_eq!(refusal(THREE, |_| {}), None);
        let slow = |all: &mut [Value]| {
            all[2]["report"]["troubles"] = json!([{ "kind": "slow_syncs", "ongoing": true }]);
        };
        for (refusal, cause) in [
            (
                refusal(THREE, |all| all[0]["report"] = Value::Null),
                "no leader",
            ),
            (
                refusal(THREE, |all| all[1]["report"] = Value::Null),
                "member 2 is not responding",
            ),
            (
                refusal(THREE, |all| cut(all, 2, 3)),
                "members 2 and 3 cannot",
            ),
            (refusal(THREE, slow), "the disk of member 3"),
            (refusal("voter voter incoming", |_| {}), "membership change"),
        ] {
            assert!(
                refusal.is_some_and(|refusal| refusal.contains(cause)),
                "{cause}"
            );
        }
    }
}
