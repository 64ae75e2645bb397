//! The OpenAPI description of `/api/v1`. The operations are listed here, and their schemas are generated from the types.

mod builder;

use serde_json::{Value, json};

use self::builder::{Document, Operation, Outcome};
use crate::clients::{Sessions, SessionsQuery, Watches, WatchesQuery};
use crate::cluster::Cluster;
use crate::figures::{Figures, FiguresQuery};
use crate::members::{ForceQuery, Member, Members, NewMember, NextLeader};
use crate::status::Status;
use crate::take_over::TakeOver;
use crate::znodes::{Changed, ExportQuery, GetQuery, PutQuery, Znode};

const BYTES: &str = "application/octet-stream";

const AT_LEADER: Outcome = (307, "The Location header has the leader's address.");
const INVALID: Outcome = (
    400,
    "The request is invalid; the message names the mistake.",
);
const BAD_CREDENTIALS: Outcome = (
    401,
    "The credentials are wrong, or the server requires some.",
);
const NO_ADMINISTRATOR: Outcome = (401, "Only administrators may do this.");
const FORBIDDEN: Outcome = (
    403,
    "The client is not permitted to do this, or the request comes from a page of another site.",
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
const CONDITION_FAILED: Outcome = (412, "The condition does not hold, and nothing was changed.");
const UNAVAILABLE: Outcome = (
    503,
    "The server serves no clients at the moment; the message says why.",
);

/// The errors of every request that only administrators may make.
const ADMINISTRATION: &[Outcome] = &[NO_ADMINISTRATOR, FORBIDDEN, UNAVAILABLE];
/// The errors of every request that access control lists apply to.
const ACCESS: &[Outcome] = &[INVALID, BAD_CREDENTIALS, FORBIDDEN, UNAVAILABLE];

/// The whole description.
#[must_use]
pub fn description() -> Value {
    let mut api = Document::new();
    for request in ["get", "get /openapi.json"] {
        api.add(request, "This description")
            .raw((200, "The description."), "application/json");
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
        .json::<Status>((200, "The state."))
        .errors(&[UNAVAILABLE]);
    let cluster = (200, "The cluster.");
    api.add("get /cluster", "All members and their reports")
        .details(
            "With `Accept: text/event-stream`, the same JSON is sent as the `data:` of an event, at once and then twice \
             a second, until the client closes the connection.",
        )
        .json::<Cluster>(cluster)
        .raw(cluster, "text/event-stream")
        .errors(&[(503, "The server is stopping, or has as many viewers as it accepts.")]);
    api.add("get /figures", "The last hour of a member in numbers")
        .query::<FiguresQuery>()
        .json::<Figures>((
            200,
            "Lists of equal length, newest last, with null where nothing was measured.",
        ))
        .errors(&[
            INVALID,
            NO_MEMBER,
            (503, "The member does not answer; the message says why."),
        ]);
    api.add("get /sessions", "The sessions of the cluster")
        .query::<SessionsQuery>()
        .json::<Sessions>((200, "The sessions, ordered by id."))
        .errors(&[INVALID, HIDDEN, NO_MEMBER, UNAVAILABLE]);
    api.add("get /watches", "Who watches what in the cluster")
        .query::<WatchesQuery>()
        .json::<Watches>((200, "The watches, ordered by path."))
        .errors(&[INVALID, HIDDEN, UNAVAILABLE]);
}

fn members(api: &mut Document) {
    fn of_member(operation: Operation<'_>) -> Operation<'_> {
        let id = json!({ "type": "integer", "minimum": 0, "maximum": i64::MAX });
        operation
            .parameter("path", "id", &id, "The member's number.")
            .errors(&[INVALID])
    }
    api.add("get /members", "All members")
        .json::<Members>((200, "The members."))
        .errors(&[UNAVAILABLE]);
    of_member(api.add("get /members/{id}", "One member"))
        .json::<Member>((200, "The member."))
        .errors(&[NO_MEMBER, UNAVAILABLE]);
    of_member(api.add("put /members/{id}", "Add a member"))
        .details(
            "The new server must be empty, and wait to be added. The reply comes when the change is complete: a voter \
             must catch up with the log first.",
        )
        .body::<NewMember>(true)
        .json::<Member>((200, "The new member."))
        .errors(ADMINISTRATION)
        .errors(&[NO_CHANGE]);
    of_member(api.add("delete /members/{id}", "Remove a member"))
        .details("A leader that is removed leads until the change is complete.")
        .query::<ForceQuery>()
        .empty((204, "The member was removed."))
        .errors(ADMINISTRATION)
        .errors(&[NO_MEMBER, NO_CHANGE]);
    of_member(api.add("post /members/{id}/replace", "Swap in a member's new disk"))
        .details(
            "The old server must be gone, and an empty one with its number must wait to be added. The reply comes when \
             that one has caught up and has the old one's role.",
        )
        .json::<Member>((200, "The member."))
        .errors(ADMINISTRATION)
        .errors(&[NO_MEMBER, NO_CHANGE]);
    of_member(api.add("post /members/{id}/promote", "Turn a learner into a voter"))
        .query::<ForceQuery>()
        .json::<Member>((200, "The member."))
        .errors(ADMINISTRATION)
        .errors(&[
            NO_MEMBER,
            (
                409,
                "The member already votes, or the cluster cannot make this change.",
            ),
        ]);
}

fn leader(api: &mut Document) {
    api.add("get /leader", "The leader")
        .json::<Member>((200, "The leader."))
        .errors(&[UNAVAILABLE]);
    api.add("post /leader", "Transfer the leadership")
        .details(
            "The reply comes when the transfer has ended. A member that does not lead redirects to the leader: let your \
             client follow, as `curl --location` does.",
        )
        .body::<NextLeader>(false)
        .empty((204, "The other member leads."))
        .empty(AT_LEADER)
        .errors(ADMINISTRATION)
        .errors(&[INVALID, (409, "The transfer failed; the message says why.")]);
    api.add("delete /leader", "Cancel a leadership transfer")
        .empty((204, "The transfer was cancelled."))
        .empty(AT_LEADER)
        .errors(ADMINISTRATION)
        .errors(&[(409, "There is no transfer.")]);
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
    api.add("post /take-over", "Have a mirror take ZooKeeper's place")
        .details(
            "The mirror takes over once ZooKeeper's client ports are closed and it has every write. The reply comes at \
             once: repeat the request until it has `done`.",
        )
        .json::<TakeOver>((200, "How far the take-over is."))
        .errors(ADMINISTRATION)
        .errors(&[no_mirror]);
    api.add("delete /take-over", "Withdraw the request to take over")
        .json::<TakeOver>((200, "With `switching` or `done`, it was too late."))
        .errors(ADMINISTRATION)
        .errors(&[no_mirror]);
}

fn znodes(api: &mut Document) {
    fn of_znode(operation: Operation<'_>) -> Operation<'_> {
        let text = "The path of the znode without its first slash, such as app/db. Slashes are not escaped. The root is /api/v1/znodes.";
        operation
            .parameter("path", "path", &json!({ "type": "string" }), text)
            .errors(ACCESS)
    }
    let string = &json!({ "type": "string" });
    let found = (
        200,
        "The znode. The ETag header is the version of the data.",
    );
    of_znode(api.add("get /znodes/{path}", "The data or children of a znode"))
        .query::<GetQuery>()
        .json::<Znode>(found)
        .raw(found, BYTES)
        .reply_header(200, "ETag")
        .errors(&[NO_ZNODE]);
    let matches =
        "Store only if the data has this version, given as an ETag; `*` stands for any version.";
    let is_absent = "`*`: store only if the znode does not exist.";
    of_znode(api.add("put /znodes/{path}", "Store the data of a znode"))
        .details("The body is the data. The znode is created if it does not exist.")
        .query::<PutQuery>()
        .parameter("header", "If-Match", string, matches)
        .parameter("header", "If-None-Match", string, is_absent)
        .raw_body(BYTES)
        .json::<Changed>((200, "The data was replaced."))
        .json::<Changed>((201, "The znode was created."))
        .errors(&[
            (404, "A parent does not exist."),
            (409, "The parent is ephemeral."),
            CONDITION_FAILED,
            (413, "The data is larger than the servers permit."),
            (507, "A hard quota would be exceeded."),
        ]);
    let matches = "Delete only if the data has this version, given as an ETag.";
    of_znode(api.add("delete /znodes/{path}", "Delete a znode"))
        .parameter("header", "If-Match", string, matches)
        .empty((204, "The znode was deleted."))
        .errors(&[NO_ZNODE, (409, "The znode has children."), CONDITION_FAILED]);
}

fn files(api: &mut Document) {
    let boolean = &json!({ "type": "boolean" });
    api.add("post /export", "A subtree as of one moment")
        .details("The lines are a file for `otterkeeper import`. The request changes nothing.")
        .query::<ExportQuery>()
        .raw((200, "The lines."), "application/x-ndjson")
        .errors(ACCESS)
        .errors(&[NO_ZNODE]);
    let old =
        "Take what this server has, even if it may be out of date because there is no leader.";
    api.add("post /backup", "The whole state as of one moment")
        .details(
            "A file for `otterkeeper restore`. It holds everything, whatever the access control lists say. The request \
             changes nothing.",
        )
        .parameter("query", "old", boolean, old)
        .raw((200, "The backup."), BYTES)
        .errors(ADMINISTRATION)
        .errors(&[INVALID]);
    let data =
        "Add the snapshot and the committed entries after it, which hold what a backup holds.";
    api.add("get /flight", "The last minutes of this server")
        .details(
            "A file for the page: message headers, roles, terms, indexes and notes, without clients' data. \
             `otterkeeper flight save` gathers the recordings of all members.",
        )
        .parameter("query", "data", boolean, data)
        .raw((200, "The recording."), BYTES)
        .errors(ADMINISTRATION)
        .errors(&[INVALID, (404, "This server records nothing.")]);
}
