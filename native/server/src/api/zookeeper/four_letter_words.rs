//! Four-letter words. A connection whose first four bytes are such a word gets a text and is
//! closed. Monitoring agents parse these texts, so they equal ZooKeeper's exactly.

use core::fmt::{self, Write};

use otterkeeper_node::request::Identity;
use otterkeeper_node::service::acl::SUPER;

use crate::security::Security;
use crate::security::access_table::Access;
use crate::telemetry::zookeeper_metrics;

mod facts;
mod listing;

pub use facts::{Conf, Connection, Facts, Session};

use facts::Millis;
pub(super) use facts::MoreFacts;

/// Version in `srvr`, `mntr` and `envi`. It begins with the version of ZooKeeper whose protocol the
/// server speaks, because clients compare its digits. The Go client needs the date in this form.
pub const VERSION: &str = concat!(
    "3.9.5-otterkeeper-",
    env!("CARGO_PKG_VERSION"),
    ", built on 07/01/2026 00:00 UTC"
);

/// All words that the server can answer.
pub const ALL: &[&str] = &[
    "conf", "cons", "crst", "dirs", "dump", "envi", "hash", "isro", "mntr", "ruok", "srst", "srvr",
    "stat", "wchc", "wchp", "wchs",
];

/// The words that are answered by default: they change nothing, reveal no paths or sessions, and
/// are cheap.
const HARMLESS: &[&str] = &["envi", "isro", "mntr", "ruok", "srvr", "stat"];

/// ZooKeeper's words for tracing. They are recognised but never answered, because the server has no
/// such trace.
const OTHERS: &[&str] = &["gtmk", "stmk"];

const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";

/// The four-letter words that an operator allows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Allowed {
    words: Vec<String>,
    /// Whether the read-only `/commands` are answered even if their words are not.
    opens_commands: bool,
}

impl Allowed {
    /// Parses the value of `--four-letter-words`: words with commas between them. A `*` among them
    /// stands for all. As with ZooKeeper, `srvr` is always allowed, because its own scripts need
    /// it.
    #[must_use]
    pub fn parse(list: &str) -> Self {
        let listed = || list.split(',').map(str::trim);
        let words = if listed().any(|word| word == "*") {
            ALL.to_vec()
        } else {
            listed().collect()
        };
        let mut allowed = Self::of(&words);
        allowed.add("srvr");
        allowed
    }

    fn of(words: &[&str]) -> Self {
        Self {
            words: words.iter().map(|&word| word.to_owned()).collect(),
            opens_commands: false,
        }
    }

    pub(crate) const fn open_commands(&mut self, is_open: bool) {
        self.opens_commands = is_open;
    }

    pub(crate) const fn opens_commands(&self) -> bool {
        self.opens_commands
    }

    /// Allows one more word.
    pub(crate) fn add(&mut self, word: &str) {
        if !self.has(word) {
            self.words.push(word.to_owned());
        }
    }
}

impl Default for Allowed {
    fn default() -> Self {
        Self::of(HARMLESS)
    }
}

/// The four-letter word that the first bytes of a connection are, if any. As lengths, the ASCII
/// codes of all words exceed the limit of a packet.
pub fn recognise(bytes: [u8; 4]) -> Option<&'static str> {
    let mut known = ALL.iter().chain(OTHERS);
    known.find(|word| word.as_bytes() == bytes).copied()
}

impl Allowed {
    /// Whether the server answers this word.
    #[must_use]
    pub fn has(&self, word: &str) -> bool {
        Access::of_word(word).is_some() && self.words.iter().any(|one| one == word)
    }
}

/// The refusal of a word that `admin-only` keeps from a client with these verified identities. On
/// this port only a certificate makes an administrator, and not even that if administration has a
/// port of its own.
pub(super) fn refusal(word: &str, security: &Security, ids: &[Identity]) -> Option<String> {
    let part = Access::of_word(word)?.part()?;
    let is_administrator =
        security.admin_listen.is_none() && ids.iter().any(|id| id.scheme == SUPER);
    (security.closed.contains(&part) && !is_administrator).then(|| {
        format!("{word} is not executed because --admin-only reserves it for administrators.\n")
    })
}

