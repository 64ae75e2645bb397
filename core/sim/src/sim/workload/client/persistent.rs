//! Tracks a client's persistent watch. Checks that the watch notifies of each change once, in
//! order, and before the client sees anything newer. What the client reads must follow from its
//! earlier reads and the notifications since. After a reconnect the core's client registers the
//! watch again with `setWatches`, and the server replays the missed changes; at times the client
//! asks once more with `addWatch`.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

use crate::base::id::Index;
use crate::request::{
    Error, EventKind, Read, ReadKind, Reply, Request, Response, WatchEvent, WatchMode,
};
use crate::sim::Property;
use crate::sim::verify::oracle::{EXPIRABLES, QUEUE, Verdict, below_queue, broken, is_open_to_all};

/// What the client knows of a znode below the watch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Known {
    There {
        mzxid: Index,
        version: Option<i32>,
    },
    /// The znode is gone since the change at `zxid`, or since an unknown change if `zxid` is 0.
    Gone {
        zxid: Index,
    },
}

impl Known {
    /// The zxid of the last known change.
    const fn zxid(self) -> Index {
        match self {
            Self::There { mzxid: zxid, .. } | Self::Gone { zxid } => zxid,
        }
    }
}

/// How the client registers the watch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Asked {
    /// For the first time.
    First,
    /// Again, with all changes since the last known zxid.
    Since,
    /// Again by `setWatches`, with the changes that the server still knows.
    Again,
}

#[derive(Clone, Debug)]
struct Watch {
    path: String,
    mode: WatchMode,
    /// Whether the server has the watch, on this connection.
    is_set: bool,
    /// The last registration without a reply, and the number of registrations that wait.
    asked: Option<Asked>,
    asks: usize,
    /// How many of these registrations have a reply.
    answers: usize,
    /// Whether one of them is a `setWatches`, which reports by the Stat alone if the server knows
    /// no more.
    by_stat: bool,
    /// The zxid after which that `setWatches` asks for changes.
    since: Index,
    /// Notifications that came before the reply to the registration. A one-shot watch may have
    /// caused some of them.
    early: Vec<WatchEvent>,
    /// The state in which the server registered the watch, on this connection.
    set_at: Index,
    /// The watch has notified of all changes up to this zxid.
    heard: Index,
    /// The zxid of the latest notification, and the notifications beyond `heard`. After a broken
    /// connection the server repeats those.
    last: Index,
    notified: BTreeSet<(Index, EventKind, String)>,
    znodes: LiteMap<String, Known>,
    /// The names below the queue, and when they last changed.
    names: Option<BTreeSet<String>>,
    listed: Option<Index>,
    /// A range of zxids in which `setWatches` reported no change to the watched znode itself.
    quiet: Option<(Index, Index)>,
    notified_itself: bool,
}

/// The persistent watch of a client, which has at most one.
#[derive(Clone, Debug, Default)]
pub(super) struct PersistentWatches {
    watch: Option<Watch>,
}

impl PersistentWatches {
    pub(super) fn clear(&mut self) {
        self.watch = None;
    }

    /// The connection has ended, and with it the registration at the server.
    pub(super) fn disconnected(&mut self) -> Verdict {
        match &mut self.watch {
            // The reply is lost, so the watch may never have been registered.
            Some(watch) if watch.asked == Some(Asked::First) => self.watch = None,
            Some(watch) => watch.broke_off()?,
            None => {}
        }
        Ok(())
    }

    /// The client's watch, registered or on the way to be.
    pub(super) fn kept(&self) -> Option<(&str, WatchMode)> {
        let watch = self.watch.as_ref()?;
        Some((&watch.path, watch.mode))
    }

    /// Whether the client has a watch to register again.
    pub(super) const fn is_kept(&self) -> bool {
        self.watch.is_some()
    }

