//! The access table: what each HTTP route, four-letter word and client operation reveals or
//! changes, and thereby who may use it. A route or word without a row is refused, and an operation
//! without one does not compile.
//
// To add a route: mount its handler in `api/http/v1.rs`, add a row to [`ROUTES`], and list it in
// `docs/access.md` and in the expectations of `tests/security/access/doors.rs`. Tests fail until
// all four agree. The handler needs no check of its own.

use otterkeeper_node::request::Request;

use crate::security::Part;

/// What a request reveals or changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    /// Whether the server runs and serves. Over HTTP it needs neither TLS nor a certificate, for a
    /// container's probes.
    Health,
    /// Fixed text that is the same on every server.
    Description,
    /// The files of the page. For anyone, unless `admin-only` has `page`.
    Page,
    /// Counters and timings. For anyone, unless `admin-only` has `metrics`.
    Metrics,
    /// Members, roles, sizes and settings. For anyone, unless `admin-only` has `status`.
    Status,
    /// Sessions, watched paths and ephemeral znodes. For anyone if `four-letter-words` allows this
    /// word, which shows the same. Otherwise for administrators, and, if the settings name none,
    /// for clients from whom no ACL hides anything.
    Clients(&'static str),
    /// An AdminServer command, which has the access of its row in [`WORDS`].
    Command,
    /// Opens a session. For anyone.
    Connect,
    /// Concerns the client's own session. The node applies `enforce-auth`.
    Session,
    /// Reads znodes. The node applies `enforce-auth` and the ACLs.
    Read,
    /// Changes znodes. The node applies `enforce-auth` and the ACLs.
    Write,
    /// Changes the members in ZooKeeper's way. The node applies `reconfig` and the ACL of
    /// `/zookeeper/config`.
    Reconfig,
    /// Changes the cluster, or shows its recent history. For administrators.
    Administration,
    /// All data, regardless of ACLs. For administrators.
    Everything,
    /// The traffic between members. The peer handshake checks the secret or the certificate.
    Peer,
}

/// The machines from which a server with `local-clients-only` accepts a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reach {
    Anywhere,
    /// This machine and those of the other members, so that the command line there can ask all
    /// members and follow the leader.
    Members,
    Local,
}

use Access::{
    Administration, Clients, Command, Connect, Description, Everything, Health, Metrics, Page,
    Peer, Read, Reconfig, Session, Status, Write,
};

/// HTTP routes: the method, the path as the router has it, and the access. `GET` covers `HEAD`, and
/// `*` every method. A row with `?flag` takes precedence for requests that have this parameter.
#[rustfmt::skip]
const ROUTES: &[(&str, &str, Access)] = &[
    ("GET",    "/healthz",                     Health),
    ("GET",    "/readyz",                      Health),
    ("GET",    "/api",                         Description),
    ("GET",    "/api/",                        Description),
    ("GET",    "/api/v1",                      Description),
    ("GET",    "/api/v1/",                     Description),
    ("GET",    "/api/v1/openapi.json",         Description),
    ("*",      "/api/{*path}",                 Description),
    ("GET",    "/commands",                    Description),
    ("GET",    "/",                            Page),
    ("GET",    "/place.txt",                   Page),
    ("GET",    "/{*path}",                     Page),
    ("GET",    "/metrics",                     Metrics),
    ("GET",    "/api/v1/status",               Status),
    ("GET",    "/api/v1/cluster",              Status),
    ("GET",    "/api/v1/doctor",               Status),
    ("GET",    "/api/v1/figures",              Status),
    ("GET",    "/api/v1/leader",               Status),
    ("GET",    "/api/v1/members",              Status),
    ("GET",    "/api/v1/members/{id}",         Status),
    ("GET",    "/api/v1/members/{id}/may-stop", Status),
    ("GET",    "/api/v1/sessions",             Clients("cons")),
    ("GET",    "/api/v1/watches",              Clients("wchp")),
    ("GET",    "/commands/{command}",          Command),
    ("POST",   "/commands/{command}",          Command),
    ("GET",    "/ws",                          Connect),
    ("GET",    "/api/v1/whoami",               Session),
    ("GET",    "/api/v1/znodes",               Read),
    ("GET",    "/api/v1/znodes/",              Read),
    ("GET",    "/api/v1/znodes/{*path}",       Read),
    ("POST",   "/api/v1/export",               Read),
    ("PUT",    "/api/v1/znodes",               Write),
    ("PUT",    "/api/v1/znodes/{*path}",       Write),
    ("DELETE", "/api/v1/znodes",               Write),
    ("DELETE", "/api/v1/znodes/{*path}",       Write),
    ("PUT",    "/api/v1/members/{id}",         Administration),
    ("DELETE", "/api/v1/members/{id}",         Administration),
    ("POST",   "/api/v1/members/{id}/promote", Administration),
    ("POST",   "/api/v1/members/{id}/replace", Administration),
    ("POST",   "/api/v1/members/{id}/cancel",  Administration),
    ("POST",   "/api/v1/members/{id}/disconnect", Administration),
    ("POST",   "/api/v1/leader",               Administration),
    ("DELETE", "/api/v1/leader",               Administration),
    ("DELETE", "/api/v1/sessions/{id}",        Administration),
    ("POST",   "/api/v1/init",                 Administration),
    ("DELETE", "/api/v1/lock-wait",            Administration),
    ("POST",   "/api/v1/feature-level",        Administration),
    ("POST",   "/api/v1/take-over",            Administration),
    ("DELETE", "/api/v1/take-over",            Administration),
    ("GET",    "/api/v1/flight",               Administration),
    ("GET",    "/api/v1/top",                  Everything),
    ("GET",    "/api/v1/flight?data",          Everything),
    ("POST",   "/api/v1/backup",               Everything),
    ("GET",    "/peer",                        Peer),
];

