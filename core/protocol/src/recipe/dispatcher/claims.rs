//! Claims in flight. Each is a transaction of its own, because its zxid is its fencing token.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::listing::{Listing, PAGE};
use super::names::receipt;
use super::workers::Need;
use super::{Dispatcher, Events, Step};
use crate::base::id::Index;
use crate::recipe::requests::{Answer, first_failure, join, read};
use crate::request::{Condition, CreateMode, Error, List, Op, ReadKind, Request, Response};
use crate::service::path;

/// Outcomes may arrive in any order, and only a success names its entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Claims {
    /// The workers whose claims have not succeeded so far.
    ids: Vec<u64>,
    unanswered: usize,
    is_in_doubt: bool,
    is_marked: bool,
    /// An error other than a lost race, with the index of the operation that failed.
    refusal: Option<(usize, Error)>,
}

/// The operations of a claim. Those on receipts come last.
const CHECK: usize = 0;
const MAY_FINISH: usize = 1;
const CREATE: usize = 3;
const MARK: usize = 4;
/// The first, if the claim is not marked.
const RECEIPTS: usize = 4;

impl Dispatcher {
    /// Sends all claims but the last one, which it returns.
    pub(super) fn claim(&mut self, limit: usize, out: &mut Events) -> Option<(Request, Step)> {
        let mut ids = self.workers.needing(Need::Claim, limit);
        if ids.is_empty() {
            return None;
        }
        let Some(listing) = &self.listing else {
            let request = read(ReadKind::Children, self.taken.clone(), false);
            return Some((request, Step::ListingClaims));
        };
        if self.is_over_quota {
            // If there is no claim whose end would free quota, let one worker try anyway.
            self.freed = self.freed.max(usize::from(!listing.has_claims()));
            ids.truncate(self.freed);
        }
        let is_skipped = |name| self.skipped.contains(name) || self.unreadable.contains(name);
        let free = listing.free().filter(|name| !is_skipped(*name));
        let mut names: Vec<&str> = free.take(ids.len()).collect();
        if let Some(after) = listing.horizon().filter(|_| names.len() < ids.len()) {
            let page = List {
                path: self.entries.clone(),
                after: after.clone(),
                limit: PAGE,
                ..List::default()
            };
            return Some((Request::List(page), Step::ListingEntries));
        }
        if names.is_empty()
            && let Some(unreadable) = self.unreported.take()
        {
            // If that is refused again, the worker fails.
            names.extend(listing.free().find(|name| *name == unreadable));
        }
        ids.truncate(names.len());
        let mut requests = Vec::new();
        for (id, name) in ids.iter().zip(names) {
            self.workers.assign(*id, Some(name));
            let worker = self.workers.get_mut(*id)?;
            (worker.is_verified, worker.is_in_doubt, worker.is_orphaned) = (false, true, false);
            worker.has_receipt = !self.omits_receipts;
            worker.token = Index(0);
            worker.rival_receipts.clear();
            let create =
                |name, data| Op::create(join(&self.taken, name), data, CreateMode::Ephemeral);
            // Another client may have finished the entry, which also deletes its claim.
            let path = join(&self.entries, name);
            let check = Op::Check { path, version: -1 };
            // A job that cannot be finished would run again and again.
            let may_delete = |parent| Op::require(parent, Condition::MayDeleteChildren);
            let mut ops = vec![
                check,
                may_delete(&self.entries),
                may_delete(&self.taken),
                create(name, Some(worker.label.clone())),
            ];
            if self.marks_claims {
                let label = Some(worker.label.clone());
                ops.push(Op::set_data(join(&self.taken, name), label, 0));
            }
            worker.claim_version = self.marks_claims.into();
            // Their workers have lost their claims, but may not know it yet.
            let outdated = listing.receipts(name);
            ops.extend(outdated.map(|name| Op::delete(join(&self.taken, name), -1)));
            if worker.has_receipt {
                ops.push(create(&receipt(name, &worker.unique), None));
            }
            requests.push(Request::Multi(ops));
        }
        let last = requests.pop()?;
        out.requests.extend(requests);
        self.freed -= if self.is_over_quota {
            ids.len()
        } else {
            self.freed
        };
        let claims = Claims {
            unanswered: ids.len(),
            ids,
            is_in_doubt: false,
            is_marked: self.marks_claims,
            refusal: None,
        };
        Some((last, Step::Claiming(claims)))
    }

    pub(super) fn claimed(&mut self, mut claims: Claims, answer: Answer<'_>, out: &mut Events) {
        match answer {
            Answer::Yes(Response::Multi(results)) => match first_failure(results) {
                Some((CHECK, Error::NoNode) | (CREATE, Error::NodeExists)) => {}
                // Using a queue must not require the permission to write, so stop marking claims.
                Some((MARK, Error::NoAuth)) if claims.is_marked => self.marks_claims = false,
                // The listing is wrong about the receipts.
                Some((RECEIPTS.., Error::NoNode | Error::NodeExists)) => self.listing = None,
                None if let Some(Ok(Response::Created { path, .. })) = results.get(CREATE) => {
                    let winner = self.workers.holder(path::name(path));
                    claims.ids.retain(|id| Some(*id) != winner);
                    if let Some(worker) = winner.and_then(|id| self.workers.get_mut(id)) {
                        worker.is_in_doubt = false;
                        if let Some(Ok(Response::Stat(stat))) = results.get(MARK) {
                            worker.token = stat.czxid;
                        }
                    }
                }
                None => claims.is_in_doubt = true,
                refusal => claims.refusal = refusal,
            },
            Answer::No(error) => claims.refusal = Some((CREATE, error)),
            _ => claims.is_in_doubt = true,
        }
        claims.unanswered -= 1;
        if claims.unanswered > 0 {
            self.step = Step::Claiming(claims);
        } else if matches!(answer, Answer::Not) {
            self.step = Step::Stopped;
        } else if !claims.is_in_doubt {
            // Doubtful claims are left to the verification, which comes next.
            self.claims_failed(claims, out);
        }
    }

    fn claims_failed(&mut self, claims: Claims, out: &mut Events) {
        let mut names: Vec<String> = Vec::new();
        for id in &claims.ids {
            if let Some(worker) = self.workers.get_mut(*id) {
                worker.has_receipt = false;
                names.extend(worker.entry.clone());
            }
            self.unclaim(*id, out);
        }
        // Quota may have been freed already, or will be when another claim ends.
        let may_get_room = self.freed > 0 || self.listing.as_ref().is_none_or(Listing::has_claims);
        match (claims.refusal, names.first()) {
            (Some((_, Error::QuotaExceeded)), _) if may_get_room => self.is_over_quota = true,
            (Some((CHECK, Error::NoAuth)), Some(name))
                if claims.ids.len() == 1 && !self.unreadable.contains(name) =>
            {
                self.skip_unreadable(name.clone());
            }
            (Some((CHECK, error)), Some(name)) => {
                self.batch_refused(claims.ids, error, join(&self.entries, name), out);
            }
            (Some((MAY_FINISH, error)), _) => {
                self.batch_refused(claims.ids, error, self.entries.clone(), out);
            }
            (Some((_, error)), _) => self.batch_refused(claims.ids, error, self.taken.clone(), out),
            // Another client claimed the entry first. Events arrive before these replies, so a
            // listing that does not show that claim may be out of date.
            (None, _) => {
                self.listing
                    .take_if(|listing| names.iter().any(|name| listing.is_free(name)));
            }
        }
    }
}