    /// The request that registers the watch once more on a new connection.
    pub(super) fn again(&self) -> Option<Request> {
        let watch = self.watch.as_ref()?;
        Some(Request::AddWatch {
            path: watch.path.clone(),
            mode: watch.mode,
            since: Some(watch.heard),
        })
    }

    /// The client sends a request.
    pub(super) fn sent(&mut self, request: &Request) {
        match (request, &mut self.watch) {
            (Request::AddWatch { path, mode, .. }, None) => {
                self.watch = Some(Watch::new(path.clone(), *mode));
            }
            (Request::AddWatch { .. }, Some(watch)) => watch.ask(Asked::Since),
            (Request::SetWatches(had), Some(watch)) => {
                watch.ask(Asked::Again);
                watch.since = had.zxid;
            }
            _ => {}
        }
    }

    /// Checks a notification. Returns whether it is, or may be, for this watch.
    pub(super) fn notified(&mut self, event: &WatchEvent) -> Verdict<bool> {
        match &mut self.watch {
            Some(watch) if watch.asked.is_some() && watch.hears(event) => {
                watch.early.push(event.clone());
                Ok(true)
            }
            Some(watch) if watch.is_set && watch.hears(event) => {
                watch.notified(event)?;
                Ok(true)
            }
            _ => Ok(false),
        }
    }

    /// Checks a reply.
    pub(super) fn answered(&mut self, request: &Request, reply: &Reply) -> Verdict {
        let Some(watch) = &mut self.watch else {
            return Ok(());
        };
        match (request, &reply.result) {
            (Request::AddWatch { .. } | Request::SetWatches(_), result) => match result {
                Ok(Response::Watching { complete }) => watch.answered(reply.zxid, *complete)?,
                Ok(Response::WatchesSet { complete }) => watch.answered(reply.zxid, *complete)?,
                // The connection ends next, and the client restores the watch, also in a new
                // session.
                Err(Error::SessionExpired | Error::SessionMoved) => return Ok(()),
                _ => self.watch = None,
            },
            // A request that is repeated on a new connection comes before the registration.
            (
                Request::CheckWatches { .. } | Request::RemoveWatches { .. },
                Err(Error::NoWatcher),
            ) if !watch.is_set => {}
            (Request::CheckWatches { .. }, Err(Error::NoWatcher)) => {
                let text = format!("the watch on {} is not there any more", watch.path);
                return broken(Property::PersistentWatches, text);
            }
            (Request::RemoveWatches { .. }, Ok(_)) => self.watch = None,
            (Request::RemoveWatches { .. }, Err(Error::NoWatcher)) => {
                let text = format!("the watch on {} was not there to be removed", watch.path);
                return broken(Property::PersistentWatches, text);
            }
            _ if !watch.is_set => {}
            (Request::Read(read) | Request::Latest(read), result) => {
                watch.none_is_missed(read, result)?;
                watch.learn(read, result);
            }
            (Request::MultiRead(reads), Ok(Response::Multi(results))) => {
                for (read, result) in reads.iter().zip(results) {
                    watch.none_is_missed(read, result)?;
                    watch.learn(read, result);
                }
            }
            _ => {}
        }
        if let Some(watch) = &mut self.watch
            && watch.is_set
        {
            watch.hear(reply.zxid);
        }
        Ok(())
    }

    /// Reads that would show a missed change.
    pub(super) fn reads(&self) -> Vec<Read> {
        let Some(watch) = self.watch.as_ref().filter(|watch| watch.is_set) else {
            return Vec::new();
        };
        let znodes = watch.znodes.keys();
        let mut reads: Vec<Read> = znodes
            .map(|path| Read::new(ReadKind::Exists, path))
            .collect();
        reads.push(Read::new(ReadKind::Children, QUEUE));
        reads
    }

    pub(super) fn none_is_missed(&self, read: &Read, result: &Result<Response, Error>) -> Verdict {
        match &self.watch {
            Some(watch) if watch.is_set => watch.none_is_missed(read, result),
            _ => Ok(()),
        }
    }
}

