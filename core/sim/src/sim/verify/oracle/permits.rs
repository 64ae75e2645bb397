//! Access control lists: a request is refused for lack of permission exactly if the znode's list
//! forbids it. A mark identifies each list, and versions give the order of lists. Replies that show
//! a version tell which list was in force.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use super::marks::{Mark, Target, USERS, of_mark, of_zxid, parse_mark, place, user_name};
use super::{Answered, Verdict, broken};
use crate::base::id::Index;
use crate::base::map::{Item, Key, Map};
use crate::request::{Acl, Error, Op, Read, ReadKind, Request, Response};
use crate::sim::{ClientId, Property};

/// Facts that are kept of each znode. No seed of the usual length makes more.
const FACTS: usize = 4_096;

/// What a list permits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Rights {
    users: [u32; USERS as usize],
    world: u32,
}

impl Rights {
    /// What a list permits, and the mark in the list.
    fn of(list: &[Acl]) -> (Self, Option<Mark>) {
        let mut rights = Self {
            users: [0; USERS as usize],
            world: 0,
        };
        let mut mark = None;
        for entry in list {
            match &*entry.scheme {
                "world" => rights.world |= entry.perms,
                "sasl" => mark = parse_mark(&entry.id),
                _ => {
                    let named = entry.id.split(':').next();
                    for (user, perms) in (0..).zip(&mut rights.users) {
                        if named == Some(&*user_name(user)) {
                            *perms |= entry.perms;
                        }
                    }
                }
            }
        }
        (rights, mark)
    }

    fn permit(&self, who: Option<u64>, wanted: u32) -> bool {
        let own = who.and_then(|user| self.users.get(user as usize));
        (self.world | own.copied().unwrap_or_default()) & wanted != 0
    }
}

/// A list that a client has sent.
#[derive(Clone, Debug)]
struct Sent {
    mark: Mark,
    rights: Rights,
    /// The list's ACL version, once that is known.
    version: Option<i32>,
    refused: bool,
    /// The list cannot come into force after this zxid, where a later connection of its client was
    /// attached.
    until: Option<Index>,
}

/// The version of the list at a state.
#[derive(Clone, Copy, Debug)]
struct Fact {
    at: Index,
    version: i32,
}

impl Item for Sent {
    fn key(&self) -> Key<'_> {
        of_mark(self.mark)
    }
}

impl Item for Fact {
    fn key(&self) -> Key<'_> {
        of_zxid(self.at)
    }
}

/// The lists of one znode.
#[derive(Clone, Default)]
struct Lists {
    sent: Map<Sent>,
    /// A lower bound on the ACL version at each zxid.
    reached: Map<Fact>,
    /// The exact ACL version at each zxid.
    exact: Map<Fact>,
    /// Whether a scripted or interactive client changed the list, so that it is not checked.
    wild: bool,
}

impl Lists {
    /// Records that the list with this mark has this ACL version.
    fn name(&mut self, place: Target, mark: Mark, version: i32) -> Verdict {
        let same = |sent: &&Sent| sent.version == Some(version) && sent.mark != mark;
        if let Some(other) = self.sent.iter().find(same) {
            let text = format!(
                "version {version} of the ACL of {place:?} was written by both {:?} and {mark:?}",
                other.mark
            );
            return broken(Property::Permissions, text);
        }
        let Some(sent) = self.sent.get_mut(of_mark(mark)) else {
            let text = format!("the ACL of {place:?} was written by {mark:?}, which sent none");
            return broken(Property::Permissions, text);
        };
        if sent.refused || sent.version.is_some_and(|known| known != version) {
            let text = format!(
                "the ACL of {place:?} by {mark:?} is version {version}; it was {:?}, refused: {}",
                sent.version, sent.refused
            );
            return broken(Property::Permissions, text);
        }
        sent.version = Some(version);
        Ok(())
    }

    fn reach(&mut self, zxid: Index, version: i32) {
        let version = version.max(self.low(zxid));
        self.reached.insert(Fact { at: zxid, version });
    }

    fn show(&mut self, place: Target, zxid: Index, version: i32) -> Verdict {
        let (low, high) = (self.low(zxid), self.high(zxid));
        if version < low || high.is_some_and(|high| high < version) {
            let text = format!(
                "{place:?} has version {version} of its ACL at {zxid}; it was {low} before and {high:?} later"
            );
            return broken(Property::NoLostWrite, text);
        }
        self.reach(zxid, version);
        self.exact.insert(Fact { at: zxid, version });
        Ok(())
    }

    /// The lowest version that can have been in force in a state.
    fn low(&self, zxid: Index) -> i32 {
        let mut facts = self.reached.range(of_zxid(zxid));
        facts.next().map_or(0, |fact| fact.version)
    }

    /// The highest version that can have been in force in a state.
    fn high(&self, zxid: Index) -> Option<i32> {
        let from_newest = self.exact.iter().take_while(|fact| zxid <= fact.at);
        from_newest.last().map(|fact| fact.version)
    }

