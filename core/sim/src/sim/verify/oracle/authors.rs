//! The writes of each client, and what became of them. A write takes effect at most once, never
//! after it was refused, and not after its connection was replaced.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use super::marks::{Mark, Target};
use super::{Verdict, broken};
use crate::base::id::Index;
use crate::sim::cow_vec::CowVec;
use crate::sim::{ClientId, Property};

/// The most writes that are kept per client. No seed of the usual length makes more.
const WRITES: u64 = 4_096;

/// A write of the workload.
#[derive(Clone, Debug)]
pub(super) struct Sent {
    pub(super) tag: u64,
    pub(super) places: Vec<Target>,
    /// Whether the write has several operations.
    pub(super) multi: bool,
    /// The latest zxid that any client had seen when the write was sent.
    pub(super) after: Index,
    /// The write cannot take effect after this zxid, where a later connection of its session was
    /// attached.
    until: Option<Index>,
    /// The zxid at which the write took effect.
    seen: Option<Index>,
    pub(super) refused: bool,
}

impl Sent {
    pub(super) const fn new(tag: u64, after: Index) -> Self {
        Self {
            tag,
            places: Vec::new(),
            multi: false,
            after,
            until: None,
            seen: None,
            refused: false,
        }
    }
}

/// The writes of each client, in ascending order of their tags.
#[derive(Clone, Debug, Default)]
pub(super) struct Authors {
    sent: BTreeMap<ClientId, CowVec<Sent>>,
    /// The number of writes that were dropped.
    pub(super) forgotten: u64,
}

/// What is known of the write with a mark.
pub(super) enum Known<'a> {
    /// The write is kept.
    Sent(&'a Sent),
    /// The write is older than those that are kept.
    Forgotten,
    /// No client sent such a write.
    Unknown,
}

impl Authors {
    pub(super) fn send(&mut self, client: ClientId, sent: Sent) {
        let all = self.sent.entry(client).or_insert_with(|| CowVec::new(0));
        all.push(sent);
        self.forgotten += u64::from(all.keep_last(WRITES));
    }

    pub(super) fn known(&self, (client, tag): Mark) -> Known<'_> {
        let Some(all) = self.sent.get(&client) else {
            return Known::Unknown;
        };
        match find(all, tag).and_then(|at| all.get(at)) {
            Some(sent) => Known::Sent(sent),
            None if all.get(all.first()).is_some_and(|first| tag < first.tag) => {
                if all.first() == 0 {
                    Known::Unknown
                } else {
                    Known::Forgotten
                }
            }
            None => Known::Unknown,
        }
    }

    fn get_mut(&mut self, (client, tag): Mark) -> Option<&mut Sent> {
        let all = self.sent.get_mut(&client)?;
        all.get_mut(find(all, tag)?)
    }

    /// A write without a reply is sent again, so it can still take effect.
    pub(super) fn send_again(&mut self, client: ClientId, tag: u64) {
        if let Some(sent) = self.get_mut((client, tag)) {
            sent.until = None;
        }
    }

    /// A session was attached to a new connection. Writes on the old connection cannot take effect
    /// after that.
    pub(super) fn attached(&mut self, client: ClientId, zxid: Index) {
        let Some(all) = self.sent.get_mut(&client) else {
            return;
        };
        for at in (all.first()..all.next()).rev() {
            match all.get_mut(at) {
                Some(sent) if sent.until.is_none() => sent.until = Some(zxid),
                _ => break,
            }
        }
    }

    pub(super) fn refuse(&mut self, client: ClientId, tag: u64) {
        if let Some(sent) = self.get_mut((client, tag)) {
            sent.refused = true;
        }
    }

    /// Checks that a write can have taken effect at `zxid`. Returns all znodes that the write
    /// changed, the first time that it is seen.
    pub(super) fn happened(&mut self, mark: Mark, zxid: Index) -> Verdict<Vec<Target>> {
        let unknown = || {
            broken(
                Property::ExactlyOnce,
                format!("{mark:?} exists, but no client wrote it"),
            )
        };
        match self.known(mark) {
            Known::Unknown => return unknown(),
            Known::Forgotten => return Ok(Vec::new()),
            Known::Sent(_) => {}
        }
        let Some(sent) = self.get_mut(mark) else {
            return unknown();
        };
        let text = if sent.refused {
            format!("{mark:?} happened at {zxid} although it was refused")
        } else if zxid <= sent.after {
            format!(
                "{mark:?} happened at {zxid}, not after {}, which was shown before it was sent",
                sent.after
            )
        } else if sent.until.is_some_and(|until| until < zxid) {
            format!("{mark:?} happened at {zxid} although its connection had been replaced")
        } else {
            match sent.seen {
                Some(seen) if seen != zxid && !sent.multi => {
                    format!("{mark:?} happened at {seen} and again at {zxid}")
                }
                Some(seen) if seen != zxid => {
                    let text = format!("{mark:?} happened in part at {seen} and in part at {zxid}");
                    return broken(Property::AllOrNothing, text);
                }
                Some(_) => return Ok(Vec::new()),
                None => {
                    sent.seen = Some(zxid);
                    return Ok(sent.places.clone());
                }
            }
        };
        broken(Property::ExactlyOnce, text)
    }
}

/// The index of the write with this tag.
fn find(all: &CowVec<Sent>, tag: u64) -> Option<u64> {
    let (mut low, mut high) = (all.first(), all.next());
    while low < high {
        let middle = low + (high - low) / 2;
        let there = all.get(middle)?;
        match there.tag.cmp(&tag) {
            core::cmp::Ordering::Less => low = middle + 1,
            core::cmp::Ordering::Equal => return Some(middle),
            core::cmp::Ordering::Greater => high = middle,
        }
    }
    None
}