/// The reply to a word, from these facts alone.
pub fn answer(word: &str, allowed: &Allowed, facts: impl FnOnce() -> Facts) -> String {
    answer_whole(word, allowed, || (facts(), MoreFacts::default()))
}

/// The text of `conf`.
pub(crate) fn settings_text(facts: Facts, listen_backlog: Option<i32>) -> String {
    let more = MoreFacts {
        listen_backlog,
        ..MoreFacts::default()
    };
    answer_whole("conf", &Allowed::of(&["conf"]), || (facts, more))
}

/// The reply to a word.
pub(super) fn answer_whole(
    word: &str,
    allowed: &Allowed,
    facts: impl FnOnce() -> (Facts, MoreFacts),
) -> String {
    if !allowed.has(word) {
        return format!("{word} is not executed because it is not in the whitelist.\n");
    }
    if word == "ruok" {
        return "imok".to_owned();
    }
    let (facts, more) = facts();
    let mut text = String::new();
    let written = match word {
        "envi" => environment(&mut text, &more),
        "isro" => text.write_str(match facts.mode {
            Some("read-only") => "ro",
            Some(_) => "rw",
            None => "null",
        }),
        _ if facts.mode.is_none() => writeln!(text, "{NOT_SERVING}"),
        "mntr" => monitor(&mut text, &facts, &more),
        "conf" => listing::conf(&mut text, &facts, more.listen_backlog),
        "cons" => listing::cons(&mut text, &facts),
        "dump" => listing::dump(&mut text, &facts),
        "dirs" => listing::dirs(&mut text, &facts),
        "wchc" => listing::wchc(&mut text, &facts),
        "wchp" => listing::wchp(&mut text, &facts),
        "wchs" => listing::wchs(&mut text, &facts),
        "crst" => writeln!(text, "Connection stats reset."),
        "srst" => writeln!(text, "Server stats reset."),
        "hash" => writeln!(text, "{:x}: {:x}", facts.zxid, facts.digest),
        "stat" => server(&mut text, &facts, &more, listing::clients),
        _ => server(&mut text, &facts, &more, |_, _| Ok(())),
    };
    debug_assert!(written.is_ok(), "a String takes any text");
    text
}

fn server(
    text: &mut String,
    facts: &Facts,
    more: &MoreFacts,
    clients: impl Fn(&mut String, &Facts) -> fmt::Result,
) -> fmt::Result {
    writeln!(text, "Zookeeper version: {VERSION}")?;
    if facts.mode == Some("read-only") {
        writeln!(text, "READ-ONLY mode; serving only read-only clients")?;
    }
    clients(text, facts)?;
    let (least, mean, most) = facts.latency_us;
    writeln!(
        text,
        "Latency min/avg/max: {}/{}/{}",
        least / 1_000,
        Millis(mean),
        most.div_ceil(1_000)
    )?;
    writeln!(text, "Received: {}", facts.received)?;
    writeln!(text, "Sent: {}", facts.sent)?;
    writeln!(text, "Connections: {}", facts.connections.len())?;
    writeln!(text, "Outstanding: {}", facts.outstanding)?;
    writeln!(text, "Zxid: {:#x}", facts.zxid)?;
    writeln!(text, "Mode: {}", facts.mode.unwrap_or("unknown"))?;
    writeln!(text, "Node count: {}", facts.znodes)?;
    match (facts.mode, more.proposal_bytes) {
        (Some("leader"), Some((last, least, most))) => {
            writeln!(text, "Proposal sizes last/min/max: {last}/{least}/{most}")
        }
        (Some("leader"), None) => writeln!(text, "Proposal sizes last/min/max: -1/-1/-1"),
        _ => Ok(()),
    }
}

