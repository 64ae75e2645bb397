//! Reads the settings again on SIGHUP, and applies those that need no restart.

use std::rc::Rc;
use std::sync::Arc;

use otterkeeper_node::node::NodeInput;
use tokio::signal::unix::Signal;
use tokio::sync::watch;
use tokio::task::spawn_local;

use super::{credentials, make_room_for_clients};
use crate::driver::NodeHandle;
use crate::net::transport::Reloaded;
use crate::os::background;
use crate::peer::Peers;
use crate::security::Secrets;
use crate::settings::reload::{Reloadable, SECRETS, Values};
use crate::settings::{Settings, Setup};
use crate::telemetry::{audit, logging};

/// Where a server's settings come from.
pub(super) struct Source {
    /// Reads them as at the start, with the same precedence.
    pub(super) read: Arc<dyn Fn() -> anyhow::Result<Settings> + Send + Sync>,
    pub(super) at_start: Values,
}

impl Source {
    async fn read(&self) -> anyhow::Result<(Values, Reloadable, Secrets)> {
        let read = Arc::clone(&self.read);
        let load = move || {
            let settings = read()?;
            let (values, setup) = (Values::of(&settings), settings.into_setup()?);
            let secrets = setup.security.secrets.read().clone();
            Ok((values, Reloadable::of(&setup), secrets))
        };
        background::run("reload", load).await?
    }

    /// Checks that a restart would apply no change which the operator may not want yet.
    pub(super) async fn check_unchanged(&self, secrets: &Secrets) -> anyhow::Result<()> {
        let (values, reloadable, stored) = self.read().await?;
        anyhow::ensure!(
            stored == *secrets,
            "a secret has changed since its last reload"
        );
        match self.needing_restart(&values, &reloadable).first() {
            Some(name) => anyhow::bail!("the setting {name} has changed since its start"),
            None => Ok(()),
        }
    }

    fn needing_restart(&self, values: &Values, reloadable: &Reloadable) -> Vec<&'static str> {
        let reloadable = reloadable.listed().map(|(name, _)| name);
        let changed = self.at_start.differences(values);
        changed
            .filter(|name| !reloadable.contains(name) && !SECRETS.contains(name))
            .collect()
    }
}

/// Reloads whenever `hangup` comes. The result always holds the current values.
pub(super) fn listen(
    mut hangup: Signal,
    source: Rc<Source>,
    setup: &Setup,
    peers: &Peers,
) -> watch::Receiver<Reloadable> {
    let (current, receiver) = watch::channel(Reloadable::of(setup));
    let (peers, certificates) = (peers.clone(), credentials::renew_certificates(peers));
    spawn_local(async move {
        while hangup.recv().await.is_some() {
            audit::reopen();
            certificates.notify_one();
            let outcome = reload(&source, &current, &peers).await;
            let failure = outcome
                .err()
                .map(|error| format!("no setting was reloaded: {error:#}"));
            if let Some(failure) = &failure {
                tracing::error!("{failure}");
            }
            peers.endpoint().note_reload(Reloaded::Settings, failure);
        }
    });
    receiver
}

async fn reload(
    source: &Source,
    current: &watch::Sender<Reloadable>,
    peers: &Peers,
) -> anyhow::Result<()> {
    let (values, new, secrets) = source.read().await?;
    let has_new_secrets = credentials::replace_secrets(peers, secrets).await?;
    let old = current.send_replace(new);
    if new.connections > old.connections {
        make_room_for_clients(new.connections);
    }
    // The outcome is logged under the more verbose of the two levels.
    logging::set_level(new.log_level.max(old.log_level));
    log_changes(&old, &new, has_new_secrets);
    let pending = source.needing_restart(&values, &new).join(", ");
    if !pending.is_empty() {
        tracing::warn!("these changed settings need a restart: {pending}");
    }
    logging::set_level(new.log_level);
    Ok(())
}

fn log_changes(old: &Reloadable, new: &Reloadable, has_new_secrets: bool) {
    let (old, new) = (old.listed(), new.listed());
    let applied = new.iter().filter(|setting| !old.contains(setting));
    let mut applied = Vec::from_iter(applied.map(|(name, value)| format!("{name} = {value}")));
    applied.extend(has_new_secrets.then(|| "new secrets".into()));
    if applied.is_empty() {
        tracing::info!("reloaded the settings, and found nothing to apply");
    } else {
        tracing::info!("reloaded the settings: {}", applied.join(", "));
    }
}

/// Gives the node the current values now, and the new ones after each reload.
pub(super) fn follow(mut values: watch::Receiver<Reloadable>, node: &NodeHandle) {
    let node = node.clone();
    let apply = move |values: Reloadable| {
        node.limit_connections(values.connections as usize, values.connections_per_address);
        node.notify(NodeInput::RateLimit(values.requests_per_second));
        node.notify(NodeInput::LeaderPriority(values.leader_priority));
    };
    apply(*values.borrow_and_update());
    spawn_local(async move {
        while values.changed().await.is_ok() {
            apply(*values.borrow_and_update());
        }
    });
}
