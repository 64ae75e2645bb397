//! Gives saved settings an HTTP port that stays the same, so that commands can find the server.

use std::net::TcpListener;

use anyhow::Context;

use crate::os::address::{host_of, port_of};
use crate::settings::Settings;

/// ZooKeeper's usual ports for clients and for other servers.
const CLIENT_PORT: u16 = 2181;
const MEMBER_PORT: u16 = 2888;

impl Settings {
    /// Replaces port 0 in `listen`. The search starts at 2888, where the members of an ensemble
    /// serve HTTP. It moves with the client port, so servers on one machine get different ports.
    pub(crate) fn fix_http_port(&mut self) -> anyhow::Result<()> {
        let Some(listen) = self
            .given("listen")
            .filter(|address| port_of(address) == Some(0))
        else {
            return Ok(());
        };
        let planned = self.0.iter().filter(|(name, _)| name.ends_with("-listen"));
        let planned =
            Vec::from_iter(planned.filter_map(|(_, addresses)| port_of(addresses.first()?)));
        let clients = self.given("zk-listen").and_then(port_of);
        let clients = clients.filter(|port| *port >= CLIENT_PORT);
        let first = clients.and_then(|port| port.checked_add(MEMBER_PORT - CLIENT_PORT));
        let port = (first.unwrap_or(MEMBER_PORT)..=u16::MAX)
            .find(|port| {
                !planned.contains(port) && TcpListener::bind((host_of(listen), *port)).is_ok()
            })
            .context("found no free port for the HTTP API: set --listen")?;
        let address = format!("{}{port}", listen.trim_end_matches('0'));
        self.0.insert("listen", vec![address]);
        Ok(())
    }
}