impl Watch {
    const fn new(path: String, mode: WatchMode) -> Self {
        Self {
            path,
            mode,
            is_set: false,
            asked: Some(Asked::First),
            asks: 1,
            answers: 0,
            by_stat: false,
            since: Index(0),
            early: Vec::new(),
            set_at: Index(0),
            heard: Index(0),
            last: Index(0),
            notified: BTreeSet::new(),
            znodes: LiteMap::new(),
            names: None,
            listed: None,
            quiet: None,
            notified_itself: false,
        }
    }

    /// The watch has notified of all changes up to this zxid.
    fn hear(&mut self, zxid: Index) {
        if self.heard < zxid {
            self.heard = zxid;
            let first = (zxid.next(), EventKind::NodeCreated, String::new());
            self.notified = self.notified.split_off(&first);
        }
    }

    fn ask(&mut self, asked: Asked) {
        self.by_stat = asked == Asked::Again || 0 < self.asks && self.by_stat;
        self.asked = Some(asked);
        self.asks += 1;
        self.notified_itself = false;
        self.last = self.heard;
    }

    /// The connection broke. The notifications so far count, and may not be repeated.
    fn broke_off(&mut self) -> Verdict {
        let early = core::mem::take(&mut self.early);
        if !early.is_empty() {
            // The reply would have said whether the notifications were complete.
            self.forget();
        }
        for event in early {
            let what = (event.zxid, event.kind, event.path.clone());
            let is_known = event.zxid <= self.heard || self.notified.contains(&what);
            if event.zxid == Index(0) || !is_known {
                self.notified(&event)?;
            }
        }
        (self.is_set, self.asked) = (false, None);
        (self.asks, self.answers) = (0, 0);
        Ok(())
    }

    /// The server has registered the watch. `complete` says whether it has reported all changes
    /// since then.
    fn answered(&mut self, zxid: Index, complete: bool) -> Verdict {
        self.answers += 1;
        if !complete {
            // The server reported only the latest changes, so earlier knowledge proves nothing
            // about them.
            self.forget();
        }
        if self.answers < self.asks {
            return Ok(());
        }
        let most = core::mem::take(&mut self.asks);
        self.answers = 0;
        let early = core::mem::take(&mut self.early);
        for (place, event) in early.iter().enumerate() {
            // A change may be reported by a one-shot watch first, and then once for each
            // registration.
            let again = early[place + 1..].iter().filter(|later| *later == event);
            match again.count() {
                0 if self.asked != Some(Asked::First) => self.notified(event)?,
                _ if event.kind == EventKind::NodeChildrenChanged => {}
                again if again <= most => {}
                again => {
                    let text = format!("{event:?} came {} times", again + 1);
                    return broken(Property::PersistentWatches, text);
                }
            }
        }
        let asked = self.asked.take();
        self.is_set = true;
        self.set_at = zxid;
        self.quiet = None;
        if asked == Some(Asked::First) {
            self.forget();
        }
        if asked == Some(Asked::Again) && !self.notified_itself {
            self.quiet = Some((self.since, zxid));
        }
        if asked == Some(Asked::First) {
            self.last = zxid;
        }
        Ok(())
    }

    fn forget(&mut self) {
        self.znodes.clear();
        self.names = None;
        self.listed = None;
    }

    fn hears(&self, event: &WatchEvent) -> bool {
        match self.mode {
            WatchMode::Persistent => event.path == self.path,
            WatchMode::Recursive => {
                event.kind != EventKind::NodeChildrenChanged && self.is_below(&event.path)
            }
        }
    }

    /// Whether a path is that of the watch, or lies below it.
    fn is_below(&self, path: &str) -> bool {
        let rest = path.strip_prefix(&*self.path);
        rest.is_some_and(|rest| rest.is_empty() || self.path == "/" || rest.starts_with('/'))
    }