fn monitor(text: &mut String, facts: &Facts, more: &MoreFacts) -> fmt::Result {
    let mut line = |key: &str, value: &dyn fmt::Display| writeln!(text, "zk_{key}\t{value}");
    let (least, mean, most) = facts.latency_us;
    line("version", &VERSION)?;
    line("server_state", &facts.mode.unwrap_or("unknown"))?;
    // A member that is not in sync with its leader has no mode, and gives no values.
    match facts.mode {
        Some("leader") => line("peer_state", &"leading - broadcast")?,
        Some("follower") => line("peer_state", &"following - broadcast")?,
        Some("observer") => line("peer_state", &"observing - broadcast")?,
        _ => {}
    }
    line("avg_latency", &Millis(mean))?;
    line("max_latency", &most.div_ceil(1_000))?;
    line("min_latency", &(least / 1_000))?;
    line("packets_received", &facts.received)?;
    line("packets_sent", &facts.sent)?;
    line("num_alive_connections", &facts.connections.len())?;
    line("outstanding_requests", &facts.outstanding)?;
    line("uptime", &facts.uptime_ms)?;
    line("znode_count", &facts.znodes)?;
    line("watch_count", &facts.watches)?;
    line("ephemerals_count", &facts.ephemerals)?;
    line("approximate_data_size", &facts.data_bytes)?;
    line("global_sessions", &facts.sessions)?;
    line("local_sessions", &0)?;
    line("quorum_size", &facts.quorum_size)?;
    line("open_file_descriptor_count", &more.files.0)?;
    line("max_file_descriptor_count", &more.files.1)?;
    if let Some((learners, synced)) = facts.learners {
        line("learners", &learners)?;
        line("synced_followers", &synced)?;
        line("synced_observers", &more.synced_observers)?;
        line("pending_syncs", &more.pending_syncs)?;
        line("synced_non_voting_followers", &0)?;
        line("leader_uptime", &more.role_ms)?;
        let sizes = more.proposal_bytes.map(<[u64; 3]>::from);
        let sizes = sizes.map_or([-1; 3], |sizes| sizes.map(u64::cast_signed));
        for (which, size) in ["last", "min", "max"].into_iter().zip(sizes) {
            line(&format!("{which}_proposal_size"), &size)?;
        }
    }
    for (name, value) in zookeeper_metrics::counters() {
        line(name, &value)?;
    }
    for summary in zookeeper_metrics::summaries() {
        let (name, (count, sum_us)) = (summary.name, summary.totals());
        line(&format!("avg_{name}"), &Millis(sum_us / count.max(1)))?;
        line(&format!("cnt_{name}"), &count)?;
        line(&format!("sum_{name}"), &(sum_us / 1_000))?;
    }
    Ok(())
}

