//! Sequential znodes: numbers are unique under their parent and grow in the order of commits, and
//! no znode comes back or vanishes without a reason.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::authors::{Authors, Known};
use super::marks::{Mark, QUEUE, of_mark, of_number, parse_item};
use super::sessions::Sessions;
use super::{Verdict, broken};
use crate::base::id::{Index, SessionId};
use crate::base::map::{Item as Keyed, Key, Map};
use crate::sim::Property;

/// Znodes that are kept. No seed of the usual length makes more.
const ITEMS: usize = 4_096;

/// A sequential znode of the workload.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub(super) number: u64,
    pub(super) mark: Mark,
    /// The znode surely existed from here until `seen`.
    pub(super) born: Index,
    /// Whether the znode was created at `born`.
    pub(super) exact: bool,
    pub(super) seen: Index,
    pub(super) gone: Option<Index>,
    /// Whether a delete was sent, or the znode may belong to a session that has ended.
    pub(super) deleting: bool,
    pub(super) owner: SessionId,
}

impl Keyed for Item {
    fn key(&self) -> Key<'_> {
        of_number(self.number)
    }
}

/// The sequence number that a create got.
#[derive(Clone)]
struct Made {
    mark: Mark,
    number: u64,
}

impl Keyed for Made {
    fn key(&self) -> Key<'_> {
        of_mark(self.mark)
    }
}

#[derive(Clone, Default)]
pub(super) struct Queue {
    items: Map<Item>,
    by_mark: Map<Made>,
    /// Whether a scripted or interactive client changed the queue, so that it is not checked.
    pub(super) wild: bool,
    /// The number of znodes that were dropped.
    pub(super) forgotten: u64,
}

impl Queue {
    /// A delete of this znode was sent.
    pub(super) fn deleting(&mut self, number: u64) {
        if let Some(item) = self.items.get_mut(of_number(number)) {
            item.deleting = true;
        }
    }

    /// A delete was acknowledged at `zxid`. The request was sent when `after` had been seen.
    pub(super) fn deleted(
        &mut self,
        path: &str,
        number: u64,
        after: Index,
        zxid: Index,
    ) -> Verdict {
        let Some(item) = self.items.get_mut(of_number(number)) else {
            return Ok(());
        };
        if item.gone.is_some_and(|gone| gone <= after) {
            let text = format!("{path} was deleted twice");
            return broken(Property::NoLostWrite, text);
        }
        item.gone = Some(item.gone.map_or(zxid, |gone| gone.min(zxid)));
        Ok(())
    }

    /// A znode was created, or was seen.
    pub(super) fn learn(&mut self, new: Item) -> Verdict {
        if self.wild {
            return Ok(());
        }
        let number = new.number;
        if new.exact {
            self.in_order(&new)?;
        }
        if let Some(item) = self.items.get_mut(of_number(number)) {
            if item.mark != new.mark {
                let text = format!(
                    "item {number} was given to {:?} and to {:?}",
                    item.mark, new.mark
                );
                return broken(Property::SequenceNumbers, text);
            }
            if new.exact {
                item.born = new.born;
                item.exact = true;
                item.owner = new.owner;
                item.deleting = false;
            }
            item.seen = item.seen.max(new.seen);
            return Ok(());
        }
        if let Some(first) = self.by_mark.get(of_mark(new.mark)) {
            let text = format!("{:?} made {} and {number}", new.mark, first.number);
            return broken(Property::ExactlyOnce, text);
        }
        self.by_mark.insert(Made {
            mark: new.mark,
            number,
        });
        self.items.insert(new);
        if ITEMS < self.items.len() {
            self.forget_one();
        }
        Ok(())
    }

