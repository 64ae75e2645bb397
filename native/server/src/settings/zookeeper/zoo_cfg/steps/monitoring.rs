//! The ports of the AdminServer and of the Prometheus provider.

use super::ports::{ANY_LOCAL_PORT, take_host, take_port};
use crate::os::address::{host_of, host_port};
use crate::security::is_loopback;
use crate::settings::zookeeper::zoo_cfg::draft::{Draft, Entry};

const PROMETHEUS: &str = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/// Sets `commands-listen` and `metrics-listen`. `listen` must be set before.
pub(in crate::settings::zookeeper::zoo_cfg) fn translate(draft: &mut Draft) {
    match draft.take_off("admin.enableServer") {
        Some(_) => draft.drop_unused("the AdminServer is off", |key| key.starts_with("admin.")),
        None => {
            open(
                draft,
                "commands-listen",
                ("admin.serverAddress", "admin.serverPort"),
                8080,
            );
            compare_backups(draft);
        }
    }
    match draft.take("metricsProvider.className") {
        // Bitnami's image has a switch in place of the class.
        Some(class) if class.value == PROMETHEUS || class.truth() == Some(true) => {
            let asks_for_tls = |key: &str| {
                key == "metricsProvider.httpsPort" || key.starts_with("metricsProvider.ssl.")
            };
            for entry in draft.take_all(asks_for_tls) {
                let why = "is not supported: the metrics port also accepts plaintext connections, so set \
                    --admin-only metrics and ignore this key";
                draft.refuse(&entry, why);
            }
            open(
                draft,
                "metrics-listen",
                ("metricsProvider.httpHost", "metricsProvider.httpPort"),
                7000,
            );
        }
        Some(class) => draft.note(
            &class,
            "has no effect: metrics are served at /metrics on --listen",
        ),
        None => {}
    }
}

/// The AdminServer's commands for snapshots are on by default.
fn compare_backups(draft: &mut Draft) {
    let has_snapshot = draft.take_off("admin.snapshot.enabled").is_none();
    let has_restore = draft.take_off("admin.restore.enabled").is_none();
    if has_snapshot || has_restore {
        draft.differs("`otterkeeper backup` and `restore` replace /commands/snapshot and restore");
    }
    if !has_snapshot {
        draft.differs("administrators can take backups, although admin.snapshot.enabled is off");
    }
}

fn open(
    draft: &mut Draft,
    setting: &'static str,
    (host_key, port_key): (&str, &str),
    default: u16,
) {
    let port = take_port(draft, port_key).map_or(default, |(port, _)| port);
    let host = take_host(draft, host_key).unwrap_or_else(|| "0.0.0.0".into());
    if draft.is_given(setting) {
        return;
    }
    let listen = draft.value("listen").unwrap_or_default();
    if port != 0 && listen.ends_with(&format!(":{port}")) {
        let note = format!(
            "--listen uses the same port as {port_key}, and serves the full HTTP API there"
        );
        return draft.notes.push(note);
    }
    // A single server has the page and the API at the AdminServer's port, but on loopback only.
    let sets_listen =
        setting == "commands-listen" && listen == ANY_LOCAL_PORT && !draft.is_given("listen");
    match host_port(&format!("{host}:{port}")) {
        Ok(address) if sets_listen && is_loopback(&address) => draft.set("listen", address),
        Ok(address) if sets_listen => {
            let local = if host_of(&address).contains(':') {
                "[::1]"
            } else {
                "127.0.0.1"
            };
            draft.set("listen", format_args!("{local}:{port}"));
            draft.set(setting, address);
        }
        Ok(address) => draft.set(setting, address),
        Err(why) => draft.refuse(
            &Entry::new(host_key, "", "zoo.cfg"),
            format_args!("is invalid: {why}"),
        ),
    }
}
