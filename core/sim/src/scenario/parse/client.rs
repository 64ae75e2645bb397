//! Reads the lines of a script that are about a client: its session, znodes, watches and recipes,
//! and the stores that locks protect.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;

use super::{list, node, number, span};
use crate::base::id::NodeId;
use crate::recipe::lock::Kind;
use crate::recipe::{RecipeCommand, RecipeStatus};
use crate::request::{CreateMode, Op, Read, ReadKind, Request};
use crate::scenario::format::client_name;
use crate::sim::{ClientId, ClientView, Sim, SimAction, looped_recipe};

/// The priority of values that scripts put into a queue.
const PRIORITY: u16 = 100;

/// The name prefix of clients that have a numeric ID instead of a letter.
const NUMBERED: &str = "client-";

/// Whether a word is the name of a client.
pub(crate) fn is_name(word: &str) -> bool {
    let letter = word.len() == 1 && word.bytes().all(|letter| letter.is_ascii_lowercase());
    letter || numbered(word).is_some()
}

fn numbered(word: &str) -> Option<u32> {
    word.strip_prefix(NUMBERED)?.parse().ok()
}

/// The client of this name: a letter for clients of scripts, a number for all others.
pub(crate) fn named(name: &str) -> ClientId {
    let letter = name.bytes().next().unwrap_or_default().into();
    ClientId(numbered(name).unwrap_or(letter))
}

/// Words that name a client by what it is at a path.
pub(crate) const ROLES: [&str; 5] = ["holder", "waiter", "idler", "awake", "asleep"];

/// The name of the client with this role in the recipe at `path`. A `holder` has the lock,
/// leadership or job, a `waiter` waits for it, and an `idler` does neither. If two clients believe
/// that they hold it, `asleep` selects the paused one and `awake` the other.
pub(crate) fn of_role(sim: &Sim, role: &str, path: &str) -> Result<String, String> {
    let is_it = |client: &ClientId| {
        let mut here = sim.statuses(*client).filter(|(_, at, _)| *at == path);
        match role {
            "holder" | "awake" | "asleep" => {
                here.any(|(.., status)| matches!(status, RecipeStatus::Holding { .. }))
            }
            "waiter" => here.any(|(.., status)| status == RecipeStatus::Waiting),
            _ => here.all(|(.., status)| status == RecipeStatus::Idle),
        }
    };
    let may_be = |client: &ClientView| match role {
        "holder" => true,
        "asleep" => client.paused,
        _ => client.attached && !client.paused,
    };
    let ids = sim.clients().filter(may_be).map(|client| client.id);
    let found = ids.collect::<Vec<_>>().into_iter().find(is_it);
    found
        .map(client_name)
        .ok_or_else(|| format!("no client is the {role} of {path}"))
}

/// Reads what a client does:
///
/// - Sessions: `a at 2`, `a at 4,5 only`, `a at 4 only read-only timeout 4s`, `a at 2 repeat`,
///   `a close`, `a kill`, `a pause`, `a resume`, and `a cut`, `a heal` for its own link.
/// - Znodes: `a create /x v`, `a create-ephemeral /x`, `a create-sequential /x-`, `a set /x v`,
///   `a set-if 0 /x v`, `a get /x`, `a latest /x`, `a delete /x`, `a ls /`, `a sync`.
/// - Watches: `a watch /x`, `a get-watch /x`, `a ls-watch /x`.
/// - Recipes: `a lock /l`, `a unlock /l`, `a stand /e`, `a withdraw /e`, `a put /q v`, `a take /q`,
///   `a finish /q`, `a give-back /q`, `a join /g`, `a leave /g`, `a roll /g`,
///   `a follow /settings`, `a publish /settings key=v`.
/// - Applications: `a loop 2s take /q`, as in [`SimAction::Loop`].
/// - Stores: `a store /l v`, and `a store-fenced /l v` to check the fencing token.
pub(crate) fn intervention(sim: &Sim, name: &str, words: &[&str]) -> Result<SimAction, String> {
    let client = named(name);
    let read = |kind, path: &str, watch| {
        Request::Read(Read {
            kind,
            path: path.into(),
            watch,
        })
    };
    let create = |path: &str, rest, mode| {
        data(rest).map(|data| Request::Write(Op::create(path, data, mode)))
    };
    let set = |path: &str, rest, version| {
        data(rest).map(|data| Request::Write(Op::set_data(path, data, version)))
    };
    let request = match *words {
        ["at", id] => {
            let node = node(sim, id)?;
            return Ok(SimAction::OpenClient { client, node });
        }
        ["at", ids, ref how @ ..] => return open(sim, client, list(sim, ids)?, how),
        ["loop", work, ref rest @ ..] => {
            let command = command(rest).filter(|command| looped_recipe(command).is_some());
            let command =
                command.ok_or("only put, take, lock, stand, join, roll and follow can loop")?;
            return Ok(SimAction::Loop {
                client,
                command,
                work: span(work)?,
            });
        }
        ["close"] => return Ok(SimAction::CloseClient(client)),
        ["kill"] => return Ok(SimAction::KillClient(client)),
        ["cut"] => return Ok(SimAction::CutClient(client)),
        ["heal"] => return Ok(SimAction::HealClient(client)),
        ["pause"] => return Ok(SimAction::PauseClient(client)),
        ["resume"] => return Ok(SimAction::ResumeClient(client)),
        [keyword @ ("store" | "store-fenced"), path, value] => {
            return Ok(SimAction::Store {
                client,
                path: path.into(),
                value: value.into(),
                fenced: keyword == "store-fenced",
            });
        }
        ["create", path, ref rest @ ..] => create(path, rest, CreateMode::Persistent)?,
        ["create-ephemeral", path, ref rest @ ..] => create(path, rest, CreateMode::Ephemeral)?,
        ["create-sequential", path, ref rest @ ..] => {
            create(path, rest, CreateMode::PersistentSequential)?
        }
        ["set", path, ref rest @ ..] => set(path, rest, -1)?,
        ["set-if", version, path, ref rest @ ..] => set(path, rest, version_of(version)?)?,
        ["delete", path] => Request::Write(Op::delete(path, -1)),
        ["get", path] => read(ReadKind::Data, path, false),
        ["get-watch", path] => read(ReadKind::Data, path, true),
        ["latest", path] => Request::Latest(Read::new(ReadKind::Data, path)),
        ["watch", path] => read(ReadKind::Exists, path, true),
        ["ls", path] => read(ReadKind::Children, path, false),
        ["ls-watch", path] => read(ReadKind::Children, path, true),
        ["sync"] => Request::Sync { path: "/".into() },
        _ => {
            let command = command(words).ok_or("no such request")?;
            return Ok(SimAction::Recipe { client, command });
        }
    };
    Ok(SimAction::Client { client, request })
}

