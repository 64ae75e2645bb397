//! The replies to a session's numbered changes, which the session keeps until the client has
//! received them. They are part of the replicated state, so every server answers a repeated change
//! alike.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use otterkeeper_protocol::internal::reply_bytes;
use serde::{Deserialize, Serialize};

use crate::base::hash;
use crate::request::{Error, ReplyCache, Response, Stat};

/// What a session knows of a numbered change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Recall {
    /// The change is new, and may run.
    New,
    /// The change has run, with this result.
    Answered(Result<Response, Error>),
    /// The change was made before, and its result is dropped.
    Forgotten,
}

/// The kept replies of one session.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Answers {
    /// The greatest number of a change so far.
    last: u64,
    /// The kept replies in ascending order of their numbers.
    kept: VecDeque<Kept>,
    /// The estimated size of the kept replies.
    #[serde(skip)]
    bytes: u64,
    /// The sum of the replies' hashes.
    #[serde(skip)]
    digest: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Kept {
    number: u64,
    answer: Answer,
}

/// A stored result. `Response` can nest, but snapshot data must not, so this type repeats the few
/// variants that a change can have, and `Response` keeps its recursive `Multi`, which programs
/// match.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Answer {
    One(Result<Part, Error>),
    All(Vec<Result<Part, Error>>),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Part {
    Created { path: String, stat: Option<Stat> },
    Deleted,
    Stat(Stat),
    Checked,
}

impl Answers {
    /// Completes replies from a snapshot; `None` if they break a limit or the order.
    pub(crate) fn restored(mut self) -> Option<Self> {
        (self.bytes, self.digest) = self.sums();
        let numbers = || self.kept.iter().map(|kept| kept.number);
        let fits = ReplyCache::LARGE.holds(self.kept.len(), self.bytes)
            && numbers().is_sorted_by(|one, next| one < next)
            && numbers().all(|number| number <= self.last);
        fits.then_some(self)
    }

    /// Looks a change up, and drops the replies up to `answered`.
    pub(crate) fn recall(&mut self, number: u64, answered: u64) -> Recall {
        while let Some(kept) = self.kept.pop_front_if(|kept| kept.number <= answered) {
            self.forget(&kept);
        }
        if self.kept.is_empty() {
            self.kept.shrink_to(ReplyCache::SMALL.replies as usize);
        }
        let recall = self.look_up(number);
        self.last = self.last.max(number);
        recall
    }

    pub(crate) fn look_up(&self, number: u64) -> Recall {
        if self.last < number {
            return Recall::New;
        }
        let place = self.kept.binary_search_by_key(&number, |kept| kept.number);
        match place.ok().and_then(|place| self.kept.get(place)) {
            Some(kept) => Recall::Answered(kept.answer.result()),
            None => Recall::Forgotten,
        }
    }

    /// Keeps the reply to the latest change. The oldest replies are evicted.
    pub(crate) fn keep(&mut self, result: &Result<Response, Error>, cache: ReplyCache) {
        let Some(answer) = Answer::of(result) else {
            return;
        };
        let number = self.last;
        let kept = Kept { number, answer };
        self.bytes += kept.answer.bytes();
        self.digest = self.digest.wrapping_add(kept.digest());
        self.kept.push_back(kept);
        while !cache.holds(self.kept.len(), self.bytes) {
            let Some(oldest) = self.kept.pop_front() else {
                return;
            };
            self.forget(&oldest);
        }
    }

    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn digest(&self) -> u64 {
        hash::of_words(&[self.last, self.digest])
    }

    /// Whether size and digest match the replies. This looks at all of them.
    pub(crate) fn is_digest_right(&self) -> bool {
        self.sums() == (self.bytes, self.digest)
    }

    fn sums(&self) -> (u64, u64) {
        self.kept.iter().fold((0, 0), |(bytes, digest), kept| {
            (
                bytes + kept.answer.bytes(),
                digest.wrapping_add(kept.digest()),
            )
        })
    }

    fn forget(&mut self, kept: &Kept) {
        self.bytes -= kept.answer.bytes();
        self.digest = self.digest.wrapping_sub(kept.digest());
    }
}

impl Kept {
    fn digest(&self) -> u64 {
        let parts = match &self.answer {
            Answer::One(part) => hash::of_words(&[1, digest(part)]),
            Answer::All(parts) => parts
                .iter()
                .fold(2, |sum, part| hash::of_words(&[sum, digest(part)])),
        };
        hash::of_words(&[self.number, parts])
    }
}

impl Answer {
    fn of(result: &Result<Response, Error>) -> Option<Self> {
        match result {
            Ok(Response::Multi(results)) => {
                let parts = results.iter().map(part);
                parts.collect::<Option<_>>().map(Self::All)
            }
            result => part(result).map(Self::One),
        }
    }

    fn result(&self) -> Result<Response, Error> {
        let response = |part: &Result<Part, Error>| match part.clone()? {
            Part::Created { path, stat } => Ok(Response::Created { path, stat }),
            Part::Deleted => Ok(Response::Deleted),
            Part::Stat(stat) => Ok(Response::Stat(stat)),
            Part::Checked => Ok(Response::Checked),
        };
        match self {
            Self::One(part) => response(part),
            Self::All(parts) => Ok(Response::Multi(parts.iter().map(response).collect())),
        }
    }

    fn bytes(&self) -> u64 {
        let parts = match self {
            Self::One(part) => core::slice::from_ref(part),
            Self::All(parts) => parts,
        };
        reply_bytes(parts.iter().map(|part| match part {
            Ok(Part::Created { path, stat }) => (path.len(), stat.is_some()),
            Ok(Part::Stat(_)) => (0, true),
            Ok(Part::Deleted | Part::Checked) | Err(_) => (0, false),
        }))
    }
}

