//! The znode browser: the tree, the search, the chosen znode and the open dialog. Persistent
//! watches keep them current.

pub(super) mod ask;
pub(super) mod chosen;
pub(super) mod deletion;
pub(super) mod dialog;
pub(super) mod editor;
pub(super) mod highlight;
pub(super) mod link;
pub(super) mod refusal;
mod search;
pub(super) mod tree;
pub(super) mod value;
pub(super) mod watchers;

use std::collections::BTreeSet;

use litemap::LiteMap;
use otterkeeper_sim::request::{
    Condition, Error, Op, Request, Response, WatchEvent, WatchKind, WatchMode,
};
use otterkeeper_sim::service::path;
use otterkeeper_sim::service::quota::Usage;

use self::ask::{Ask, Purpose};
use self::chosen::Chosen;
use self::deletion::Deletion;
use self::dialog::Dialog;
use self::editor::{Editor, Value};
use self::refusal::Refusal;
use self::search::Search;
use self::tree::{Row, Tree};
use self::watchers::Watchers;

/// The number of cluster reports between two requests for the watchers, when those are cheap.
const WATCHERS_PAUSE: u32 = 10;
/// The number of cluster reports between two reads of the ACL and the quotas.
const POLL_EVERY: u32 = 4;

#[derive(Default)]
pub struct Znodes {
    /// The page's address while it shows the browser.
    pub address: Option<String>,
    pub tree: Tree,
    pub search: Search,
    pub chosen: Chosen,
    pub dialog: Option<Dialog>,
    /// The result of the last action: a translation key, or the server's error.
    pub outcome: Option<Result<&'static str, Refusal>>,
    /// The server's explanation of the reply that is being handled.
    pub cause: Option<String>,
    /// Since when the page has had no session, by the visitor's clock, and the server's
    /// explanation.
    pub outage: Option<(u64, Option<String>)>,
    /// When the search and the watchers were read, by the visitor's clock.
    pub searched_ms: u64,
    pub watchers_ms: u64,
    /// How many reports have come.
    reports: u32,
    /// Whether a change is in flight. A second click must not send it twice.
    pub is_busy: bool,
    pub watchers: Watchers,
    /// The page's own session.
    pub session: u64,
    /// The number of cluster reports until the watchers are requested; `None` if they are not due.
    watchers_due: Option<u32>,
    /// Unsaved drafts of other znodes.
    drafts: LiteMap<String, Editor>,
    /// The paths that the page watches.
    watched: BTreeSet<String>,
    /// Znodes that have changed. Many changes of one are read together.
    stale: BTreeSet<String>,
}

impl Znodes {
    /// Shows the znode that an address names, or leaves the browser if it names none.
    pub fn visit(&mut self, address: &str) -> Vec<Ask> {
        let address = address.split('?').next().unwrap_or_default();
        (self.address, self.dialog, self.outcome) = (None, None, None);
        let Some(path) = link::path(address) else {
            return Vec::new();
        };
        self.address = Some(address.to_owned());
        if path != self.chosen.path {
            let new = Chosen {
                editor: self.drafts.remove(&path),
                path,
                ..Chosen::default()
            };
            let left = core::mem::replace(&mut self.chosen, new);
            if let Some(draft) = left.editor.filter(Editor::is_changed) {
                self.drafts.insert(left.path, draft);
            }
        }
        if !self.is_valid() {
            self.chosen.error = Some(Error::BadArguments);
            return self.tree.reveal("/");
        }
        self.renew_watchers();
        [self.tree.reveal(&self.chosen.path), self.chosen.read()].concat()
    }

    fn is_valid(&self) -> bool {
        path::is_valid(&self.chosen.path)
    }

    pub fn rows(&self) -> Vec<Row> {
        if self.search.query.is_empty() && self.is_valid() {
            self.tree.rows(&self.chosen.path)
        } else if self.search.query.is_empty() {
            self.tree.rows("/")
        } else {
            self.search.rows()
        }
    }

    pub fn has_draft(&self, path: &str) -> bool {
        self.drafts.contains_key(path) || path == self.chosen.path && self.chosen.draft().is_some()
    }

    pub fn edit(&mut self, change: impl FnOnce(&mut Editor)) {
        self.outcome = None;
        self.chosen.editor.as_mut().map(change);
    }

