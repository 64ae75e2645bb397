//! Tracks a client's one-shot watches, and checks that each fires at most once, for a change after
//! its registration, and before the client sees anything newer.

use alloc::format;
use alloc::string::String;

use litemap::LiteMap;

use crate::base::id::Index;
use crate::request::{Error, EventKind, Read, ReadKind, Reply, Request, Response, WatchEvent};
use crate::sim::Property;
use crate::sim::verify::oracle::{Verdict, broken};

/// A one-shot watch.
#[derive(Clone, Copy, Debug)]
struct Watch {
    /// The state in which the watch was registered.
    left: Index,
    /// Whether the znode existed in that state.
    there: bool,
}

/// The watches of one connection, by path, and by whether they are for the children.
#[derive(Clone, Debug, Default)]
pub(super) struct Watches {
    left: LiteMap<(bool, String), Watch>,
}

impl Watches {
    pub(super) fn clear(&mut self) {
        self.left.clear();
    }

    /// Reads that would show a missed change.
    pub(super) fn reads(&self) -> impl Iterator<Item = Read> {
        self.left.keys().map(|(child, path)| {
            if *child {
                Read::new(ReadKind::Children, path)
            } else {
                Read::new(ReadKind::Exists, path)
            }
        })
    }

    /// Checks that a read shows nothing newer than the state in which a watch on that path was
    /// registered. Otherwise the watch has missed a change.
    pub(super) fn none_is_missed(
        &self,
        read: &Read,
        result: &Result<Response, Error>,
        zxid: Index,
    ) -> Verdict {
        let child = read.kind == ReadKind::Children;
        let Some(watch) = self.left.get(&(child, read.path.clone())) else {
            return Ok(());
        };
        let changed = match result {
            Ok(Response::Children { stat, .. }) => stat.pzxid.max(stat.czxid),
            Ok(Response::Data { stat, .. } | Response::Stat(stat)) => stat.mzxid,
            Err(Error::NoNode) if watch.there && watch.left < zxid => zxid,
            _ => return Ok(()),
        };
        if changed <= watch.left {
            return Ok(());
        }
        let text = format!(
            "{} is shown as of {changed}; the watch left on {} has not fired",
            read.path, watch.left
        );
        broken(Property::WatchBeforeNewData, text)
    }

    /// Checks a reply, which may show that a watch has missed a change, and may register a new one.
    pub(super) fn answered(&mut self, request: &Request, reply: &Reply) -> Verdict {
        let (Request::Read(read) | Request::Latest(read)) = request else {
            return Ok(());
        };
        self.none_is_missed(read, &reply.result, reply.zxid)?;
        let there = match &reply.result {
            Ok(Response::Children { .. } | Response::Data { .. } | Response::Stat(_)) => true,
            Err(Error::NoNode) if read.kind == ReadKind::Exists => false,
            _ => return Ok(()),
        };
        if read.watch {
            let key = (read.kind == ReadKind::Children, read.path.clone());
            let left = reply.zxid;
            self.left.entry(key).or_insert(Watch { left, there });
        }
        Ok(())
    }

    /// Checks a notification of a one-shot watch. With `stays`, a persistent watch may have caused
    /// the notification, also for an earlier change.
    pub(super) fn fired(&mut self, event: &WatchEvent, stays: bool) -> Verdict {
        let of = |child| self.left.get(&(child, event.path.clone())).copied();
        let (data, child) = (of(false), of(true));
        let watch = match event.kind {
            EventKind::NodeCreated => data.filter(|watch| !watch.there),
            EventKind::NodeDataChanged => data,
            EventKind::NodeChildrenChanged => child,
            EventKind::NodeDeleted => data.or(child),
        };
        // A watch whose read still waits for its reply is not tracked yet; the reply comes before
        // the notification.
        let text = match watch {
            None if stays => return Ok(()),
            Some(watch) if stays && event.zxid <= watch.left => return Ok(()),
            None => format!("{:?} on {} without a watch", event.kind, event.path),
            Some(watch) if event.zxid <= watch.left => format!(
                "{} fired for {}; the watch was left on {}",
                event.path, event.zxid, watch.left
            ),
            Some(_) => {
                if event.kind != EventKind::NodeChildrenChanged {
                    self.left.remove(&(false, event.path.clone()));
                }
                if matches!(
                    event.kind,
                    EventKind::NodeChildrenChanged | EventKind::NodeDeleted
                ) {
                    self.left.remove(&(true, event.path.clone()));
                }
                return Ok(());
            }
        };
        broken(Property::WatchesOnce, text)
    }
}
