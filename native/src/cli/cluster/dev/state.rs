//! What the supervisor knows about its cluster. Its tasks share this state, and wait for changes of
//! it.

use core::cmp::Reverse;
use core::net::SocketAddr;
use std::time::Instant;

use otterkeeper_api::dev::{self as api, ClientName, NodeState, Status};
use otterkeeper_server::api::http::Refusal;
use tokio::sync::watch;

use super::ledger::Ledger;

pub(super) type Shared = watch::Sender<Cluster>;

pub(super) struct Cluster {
    pub(super) phase: Phase,
    pub(super) nodes: Vec<Node>,
    groups: Vec<Vec<usize>>,
    pub(super) demo: Option<Ledger>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Starting,
    Ready,
    Stopping,
}

pub(super) struct Node {
    /// Where it listens for HTTP.
    pub(super) http: SocketAddr,
    /// Where it listens for ZooKeeper clients.
    pub(super) zk: SocketAddr,
    /// Whether the supervisor has killed its latest process.
    pub(super) was_killed: bool,
    pub(super) status: api::Node,
}

impl Node {
    /// The HTTP address to connect to.
    pub(super) fn address(&self) -> SocketAddr {
        reachable(self.http)
    }

    pub(super) fn is_running(&self) -> bool {
        self.status.state == NodeState::Running
    }

    /// Whether the process has ended by itself.
    pub(super) const fn has_exited(&self) -> bool {
        self.status.pid.is_none() && !self.was_killed
    }
}

impl Cluster {
    /// A cluster whose nodes have these HTTP and ZooKeeper addresses, and have not been started.
    pub(super) fn new(addresses: Vec<(SocketAddr, SocketAddr)>) -> Self {
        let node = |(id, (http, zk))| Node {
            http,
            zk,
            was_killed: false,
            status: api::Node {
                id,
                ..api::Node::default()
            },
        };
        Self {
            phase: Phase::Starting,
            groups: vec![(1..=addresses.len()).collect()],
            nodes: (1..).zip(addresses).map(node).collect(),
            demo: None,
        }
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = usize> + use<> {
        1..=self.nodes.len()
    }

    pub(super) fn node(&self, id: usize) -> &Node {
        &self.nodes[id - 1]
    }

    pub(super) fn node_mut(&mut self, id: usize) -> &mut Node {
        &mut self.nodes[id - 1]
    }

    /// Checks an id from a request.
    pub(super) fn check_id(&self, id: usize) -> Result<usize, Refusal> {
        let count = self.nodes.len();
        let why = || format!("there is no node {id}: node IDs range from 1 to {count}");
        let known = self.ids().find(|known| *known == id);
        known.ok_or_else(|| Refusal::bad_request(why()))
    }

    pub(super) fn refuse_if_stopping(&self) -> Result<(), Refusal> {
        match self.phase {
            Phase::Stopping => Err(Refusal::unavailable("the cluster is stopping")),
            Phase::Starting | Phase::Ready => Ok(()),
        }
    }

    pub(super) fn leader(&self) -> Option<usize> {
        api::leader(self.nodes.iter().map(|node| &node.status))
    }

    pub(super) fn set_state(&mut self, id: usize, state: NodeState) {
        let node = &mut self.node_mut(id).status;
        if node.state != state {
            (node.state, node.role, node.leader) = (state, None, None);
            self.changed(state != NodeState::Running);
        }
    }

    pub(super) fn are_linked(&self, one: usize, other: usize) -> bool {
        let has_both = |group: &Vec<usize>| group.contains(&one) && group.contains(&other);
        self.groups.iter().any(has_both)
    }

    /// Splits the network into these groups. The nodes that they leave out form one more.
    pub(super) fn split(&mut self, mut groups: Vec<Vec<usize>>) -> Result<(), Refusal> {
        if groups.is_empty() || groups.iter().any(Vec::is_empty) {
            let why = "a split needs groups, each with at least one node";
            return Err(Refusal::bad_request(why));
        }
        let mut rest: Vec<usize> = self.ids().collect();
        for &id in groups.iter().flatten() {
            if !rest.contains(&self.check_id(id)?) {
                return Err(Refusal::bad_request(format!("node {id} is listed twice")));
            }
            rest.retain(|other| *other != id);
        }
        groups.extend((!rest.is_empty()).then_some(rest));
        groups.iter_mut().for_each(|group| group.sort_unstable());
        self.set_groups(groups);
        Ok(())
    }

    /// The largest minority that contains this node.
    pub(super) fn minority_with(&self, id: usize) -> Vec<usize> {
        let size = ((self.nodes.len() - 1) / 2).max(1);
        let others = self.ids().filter(|other| *other != id);
        [id].into_iter().chain(others).take(size).collect()
    }

    pub(super) fn rejoin(&mut self) {
        self.set_groups(vec![self.ids().collect()]);
    }

    fn set_groups(&mut self, groups: Vec<Vec<usize>>) {
        if self.groups != groups {
            self.groups = groups;
            self.changed(1 < self.groups.len());
        }
    }

    /// Tells the demo of a fault or a repair.
    fn changed(&mut self, is_fault: bool) {
        match &mut self.demo {
            Some(demo) if is_fault => demo.note_fault(),
            Some(demo) => demo.note_repair(),
            None => {}
        }
        self.place_clients();
    }

    /// The group with the most running nodes, which is the majority if there is one.
    fn main_group(&self) -> &[usize] {
        let running = |id: &&usize| self.node(**id).is_running();
        let size = |group: &&Vec<usize>| (group.iter().filter(running).count(), group.len());
        self.groups.iter().max_by_key(size).map_or(&[], |ids| ids)
    }

    /// The running nodes, those first that are most likely to serve a request.
    pub(super) fn serving_order(&self) -> Vec<&Node> {
        let main = self.main_group();
        let mut nodes: Vec<&Node> = self.nodes.iter().filter(|n| n.is_running()).collect();
        nodes.sort_by_key(|Node { status, .. }| {
            (!main.contains(&status.id), status.leader.is_none())
        });
        nodes
    }

    /// Keeps demo client A in the main group and, during a split, B outside it. A client moves only
    /// if it has to.
    pub(super) fn place_clients(&mut self) {
        let Some(demo) = &self.demo else { return };
        let main = self.main_group();
        let choose = |name, is_in_main: bool, taken: usize| {
            let rank = |id: &usize| {
                let node = self.node(*id);
                let (stays, answers) = (*id == demo.node(name), node.status.role.is_some());
                (
                    node.is_running(),
                    stays,
                    answers,
                    *id != taken,
                    Reverse(*id),
                )
            };
            let side = self.ids().filter(|id| main.contains(id) == is_in_main);
            side.max_by_key(rank).expect("no group is empty")
        };
        let a = choose(ClientName::A, true, demo.node(ClientName::B));
        let b = choose(ClientName::B, self.groups.len() == 1, a);
        if let Some(demo) = &mut self.demo {
            demo.place([a, b]);
        }
    }

    pub(super) fn status(&self) -> Status {
        Status {
            nodes: self.nodes.iter().map(|node| node.status.clone()).collect(),
            groups: self.groups.clone(),
            demo: self.demo.as_ref().map(|demo| demo.status(Instant::now())),
        }
    }
}

/// Changes the state, and wakes the tasks that wait for a change.
pub(super) fn update<T>(shared: &Shared, change: impl FnOnce(&mut Cluster) -> T) -> T {
    let mut result = None;
    shared.send_modify(|cluster| result = Some(change(cluster)));
    result.expect("the closure has run")
}

/// Waits until `find` finds something.
pub(super) async fn wait_for<T>(shared: &Shared, find: impl Fn(&Cluster) -> Option<T>) -> T {
    let mut changes = shared.subscribe();
    loop {
        if let Some(found) = find(&changes.borrow_and_update()) {
            return found;
        }
        changes.changed().await.expect("`shared` is a sender");
    }
}

/// Waits until a condition holds.
pub(super) async fn until(shared: &Shared, holds: impl Fn(&Cluster) -> bool) {
    wait_for(shared, |cluster| holds(cluster).then_some(())).await;
}

/// The address at which this machine reaches a listening socket.
pub(super) fn reachable(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(match address {
            SocketAddr::V4(_) => core::net::Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => core::net::Ipv6Addr::LOCALHOST.into(),
        });
    }
    address
}

