//! Snapshots, backups and logs.

use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "compact-bytes",
        placeholder: "BYTES",
        default: Preset::Is("33554432"),
        purpose: "Size of the log in bytes at which the server takes a snapshot, if the log is \
                  also larger than the last snapshot and than twice --keep-bytes. While writes \
                  are rare, a quarter of this size can be enough.",
        caution: "If it is low, the disk is busy with snapshots; if it is high, the log needs \
                  memory and a start takes longer.",
        value: Value::Number(&(0..=u64::MAX), |server, bytes| {
            server.node.compact_bytes = bytes
        }),
    },
    Setting {
        name: "compact-entries",
        placeholder: "NUMBER",
        default: Preset::Is("1000000"),
        purpose: "Number of log entries at which the server takes a snapshot, whatever their \
                  size.",
        caution: "If it is low, the disk is busy with snapshots; if it is high, a start takes \
                  longer.",
        value: Value::Number(&(0..=u64::MAX), |server, number| {
            server.node.compact_entries = number
        }),
    },
    Setting {
        name: "keep-entries",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Number of log entries before a snapshot that are kept for slow followers.",
        caution: "A follower that needs older entries is sent the whole snapshot.",
        value: Value::Number(&(0..=u64::MAX), |server, number| {
            server.node.keep_entries = number
        }),
    },
    Setting {
        name: "keep-bytes",
        placeholder: "BYTES",
        default: Preset::Is("12582912"),
        purpose: "Limit in bytes on the log entries that --keep-entries keeps.",
        caution: "If it is low, slow followers are sent whole snapshots; if it is high, the log \
                  needs memory.",
        value: Value::Number(&(0..=u64::MAX), |server, bytes| {
            server.node.keep_bytes = bytes
        }),
    },
    Setting {
        name: "disk-reserve-bytes",
        placeholder: "BYTES",
        default: Preset::Is("134217728"),
        purpose: "Room that stays free on the disk beside the next snapshot. When fewer than a majority \
                  of the voters have that much, clients may only read and delete, until there is room again.",
        caution: "If it is low, the disk can fill up with what sessions and snapshots need, and the \
                  server then waits for room.",
        value: Value::Number(&(0..=u64::MAX), |server, bytes| server.disk_reserve = bytes),
    },
    Setting {
        name: "flight-bytes",
        placeholder: "BYTES",
        default: Preset::Is("67108864"),
        purpose: "Memory for the flight recorder, which keeps the last minutes of elections, messages \
                  and indexes without their data. `otterkeeper flight save` gathers them. 0 turns it off.",
        caution: "If it is low, a busy server keeps only the last seconds before an incident.",
        value: Value::Number(&(0..=u64::MAX), |server, bytes| {
            server.flight_bytes = bytes;
            server.node.notes = bytes != 0;
        }),
    },
    Setting {
        name: "backup-dir",
        placeholder: "DIR",
        default: Preset::Off,
        purpose: "Directory in which this member saves a backup every --backup-interval. It is created \
                  if it is absent.",
        caution: "It must be outside --data, and should be on another disk. Backups hold all data, \
                  whatever the ACLs say.",
        value: Value::Text(|server, path| {
            server.backups.directory = Some(path.into());
            Ok(())
        }),
    },
    Setting {
        name: "backup-interval",
        placeholder: "DURATION",
        default: Preset::Is("24h"),
        purpose: "Time between two backups in --backup-dir, such as `30m` or `6h`.",
        caution: "A restore loses what was written since the last backup.",
        value: Value::Text(|server, text| server.backups.set_interval(text)),
    },
    Setting {
        name: "backup-keep",
        placeholder: "NUMBER",
        default: Preset::Is("7"),
        purpose: "Number of its own backups that this member keeps in --backup-dir.",
        caution: "The directory needs room for one more, because the oldest is deleted only after a \
                  new one is verified.",
        value: Value::Number(&(1..=100_000), |server, number| {
            server.backups.keep = number as usize
        }),
    },
    Setting {
        name: "audit-log",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "File that gets a line for each change of a client and each request of an \
                  administrator, in ZooKeeper's form. After SIGHUP the server opens it again, for \
                  programs that move old logs away.",
        caution: "Each write makes a line. Lines that the disk does not take in time are lost, and \
                  counted.",
        value: Value::Text(|server, file| {
            server.audit_log = Some(file.into());
            Ok(())
        }),
    },
    Setting {
        name: "log-level",
        placeholder: "LEVEL",
        default: Preset::Is("info"),
        purpose: "The least serious lines of the log: error, warn, info, debug or trace.",
        caution: "With debug, the log has a line for many steps of the node.",
        value: Value::Text(|server, level| {
            let known = ["error", "warn", "info", "debug", "trace"];
            let level = known.contains(&level).then(|| level.parse().ok()).flatten();
            server.log_level = level.ok_or("must be error, warn, info, debug or trace")?;
            Ok(())
        }),
    },
    Setting {
        name: "log-format",
        placeholder: "FORMAT",
        default: Preset::Is("text"),
        purpose: "The form of the log on standard error: text, or json with one object a line.",
        caution: "Programs that read the text must expect other words in another version.",
        value: Value::Text(|server, format| {
            server.log_json = match format {
                "text" => false,
                "json" => true,
                _ => return Err("must be text or json".into()),
            };
            Ok(())
        }),
    },
];
