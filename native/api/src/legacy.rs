//! `/api/status`, which predates `/api/v1`. The command line still reads it, because every version has it and it names the
//! addresses of the other members.

use serde::{Deserialize, Serialize};

use crate::Decimal;
use crate::names::{MemberRole, State, Stream};
use crate::status::{Lifecycle, Summary, Warning};

/// The status of a member. A [`WaitingStatus`] can be read as this too.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    #[serde(flatten)]
    pub summary: Summary,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    pub term: Decimal,
    pub voters: Vec<u64>,
    pub members: Vec<Member>,
    /// The log entry that holds the configuration.
    pub configuration: Decimal,
    pub lease_reads: bool,
    pub commit: Decimal,
    pub first_index: Decimal,
    pub last_index: Decimal,
    pub other_members: Vec<Address>,
    /// Empty except on the leader.
    pub peers: Vec<Peer>,
    pub digest: String,
}

/// The status of a server that is `forming` or `joining`.
#[derive(Clone, Debug, Serialize)]
pub struct WaitingStatus {
    pub state: State,
    pub lifecycle: Option<Lifecycle>,
    pub waits_for: Option<String>,
    pub peers_reached: usize,
    pub other_members: Vec<Address>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Member {
    pub id: u64,
    pub address: String,
    pub standing: MemberRole,
}

/// Where another member has the kind of port that the request came to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Address {
    pub id: u64,
    pub http: String,
}

/// What the leader knows of another member.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Peer {
    pub id: u64,
    pub stream: Stream,
    pub matched: Decimal,
    pub next: Decimal,
    pub inflight: u32,
    pub inflight_bytes: u64,
    pub caught_up: bool,
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::names::Role;

    #[test]
    fn older_and_newer_servers_are_understood() {
        let older = json!({ "state": "forming", "waits_for": "member 3" });
        let older: Status = from_value(older).unwrap();
        assert_eq!(older.waits_for.as_deref(), Some("member 3"));
        assert_eq!(
            (older.summary.id, older.summary.feature_level),
            (None, None)
        );

        let newer = json!({
            "state": "running", "id": 2, "role": "witness", "commit": "18446744073709551615", "zone": ["a"],
            "members": [{ "id": 2, "standing": "witness", "weight": 3 }],
        });
        let newer: Status = from_value(newer).unwrap();
        assert_eq!(
            (newer.summary.id, newer.summary.role),
            (Some(2), Role::Unknown)
        );
        assert_eq!(newer.commit, Decimal(u64::MAX));
        assert_eq!(newer.members[0].standing, MemberRole::Unknown);
    }
}
