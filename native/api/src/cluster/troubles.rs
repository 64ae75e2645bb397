//! What slows members down, and which of their reports only echo another trouble.

use serde::{Deserialize, Serialize};

use super::Cluster;
use crate::names::TroubleKind;

/// By how much two members' times for one event may differ, because each samples once a second.
const SLACK_MS: u64 = 2_500;
/// How long after its start a member may take to reconnect.
const RECONNECT_MS: u64 = 10_000;

/// A period in which a symptom kept recurring. A member looks for symptoms once a second.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Trouble {
    pub kind: TroubleKind,
    /// For a link, the member at its other end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<u64>,
    /// False once the symptom has been absent for 15 s.
    pub ongoing: bool,
    /// The time since the last symptom.
    pub age_ms: u64,
    /// The time from the first symptom to the last.
    pub duration_ms: u64,
    /// How many samples showed it.
    pub samples: u64,
    /// The sum of the samples: of the mean sync time, the time paused, or a ping's delay.
    pub total_ms: u64,
    /// The largest sample.
    pub worst_ms: u64,
}

impl Trouble {
    /// The trouble of this member with its measurements, as a clause.
    #[must_use]
    pub fn describe(&self, member: u64) -> String {
        let (duration, worst) = (readable(self.duration_ms), readable(self.worst_ms));
        let (samples, peer) = (self.samples, self.peer.unwrap_or_default());
        match self.kind {
            TroubleKind::SlowSyncs => format!(
                "the disk of member {member} took {} per sync over {duration}, and up to {worst}",
                readable(self.total_ms / samples.max(1))
            ),
            TroubleKind::Pauses if samples == 1 => {
                format!("member {member} was paused for {worst}")
            }
            TroubleKind::Pauses => format!(
                "member {member} was kept from running for at least {} % of {duration}",
                (100 * self.total_ms / self.duration_ms.max(1)).min(100)
            ),
            TroubleKind::LinkDelays => format!(
                "the link between members {} and {} lost packets or stalled: pings were late in \
                 {samples} of {} s, by up to {worst}",
                member.min(peer),
                member.max(peer),
                (self.duration_ms / 1_000).max(samples)
            ),
            TroubleKind::Unknown => {
                format!("member {member} had a trouble that only a newer version knows")
            }
        }
    }

    /// What the operator can do.
    #[must_use]
    pub const fn remedy(&self) -> &'static str {
        match self.kind {
            TroubleKind::SlowSyncs => "move its data to a faster disk, or to one of its own",
            TroubleKind::Pauses => {
                "raise its CPU limit, and check its machine for load and swapping"
            }
            TroubleKind::LinkDelays => "check the network between them for loss and congestion",
            TroubleKind::Unknown => "check its log",
        }
    }

    const fn started_ms_ago(&self) -> u64 {
        self.age_ms + self.duration_ms
    }

    /// A paused process also answers pings late, and measures its syncs as slow.
    fn explains(&self, other: &Self) -> bool {
        self.kind == TroubleKind::Pauses
            && other.kind != TroubleKind::Pauses
            && other.started_ms_ago() <= self.started_ms_ago() + SLACK_MS
            && other.age_ms + SLACK_MS >= self.age_ms
            && other.worst_ms <= 2 * self.worst_ms
    }
}

impl Cluster {
    /// The members' troubles, without those that a pause, a restart or a broken link explains. A
    /// link appears once.
    #[must_use]
    pub fn troubles(&self) -> Vec<(u64, &Trouble)> {
        let reported = self.reports().flat_map(|(id, report)| {
            let troubles = report.troubles.iter();
            troubles.map(move |trouble| (id, trouble))
        });
        let mut troubles = Vec::from_iter(reported.filter(|(id, one)| !self.is_echo(*id, one)));
        let subject = |(id, trouble): &(u64, &Trouble)| {
            let peer = trouble.peer.unwrap_or(*id);
            (trouble.kind.as_str(), peer.min(*id), peer.max(*id))
        };
        // Of several reports on one subject, keep the worst of those that are still going on.
        let severity = |trouble: &Trouble| (trouble.ongoing, trouble.total_ms);
        troubles.sort_by_key(|one| (subject(one), core::cmp::Reverse(severity(one.1))));
        troubles.dedup_by_key(|one| subject(one));
        troubles
    }