/// Four-letter words: the word, the names of the AdminServer command that returns the same
/// (ZooKeeper lists the first), and the access. Except for administrators' commands,
/// `four-letter-words` must allow the word too.
#[rustfmt::skip]
pub(crate) const WORDS: &[(&str, &[&str], Access)] = &[
    ("conf", &["configuration", "conf", "config"], Status),
    ("cons", &["connections", "cons"],             Clients("cons")),
    ("crst", &["connection_stat_reset", "crst"],   Metrics),
    ("dirs", &["dirs"],                            Status),
    ("dump", &["dump"],                            Clients("dump")),
    ("envi", &["environment", "env", "envi"],      Status),
    ("hash", &["hash"],                            Status),
    ("isro", &["is_read_only", "isro"],            Health),
    ("mntr", &["monitor", "mntr"],                 Metrics),
    ("ruok", &["ruok"],                            Health),
    ("srvr", &["server_stats", "srvr"],            Status),
    ("stat", &["stats", "stat"],                   Status),
    ("srst", &["stat_reset", "srst"],              Metrics),
    ("wchc", &["watches", "wchc"],                 Clients("wchc")),
    ("wchp", &["watches_by_path", "wchp"],         Clients("wchp")),
    ("wchs", &["watch_summary", "wchs"],           Metrics),
];

impl Access {
    /// The access of an operation on a WebSocket or on the ZooKeeper port.
    pub(crate) const fn of_operation(request: &Request) -> Self {
        match request {
            Request::Connect(_) => Connect,
            Request::Auth { .. }
            | Request::WhoAmI
            | Request::Ping
            | Request::Close
            | Request::Sync { .. }
            | Request::CheckWatches { .. }
            | Request::RemoveWatches { .. } => Session,
            Request::Read(_)
            | Request::Latest(_)
            | Request::MultiRead(_)
            | Request::List(_)
            | Request::Explain(_)
            | Request::AddWatch { .. }
            | Request::SetWatches(_) => Read,
            Request::Write(_) | Request::Multi(_) | Request::Once(_) => Write,
            Request::Reconfig(_) => Reconfig,
        }
    }

    /// The access of a request that the router has matched to `route` and that has these query
    /// parameters.
    pub(crate) fn of_route(method: &str, route: &str, parameters: &[String]) -> Option<Self> {
        let method = if method == "HEAD" { "GET" } else { method };
        let find = |route: &str| {
            let mut rows = ROUTES.iter();
            let row = rows.find(|row| row.1 == route && (row.0 == method || row.0 == "*"));
            row.map(|row| row.2)
        };
        let mut flagged = parameters.iter().map(|flag| format!("{route}?{flag}"));
        flagged
            .find_map(|route| find(&route))
            .or_else(|| find(route))
    }