#[cfg(test)]
mod tests {
    use super::*;

    fn running(count: usize) -> Cluster {
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        let mut cluster = Cluster::new(vec![(address, address); count]);
        cluster.demo = Some(Ledger::new("/demo".into(), Instant::now()));
        for id in cluster.ids() {
            cluster.set_state(id, NodeState::Running);
        }
        cluster
    }

    #[test]
    fn a_split_puts_each_node_in_one_group() {
        let mut cluster = running(5);
        cluster.split(vec![vec![4, 2], vec![5]]).unwrap();
        for wrong in [
            vec![],
            vec![vec![]],
            vec![vec![0]],
            vec![vec![6]],
            vec![vec![1], vec![1]],
        ] {
            assert!(cluster.split(wrong.clone()).is_err(), "{wrong:?}");
        }
        assert_eq!(cluster.groups, [vec![2, 4], vec![5], vec![1, 3]]);
        assert!(cluster.are_linked(1, 3) && !cluster.are_linked(4, 5));
    }

    #[test]
    fn the_default_minority_cannot_elect_a_leader() {
        for (count, size) in [(2, 1), (3, 1), (4, 1), (5, 2), (9, 4)] {
            let minority = running(count).minority_with(2);
            assert!(minority.len() == size && minority.contains(&2), "{count}");
        }
    }

    #[test]
    fn clients_take_opposite_sides_and_avoid_dead_nodes() {
        let mut cluster = running(5);
        let places = |cluster: &Cluster| {
            [ClientName::A, ClientName::B].map(|name| cluster.demo.as_ref().unwrap().node(name))
        };
        cluster.split(vec![vec![1, 2]]).unwrap();
        assert_eq!(places(&cluster), [3, 1]);
        cluster.set_state(1, NodeState::Killed);
        cluster.set_state(3, NodeState::Paused);
        assert_eq!(places(&cluster), [4, 2]);
        assert_eq!(cluster.serving_order()[0].status.id, 4);
    }
}
