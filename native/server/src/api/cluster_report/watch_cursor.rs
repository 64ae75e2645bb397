//! The place of a watch in the list of all, from which the next page of the list goes on.

use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};

/// A client has one watch of a kind on a path, so no two watches have the same place.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct WatchListCursor {
    pub(super) path: String,
    pub(super) session: u64,
    pub(super) kind: String,
}

/// The path comes last, because it may have blanks.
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
    fn a_place_is_read_as_it_is_written() {
        let place = WatchListCursor {
            path: "/with a blank".to_owned(),
            session: 7,
            kind: "data".to_owned(),
        };
        assert_eq!(place.to_string().parse(), Ok(place));
        for wrong in ["", "7", "7 data", "x data /a"] {
            assert_eq!(wrong.parse::<WatchListCursor>(), Err(()), "{wrong}");
        }
    }
}
