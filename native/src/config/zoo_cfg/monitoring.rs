//! The ports of the AdminServer and of the Prometheus provider.

use super::draft::{Draft, Entry};
use super::ports::{take_host, take_port};
use crate::address::host_port;

const PROMETHEUS: &str = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/// Sets `commands-listen` and `metrics-listen`. `listen` must be set before.
pub(super) fn translate(draft: &mut Draft) {
    match draft.take_off("admin.enableServer") {
        Some(_) => draft.drop_unused("the AdminServer is off", |key| key.starts_with("admin.")),
        None => open(
            draft,
            "commands-listen",
            ("admin.serverAddress", "admin.serverPort"),
            8080,
        ),
    }
    match draft.take("metricsProvider.className") {
        // Bitnami's image has a switch in place of the class.
        Some(class) if class.value == PROMETHEUS || class.truth() == Some(true) => {
            let asks_for_tls = |key: &str| {
                key == "metricsProvider.httpsPort" || key.starts_with("metricsProvider.ssl.")
            };
            for entry in draft.take_all(asks_for_tls) {
                let why = "is not supported: the metrics' port also answers without TLS, so set --admin-only metrics \
                           and ignore this key";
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
            "has no effect: the metrics are at /metrics of --listen",
        ),
        None => {}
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
        let note = format!("--listen has the port of {port_key}, and serves all of HTTP there");
        return draft.notes.push(note);
    }
    match host_port(&format!("{host}:{port}")) {
        Ok(address) => draft.set(setting, address),
        Err(why) => draft.refuse(
            &Entry::new(host_key, "", "zoo.cfg"),
            format_args!("is invalid: {why}"),
        ),
    }
}