/// One result as it is kept; `None` for a response that no write can produce.
fn part(result: &Result<Response, Error>) -> Option<Result<Part, Error>> {
    Some(match result {
        Err(error) => Err(*error),
        Ok(Response::Created { path, stat }) => Ok(Part::Created {
            path: path.clone(),
            stat: *stat,
        }),
        Ok(Response::Deleted) => Ok(Part::Deleted),
        Ok(Response::Stat(stat)) => Ok(Part::Stat(*stat)),
        Ok(Response::Checked) => Ok(Part::Checked),
        Ok(_) => return None,
    })
}

fn digest(part: &Result<Part, Error>) -> u64 {
    match part {
        Err(error) => hash::of_words(&[1, u64::from(error.code().cast_unsigned())]),
        Ok(Part::Created { path, stat }) => hash::of_words(&[
            2,
            hash::of_bytes(path.as_bytes()),
            stat.as_ref().map_or(0, of_stat),
        ]),
        Ok(Part::Deleted) => 3,
        Ok(Part::Stat(stat)) => hash::of_words(&[4, of_stat(stat)]),
        Ok(Part::Checked) => 5,
    }
}

fn of_stat(stat: &Stat) -> u64 {
    let number = |number: i32| u64::from(number.cast_unsigned());
    hash::of_words(&[
        stat.czxid.0,
        stat.mzxid.0,
        stat.pzxid.0,
        stat.ctime_ms,
        stat.mtime_ms,
        stat.ephemeral_owner.0,
        number(stat.version),
        number(stat.cversion),
        number(stat.aversion),
        number(stat.data_length),
        number(stat.num_children),
    ])
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeSet;
    use alloc::format;
    use alloc::vec;

    use super::*;

    fn made(path: &str) -> Result<Response, Error> {
        Ok(Response::Created {
            path: path.into(),
            stat: None,
        })
    }

    fn run(answers: &mut Answers, number: u64, result: &Result<Response, Error>) {
        assert_eq!(answers.recall(number, 0), Recall::New);
        answers.keep(result, ReplyCache::SMALL);
        assert!(answers.is_digest_right());
    }

    #[test]
    fn a_repeated_change_gets_its_first_result() {
        let mut answers = Answers::default();
        let multi = Ok(Response::Multi(vec![
            made("/a"),
            Ok(Response::Stat(Stat::default())),
            Err(Error::NoNode),
        ]));
        let results = [made("/a-1"), Err(Error::NodeExists), multi];
        for (number, result) in (1..).zip(&results) {
            run(&mut answers, number, result);
        }
        for (number, result) in (1..).zip(&results) {
            let again = answers.recall(number, 0);
            assert_eq!(again, Recall::Answered(result.clone()));
        }
        // A reply that the client has received is dropped, and its change does not run again.
        assert_eq!(answers.recall(4, 3), Recall::New);
        assert_eq!(answers.recall(3, 3), Recall::Forgotten);
        assert!(answers.is_digest_right());
    }

    #[test]
    fn the_oldest_replies_make_room() {
        let mut answers = Answers::default();
        for number in 1..=40 {
            run(&mut answers, number, &made("/a"));
        }
        assert_eq!(answers.recall(8, 0), Recall::Forgotten);
        assert_eq!(answers.recall(9, 0), Recall::Answered(made("/a")));

        let long = made(&format!("/{}", "x".repeat(30 << 10)));
        for number in 41..=43 {
            run(&mut answers, number, &long);
        }
        assert_eq!(answers.recall(41, 0), Recall::Forgotten);
        assert_eq!(answers.recall(42, 0), Recall::Answered(long));
        // A reply beyond the limit is not kept.
        let longest = made(&format!("/{}", "x".repeat(65 << 10)));
        run(&mut answers, 44, &longest);
        assert_eq!(answers.recall(44, 0), Recall::Forgotten);
    }

    #[test]
    fn invalid_replies_from_a_snapshot_are_refused() {
        let mut answers = Answers::default();
        for number in 1..=3 {
            run(&mut answers, number, &made("/a"));
        }
        let bare = |answers: &Answers| Answers {
            bytes: 0,
            digest: 0,
            ..answers.clone()
        };
        assert_eq!(bare(&answers).restored(), Some(answers.clone()));
        let mut twisted = bare(&answers);
        twisted.kept.swap(0, 1);
        assert_eq!(twisted.restored(), None);
        let mut ahead = bare(&answers);
        ahead.last = 2;
        assert_eq!(ahead.restored(), None);
        let mut twice = bare(&answers);
        twice.kept[0].number = 2;
        assert_eq!(twice.restored(), None);
    }

    /// A client counts on this limit when it decides whether a retry is safe.
    #[test]
    fn a_reply_of_exactly_the_limit_is_kept() {
        let overhead = Answer::of(&made("")).unwrap().bytes();
        let longest = made(&"/".repeat((ReplyCache::SMALL.bytes - overhead) as usize));
        let mut answers = Answers::default();
        run(&mut answers, 1, &longest);
        assert_eq!(answers.recall(1, 0), Recall::Answered(longest));
    }

    #[test]
    fn the_digest_covers_each_kept_reply() {
        let stat = |version| {
            Ok(Response::Stat(Stat {
                version,
                ..Stat::default()
            }))
        };
        let results = [made("/a"), made("/b"), stat(1), stat(2), Err(Error::NoNode)];
        let mut digests = BTreeSet::new();
        for result in &results {
            let mut answers = Answers::default();
            run(&mut answers, 1, result);
            assert!(digests.insert(answers.digest()), "{result:?}");
            answers.kept[0].number = 0;
            assert!(!answers.is_digest_right());
        }
    }
}
