//! The formats of the core: each begins with one byte, its version.

use alloc::format;
use alloc::string::String;
use core::fmt;

/// A binary format with its own version number.
///
/// The types behind a version are frozen.
// See docs/design-rules.md#format-versions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Format {
    /// The format's name in error messages, for example "trace".
    pub name: &'static str,
    /// The version that is written, and the newest one that is read.
    pub version: u8,
}

/// Messages between members. Version 2 is taken: servers use it for compressed messages.
pub const MESSAGE: Format = Format {
    name: "message",
    version: 1,
};

/// Commands: the payloads of log entries, which every member of a cluster must read alike.
pub const COMMAND: Format = Format {
    name: "command",
    version: 1,
};

/// Directives: the payloads of log entries from feature level 3 on, beside commands.
pub const DIRECTIVE: Format = Format {
    version: 2,
    ..COMMAND
};

/// The rest of the log: entries, votes, configurations and snapshot metadata.
pub const LOG: Format = Format {
    name: "log record",
    version: 1,
};

/// Parts of snapshots.
pub const SNAPSHOT: Format = Format {
    name: "snapshot part",
    version: 1,
};

/// A part of a snapshot that has removed members or imported sessions, from feature level 3 on.
#[doc(hidden)]
pub const SNAPSHOT_OF_LEVEL_3: Format = Format {
    version: 2,
    ..SNAPSHOT
};

/// Binary frames between a client and a server.
pub const CLIENT: Format = Format {
    name: "client frame",
    version: 1,
};

/// Interventions of a simulated run that have no script syntax.
pub const INTERVENTION: Format = Format {
    name: "intervention",
    version: 1,
};

/// Flight recordings of servers.
pub const FLIGHT: Format = Format {
    name: "flight recording",
    version: 1,
};

/// Recorded runs. Version 2 adds ready replies and identified servers to the inputs of a node, and
/// a setting of elections. Version 3 adds the setting `server_mode`. Version 4 adds the settings
/// for outages and slow disks.
pub const TRACE: Format = Format {
    name: "trace",
    version: 4,
};

impl Format {
    /// An error message that says what is wrong with bytes of this format.
    #[must_use]
    pub fn describe(&self, error: WireError) -> String {
        let Self { name, version } = self;
        match error {
            WireError::Empty => format!("the {name} is empty"),
            WireError::Version(found) => format!(
                "the {name} has format version {found}, but this program only reads up to version {version}"
            ),
            WireError::Malformed => format!("the {name} is damaged"),
            WireError::Trailing => format!("the {name} has unexpected trailing bytes"),
        }
    }
}

/// Why bytes could not be read. [`Format::describe`] makes a sentence of it that names the format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WireError {
    /// There are no bytes, not even a version.
    Empty,
    /// The format has this version, which this program does not read.
    Version(u8),
    /// The bytes hold no value of this type.
    Malformed,
    /// More bytes follow the end of the value.
    Trailing,
}

impl fmt::Display for WireError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str("the input is empty"),
            Self::Version(version) => write!(f, "unknown format version {version}"),
            Self::Malformed => f.write_str("the input is malformed"),
            Self::Trailing => f.write_str("unexpected trailing bytes"),
        }
    }
}

impl core::error::Error for WireError {}
