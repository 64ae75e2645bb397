//! The settings of a server, one entry each. Flags, TOML keys, environment variables, checks,
//! `--help` and the documentation all come from this table.

mod clients;
mod logins;
mod network;
mod protection;
mod protective;
mod storage;
mod swap;
mod timing;

use core::fmt::Write as _;

pub(super) use self::network::parse_peer;
use super::setting::{Preset, Setting};

/// A day, the longest time that a setting can have.
const DAY_MS: u64 = 86_400_000;
const MAX_U32: u64 = u32::MAX as u64;

/// The settings under their headings.
pub(super) const GROUPS: &[(&str, &[Setting])] = &[
    ("Identity and network", network::SETTINGS),
    ("Client authentication", logins::SETTINGS),
    ("TLS and administration", protection::SETTINGS),
    ("Timing", timing::SETTINGS),
    ("Client features and limits", clients::SETTINGS),
    ("Storage and logs", storage::SETTINGS),
    ("Replacing ZooKeeper", swap::SETTINGS),
];

/// All settings, in the order of `--help`.
pub const SETTINGS: &[Setting] = &{
    let mut all = [GROUPS[0].1[0]; count(GROUPS.len())];
    let mut group = 0;
    while group < GROUPS.len() {
        let (_, rest) = all.split_at_mut(count(group));
        rest.split_at_mut(GROUPS[group].1.len())
            .0
            .copy_from_slice(GROUPS[group].1);
        group += 1;
    }
    all
};

/// The number of settings in the first `groups` groups.
const fn count(groups: usize) -> usize {
    match groups {
        0 => 0,
        _ => count(groups - 1) + GROUPS[groups - 1].1.len(),
    }
}

/// The settings as tables in Markdown, for the documentation.
#[must_use]
pub fn markdown() -> String {
    let section = |(heading, settings): &(_, &[_])| format!("## {heading}\n\n{}", table(settings));
    Vec::from_iter(GROUPS.iter().map(section)).join("\n")
}

fn table(settings: &[Setting]) -> String {
    let mut text = String::from("| Setting | Value | Default | Purpose |\n|---|---|---|---|\n");
    for setting in settings {
        let default = match setting.default {
            Preset::Required => "required".into(),
            Preset::Off => "none".into(),
            Preset::Is(value) => format!("`{value}`"),
        };
        let (name, range) = (setting.name, setting.range());
        let (purpose, caution) = (setting.purpose, setting.caution);
        let mark = if protective::is_protective(name) {
            " †"
        } else {
            ""
        };
        let _ = writeln!(
            text,
            "| `{name}`{mark} | {range} | {default} | {purpose} {caution} |"
        );
    }
    text
}
