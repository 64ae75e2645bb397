//! Where the leader and the clients are: distance, leader priorities and `cluster rebalance`.

use core::time::Duration;
use std::io::{ErrorKind, Read};
use std::net::TcpStream;
use std::process::Command;

use otterkeeper_rig::wire::{Jute, Wire};
use otterkeeper_tests::process::{Cluster, Process, binary, metric, wait_until};

use super::degraded::{run, wait_for_finding, with_links};

#[test]
fn a_far_leader_is_named_and_a_handover_avoids_it() {
    let Some((mut cluster, links)) = with_links() else {
        return;
    };
    for direction in [links.between(0, 1), links.between(0, 2)].concat() {
        direction.set_delay(Duration::from_millis(100));
    }
    cluster.run_all();
    cluster.wait_all();
    let servers = cluster.servers();
    let transfer = |id| {
        // The command may reach the leader through its relay.
        let command = format!(
            "cluster transfer {id} --admin-token={}",
            cluster.local_token(0)
        );
        wait_until(
            &command,
            || run(&servers, &command),
            |(code, _)| *code == Some(0),
        );
    };
    transfer(1);
    let advice = "run `otterkeeper cluster transfer ";
    wait_for_finding(
        &servers,
        &["warning", "the leader, member 1, needs 20", advice],
    );

    transfer(2);
    // Both followers then have the whole log, so that only their distance tells them apart.
    let durable = || [0, 1, 2].map(|number| metric(&cluster.member(number).http, "durable_index"));
    wait_until("the logs are equal", durable, |[a, b, c]| a == b && b == c);
    assert!(!wait_for_finding(&servers, &["member 2 at"]).is_empty());
    assert!(!run(&servers, "doctor").1.contains(advice));
    cluster.stop(1);
    assert_eq!(cluster.wait_for_leader(), 2);
}

#[test]
fn leadership_moves_to_the_highest_priority_and_a_transfer_warns_of_that() {
    let mut cluster = Cluster::prepare(3, &["--leader-priority={id}"]);
    cluster.run_all();
    cluster.wait_all();
    if cluster.wait_for_leader() == 2 {
        // Only a member that has not led lately takes over at once, and processes forget that.
        cluster.kill(2);
        (0..2).for_each(|number| cluster.kill(number));
        (0..2).for_each(|number| cluster.run(number));
        cluster.wait(0);
        cluster.run(2);
    }
    let servers = cluster.servers();
    // Writes let the members compare their disks.
    let write = || (run(&servers, "set / data").0, cluster.leader());
    wait_until("member 3 leads", write, |(_, leader)| *leader == Some(2));
    let logs = || cluster.log(0) + &cluster.log(1);
    wait_until("it is logged", logs, |logs| {
        logs.contains("to member 3, whose leader-priority is higher")
    });

    // Member 1 would pass the leadership on to member 2 at once.
    let (code, text) = run(&servers, "cluster transfer 2");
    assert!(
        code == Some(0) && text.contains("member 3 has a higher leader-priority"),
        "{text}"
    );
    assert_eq!(
        run(&servers, "cluster transfer 3"),
        (Some(0), "transferred\n".into())
    );
}

/// A client that moves on to the next of its servers when it is disconnected, as Java's does.
struct Client {
    servers: Vec<String>,
    connection: TcpStream,
    reconnects: usize,
}

impl Client {
    fn new(cluster: &Cluster, order: &[usize]) -> Self {
        let servers = Vec::from_iter(
            order
                .iter()
                .map(|number| cluster.member(*number).zk.clone()),
        );
        Self {
            connection: Self::connect(&servers[0]),
            servers,
            reconnects: 0,
        }
    }

    fn connect(server: &str) -> TcpStream {
        let connection = TcpStream::connect(server).unwrap();
        let _ = Wire::over(connection.try_clone().unwrap(), server)
            .unwrap()
            .connect(&Jute::hello(0, 600_000));
        connection.set_nonblocking(true).unwrap();
        connection
    }

    fn reconnect_if_closed(&mut self) {
        let read = self.connection.read(&mut [0]);
        if !read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            self.reconnects += 1;
            self.connection = Self::connect(&self.servers[self.reconnects % self.servers.len()]);
        }
    }
}

/// Runs `cluster rebalance` while the clients reconnect. Returns its success and its output.
fn rebalance(cluster: &Cluster, clients: &mut [Client]) -> (bool, String) {
    let attempt = || {
        let mut command = Command::new(binary());
        command.args(["cluster", "rebalance", "--server", &cluster.servers()]);
        let mut process = Process::logged("rebalance", &mut command);
        let poll = || {
            clients.iter_mut().for_each(Client::reconnect_if_closed);
            process.try_wait().unwrap()
        };
        let status = wait_until("it ends", poll, Option::is_some).unwrap();
        (status.success(), process.log())
    };
    // A loaded machine can make the cluster look unhealthy for a moment.
    wait_until("it runs", attempt, |(_, text)| {
        !text.contains("must not be moved")
    })
}

fn connections(cluster: &Cluster) -> [u64; 3] {
    [0, 1, 2].map(|number| metric(&cluster.member(number).http, "connections").unwrap())
}

#[test]
fn rebalancing_evens_out_clients_that_first_move_to_a_full_member() {
    let cluster = Cluster::start_with(3, &["--session-max-ms=600000"]);
    let orders = [[0, 1, 2]; 40].into_iter().chain([[1, 2, 0]; 20]);
    let mut clients = Vec::from_iter(orders.map(|order| Client::new(&cluster, &order)));
    let (_, status) = run(&cluster.servers(), "cluster status");
    let mut counts = Vec::from_iter(
        status
            .lines()
            .filter_map(|row| row.split_whitespace().last()),
    );
    counts.sort_unstable();
    assert_eq!(counts, ["0", "20", "40", "CONNECTIONS"], "{status}");
    let dry_run = || run(&cluster.servers(), "cluster rebalance --dry-run");
    let (_, plan) = wait_until("it is healthy", dry_run, |(code, _)| *code == Some(0));
    assert!(
        plan.starts_with("about 20 clients will see a reconnect"),
        "{plan}"
    );
    assert_eq!(connections(&cluster), [40, 20, 0]);

    let (is_done, text) = rebalance(&cluster, &mut clients);
    assert!(is_done, "{text}");
    assert_eq!(connections(&cluster), [20; 3]);
    assert_eq!(
        clients
            .iter()
            .filter(|client| client.reconnects > 0)
            .count(),
        20
    );
    let closed = metric(
        &cluster.member(0).http,
        "connections_closed_total{reason=\"rebalanced\"}",
    );
    assert_eq!(closed, Some(20));
    assert!(
        rebalance(&cluster, &mut clients)
            .1
            .contains("balanced already")
    );
}

#[test]
fn rebalancing_gives_up_on_clients_that_know_one_member() {
    let cluster = Cluster::start_with(3, &["--session-max-ms=600000"]);
    let mut clients = Vec::from_iter((0..30).map(|_| Client::new(&cluster, &[0])));
    let (is_done, text) = rebalance(&cluster, &mut clients);
    assert!(!is_done && text.contains("connection strings"), "{text}");
    let untouched = clients.iter().filter(|client| client.reconnects == 0);
    assert_eq!(untouched.count(), 10);
    let attempts = cluster.log(0).matches("an operator is rebalancing").count();
    assert!(
        clients
            .iter()
            .all(|client| client.reconnects <= 2 * attempts)
    );
}
