//! Registers that the clients of all interfaces share, so that they have one history.

use otterkeeper_core::sim::linearizability::{Cell, Operation, Outcome, Reason, Step};
use zookeeper_client::{Client, Error, Stat};

use super::{Done, OPEN, Worker};
use crate::nemesis::history::Colour;
use crate::nemesis::order::{GivenUp, Guarded, Register, Stored};

/// New registers replace the old ones after this time, so that their histories stay short.
const PERIOD_US: u64 = 2_000_000;
const REGISTERS: u64 = 3;

/// A request about a register, and how it ended.
pub(crate) struct Call {
    pub(crate) register: Register,
    pub(crate) operation: Operation,
}

pub(super) struct Request {
    pub(super) register: Register,
    pub(super) action: Action,
    /// No other write has it.
    pub(super) value: u64,
    called: u64,
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    Read,
    Create,
    Set {
        version: Option<u64>,
    },
    /// Sets the register unless it has changed since this read.
    Replace(Shown),
    Delete,
}

/// A state of a register.
#[derive(Clone, Debug)]
pub(crate) struct Shown {
    pub(super) value: u64,
    pub(super) version: u64,
    pub(super) mzxid: u64,
    /// Only HTTP has one.
    pub(super) etag: String,
}

#[derive(Debug)]
pub(super) enum Answer {
    /// The state that the request has read or left.
    Done(Option<Shown>),
    Refused(Reason),
    /// Nothing was changed, for another reason.
    Rejected,
    /// Status 503: the write has been ordered by now, or never will be.
    GivenUp,
    Unknown,
}

impl Request {
    pub(super) fn path(&self) -> String {
        format!("/registers/{}-{}", self.register.0, self.register.1)
    }

    fn step(&self, then: Option<u64>) -> Option<Step> {
        let (key, value) = (0, self.value);
        let set = |version| Step::Set {
            key,
            value,
            version,
            then,
        };
        match self.action {
            Action::Read => None,
            Action::Create => Some(Step::Create {
                key,
                value,
                mortal: false,
            }),
            Action::Set { version } => Some(set(version)),
            Action::Replace(_) => Some(set(None)),
            Action::Delete => Some(Step::Delete { key, version: None }),
        }
    }

    /// What an answer adds to the register's history.
    fn outcome(&self, answer: &Answer) -> Option<Outcome> {
        let steps = |then| Some(vec![self.step(then)?]);
        match (&self.action, answer) {
            (Action::Read, Answer::Done(shown)) => {
                let seen = shown.as_ref().map(|&Shown { value, version, .. }| Cell {
                    value,
                    version,
                    mortal: false,
                });
                Some(Outcome::Read { key: 0, seen })
            }
            (Action::Read, Answer::Refused(_)) => Some(Outcome::Read { key: 0, seen: None }),
            (_, Answer::Done(shown)) => {
                steps(shown.as_ref().map(|shown| shown.version)).map(Outcome::Done)
            }
            // The search knows no zxids, so `order` checks those conditions.
            (Action::Replace(_), Answer::Refused(Reason::Version)) | (_, Answer::Rejected) => None,
            (_, &Answer::Refused(why)) => Some(Outcome::Refused {
                steps: steps(None)?,
                at: 0,
                why,
            }),
            (_, Answer::GivenUp | Answer::Unknown) => steps(None).map(Outcome::Unknown),
        }
    }
}

pub(super) fn value_of(data: &[u8]) -> u64 {
    String::from_utf8_lossy(data).parse().unwrap_or(0)
}

impl Worker {
    /// The next request. `has_conditions` is whether the interface can name an `mzxid`.
    pub(super) fn draw_request(&mut self, has_conditions: bool) -> Request {
        let read = self.last_read.take();
        if let Some((register, shown)) = read.filter(|_| has_conditions) {
            return self.request(register, Action::Replace(shown));
        }
        let register = (self.history.now() / PERIOD_US, self.rng.below(REGISTERS));
        let action = match self.rng.below(10) {
            0..4 => Action::Read,
            4..6 => Action::Create,
            6..9 => Action::Set {
                version: self.rng.chance(300).then(|| self.rng.below(4)),
            },
            _ => Action::Delete,
        };
        self.request(register, action)
    }

