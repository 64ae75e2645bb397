//! Four machines with settings files, TLS and secrets, as the runbooks assume.

use std::path::Path;

use otterkeeper_core::node::digest_id;
use otterkeeper_tests::credentials::Credentials;
use otterkeeper_tests::process::{free_address, skip};

use super::super::markdown::{Block, Page};
use super::super::operator::{DESK, Operator, SETTINGS};
use super::super::{is_unchanged, manual};
use crate::released::programs::upgraded;

/// The fourth machine is not in the peer list. The last address is a spare.
const HOSTS: [u64; 5] = [1, 2, 3, 4, 13];

pub(super) struct Machines {
    pub(super) operator: Operator,
    pub(super) credentials: Credentials,
}

fn pages() -> [Page; 2] {
    ["docs/members.md", "docs/recovery.md"]
        .map(|name| Page::read(&manual().join(name)).expect("the page exists"))
}

/// The shell blocks of both pages.
pub(super) fn runbooks() -> impl Iterator<Item = Block> {
    let blocks = pages().into_iter().flat_map(|page| page.blocks());
    blocks.filter(|block| block.language == "sh")
}

/// Skips a test of the last release's manual if today's has the same commands in these sections,
/// and returns whether it did.
pub(super) fn skip_if_unchanged(sections: &[&str]) -> bool {
    let is_followed = |block: &Block| sections.contains(&&*block.section);
    let is_skipped = pages().iter().all(|page| is_unchanged(page, is_followed));
    if is_skipped {
        skip("today's manual has the same runbook");
    }
    is_skipped
}

/// The shell blocks of one section.
pub(super) fn runbook(section: &str) -> Vec<String> {
    let blocks = runbooks().filter(|block| block.section == section);
    // Today's pages lack the texts that these steps replace.
    let file = Path::new("docs/members.md");
    blocks.map(|block| upgraded(file, block.text)).collect()
}

impl Machines {
    /// Starts members 1 to 3, and waits until they serve.
    pub(super) fn start() -> Self {
        Self::start_with(40_000)
    }

    /// The same for a disaster, after which the cluster waits for 4/3 of its longest session.
    pub(super) fn start_with_short_sessions() -> Self {
        Self::start_with(6_000)
    }

    fn start_with(session_max_ms: u32) -> Self {
        let mut addresses = Vec::new();
        for host in HOSTS {
            let http = free_address();
            let port = http.rsplit(':').next().expect("it has a port");
            addresses.push((format!("10.0.0.{host}:8080:8080"), format!("{http}:{port}")));
            addresses.push((format!("10.0.0.{host}:8080"), http));
            addresses.push((format!("10.0.0.{host}:2181"), free_address()));
        }
        let mut machines = Self {
            operator: Operator::new(addresses),
            credentials: Credentials::make("runbook"),
        };
        let file = |name| machines.credentials.path(name);
        machines.operator.access = [
            ("OTTERKEEPER_SERVER", machines.servers()),
            ("OTTERKEEPER_TLS_CA", file("authority.pem")),
            ("OTTERKEEPER_ADMIN_TOKEN", format!("@{}", file("token"))),
        ]
        .into();
        (1..=4).for_each(|id| machines.install(id, session_max_ms));
        machines.operator.type_in(
            "# On every machine\nsystemctl start otterkeeper\n# Anywhere\notterkeeper cluster init",
        );
        machines.wait_for_voters(&[1, 2, 3]);
        machines
    }

    fn install(&self, id: u64, session_max_ms: u32) {
        let secure = self.credentials.toml().replace("{id}", &id.to_string());
        let settings = format!(
            r#"id = {id}
            data = "/var/lib/otterkeeper/data"
            listen = "10.0.0.{id}:8080"
            zk-listen = "10.0.0.{id}:2181"
            peer = ["1=ws://10.0.0.1:8080", "2=ws://10.0.0.2:8080", "3=ws://10.0.0.3:8080"]
            {secure}
            admin-only = ["status"]
            read-only-mode = true
            reconfig = true
            super-digest = "{}"
            election-min-ms = 1500
            session-max-ms = {session_max_ms}
            "#,
            digest_id("super:PASSWORD"),
        );
        self.operator.install(id, SETTINGS, &settings);
    }

    /// The HTTP addresses of members 1 to 3.
    pub(super) fn servers(&self) -> String {
        self.operator
            .on(DESK, "10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080")
    }

    /// Types all blocks of a section, and returns what they print.
    pub(super) fn follow(&mut self, section: &str) -> String {
        let blocks = runbook(section);
        assert!(!blocks.is_empty(), "{section}");
        blocks
            .iter()
            .map(|block| self.operator.type_in(block))
            .collect()
    }

    /// Waits until all of these members serve, and name each other as the only voters.
    #[track_caller]
    pub(super) fn wait_for_voters(&self, voters: &[u64]) {
        self.operator
            .wait_for_members(voters, |status| status["outage"].is_null());
    }
}
