//! The conditions that a script waits for or asserts.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::client::named;
use super::intervention::find;
use super::{list, node, number};
use crate::base::id::{Index, SessionId};
use crate::base::time::Span;
use crate::node::View;
use crate::raft::note::Role;
use crate::recipe::RecipeStatus;
use crate::request::{Read, ReadKind, Response};
use crate::scenario::format::{packet_body, reply_text, role_name};
use crate::sim::{CallEnd, ClientId, Packet, Property, Sim};

/// The longest time that an `until` waits, in virtual time.
pub const WAIT_LIMIT: Span = Span::from_ms(60_000);

/// Whether a condition holds at this moment:
///
/// - Leaders and terms: `leader`, `leader 2`, `no leader`, `leaders 2`, `role 3 follower`,
///   `one term`, `term 2 < 5`.
/// - Logs: `commit 3 = 7`, `entry 3 4@2`, `snapshot 3 > 0`, `behind 8`, `same`, and
///   `ahead 3` if it has applied more than its disk holds.
/// - Members: `down 1`, `paused 2`, `isolated 0`, `all vote`, `voters 3 = 1,2`, `joint 3`,
///   `sessions 3 = 2`, `children 1 /q = 2`, `value 1 /x v`.
/// - Messages: `flight any append`, `flight 1->2 append`, `no flight 1->2 append`.
/// - Clients: `answered`, `unanswered a`, `told a 1 version 0`, `attached a`, `detached a`,
///   `gone a`, `watching a /x`.
/// - Recipes: `holds a /l`, `waits a /l`, `holders /l = 2`, `waiters /l = 1`, `present a /g = 3`,
///   `stored /l v`.
/// - Invariants: `broken state-machine-safety`.
///
/// # Errors
/// What is wrong with the condition.
pub fn holds(sim: &Sim, words: &[&str]) -> Result<bool, String> {
    let count = |text: &str, is: &dyn Fn(&crate::base::id::NodeId) -> bool| {
        let found = sim.nodes().filter(is).count();
        number(text).map(|wanted| wanted == found as u64)
    };
    let clients = |id: ClientId| sim.clients().filter(move |client| client.id == id);
    Ok(match *words {
        ["leader"] => sim.leader().is_some(),
        ["leader", id] => sim.leader() == Some(node(sim, id)?),
        ["no", "leader"] => sim.leader().is_none(),
        ["leaders", wanted] => count(wanted, &|id| {
            sim.node(*id)
                .is_some_and(|view| view.role() == Role::Leader)
        })?,
        ["role", id, role] => role_name(view(sim, id)?.role()) == role,
        ["one", "term"] => {
            let mut terms = sim.views().map(|view| view.term());
            let first = terms.next();
            terms.all(|term| Some(term) == first)
        }
        ["same"] => {
            let views: Vec<View<'_>> = sim.views().collect();
            let states: Vec<_> = views
                .iter()
                .map(|v| (v.last(), v.commit(), v.tree_digest()))
                .collect();
            states.windows(2).all(|pair| pair[0] == pair[1])
                && views.iter().all(|view| view.commit() == view.last().index)
        }
        ["down", wanted] => count(wanted, &|id| sim.node(*id).is_none())?,
        ["paused", wanted] => count(wanted, &|id| sim.is_paused(*id))?,
        ["isolated", wanted] => count(wanted, &|id| sim.is_isolated(*id))?,
        ["behind", entries] => {
            let entries = number(entries)?;
            let lacks = |id| sim.disk(id).map_or(0, |disk| disk.last.0);
            sim.nodes()
                .any(|id| lacks(id).saturating_add(entries) <= sim.committed().0)
        }
        ["all", "vote"] => sim.views().all(|view| {
            let configuration = view.configuration();
            !configuration.is_joint()
                && view.voters().len() == sim.nodes().count()
                && view.is_voter()
        }),
        ["answered"] => sim
            .clients()
            .all(|client| client.attached && client.pending == 0),
        ["unanswered", name] => sim
            .clients()
            .any(|one| one.id == named(name) && 0 < one.pending),
        ["told", name, ref words @ ..] => {
            let last = sim.history(named(name)).filter_map(|call| match &call.end {
                Some(CallEnd::Returned { reply, .. }) => Some(reply_text(reply)),
                _ => None,
            });
            let last = last.last().unwrap_or_default();
            last.starts_with(&format!("{} at ", words.join(" ")))
        }
        ["attached", name] => clients(named(name)).any(|client| client.attached),
        ["gone", name] => clients(named(name)).next().is_none(),
        ["watching", name, path] => sim.watches(named(name)).any(|(at, _)| at == path),
        ["detached", name] => clients(named(name)).any(|client| !client.attached),
        ["holds", name, path] => sim
            .statuses(named(name))
            .any(|(_, at, status)| at == path && matches!(status, RecipeStatus::Holding { .. })),
        ["waits", name, path] => sim
            .statuses(named(name))
            .any(|(_, at, status)| at == path && status == RecipeStatus::Waiting),
        ["holders", path, than, value] => {
            let holds = |client: &ClientId| sim.tokens(*client).any(|(at, _)| at == path);
            let ids = sim.clients().map(|client| client.id);
            compare(ids.filter(holds).count() as u64, than, value)?
        }
        ["waiters", path, than, value] => {
            let waits = |client: &ClientId| {
                let mut statuses = sim.statuses(*client);
                statuses.any(|(_, at, status)| at == path && status == RecipeStatus::Waiting)
            };
            let ids = sim.clients().map(|client| client.id);
            compare(ids.filter(waits).count() as u64, than, value)?
        }
        ["present", name, path, than, value] => {
            let found = sim.present(named(name), path).count() as u64;
            compare(found, than, value)?
        }
        ["stored", path, value] => sim.stores().any(|(at, store)| {
            let kept = store.value.as_ref().map(|(_, kept)| &**kept);
            at == path && kept == Some(value)
        }),
        ["children", id, path, than, value] => {
            let found = match look(view(sim, id)?, ReadKind::Children, path) {
                Some(Response::Children { names, .. }) => names.len() as u64,
                _ => return Ok(false),
            };
            compare(found, than, value)?
        }
        ["value", id, path, value] => match look(view(sim, id)?, ReadKind::Data, path) {
            Some(Response::Data { data, .. }) => data.as_deref() == Some(value.as_bytes()),
            _ => false,
        },
        ["broken", name] => sim
            .violates(Property::named(name).ok_or_else(|| format!("{name} is not an invariant"))?),
        ["ahead", id] => view(sim, id).map(|view| view.applied() > view.durable())?,
        ["joint", id] => view(sim, id)?.configuration().is_joint(),
        ["voters", id, "=", voters] => {
            let voters = list(sim, voters)?;
            view(sim, id)?.configuration().voters().eq(voters)
        }
        ["flight", "any", kind] => {
            let carries =
                |flight: &Packet| packet_body(&flight.body).split(' ').next() == Some(kind);
            sim.packets().any(carries)
        }
        ["flight", link, kind] => find(sim, link, kind).is_ok(),
        ["no", "flight", link, kind] => find(sim, link, kind).is_err(),
        ["entry", id, at] => {
            let (index, term) = at.split_once('@').ok_or("INDEX@TERM")?;
            let entry = view(sim, id)?
                .entry(Index(number(index)?))
                .map(|entry| entry.id.term.0);
            entry == Some(number(term)?)
        }
        [what, id, than, value] => {
            let disk = sim.disk(node(sim, id)?);
            let found = match what {
                "synced" => disk.ok_or("no such node")?.last.0,
                "snapshot" => disk.ok_or("no such node")?.snapshot.0,
                "term" => view(sim, id)?.term().0,
                "commit" => view(sim, id)?.commit().0,
                "applied" => view(sim, id)?.applied().0,
                "durable" => view(sim, id)?.durable().0,
                "sessions" => view(sim, id)?.machine().session_count(),
                "last" => view(sim, id)?.last().index.0,
                _ => return Err(format!("{what} is not a numeric property of a node")),
            };
            compare(found, than, value)?
        }
        _ => return Err("no such condition".into()),
    })
}

fn view<'a>(sim: &'a Sim, id: &str) -> Result<View<'a>, String> {
    let id = node(sim, id)?;
    sim.node(id).ok_or_else(|| format!("{id} is down"))
}

/// Reads from a member's tree.
fn look(view: View<'_>, kind: ReadKind, path: &str) -> Option<Response> {
    let read = Read::new(kind, path);
    view.machine().read(SessionId(0), &read, &[]).ok()
}

/// Whether `found` is `=`, `<` or `>` the value.
///
/// # Errors
/// An operator or a number that cannot be read.
pub fn compare(found: u64, than: &str, value: &str) -> Result<bool, String> {
    let value = number(value)?;
    Ok(match than {
        "=" => found == value,
        "<" => found < value,
        ">" => value < found,
        _ => return Err(format!("{than} is not =, < or >")),
    })
}
