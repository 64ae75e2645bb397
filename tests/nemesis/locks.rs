//! One lock, one holder, as real clients see it. `contenders.py` runs kazoo clients that compete
//! for a lock, and records when each of them believes that it holds the lock and is connected.

use core::ops::Range;
use std::io::{BufRead, BufReader, Write};
use std::process::{ChildStdout, Stdio};

use otterkeeper_tests::process::{Cluster, Process};
use serde_json::Value;

use super::history::{Colour, History};

/// How long a client stays exempt after it was frozen, in microseconds: one session timeout. It may
/// first read a pong that waited in its socket, and then needs its read timeout to notice that the
/// server is silent.
const THAW_US: u64 = 4_000_000;

/// The running clients.
pub(super) struct Contenders {
    process: Process,
    replies: BufReader<ChildStdout>,
    history: History,
    /// When the clients' clock started, on the clock of `history`.
    zero: u64,
}

impl Contenders {
    /// Starts one client for each member.
    pub(super) fn start(cluster: &Cluster, history: &History) -> Self {
        let mut command = cluster.python("nemesis/contenders.py");
        command.arg(cluster.zk_hosts());
        let mut process = Process::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()));
        let replies = BufReader::new(process.stdout.take().expect("it is piped"));
        let mut contenders = Self {
            process,
            replies,
            history: history.clone(),
            zero: 0,
        };
        assert_eq!(contenders.reply(), "ready");
        contenders.zero = history.now();
        contenders
    }

    /// Returns when a client that prefers the first of these servers holds the lock. It keeps it
    /// until `release`.
    pub(super) fn hold(&mut self, servers: &str) {
        let reply = self.ask(&format!("hold {servers}"));
        assert_eq!(reply, "held", "a client gets the lock at {servers}");
    }

    pub(super) fn release(&mut self) {
        assert_eq!(self.ask("release"), "released");
    }

    /// Stops the clients, draws their intervals, and returns them.
    pub(super) fn finish(mut self) -> Record {
        let report: Value = serde_json::from_str(&self.ask("report")).expect("it is JSON");
        let number = |value: &Value| value.as_u64().expect("it is a number");
        let span = |from, to| self.zero + number(from)..self.zero + number(to);
        let list = |name: &str| report[name].as_array().expect("it is a list").iter();
        let holds = list("holds").map(|hold| Hold {
            client: number(&hold["client"]),
            token: number(&hold["token"]),
            time: span(&hold["from"], &hold["to"]),
        });
        let record = Record {
            holds: holds.collect(),
            frozen: list("frozen").map(|gap| span(&gap[0], &gap[1])).collect(),
        };
        let draw = |lane: &str, time: &Range<u64>, colour, text: &str| {
            self.history
                .draw(lane, (time.start, time.end), colour, text);
        };
        for hold in &record.holds {
            let lane = format!("holder {}", hold.client);
            let text = format!("token {}", hold.token);
            draw(&lane, &hold.time, Colour::Done, &text);
        }
        for gap in &record.frozen {
            draw("holders frozen", gap, Colour::Fault, "frozen");
        }
        record
    }

    fn ask(&mut self, command: &str) -> String {
        let input = self.process.stdin.as_mut().expect("it is piped");
        writeln!(input, "{command}").expect("the clients run");
        self.reply()
    }

    fn reply(&mut self) -> String {
        let line = (&mut self.replies).lines().next();
        line.expect("the clients run").expect("it is text")
    }
}

/// An interval in which a client believed that it held the lock and was connected.
#[derive(Clone, Debug)]
struct Hold {
    client: u64,
    /// The fencing token: the zxid that created the client's lock znode.
    token: u64,
    /// In microseconds.
    time: Range<u64>,
}

/// What the clients recorded.
pub(super) struct Record {
    /// In the order in which they began.
    holds: Vec<Hold>,
    /// Gaps in the clients' own timer. They share one process, so they are starved together.
    frozen: Vec<Range<u64>>,
}

impl Record {
    /// How often the lock went from one client to another.
    pub(super) fn handovers(&self) -> u64 {
        let pairs = self.holds.windows(2);
        pairs.filter(|two| two[0].client != two[1].client).count() as u64
    }

    /// How often the machine starved the clients.
    pub(super) fn freezes(&self) -> u64 {
        self.frozen.len() as u64
    }

