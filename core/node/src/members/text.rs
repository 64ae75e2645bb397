//! ZooKeeper's text format for members, as its `reconfig` accepts it and `/zookeeper/config` shows
//! it: `server.3=HOST:PORT:PORT:observer;[CLIENTHOST:]CLIENTPORT`.
//!
//! ZooKeeper's servers have a second port, for elections. Otterkeeper's members need none, but
//! ZooKeeper's clients refuse a line in which both ports are equal. Some of those clients also
//! connect to the addresses after the semicolon instead of their configured ones. So each client
//! gets its own version of the text, derived from the stored one. In the stored text, a client
//! address that an operator has named starts with the election port: `3888@zk1.example:2181`.
//! Without that prefix, it is just the address that the member listens on.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Change, Configuration, Member, MemberRole};
use crate::base::id::{NodeId, ReplicaId};

/// The client host of a member for which only the port is given, as ZooKeeper writes it.
const ANYWHERE: &str = "0.0.0.0";
/// Separates the election port from a client address that an operator has named.
const NAMED: char = '@';

/// The clients that read the text of `/zookeeper/config`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reader {
    /// Clients of ZooKeeper's protocol. They get the addresses that an operator has named for them,
    /// and none as long as a voter has no such address: a client that follows the text would lose
    /// that voter.
    ZooKeeper,
    /// The client of ZooKeeper's protocol whose `reconfig` has made the text. It gets every named
    /// address.
    Reconfig,
    /// All other clients. They get the address of every member that serves ZooKeeper's clients.
    Otterkeeper,
}

/// An address that an operator has named for ZooKeeper's clients, in the form of
/// [`Member::clients`].
#[must_use]
pub fn named(address: &str) -> String {
    named_with_election_port(0, address)
}

/// As [`named`], with the second port that the member's line shows to ZooKeeper's clients.
#[must_use]
pub fn named_with_election_port(port: u16, address: &str) -> String {
    format!("{port}{NAMED}{address}")
}

/// Whether [`Member::clients`] holds an address that an operator has named for ZooKeeper's clients.
#[must_use]
pub fn is_named(clients: &str) -> bool {
    clients.contains(NAMED)
}

