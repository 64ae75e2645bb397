//! The OpenAPI description of `/api/v1`. The operations are listed here, and their schemas are
//! generated from the types.

mod builder;

use serde_json::{Value, json};

use self::builder::{Document, Operation, Outcome};
use crate::clients::{Sessions, SessionsQuery, Watches, WatchesQuery};
use crate::cluster::Cluster;
use crate::doctor::Diagnosis;
use crate::figures::{Figures, FiguresQuery};
use crate::login::Login;
use crate::members::{
    DisconnectQuery, Disconnected, ForceQuery, Member, Members, NewMember, NextLeader,
};
use crate::status::StatusReply;
use crate::take_over::{TakeOver, TakeOverQuery};
use crate::top::{Top, TopQuery};
use crate::znodes::{Changed, ExportQuery, GetQuery, PutQuery, Znode};

const BYTES: &str = "application/octet-stream";

const AT_LEADER: Outcome = (307, "The Location header has the leader's address.");
const INVALID: Outcome = (400, "The request is invalid; the message says why.");
const BAD_CREDENTIALS: Outcome = (
    401,
    "The credentials are wrong, or are required and missing.",
);
const NO_ADMINISTRATOR: Outcome = (401, "Only administrators may do this.");
const FORBIDDEN: Outcome = (
    403,
    "The client is not permitted to do this, or the request comes from a page on another site.",
);
const HIDDEN: Outcome = (
    403,
    "Only administrators may see this, or the server is not known by this name.",
);
const NO_MEMBER: Outcome = (404, "There is no such member.");
const NO_ZNODE: Outcome = (404, "There is no such znode.");
const NO_CHANGE: Outcome = (
    409,
    "The cluster cannot make this change; the message says why.",
);
const CONDITION_FAILED: Outcome = (412, "The precondition failed, and nothing was changed.");
const UNAVAILABLE: Outcome = (
    503,
    "The server is not currently serving clients, or the outcome is unknown; the message says why.",
);
const OVER_LIMIT: Outcome = (
    429,
    "The client's address has too many requests in progress.",
);
const OVERLOADED: Outcome = (
    503,
    "The client is throttled, the server has too many requests in progress or is not currently serving clients, or the outcome is unknown; the message says why.",
);

/// The errors of every request that only administrators may make.
const ADMINISTRATION: &[Outcome] = &[NO_ADMINISTRATOR, FORBIDDEN, UNAVAILABLE];
/// The errors of every request that access control lists apply to.
const ACCESS: &[Outcome] = &[INVALID, BAD_CREDENTIALS, FORBIDDEN, OVER_LIMIT, OVERLOADED];

/// The whole description.
#[must_use]
pub fn description() -> Value {
    let mut api = Document::new();
    for request in ["get", "get /openapi.json"] {
        api.add(request, "This OpenAPI document")
            .raw((200, "The OpenAPI document."), "application/json");
    }
    for part in [monitoring, members, leader, take_over, znodes, files] {
        part(&mut api);
    }
    api.finish(&json!({
        "title": "Otterkeeper",
        "version": "1",
        "description": "The HTTP API of an Otterkeeper server. Every error is JSON with the fields `error` and `message`. \
            Unknown parameters are refused. Credentials go in `Authorization: Basic`, as with `curl --user USER:PASSWORD`. \
            Watches, ephemeral znodes and transactions need a session: see the WebSocket at /ws.",
    }))
}