    /// Returns all violations in a run of this many seconds.
    pub(super) fn judge(&self, seconds: u64) -> Vec<String> {
        let mut wrong = Vec::new();
        let holds = self.holds_while_running();
        // Of the earlier intervals, the one that ends last and the one with the highest token.
        let (mut latest, mut highest) = (None::<&Hold>, None::<&Hold>);
        for hold in &holds {
            if let Some(other) = latest.filter(|other| hold.time.start < other.time.end) {
                wrong.push(format!("two holders: {other:?} and {hold:?}"));
            }
            if let Some(other) = highest.filter(|other| !hold.may_follow(other)) {
                wrong.push(format!("the token did not grow: {other:?}, then {hold:?}"));
            }
            let with = |other: Option<_>| other.into_iter().chain([hold]);
            latest = with(latest).max_by_key(|hold| hold.time.end);
            highest = with(highest).max_by_key(|hold| hold.token);
        }
        // One stale holder overlaps with hundreds of others.
        wrong.truncate(5);
        let handovers = self.handovers();
        if handovers < seconds / 4 {
            wrong.push(format!(
                "the lock changed hands only {handovers} times in {seconds} s"
            ));
        }
        wrong
    }

    /// The intervals without the times in which a frozen client is exempt, in the order in which
    /// they begin.
    fn holds_while_running(&self) -> Vec<Hold> {
        let mut holds = self.holds.clone();
        for gap in &self.frozen {
            let around = |hold: &Hold| {
                let Range { start, end } = hold.time;
                let parts = [start..end.min(gap.start), start.max(gap.end + THAW_US)..end];
                parts.map(|time| Hold { time, ..*hold })
            };
            let parts = holds.iter().flat_map(around);
            holds = parts.filter(|hold| !hold.time.is_empty()).collect();
        }
        holds.sort_by_key(|hold| hold.time.start);
        holds
    }
}

impl Hold {
    /// A token repeats only when its holder has reconnected.
    fn may_follow(&self, earlier: &Self) -> bool {
        earlier.token < self.token || (earlier.token, earlier.client) == (self.token, self.client)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges intervals of (client, token, from, to) and gaps of (from, to), with times in
    /// milliseconds.
    fn judge(holds: &[(u64, u64, u64, u64)], frozen: &[(u64, u64)], seconds: u64) -> String {
        let span = |from: u64, to: u64| from * 1_000..to * 1_000;
        let holds = holds.iter().map(|&(client, token, from, to)| Hold {
            client,
            token,
            time: span(from, to),
        });
        let record = Record {
            holds: holds.collect(),
            frozen: frozen.iter().map(|&(from, to)| span(from, to)).collect(),
        };
        record.judge(seconds).join("\n")
    }

    #[test]
    fn turns_and_reconnects_are_fine() {
        let holds = [
            (0, 5, 0, 10),
            (1, 6, 10, 20),
            (1, 6, 30, 40),
            (0, 9, 41, 50),
        ];
        assert_eq!(judge(&holds, &[], 8), "");
    }

    #[test]
    fn every_overlap_is_noticed() {
        let wrong = judge(&[(0, 5, 0, 11), (1, 6, 10, 20)], &[], 0);
        assert!(wrong.starts_with("two holders"), "{wrong}");
        // The third interval overlaps the first one, but not its neighbour.
        let wrong = judge(&[(0, 5, 0, 90), (1, 6, 10, 20), (2, 7, 30, 40)], &[], 0);
        assert_eq!(wrong.matches("two holders").count(), 2, "{wrong}");
    }

    #[test]
    fn a_token_that_does_not_grow_is_noticed() {
        for (client, token) in [(2, 6), (2, 4), (1, 4), (0, 5)] {
            let holds = [(0, 5, 0, 10), (1, 6, 10, 20), (client, token, 30, 40)];
            let wrong = judge(&holds, &[], 0);
            assert!(wrong.starts_with("the token did not grow"), "{wrong}");
        }
    }

    #[test]
    fn a_frozen_client_is_exempt_until_it_could_have_noticed() {
        let frozen = [(1_000, 7_000)];
        let overlap = |from, to| judge(&[(0, 5, 0, to), (1, 6, from, to)], &frozen, 0);
        assert_eq!(overlap(6_000, 11_000), "");
        assert!(overlap(6_000, 11_001).starts_with("two holders"));
        assert!(overlap(999, 11_000).starts_with("two holders"));
    }

    #[test]
    fn a_lock_that_hardly_changes_hands_is_noticed() {
        let wrong = judge(&[(0, 5, 0, 10), (0, 6, 10, 20), (1, 7, 20, 30)], &[], 30);
        assert!(wrong.contains("only 1 times"), "{wrong}");
    }
}