    /// A register that no other client uses.
    pub(super) fn own_register(&self) -> Register {
        (self.history.now() / PERIOD_US, REGISTERS + self.number)
    }

    pub(super) fn request(&mut self, register: Register, action: Action) -> Request {
        self.written += 1;
        let (value, called) = (self.number << 32 | self.written, self.history.now());
        Request {
            register,
            action,
            value,
            called,
        }
    }

    /// Records an answer, and describes it for the picture.
    pub(super) fn note_answer(&mut self, request: &Request, answer: &Answer) -> (Colour, String) {
        let &Request {
            register,
            value,
            called,
            ..
        } = request;
        let (returned, is_read) = (self.history.now(), matches!(request.action, Action::Read));
        if let Some(what) = request.outcome(answer) {
            let operation = Operation {
                called,
                returned,
                what,
            };
            self.notes.calls.push(Call {
                register,
                operation,
            });
        }
        let order = &mut self.notes.order;
        match answer {
            Answer::Done(Some(shown)) => {
                let (value, mzxid) = (shown.value, shown.mzxid);
                let written_after = (!is_read).then_some(called);
                order.stored.push(Stored {
                    register,
                    value,
                    mzxid,
                    written_after,
                });
                if let Action::Replace(read) = &request.action {
                    order.guarded.push(Guarded {
                        register,
                        called,
                        read: read.mzxid,
                        written: mzxid,
                    });
                }
                self.last_read = is_read.then(|| (register, shown.clone()));
            }
            Answer::GivenUp | Answer::Rejected if !is_read => {
                let may_have_run = matches!(answer, Answer::GivenUp);
                order.given_up.push(GivenUp {
                    value,
                    called,
                    returned,
                    may_have_run,
                });
            }
            _ => {}
        }
        let colour = match answer {
            Answer::Done(_) | Answer::Refused(_) if is_read => Colour::Read,
            Answer::Done(_) => Colour::Done,
            Answer::Refused(_) | Answer::Rejected => Colour::Refused,
            Answer::GivenUp | Answer::Unknown => Colour::Unknown,
        };
        (
            colour,
            format!("{} {:?}: {answer:?}", request.path(), request.action),
        )
    }

    /// Reads or changes a register through ZooKeeper's protocol.
    pub(super) async fn use_register(&mut self, client: &Client) -> Done {
        let request = self.draw_request(false);
        let result = send(client, &request).await;
        let answer = match &result {
            Ok(shown) => Answer::Done(shown.clone()),
            Err(Error::NoNode) => Answer::Refused(Reason::Absent),
            Err(Error::NodeExists) => Answer::Refused(Reason::There),
            Err(Error::BadVersion) => Answer::Refused(Reason::Version),
            Err(_) => Answer::Unknown,
        };
        let done = self.note_answer(&request, &answer);
        match result {
            Err(error @ (Error::SessionExpired | Error::ClientClosed)) => Err(error),
            _ => Ok(done),
        }
    }
}

async fn send(client: &Client, request: &Request) -> Result<Option<Shown>, Error> {
    let (path, data) = (request.path(), request.value.to_string().into_bytes());
    let (data, Stat { version, mzxid, .. }) = match request.action {
        Action::Read => {
            client.sync(&path).await?;
            client.get_data(&path).await?
        }
        Action::Create => (data.clone(), client.create(&path, &data, &OPEN).await?.0),
        Action::Set { version } => {
            let version = version.map(|version| version as i32);
            (data.clone(), client.set_data(&path, &data, version).await?)
        }
        Action::Replace(_) => unreachable!("ZooKeeper has no such condition"),
        Action::Delete => return client.delete(&path, None).await.map(|()| None),
    };
    Ok(Some(Shown {
        value: value_of(&data),
        version: version as u64,
        mzxid: mzxid as u64,
        etag: String::new(),
    }))
}
