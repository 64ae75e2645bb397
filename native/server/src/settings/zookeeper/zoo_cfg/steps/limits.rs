//! Timeouts, limits and four-letter words, with ZooKeeper's defaults where they differ from this
//! server's.

use crate::settings::setting::Value;
use crate::settings::table::SETTINGS;
use crate::settings::zookeeper::zoo_cfg::draft::{Draft, Entry};
use otterkeeper_node::config::MAX_REQUEST_BYTES;

pub(in crate::settings::zookeeper::zoo_cfg) fn translate(draft: &mut Draft) {
    let tick = draft.take_number("tickTime");
    let tick = tick.unwrap_or_else(|| (3_000, Entry::new("tickTime", "", "ZooKeeper's default")));
    for (key, setting, ticks) in [
        ("minSessionTimeout", "session-min-ms", 2),
        ("maxSessionTimeout", "session-max-ms", 20),
    ] {
        let named = draft.take_number(key).filter(|(ms, _)| *ms != -1);
        let default = (tick.0.saturating_mul(ticks), tick.1.clone());
        set_number(draft, setting, named.unwrap_or(default));
    }
    if let Some((bytes, mut entry)) = draft.take_number("jute.maxbuffer") {
        if bytes > MAX_REQUEST_BYTES.into() {
            draft.differs("requests are limited to 64 MiB, which is less than jute.maxbuffer");
            entry.value = MAX_REQUEST_BYTES.to_string();
        }
        draft.add(entry);
    }
    if !draft.has("maxClientCnxns") {
        draft.set("connections-per-address", 60);
    }
    for (key, setting) in [
        ("maxClientCnxns", "connections-per-address"),
        ("maxCnxns", "connections"),
        ("clientPortListenBacklog", "zk-listen-backlog"),
        ("jute.maxbuffer", "request-bytes"),
        ("znode.container.checkIntervalMs", "container-check-ms"),
    ] {
        match draft.take_number(key) {
            Some((..=0, _)) if key == "maxClientCnxns" => draft.set(setting, 0),
            // Elsewhere, 0 and -1 mean the default.
            Some((..=0, _)) | None => {}
            Some(number) => set_number(draft, setting, number),
        }
    }
    let words = draft.take("4lw.commands.whitelist");
    let words = words.map_or("srvr".into(), |entry| entry.value);
    draft.set("four-letter-words", words);
    if draft.take_on("readonlymode.enabled").is_some() {
        draft.set("read-only-mode", true);
    }
}

/// Checks the range here, so that the error names the line and not a flag that nobody gave.
fn set_number(draft: &mut Draft, name: &'static str, (number, entry): (i64, Entry)) {
    let setting = SETTINGS.iter().find(|setting| setting.name == name);
    if let Some(Value::Number(range, _)) = setting.map(|setting| &setting.value)
        && !u64::try_from(number).is_ok_and(|number| range.contains(&number))
        && !draft.is_given(name)
    {
        let (least, most) = (range.start(), range.end());
        let why = format_args!("sets --{name} to {number}, but it must be from {least} to {most}");
        draft.refuse(&entry, why);
    }
    draft.set(name, number);
}
