//! The ports of a server, and what protects them.

use core::net::{IpAddr, SocketAddr};
use std::fs::File;
use std::io;
use std::rc::Rc;

use anyhow::anyhow;
use otterkeeper_node::members as configuration;
use tokio::net::TcpListener;

use super::bind::{bind, bind_optional};
use super::client_listeners::ClientPorts;
use crate::api::http::SidePorts;
use crate::api::warnings;
use crate::api::zookeeper::four_letter_words::Conf;
use crate::net::transport::Endpoint;
use crate::security::{is_loopback, local_token};
use crate::settings::Setup;

/// The open ports of a server.
pub(super) struct Ports {
    pub(super) endpoint: Rc<Endpoint>,
    pub(super) http: TcpListener,
    pub(super) side: SidePorts,
    pub(super) zookeeper: ClientPorts,
    /// Tells the command line that this server accepts the local token, for as long as it is kept.
    pub(super) announcement: Option<File>,
}

impl Ports {
    /// Opens the ports that the settings name. A mirror opens those for ZooKeeper's clients later,
    /// because ZooKeeper may have them.
    pub(super) async fn open(
        server: &Setup,
        is_mirror: bool,
        peer_proxy: Option<SocketAddr>,
    ) -> anyhow::Result<Self> {
        let endpoint = Endpoint::new(server.security.clone(), peer_proxy)
            .map_err(|error| anyhow!("the certificates cannot be used: {error}"))?;
        if let Some(mistake) = &server.security.secrets.read().mistake {
            tracing::error!("{mistake}");
        }
        for warning in warnings::of_settings(&server.security) {
            tracing::warn!("{}", warning.message);
        }
        let (shared, dual_stack) = (shared_port(server), &server.predecessor.dual_stack);
        let http = match shared {
            Some((_, everywhere)) => bind("--commands-listen", everywhere, dual_stack).await?,
            None => bind("--listen", &server.listen, dual_stack).await?,
        };
        if server.listen.ends_with(":0") {
            tracing::info!(
                "the page and the command line are served at {}",
                http.local_addr()?
            );
        }
        let bound = http.local_addr()?;
        if bound.ip().is_loopback() && !is_loopback(&server.listen) {
            tracing::warn!(
                "--listen {} means {bound} on this machine, which no other can reach: give its IP \
                 address, or 0.0.0.0",
                server.listen
            );
        }
        let mut zookeeper = ClientPorts::closed(server, &endpoint);
        if !is_mirror {
            zookeeper.open().await?;
            zookeeper.log_chosen();
        }
        let admin = server.security.admin_listen.as_deref();
        let (metrics, commands) = (
            server.metrics_listen.as_deref(),
            server
                .commands_listen
                .as_deref()
                .filter(|_| shared.is_none()),
        );
        let side = SidePorts {
            administration: bind_optional("--admin-listen", admin, false, dual_stack).await?,
            metrics: bind_optional("--metrics-listen", metrics, is_mirror, dual_stack).await?,
            // A member of a ZooKeeper ensemble starts although its AdminServer's port is taken.
            commands: bind_optional("--commands-listen", commands, true, dual_stack).await?,
            main_address: shared.map(|(address, _)| address),
        };
        let administered = side.administration.as_ref().unwrap_or(&http).local_addr()?;
        let announce = || local_token::announce(administered);
        let announcement = server
            .security
            .accepts_local_token
            .then(announce)
            .transpose();
        let announcement = announcement.unwrap_or_else(|error| {
            tracing::warn!("the command line will not find the local token: {error}");
            None
        });
        Ok(Self {
            endpoint,
            http,
            side,
            zookeeper,
            announcement,
        })
    }

    /// This member's address for ZooKeeper's clients, as stored in the configuration; empty without
    /// a port for them.
    pub(super) fn client_address(&self, server: &Setup) -> io::Result<String> {
        if let Some(address) = &server.zk_advertise {
            return Ok(configuration::named(address));
        }
        let (Some(address), Some(listener)) = (&server.zk_listen, self.zookeeper.first()) else {
            return Ok(server.zk_listen.clone().unwrap_or_default());
        };
        let host = address
            .rsplit_once(':')
            .map_or(&**address, |(host, _)| host);
        // If the configured port is 0, the system has chosen one.
        Ok(format!("{host}:{}", listener.local_addr()?.port()))
    }
}

/// The address of `--listen` and all of `--commands-listen`, if the second includes the first, so
/// that they need one socket.
fn shared_port(server: &Setup) -> Option<(IpAddr, &str)> {
    let commands = server.commands_listen.as_deref()?;
    let (one, all): (SocketAddr, SocketAddr) =
        (server.listen.parse().ok()?, commands.parse().ok()?);
    let is_shared = one.port() == all.port() && one.port() != 0 && one.is_ipv4() == all.is_ipv4();
    (is_shared && all.ip().is_unspecified() && !one.ip().is_unspecified())
        .then_some((one.ip(), commands))
}

/// The settings that the four-letter word `conf` lists.
pub(super) fn listed_settings(server: &Setup, listener: Option<&TcpListener>) -> Conf {
    let address = listener.and_then(|listener| listener.local_addr().ok());
    let named = server.zk_listen.as_ref();
    let named = named.and_then(|address| address.rsplit_once(':')?.1.parse().ok());
    Conf {
        client_port: address.map_or(named.unwrap_or(0), |address| address.port()),
        data: server.data.display().to_string(),
        session_min_ms: server.node.session_min.as_ms(),
        session_max_ms: server.node.session_max.as_ms(),
        connections: server.node.connections,
        id: server.node.id.server_id(),
        heartbeat_ms: server.node.heartbeat.as_ms(),
        listen: server.listen.clone(),
    }
}
