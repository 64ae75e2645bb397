//! Refuses invalid paths before the node sees them. ZooKeeper's own clients do so themselves; a
//! program with a WebSocket would be told that there is no such znode, or wait for events that
//! never come.

use std::borrow::Cow;

use otterkeeper_node::request::{Change, Op, Read, ReadKind, Request, Subject};
use otterkeeper_node::service::path;

/// Why the request cannot be carried out, if it names one path and that is not valid.
pub(super) fn complaint(request: &Request) -> Option<String> {
    let asked = path_of(request)?;
    let why = path::check(&asked).err()?;
    Some(format!("{asked:?} is not a valid path: {why}"))
}

/// The path of a request, if it should be checked. The argument of a `sync` or of a list of
/// ephemeral znodes need not be a path, and a multi reports invalid paths per operation.
fn path_of(request: &Request) -> Option<Cow<'_, str>> {
    Some(match request {
        Request::Read(read) | Request::Latest(read) => return path_of_read(read),
        Request::List(list) => (&*list.path).into(),
        Request::AddWatch { path, .. }
        | Request::CheckWatches { path, .. }
        | Request::RemoveWatches { path, .. }
        | Request::Explain(Subject::Znode(path)) => (&**path).into(),
        Request::Write(op) => path_of_change(op),
        Request::Once(once) => match &once.change {
            Change::One(op) => path_of_change(op),
            Change::All(_) => return None,
        },
        _ => return None,
    })
}

fn path_of_read(read: &Read) -> Option<Cow<'_, str>> {
    (read.kind != ReadKind::Ephemerals).then(|| (&*read.path).into())
}

fn path_of_change(op: &Op) -> Cow<'_, str> {
    match op {
        // The sequence number is appended to the path, so it may end with a slash.
        Op::Create { path, mode, .. } if mode.is_sequential() && path.ends_with('/') => {
            format!("{path}0").into()
        }
        _ => op.path().into(),
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::wire::json::decode_request;

    use super::*;

    #[test]
    fn every_operation_with_one_path_is_checked() {
        for op in [
            "create",
            "delete",
            "set",
            "get",
            "exists",
            "children",
            "list",
            "add_watch",
            "get_acl",
            "explain",
        ] {
            let complaint = |path: &str| {
                let text = format!(r#"{{"id": 1, "op": "{op}", "path": "{path}"}}"#);
                complaint(&decode_request(&text).expect(op).1)
            };
            let why = "\"settings\" is not a valid path: it does not start with /";
            assert_eq!(complaint("settings").as_deref(), Some(why), "{op}");
            assert!(complaint("/settings/").is_some(), "{op}");
            assert_eq!(complaint("/settings"), None, "{op}");
        }
        for text in [
            r#"{"id": 1, "op": "create", "path": "/jobs/", "mode": "persistent_sequential"}"#,
            r#"{"id": 1, "op": "sync", "path": "anything"}"#,
            r#"{"id": 1, "op": "ephemerals"}"#,
        ] {
            assert_eq!(complaint(&decode_request(text).expect(text).1), None);
        }
    }
}
