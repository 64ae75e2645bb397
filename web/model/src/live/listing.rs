//! One page of the list of sessions or of watches, as rows of a table.

use otterkeeper_api::Decimal;
use otterkeeper_api::clients::{Sessions, Watches};
use otterkeeper_api::top::Top;
use otterkeeper_sim::base::id::SessionId;

/// The text of a cell without a value.
pub const UNKNOWN: &str = "\u{2013}";

pub struct Listing {
    /// The last cell of a row is the member that serves the client.
    pub rows: Vec<[String; 5]>,
    /// Where the next page begins.
    pub next: Option<String>,
    /// The members whose clients are not known.
    pub missing: Vec<u64>,
}

fn hex(session: Decimal) -> String {
    format!("{:#x}", session.0)
}

/// The query parameter (name and value) for a typed filter, or `None` if the list cannot be
/// filtered by it. `of_watches` selects the list of watches instead of sessions.
pub fn filter_parameter(text: &str, of_watches: bool) -> Option<(&'static str, &str)> {
    if text.is_empty() || text.parse::<SessionId>().is_ok() {
        Some(("session", text))
    } else if text.starts_with('/') {
        of_watches.then_some(("path", text))
    } else if text.contains(['.', ':']) {
        Some(("address", text))
    } else {
        let member = text.strip_prefix('@').filter(|_| !of_watches)?;
        member.parse::<u64>().ok().map(|_| ("member", member))
    }
}

impl From<Sessions> for Listing {
    fn from(page: Sessions) -> Self {
        let unknown = || UNKNOWN.to_owned();
        let cell = |number: Option<u64>| number.map_or_else(unknown, |number| number.to_string());
        let rows = page.sessions.into_iter().map(|session| {
            [
                hex(session.id),
                session.address.unwrap_or_else(unknown),
                session.ephemerals.to_string(),
                cell(session.watches),
                cell(session.member),
            ]
        });
        Self {
            rows: rows.collect(),
            next: page.next,
            missing: page.missing,
        }
    }
}

impl From<Top> for Listing {
    fn from(top: Top) -> Self {
        let rounded = |rate: f64| ((rate + 0.5) as u64).to_string();
        let rows = top.clients.into_iter().map(|mut client| {
            client.identities.insert(0, client.address);
            [
                client.session.map_or(UNKNOWN.into(), hex),
                client.identities.join(" "),
                rounded(client.load.requests_per_second),
                rounded(client.load.bytes_per_second / 1_000.0),
                client.member.to_string(),
            ]
        });
        Self {
            rows: rows.collect(),
            next: None,
            missing: top.missing,
        }
    }
}

impl From<Watches> for Listing {
    fn from(page: Watches) -> Self {
        let rows = page.watches.into_iter().map(|watch| {
            let (session, member) = (hex(watch.session), watch.member.to_string());
            [watch.path, watch.kind, session, watch.address, member]
        });
        Self {
            rows: rows.collect(),
            next: page.next,
            missing: page.missing,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_a_session_in_both_spellings() {
        let name = |text| filter_parameter(text, false).map(|(name, _)| name);
        let names = ["255", "0xff", "@2", "10.0.0.7", "/app", "ann"].map(name);
        let found = ["session", "session", "member", "address"].map(Some);
        assert_eq!((&names[..4], &names[4..]), (&found[..], &[None, None][..]));
    }
}
