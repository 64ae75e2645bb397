//! The one rule for which voters a cluster can lose. `doctor`, `may-stop`, the page and the alerts
//! all get their answers from it.

use super::{Cluster, ClusterMember, Report};
use crate::names::MemberRole::{Demoted, Incoming, Learner, Outgoing, Voter};
use crate::names::{State, Stream, Unfit};

/// A frozen member stays connected, and its last report is shown for a while.
const OLDEST_REPORT_MS: u64 = 1_000;
/// With more entries to fetch, a member would hold up writes.
const LONGEST_LAG: u64 = 10_000;

impl Cluster {
    /// How many more voters can fail, whichever they are, before writes stop. `None` without a
    /// leader.
    #[must_use]
    pub fn count_failure_tolerance(&self) -> Option<usize> {
        let voters = Voters::of(self)?;
        let survives = |count: &usize| voters.survives(&mut Vec::new(), &voters.sound, *count);
        Some((1..=voters.sound.len()).take_while(survives).count())
    }

    /// The voters that a majority cannot rely on, and the broken links among the rest, as clauses.
    #[must_use]
    pub fn defects(&self) -> Vec<String> {
        Voters::of(self).map_or_else(Vec::new, |voters| voters.defects_beside(None))
    }

    /// Whether either of two members reports that their link is down.
    #[must_use]
    pub fn is_link_down(&self, one: u64, other: u64) -> bool {
        let ends = [self.link(one, other), self.link(other, one)];
        ends.iter().flatten().any(|link| !link.up)
    }
}

/// The voters of a cluster that has a leader.
pub(super) struct Voters<'a> {
    cluster: &'a Cluster,
    /// Those that a majority can rely on.
    sound: Vec<&'a ClusterMember>,
    /// The others, with the reasons.
    unsound: Vec<(u64, &'static str)>,
}

impl<'a> Voters<'a> {
    pub(super) fn of(cluster: &'a Cluster) -> Option<Self> {
        let (leader, lead) = cluster.leader()?;
        let (mut sound, mut unsound) = (Vec::new(), Vec::new());
        for member in cluster
            .members
            .iter()
            .filter(|member| member.role != Learner)
        {
            match flaw(member, leader, lead) {
                None => sound.push(member),
                Some(why) => unsound.push((member.id, why)),
            }
        }
        Some(Self {
            cluster,
            sound,
            unsound,
        })
    }

    /// Whether one of the remaining voters would reach a majority.
    pub(super) fn can_elect_without(&self, lost: &[u64]) -> bool {
        let remaining = self.sound.iter().filter(|voter| !lost.contains(&voter.id));
        remaining.clone().any(|candidate| {
            let reached = remaining
                .clone()
                .filter(|other| reaches(candidate, other.id));
            // During a membership change, both the old and the new voters need a majority.
            let sets = [&[Voter, Incoming][..], &[Voter, Outgoing, Demoted]];
            let is_majority = |roles: &&[_]| {
                let all = self.cluster.members.iter();
                let all = all.filter(|member| roles.contains(&member.role));
                let reached = reached
                    .clone()
                    .filter(|member| roles.contains(&member.role));
                2 * reached.count() > all.count()
            };
            matches!(candidate.role, Voter | Incoming) && sets.iter().all(is_majority)
        })
    }

    /// Whether the cluster can lose any `count` of `voters`, in addition to `lost`.
    fn survives(&self, lost: &mut Vec<u64>, voters: &[&ClusterMember], count: usize) -> bool {
        if count == 0 {
            return self.can_elect_without(lost);
        }
        let mut tried_roles = Vec::new();
        for (position, voter) in voters.iter().enumerate() {
            // Voters with all their links are interchangeable, which keeps large clusters cheap.
            if self.has_all_links(voter) {
                if tried_roles.contains(&voter.role) {
                    continue;
                }
                tried_roles.push(voter.role);
            }
            lost.push(voter.id);
            if !self.survives(lost, &voters[position + 1..], count - 1) {
                return false;
            }
            lost.pop();
        }
        true
    }

    fn has_all_links(&self, voter: &ClusterMember) -> bool {
        let mut others = self.sound.iter();
        others.all(|other| reaches(voter, other.id) && reaches(other, voter.id))
    }

    pub(super) fn defects_beside(&self, ignored: Option<u64>) -> Vec<String> {
        let unsound = self.unsound.iter().filter(|(id, _)| Some(*id) != ignored);
        let leader = self.cluster.leader().map_or(0, |(id, _)| id);
        let mut defects =
            Vec::from_iter(unsound.map(|(id, why)| {
                format!("member {id} {why}{}", self.cluster.link_error(leader, *id))
            }));
        let sound = self.sound.iter().filter(|voter| Some(voter.id) != ignored);
        for one in sound.clone() {
            for other in sound.clone().filter(|other| other.id > one.id) {
                let (first, second) = (one.id, other.id);
                if self.cluster.is_link_down(first, second) {
                    defects.push(format!(
                        "members {first} and {second} cannot reach each other{}",
                        self.cluster.link_error(first, second)
                    ));
                } else if !reaches(one, second) && !reaches(other, first) {
                    defects.push(format!(
                        "the link between members {first} and {second} is unknown"
                    ));
                }
            }
        }
        defects
    }
}