/// The text of `/zookeeper/config` for a reader.
#[must_use]
pub fn shown(text: &str, reader: Reader) -> String {
    let is_voter = |line: &&str| line.contains(":participant");
    let has_all = || text.split('\n').filter(is_voter).all(is_named);
    let is_listed = reader == Reader::Reconfig || reader == Reader::ZooKeeper && has_all();
    let line = |line: &str| {
        let (peers, clients) = line.split_once(';').unwrap_or((line, ""));
        let (election, address) = clients.split_once(NAMED).unwrap_or(("", clients));
        let mut parts = peers.rsplitn(3, ':');
        match (reader, parts.next(), parts.next(), parts.next()) {
            (Reader::ZooKeeper | Reader::Reconfig, Some(role), Some(port), Some(start)) => {
                let other = if port == "0" { "1" } else { "0" };
                let is_free = !election.is_empty() && election != port;
                let election = if is_free { election } else { other };
                let is_listed = is_listed && is_named(clients);
                let address = if is_listed { address } else { "" };
                joined(&format!("{start}:{election}:{role}"), address)
            }
            _ => joined(peers, address),
        }
    };
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

fn joined(peers: &str, clients: &str) -> String {
    match clients {
        "" => String::from(peers),
        _ => format!("{peers};{clients}"),
    }
}

/// The text of a `reconfig` in which the addresses for clients count as named. An address that a
/// member has already stays as it is, because a list of all members may repeat what
/// `/zookeeper/config` shows.
pub(crate) fn with_named_clients(text: &str, members: &Configuration) -> String {
    let rewrite = |piece: &str| {
        let line = piece.trim_end_matches([',', '\n']);
        let (Some((member, election)), Some((peers, _))) =
            (server(line.trim()), line.split_once(';'))
        else {
            return String::from(piece);
        };
        let known = members.member(member.id);
        if is_named(&member.clients) || known.is_some_and(|own| own.clients == member.clients) {
            return String::from(piece);
        }
        let end = &piece[line.len()..];
        format!("{peers};{election}{NAMED}{}{end}", member.clients)
    };
    text.split_inclusive([',', '\n']).map(rewrite).collect()
}

/// Reads a change from the three strings of a `reconfig`, each of which may be empty: the joining
/// members, the IDs of the leaving members, or all members. With the third, the other two are
/// ignored. `None` if a string cannot be parsed.
#[must_use]
pub fn parse(joining: &str, leaving: &str, all: &str) -> Option<Change> {
    let members = |text: &str| -> Option<Vec<Member>> {
        let lines = text.split([',', '\n']).map(str::trim);
        let lines = lines.filter(|line| !line.is_empty() && !line.starts_with("version="));
        lines.map(member).collect()
    };
    if !all.trim().is_empty() {
        return members(all).map(Change::Replace);
    }
    let numbers = leaving.split(',').map(str::trim);
    let numbers = numbers.filter(|number| !number.is_empty());
    let leaving = numbers.map(|number| Some(NodeId::of_server(number.parse().ok()?)));
    Some(Change::Incremental {
        joining: members(joining)?,
        leaving: leaving.collect::<Option<_>>()?,
    })
}

fn member(line: &str) -> Option<Member> {
    server(line).map(|(member, _)| member)
}

/// A member, and its port for elections.
fn server(line: &str) -> Option<(Member, u16)> {
    let (id, rest) = line.strip_prefix("server.")?.split_once('=')?;
    let (peers, clients) = rest.split_once(';')?;
    let (client_host, client_port) = clients
        .trim()
        .rsplit_once(':')
        .unwrap_or((ANYWHERE, clients.trim()));
    let client_port = client_port.parse::<u16>().ok()?;
    let (role, peers) = match peers.rsplit_once(':')? {
        (peers, "participant") => (MemberRole::Voter, peers),
        (peers, "observer") => (MemberRole::Learner, peers),
        _ => (MemberRole::Voter, peers),
    };
    let (address, election) = peers.rsplit_once(':')?;
    let (host, port) = address.rsplit_once(':')?;
    let is_host = !host.is_empty() && !host.contains(['|', '/', ' ']);
    let election = election.parse().ok()?;
    let is_client_host = !client_host.is_empty() && !client_host.contains(['|', '/', ' ', ';']);
    let is_address = is_host && port.parse::<u16>().is_ok();
    (is_address && is_client_host).then(|| {
        let member = Member {
            id: id.trim().parse().map_or(NodeId(0), NodeId::of_server),
            replica: ReplicaId(0),
            address: String::from(address),
            clients: format!("{client_host}:{client_port}"),
            role,
        };
        (member, election)
    })
}

#[cfg(test)]
mod tests {
    use super::super::Configuration;
    use super::*;
    use crate::base::id::Index;
    use alloc::vec;

    fn of(id: u64, address: &str, clients: &str, role: MemberRole) -> Member {
        Member {
            id: NodeId(id),
            replica: ReplicaId(0),
            address: address.into(),
            clients: clients.into(),
            role,
        }
    }

    #[test]
    fn texts_are_read() {
        let joining = "server.3=c:1:2:observer;2181, server.1=[::1]:3:4;b:2182";
        let expected = Change::Incremental {
            joining: vec![
                of(3, "c:1", "0.0.0.0:2181", MemberRole::Learner),
                of(1, "[::1]:3", "b:2182", MemberRole::Voter),
            ],
            leaving: vec![NodeId(7), NodeId(2)],
        };
        assert_eq!(parse(joining, "7, 2", ""), Some(expected));
        let all = "server.1=a:1:2:participant;2181\nversion=100";
        let replace = Change::Replace(vec![of(1, "a:1", "0.0.0.0:2181", MemberRole::Voter)]);
        assert_eq!(parse("", "", all), Some(replace.clone()));
        // ZooKeeper's clients refuse to send both; its servers accept them.
        assert_eq!(parse(joining, "1, nonsense", all), Some(replace));
        let nothing = Change::Incremental {
            joining: Vec::new(),
            leaving: Vec::new(),
        };
        assert_eq!(parse("", "", ""), Some(nothing));
    }

    #[test]
    fn what_is_written_is_read() {
        let members = vec![
            of(1, "a:1", "a:2181", MemberRole::Voter),
            of(2, "b:1", "0.0.0.0:2181", MemberRole::Learner),
        ];
        let text = Configuration::new(members.clone()).text(Index(0x100));
        let expected =
            "server.1=a:1:1:participant;a:2181\nserver.2=b:1:1:observer;0.0.0.0:2181\nversion=100";
        assert_eq!(text, expected);
        assert_eq!(parse("", "", &text), Some(Change::Replace(members)));
    }

    /// What ZooKeeper 3.5 to 3.9 reads of a server's line, by the rules of its class
    /// `QuorumServer`: the address for clients. An error is one that ends the program in some
    /// clients.
    fn quorum_server(value: &str) -> Result<Option<String>, &'static str> {
        let parts = |text: &str| {
            let behind = text
                .strip_prefix('[')
                .and_then(|text| text.split_once("]:"));
            let (host, rest) = behind
                .or_else(|| text.split_once(':'))
                .unwrap_or(("", text));
            let rest = rest.split(':').map(String::from);
            core::iter::once(String::from(host))
                .chain(rest)
                .collect::<Vec<_>>()
        };
        let mut sections = value.split(';');
        let (servers, clients) = (sections.next().unwrap_or_default(), sections.next());
        let servers = parts(servers);
        let ports: Option<Vec<u16>> = servers.get(1..3).and_then(|ports| {
            let ports = ports.iter().map(|port| port.parse().ok());
            ports.collect()
        });
        let ports = ports.ok_or("it does not have the form host:port:port")?;
        if ports[0] == ports[1] {
            return Err("Client and election port must be different!");
        }
        match servers.get(3).map(|role| &**role) {
            None | Some("participant" | "observer") => {}
            Some(_) => return Err("Unrecognised peertype"),
        }
        let Some(clients) = clients else {
            return Ok(None);
        };
        match &parts(clients)[..] {
            [_, port] if port.parse::<u16>().is_ok() => Ok(Some(String::from(clients))),
            _ => Err("Address unresolved"),
        }
    }

    #[test]
    fn zookeepers_clients_can_read_every_text() {
        let addresses = [
            ("10.0.0.1:8080", "10.0.0.1:2181", None),
            ("10.0.0.2:8080", "", None),
            (
                "[::1]:8080",
                "0@[2001:db8::1]:2181",
                Some("[2001:db8::1]:2181"),
            ),
            ("zk4:0", "0@zk4:2181", Some("zk4:2181")),
            ("zk5:2888", "3888@0.0.0.0:2181", Some("0.0.0.0:2181")),
            ("zk6:2888", "2888@zk6:2181", Some("zk6:2181")),
            ("", "", None),
        ];
        let members = addresses
            .iter()
            .zip(1..)
            .map(|((address, clients, _), id)| {
                let role = [MemberRole::Voter, MemberRole::Learner][id as usize % 2];
                of(id, address, clients, role)
            });
        let text = Configuration::new(members.collect()).text(Index(0x100));
        let shown = shown(&text, Reader::Reconfig);
        let mut lines = shown.lines();
        for (at, (.., clients)) in addresses.iter().enumerate() {
            let (key, value) = lines.next().and_then(|line| line.split_once('=')).unwrap();
            assert_eq!(key, format!("server.{}", at + 1));
            assert_eq!(
                quorum_server(value),
                Ok(clients.map(String::from)),
                "{value}"
            );
        }
        assert_eq!(lines.next(), Some("version=100"));
        assert!(shown.contains("server.5=zk5:2888:3888:observer;0.0.0.0:2181"));
        assert!(!shown.ends_with('\n') && quorum_server("a:1:1:participant").is_err());
    }

    #[test]
    fn zookeepers_clients_are_led_to_all_voters_or_to_none() {
        let text = "server.1=a:1:1:participant;0@a:2181\nserver.2=b:1:1:participant;b:2181\n\
                    server.3=c:1:1:observer;c:2181\nversion=7";
        let one = "server.1=a:1:0:participant\nserver.2=b:1:0:participant\nserver.3=c:1:0:observer\nversion=7";
        assert_eq!(shown(text, Reader::ZooKeeper), one);
        let all = text.replace(";b", ";0@b");
        let listed = "server.1=a:1:0:participant;a:2181\nserver.2=b:1:0:participant;b:2181\n\
                      server.3=c:1:0:observer\nversion=7";
        assert_eq!(shown(&all, Reader::ZooKeeper), listed);
    }

    #[test]
    fn other_clients_find_each_address_and_no_mark() {
        let text = "server.1=a:1:1:participant;a:2181\nserver.2=b:1:1:observer;3888@b:2181\nserver.3=c:1:1:observer\nversion=7";
        let expected = text.replace("3888@", "");
        assert_eq!(shown(text, Reader::Otterkeeper), expected);
        assert_eq!(shown("", Reader::Otterkeeper), "");
        assert_eq!(shown("", Reader::ZooKeeper), "");
    }

    #[test]
    fn a_reconfig_names_the_addresses_that_are_new() {
        let members = Configuration::new(vec![
            of(1, "a:1", "a:2181", MemberRole::Voter),
            of(2, "b:1", "3@b:2181", MemberRole::Voter),
        ]);
        for (text, expected) in [
            ("server.1=a:1:1;a:2181", "server.1=a:1:1;a:2181"),
            (
                "server.1=a:1:2:observer;2181",
                "server.1=a:1:2:observer;2@0.0.0.0:2181",
            ),
            (
                "server.2=b:1:4;b:2181,server.3=c:1:2;c:3\nversion=7",
                "server.2=b:1:4;4@b:2181,server.3=c:1:2;2@c:3\nversion=7",
            ),
            ("nonsense, server.3=c:1;2", "nonsense, server.3=c:1;2"),
            ("", ""),
        ] {
            assert_eq!(with_named_clients(text, &members), expected);
        }
        assert_eq!(named("zk1:2181"), "0@zk1:2181");
        assert!(is_named("0@zk1:2181") && !is_named("zk1:2181"));
    }

    #[test]
    fn what_cannot_be_read_is_refused() {
        for joining in [
            "server.3=c:1:2",
            "server.3=c:1;2181",
            "server.3=c:1:2:leader;2181",
            "server.3=:1:2;2181",
            "server.3=c:1:99999;2181",
            "server.3=c|d:1:2;2181",
            "server.3=c:1:2;",
            "server.3=c:1:2;:2181",
            "server.3=c:1:2;d|e:2181",
            "3=c:1:2;2181",
            "nonsense",
        ] {
            assert_eq!(parse(joining, "", ""), None, "{joining}");
        }
        assert_eq!(parse("", "x", ""), None);
    }
}
