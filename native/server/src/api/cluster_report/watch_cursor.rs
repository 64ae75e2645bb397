//! The position in the sorted list of watches at which the next page starts.

use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};

/// A client has one watch of a kind on a path, so no two watches have the same cursor.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct WatchListCursor {
    pub(super) path: String,
    pub(super) session: u64,
    pub(super) kind: String,
}

/// The path comes last, because it may contain spaces.
impl fmt::Display for WatchListCursor {
    fn fmt(&self, text: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(text, "{} {} {}", self.session, self.kind, self.path)
    }
}

impl FromStr for WatchListCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let mut parts = text.splitn(3, ' ');
        let mut next = || parts.next().ok_or(());
        Ok(Self {
            session: next()?.parse().map_err(|_| ())?,
            kind: next()?.to_owned(),
            path: next()?.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_survives_a_round_trip() {
        let cursor = WatchListCursor {
            path: "/with a blank".to_owned(),
            session: 7,
            kind: "data".to_owned(),
        };
        assert_eq!(cursor.to_string().parse(), Ok(cursor));
        for wrong in ["", "7", "7 data", "x data /a"] {
            assert_eq!(wrong.parse::<WatchListCursor>(), Err(()), "{wrong}");
        }
    }
}