    /// Saves the draft, if the znode has not changed since the draft started.
    pub fn save(&mut self) -> Option<Ask> {
        let editor = self.chosen.editor().filter(|editor| editor.is_changed())?;
        let data = editor.draft.clone().filter(|_| !self.is_busy)?;
        let path = self.chosen.path.clone();
        let set = Op::set_data(path.clone(), Some(data.clone()), editor.base.stat.version);
        let save = set.only_if(Condition::Mzxid(editor.base.stat.mzxid));
        (self.is_busy, self.outcome) = (true, None);
        Some((Purpose::Save(path, data), save))
    }

    pub fn open(&mut self, dialog: Option<Dialog>) {
        (self.dialog, self.outcome) = (dialog, None);
    }

    /// Opens the dialog that deletes the chosen znode, and counts what is below it.
    pub fn doom(&mut self) -> Ask {
        let (deletion, ask) = Deletion::start(&self.chosen.path);
        self.open(Some(Dialog::Delete(deletion)));
        ask
    }

    /// Carries out the open dialog.
    pub fn confirm(&mut self) -> Vec<Ask> {
        let dialog = self.dialog.as_ref().filter(|_| !self.is_busy);
        self.outcome = dialog
            .and_then(Dialog::invalid_path)
            .map(Refusal::Path)
            .map(Err);
        let dialog = dialog.filter(|_| self.outcome.is_none());
        let requests = dialog.and_then(|dialog| dialog.requests(&self.chosen));
        let requests = requests.into_iter().flatten();
        let mut asks: Vec<Ask> = requests.map(|one| (Purpose::Nothing, one)).collect();
        if let Some((purpose, _)) = asks.last_mut() {
            (*purpose, self.is_busy) = (Purpose::Change, true);
        }
        asks
    }

    /// Handles a reply, and returns the follow-up requests.
    pub fn answered(&mut self, of: Purpose, result: Result<Response, Error>) -> Vec<Ask> {
        match of {
            Purpose::List(path, after) => self.tree.answered(&path, &after, result),
            Purpose::Search(number, path) => return self.search.answered(number, &path, result),
            Purpose::Detail(path, detail) if path == self.chosen.path => {
                if result == Err(Error::OutcomeUnknown) {
                    self.stale.insert(path);
                    return Vec::new();
                }
                return self.chosen.answered(detail, result);
            }
            Purpose::Deletion(path) => {
                if let Some(Dialog::Delete(deletion)) = &mut self.dialog {
                    return deletion.answered(&path, result);
                }
            }
            Purpose::Save(path, data) => {
                let result = result.and_then(Response::into_last);
                let stored = self.chosen.stat().unwrap_or_default().data_length;
                let bytes = data.len() as i64 - i64::from(stored);
                let more = Usage { count: 0, bytes };
                let outcome = result
                    .as_ref()
                    .map_err(|error| self.refusal(*error, &path, more));
                (self.outcome, self.is_busy) = (Some(outcome.map(|_| "browser-saved")), false);
                let editor = if path == self.chosen.path {
                    self.chosen.editor.as_mut()
                } else {
                    self.drafts.get_mut(&path)
                };
                if let (Some(editor), Ok(Response::Stat(stat))) = (editor, &result) {
                    let (data, stat) = (Some(data), *stat);
                    editor.saved(Value { data, stat });
                }
                self.drafts.retain(|_, draft| draft.is_changed());
                return self.chosen.read();
            }
            Purpose::Change => return self.changed_by_dialog(result),
            Purpose::Detail(..) | Purpose::Nothing => {}
        }
        Vec::new()
    }

    fn changed_by_dialog(&mut self, result: Result<Response, Error>) -> Vec<Ask> {
        self.is_busy = false;
        // Setting the first quota also creates znodes, so the reply alone does not identify a
        // create.
        let is_new = matches!(self.dialog, Some(Dialog::Create { .. }));
        let is_deletion = matches!(self.dialog, Some(Dialog::Delete(_)));
        let (path, done) = match result.and_then(Response::into_last) {
            Err(Error::NoNode | Error::NotEmpty | Error::BadVersion)
                if is_deletion && self.chosen.stat().is_some() =>
            {
                let count = self.doom();
                self.outcome = Some(Err(Refusal::Recounted));
                return vec![count];
            }
            Err(error) => {
                let path = match &self.dialog {
                    Some(Dialog::Create { path, .. }) => path,
                    _ => "",
                };
                self.outcome = Some(Err(self.refusal(error, path, Usage { count: 1, bytes: 0 })));
                return self.chosen.read();
            }
            Ok(Response::Created { path, .. }) if is_new => (path, "browser-created"),
            Ok(_) if is_deletion => (path::parent(&self.chosen.path).into(), "browser-deleted"),
            Ok(_) => (self.chosen.path.clone(), "browser-saved"),
        };
        // A visitor who has left the dialog stays where they are.
        let mut asks = match self.dialog {
            Some(_) => self.visit(&link::address(&path)),
            None => self.chosen.read(),
        };
        self.outcome = Some(Ok(done));
        asks.extend(self.search_again());
        asks
    }

