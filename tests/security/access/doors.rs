//! Every route, four-letter word and operation, with a harmless request and what it gives away.
//! These lists are written by hand and never generated from the server's table, so that a mistake
//! in either shows.

/// What a route, four-letter word or operation exposes to a caller that it admits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Gives {
    /// Nothing, even without a client certificate.
    Pulse,
    /// Nothing.
    Nothing,
    Page,
    Metrics,
    Status,
    Clients,
    /// The use of a session, whatever the ACLs say.
    Session,
    /// The use of the znode `/app` or the root.
    Znodes,
    Reconfig,
    Administration,
    Everything,
}

use Gives::{
    Administration, Clients, Everything, Metrics, Nothing, Page, Pulse, Reconfig, Session, Status,
    Znodes,
};

#[rustfmt::skip]
pub(super) const ROUTES: &[(&str, Gives)] = &[
    ("GET /healthz", Pulse),
    ("GET /readyz", Pulse),
    ("GET /peer", Pulse),
    ("GET /ws", Nothing),
    ("GET /api/v1/whoami", Nothing),
    ("GET /api", Nothing),
    ("GET /api/", Nothing),
    ("GET /api/v1", Nothing),
    ("GET /api/v1/", Nothing),
    ("GET /api/v1/openapi.json", Nothing),
    ("* /api/{*path}", Nothing),
    ("GET /commands", Nothing),
    ("GET /commands/{command}", Nothing),
    ("POST /commands/{command}", Nothing),
    ("GET /", Page),
    ("GET /place.txt", Page),
    ("GET /{*path}", Page),
    ("GET /metrics", Metrics),
    ("GET /api/v1/status", Status),
    ("GET /api/v1/cluster", Status),
    ("GET /api/v1/doctor", Status),
    ("GET /api/v1/figures", Status),
    ("GET /api/v1/leader", Status),
    ("GET /api/v1/members", Status),
    ("GET /api/v1/members/{id}", Status),
    ("GET /api/v1/members/{id}/may-stop", Status),
    ("GET /api/v1/sessions", Clients),
    ("GET /api/v1/watches", Clients),
    ("GET /api/v1/znodes", Znodes),
    ("GET /api/v1/znodes/", Znodes),
    ("GET /api/v1/znodes/{*path}", Znodes),
    ("POST /api/v1/export", Znodes),
    ("PUT /api/v1/znodes", Znodes),
    ("PUT /api/v1/znodes/{*path}", Znodes),
    // Nobody can delete the root.
    ("DELETE /api/v1/znodes", Session),
    ("DELETE /api/v1/znodes/{*path}", Znodes),
    ("PUT /api/v1/members/{id}", Administration),
    ("DELETE /api/v1/members/{id}", Administration),
    ("POST /api/v1/members/{id}/promote", Administration),
    ("POST /api/v1/members/{id}/replace", Administration),
    ("POST /api/v1/members/{id}/cancel", Administration),
    ("POST /api/v1/members/{id}/disconnect", Administration),
    ("DELETE /api/v1/sessions/{id}", Administration),
    ("POST /api/v1/leader", Administration),
    ("DELETE /api/v1/leader", Administration),
    ("POST /api/v1/init", Administration),
    ("DELETE /api/v1/lock-wait", Administration),
    ("POST /api/v1/feature-level", Administration),
    ("POST /api/v1/take-over", Administration),
    ("DELETE /api/v1/take-over", Administration),
    ("GET /api/v1/flight", Administration),
    ("GET /api/v1/top", Everything),
    ("GET /api/v1/flight?data", Everything),
    ("POST /api/v1/backup", Everything),
];

/// Each word with one name of its AdminServer command, and whether `four-letter-words` allows it by
/// default.
#[rustfmt::skip]
pub(super) const WORDS: &[(&str, Option<&str>, Gives, bool)] = &[
    ("ruok", Some("ruok"), Nothing, true),
    ("isro", Some("is_read_only"), Nothing, true),
    ("mntr", Some("monitor"), Metrics, true),
    ("wchs", Some("watch_summary"), Metrics, false),
    ("srst", Some("stat_reset"), Metrics, false),
    ("crst", Some("connection_stat_reset"), Metrics, false),
    ("srvr", Some("server_stats"), Status, true),
    ("stat", Some("stats"), Status, true),
    ("envi", Some("environment"), Status, true),
    ("conf", Some("configuration"), Status, false),
    ("dirs", Some("dirs"), Status, false),
    ("hash", Some("hash"), Status, false),
    ("cons", Some("connections"), Clients, false),
    ("dump", Some("dump"), Clients, false),
    ("wchc", Some("watches"), Clients, false),
    ("wchp", Some("watches_by_path"), Clients, false),
];

/// Each operation with its other fields.
#[rustfmt::skip]
pub(super) const OPERATIONS: &[(&str, &str, Gives)] = &[
    ("connect", "", Nothing),
    ("auth", r#","scheme":"ip","data":"""#, Nothing),
    ("ping", "", Session),
    ("close", "", Session),
    ("whoami", "", Session),
    ("sync", r#","path":"/app""#, Session),
    ("ephemerals", "", Session),
    // Watches are registered for anyone. ACLs filter their events.
    ("add_watch", r#","path":"/app""#, Session),
    ("set_watches", r#","since":"1","watches":{"exists":["/none"]}"#, Session),
    ("check_watches", r#","path":"/app""#, Session),
    ("remove_watches", r#","path":"/app""#, Session),
    ("get", r#","path":"/app""#, Znodes),
    ("exists", r#","path":"/app""#, Znodes),
    ("children", r#","path":"/app""#, Znodes),
    ("list", r#","path":"/app""#, Znodes),
    ("count", r#","path":"/app""#, Znodes),
    ("get_acl", r#","path":"/app""#, Znodes),
    ("explain", r#","path":"/app""#, Znodes),
    ("multi_read", r#","ops":[{"op":"get","path":"/app"}]"#, Znodes),
    ("create", r#","path":"/app/child""#, Znodes),
    ("delete", r#","path":"/app/child","version":99"#, Znodes),
    ("set", r#","path":"/app","data":null,"version":99"#, Znodes),
    ("set_acl", r#","path":"/app","acl":[{"perms":1,"scheme":"world","id":"anyone"}],"version":99"#, Znodes),
    ("multi", r#","ops":[{"op":"check","path":"/app","version":99}]"#, Znodes),
    ("reconfig", r#","leaving":"9""#, Reconfig),
];