    /// Whether the table has this route, with any method.
    pub(crate) fn has_route(route: &str) -> bool {
        ROUTES.iter().any(|row| row.1 == route)
    }

    /// The access of a four-letter word.
    pub(crate) fn of_word(word: &str) -> Option<Self> {
        let row = WORDS.iter().find(|row| row.0 == word);
        row.map(|row| row.2)
    }

    /// From which machines `local-clients-only` accepts a request with this access.
    pub(crate) fn reach(self, method: &str) -> Reach {
        match self {
            Health | Description | Peer => Reach::Anywhere,
            // A flight recording has the paths that clients use.
            Administration if matches!(method, "GET" | "HEAD") => Reach::Local,
            Status | Metrics | Administration => Reach::Members,
            Page | Clients(_) | Command | Connect | Session | Read | Write | Reconfig
            | Everything => Reach::Local,
        }
    }

    /// The value of `admin-only` that reserves this for administrators.
    pub(crate) const fn part(self) -> Option<Part> {
        match self {
            Page => Some(Part::Page),
            Metrics => Some(Part::Metrics),
            Status => Some(Part::Status),
            Health | Description | Clients(_) | Command | Connect | Session | Read | Write
            | Reconfig | Administration | Everything | Peer => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use otterkeeper_node::wire::json::decode_request;

    use super::*;

    /// The first word of an access in the manual's table.
    fn name(access: Access) -> String {
        let name = format!("{access:?}");
        name.split('(').next().unwrap().to_owned()
    }

    /// The pairs of access and entry point in one column of the manual's table.
    fn documented(column: usize) -> BTreeSet<(String, String)> {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/access.md");
        let page = std::fs::read_to_string(page).unwrap();
        let (_, table) = page.split_once("| Access | HTTP routes |").unwrap();
        let rows = table.lines().skip(2).take_while(|row| !row.is_empty());
        let pairs = rows.flat_map(|row| {
            let cells: Vec<&str> = row.split('|').collect();
            let doors = cells[column].split('`').skip(1).step_by(2);
            doors.map(move |door| (cells[1].trim().to_owned(), door.to_owned()))
        });
        pairs.collect()
    }

    #[test]
    fn the_manual_has_the_same_routes_and_words() {
        let route =
            |(method, path, access): &(_, _, _)| (name(*access), format!("{method} {path}"));
        assert_eq!(documented(2), ROUTES.iter().map(route).collect());
        assert_eq!(documented(2).len(), ROUTES.len(), "a row is repeated");
        let word = |(word, _, access): &(&str, _, _)| (name(*access), (*word).to_owned());
        assert_eq!(documented(3), WORDS.iter().map(word).collect());
    }

    #[test]
    fn the_manual_has_the_same_operations() {
        for (access, op) in documented(4) {
            let fields = [
                "",
                r#","path":"/a""#,
                r#","ops":[]"#,
                r#","path":"/a","acl":[]"#,
                r#","scheme":"digest","data":"a:b""#,
                r#","since":"1","watches":{}"#,
            ];
            let decode =
                |fields| decode_request(&format!(r#"{{"id":1,"op":"{op}"{fields}}}"#)).ok();
            let (_, request) = fields.into_iter().find_map(decode).expect(&op);
            assert_eq!(name(Access::of_operation(&request)), access, "{op}");
        }
    }

    #[test]
    fn a_flag_selects_its_own_row() {
        let flight = |flags: &[&str]| {
            let flags: Vec<String> = flags.iter().map(|&flag| flag.into()).collect();
            Access::of_route("HEAD", "/api/v1/flight", &flags)
        };
        assert_eq!(flight(&["other"]), Some(Administration));
        assert_eq!(flight(&["other", "data"]), Some(Everything));
        assert_eq!(Access::of_route("PUT", "/api/v1/flight", &[]), None);
    }
}
