//! Reads all settings from one state of the tree.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem::take;

use bytes::Bytes;

use crate::base::id::Index;
use crate::client::Outcome;
use crate::recipe::requests::{Answer, answer, join};
use crate::request::{Error, List, Listed, Read, ReadKind, Request, Response, Stat};

/// A consistent snapshot of all settings under one root.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Settings {
    /// The number of updates so far. Direct edits of a key's znode count as one, from the moment
    /// that they make an update for this version fail.
    pub version: i32,
    /// The zxid of the last update.
    pub zxid: Index,
    /// The value of each key.
    pub values: BTreeMap<String, Bytes>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Look {
    pub(super) path: String,
    /// The keys to ask for by name, once they have exceeded a page.
    names: Option<Vec<String>>,
    /// The data version of each key in the last complete reply, in the order of the keys.
    pub(super) versions: Vec<i32>,
    /// The root's `pzxid` in that reply.
    pub(super) pzxid: Index,
    /// Whether that reply showed a key that was created, set or deleted after the last update.
    pub(super) is_edited: bool,
    /// Whether the next request must reflect every earlier write.
    latest: bool,
}

/// The progress after a reply.
pub(super) enum Looked {
    Ask(Request),
    Done(Settings),
    Failed(Error),
    /// The request was not executed, and the session is about to end.
    Stopped,
}

impl Look {
    pub(super) fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            names: None,
            versions: Vec::new(),
            pzxid: Index(0),
            is_edited: false,
            latest: false,
        }
    }

    pub(super) fn demand_latest(&mut self) {
        (self.latest, self.names) = (true, None);
    }

    pub(super) fn ask(&self) -> Request {
        let Some(names) = &self.names else {
            return Request::List(List {
                path: self.path.clone(),
                limit: u32::MAX,
                data: true,
                latest: self.latest,
                ..List::default()
            });
        };
        let root = Read::new(ReadKind::Children, &self.path);
        let keys = names.iter();
        let keys = keys.map(|name| Read::new(ReadKind::Data, join(&self.path, name)));
        Request::MultiRead([root].into_iter().chain(keys).collect())
    }

    pub(super) fn answered(&mut self, outcome: &Outcome) -> Looked {
        let answer = answer(outcome);
        // A session never sees an older state, so one linearizable read is enough.
        let was_latest = matches!(answer, Answer::Yes(_) | Answer::No(_)) && take(&mut self.latest);
        match answer {
            Answer::No(Error::NotReadOnly) if was_latest => Looked::Ask(self.ask()),
            Answer::Yes(Response::Page { more: true, .. }) => self.ask_by_name(Vec::new()),
            Answer::Yes(Response::Page { znodes, stat, .. }) => self.found(stat, znodes),
            Answer::Yes(Response::Multi(results)) => self.found_by_name(results),
            Answer::Yes(_) | Answer::Unknown => Looked::Ask(self.ask()),
            Answer::No(Error::NoNode) => Looked::Done(Settings::default()),
            Answer::No(error) => Looked::Failed(error),
            Answer::Not => Looked::Stopped,
        }
    }

    fn ask_by_name(&mut self, names: Vec<String>) -> Looked {
        self.names = Some(names);
        Looked::Ask(self.ask())
    }

    fn found_by_name(&mut self, results: &[Result<Response, Error>]) -> Looked {
        let (mut names, root) = match results.first() {
            Some(Ok(Response::Children { names, stat })) => (names.clone(), stat),
            Some(Err(Error::NoNode)) => return Looked::Done(Settings::default()),
            Some(Err(error)) => return Looked::Failed(*error),
            _ => return Looked::Failed(Error::Unimplemented),
        };
        names.sort_unstable();
        if self.names.as_ref() != Some(&names) {
            return self.ask_by_name(names);
        }
        let mut keys = Vec::new();
        for (name, result) in names.into_iter().zip(&results[1..]) {
            match result {
                Ok(Response::Data { data, stat }) => {
                    let (stat, data) = (*stat, data.clone());
                    keys.push(Listed { name, stat, data });
                }
                Ok(_) => return Looked::Failed(Error::Unimplemented),
                Err(error) => return Looked::Failed(*error),
            }
        }
        self.found(root, &keys)
    }

    /// `keys` are sorted by name.
    fn found(&mut self, root: &Stat, keys: &[Listed]) -> Looked {
        let mut values = BTreeMap::new();
        self.versions.clear();
        self.pzxid = root.pzxid;
        self.is_edited = root.pzxid > root.mzxid;
        for Listed { name, stat, data } in keys {
            // A page leaves out the data that the client may not read.
            if data.is_none() && stat.data_length > 0 {
                return Looked::Failed(Error::NoAuth);
            }
            self.versions.push(stat.version);
            self.is_edited |= stat.mzxid > root.mzxid;
            values.insert(name.clone(), data.clone().unwrap_or_default());
        }
        Looked::Done(Settings {
            version: root.version,
            zxid: root.mzxid,
            values,
        })
    }
}
