//! The commands of zkCli as requests, and replies as lines of the console.

use bytes::Bytes;
use otterkeeper_sim::base::words::split;
use otterkeeper_sim::raft::message::{Entry, Payload};
use otterkeeper_sim::request::{
    Change, CreateMode, Error, EventKind, Op, Read, ReadKind, Reply, Request, Response, Stat,
    Subject,
};
use otterkeeper_sim::service::acl;
use otterkeeper_sim::service::command::{LogCommand, WriteRequest};
use otterkeeper_sim::sim::{ClientEvent, ClientId};
use otterkeeper_sim::wire;

/// The znode whose value the otters hold.
pub(crate) const OTTER: &str = "/otter";

pub enum Parsed {
    Request(Request),
    /// A read whose reply is printed with its Stat.
    WithStat(Request),
    /// Deletes a znode with its children, in as many requests as necessary.
    DeleteAll(String),
    Help,
}

/// Why a command was refused. The page explains it in the visitor's language.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mistake {
    Unknown(String),
    OpenQuote,
    NoPath,
    BadPath(String),
    NoData,
    BadFlag(String),
    BadVersion(String),
    /// A known command with invalid arguments. Holds its usage line from `help`.
    Usage(&'static str),
    /// A node that the cluster lacks, or a number beyond the page's limits.
    OutOfRange,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Line {
    /// The client that it is about; `None` for lines of the page itself.
    pub client: Option<ClientId>,
    /// The number of the event that it reports.
    pub event: u64,
    pub body: Body,
    /// How many times in a row it was reported.
    pub times: u32,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Body {
    Typed(String),
    /// The output of zkCli, which is the same in every language.
    Text(String),
    Failed(Error, Option<String>),
    Watch(String),
    /// A command that was refused, and why.
    Mistake(String, Mistake),
    Help(String),
    Event(ClientEvent),
}

impl Line {
    /// A line that comes from the page and not from a client.
    pub(crate) const fn of_the_page(body: Body) -> Self {
        Self {
            client: None,
            event: 0,
            body,
            times: 1,
        }
    }

    /// Whether both lines report a failed attempt of one client to connect. A client reports each
    /// attempt.
    pub fn repeats(&self, other: &Self) -> bool {
        let is_attempt =
            |line: &Self| matches!(line.body, Body::Event(ClientEvent::Disconnected { .. }));
        self.client == other.client && is_attempt(self) && is_attempt(other)
    }
}

/// The lines of `help`, in the form of zkCli.
pub const USAGE: &[&str] = &[
    "create [-s] [-e] path [data]",
    "set [-v version] path data",
    "get [-s] [-w] path",
    "ls [-s] [-w] path",
    "stat [-w] path",
    "delete [-v version] path",
    "deleteall path",
    "sync path",
    "close",
    "lock|unlock|stand|withdraw|take|finish|give-back|join|leave|roll path",
    "put path value",
    "kill 1, isolate leader, delay 1->2 50ms..90ms, clock-rate 3 1040, and all else that scenarios say",
];

/// The part of `help` that is about a command.
pub(crate) fn usage_of(command: &str) -> Option<&'static str> {
    let mut usages = USAGE.iter().flat_map(|line| line.split(", "));
    usages.find(|usage| {
        let names = usage.split(' ').next().unwrap_or_default();
        names != "and" && names.split('|').any(|name| name == command)
    })
}

pub fn parse(text: &str) -> Result<Parsed, Mistake> {
    let words = split(text).map_err(|_| Mistake::OpenQuote)?;
    let mut words = words.iter().map(String::as_str);
    let command = words.next().unwrap_or_default();
    let allowed = match command {
        "help" | "?" => return Ok(Parsed::Help),
        "close" | "quit" => return Ok(Parsed::Request(Request::Close)),
        "create" => "se",
        "set" | "delete" => "v",
        "get" | "ls" => "sw",
        "stat" => "w",
        "sync" | "deleteall" => "",
        other => return Err(Mistake::Unknown(other.to_owned())),
    };
    let (mut sequential, mut ephemeral, mut watch, mut version) = (false, false, false, -1);
    let mut rest = Vec::new();
    while let Some(word) = words.next() {
        let flags = word
            .strip_prefix('-')
            .filter(|flags| rest.is_empty() && !flags.is_empty());
        let Some(flags) = flags else {
            rest.push(word);
            continue;
        };
        for flag in flags.chars() {
            match flag {
                _ if !allowed.contains(flag) => return Err(Mistake::BadFlag(word.to_owned())),
                's' => sequential = true,
                'e' => ephemeral = true,
                'w' => watch = true,
                _ => {
                    let number = words.next().unwrap_or_default();
                    version = number
                        .parse()
                        .map_err(|_| Mistake::BadVersion(number.to_owned()))?;
                }
            }
        }
    }
    let path = (*rest.first().ok_or(Mistake::NoPath)?).to_owned();
    if !path.starts_with('/') || (path.len() > 1 && path.ends_with('/') && !sequential) {
        return Err(Mistake::BadPath(path));
    }
    if command == "deleteall" {
        return match path.as_str() {
            "/" => Err(Mistake::BadPath(path)),
            _ => Ok(Parsed::DeleteAll(path)),
        };
    }
    let data = rest.get(1..).unwrap_or_default().join(" ");
    Ok(Parsed::Request(match command {
        "create" => Request::Write(create(
            path,
            &data,
            match (ephemeral, sequential) {
                (false, false) => CreateMode::Persistent,
                (true, false) => CreateMode::Ephemeral,
                (false, true) => CreateMode::PersistentSequential,
                (true, true) => CreateMode::EphemeralSequential,
            },
        )),
        "set" if rest.len() < 2 => return Err(Mistake::NoData),
        "set" => Request::Write(Op::set_data(path, bytes(&data), version)),
        "delete" => Request::Write(Op::Delete { path, version }),
        "sync" => Request::Sync { path },
        _ => {
            let kind = match command {
                "get" => ReadKind::Data,
                "ls" => ReadKind::Children,
                _ => ReadKind::Exists,
            };
            let read = Request::Read(Read { kind, path, watch });
            // After a read, `-s` asks for the Stat.
            if sequential {
                return Ok(Parsed::WithStat(read));
            }
            read
        }
    }))
}

/// A create with an access control list that allows everything.
pub fn create(path: String, data: &str, mode: CreateMode) -> Op {
    Op::create(path, bytes(data), mode)
}

/// The zkCli command that would send this request.
pub fn typed(request: &Request) -> String {
    match request {
        Request::Write(op) => typed_op(op),
        Request::Multi(ops) if let Some(op) = guarded(ops) => typed_op(op),
        Request::Multi(ops) => format!("multi ({})", ops.len()),
        Request::Read(read) | Request::Latest(read) => {
            let command = match read.kind {
                ReadKind::Exists => "stat",
                ReadKind::Data => "get",
                ReadKind::Acl => "getAcl",
                ReadKind::Children => "ls",
                ReadKind::Descendants => "getAllChildrenNumber",
                ReadKind::Ephemerals => "getEphemerals",
            };
            format!(
                "{command} {}{}",
                if read.watch { "-w " } else { "" },
                read.path
            )
        }
        Request::Sync { path } => format!("sync {path}"),
        Request::Auth { scheme, .. } => format!("addauth {scheme}"),
        Request::Reconfig(_) => "reconfig".to_owned(),
        Request::WhoAmI => "whoami".to_owned(),
        Request::Ping => "ping".to_owned(),
        Request::Close => "close".to_owned(),
        Request::Connect(_) => "connect".to_owned(),
        Request::MultiRead(reads) => format!("multiRead ({})", reads.len()),
        Request::List(list) => format!("ls {} ({})", list.path, list.limit),
        Request::AddWatch { path, mode, .. } => format!("addWatch -m {mode:?} {path}"),
        Request::SetWatches(_) => "setWatches".to_owned(),
        Request::CheckWatches { path, kind } => format!("checkWatches {kind:?} {path}"),
        Request::RemoveWatches { path, kind } => format!("removewatches {kind:?} {path}"),
        Request::Once(once) => typed_change(&once.change),
        Request::Explain(Subject::Znode(path)) => format!("explain {path}"),
        Request::Explain(Subject::Session(session)) => format!("explain --session {session}"),
    }
}

/// A short description of an entry.
pub fn label(entry: &Entry) -> String {
    match &entry.payload {
        Payload::Noop => "no-op".to_owned(),
        Payload::Command(bytes) => match wire::decode_log_command(bytes) {
            Ok(command) => command_label(&command),
            Err(_) => "?".to_owned(),
        },
        Payload::Membership(configuration) => {
            let voters: Vec<String> = configuration.voters().map(|id| id.to_string()).collect();
            format!("members {}", voters.join(" "))
        }
    }
}

/// The value that a request writes to the otters' znode.
pub(crate) fn value_of(request: &Request) -> Option<&[u8]> {
    match request {
        Request::Write(Op::Create { path, data, .. } | Op::SetData { path, data, .. })
            if path == OTTER =>
        {
            data.as_deref()
        }
        _ => None,
    }
}

/// The value in the label of a write to the otters' znode.
pub fn otter_value(label: &str) -> Option<&str> {
    let mut commands = ["set /otter ", "create /otter "].into_iter();
    commands.find_map(|command| label.strip_prefix(command))
}

/// The value that an entry writes to the otters' znode.
pub fn written(entry: &Entry) -> Option<String> {
    otter_value(&label(entry)).map(str::to_owned)
}

/// Whether a label is that of a client's write. Creating the otters' znode without a value only
/// prepares for one.
pub fn is_write(label: &str) -> bool {
    let command = label.split(' ').next();
    matches!(
        command,
        Some("create" | "set" | "delete" | "multi" | "setAcl")
    ) && label != "create /otter"
}

/// A description that fits into a box of the log table: `+/app`, `/app=1`, `-/app`.
/// A write to the otters' znode is its value alone.
pub fn short(label: &str) -> String {
    if let Some(value) = otter_value(label) {
        return value.to_owned();
    }
    let words: Vec<&str> = label.split(' ').collect();
    // A cell has no room for a long path, and its last segment is the most informative.
    let name = |path: &str| match path.rsplit_once('/') {
        Some((parent, name)) if !parent.is_empty() && path.len() > 8 => {
            crate::layout::tree::short(name, 1)
        }
        _ => path.to_owned(),
    };
    match words[..] {
        ["create", ref rest @ ..] => {
            let path = rest.iter().find(|word| word.starts_with('/'));
            format!("+{}", name(path.copied().unwrap_or_default()))
        }
        ["set", path, ..] if path.starts_with('/') => {
            format!("{}={}", name(path), words[2..].join(" "))
        }
        ["delete", .., path] => format!("-{}", name(path)),
        ["open", "session"] => "session".to_owned(),
        _ => label.to_owned(),
    }
}

/// The lines for a client event. `calls` gives the request of a call by its number.
pub fn lines(
    client: ClientId,
    event: u64,
    what: &ClientEvent,
    calls: impl Fn(u64) -> Option<Request>,
) -> Vec<Line> {
    let line = |body| Line {
        client: Some(client),
        event,
        body,
        times: 1,
    };
    match what {
        ClientEvent::Called {
            request: Request::Ping | Request::Connect(_),
            ..
        } => Vec::new(),
        ClientEvent::Called { request, .. } => vec![line(Body::Typed(typed(request)))],
        ClientEvent::Returned { tag, reply } => {
            let request = calls(*tag);
            replied(request.as_ref(), reply)
                .into_iter()
                .map(line)
                .collect()
        }
        ClientEvent::Watch(event) => {
            vec![line(Body::Watch(format!(
                "WATCHER:: {} {}",
                event_name(event.kind),
                event.path
            )))]
        }
        other => vec![line(Body::Event(other.clone()))],
    }
}

/// ZooKeeper's name for an error.
pub fn error_name(error: Error) -> String {
    error.name().replace('_', "")
}

/// ZooKeeper's name for a watch event.
pub fn event_name(kind: EventKind) -> String {
    format!("{kind:?}")
}

/// The lines of a Stat, in the form of zkCli.
pub fn stat_lines(stat: &Stat) -> Vec<(&'static str, String)> {
    vec![
        ("cZxid", stat.czxid.to_string()),
        ("ctime", format!("{} ms", stat.ctime_ms)),
        ("mZxid", stat.mzxid.to_string()),
        ("mtime", format!("{} ms", stat.mtime_ms)),
        ("pZxid", stat.pzxid.to_string()),
        ("cversion", stat.cversion.to_string()),
        ("dataVersion", stat.version.to_string()),
        ("aclVersion", stat.aversion.to_string()),
        ("ephemeralOwner", stat.ephemeral_owner.to_string()),
        ("dataLength", stat.data_length.to_string()),
        ("numChildren", stat.num_children.to_string()),
    ]
}

/// The data of a znode as text, or as hexadecimal digits if it is not text.
pub fn show(data: Option<&[u8]>) -> String {
    match data.map(core::str::from_utf8) {
        None => "null".to_owned(),
        Some(Ok(text)) => text.chars().take(400).collect(),
        Some(Err(_)) => {
            let bytes = data.unwrap_or_default();
            bytes
                .iter()
                .take(64)
                .map(|byte| format!("{byte:02x}"))
                .collect()
        }
    }
}

/// The response, or why the request has failed. A failed multi has its error among its results.
///
/// # Errors
/// Returns the request's error, or that of the multi's failed operation.
pub fn result_of(reply: &Reply) -> Result<&Response, Error> {
    match failed_op(reply) {
        Some((_, error)) => Err(error),
        None if let Ok(Response::Multi(results)) = &reply.result
            && let [
                Ok(Response::Checked),
                Ok(created @ Response::Created { .. }),
            ] = &results[..] =>
        {
            Ok(created)
        }
        None => reply.result.as_ref().map_err(|error| *error),
    }
}

/// The position and the error of the operation that made a multi fail.
fn failed_op(reply: &Reply) -> Option<(usize, Error)> {
    let Ok(Response::Multi(results)) = &reply.result else {
        return None;
    };
    let errors = results
        .iter()
        .map_while(|result| result.as_ref().err().copied());
    errors.enumerate().find(|(_, error)| *error != Error::Ok)
}

/// What `-s` adds to the reply to a read.
pub(crate) fn stat_of(reply: &Reply) -> Option<String> {
    match &reply.result {
        Ok(Response::Data { stat, .. } | Response::Children { stat, .. }) => Some(stat_text(stat)),
        _ => None,
    }
}

fn stat_text(stat: &Stat) -> String {
    let lines = stat_lines(stat).into_iter();
    Vec::from_iter(lines.map(|(name, value)| format!("{name} = {value}"))).join("\n")
}

fn replied(request: Option<&Request>, reply: &Reply) -> Vec<Body> {
    let path = request.and_then(path_of);
    let reply_line = |text: String| vec![Body::Text(text)];
    match result_of(reply) {
        Err(error) => {
            let failed = || Some(request?.ops()?.get(failed_op(reply)?.0)?.path().to_owned());
            vec![Body::Failed(error, path.or_else(failed))]
        }
        Ok(response) => match response {
            Response::Created { path, .. } => reply_line(format!("Created {path}")),
            Response::Deleted => reply_line(format!("Deleted {}", path.unwrap_or_default())),
            Response::Data { data, .. } => reply_line(show(data.as_deref())),
            Response::Children { names, .. } | Response::Paths(names) => {
                reply_line(format!("[{}]", names.join(", ")))
            }
            Response::Stat(stat) => match request {
                Some(Request::Read(_) | Request::Latest(_)) => reply_line(stat_text(stat)),
                _ => reply_line(format!("dataVersion = {}", stat.version)),
            },
            Response::Acl { acl, .. } => reply_line(acl::text(acl)),
            Response::Identities(ids) => reply_line(
                ids.iter()
                    .map(|id| format!("{}: {}", id.scheme, id.id))
                    .collect::<Vec<_>>()
                    .join("\n"),
            ),
            Response::Synced { .. } => reply_line("Sync is OK".to_owned()),
            Response::Multi(results) => reply_line(format!("{} results", results.len())),
            Response::Count(count) => reply_line(count.to_string()),
            Response::Page { znodes, .. } => {
                let names: Vec<_> = znodes.iter().map(|child| &*child.name).collect();
                reply_line(format!("[{}]", names.join(", ")))
            }
            Response::Watching { .. }
            | Response::WatchesSet { .. }
            | Response::WatchesFound
            | Response::WatchesRemoved => reply_line("OK".to_owned()),
            Response::Explained(explained) => reply_line(format!("{explained:?}")),
            Response::Connected { .. }
            | Response::Expired
            | Response::Authenticated
            | Response::Pong
            | Response::Closed
            | Response::Checked => Vec::new(),
        },
    }
}

pub(crate) fn path_of(request: &Request) -> Option<String> {
    match request {
        Request::Write(op) => Some(op.path().to_owned()),
        Request::Read(read) | Request::Latest(read) => Some(read.path.clone()),
        Request::Sync { path } => Some(path.clone()),
        _ => None,
    }
}

/// The create of a lock's contender, which is shown without the condition before it.
const fn guarded(ops: &[Op]) -> Option<&Op> {
    match ops {
        [Op::Require { .. }, create @ Op::Create { .. }] => Some(create),
        _ => None,
    }
}

fn typed_change(change: &Change) -> String {
    match change {
        Change::One(op) => typed_op(op),
        Change::All(ops) if let Some(op) = guarded(ops) => typed_op(op),
        Change::All(ops) => format!("multi {}", ops.len()),
    }
}

fn typed_op(op: &Op) -> String {
    match op {
        Op::Create {
            path, data, mode, ..
        } => {
            let flags = match mode {
                CreateMode::Persistent => "",
                CreateMode::Ephemeral => "-e ",
                CreateMode::PersistentSequential => "-s ",
                CreateMode::EphemeralSequential => "-e -s ",
                CreateMode::Container => "-c ",
                CreateMode::Ttl { ms } => &format!("-t {ms} "),
                CreateMode::TtlSequential { ms } => &format!("-s -t {ms} "),
                CreateMode::ContainerSequential => "-c -s ",
            };
            let data = data
                .as_ref()
                .map(|data| format!(" {}", show(Some(data))))
                .unwrap_or_default();
            format!("create {flags}{path}{data}")
        }
        Op::Delete { path, version: -1 } => format!("delete {path}"),
        Op::Delete { path, version } => format!("delete -v {version} {path}"),
        Op::SetData {
            path,
            data,
            version,
        } => {
            let flag = if *version == -1 {
                String::new()
            } else {
                format!("-v {version} ")
            };
            format!("set {flag}{path} {}", show(data.as_deref()))
        }
        Op::SetAcl { path, acl, .. } => format!("setAcl {path} {}", acl::text(acl)),
        Op::Check { path, version } => format!("check {path} {version}"),
        Op::Require { path, .. } => format!("check {path}"),
        Op::RaiseCounter { path, .. } => format!("raiseCounter {path}"),
        Op::CreateIfNotExists { path, .. } => format!("createIfNotExists {path}"),
        Op::CheckNotExists { path, version } => format!("checkNotExists {path} {version}"),
        Op::RemoveRecursive { path, .. } => format!("deleteall {path}"),
        Op::Invalid => "invalid".into(),
    }
}

pub(crate) fn command_label(command: &LogCommand) -> String {
    match command {
        LogCommand::Init { .. } => "init".to_owned(),
        LogCommand::Open { .. } => "open session".to_owned(),
        LogCommand::Attach { session, .. } => format!("attach {session}"),
        LogCommand::Expire { sessions, .. } => format!("expire {}", sessions.len()),
        LogCommand::Reconfigure { .. } => "change members".to_owned(),
        LogCommand::Clean { znodes } => format!("clean {}", znodes.len()),
        LogCommand::Abandon { .. } => "give up change".to_owned(),
        LogCommand::Mirror { request, .. } => format!("mirror {}", request.changes.len()),
        LogCommand::Write { request, .. } => match request {
            WriteRequest::Op(op) => typed_op(op),
            WriteRequest::Multi(ops) if let Some(op) = guarded(ops) => typed_op(op),
            WriteRequest::Multi(ops) => format!("multi {}", ops.len()),
            WriteRequest::Close => "close session".to_owned(),
            WriteRequest::Reconfig(_) => "members".to_owned(),
            WriteRequest::Once(once) => typed_change(&once.change),
        },
        LogCommand::SessionlessWrite { op, .. } => typed_op(op),
        LogCommand::RaiseLevel { .. } => "raise-level".to_owned(),
        LogCommand::MarkSilent { .. } => "silent".to_owned(),
        LogCommand::MarkHeard { .. } => "heard".to_owned(),
        LogCommand::EndSession { .. } => "end-session".to_owned(),
    }
}

fn bytes(text: &str) -> Option<Bytes> {
    (!text.is_empty()).then(|| Bytes::copy_from_slice(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use otterkeeper_sim::base::words::quoted;

    fn request(text: &str) -> Request {
        match parse(text) {
            Ok(Parsed::Request(request)) => request,
            _ => panic!("{text}"),
        }
    }

    #[test]
    fn a_quoted_word_says_what_is_in_it() {
        for word in [
            "plain",
            "two  words",
            "{\"key\": \"it's\"}",
            "'",
            "\"",
            "-v 3",
            "it's a\\ b\\",
        ] {
            let typed = format!("set {} {}", quoted("/a path"), quoted(word));
            let set = Op::SetData {
                path: "/a path".to_owned(),
                data: bytes(word),
                version: -1,
            };
            assert_eq!(request(&typed), Request::Write(set), "{typed}");
        }
    }

    #[test]
    fn quotes_within_a_word_are_data() {
        let line = r#"create /a {"k":"v"}"#;
        assert_eq!(typed(&request(line)), line);
        assert_eq!(parse("set /a 'x").err(), Some(Mistake::OpenQuote));
    }

    #[test]
    fn what_is_typed_comes_back_as_typed() {
        for text in [
            "create /a",
            "create -e -s /lock/a- mine",
            "set /a two words",
            "set -v 3 /a x",
            "delete /a",
            "delete -v 0 /a",
            "get /a",
            "get -w /a",
            "ls -w /",
            "stat /a",
            "sync /",
            "close",
        ] {
            assert_eq!(typed(&request(text)), text);
        }
    }

    #[test]
    fn a_short_label_keeps_the_path_whatever_the_data_says() {
        assert_eq!(short("create /a"), "+/a");
        assert_eq!(short("create -e -s /lock/x client 97"), "+/lock/x");
        assert_eq!(short("set /a two words"), "/a=two words");
        assert_eq!(short("delete -v 3 /a"), "-/a");
    }

    #[test]
    fn mistakes_are_named() {
        let mistake = |text| parse(text).err();
        assert_eq!(
            mistake("mkdir /a"),
            Some(Mistake::Unknown("mkdir".to_owned()))
        );
        assert_eq!(mistake("get"), Some(Mistake::NoPath));
        assert_eq!(mistake("get a"), Some(Mistake::BadPath("a".to_owned())));
        assert_eq!(mistake("set /a"), Some(Mistake::NoData));
        assert_eq!(mistake("ls -x /"), Some(Mistake::BadFlag("-x".to_owned())));
        assert_eq!(
            mistake("delete -v one /a"),
            Some(Mistake::BadVersion("one".to_owned()))
        );
    }
}
