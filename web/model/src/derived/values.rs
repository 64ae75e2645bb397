//! The values by which nodes are compared.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::raft::note::Role;

use crate::state::Model;
use crate::wording;

/// The translation keys of all values' names.
pub const VALUES: [&str; 16] = [
    "value-role",
    "message-term",
    "fact-voted",
    "value-last",
    "fact-committed",
    "fact-applied",
    "value-unsynced",
    "value-lag",
    "fact-timer",
    "value-heard",
    "value-kept",
    "peer-matched",
    "peer-next",
    "fact-connections",
    "znodes-watches",
    "fact-clock",
];

/// Bit mask of the values that are hidden by default.
pub const RARE: u32 = 0b1111_1100_0000_0000;

/// Whether the value is equal on all nodes of a healthy cluster, so that a difference is worth a
/// mark.
pub fn is_common(key: &str) -> bool {
    VALUES[1..8].contains(&key)
}

/// Whether the value changes with the clock alone.
pub fn is_clock(key: &str) -> bool {
    matches!(key, "fact-timer" | "value-heard")
}

/// A value of a node; `None` if the node does not have it.
pub fn value(model: &Model, id: NodeId, key: &str) -> Option<String> {
    let (words, cluster) = (&model.words, model.cluster());
    let Some(member) = cluster.member(id) else {
        return (key == VALUES[0]).then(|| words.get(model.role_key(id)));
    };
    let now = cluster.clock(id);
    let ms = |us: u64| format!("{} ms", us / 1_000);
    let last = member.last.index.0;
    let peer = || {
        let peers = cluster.peers(model.leader()?);
        peers.into_iter().find(|peer| peer.id == id)
    };
    let number = match key {
        "value-role" if member.halted => return Some(words.get("role-halted")),
        "value-role" => return Some(wording::role(words, member.role)),
        "message-term" => member.term.0,
        "fact-voted" => member.voted_for?.0,
        "value-last" => last,
        "fact-committed" => member.commit.0,
        "fact-applied" => member.applied.0,
        "value-unsynced" => last.saturating_sub(member.durable.0),
        "value-lag" => {
            let members = cluster.members().into_iter();
            let commits = members.filter_map(|id| Some(cluster.member(id)?.commit.0));
            commits.max()?.saturating_sub(member.applied.0)
        }
        // A leader has a quorum check instead, and the timer of a real server is unknown.
        "fact-timer" if member.role == Role::Leader || member.election_timer.1 == Time(0) => {
            return None;
        }
        "fact-timer" => return Some(ms(member.election_timer.1.since(now).0)),
        "value-heard" => return Some(ms(now.since(member.heard?).0)),
        "value-kept" => last.saturating_sub(member.snapshot.map_or(0, |last| last.0)),
        "peer-matched" => peer()?.matched.0,
        "peer-next" => peer()?.next.0,
        "fact-connections" => cluster.service(id)?.connections,
        "znodes-watches" => cluster.service(id)?.watches,
        "fact-clock" => {
            let ahead = (now.0 as i64 - cluster.now().0 as i64) / 1_000;
            return Some(format!("{ahead:+} ms"));
        }
        _ => return None,
    };
    Some(number.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::{Client, Intervene, Ui};
    use crate::view_state::Selection;

    #[test]
    fn a_node_that_is_cut_off_falls_behind_in_its_values() {
        let mut model = Model::at_ms(1_500);
        let leader = model.leader().expect("a leader");
        let lonely = NodeId(leader.0 % 5 + 1);
        let other = NodeId(lonely.0 % 5 + 1);
        let number = |model: &Model, id, key| -> u64 {
            let text = value(model, id, key).unwrap_or_default();
            text.trim_end_matches(" ms").parse().unwrap_or(u64::MAX)
        };
        assert_eq!(number(&model, lonely, "value-lag"), 0);
        model.update(Ui::Select(Some(Selection::Node(lonely))));
        model.update(Intervene::IsolateOrRejoin);
        for _ in 0..3 {
            model.update(Client::Write(None));
            model.pass(100);
        }
        let written = number(&model, leader, "value-last");
        assert_eq!(number(&model, other, "value-lag"), 0);
        assert_eq!(number(&model, other, "peer-matched"), written);
        let lag = number(&model, lonely, "value-lag");
        assert!(3 <= lag && lag <= written, "{lag}");
        assert_eq!(
            number(&model, lonely, "value-last") + lag,
            number(&model, leader, "fact-committed")
        );
        assert!(number(&model, lonely, "peer-matched") < written);
        // The isolated node has not heard its leader since, the others have.
        assert!(250 <= number(&model, lonely, "value-heard"));
        assert!(number(&model, other, "value-heard") < 150);
        assert!(number(&model, other, "fact-timer") <= 5_000);
        // A leader has no leader to hear, and a node that is down has no value but its role.
        for key in ["value-heard", "fact-timer", "peer-matched"] {
            assert_eq!(value(&model, leader, key), None);
        }
        model.update(Ui::Select(Some(Selection::Node(other))));
        model.update(Intervene::Kill);
        let known = VALUES
            .into_iter()
            .filter(|key| value(&model, other, key).is_some());
        assert_eq!(known.collect::<Vec<_>>(), ["value-role"]);
    }
}