    /// The lists that can have been in force in a state from `low` up to `high`. `None` if one of
    /// them is not known for certain.
    fn between(&self, low: Index, high: Index) -> Option<Vec<&Sent>> {
        let from = self.low(low);
        let known = self.sent.iter().filter_map(|sent| sent.version).max()?;
        // A list without a reply may be in force, unless its connection was replaced before `low`.
        let settled = self.exact.range(of_zxid(low)).next().map(|fact| fact.at);
        let is_open = |sent: &Sent| {
            let late = sent.until.is_some() && sent.until <= settled;
            sent.version.is_none() && !sent.refused && !late
        };
        let to = match self.high(high) {
            Some(to) => to,
            None if self.sent.iter().any(is_open) => return None,
            None => known.max(from),
        };
        let of = |version| self.sent.iter().find(|sent| sent.version == Some(version));
        (from..=to).map(of).collect()
    }
}

#[derive(Clone, Default)]
pub(super) struct Permits {
    lists: BTreeMap<u64, Lists>,
    /// The number of znodes whose lists had too many facts.
    pub(super) forgotten: u64,
}

impl Permits {
    fn of(&mut self, path: &str) -> Option<(Target, &mut Lists)> {
        let place = place(path)?;
        let Target::Guarded(number) = place else {
            return None;
        };
        let lists = self.lists.entry(number).or_default();
        if !lists.wild && FACTS < lists.sent.len().max(lists.reached.len()) {
            lists.wild = true;
            self.forgotten += 1;
        }
        (!lists.wild).then_some((place, lists))
    }

    /// A scripted or interactive client changes the list, which is not checked from here on.
    pub(super) fn wild(&mut self, path: &str) {
        if let Some((_, lists)) = self.of(path) {
            lists.wild = true;
        }
    }

    /// A client has a new connection. Lists that it sent on the old one cannot come into force
    /// after that.
    pub(super) fn attached(&mut self, client: ClientId, zxid: Index) {
        for lists in self.lists.values_mut() {
            let own = lists.sent.range(of_mark((client, 0)));
            let own = own.take_while(|sent| sent.mark.0 == client);
            let open: Vec<Mark> = own
                .filter(|sent| sent.until.is_none())
                .map(|sent| sent.mark)
                .collect();
            for mark in open {
                if let Some(sent) = lists.sent.get_mut(of_mark(mark)) {
                    sent.until = Some(zxid);
                }
            }
        }
    }

    /// A client of the workload sends a list.
    pub(super) fn send(&mut self, op: &Op) {
        let (Op::Create { path, acl, .. } | Op::SetAcl { path, acl, .. }) = op else {
            return;
        };
        if let Some((_, lists)) = self.of(path)
            && let (rights, Some(mark)) = Rights::of(acl)
        {
            lists.sent.insert(Sent {
                mark,
                rights,
                version: None,
                refused: false,
                until: None,
            });
        }
    }

    /// A client of the workload sends a list again, so it can still come into force.
    pub(super) fn send_again(&mut self, op: &Op) {
        let (Op::Create { path, acl, .. } | Op::SetAcl { path, acl, .. }) = op else {
            return;
        };
        if let Some((_, lists)) = self.of(path)
            && let (_, Some(mark)) = Rights::of(acl)
            && let Some(sent) = lists.sent.get_mut(of_mark(mark))
        {
            sent.until = None;
        }
    }

    /// Checks a reply to a client of the workload.
    pub(super) fn answer(&mut self, answered: &Answered<'_>) -> Verdict {
        let reply = answered.reply;
        match (answered.request, &reply.result) {
            (Request::Write(op), result) => self.written(answered, op, result),
            (Request::Read(read) | Request::Latest(read), result) => {
                self.read(answered.who, read, result, reply.zxid)
            }
            (Request::MultiRead(reads), Ok(Response::Multi(results))) => reads
                .iter()
                .zip(results)
                .try_for_each(|(one, result)| self.read(answered.who, one, result, reply.zxid)),
            (Request::WhoAmI, Ok(Response::Identities(ids))) => {
                let shown: Vec<&str> = ids.iter().map(|id| &*id.id).collect();
                let name = answered.who.map(user_name);
                let expected: Vec<&str> = name.as_deref().into_iter().collect();
                if shown == expected {
                    return Ok(());
                }
                let text = format!(
                    "whoAmI returns {shown:?} to a client that authenticated as {expected:?}"
                );
                broken(Property::Permissions, text)
            }
            _ => Ok(()),
        }
    }