    /// Why the server has refused a change that would add `more` at `path`.
    fn refusal(&self, error: Error, path: &str, more: Usage) -> Refusal {
        let quota = self
            .chosen
            .lookup()
            .and_then(|lookup| lookup.covering.first());
        let quota = quota.filter(|quota| {
            let is_below = path.starts_with(&*path::prefix(&quota.subtree));
            error == Error::QuotaExceeded && (is_below || path == quota.subtree)
        });
        let known = quota.and_then(|quota| Refusal::of_quota(quota, more));
        let cause = self.cause.clone().map(Refusal::Cause);
        known.or(cause).unwrap_or(Refusal::Error(error))
    }

    /// Stops waiting for the reply to a change. If it still comes, it replaces this outcome.
    pub fn give_up(&mut self) {
        if core::mem::take(&mut self.is_busy) {
            self.outcome = Some(Err(Refusal::Error(Error::OutcomeUnknown)));
        }
    }

    pub fn search_again(&mut self) -> Vec<Ask> {
        self.search.start(self.search.query.clone())
    }

    /// Drops what the earlier user could read, except drafts, and reads again in a new session.
    pub fn change_user(&mut self) -> Vec<Ask> {
        self.give_up();
        self.chosen = Chosen {
            path: core::mem::take(&mut self.chosen.path),
            editor: self.chosen.editor.take().filter(Editor::is_changed),
            ..Chosen::default()
        };
        (self.watchers, self.dialog) = (Watchers::default(), None);
        let asks = self.expired();
        if self.address.is_some() && self.is_valid() {
            return [asks, self.chosen.read()].concat();
        }
        asks
    }

    pub fn changed(&mut self, event: &WatchEvent) {
        let paths = [&event.path, path::parent(&event.path)];
        self.stale.extend(paths.map(str::to_owned));
    }

    /// Reads everything again: the page has a new identity, or may have missed changes.
    pub fn reread(&mut self) -> Vec<Ask> {
        self.stale.extend(self.watched.iter().cloned());
        self.renew_watchers();
        self.search_again()
    }

    /// The session has expired, and its watches with it.
    pub fn expired(&mut self) -> Vec<Ask> {
        let asks = self.reread();
        self.watched.clear();
        asks
    }

    /// Brings the watches in line with what is shown. They must precede the reads, so that no
    /// change falls in between.
    pub fn watch(&mut self) -> Vec<Ask> {
        let chosen = self.is_valid().then_some(&self.chosen.path);
        let wanted: BTreeSet<String> = self.tree.opened().chain(chosen).cloned().collect();
        let add = |path: &String| Request::AddWatch {
            path: path.clone(),
            mode: WatchMode::Persistent,
            since: None,
        };
        let remove = |path: &String| Request::RemoveWatches {
            path: path.clone(),
            kind: WatchKind::Persistent,
        };
        let added = wanted.difference(&self.watched).map(add);
        let all = added.chain(self.watched.difference(&wanted).map(remove));
        let asks = all.map(|request| (Purpose::Nothing, request)).collect();
        self.watched = wanted;
        asks
    }

    /// Reads again what has changed, and another part of the tree. Called with each report of the
    /// cluster.
    pub fn refresh(&mut self) -> Vec<Ask> {
        // Requests would only pile up until the session is back.
        if self.outage.is_some() {
            return Vec::new();
        }
        self.reports = self.reports.wrapping_add(1);
        let stale = core::mem::take(&mut self.stale);
        let lists = stale.iter().filter_map(|path| self.tree.reread(path));
        let mut asks: Vec<Ask> = lists.collect();
        if stale.contains(&self.chosen.path) {
            asks.extend(self.chosen.read());
        } else if self.reports.is_multiple_of(POLL_EVERY) && self.is_valid() {
            asks.extend(self.chosen.poll());
        }
        asks.extend(self.tree.look_again());
        asks
    }

