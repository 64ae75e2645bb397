//! Below feature level 7, servers check no [`Condition`] and copy no ACL. For recipes, the client
//! then sends a *probe* just before the write, and rewrites the operation from its reply. A change
//! between the two goes unnoticed, unless it leaves another version.

use alloc::vec::Vec;
use core::mem;

use super::calls::IN_FLIGHT;
use super::{Client, Output, Purpose, Waiting};
use crate::base::time::Time;
use crate::request::{
    Acl, CONDITIONS_LEVEL, Condition, Error, Op, Read, ReadKind, Request, Response, rolled_back,
};
use crate::service::path;

/// The most probes in flight.
const PROBES: usize = 256;

impl Client {
    /// Whether the next call must wait for probes. They are sent unless some are in flight.
    pub(super) fn awaits_probes(&mut self, now: Time, out: &mut Vec<Output>) -> bool {
        let is_ready = |call| probes(call).next().is_none();
        if self.level >= CONDITIONS_LEVEL || self.waiting.front().is_none_or(is_ready) {
            return false;
        }
        if self
            .pending
            .iter()
            .all(|sent| sent.purpose != Purpose::Probe)
        {
            let mut wanted = Vec::new();
            for probe in self.waiting.iter().flat_map(probes).take(PROBES) {
                if !wanted.contains(&probe) {
                    wanted.push(probe);
                }
            }
            for probe in wanted {
                if self.pending.len() < IN_FLIGHT && self.has_room_for(&probe) {
                    self.send(now, probe, Purpose::Probe, out);
                }
            }
        }
        true
    }

    /// Rewrites or ends the calls that wait for this probe.
    pub(super) fn resolve_probe(
        &mut self,
        now: Time,
        probe: &Request,
        result: &Result<Response, Error>,
        out: &mut Vec<Output>,
    ) {
        for mut call in mem::take(&mut self.waiting) {
            let is_multi = matches!(call.request, Request::Multi(_));
            let ops = call.request.ops_mut();
            let count = if call.is_retried { ops.len() } else { 0 };
            let failure = ops[..count]
                .iter_mut()
                .enumerate()
                .filter(|(_, op)| probe_for(op).as_ref() == Some(probe))
                .find_map(|(position, op)| Some((position, rewrite(op, result).err()?)));
            match failure {
                None => self.waiting.push_back(call),
                Some((_, Error::ThrottledOp)) => self.pause(now, call),
                Some((position, error)) if is_multi && is_about_znode(error) => {
                    let results = rolled_back(count, position, error);
                    self.answer_unsent(call.id, Ok(Response::Multi(results)), out);
                }
                Some((_, error)) => self.answer_unsent(call.id, Err(error), out),
            }
        }
    }
}

const fn is_about_znode(error: Error) -> bool {
    use Error::{BadVersion, InvalidAcl, NoAuth, NoNode};
    matches!(error, BadVersion | InvalidAcl | NoAuth | NoNode)
}

/// A caller's own conditions are never approximated.
fn probes(call: &Waiting) -> impl Iterator<Item = Request> {
    let ops = call.request.ops().filter(|_| call.is_retried);
    ops.unwrap_or_default().iter().filter_map(probe_for)
}

fn probe_for(op: &Op) -> Option<Request> {
    Some(match op {
        // No read shows a client's permissions, but a delete that cannot succeed does.
        Op::Require {
            path,
            condition: Condition::MayDeleteChildren,
        } => Request::Write(Op::delete(
            path::prefix(path).into_owned() + "__probe__",
            i32::MIN,
        )),
        Op::Require { path, .. } => Request::Latest(Read::new(ReadKind::Exists, path)),
        Op::Create { acl, .. } => Request::Latest(Read::new(ReadKind::Acl, Acl::source(acl)?)),
        _ => return None,
    })
}

/// Turns an operation into one that every cluster has, given the result of its probe.
fn rewrite(op: &mut Op, result: &Result<Response, Error>) -> Result<(), Error> {
    let (path, version) = match (&mut *op, result) {
        (Op::Create { acl, .. }, Ok(Response::Acl { acl: found, .. })) => {
            // Nobody could match a masked entry.
            if found.iter().any(Acl::is_masked) {
                return Err(Error::InvalidAcl);
            }
            acl.clone_from(found);
            return Ok(());
        }
        (
            Op::Require {
                path,
                condition: Condition::MayDeleteChildren,
            },
            Ok(_) | Err(Error::NoNode | Error::BadVersion),
        ) => (&**path, -1),
        (Op::Require { path, condition }, Ok(Response::Stat(stat))) => match condition {
            _ if !condition.matches(stat) => return Err(Error::BadVersion),
            Condition::Mzxid(_) => (&**path, stat.version),
            _ => (&**path, -1),
        },
        // As from level 7, the permission to read the parent is enough.
        (Op::Require { path, condition }, Err(Error::NoAuth))
            if *condition != Condition::MayDeleteChildren =>
        {
            (path::parent(path), -1)
        }
        (_, Ok(_)) => return Err(Error::Unimplemented),
        (_, Err(error)) => return Err(*error),
    };
    let path = path.into();
    *op = Op::Check { path, version };
    Ok(())
}
