//! Compares the settings of a start with what the running ZooKeeper has.

use core::net::SocketAddr;
use std::net::ToSocketAddrs;

use crate::api::zookeeper::four_letter_words::{ALL, Allowed};
use crate::os::address::{host_port, is_any, port_of};
use crate::security::PortTls;
use crate::settings::{Running, Settings, Setup, Surroundings, ZooCfg};

/// Prefixes of the settings that decide who gets in, and with which rights.
const GUARDS: &str = "admin-cert allow-plain digest- enforce-auth ensemble-name kerberos- \
                      local-clients-only member- sasl- super-digest tls- zk-key-store";
/// The words that list sessions or paths.
const REVEALING_WORDS: [&str; 4] = ["cons", "dump", "wchc", "wchp"];

/// A feature or protection that the swap would remove. Its message never quotes a value that may be
/// secret.
pub(crate) struct Loss {
    /// The setting that would prevent it.
    pub(crate) setting: &'static str,
    pub(crate) text: String,
}

struct Comparison<'a> {
    running: &'a Running,
    /// What the operator has set, as opposed to what was read from ZooKeeper's files.
    around: &'a Surroundings<'a>,
    planned: &'a Settings,
    server: &'a Setup,
    /// The translation of the process alone.
    real: Settings,
    losses: Vec<Loss>,
}

/// # Errors
/// If the process has a key that cannot be carried over.
pub(crate) fn find(
    running: &Running,
    around: &Surroundings,
    planned: &Settings,
    server: &Setup,
) -> anyhow::Result<Vec<Loss>> {
    let needed = Settings(ZooCfg::observed(&running.file, around, running)?.settings);
    let mut comparison = Comparison {
        running,
        around,
        planned,
        server,
        real: Settings(ZooCfg::of_process_alone(around, running)?),
        losses: Vec::new(),
    };
    comparison.overlooked_guards(&needed);
    comparison.weakened_guards();
    comparison.client_ports();
    comparison.member_addresses();
    comparison.monitoring_ports(&needed);
    comparison.words();
    comparison.request_size();
    Ok(comparison.losses)
}