pub(super) fn fresh_report(member: &ClusterMember) -> Option<&Report> {
    let is_fresh = member.age_ms.is_some_and(|age| age <= OLDEST_REPORT_MS);
    member.report.as_ref().filter(|_| is_fresh)
}

/// Why a majority cannot rely on this member.
fn flaw(member: &ClusterMember, leader: u64, lead: &Report) -> Option<&'static str> {
    let Some(report) = fresh_report(member) else {
        return Some("is not responding");
    };
    let link = lead.links.iter().find(|link| link.to == member.id);
    let stream = link.and_then(|link| link.stream);
    // Under load, the leader's report can be thousands of entries newer than the member's.
    let matched = link.and_then(|link| link.matched).unwrap_or_default();
    let (needed, logged) = (lead.committed.0, report.last.0.max(matched.0));
    let has_outage = report.status.outage.is_some();
    if report.leader != Some(leader) || report.term != lead.term {
        Some("does not follow the leader")
    } else if stream == Some(Stream::Snapshot) || needed.saturating_sub(logged) > LONGEST_LAG {
        Some("is still catching up")
    } else {
        let is_idle = member.state != State::Running || report.halted || has_outage;
        let unfit = report.unfit.iter().find_map(|why| match why {
            Unfit::CorruptMemory => Some("has corrupt memory"),
            Unfit::FullDisk => Some("has a nearly full disk"),
            Unfit::DamagedFiles => Some("has a damaged file"),
            Unfit::LostDirectory => Some("has lost its data directory"),
            // It still votes, and leads if no other member can.
            Unfit::WrongClock => None,
            Unfit::Unknown => Some("is unfit for a reason that only a newer version knows"),
        });
        unfit.or(is_idle.then_some("is not serving clients"))
    }
}

fn reaches(member: &ClusterMember, other: u64) -> bool {
    let mut links = member.report.iter().flat_map(|report| &report.links);
    member.id == other || links.any(|link| link.to == other && link.up)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::cluster::samples::{THREE, cluster, cut};

    const FIVE: &str = "voter voter voter voter voter";

    fn tolerance(roles: &str, change: impl FnOnce(&mut [Value])) -> Option<usize> {
        cluster(roles, change).count_failure_tolerance()
    }

    #[test]
    fn unsound_voters_and_broken_links_lower_the_tolerance() {
        let healthy = |count| tolerance(&vec!["voter"; count].join(" "), |_| {});
        assert_eq!(
            [1, 2, 3, 4, 5, 31].map(healthy),
            [0, 0, 1, 1, 2, 15].map(Some)
        );
        assert_eq!(tolerance("voter voter learner", |_| {}), Some(0));
        assert_eq!(tolerance(THREE, |all| cut(all, 2, 3)), Some(0));
        assert_eq!(tolerance(FIVE, |all| cut(all, 2, 3)), Some(2));
        let full = |all: &mut [Value]| all[4]["report"]["unfit"] = json!(["full_disk"]);
        assert_eq!(tolerance(FIVE, full), Some(1));
        assert_eq!(
            cluster(FIVE, full).defects(),
            ["member 5 has a nearly full disk"]
        );
        assert_eq!(tolerance(THREE, |all| all[0]["report"] = Value::Null), None);
    }

    #[test]
    fn a_report_that_is_older_than_the_leaders_is_no_lag() {
        let busy = |all: &mut [Value]| {
            all[1]["report"]["last"] = "20000".into();
            all[0]["report"]["links"][1]["matched"] = "49000".into();
        };
        assert_eq!(tolerance(THREE, busy), Some(1));
    }

    /// Tries every set of broken links among four followers against every set of lost voters.
    #[test]
    fn the_tolerance_is_that_of_an_exhaustive_search() {
        let pairs = [(2, 3), (2, 4), (2, 5), (3, 4), (3, 5), (4, 5)];
        for broken in 0..1_u32 << pairs.len() {
            let broken = (0..pairs.len()).filter(|bit| broken >> bit & 1 == 1);
            let broken = Vec::from_iter(broken.map(|bit| pairs[bit]));
            let is_fatal = |lost: &u32| {
                let alive = (1..=5).filter(|id| lost >> (id - 1) & 1 == 0);
                alive.clone().all(|one: usize| {
                    let is_up =
                        |other: &usize| !broken.contains(&(one.min(*other), one.max(*other)));
                    alive.clone().filter(is_up).count() < 3
                })
            };
            let fewest = (0..32).filter(is_fatal).map(u32::count_ones).min().unwrap();
            let cluster = cluster(FIVE, |all| {
                broken.iter().for_each(|(a, b)| cut(all, *a, *b))
            });
            let tolerance = cluster.count_failure_tolerance();
            assert_eq!(tolerance, Some(fewest as usize - 1), "{broken:?}");
            assert_eq!((1..=5).all(|id| cluster.may_stop(id).is_ok()), fewest > 1);
        }
    }
}
