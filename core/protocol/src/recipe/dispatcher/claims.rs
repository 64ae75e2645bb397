//! Claims in flight. Each is a transaction of its own, because its zxid is its fencing token.

use alloc::vec::Vec;

use super::{Dispatcher, Events, Step};
use crate::recipe::requests::{Answer, first_failure, join};
use crate::request::{Error, Response};
use crate::service::path;

/// Outcomes may arrive in any order, and only a success names its entry.
#[derive(Debug)]
pub(super) struct Claims {
    /// The workers whose claims have not succeeded so far.
    ids: Vec<u64>,
    unanswered: usize,
    is_in_doubt: bool,
    /// An error other than a lost race, with the index of the operation that failed.
    refusal: Option<(usize, Error)>,
}

/// The operations of a claim: it checks the entry, and creates a znode.
const CHECK: usize = 0;
const CREATE: usize = 1;

impl Claims {
    pub(super) const fn new(ids: Vec<u64>) -> Self {
        Self {
            unanswered: ids.len(),
            ids,
            is_in_doubt: false,
            refusal: None,
        }
    }
}

impl Dispatcher {
    pub(super) fn claimed(&mut self, mut claims: Claims, answer: Answer<'_>, out: &mut Events) {
        match answer {
            Answer::Yes(Response::Multi(results)) => match first_failure(results) {
                Some((CHECK, Error::NoNode) | (CREATE, Error::NodeExists)) => {}
                None if let Some(Ok(Response::Created { path, .. })) = results.get(CREATE) => {
                    claims.ids.retain(|id| {
                        let worker = &mut self.workers[id];
                        worker.is_in_doubt = worker.entry.as_deref() != Some(path::name(path));
                        worker.is_in_doubt
                    });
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
        let workers = claims.ids.iter().map(|id| &self.workers[id]);
        let names: Vec<_> = workers.filter_map(|it| it.entry.clone()).collect();
        claims.ids.iter().for_each(|id| self.unclaim(*id, out));
        match (claims.refusal, names.first()) {
            (Some((CHECK, error)), Some(name)) => {
                self.batch_refused(claims.ids, error, join(&self.entries, name), out);
            }
            (Some((_, error)), _) => self.batch_refused(claims.ids, error, self.taken.clone(), out),
            // Another client was faster. Its events come before these replies, so a listing that
            // does not know yet may be wrong.
            (None, _) => {
                self.listing
                    .take_if(|it| names.iter().any(|name| it.is_free(name)));
            }
        }
    }
}
