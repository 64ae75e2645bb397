//! The ports for ZooKeeper's clients: that of `--zk-listen`, and that of `--zk-tls-listen`.

use core::convert::Infallible;
use core::future::pending;
use core::time::Duration;
use std::rc::Rc;

use futures_util::future::join_all;
use tokio::net::TcpListener;
use tokio::time::sleep;

use super::bind::bind_with_backlog;
use crate::api::zookeeper::four_letter_words::Allowed;
use crate::api::zookeeper::{self, Monitor};
use crate::net::transport::Endpoint;
use crate::security::PortTls;
use crate::settings::Setup;

/// The ports that the settings name, open or not. That of `--zk-listen` comes first.
pub(super) struct ClientPorts(Vec<Port>);

struct Port {
    flag: &'static str,
    address: String,
    dual_stack: Vec<&'static str>,
    backlog: Option<i32>,
    endpoint: Rc<Endpoint>,
    listener: Option<TcpListener>,
}

impl ClientPorts {
    pub(super) fn closed(server: &Setup, endpoint: &Endpoint) -> Self {
        let named = [
            ("--zk-listen", &server.zk_listen, server.security.zk_tls),
            (
                "--zk-tls-listen",
                &server.zk_tls_listen,
                Some(PortTls::Required),
            ),
        ];
        let ports = named.into_iter().filter_map(|(flag, address, tls)| {
            Some(Port {
                flag,
                address: address.clone()?,
                dual_stack: server.predecessor.dual_stack.clone(),
                backlog: server.zk_listen_backlog,
                endpoint: endpoint.for_zookeeper(tls),
                listener: None,
            })
        });
        Self(ports.collect())
    }

    pub(super) async fn open(&mut self) -> anyhow::Result<()> {
        for port in &mut self.0 {
            port.listener = Some(port.bind().await?);
        }
        Ok(())
    }

    /// Logs the ports that the system has chosen.
    pub(super) fn log_chosen(&self) {
        for port in self.0.iter().filter(|port| port.address.ends_with(":0")) {
            if let Some(Ok(address)) = port.listener.as_ref().map(TcpListener::local_addr) {
                tracing::info!("{} is served at {address}", port.flag);
            }
        }
    }

    /// The listener of the first port, if it is open.
    pub(super) fn first(&self) -> Option<&TcpListener> {
        self.0.first()?.listener.as_ref()
    }

    /// Answers only four-letter words, on the ports that are open.
    pub(super) async fn serve_words(&self, words: &Allowed) -> Infallible {
        let open = self.0.iter().filter_map(|port| {
            Some(zookeeper::serve_words(
                &port.endpoint,
                port.listener.as_ref()?,
                words,
            ))
        });
        join_all(open).await;
        pending().await
    }

    /// Serves clients. It keeps trying to open a port that is still closed, because ZooKeeper may
    /// have it.
    pub(super) async fn serve(self, monitor: Monitor) {
        join_all(self.0.into_iter().map(|port| port.serve(monitor.clone()))).await;
    }
}

impl Port {
    async fn bind(&self) -> anyhow::Result<TcpListener> {
        bind_with_backlog(self.flag, &self.address, &self.dual_stack, self.backlog).await
    }

    async fn serve(mut self, monitor: Monitor) {
        let listener = loop {
            if let Some(listener) = self.listener {
                break listener;
            }
            match self.bind().await {
                Ok(listener) => self.listener = Some(listener),
                Err(error) => {
                    tracing::warn!("{error:#}; retrying");
                    sleep(Duration::from_secs(1)).await;
                }
            }
        };
        zookeeper::serve_behind(self.endpoint, listener, monitor).await;
    }
}
