//! Operating a cluster whose members are behind a load balancer, out of reach, or far apart.

use core::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use core::time::Duration;
use std::sync::Arc;

use otterkeeper_rig::relay::{Direction, Relay};
use otterkeeper_tests::process::{Cluster, Request, feed, http, wait_until};

/// Relays that run until this is dropped.
#[derive(Default)]
struct Network {
    relays: Vec<Relay>,
    direction: Arc<Direction>,
}

impl Network {
    /// Opens a port. `route` chooses each connection's target, and learns whether a member dials.
    fn relay(&mut self, route: impl Fn(bool) -> Option<String> + Send + Sync + 'static) -> String {
        let both = [Arc::clone(&self.direction), Arc::clone(&self.direction)];
        let relay = Relay::switched("127.0.0.1:0", move |client| {
            let mut start = [0; 9];
            client.peek(&mut start).ok()?;
            Some((route(&start == b"GET /peer")?, both.clone()))
        });
        self.relays.push_mut(relay.unwrap()).address.clone()
    }

    fn balancer(&mut self, cluster: &Cluster) -> String {
        let servers = Vec::from_iter(cluster.servers().split(',').map(String::from));
        let turn = AtomicUsize::new(0);
        self.relay(move |_| Some(servers[turn.fetch_add(1, Ordering::Relaxed) % 3].clone()))
    }

    /// Three members whose addresses lead everybody else to `outside`.
    fn hidden_cluster(&mut self, outside: Option<&String>) -> Cluster {
        let mut cluster = Cluster::prepare(3, &[]);
        cluster.set_addresses(&[0, 1, 2].map(|number| {
            let (inside, outside) = (cluster.member(number).http.clone(), outside.cloned());
            self.relay(move |is_member| {
                if is_member {
                    Some(inside.clone())
                } else {
                    outside.clone()
                }
            })
        }));
        cluster
    }
}

/// Repeats a command until it exits with this code and says this.
#[track_caller]
fn says(server: &str, command: &str, code: i32, part: &str) -> String {
    let run = || {
        let (code, output, errors) = feed(server, &Vec::from_iter(command.split(' ')), b"");
        (code, output + &errors)
    };
    wait_until(command, run, |outcome| {
        outcome.0 == Some(code) && outcome.1.contains(part)
    })
    .1
}

#[test]
fn one_member_answers_for_those_whose_addresses_lead_nowhere_or_to_another_cluster() {
    let (mut network, other) = (Network::default(), Cluster::start(1));
    for outside in [None, Some(&other.member(0).http)] {
        let mut cluster = network.hidden_cluster(outside);
        cluster.set_variable("OTTERKEEPER_ALLOW_PLAIN", "clients");
        cluster.run_all();
        cluster.wait_all();
        let service = network.balancer(&cluster);
        let report = says(&service, "doctor", 0, "3 of 3 voters");
        assert_eq!(
            report.matches("lets clients connect").count(),
            3,
            "{report}"
        );
        assert_eq!(
            says(&service, "cluster status", 0, "leader")
                .lines()
                .count(),
            4
        );
        for _ in 0..3 {
            let (code, _, why) = feed(&service, &["cluster", "transfer"], b"");
            assert!(code == Some(3) && why.contains("kubectl exec"), "{why}");
        }
        for down in [1, 2] {
            cluster.kill(down);
            let report = says(&cluster.member(0).http, "doctor", 1, "problem");
            assert!(!report.contains("separate clusters"), "{report}");
        }
    }
}

#[test]
fn a_change_finds_the_leader_behind_a_balancer_and_no_other_cluster_accepts_it() {
    let (mut network, cluster) = (Network::default(), Cluster::start(3));
    let service = network.balancer(&cluster);
    for _ in 0..6 {
        let (code, _, why) = feed(&service, &["cluster", "raise-level"], b"");
        assert_eq!(code, Some(0), "{why}");
    }
    let request =
        Request::new(&cluster.member(0).http, "DELETE /api/v1/members/3").with_local_token();
    let reply = request.headers(["Otterkeeper-Cluster: 00"]).send().unwrap();
    assert_eq!(
        reply.json()["message"],
        "this request is meant for another cluster"
    );
}

#[test]
fn a_member_may_stop_only_if_writes_would_continue() {
    let mut cluster = Cluster::start(3);
    let leader = cluster.wait_for_leader();
    let (first, second) = ((leader + 1) % 3, (leader + 2) % 3);
    let server = cluster.member(leader).http.clone();
    let route = |number: usize| {
        let path = format!("/api/v1/members/{}/may-stop", number + 1);
        http(&server, "GET", &path).unwrap().0
    };
    says(&server, "cluster may-stop", 0, "any one member");
    cluster.kill(first);
    assert_eq!([second, leader, 8].map(route), [409, 409, 404]);
    wait_until(
        "the dead member may stop",
        || route(first),
        |code| *code == 204,
    );
    let command = format!("cluster may-stop {}", second + 1);
    says(
        &server,
        &command,
        1,
        &format!("member {} is not responding", first + 1),
    );
    cluster.run(first);
    says(&server, &format!("{command} --wait=1m"), 0, "may stop");
    cluster.kill(second);
    assert_eq!(feed(&server, &["create", "/still"], b"").0, Some(0));
    says(
        &cluster.member(second).http,
        "cluster may-stop",
        3,
        "no member answers",
    );
}

#[test]
fn a_starting_member_waits_for_running_voters_but_not_forever() {
    let (mut network, mut cluster) = (Network::default(), Cluster::prepare(3, &[]));
    // As with stale DNS, only member 1 can be dialled.
    let is_stale = Arc::new(AtomicBool::new(false));
    cluster.set_addresses(&[0, 1, 2].map(|number| {
        let (target, is_stale) = (cluster.member(number).http.clone(), Arc::clone(&is_stale));
        network.relay(move |_| {
            (number == 0 || !is_stale.load(Ordering::Relaxed)).then(|| target.clone())
        })
    }));
    cluster.run_all();
    cluster.wait_all();
    let (first, third) = (
        cluster.member(0).http.clone(),
        cluster.member(2).http.clone(),
    );
    let token = cluster.local_token(0);
    says(
        &first,
        &format!("cluster transfer 1 --admin-token={token}"),
        0,
        "",
    );
    let restart = |cluster: &mut Cluster, wait_ms: &str| {
        cluster.kill(2);
        is_stale.store(true, Ordering::Relaxed);
        cluster.run_with(2, |command| command.args(["--ready-wait-ms", wait_ms]));
    };

    restart(&mut cluster, "3600000");
    says(
        &first,
        "cluster may-stop 1",
        1,
        "members 2 and 3 cannot reach each other",
    );
    assert!(
        http(&third, "GET", "/readyz")
            .unwrap()
            .1
            .contains("running voters")
    );
    is_stale.store(false, Ordering::Relaxed);
    cluster.wait(2);

    restart(&mut cluster, "300");
    cluster.wait_for_log(2, "ready after --ready-wait-ms");
    cluster.wait(2);

    cluster.kill(1);
    restart(&mut cluster, "3600000");
    cluster.wait(2);
}

#[test]
fn distant_members_name_the_timeout_to_raise() {
    let mut network = Network::default();
    network.direction.set_delay(Duration::from_millis(200));
    let mut cluster = network.hidden_cluster(None);
    cluster.use_default_timers();
    cluster.run_all();
    cluster.wait_for_log(0, "set --election-min-ms to");
    (0..3).for_each(|number| cluster.kill(number));
    cluster.set_flags(vec!["--election-min-ms=2000".into()]);
    cluster.run_all();
    cluster.wait_all();
}