fn monitoring(api: &mut Document) {
    api.add("get /status", "The state of this server")
        .json::<StatusReply>((200, "The state."))
        .errors(&[UNAVAILABLE]);
    let cluster = (200, "The cluster.");
    api.add("get /cluster", "All members and their reports")
        .details(
            "With `Accept: text/event-stream`, the same JSON is sent as the `data:` of an event, immediately and then twice per second, until the client closes the connection.",
        )
        .json::<Cluster>(cluster)
        .raw(cluster, "text/event-stream")
        .errors(&[(503, "The server is stopping, or has reached its limit of viewers.")]);
    api.add(
        "get /doctor",
        "What is wrong with the cluster, and what to do",
    )
    .details("The findings of `otterkeeper doctor`, as this server sees the members.")
    .json::<Diagnosis>((200, "The findings."))
    .errors(&[UNAVAILABLE]);
    api.add(
        "get /whoami",
        "What the credentials of this request are good for",
    )
    .json::<Login>((200, "The sender's rights."));
    api.add("get /figures", "A member's metrics for the last hour")
        .query::<FiguresQuery>()
        .json::<Figures>((
            200,
            "Lists of equal length, newest last, with null where nothing was measured.",
        ))
        .errors(&[
            INVALID,
            NO_MEMBER,
            (503, "The member is not responding; the message says why."),
        ]);
    api.add("get /sessions", "All sessions in the cluster")
        .query::<SessionsQuery>()
        .json::<Sessions>((200, "The sessions, ordered by ID."))
        .errors(&[INVALID, HIDDEN, NO_MEMBER, UNAVAILABLE]);
    api.add("delete /sessions/{id}", "End a session")
        .details("The client is disconnected, and the session expires once its timeout has passed.")
        .parameter(
            "path",
            "id",
            &json!({ "type": "string" }),
            "The session ID, such as 3 or 0x3.",
        )
        .empty((204, "The session is no longer renewed."))
        .errors(ADMINISTRATION)
        .errors(&[INVALID, (404, "There is no such session."), NO_CHANGE]);
    api.add("get /top", "The busiest clients and paths")
        .query::<TopQuery>()
        .json::<Top>((200, "Their rates in the last five to ten seconds."))
        .errors(ADMINISTRATION)
        .errors(&[INVALID]);
    api.add("get /watches", "All watches in the cluster")
        .query::<WatchesQuery>()
        .json::<Watches>((200, "The watches, ordered by path."))
        .errors(&[INVALID, HIDDEN, UNAVAILABLE]);
}

