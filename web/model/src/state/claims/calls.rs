//! What a client's card says about its last call.

use otterkeeper_sim::request::Error;
use otterkeeper_sim::sim::{Call, CallEnd};

use crate::command::error_name;
use crate::state::{Guest, Model, Outcome};

pub struct CallReport {
    pub call: String,
    pub outcome: Outcome,
    pub verdict: String,
    /// Where a write is stored, or the code of an error.
    pub detail: String,
}

impl Model {
    pub fn call_report(&self, guest: Guest) -> Option<CallReport> {
        let (call, outcome) = self.last_call(guest.id)?;
        let words = &self.words;
        let verdict = match &outcome {
            Outcome::Waiting => words.get("card-waiting"),
            Outcome::Accepted => words.get("card-accepted"),
            Outcome::Unknown => words.get("card-unknown"),
            Outcome::Read(value) => words.with("card-read", &args![value]),
            Outcome::Refused(error) => words.get(match error {
                Error::NotReadOnly => "card-read-only",
                Error::BadVersion => "card-bad-version",
                Error::NodeExists => "card-exists",
                Error::NoNode => "card-missing",
                _ => "card-refused",
            }),
        };
        let detail = match &outcome {
            Outcome::Refused(error) => error_name(*error),
            _ => self.whereabouts(guest, &call, &outcome).unwrap_or_default(),
        };
        Some(CallReport {
            call,
            outcome,
            verdict,
            detail,
        })
    }

    /// On how many nodes a client's write is stored, if it is the newest one that its node has.
    fn whereabouts(&self, guest: Guest, call: &str, outcome: &Outcome) -> Option<String> {
        let value = call.strip_prefix("set ")?;
        let Some(write) = self
            .newest_write(&[guest.home])
            .filter(|it| it.value == value)
        else {
            let is_lost =
                *outcome != Outcome::Accepted && self.discarded_values().any(|it| it == value);
            return is_lost.then(|| self.words.get("card-discarded"));
        };
        // Another client may have written the same value since.
        let is_own = |call: &Call| matches!(call.end, Some(CallEnd::Returned { zxid, .. }) if zxid == write.id.index);
        let key = match (outcome, write.is_committed) {
            (Outcome::Accepted, true) if self.cluster().calls(guest.id).any(is_own) => {
                "card-stored"
            }
            (Outcome::Waiting, false) if write.count == 0 => "log-wet",
            (Outcome::Waiting, false) if self.reaches_majority(guest.home) => "card-so-far",
            (Outcome::Waiting, false) => "card-stuck",
            (Outcome::Unknown, true) => "card-committed",
            _ => return None,
        };
        let all = self.cluster().members().len() as u64;
        Some(self.words.with(key, &args![n = write.count, all]))
    }
}