    fn written(
        &mut self,
        answered: &Answered<'_>,
        op: &Op,
        result: &Result<Response, Error>,
    ) -> Verdict {
        let (mark, zxid) = ((answered.client, answered.tag), answered.reply.zxid);
        let (path, wanted) = match op {
            Op::Create { path, .. } => (path, 0),
            Op::SetData { path, .. } => (path, Acl::WRITE),
            Op::SetAcl { path, .. } => (path, Acl::ADMIN),
            Op::Delete { .. } | Op::Check { .. } | Op::Require { .. } => return Ok(()),
            // The workload's clients cannot send these.
            Op::RaiseCounter { .. }
            | Op::CreateIfNotExists { .. }
            | Op::CheckNotExists { .. }
            | Op::RemoveRecursive { .. }
            | Op::Invalid => return Ok(()),
        };
        let Some((place, lists)) = self.of(path) else {
            return Ok(());
        };
        match (op, result) {
            (
                Op::Create { .. },
                Ok(Response::Created {
                    stat: Some(stat), ..
                }),
            ) => {
                lists.name(place, mark, 0)?;
                lists.show(place, stat.czxid, 0)
            }
            (Op::SetAcl { .. }, Ok(Response::Stat(stat))) => {
                lists.name(place, mark, stat.aversion)?;
                lists.reach(zxid, stat.aversion);
                lists.permitted(place, answered.who, wanted, stat.aversion - 1)
            }
            (Op::SetData { .. }, Ok(Response::Stat(stat))) => {
                lists.show(place, stat.mzxid, stat.aversion)?;
                lists.permitted(place, answered.who, wanted, stat.aversion)
            }
            (_, Err(Error::SystemError | Error::OutcomeUnknown)) => Ok(()),
            (_, Err(error)) => {
                if let Some(sent) = lists.sent.get_mut(of_mark(mark)) {
                    sent.refused = true;
                }
                if *error != Error::NoAuth {
                    return Ok(());
                }
                lists.refused(place, answered.who, wanted, (answered.after, zxid))
            }
            _ => Ok(()),
        }
    }

    /// Checks a read that reflects the state at `zxid`.
    fn read(
        &mut self,
        who: Option<u64>,
        read: &Read,
        result: &Result<Response, Error>,
        zxid: Index,
    ) -> Verdict {
        let wanted = match read.kind {
            ReadKind::Acl => Acl::READ | Acl::ADMIN,
            _ => Acl::READ,
        };
        if *result == Err(Error::NoAuth) {
            return match self.of(&read.path) {
                Some((place, lists)) => lists.refused(place, who, wanted, (zxid, zxid)),
                None => Ok(()),
            };
        }
        let version = self.audit(read, result, zxid)?;
        match (self.of(&read.path), version) {
            (Some((place, lists)), Some(version)) => lists.permitted(place, who, wanted, version),
            _ => Ok(()),
        }
    }

    /// Checks what a read shows, whatever the reader may do. Returns the version of the list.
    pub(super) fn audit(
        &mut self,
        read: &Read,
        result: &Result<Response, Error>,
        zxid: Index,
    ) -> Verdict<Option<i32>> {
        let Some((place, lists)) = self.of(&read.path) else {
            return Ok(None);
        };
        let stat = match result {
            Ok(Response::Acl { acl, stat }) => {
                let (rights, mark) = Rights::of(acl);
                let Some(mark) = mark else {
                    let text = format!("{place:?} has an ACL that no client sent");
                    return broken(Property::Permissions, text);
                };
                lists.name(place, mark, stat.aversion)?;
                let sent = lists.sent.get(of_mark(mark));
                if sent.is_some_and(|sent| sent.rights != rights) {
                    let text =
                        format!("the ACL of {place:?} by {mark:?} differs from the one sent");
                    return broken(Property::Permissions, text);
                }
                stat
            }
            Ok(Response::Data { stat, .. } | Response::Stat(stat)) => stat,
            _ => return Ok(None),
        };
        lists.show(place, zxid, stat.aversion)?;
        Ok(Some(stat.aversion))
    }
}

impl Lists {
    /// Checks that this version of the list permits what was done.
    fn permitted(&self, place: Target, who: Option<u64>, wanted: u32, version: i32) -> Verdict {
        let sent = self.sent.iter().find(|sent| sent.version == Some(version));
        match sent.filter(|sent| !sent.rights.permit(who, wanted)) {
            None => Ok(()),
            Some(sent) => broken(
                Property::Permissions,
                format!(
                    "{place:?} let user {who:?} do {wanted}; version {version} of its ACL has {:?}",
                    sent.rights
                ),
            ),
        }
    }

    /// Checks that a list that can have been in force from `low` up to `high` forbids what was
    /// refused.
    fn refused(
        &self,
        place: Target,
        who: Option<u64>,
        wanted: u32,
        (low, high): (Index, Index),
    ) -> Verdict {
        match self.between(low, high) {
            Some(lists) if lists.iter().all(|sent| sent.rights.permit(who, wanted)) => broken(
                Property::Permissions,
                format!(
                    "{place:?} refused user {who:?} {wanted} from {low} to {high}; every ACL in that range allows it: {lists:?}"
                ),
            ),
            _ => Ok(()),
        }
    }
}
