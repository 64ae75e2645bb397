//! Which greetings make a founder yield, or stop.

mod protection;
mod successor;

use alloc::{format, vec};

use super::*;
use crate::base::id::{Index, LogId, ReplicaId, Term};
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::internal::test_cluster::{START, store_with};
use crate::members::{Configuration, Member};
use crate::node::{Boot, Node, SnapshotImage};

const OURS: Uid = Uid(1);
const OLDER: Uid = Uid(2);

/// Member 1 of two founders, after these handshakes at this age of their cluster.
fn after(greetings: &[Greeting], age_s: u64, cluster_id: Option<Uid>) -> Lifecycle {
    after_change(greetings, age_s, |lifetime| {
        lifetime.settings.cluster_id = cluster_id
    })
}

fn after_change(
    greetings: &[Greeting],
    age_s: u64,
    change: impl FnOnce(&mut Lifecycle),
) -> Lifecycle {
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
        address: "one:1".into(),
        ..Settings::offline(NodeId(1))
    };
    let now = Time(0) + Span::from_ms(age_s * 1_000);
    let mut config = NodeConfig::new(NodeId(1), ids);
    let members = config.members.members().iter().zip(["one:1", "two:1"]);
    let members = members.map(|(id, address)| Member {
        address: address.into(),
        ..id.clone()
    });
    config.members = Configuration::new(members.collect());
    let node = Node::new(config, Boot::default(), [7; 32], now).unwrap();
    let mut lifetime = Lifecycle::start(settings, Intent::Serve, Some(record), [7; 32], now);
    change(&mut lifetime);
    for greeting in greetings {
        let _ = lifetime.admit(now, greeting, None, Some(node.view()));
    }
    lifetime
}

/// The node of server 1, whose configuration has these voters and the index 5.
fn node_among(ids: impl IntoIterator<Item = u64>) -> Node {
    let config = NodeConfig::new(NodeId(1), vec![NodeId(1)]);
    let voters = Configuration::of_voters(ids.into_iter().map(NodeId));
    let members = voters.members().iter().map(|member| Member {
        address: format!("host{}:1", member.id),
        ..member.clone()
    });
    let members = Configuration::new(members.collect());
    let (term, index) = (Term(1), Index(5));
    let last = LogId { term, index };
    let image = SnapshotImage::of_empty_tree(members, FEATURE_LEVEL, 1_024, last, START);
    Node::new(config, store_with(image).boot(), [7; 32], START).unwrap()
}

/// Server 1, just restarted as a member of `OURS`.
fn restarted(change: impl FnOnce(&mut Settings, &mut History)) -> Lifecycle {
    let mut settings = Settings {
        address: "host1:1".into(),
        listed: [(NodeId(1), "host1:1".into())].into(),
        ..Settings::offline(NodeId(1))
    };
    let mut history = History::default();
    history.cluster.id = OURS;
    change(&mut settings, &mut history);
    let record = Record {
        replica: Uid(0),
        state: State::Member(history),
        promise: Span(0),
    };
    Lifecycle::start(settings, Intent::Serve, Some(record), [7; 32], START)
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
        supports: FEATURE_LEVEL,
        ..Greeting::default()
    }
}

fn has_yielded(lifetime: &Lifecycle) -> bool {
    matches!(lifetime.record.state, State::Yielded { .. })
}