    fn is_echo(&self, member: u64, trouble: &Trouble) -> bool {
        let ends = [Some(member), trouble.peer].into_iter().flatten();
        let mut pauses = ends
            .filter_map(|id| self.report(id))
            .flat_map(|end| &end.troubles);
        let is_peer_away = trouble.peer.is_some_and(|peer| {
            // A link may be bad from the start, so the trouble must also end with the restart.
            let has_restarted = |uptime| {
                uptime <= trouble.started_ms_ago() + SLACK_MS
                    && uptime <= trouble.age_ms + RECONNECT_MS
            };
            let report = self.report(peer);
            self.is_link_down(member, peer)
                || report.is_none_or(|report| has_restarted(report.uptime_ms))
        });
        is_peer_away || pauses.any(|pause| pause.explains(trouble))
    }
}

/// A time in the unit that suits it.
#[must_use]
pub fn readable(ms: u64) -> String {
    match ms {
        0..1_000 => format!("{ms} ms"),
        1_000..10_000 => format!("{}.{} s", ms / 1_000, ms % 1_000 / 100),
        10_000..120_000 => format!("{} s", ms / 1_000),
        _ => format!("{} min", ms / 60_000),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::cluster::samples::{THREE, cluster, cut};

    fn trouble(kind: &str, peer: Option<u64>, age_ms: u64, worst_ms: u64) -> Value {
        json!({
            "kind": kind, "peer": peer, "age_ms": age_ms, "duration_ms": worst_ms, "samples": 1,
            "total_ms": worst_ms, "worst_ms": worst_ms,
        })
    }

    /// Both ends of a link have seen it stall for 3 s, a minute ago.
    fn after_a_stall(change: impl FnOnce(&mut [Value])) -> Vec<String> {
        let cluster = cluster(THREE, |all| {
            all[0]["report"]["troubles"] = json!([trouble("link_delays", Some(2), 60_000, 3_000)]);
            all[1]["report"]["troubles"] = json!([trouble("link_delays", Some(1), 60_400, 2_600)]);
            change(all);
        });
        let troubles = cluster.troubles().into_iter();
        troubles.map(|(id, trouble)| trouble.describe(id)).collect()
    }

    #[test]
    fn only_the_cause_is_named() {
        let link = "the link between members 1 and 2 lost packets or stalled: pings were late in 1 \
                    of 3 s, by up to 3.0 s";
        assert_eq!(after_a_stall(|_| {}), [link]);
        let paused = |age_ms| {
            after_a_stall(|all| {
                all[1]["report"]["troubles"] = json!([trouble("pauses", None, age_ms, 3_100)])
            })
        };
        let pause = "member 2 was paused for 3.1 s";
        assert_eq!(paused(59_500), [pause]);
        assert_eq!(paused(20_000), [link, pause]);
        let restarted = |all: &mut [Value]| {
            all[1]["report"]["uptime_ms"] = 61_000.into();
            all[1]["report"]["troubles"] = json!([]);
        };
        assert_eq!(after_a_stall(restarted), [""; 0]);
        assert_eq!(after_a_stall(|all| cut(all, 1, 2)), [""; 0]);
        assert_eq!(after_a_stall(|all| all[1]["report"] = Value::Null), [""; 0]);
    }

    #[test]
    fn a_link_that_is_bad_from_the_start_is_named() {
        let named = after_a_stall(|all| {
            for member in &mut all[..2] {
                member["report"]["uptime_ms"] = 90_000.into();
                member["report"]["troubles"][0]["duration_ms"] = 30_000.into();
            }
        });
        assert_eq!(named.len(), 1);
    }
}
