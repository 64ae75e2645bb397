//! Which greetings make a founder yield, or stop.

use alloc::vec;

use super::*;
use crate::base::id::{Index, ReplicaId};
use crate::config::NodeConfig;
use crate::members::{Configuration, Member};
use crate::node::{Boot, Node};

const OURS: Uid = Uid(1);
const OLDER: Uid = Uid(2);

/// Member 1 of two founders, after these handshakes at this age of their cluster.
fn after(greetings: &[Greeting], age_s: u64, cluster_id: Option<Uid>) -> Lifecycle {
    let ids = vec![NodeId(1), NodeId(2)];
    let founder = |id: &NodeId| Founder {
        node: *id,
        replica: Uid(0),
        clients: String::new(),
    };
    let history = History {
        cluster: Cluster {
            id: OURS,
            members: ids.iter().map(founder).collect(),
        },
        origin: Origin::Empty,
        founded_at: Some(Time(0)),
        ..History::default()
    };
    let record = Record {
        replica: Uid(0),
        state: State::Member(history),
        promise: Span(0),
    };
    let settings = Settings {
        cluster_id,
        address: "one:1".into(),
        ..Settings::offline(NodeId(1))
    };
    let now = Time(0) + Span::from_ms(age_s * 1_000);
    let node = Node::new(
        NodeConfig::new(NodeId(1), ids),
        Boot::default(),
        [7; 32],
        now,
    )
    .unwrap();
    let mut life = Lifecycle::start(settings, Intent::Serve, Some(record), [7; 32], now);
    for greeting in greetings {
        let _ = life.admit(now, greeting, None, Some(node.view()));
    }
    life
}

fn member_of(id: Uid) -> Greeting {
    Greeting {
        from: NodeId(2),
        to: NodeId(1),
        cluster: Some(Cluster {
            id,
            members: Vec::new(),
        }),
        members: [(NodeId(1), "one:1".into())].into(),
        serves: true,
        ..Greeting::default()
    }
}

fn has_yielded(life: &Lifecycle) -> bool {
    matches!(life.record.state, State::Yielded { .. })
}

#[test]
fn only_a_young_and_unnamed_cluster_yields_and_any_other_raises_the_alarm() {
    let relayed = Greeting {
        yielded_to: Some(OLDER),
        ..member_of(OURS)
    };
    for greetings in [[member_of(OLDER)], [relayed]] {
        for (age_s, id, yields) in [(59, None, true), (60, None, false), (1, Some(OURS), false)] {
            let life = after(&greetings, age_s, id);
            assert_eq!(has_yielded(&life), yields, "{age_s} s, {id:?}");
            assert_eq!(life.rival_alarm().is_none(), yields, "{age_s} s, {id:?}");
        }
    }
}

#[test]
fn one_members_cluster_id_protects_the_others() {
    let named = Greeting {
        cluster_id: Some(OURS),
        ..member_of(OURS)
    };
    assert!(!has_yielded(&after(&[named, member_of(OLDER)], 1, None)));
}

#[test]
fn only_its_own_acknowledgements_show_a_replica_to_be_an_old_copy() {
    for (replica, stops) in [(Uid(0), true), (Uid(9), false)] {
        let greeting = Greeting {
            expected: Some(replica),
            acknowledged: 403,
            ..member_of(OURS)
        };
        assert_eq!(after(&[greeting], 1, None).has_stopped, stops);
    }
}

#[test]
fn pings_name_only_the_replicas_of_members() {
    let mut config = NodeConfig::new(NodeId(1), vec![NodeId(1), NodeId(2)]);
    let replica = |id: u64| ReplicaId(u128::from(id) << 64);
    let members = config.members.members().iter().map(|it| Member {
        replica: replica(it.id.0),
        ..it.clone()
    });
    (config.members, config.replica) = (Configuration::new(members.collect()), replica(1));
    let node = Node::new(config, Boot::default(), [7; 32], Time(0)).unwrap();
    let mut life = after(&[], 1, None);
    let (member, retired) = ((Mark(2), Index(5)), (Mark(9), Index(3)));
    life.learn_acknowledged(&[member, retired, (Mark(2), Index(4))], node.view());
    assert_eq!(life.share_acknowledged(node.view()), [member]);
}