fn environment(text: &mut String, more: &MoreFacts) -> fmt::Result {
    writeln!(text, "Environment:")?;
    writeln!(text, "zookeeper.version={VERSION}")?;
    writeln!(text, "host.name={}", more.host)?;
    writeln!(text, "os.name={}", std::env::consts::OS)?;
    writeln!(text, "os.arch={}", std::env::consts::ARCH)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts() -> Facts {
        let connection = Connection {
            address: "127.0.0.1:5000".into(),
            queued: 0,
            received: 5,
            sent: 6,
            ..Connection::default()
        };
        Facts {
            mode: Some("follower"),
            zxid: 0x1f,
            znodes: 4,
            latency_us: (0, 500, 12_300),
            received: 5,
            sent: 6,
            connections: vec![connection],
            ..Facts::default()
        }
    }

    fn check(word: &str, expected: &str) {
        assert_eq!(answer(word, &Allowed::default(), facts), expected);
    }

    #[test]
    fn texts_are_zookeepers() {
        check("ruok", "imok");
        check("isro", "rw");
        let version = concat!(
            "Zookeeper version: 3.9.5-otterkeeper-",
            env!("CARGO_PKG_VERSION"),
            ", built on 07/01/2026 00:00 UTC\n"
        );
        let clients = "Clients:\n /127.0.0.1:5000[1](queued=0,recved=5,sent=6)\n\n";
        let rest = "Latency min/avg/max: 0/0.5/13\nReceived: 5\nSent: 6\nConnections: 1\n\
                    Outstanding: 0\nZxid: 0x1f\nMode: follower\nNode count: 4\n";
        check("srvr", &format!("{version}{rest}"));
        check("stat", &format!("{version}{clients}{rest}"));
        check(
            "conf",
            "conf is not executed because it is not in the whitelist.\n",
        );
        assert!(answer("mntr", &Allowed::default(), facts).contains("zk_server_state\tfollower\n"));
    }

    #[test]
    fn the_whitelist_rules() {
        let mut only = Allowed::parse("conf, isro");
        assert_eq!(answer("isro", &only, facts), "rw");
        let refused = "ruok is not executed because it is not in the whitelist.\n";
        assert_eq!(answer("ruok", &only, facts), refused);
        // ZooKeeper's own scripts ask for it.
        assert!(only.has("srvr") && Allowed::parse("").has("srvr"));
        only.add("ruok");
        assert!(only.has("ruok"));
        let all = Allowed::parse("ruok,*");
        assert_eq!(answer("srst", &all, facts), "Server stats reset.\n");
        assert_eq!(answer("crst", &all, facts), "Connection stats reset.\n");
        assert_eq!(answer("hash", &all, facts), "1f: 0\n");
        assert!(!all.has("gtmk"));
    }

    #[test]
    fn a_leader_shows_its_proposals_and_its_peers() {
        let more = |proposal_bytes| MoreFacts {
            files: (40, 1_024),
            synced_observers: 1,
            pending_syncs: 3,
            proposal_bytes,
            role_ms: 9,
            listen_backlog: None,
            host: "keeper".into(),
        };
        let say = |word, mode, proposals| {
            let facts = Facts {
                mode: Some(mode),
                learners: Some((3, 2)),
                latency_us: (0, 725, 800),
                ..Facts::default()
            };
            answer_whole(word, &Allowed::default(), || (facts, more(proposals)))
        };
        let ends = |text: String, end: &str| assert!(text.ends_with(end), "{text}");
        let count = "Mode: leader\nNode count: 0\nProposal sizes last/min/max:";
        ends(say("srvr", "leader", None), &format!("{count} -1/-1/-1\n"));
        let sizes = Some((36, 32, 1_000));
        ends(
            say("stat", "leader", sizes),
            &format!("{count} 36/32/1000\n"),
        );
        ends(say("srvr", "observer", sizes), "Node count: 0\n");
        let text = say("mntr", "leader", None);
        for line in [
            "avg_latency\t0.725",
            "max_latency\t1",
            "open_file_descriptor_count\t40",
            "max_file_descriptor_count\t1024",
            "learners\t3",
            "synced_followers\t2",
            "synced_observers\t1",
            "pending_syncs\t3",
            "peer_state\tleading - broadcast",
            "leader_uptime\t9",
            "max_proposal_size\t-1",
        ] {
            assert!(text.contains(&format!("\nzk_{line}\n")), "{line}: {text}");
        }
        let read_only = say("srvr", "read-only", None);
        assert!(read_only.contains("\nREAD-ONLY mode; serving only read-only clients\nLatency"));
        assert!(say("envi", "leader", None).contains("\nhost.name=keeper\n"));
    }

    #[test]
    fn without_a_leader_it_says_so() {
        let idle = Facts::default;
        assert_eq!(answer("isro", &Allowed::default(), idle), "null");
        assert_eq!(
            answer("srvr", &Allowed::default(), idle),
            format!("{NOT_SERVING}\n")
        );
    }

    #[test]
    fn every_word_has_a_row_in_the_access_table() {
        let mut rows: Vec<&str> = crate::security::access_table::WORDS
            .iter()
            .map(|row| row.0)
            .collect();
        rows.sort_unstable();
        assert_eq!(rows, ALL);
    }

    #[test]
    fn words_differ_from_lengths() {
        assert_eq!(recognise(*b"ruok"), Some("ruok"));
        assert_eq!(recognise(*b"hash"), Some("hash"));
        assert_eq!(recognise(*b"nope"), None);
        assert_eq!(recognise([0, 0, 0, 44]), None);
    }
}