    /// Whether the watch notifies of the changes of this znode itself.
    fn is_about(&self, path: &str) -> bool {
        match self.mode {
            WatchMode::Persistent => path == self.path,
            WatchMode::Recursive => self.is_below(path),
        }
    }

    fn notified(&mut self, event: &WatchEvent) -> Verdict {
        let WatchEvent { kind, path, zxid } = event;
        let wrong = |what: &str| wrong(event, what);
        if *path == self.path && *kind != EventKind::NodeChildrenChanged {
            self.notified_itself = true;
        }
        if *zxid == Index(0) {
            self.znodes.remove(path);
            self.listed = None;
            return if self.by_stat {
                Ok(())
            } else {
                wrong("no setWatches waits")
            };
        }
        if *zxid <= self.heard {
            return wrong(&format!(
                "all changes up to {} were reported before",
                self.heard
            ));
        }
        if *zxid < self.last {
            return wrong(&format!("a change at {} was reported before", self.last));
        }
        self.last = *zxid;
        // Several children may go in one transaction, each with a notification of its own.
        let once = *kind != EventKind::NodeChildrenChanged;
        if !self.notified.insert((*zxid, *kind, path.clone())) && once {
            // A longer replay may have brought an earlier change of this znode, which the repeat
            // must supersede.
            let known = self.znodes.get(path);
            return match self.asked {
                Some(_) if known.is_some_and(|known| known.zxid() < *zxid) => self.follow(event),
                Some(_) => Ok(()),
                None => wrong("it was reported twice"),
            };
        }
        if *kind == EventKind::NodeChildrenChanged {
            self.listed = Some(*zxid);
            return Ok(());
        }
        self.follow(event)
    }

    /// Follows the change of a znode itself, which must fit the state before it.
    fn follow(&mut self, event: &WatchEvent) -> Verdict {
        let WatchEvent { kind, path, zxid } = event;
        let wrong = |what: &str| wrong(event, what);
        if !is_followed(path) && below_queue(path).is_none() {
            return Ok(());
        }
        let before = self.znodes.get(path).copied();
        if self.asked.is_some() && before.is_some_and(|known| *zxid < known.zxid()) {
            // The server repeats from the beginning what a broken connection had reported in part.
            return Ok(());
        }
        let now = match (kind, before) {
            (EventKind::NodeCreated, Some(Known::There { .. })) => return wrong("it was there"),
            (EventKind::NodeDeleted | EventKind::NodeDataChanged, Some(Known::Gone { .. })) => {
                return wrong("it was gone");
            }
            (EventKind::NodeDeleted, _) => Known::Gone { zxid: *zxid },
            (EventKind::NodeDataChanged, before) => Known::There {
                mzxid: *zxid,
                version: match before {
                    Some(Known::There { version, .. }) => version.map(|version| version + 1),
                    _ => None,
                },
            },
            _ => Known::There {
                mzxid: *zxid,
                version: Some(0),
            },
        };
        if let Some(name) = below_queue(path) {
            // Of znodes in the queue, only the names are followed.
            if let Some(names) = &mut self.names {
                let news = match now {
                    Known::There { .. } => names.insert(name.into()),
                    Known::Gone { .. } => names.remove(name),
                };
                if !news && *kind != EventKind::NodeDataChanged {
                    return wrong("it was so already");
                }
            }
        } else {
            self.znodes.insert(path.clone(), now);
        }
        Ok(())
    }

