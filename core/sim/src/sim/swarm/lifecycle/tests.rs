//! The models around the servers must not fail a correct cluster.

use otterkeeper_node::lifecycle::{Input, Logins, TakeOverRequest};

use super::network::ends;
use super::operator::mirror;
use super::zookeeper::Fence;
use super::*;

pub(super) fn succeeds(story: impl FnOnce(&mut World) -> Flow) {
    let mut world = World::new(1, None);
    let flow = story(&mut world);
    assert_eq!(world.outcome.failure, None);
    assert!(flow.is_ok());
}

/// A joiner that replays an old configuration is in the same situation as this lagging member.
#[test]
fn a_link_is_not_dropped_again_while_its_end_keeps_an_old_configuration() {
    succeeds(|world| {
        world.want_founders(&SERVERS[..5]);
        world.settle()?;
        let leader = world.leader().ok_or(Over)?.id();
        let [lost, laggard] = [0, 1].map(|step| NodeId((leader.0 + step) % 5 + 1));
        world.network.cut = Some(ends(leader, laggard));
        world.wipe(lost);
        world.work_until(|world| {
            world.is_in_place(lost) && world.network.is_linked(laggard, lost)
        })?;
        let known = world
            .view(laggard)
            .ok_or(Over)?
            .configuration()
            .member(lost);
        assert_ne!(
            known.ok_or(Over)?.replica,
            world.view(lost).ok_or(Over)?.replica()
        );
        for _ in 0..200 {
            world.dial(laggard);
            assert!(world.network.is_linked(laggard, lost));
        }
        Ok(())
    });
}

#[test]
fn the_audit_waits_for_a_connection_that_is_still_down() {
    succeeds(|world| {
        world.want_founders(&SERVERS[..3]);
        world.settle()?;
        let leader = world.leader().ok_or(Over)?.id();
        let follower = NodeId(leader.0 % 3 + 1);
        world.disconnect(follower);
        // The audit's first second passes before anyone dials again.
        for id in &SERVERS[..3] {
            let at = world.now + Span::from_ms(1_500);
            world.server_mut(*id).run.as_mut().ok_or(Over)?.tick_at = at;
        }
        world.audit()
    });
}

#[test]
fn a_restarted_takeover_is_held_to_its_new_warning() {
    succeeds(|world| {
        let home = SERVERS[0];
        world.want_founders(&[home]);
        world.zookeeper = Some(ZooKeeper::new(Fence::Open));
        world.server_mut(home).command = mirror();
        world.work_for(Span::from_ms(5_000))?;
        // An earlier process warned with a write that it had seen, and crashed before the commit.
        let zookeeper = world.zookeeper.as_mut().ok_or(Over)?;
        zookeeper.fence = Fence::Lost;
        zookeeper.zxid += 1;
        zookeeper.unproven = Some(zookeeper.zxid);
        world.work_until(|world| {
            world.tell(home, Input::TakeOverRequest(TakeOverRequest::Forced));
            !world.writes.is_empty()
        })
    });
}

#[test]
fn a_takeover_waits_until_every_member_has_zookeepers_logins() {
    let [demand, acls] = [(true, false), (false, true)].map(|(is_required, has_sasl)| Logins {
        is_required,
        has_sasl,
    });
    let [home, other] = [SERVERS[0], SERVERS[1]];
    for (needed, lacking, fence, request, is_accepted) in [
        (
            demand,
            home,
            Fence::Closed,
            TakeOverRequest::Requested,
            true,
        ),
        (demand, other, Fence::Lost, TakeOverRequest::Forced, true),
        (acls, other, Fence::Closed, TakeOverRequest::Ordered, false),
    ] {
        succeeds(|world| {
            world.want_founders(&[home, other]);
            let mut zookeeper = ZooKeeper::new(Fence::Open);
            zookeeper.logins = needed;
            world.zookeeper = Some(zookeeper);
            let complete = if lacking == home { other } else { home };
            world.server_mut(complete).logins = needed;
            world.server_mut(home).command = mirror();
            world.work_for(Span::from_ms(10_000))?;
            world.zookeeper.as_mut().ok_or(Over)?.fence = fence;
            world.tell(home, Input::TakeOverRequest(request));
            world.work_for(Span::from_ms(5_000))?;
            let run = world.server(home).run.as_ref().ok_or(Over)?;
            let obstacles = &run.lifecycle.take_over().obstacles;
            let cause = alloc::format!("member {lacking} has no such login");
            assert!(obstacles.concat().contains(&cause), "{obstacles:?}");
            assert!(world.writes.is_empty());
            if is_accepted {
                world.tell(home, Input::AcceptLoginLoss(true));
            } else {
                world.kill(lacking);
                world.server_mut(lacking).logins = needed;
            }
            world.work_until(|world| !world.writes.is_empty())
        });
    }
}

#[test]
fn a_slow_disk_gets_time_to_copy_the_ballast_of_earlier_episodes() {
    let lifecycle = simulate_lifecycle(3_299_508_902_000_984, None);
    assert_eq!(lifecycle.failure, None);
}