impl Comparison<'_> {
    fn lose(&mut self, setting: &'static str, text: impl Into<String>) {
        if self.losses.iter().all(|loss| loss.setting != setting) {
            let text = text.into();
            self.losses.push(Loss { setting, text });
        }
    }

    fn is_given(&self, setting: &str) -> bool {
        (self.around.given)(setting).is_some()
    }

    fn overlooked_guards(&mut self, needed: &Settings) {
        for name in crate::settings::SETTINGS.iter().map(|setting| setting.name) {
            if self.is_given(name) || !GUARDS.split(' ').any(|prefix| name.starts_with(prefix)) {
                continue;
            }
            match (needed.0.get(name), self.planned.0.get(name)) {
                (theirs, ours) if theirs == ours => {}
                (_, None) => self.lose(name, "ZooKeeper has this, and the plan does not"),
                (None, _) => self.lose(name, "the plan has this, and ZooKeeper does not"),
                _ => self.lose(name, "ZooKeeper has a different value"),
            }
        }
    }

    /// The operator may replace a store or a user, but not be less strict than ZooKeeper does.
    fn weakened_guards(&mut self) {
        let ours = &self.server.node.enforce_auth;
        if let Some(theirs) = self.real.0.get("enforce-auth")
            && (ours.is_empty() || ours.iter().any(|scheme| !theirs.contains(scheme)))
        {
            let text = format!("ZooKeeper requires {}", theirs.join(" or "));
            self.lose("enforce-auth", text);
        }
        for (name, strict) in [("tls-client-auth", "need"), ("member-verify-host", "true")] {
            if self.real.given(name) == Some(strict) && self.planned.given(name) != Some(strict) {
                self.lose(name, format!("ZooKeeper has the equivalent of `{strict}`"));
            }
        }
        let security = &self.server.security;
        let takes_plain = security
            .zk_tls
            .map_or(security.allows_plain_clients, |mode| {
                mode != PortTls::Required
            });
        if self.real.given("tls-cert").is_some()
            && self.real.given("zk-tls").is_none()
            && takes_plain
        {
            self.lose("zk-tls", "ZooKeeper serves clients only over TLS");
        }
    }

    fn client_ports(&mut self) {
        let (sockets, server) = (&self.running.process.sockets, self.server);
        for (name, ours) in [
            ("zk-listen", &server.zk_listen),
            ("zk-tls-listen", &server.zk_tls_listen),
        ] {
            let Some(port) = self.real.given(name).and_then(port_of) else {
                continue;
            };
            let text = match sockets.iter().find(|socket| socket.port() == port) {
                Some(theirs) if ours.as_ref().is_some_and(|address| is_at(address, theirs)) => {
                    continue;
                }
                Some(theirs) => format!(
                    "ZooKeeper serves clients on {}, and the plan on {}",
                    SocketAddr::new(theirs.ip().to_canonical(), port),
                    ours.as_deref().unwrap_or("no such port")
                ),
                None => format!("ZooKeeper does not listen on port {port}, which its file names"),
            };
            self.lose(name, text);
        }
    }

    fn member_addresses(&mut self) {
        let own = self.server.node.id;
        for (id, ours) in &self.server.members {
            let listed = self.running.placement.servers.get(&id.server_id());
            if let Some(theirs) = listed.and_then(|server| host_port(&server.quorum).ok())
                && *id != own
                && !is_any(&theirs)
                && !is_same_address(&theirs, ours)
            {
                let text =
                    format!("ZooKeeper reaches server {id} at {theirs}, and the plan at {ours}");
                self.lose("peer", text);
            }
        }
    }

    /// A port that only closes is not a loss: the verdict announces it.
    fn monitoring_ports(&mut self, needed: &Settings) {
        for name in ["commands-listen", "metrics-listen"] {
            let theirs = needed.given(name);
            if let Some(ours) = self.planned.given(name)
                && theirs != Some(ours)
                && !self.is_given(name)
            {
                let text = match theirs {
                    Some(theirs) => format!("ZooKeeper listens on {theirs}"),
                    None => format!("the plan opens {ours}, and ZooKeeper does not"),
                };
                self.lose(name, text);
            }
        }
    }

    fn words(&mut self) {
        const NAME: &str = "four-letter-words";
        let theirs = Allowed::parse(self.real.given(NAME).unwrap_or_default());
        let ours = &self.server.words;
        let only_in = |one: &Allowed, other: &Allowed, words: &[&str]| {
            let words = words
                .iter()
                .filter(|word| one.has(word) && !other.has(word));
            Vec::from_iter(words.copied()).join(",")
        };
        let (lost, new) = (
            only_in(&theirs, ours, ALL),
            only_in(ours, &theirs, &REVEALING_WORDS),
        );
        if !lost.is_empty() {
            self.lose(NAME, format!("ZooKeeper also answers {lost}"));
        } else if !new.is_empty() && !self.is_given(NAME) {
            self.lose(NAME, format!("ZooKeeper refuses {new}"));
        }
    }

    fn request_size(&mut self) {
        const DEFAULT_MAXBUFFER: u32 = 0xf_ffff;
        let theirs = self
            .real
            .given("request-bytes")
            .and_then(|text| text.parse().ok());
        let (theirs, ours) = (
            theirs.unwrap_or(DEFAULT_MAXBUFFER),
            self.server.node.request_bytes,
        );
        if ours < theirs {
            let text = format!("ZooKeeper accepts {theirs} bytes, and the plan only {ours}");
            self.lose("request-bytes", text);
        }
    }
}

/// Java spells out the zeros of an IPv6 address.
fn is_same_address(one: &str, other: &str) -> bool {
    let socket = |text: &str| text.parse::<SocketAddr>().ok();
    one.eq_ignore_ascii_case(other) || socket(one).is_some_and(|first| socket(other) == Some(first))
}

/// Whether listening on `address` reaches exactly as far as this socket.
fn is_at(address: &str, socket: &SocketAddr) -> bool {
    let ip = socket.ip().to_canonical();
    let mut resolved = address.to_socket_addrs().into_iter().flatten();
    port_of(address) == Some(socket.port())
        && (ip.is_unspecified() && is_any(address) || resolved.any(|address| address.ip() == ip))
}
