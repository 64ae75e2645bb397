//! Memory, snapshots, backups and logs.

use otterkeeper_node::base::id::Index;

use crate::settings::setting::{Preset, Setting, Value};

pub(super) const SETTINGS: &[Setting] = &[
    Setting {
        name: "allow-incomplete",
        placeholder: "BOOL",
        default: Preset::Is("false"),
        purpose: "In a swap, start even if ZooKeeper's files are missing or may be incomplete.",
        caution: "Acknowledged writes may be lost. Use it for one start only.",
        value: Value::Switch(|server, is_on| server.allows_incomplete = is_on),
    },
    Setting {
        name: "forget-old-copy",
        placeholder: "ENTRY",
        default: Preset::Off,
        purpose: "Let a member in the state old-copy vote again with its data. The value is the \
                  entry that its log and `otterkeeper doctor` name.",
        caution: "If the directory really is an old copy, acknowledged writes may be lost.",
        value: Value::Number(&(0..=u64::MAX), |server, entry| {
            server.forget_old_copy = Some(Index(entry))
        }),
    },
    Setting {
        name: "memory-bytes",
        placeholder: "BYTES",
        default: Preset::Off,
        purpose: "Memory that this member may use: at least 128 MiB, or 0 for no limit. The tree \
                  may fill a quarter of what exceeds 64 MiB. The default is the container's \
                  limit or the machine's memory, which only causes warnings in an upgraded, \
                  restored or imported cluster.",
        caution: "The lowest value among the voters limits the tree. A small budget also lowers \
                  --flight-bytes and --keep-bytes.",
        value: Value::Size(&(0..=u64::MAX), |server, bytes| {
            server.memory_bytes = Some(bytes)
        }),
    },
    Setting {
        name: "scrub-interval",
        placeholder: "DURATION",
        default: Preset::Is("1m"),
        purpose: "Pause between passes that reread the member's files, at up to 4 MiB/s, and \
                  replace damaged ones. Below `8s`, unused log space is read faster; `0s` disables \
                  this.",
        caution: "Undetected damage keeps the member from restarting.",
        value: Value::Text(|server, text| {
            let wrong = |_| format!("{text} is not a duration, such as 30s or 1h");
            server.scrub_interval = humantime::parse_duration(text).map_err(wrong)?;
            Ok(())
        }),
    },
    Setting {
        name: "compact-bytes",
        placeholder: "BYTES",
        default: Preset::Is("33554432"),
        purpose: "Log size that triggers a snapshot, if the log also exceeds 40 % of the tree and \
                  twice --keep-bytes. A quiet server needs only a quarter of it, and large values \
                  may grow the log to eight times as much, within the memory budget.",
        caution: "A low setting keeps the disk busy; a high one uses more memory and slows down \
                  startup.",
        value: Value::Size(&(0..=u64::MAX), |server, bytes| {
            server.node.compact_bytes = bytes
        }),
    },
    Setting {
        name: "compact-entries",
        placeholder: "NUMBER",
        default: Preset::Is("1000000"),
        purpose: "Number of log entries that triggers a snapshot. A tree larger than \
                  --compact-bytes also needs a log of a third of its size.",
        caution: "Low values keep the disk busy; high values slow down startup.",
        value: Value::Number(&(0..=u64::MAX), |server, number| {
            server.node.compact_entries = number
        }),
    },
    Setting {
        name: "keep-entries",
        placeholder: "NUMBER",
        default: Preset::Is("10000"),
        purpose: "Number of log entries to retain from before a snapshot, for slow followers.",
        caution: "A follower that needs older ones is sent the full snapshot.",
        value: Value::Number(&(0..=u64::MAX), |server, number| {
            server.node.keep_entries = number
        }),
    },
    Setting {
        name: "keep-bytes",
        placeholder: "BYTES",
        default: Preset::Is("12582912"),
        purpose: "Maximum total size of the entries retained by --keep-entries.",
        caution: "High values use more memory.",
        value: Value::Size(&(0..=u64::MAX), |server, bytes| {
            server.node.keep_bytes = bytes
        }),
    },
    Setting {
        name: "disk-reserve-bytes",
        placeholder: "BYTES",
        default: Preset::Is("134217728"),
        purpose: "Disk space to keep free in addition to what the next snapshot needs. Unless a \
                  majority of the voters has that much, clients can only read and delete.",
        caution: "If it is too low, sessions and snapshots can fill the disk.",
        value: Value::Size(&(0..=u64::MAX), |server, bytes| server.disk_reserve = bytes),
    },
    Setting {
        name: "flight-bytes",
        placeholder: "BYTES",
        default: Preset::Is("67108864"),
        purpose: "Memory for the recording that `otterkeeper flight save` collects, or 0 to \
                  disable it.",
        caution: "If it is too low, a busy server keeps only a few seconds.",
        value: Value::Size(&(0..=u64::MAX), |server, bytes| {
            server.flight_bytes = bytes;
            server.node.notes = bytes != 0;
        }),
    },
    Setting {
        name: "backup-dir",
        placeholder: "DIR",
        default: Preset::Off,
        purpose: "Directory for a backup every --backup-interval, created if necessary.",
        caution: "Must be outside --data, and should be on a different disk. Backups contain all \
                  data, regardless of ACLs.",
        value: Value::Path(|server, path| server.backups.directory = Some(path)),
    },
    Setting {
        name: "backup-interval",
        placeholder: "DURATION",
        default: Preset::Is("24h"),
        purpose: "Interval between backups, such as `30m` or `6h`.",
        caution: "A restore loses everything written since the last backup.",
        value: Value::Text(|server, text| server.backups.set_interval(text)),
    },
    Setting {
        name: "backup-keep",
        placeholder: "NUMBER",
        default: Preset::Is("7"),
        purpose: "Number of this member's backups to keep in --backup-dir.",
        caution: "It needs space for one more, because the oldest is deleted only after a new one \
                  is verified.",
        value: Value::Number(&(1..=100_000), |server, number| {
            server.backups.keep = number as usize
        }),
    },
    Setting {
        name: "audit-log",
        placeholder: "FILE",
        default: Preset::Off,
        purpose: "File that logs every client write and administrative request, in ZooKeeper's \
                  audit format. SIGHUP reopens it.",
        caution: "If the disk cannot keep up, lines are dropped and counted.",
        value: Value::Path(|server, file| server.audit_log = Some(file)),
    },
    Setting {
        name: "log-level",
        placeholder: "LEVEL",
        default: Preset::Is("info"),
        purpose: "Minimum severity to log: error, warn, info, debug or trace.",
        caution: "The debug level is verbose.",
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
        purpose: "Format of the log on standard error: text, or json for one object per line.",
        caution: "The wording of text logs may change between versions.",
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