fn members(api: &mut Document) {
    fn of_member(operation: Operation<'_>) -> Operation<'_> {
        let id = json!({ "type": "integer", "minimum": 0, "maximum": i64::MAX });
        operation
            .parameter("path", "id", &id, "The member ID.")
            .errors(&[INVALID])
    }
    api.add("get /members", "All members")
        .json::<Members>((200, "The members."))
        .errors(&[UNAVAILABLE]);
    of_member(api.add("get /members/{id}", "One member"))
        .json::<Member>((200, "The member."))
        .errors(&[NO_MEMBER, UNAVAILABLE]);
    of_member(api.add(
        "get /members/{id}/may-stop",
        "Whether a member may stop now",
    ))
    .details(
        "It reserves nothing, and is not a readiness probe. The header `otterkeeper-warning` says \
         if the member might not start again.",
    )
    .empty((
        204,
        "The cluster would keep accepting writes without this member.",
    ))
    .errors(&[
        NO_MEMBER,
        (409, "It would not; the message says why."),
        UNAVAILABLE,
    ]);
    of_member(api.add(
        "post /members/{id}/disconnect",
        "Disconnect some of a member's clients",
    ))
    .details("They keep their sessions, and choose their next server themselves.")
    .query::<DisconnectQuery>()
    .json::<Disconnected>((200, "The outcome."))
    .errors(ADMINISTRATION)
    .errors(&[
        NO_MEMBER,
        (409, "The cluster is not healthy; the message says why."),
    ]);
    of_member(api.add("put /members/{id}", "Add a member"))
        .details(
            "The new server must be empty and waiting to be added. The response is sent when the change is complete: a voter \
             must catch up with the log first.",
        )
        .body::<NewMember>(true)
        .json::<Member>((200, "The new member."))
        .errors(ADMINISTRATION)
        .errors(&[NO_CHANGE]);
    of_member(api.add("delete /members/{id}", "Remove a member"))
        .details("A leader that is being removed remains the leader until the change is complete.")
        .query::<ForceQuery>()
        .empty((204, "The member was removed."))
        .errors(ADMINISTRATION)
        .errors(&[NO_MEMBER, NO_CHANGE]);
    of_member(api.add("post /members/{id}/replace", "Replace a member that has lost its disk"))
        .details(
            "The old server must be gone, and an empty one with the same ID must be waiting to be added. The response is sent when the new server has caught up and has the old one's role.",
        )
        .json::<Member>((200, "The member."))
        .errors(ADMINISTRATION)
        .errors(&[NO_MEMBER, NO_CHANGE]);
    of_member(api.add(
        "post /members/{id}/cancel",
        "Cancel a member's pending change",
    ))
    .details("The member keeps the role that it has reached.")
    .empty((204, "The change was cancelled."))
    .errors(ADMINISTRATION)
    .errors(&[NO_CHANGE]);
    of_member(api.add("post /members/{id}/promote", "Promote a learner to voter"))
        .query::<ForceQuery>()
        .json::<Member>((200, "The member."))
        .errors(ADMINISTRATION)
        .errors(&[
            NO_MEMBER,
            (
                409,
                "The member is already a voter, or the cluster cannot make this change.",
            ),
        ]);
}

fn leader(api: &mut Document) {
    api.add("get /leader", "The leader")
        .json::<Member>((200, "The leader."))
        .errors(&[UNAVAILABLE]);
    api.add("post /leader", "Transfer leadership")
        .details(
            "The response is sent when the transfer has finished. Other members redirect to the leader, so your client must follow redirects, as `curl --location` does.",
        )
        .body::<NextLeader>(false)
        .empty((204, "Leadership was transferred."))
        .empty(AT_LEADER)
        .errors(ADMINISTRATION)
        .errors(&[INVALID, (409, "The transfer failed; the message says why.")]);
    api.add("delete /leader", "Cancel a leadership transfer")
        .empty((204, "The transfer was cancelled."))
        .empty(AT_LEADER)
        .errors(ADMINISTRATION)
        .errors(&[(409, "No transfer is in progress.")]);
    api.add("post /init", "Found a cluster")
        .details(
            "Founds a new, empty cluster if every server in the peer list answers and has no data. Never automate this: \
             after a lost disk, it would replace the data by an empty tree.",
        )
        .empty((204, "The cluster has been founded."))
        .empty((307, "The server with the lowest ID founds the cluster; `Location` has its address."))
        .errors(ADMINISTRATION)
        .errors(&[(409, "This server has a cluster, or must not found one; the message says why.")]);
    api.add("delete /lock-wait", "End the wait after a restore")
        .details(
            "Lets a restored or recovered cluster serve at once. That is safe only if no client of the lost cluster still \
             believes that it holds a lock.",
        )
        .empty((204, "The wait is over."))
        .errors(ADMINISTRATION)
        .errors(&[(409, "The cluster is not waiting.")]);
    api.add("post /feature-level", "Raise the feature level")
        .details(
            "Raises the cluster's feature level to the newest that the leader supports. Every member must be running and \
             support it. This cannot be undone: older versions are refused afterwards.",
        )
        .empty((204, "The cluster is at that level."))
        .empty(AT_LEADER)
        .errors(ADMINISTRATION)
        .errors(&[(409, "The level was not raised; the message says why.")]);
}

fn take_over(api: &mut Document) {
    let no_mirror = (409, "This server does not run `otterkeeper mirror`.");
    api.add("post /take-over", "Ask a mirror to take over from ZooKeeper")
        .details(
            "The mirror takes over once ZooKeeper's client ports are closed and it has every write. The response is sent immediately: repeat the request until the response contains `done`.",
        )
        .query::<TakeOverQuery>()
        .json::<TakeOver>((200, "The progress of the take-over."))
        .errors(&[INVALID])
        .errors(ADMINISTRATION)
        .errors(&[no_mirror]);
    api.add("delete /take-over", "Withdraw the request to take over")
        .json::<TakeOver>((200, "The progress of the take-over. If it shows `switching` or `done`, it was too late to withdraw."))
        .errors(ADMINISTRATION)
        .errors(&[no_mirror]);
}

fn znodes(api: &mut Document) {
    fn of_znode(operation: Operation<'_>) -> Operation<'_> {
        let text = "The path of the znode without its leading slash, such as app/db. Slashes are not escaped. The root is /api/v1/znodes. The path of a write must not end with a slash.";
        operation
            .parameter("path", "path", &json!({ "type": "string" }), text)
            .errors(ACCESS)
    }
    let string = &json!({ "type": "string" });
    let found = (200, "The znode. The ETag header identifies its content.");
    of_znode(api.add("get /znodes/{path}", "The data or children of a znode"))
        .query::<GetQuery>()
        .parameter(
            "header",
            "If-None-Match",
            string,
            "The ETags of earlier responses.",
        )
        .json::<Znode>(found)
        .raw(found, BYTES)
        .reply_header(200, "ETag")
        .empty((
            304,
            "The znode has one of these ETags, even after the time of `wait`.",
        ))
        .errors(&[NO_ZNODE]);
    let matches = "Write only if the znode has this ETag or version; `*` matches any.";
    let is_absent = "`*`: write only if the znode does not exist.";
    of_znode(api.add("put /znodes/{path}", "Write a znode's data"))
        .details("The body is the data. The znode is created if it does not exist.")
        .query::<PutQuery>()
        .parameter("header", "If-Match", string, matches)
        .parameter("header", "If-None-Match", string, is_absent)
        .raw_body(BYTES)
        .json::<Changed>((200, "The data was replaced."))
        .json::<Changed>((201, "The znode was created."))
        .errors(&[
            (404, "A parent does not exist."),
            (
                409,
                "The parent is ephemeral, or the znode exists without this `ttl`.",
            ),
            CONDITION_FAILED,
            (413, "The data is larger than the servers permit."),
            (507, "A hard quota would be exceeded."),
        ]);
    let matches = "Delete only if the znode has this ETag or version.";
    of_znode(api.add("delete /znodes/{path}", "Delete a znode"))
        .parameter("header", "If-Match", string, matches)
        .empty((204, "The znode was deleted."))
        .errors(&[NO_ZNODE, (409, "The znode has children."), CONDITION_FAILED]);
}

fn files(api: &mut Document) {
    let boolean = &json!({ "type": "boolean" });
    api.add("post /export", "Export a point-in-time copy of a subtree")
        .details("The response is a file for `otterkeeper import`. The request changes nothing.")
        .query::<ExportQuery>()
        .raw((200, "The export, as JSON lines."), "application/x-ndjson")
        .errors(ACCESS)
        .errors(&[NO_ZNODE]);
    let old = "Use this server's local state, even if it may be stale because there is no leader.";
    api.add(
        "post /backup",
        "Take a point-in-time backup of the whole state",
    )
    .details(
        "A file for `otterkeeper restore`. It contains all data, regardless of ACLs. The request \
             changes nothing.",
    )
    .parameter("query", "old", boolean, old)
    .raw((200, "The backup."), BYTES)
    .errors(ADMINISTRATION)
    .errors(&[INVALID]);
    let data = "Include the snapshot and the committed entries after it. These contain the same data as a backup.";
    let member = "Fetch the recording from this member instead. It cannot include data.";
    api.add("get /flight", "This server's flight recording of the last few minutes")
        .details(
            "A file to open in the web page: message headers, roles, terms, indexes and notes, without client data. \
             `otterkeeper flight save` gathers the recordings of all members.",
        )
        .parameter("query", "data", boolean, data)
        .parameter("query", "member", &json!({ "type": "integer", "minimum": 0 }), member)
        .raw((200, "The recording."), BYTES)
        .errors(ADMINISTRATION)
        .errors(&[INVALID, (404, "The flight recorder is disabled, or there is no such member.")]);
}