    /// Checks that numbers grow in the order of commits.
    fn in_order(&self, new: &Item) -> Verdict {
        let known = |item: &&Item| item.exact && item.number != new.number;
        // Only neighbours can be out of order, so a few of them are enough.
        let low = new.number.saturating_sub(64);
        let (before, after): (Vec<&Item>, Vec<&Item>) = self
            .items
            .range(of_number(low))
            .take_while(|item| item.number <= new.number + 64)
            .filter(known)
            .partition(|item| item.number < new.number);
        let late = before.last().is_some_and(|item| new.born <= item.born);
        if late || after.first().is_some_and(|item| item.born <= new.born) {
            let text = format!("item {} made at {} is out of order", new.number, new.born);
            return broken(Property::SequenceNumbers, text);
        }
        Ok(())
    }

    fn forget_one(&mut self) {
        let gone = self.items.iter().find(|item| item.gone.is_some());
        if let Some((number, mark)) = gone
            .or(self.items.iter().next())
            .map(|item| (item.number, item.mark))
        {
            self.items.remove(of_number(number));
            self.by_mark.remove(of_mark(mark));
            self.forgotten += 1;
        }
    }

    /// Checks the children at `zxid`: each was created and is not gone, and there is a reason for
    /// each that is missing.
    pub(super) fn listed(
        &mut self,
        names: &[String],
        zxid: Index,
        authors: &Authors,
        sessions: &mut Sessions,
    ) -> Verdict {
        if self.wild {
            return Ok(());
        }
        let mut shown = Vec::with_capacity(names.len());
        for name in names {
            let unknown = || {
                let text = format!("{QUEUE} has a child {name}, which no client created");
                broken(Property::NoLostWrite, text)
            };
            let Some((mark, number)) = parse_item(name) else {
                return unknown();
            };
            let is_kept = match authors.known(mark) {
                Known::Sent(sent) if sent.refused => {
                    let text = format!("{name} is listed at {zxid}, although it was refused");
                    return broken(Property::ExactlyOnce, text);
                }
                Known::Sent(_) => true,
                Known::Forgotten => false,
                Known::Unknown => return unknown(),
            };
            shown.push(number);
            // The reply to the create says whether the znode belongs to a session.
            let owner = SessionId(0);
            if let Some(item) = self.items.get(of_number(number)) {
                if item.exact && zxid < item.born {
                    let text = format!("{name} made at {} is listed at {zxid}", item.born);
                    return broken(Property::NoLostWrite, text);
                }
                if let Some(gone) = item.gone.filter(|gone| *gone <= zxid) {
                    let text = format!("{name} is listed at {zxid}; it was gone at {gone}");
                    return broken(Property::NoLostWrite, text);
                }
                sessions.over(item.owner, zxid, name)?;
            } else if !is_kept {
                continue;
            }
            self.learn(Item {
                number,
                mark,
                born: zxid,
                exact: false,
                seen: zxid,
                gone: None,
                deleting: true,
                owner,
            })?;
        }
        shown.sort_unstable();
        self.not_listed(&shown, zxid, sessions)
    }

    fn not_listed(&mut self, shown: &[u64], zxid: Index, sessions: &mut Sessions) -> Verdict {
        let mut vanished = Vec::new();
        for item in self.items.iter() {
            let number = item.number;
            if zxid < item.born || shown.binary_search(&number).is_ok() {
                continue;
            }
            if zxid <= item.seen && item.exact {
                let text = format!(
                    "item {number} is gone at {zxid}, but it existed at {}",
                    item.seen
                );
                return broken(Property::NoLostWrite, text);
            }
            if item.gone.is_some_and(|gone| gone <= zxid) {
                continue;
            }
            if !item.deleting {
                if item.owner == SessionId(0) {
                    let text = format!("item {number} made at {} is gone at {zxid}", item.born);
                    return broken(Property::NoLostWrite, text);
                }
                sessions.doomed(item.owner, zxid);
            }
            vanished.push(number);
        }
        for number in vanished {
            if let Some(item) = self.items.get_mut(of_number(number)) {
                item.gone = Some(zxid);
            }
        }
        Ok(())
    }
}
