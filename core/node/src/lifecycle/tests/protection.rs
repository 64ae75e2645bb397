//! Which servers a member talks to, admits and adds.

use super::*;
use crate::lifecycle::PeerTrust::{Authenticated, Exposed, Open};

#[test]
fn an_exposed_server_talks_to_others_only_if_its_settings_or_its_log_name_one() {
    for (listed, joins, voters, has_peers) in [
        (1, false, 1, false),
        (2, false, 1, true),
        (1, true, 1, true),
        (1, false, 2, true),
    ] {
        let node = node_among(1..=voters);
        for trust in [Authenticated, Open, Exposed] {
            let lifetime = restarted(|settings, _| {
                settings.listed.insert(NodeId(listed), "listed:1".into());
                (settings.joins, settings.peer_trust) = (joins, trust);
            });
            assert_eq!(
                lifetime.check_takes_peers(Some(node.view())).is_ok(),
                has_peers || trust != Exposed,
                "{listed} {joins} {voters} {trust:?}"
            );
        }
    }
}

#[test]
fn a_claim_of_a_newer_configuration_admits_a_stranger_only_if_it_can_be_trusted() {
    for (trust, voters, joined_at, from, is_admitted) in [
        (Authenticated, 1, 0, 3, true),
        (Open, 2, 0, 3, true),
        (Open, 1, 0, 3, false),
        (Exposed, 2, 0, 3, false),
        // The replicas in the configuration need no trust, but no peer has this server's ID.
        (Exposed, 2, 0, 2, true),
        (Exposed, 2, 0, 1, false),
        // A joiner cannot judge until it has the configuration that added it.
        (Exposed, 2, 6, 3, true),
        (Exposed, 2, 5, 3, false),
    ] {
        let node = node_among(1..=voters);
        let mut lifetime = restarted(|settings, history| {
            (settings.peer_trust, history.joined_at) = (trust, Index(joined_at));
        });
        let peer = Greeting {
            from: NodeId(from),
            since: 9,
            ..member_of(OURS)
        };
        let result = lifetime.admit(START, &peer, None, Some(node.view()));
        let case = format!("{trust:?} {voters} {joined_at} {from}: {result:?}");
        assert_eq!(result.is_ok(), is_admitted, "{case}");
        assert_eq!(case.contains("a stranger"), !is_admitted, "{case}");
    }
}

#[test]
fn a_new_replica_must_demand_as_much_as_this_member_but_a_member_need_not() {
    let node = node_among(1..=2);
    for (trust, from, replica, tls, refusal) in [
        (Authenticated, 3, 0, true, None),
        (Open, 3, 0, true, None),
        (Exposed, 3, 0, true, Some("adds no server")),
        (Authenticated, 3, 0, false, Some("--tls-cert")),
        (Authenticated, 2, 9, false, Some("--tls-cert")),
        (Exposed, 2, 0, false, None),
    ] {
        let demands = |tls: bool| Demands {
            restrictions: tls
                .then(|| ("tls-cert".into(), "set".into()))
                .into_iter()
                .collect(),
            ..Demands::default()
        };
        let lifetime = restarted(|settings, _| {
            (settings.peer_trust, settings.demands) = (trust, demands(true));
        });
        let peer = Greeting {
            from: NodeId(from),
            replica: Uid(replica),
            demands: demands(tls),
            ..member_of(OURS)
        };
        match (lifetime.vet(&peer, Some(node.view())), refusal) {
            (Ok(()), None) => {}
            (Err(message), Some(part)) if message.contains(part) => {}
            other => panic!("{trust:?} {from} {replica} {tls}: {other:?}"),
        }
    }
}
