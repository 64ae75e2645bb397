//! Reads the settings again on SIGHUP, and applies those that need no restart.

use std::io;
use std::rc::Rc;
use std::sync::Arc;

use otterkeeper_node::node::NodeInput;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::task::spawn_local;

use super::make_room_for_clients;
use crate::driver::NodeHandle;
use crate::os::background;
use crate::settings::reload::{Reloadable, Values};
use crate::settings::{Settings, Setup};
use crate::telemetry::logging;

/// Where a server's settings come from.
pub(super) struct Source {
    /// Reads them as at the start, with the same precedence.
    pub(super) read: Arc<dyn Fn() -> anyhow::Result<Settings> + Send + Sync>,
    pub(super) at_start: Values,
}

impl Source {
    async fn read(&self) -> anyhow::Result<(Values, Reloadable)> {
        let read = Arc::clone(&self.read);
        let load = move || {
            let settings = read()?;
            Ok((
                Values::of(&settings),
                Reloadable::of(&settings.into_setup()?),
            ))
        };
        background::run("reload", load).await?
    }

    /// Checks that a restart would apply no change which the operator may not want yet.
    pub(super) async fn check_unchanged(&self) -> anyhow::Result<()> {
        let (values, reloadable) = self.read().await?;
        let is_reloadable =
            |name: &str| reloadable.listed().iter().any(|(other, _)| *other == name);
        let mut changed = self.at_start.differences(&values);
        match changed.find(|name| !is_reloadable(name)) {
            Some(name) => anyhow::bail!("the setting {name} has changed since its start"),
            None => Ok(()),
        }
    }
}

/// Starts to listen for SIGHUP. The result always holds the current values.
pub(super) fn listen(source: Rc<Source>, setup: &Setup) -> io::Result<watch::Receiver<Reloadable>> {
    let mut hangup = signal(SignalKind::hangup())?;
    let (current, receiver) = watch::channel(Reloadable::of(setup));
    spawn_local(async move {
        while hangup.recv().await.is_some() {
            match source.read().await {
                Ok((values, new)) => {
                    let old = current.send_replace(new);
                    if new.connections > old.connections {
                        make_room_for_clients(new.connections);
                    }
                    // The outcome is logged under the more verbose of the two levels.
                    logging::set_level(new.log_level.max(old.log_level));
                    log_changes(&old, &new, source.at_start.differences(&values));
                    logging::set_level(new.log_level);
                }
                Err(error) => tracing::error!("no setting was reloaded: {error:#}"),
            }
        }
    });
    Ok(receiver)
}

fn log_changes(old: &Reloadable, new: &Reloadable, changed: impl Iterator<Item = &'static str>) {
    let (old, new) = (old.listed(), new.listed());
    let applied = new.iter().filter(|setting| !old.contains(setting));
    let applied = Vec::from_iter(applied.map(|(name, value)| format!("{name} = {value}")));
    if applied.is_empty() {
        tracing::info!("reloaded the settings, and found nothing to apply");
    } else {
        tracing::info!("reloaded the settings: {}", applied.join(", "));
    }
    let pending = Vec::from_iter(changed.filter(|name| new.iter().all(|(other, _)| other != name)));
    if !pending.is_empty() {
        tracing::warn!(
            "these changed settings need a restart: {}",
            pending.join(", ")
        );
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