    /// Checks that a read shows what the client knew, with the changes that the watch has reported
    /// since.
    fn none_is_missed(&self, read: &Read, result: &Result<Response, Error>) -> Verdict {
        let path = &read.path;
        let missed = |what: String| {
            let text = format!("the watch on {} missed a change: {what}", self.path);
            broken(Property::PersistentWatches, text)
        };
        match (read.kind, result) {
            (ReadKind::Children, Ok(Response::Children { names, stat })) if path == QUEUE => {
                if self.mode == WatchMode::Recursive
                    && self.is_about(QUEUE)
                    && let Some(known) = &self.names
                    && !known.iter().eq(names)
                {
                    let odd = names.iter().filter(|name| !known.contains(*name));
                    let lost = known.iter().filter(|name| !names.contains(name));
                    let odd: Vec<&String> = odd.chain(lost).collect();
                    return missed(format!("{path} differs in {odd:?}"));
                }
                match self.listed {
                    Some(listed) if self.counts_children(path) && listed != stat.pzxid => {
                        missed(format!(
                            "the children of {path} changed at {}; it reported {listed}",
                            stat.pzxid
                        ))
                    }
                    _ => Ok(()),
                }
            }
            (ReadKind::Data | ReadKind::Exists, result) if self.is_about(path) => {
                let stat = match result {
                    Ok(Response::Data { stat, .. } | Response::Stat(stat)) => Some(stat),
                    Err(Error::NoNode) => None,
                    _ => return Ok(()),
                };
                if let (Some(stat), Some((low, high))) = (stat, self.quiet)
                    && *path == self.path
                    && low < stat.mzxid
                    && stat.mzxid <= high
                {
                    return missed(format!(
                        "{path} changed at {}, which setWatches did not report",
                        stat.mzxid
                    ));
                }
                let same = match (stat, self.znodes.get(path)) {
                    (Some(stat), None) => stat.mzxid <= self.set_at || !is_followed(path),
                    (None, None | Some(Known::Gone { .. })) => true,
                    (Some(stat), Some(Known::There { mzxid, version })) => {
                        stat.mzxid == *mzxid && version.is_none_or(|known| known == stat.version)
                    }
                    _ => false,
                };
                if same {
                    return Ok(());
                }
                missed(format!(
                    "{path} is {:?}; it reported {:?}",
                    stat.map(|stat| (stat.mzxid, stat.version)),
                    self.znodes.get(path)
                ))
            }
            _ => Ok(()),
        }
    }

    fn counts_children(&self, path: &str) -> bool {
        self.mode == WatchMode::Persistent && self.path == path
    }

    /// Learns from a read what no notification has reported.
    fn learn(&mut self, read: &Read, result: &Result<Response, Error>) {
        let path = &read.path;
        match (read.kind, result) {
            (ReadKind::Children, Ok(Response::Children { names, stat })) if path == QUEUE => {
                if self.mode == WatchMode::Recursive && self.is_about(QUEUE) {
                    self.names = Some(names.iter().cloned().collect());
                }
                if self.counts_children(path) {
                    self.listed = Some(stat.pzxid);
                }
            }
            (ReadKind::Data | ReadKind::Exists, result)
                if self.is_about(path) && is_followed(path) =>
            {
                let known = match result {
                    Ok(Response::Data { stat, .. } | Response::Stat(stat)) => Known::There {
                        mzxid: stat.mzxid,
                        version: Some(stat.version),
                    },
                    Err(Error::NoNode) => Known::Gone { zxid: Index(0) },
                    _ => return,
                };
                self.znodes.insert(path.clone(), known);
            }
            _ => {}
        }
    }
}

/// The verdict that a notification is wrong.
fn wrong(event: &WatchEvent, what: &str) -> Verdict {
    let WatchEvent { kind, path, zxid } = event;
    let text = format!("{kind:?} on {path} at {zxid}: {what}");
    broken(Property::PersistentWatches, text)
}

/// Whether the state of a znode is followed. Znodes that not every client may read are left out, as
/// are short-lived ones, whose number is unbounded.
fn is_followed(path: &str) -> bool {
    let endless = path.starts_with(EXPIRABLES) && path != EXPIRABLES || below_queue(path).is_some();
    is_open_to_all(path) && !endless
}

#[cfg(test)]
mod tests;
