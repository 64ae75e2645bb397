//! Container and TTL znodes: none is removed before it may be. That each is removed in the end is
//! checked after the cluster was healed.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::marks::{EXPIRABLES as PARENT, Mark, below_expirables, mark_text, of_mark};
use super::{Answered, Verdict, broken};
use crate::base::id::Index;
use crate::base::map::{Item, Key, Map};
use crate::base::time::Span;
use crate::request::{CreateMode, Error, Op, Read, Request, Response};
use crate::sim::Property;
use crate::sim::world::clock::Since;

/// Expirable znodes that are kept. No seed of the usual length makes more.
const KEPT: usize = 4_096;

/// An expirable znode. Only the client that made it touches it.
#[derive(Clone, Copy, Debug)]
struct Expirable {
    mark: Mark,
    /// The time to live. `None` for a container.
    ttl: Option<Span>,
    /// When the create, or the last acknowledged set, was sent. The znode's time to live began no
    /// earlier.
    touched: Since,
    /// Whether a delete of the last child was sent.
    may_end: bool,
    /// Whether the last child is surely gone.
    is_empty: bool,
    /// The zxid at which the znode was seen to be gone.
    gone: Option<Index>,
}

impl Item for Expirable {
    fn key(&self) -> Key<'_> {
        of_mark(self.mark)
    }
}

#[derive(Clone, Default)]
pub(super) struct Expirables {
    all: Map<Expirable>,
    /// The number of znodes that were seen to be gone.
    pub(super) gone: u64,
    /// The number of znodes that were dropped.
    pub(super) forgotten: u64,
}

impl Expirables {
    /// A client of the workload sends a write.
    pub(super) fn send(&mut self, op: &Op) {
        let (Op::Delete { path, .. } | Op::Create { path, .. }) = op else {
            return;
        };
        if let Some((mark, true)) = below_expirables(path)
            && let Some(znode) = self.all.get_mut(of_mark(mark))
        {
            match op {
                Op::Delete { .. } => znode.may_end = true,
                _ => znode.is_empty = false,
            }
        }
    }

    /// The longest time to live, and the paths of the znodes that must be gone when that has
    /// passed.
    pub(super) fn ending(&self) -> (Span, Vec<String>) {
        let longest = self.all.iter().filter_map(|znode| znode.ttl).max();
        let ends = |znode: &&Expirable| znode.ttl.is_some() || znode.is_empty;
        let paths = self.all.iter().filter(ends).map(|znode| {
            let (client, tag) = znode.mark;
            format!("{PARENT}/{}", mark_text(client, tag))
        });
        (longest.unwrap_or_default(), paths.collect())
    }

    /// A scripted or interactive client changes the znode, which is not checked from here on.
    pub(super) fn wild(&mut self, path: &str) {
        if let Some((mark, _)) = below_expirables(path) {
            self.all.remove(of_mark(mark));
        }
    }

    /// Checks a reply to a client of the workload.
    pub(super) fn answer(&mut self, answered: &Answered<'_>) -> Verdict {
        if let Request::Write(Op::Delete { path, .. }) = answered.request {
            let is_gone = matches!(answered.reply.result, Ok(_) | Err(Error::NoNode));
            if is_gone
                && let Some((mark, true)) = below_expirables(path)
                && let Some(znode) = self.all.get_mut(of_mark(mark))
            {
                znode.is_empty = true;
            }
            return Ok(());
        }
        let (Request::Write(Op::Create { path, .. } | Op::SetData { path, .. })
        | Request::Read(Read { path, .. })
        | Request::Latest(Read { path, .. })) = answered.request
        else {
            return Ok(());
        };
        let Some((mark, is_child)) = below_expirables(path) else {
            return Ok(());
        };
        let result = &answered.reply.result;
        if let (Request::Write(Op::Create { mode, .. }), Ok(_), false) =
            (answered.request, result, is_child)
        {
            self.born(answered, mark, *mode);
            return Ok(());
        }
        let Some(znode) = self.all.get_mut(of_mark(mark)) else {
            return Ok(());
        };
        match result {
            Ok(Response::Stat(_) | Response::Created { .. }) => {
                if let Some(gone) = znode.gone.filter(|gone| *gone <= answered.reply.zxid) {
                    let text = format!("{path} exists, but it was deleted by zxid {gone}");
                    return broken(Property::ExpirableZnodes, text);
                }
                match answered.request {
                    Request::Write(_) if is_child => znode.may_end = false,
                    Request::Write(_) => znode.touched = answered.asked,
                    _ => {}
                }
                Ok(())
            }
            Err(Error::NoNode) => {
                let ended = *znode;
                if znode.gone.is_none() {
                    znode.gone = Some(answered.reply.zxid);
                    self.gone += 1;
                }
                ended.may_be_gone(answered, path)
            }
            _ => Ok(()),
        }
    }

    fn born(&mut self, answered: &Answered<'_>, mark: Mark, mode: CreateMode) {
        let ttl = match mode {
            CreateMode::Ttl { ms } => Some(Span::from_ms(ms)),
            CreateMode::Container => None,
            _ => return,
        };
        self.all.insert(Expirable {
            mark,
            ttl,
            touched: answered.asked,
            may_end: false,
            is_empty: false,
            gone: None,
        });
        if KEPT < self.all.len()
            && let Some(first) = self.all.iter().next().map(|znode| znode.mark)
        {
            self.all.remove(of_mark(first));
            self.forgotten += 1;
        }
    }
}

impl Expirable {
    /// Checks that the znode may be gone.
    fn may_be_gone(&self, answered: &Answered<'_>, path: &str) -> Verdict {
        let text = match self.ttl {
            None if !self.may_end => {
                format!("the container {path} is gone, but it never lost its last child")
            }
            Some(ttl) if answered.clocks.is_before(self.touched, answered.now, ttl) => format!(
                "{path} is gone, but its TTL of {} ms since the last set cannot have elapsed",
                ttl.as_ms()
            ),
            _ => return Ok(()),
        };
        broken(Property::ExpirableZnodes, text)
    }
}
