//! Rarer interventions that the page offers as buttons. Each is a script line with the key of its
//! name.

use otterkeeper_sim::base::id::NodeId;

use crate::state::Model;

impl Model {
    /// What can be done to a node.
    pub fn node_lines(&self, id: NodeId) -> Vec<(&'static str, String)> {
        let sim = self.sim();
        let usual = sim.settings().disk;
        let (min, max) = (usual.min.0, usual.max.0);
        let is_usual = sim.disk(id).is_none_or(|disk| disk.profile == usual);
        let mut lines = vec![
            if is_usual {
                ("fault-disk-slow", format!("slow-disk {id} 80ms..160ms"))
            } else {
                (
                    "fault-disk-usual",
                    format!("slow-disk {id} {min}us..{max}us"),
                )
            },
            ("fault-tail", format!("crash {id} keep 0")),
            ("fault-clock-fast", format!("clock-rate {id} 1040")),
            ("fault-clock-slow", format!("clock-rate {id} 960")),
            ("fault-clock-true", format!("clock-rate {id} 1000")),
            ("fault-clock-jump", format!("clock-jump {id} 1s")),
            ("fault-copy", format!("copy-disk {id}")),
            ("fault-put-back", format!("put-back-disk {id}")),
        ];
        lines.extend(self.membership_line(id));
        lines
    }

    /// Adds a node to the voters, or removes it.
    fn membership_line(&self, id: NodeId) -> Option<(&'static str, String)> {
        let leader = self.leader()?;
        let configuration = self.sim().node(leader)?.configuration();
        let mut voters: Vec<NodeId> = configuration.voters().collect();
        let key = match voters.iter().position(|voter| *voter == id) {
            Some(place) => {
                voters.remove(place);
                "fault-remove"
            }
            None => {
                voters.push(id);
                "fault-add"
            }
        };
        let voters: Vec<String> = voters.iter().map(NodeId::to_string).collect();
        let line = format!("members {leader} to {}", voters.join(","));
        (!voters.is_empty()).then_some((key, line))
    }

    /// What can be done to one direction of a link.
    pub fn link_lines(&self, from: NodeId, to: NodeId) -> Vec<(&'static str, String)> {
        let on = format!("{from}->{to}");
        let usual = self.sim().settings().link;
        let (min, max) = (usual.delay_min.0, usual.delay_max.0);
        vec![
            ("fault-lossy", format!("loss {on} 300")),
            ("fault-late", format!("delay {on} 60ms..180ms")),
            ("fault-twice", format!("duplicates {on} 300")),
            ("fault-shuffled", format!("reorder {on} 300")),
            if !self.sim().link(from, to).clogged {
                ("fault-clog", format!("clog {on}"))
            } else {
                ("fault-unclog", format!("unclog {on}"))
            },
            (
                "fault-usual",
                format!("loss {on} 0;duplicates {on} 0;reorder {on} 0;delay {on} {min}us..{max}us"),
            ),
        ]
    }
}
