//! What a client's card says about its last call.

use otterkeeper_sim::request::Error;

use crate::command::error_name;
use crate::state::timeline::writes::WriteEnd;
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

    /// What has become of a client's write, or on how many nodes it is stored.
    fn whereabouts(&self, guest: Guest, call: &str, outcome: &Outcome) -> Option<String> {
        let own = self.run.writes().rfind(|write| write.client == guest.id)?;
        if self.is_real() || call.strip_prefix("set ") != Some(&own.value) {
            return None;
        }
        match (own.end, outcome) {
            (Some(WriteEnd::Discarded), _) => return Some(self.words.get("card-discarded")),
            (Some(WriteEnd::Committed(_)), Outcome::Unknown) => {
                return Some(self.words.get("card-committed"));
            }
            _ => {}
        }
        let newest = self.newest_write(&[guest.home]);
        let write = newest.filter(|copies| own.entries.contains(&copies.id))?;
        let key = match (outcome, write.is_committed) {
            (Outcome::Accepted, true) => "card-stored",
            (Outcome::Waiting, false) if write.count == 0 => "log-wet",
            (Outcome::Waiting, false) if self.reaches_majority(guest.home) => "card-so-far",
            (Outcome::Waiting, false) => "card-stuck",
            _ => return None,
        };
        let all = self.cluster().members().len() as u64;
        Some(self.words.with(key, &args![n = write.count, all]))
    }
}