#[test]
fn only_a_young_and_unnamed_cluster_yields_and_any_other_raises_the_alarm() {
    let relayed = Greeting {
        yielded_to: Some(OLDER),
        ..member_of(OURS)
    };
    for greetings in [[member_of(OLDER)], [relayed]] {
        for (age_s, id, yields) in [(59, None, true), (60, None, false), (1, Some(OURS), false)] {
            let lifetime = after(&greetings, age_s, id);
            assert_eq!(has_yielded(&lifetime), yields, "{age_s} s, {id:?}");
            assert_eq!(
                lifetime.rival_alarm().is_none(),
                yields,
                "{age_s} s, {id:?}"
            );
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
    let members = config.members.members().iter().map(|member| Member {
        replica: replica(member.id.0),
        ..member.clone()
    });
    (config.members, config.replica) = (Configuration::new(members.collect()), replica(1));
    let node = Node::new(config, Boot::default(), [7; 32], Time(0)).unwrap();
    let mut lifetime = after(&[], 1, None);
    let (member, retired) = ((Mark(2), Index(5)), (Mark(9), Index(3)));
    lifetime.learn_acknowledged(&[member, retired, (Mark(2), Index(4))], node.view());
    assert_eq!(lifetime.share_acknowledged(node.view()), [member]);
}

#[test]
fn only_early_and_authenticated_evidence_from_a_known_address_is_remembered() {
    // The outcome is whether the server remembers, stops, or raises the alarm.
    for (is_authenticated, served, address, outcome) in [
        (true, Served::Never, "two:1", [true, false, false]),
        (true, Served::Alone, "two:1", [true, false, false]),
        (false, Served::Never, "two:1", [false, true, false]),
        (false, Served::Alone, "two:1", [false, true, false]),
        (true, Served::WithOthers, "two:1", [false, true, false]),
        (true, Served::Never, "clone:1", [false, true, false]),
        (true, Served::Alone, "clone:1", [false, false, true]),
        (true, Served::WithOthers, "clone:1", [false, false, true]),
    ] {
        let greeting = Greeting {
            expected: Some(Uid(0)),
            acknowledged: 403,
            address: address.into(),
            ..member_of(OURS)
        };
        let lifetime = after_change(&[greeting], 1, |lifetime| {
            if is_authenticated {
                lifetime.settings.peer_trust = PeerTrust::Authenticated;
            }
            lifetime.served = served;
        });
        let found = [
            lifetime.is_old_copy(),
            lifetime.has_stopped,
            lifetime.twin_alarm().is_some(),
        ];
        assert_eq!(found, outcome, "{is_authenticated} {served:?} {address}");
    }
}

#[test]
fn a_possible_clone_prefers_its_peer_list_to_an_address_from_a_greeting() {
    let config = NodeConfig::new(NodeId(1), vec![NodeId(1), NodeId(2)]);
    let node = Node::new(config, Boot::default(), [7; 32], Time(0)).unwrap();
    let mut lifetime = after(&[], 1, None);
    lifetime
        .settings
        .listed
        .insert(NodeId(2), "listed:1".into());
    for (has_moved, expected) in [
        (None, "listed:1"),
        (Some(true), "listed:1"),
        (Some(false), "heard:1"),
    ] {
        lifetime.has_moved = has_moved;
        let dialled = lifetime.address_to_dial(NodeId(2), "heard:1".into(), Some(node.view()));
        assert_eq!(dialled, expected);
    }
}

#[test]
fn both_sides_of_a_recovery_advise_keeping_the_recovered_cluster() {
    let recovered = after_change(&[member_of(OLDER)], 100, |lifetime| {
        lifetime.amend(Output::Store, |own| own.supersedes = vec![OLDER]);
    });
    let alarm = recovered.rival_alarm().unwrap();
    assert!(alarm.ends_with(&keep_successor(OURS, OLDER)), "{alarm}");

    let successor = Greeting {
        supersedes: vec![OURS],
        ..member_of(Uid(3))
    };
    let alarm = after(&[successor], 100, Some(OURS)).rival_alarm().unwrap();
    assert!(alarm.ends_with(&keep_successor(Uid(3), OURS)), "{alarm}");
}

#[test]
fn a_proven_twin_stays_out_when_its_original_is_gone() {
    for (address, overlap_s, stays_out) in [
        ("clone:1", 9, true),
        ("moved:1", 2, false),
        ("two:1", 9, false),
    ] {
        let twin = [Greeting {
            address: address.into(),
            ..member_of(OURS)
        }];
        let lifetime = after_change(&twin, 1, |lifetime| {
            lifetime.note_twin(&twin[0], "a twin");
            lifetime.now += Span::from_ms(overlap_s * 1_000);
            lifetime.note_twin(&twin[0], "a twin");
        });
        assert_eq!(lifetime.twin_alarm().is_some(), stays_out, "{address}");
    }
}
