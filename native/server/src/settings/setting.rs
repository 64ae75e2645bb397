//! One setting of a server: its documentation, its type, and where its value goes.

use core::ops::RangeInclusive;
use std::path::PathBuf;

use super::setup::Setup;
use crate::os::address::host_port;
use crate::security::Secret;

/// One setting of a server.
#[derive(Clone, Copy)]
pub struct Setting {
    /// Name of the flag, without its dashes, and of the key in the TOML file.
    pub name: &'static str,
    /// Name of the value in `--help`, such as `HOST:PORT`.
    pub placeholder: &'static str,
    /// The value of a server that is started without this setting.
    pub default: Preset,
    /// What the setting is for.
    pub purpose: &'static str,
    /// What goes wrong with a bad value.
    pub caution: &'static str,
    /// Type and range of the value, and the function that puts it into a [`Setup`].
    pub(super) value: Value,
}

/// The default of a setting that is not given anywhere.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preset {
    /// The server does not start without the setting.
    Required,
    /// The feature is off.
    Off,
    /// The setting has this value.
    Is(&'static str),
}

/// The type of a setting's value. A function that refuses a value returns the reason, which is
/// printed after the name of the flag.
#[derive(Clone, Copy)]
pub(super) enum Value {
    /// A number in this range.
    Number(&'static RangeInclusive<u64>, fn(&mut Setup, u64)),
    /// A number of bytes in this range, with an optional unit.
    Size(&'static RangeInclusive<u64>, fn(&mut Setup, u64)),
    /// `true` or `false`. The bare flag means `true`.
    Switch(fn(&mut Setup, bool)),
    /// A flag without a value, for a feature that flags can only turn on.
    Flag(fn(&mut Setup, bool)),
    /// A string.
    Text(fn(&mut Setup, &str) -> Result<(), String>),
    /// The path of a file or a directory.
    Path(fn(&mut Setup, PathBuf)),
    /// HOST:PORT.
    Address(fn(&mut Setup, String)),
    /// A string that must not be shown, or `@FILE` for a file that holds it.
    Secret(fn(&mut Setup, Secret)),
    /// A list of strings. The function is called for each one.
    List(fn(&mut Setup, &str) -> Result<(), String>),
}

impl Setting {
    /// Whether two sources give the same value, even if they write a size in different units, or
    /// only one of them has a secret in a file.
    pub(super) fn is_same(&self, a: &[String], b: &[String]) -> bool {
        let bytes = |values: &[String]| parse_size::parse_size(values.concat()).ok();
        let secret =
            |values: &[String]| Some(Secret::read(&values.concat()).ok()?.text().to_owned());
        a == b
            || match self.value {
                Value::Size(..) => bytes(a).is_some() && bytes(a) == bytes(b),
                Value::Secret(_) => secret(a).is_some_and(|first| Some(first) == secret(b)),
                _ => false,
            }
    }

    /// Name of the environment variable: `OTTERKEEPER_HEARTBEAT_MS` for `heartbeat-ms`.
    #[must_use]
    pub fn variable(&self) -> String {
        format!("OTTERKEEPER_{}", self.name.to_uppercase().replace('-', "_"))
    }

    pub(super) fn is_secret(&self) -> bool {
        matches!(self.value, Value::Secret(_)) || ["sasl-user", "super-digest"].contains(&self.name)
    }

    /// Type and range of the value.
    #[must_use]
    pub fn range(&self) -> String {
        match &self.value {
            Value::Number(range, _) if *range.end() == u64::MAX => "a number".into(),
            Value::Size(range, _) if *range.end() == u64::MAX => "a size".into(),
            Value::Number(range, _) | Value::Size(range, _) => {
                format!("{} to {}", range.start(), range.end())
            }
            Value::Switch(_) | Value::Flag(_) => "true or false".into(),
            Value::Text(_) | Value::Path(_) | Value::Address(_) | Value::Secret(_) => {
                self.placeholder.into()
            }
            Value::List(_) => format!("a list of {}", self.placeholder),
        }
    }

    /// Puts a value into `server`.
    ///
    /// # Errors
    /// A sentence that names the flag and says what is wrong with the value.
    pub(super) fn apply(&self, text: &str, server: &mut Setup) -> Result<(), String> {
        let outcome = match &self.value {
            Value::Number(range, set) => match text.parse() {
                Ok(number) if range.contains(&number) => {
                    set(server, number);
                    Ok(())
                }
                _ => Err(format!(
                    "{text} is not a number from {} to {}",
                    range.start(),
                    range.end()
                )),
            },
            Value::Size(range, set) => match text.parse().or_else(|_| parse_size::parse_size(text))
            {
                Ok(bytes) if range.contains(&bytes) => {
                    set(server, bytes);
                    Ok(())
                }
                Ok(_) => Err(format!(
                    "{text} is not a number from {} to {}",
                    range.start(),
                    range.end()
                )),
                Err(_) => Err(format!("{text} is not a size, such as 1048576 or 64MiB")),
            },
            Value::Switch(set) | Value::Flag(set) => {
                set(server, text == "true");
                Ok(())
            }
            Value::Text(set) | Value::List(set) => set(server, text),
            Value::Path(set) => {
                set(server, text.into());
                Ok(())
            }
            Value::Address(set) => host_port(text).map(|address| set(server, address)),
            Value::Secret(set) => Secret::read(text).map(|secret| set(server, secret)),
        };
        outcome.map_err(|reason| format!("--{} {reason}", self.name))
    }
}