    pub const fn renew_watchers(&mut self) {
        self.watchers_due = Some(0);
    }

    /// Whether to request the watchers and the owner's address now. Called with each report of the
    /// cluster.
    pub fn wants_clients(&mut self) -> bool {
        let is_read = self.chosen.editor.is_some() || self.chosen.error.is_some();
        let Some(due) = self.watchers_due.filter(|_| is_read && self.is_valid()) else {
            return false;
        };
        self.watchers_due = due.checked_sub(1);
        due == 0
    }

    pub fn take_watchers(&mut self, watchers: Watchers) {
        if watchers.path == self.chosen.path {
            let again = watchers.is_whole.then_some(WATCHERS_PAUSE);
            (self.watchers_due, self.watchers) = (self.watchers_due.or(again), watchers);
        }
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_sim::base::id::Index;
    use otterkeeper_sim::request::EventKind;

    use super::ask::Detail;
    use super::editor::value;
    use super::*;

    fn answer(znodes: &mut Znodes, value: Result<Value, Error>) {
        let of = Purpose::Detail(znodes.chosen.path.clone(), Detail::Data);
        znodes.answered(
            of,
            value.map(|Value { data, stat }| Response::Data { data, stat }),
        );
    }

    /// The browser with a draft over version 1 of `/a`.
    fn editing() -> Znodes {
        let mut znodes = Znodes::default();
        znodes.visit("#/znodes/a");
        answer(&mut znodes, Ok(value("one", 1)));
        assert_eq!(znodes.save(), None, "nothing has changed");
        znodes.edit(|editor| editor.edit("mine"));
        znodes
    }

    fn saving_over_version_1() -> Request {
        let unchanged = Condition::Mzxid(value("one", 1).stat.mzxid);
        Op::set_data("/a", Some("mine".into()), 1).only_if(unchanged)
    }

    #[test]
    fn a_draft_survives_leaving_and_is_saved_over_the_version_that_it_started_from() {
        let mut znodes = editing();
        znodes.visit("#/znodes/b");
        znodes.visit("#/znodes/a");
        answer(&mut znodes, Ok(value("theirs", 2)));
        let (of, save) = znodes.save().unwrap();
        assert_eq!(save, saving_over_version_1());
        assert_eq!(znodes.save(), None, "a save is under way");
        znodes.answered(of, Err(Error::BadVersion));
        assert_eq!(&*znodes.chosen.editor().unwrap().text, "mine");
    }

    #[test]
    fn no_draft_is_saved_over_a_denied_or_recreated_znode() {
        let mut znodes = editing();
        answer(&mut znodes, Err(Error::NoAuth));
        assert!(znodes.chosen.editor().is_none() && znodes.save().is_none());
        let mut again = value("other", 1);
        (again.stat.czxid, again.stat.mzxid) = (Index(8), Index(9));
        answer(&mut znodes, Ok(again));
        assert_eq!(znodes.save().unwrap().1, saving_over_version_1());
    }

    #[test]
    fn a_failed_transaction_is_reported() {
        let mut znodes = editing();
        let results = [Error::Ok, Error::NotEmpty, Error::RuntimeInconsistency];
        znodes.answered(
            Purpose::Change,
            Ok(Response::Multi(results.map(Err).into())),
        );
        assert_eq!(znodes.outcome, Some(Err(Refusal::Error(Error::NotEmpty))));
    }

    #[test]
    fn changes_are_read_once() {
        let mut znodes = editing();
        let event = WatchEvent {
            kind: EventKind::NodeDataChanged,
            path: "/a".to_owned(),
            zxid: Index(9),
        };
        (0..5).for_each(|_| znodes.changed(&event));
        let mut reads = || {
            let is_data = |(of, _): &Ask| matches!(of, Purpose::Detail(_, Detail::Data));
            znodes.refresh().into_iter().filter(is_data).count()
        };
        assert_eq!([reads(), reads()], [1, 0]);
    }

    #[test]
    fn watches_follow_what_is_shown_and_return_after_an_expiry() {
        let mut znodes = editing();
        assert_eq!([znodes.watch().len(), znodes.watch().len()], [2, 0]);
        znodes.visit("#/znodes/b");
        let asks = znodes.watch();
        assert!(matches!(&asks[..], [_, (_, Request::RemoveWatches { path, .. })] if path == "/a"));
        znodes.expired();
        assert_eq!(znodes.watch().len(), 2);
    }
}