fn open(
    sim: &Sim,
    client: ClientId,
    known: Vec<NodeId>,
    how: &[&str],
) -> Result<SimAction, String> {
    let (mut servers, mut timeout_ms) = (known.clone(), 10_000);
    let (mut read_only, mut repeat) = (false, false);
    // The named members come first, and then all others.
    servers.extend(sim.nodes().filter(|id| !known.contains(id)));
    let mut how = how.iter();
    while let Some(word) = how.next() {
        match *word {
            "only" => servers.truncate(known.len()),
            "read-only" => read_only = true,
            "repeat" => repeat = true,
            "timeout" => {
                let long = span(how.next().ok_or("timeout SPAN")?)?;
                timeout_ms = u32::try_from(long.as_ms()).map_err(|_| "too long")?;
            }
            other => return Err(alloc::format!("{other} is not a connection mode")),
        }
    }
    Ok(SimAction::OpenClientWith {
        client,
        servers,
        timeout_ms,
        read_only,
        repeat,
    })
}

fn command(words: &[&str]) -> Option<RecipeCommand> {
    let kind = Kind::Exclusive;
    let (command, path, value) = match *words {
        [command, path] => (command, path.to_string(), None),
        [command, path, value] => (command, path.to_string(), Some(value)),
        _ => return None,
    };
    Some(match (command, value) {
        ("put", Some(value)) => RecipeCommand::Put {
            path,
            priority: PRIORITY,
            value: value.into(),
        },
        ("lock", None) => RecipeCommand::Lock { path, kind },
        ("unlock", None) => RecipeCommand::Unlock { path, kind },
        ("stand", None) => RecipeCommand::Stand { path },
        ("withdraw", None) => RecipeCommand::Withdraw { path },
        ("take", None) => RecipeCommand::Take { path },
        ("finish", None) => RecipeCommand::Finish { path },
        ("give-back", None) => RecipeCommand::GiveBack { path },
        ("join", None) => RecipeCommand::Join { path },
        ("leave", None) => RecipeCommand::Leave { path },
        ("follow", None) => RecipeCommand::Read { path },
        ("publish", Some(setting)) => {
            let (key, value) = setting.split_once('=')?;
            RecipeCommand::Change {
                path,
                version: None,
                values: Vec::from([(key.into(), Some(value.into()))]),
            }
        }
        ("roll", None) => RecipeCommand::Call { path },
        _ => return None,
    })
}

fn data(words: &[&str]) -> Result<Option<Bytes>, String> {
    match words {
        [] => Ok(None),
        [value] => Ok(Some(value.to_string().into())),
        [_, surplus, ..] => Err(alloc::format!(
            "a value is one word, but {surplus} follows it"
        )),
    }
}

fn version_of(text: &str) -> Result<i32, String> {
    i32::try_from(number(text)?).map_err(|_| alloc::format!("{text} is not a version"))
}
