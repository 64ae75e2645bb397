//! Clusters for tests.

use serde_json::{Value, from_value, json};

use super::Cluster;

pub(super) const THREE: &str = "voter voter voter";

/// Healthy members with these roles, led by the first, after a change.
pub(super) fn cluster(roles: &str, change: impl FnOnce(&mut [Value])) -> Cluster {
    let ids = 1..=roles.split(' ').count() as u64;
    let links = Vec::from_iter(ids.clone().map(|to| json!({ "to": to, "up": true })));
    let mut members = Vec::from_iter(ids.zip(roles.split(' ')).map(|(id, role)| {
        let report = json!({
            "leader": 1, "term": 2, "committed": "50000", "last": "50000", "links": links,
            "uptime_ms": 3_600_000,
        });
        json!({ "id": id, "role": role, "state": "running", "age_ms": 0, "report": report })
    }));
    members[0]["report"]["role"] = "leader".into();
    change(&mut members);
    from_value(json!({ "members": members })).unwrap()
}

/// Breaks the link between the members with these IDs.
pub(super) fn cut(members: &mut [Value], one: usize, other: usize) {
    for (from, to) in [(one, other), (other, one)] {
        members[from - 1]["report"]["links"][to - 1]["up"] = false.into();
    }
}
