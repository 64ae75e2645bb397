//! The formats in which a run, or the picture of it, can be saved, and the files that come of it.

use otterkeeper_sim::scenario::export::Kind;
use strum::{IntoStaticStr, VariantArray};

#[derive(Clone, Copy, PartialEq, Eq, Debug, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "lowercase")]
pub enum Format {
    /// The page's native format, and the only one that opens as fast as a link.
    Trace,
    Scenario,
    Rust,
    Perfetto,
    ShiViz,
    Lanes,
    Svg,
}

impl Format {
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name in tests and in the console.
    pub fn name(self) -> &'static str {
        self.into()
    }

    const fn extension(self) -> &'static str {
        match self {
            Self::Trace => "trace",
            Self::Scenario => "scenario",
            Self::Rust => "rs",
            Self::Perfetto => "json",
            Self::ShiViz => "log",
            Self::Lanes | Self::Svg => "svg",
        }
    }

    /// The core's export for formats that need the run to be executed again.
    pub const fn kind(self) -> Option<Kind> {
        match self {
            Self::Perfetto => Some(Kind::Perfetto),
            Self::ShiViz => Some(Kind::ShiViz),
            Self::Lanes => Some(Kind::Lanes),
            Self::Trace | Self::Scenario | Self::Rust | Self::Svg => None,
        }
    }
}

/// A file for the browser to save.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Download {
    /// The file's name without its extension.
    pub name: String,
    pub format: Format,
    pub bytes: Vec<u8>,
}

impl Download {
    pub fn file_name(&self) -> String {
        format!("{}.{}", self.name, self.format.extension())
    }

    pub const fn mime(&self) -> &'static str {
        match self.format {
            Format::Trace => "application/octet-stream",
            Format::Perfetto => "application/json",
            Format::Lanes | Format::Svg => "image/svg+xml",
            Format::Scenario | Format::Rust | Format::ShiViz => "text/plain",
        }
    }
}
