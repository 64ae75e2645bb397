//! What is known of the znode that the browser shows.

use otterkeeper_sim::base::id::SessionId;
use otterkeeper_sim::recipe::lock::{contenders, holds};
use otterkeeper_sim::request::{
    Acl, ChangeRecord, CreateMode, Error, Explained, List, Listed, ReadKind, Request, Response,
    SessionStatus, Stat, Subject,
};
use otterkeeper_sim::service::quota::lookup::Lookup;

use super::ask::{Ask, Detail, Purpose, read};
use super::editor::{Editor, Value};

/// How many children are searched for contenders.
const CHILDREN: u32 = 1_000;
/// How many contenders are listed.
const CONTENDERS: usize = 50;

/// A client that holds a lock or waits for it.
pub struct Contender {
    pub name: String,
    pub session: SessionId,
    pub holds: bool,
}

#[derive(Default)]
pub struct Chosen {
    pub path: String,
    /// Its value. A draft stays here even while the znode cannot be read.
    pub(super) editor: Option<Editor>,
    /// Why it cannot be read.
    pub error: Option<Error>,
    /// A Stat does not identify container and TTL znodes, so the create mode is requested
    /// separately.
    pub mode: Option<CreateMode>,
    /// The last change, if it happened after the server started.
    pub last: Option<ChangeRecord>,
    /// The list, and the Stat that came with it. An administrator of the znode gets both without
    /// the right to read.
    pub acl: Option<(Vec<Acl>, Stat)>,
    /// The quotas that concern it, once they have been read.
    pub quotas: Option<Result<Lookup, Error>>,
    /// The first contenders in order of arrival, if it is a lock.
    pub contenders: Vec<Contender>,
    pub contender_count: usize,
    /// Whether it has too many contenders to determine their order.
    pub has_too_many: bool,
    /// The session that owns an ephemeral znode.
    pub owner: Option<SessionStatus>,
    /// A session, and the address of its client.
    pub owner_address: Option<(u64, String)>,
}

impl Chosen {
    /// The editor, if the znode can be read.
    pub fn editor(&self) -> Option<&Editor> {
        self.editor.as_ref().filter(|_| self.error.is_none())
    }

    /// An editor with changes that are not saved.
    pub fn draft(&self) -> Option<&Editor> {
        self.editor.as_ref().filter(|editor| editor.is_changed())
    }

    pub fn stat(&self) -> Option<Stat> {
        let of_acl = self.acl.as_ref().map(|(_, stat)| *stat);
        self.editor().map(|editor| editor.stored.stat).or(of_acl)
    }

    pub(super) fn read(&self) -> Vec<Ask> {
        let path = &self.path;
        let explain = Request::Explain(Subject::Znode(path.clone()));
        let children = List {
            path: path.clone(),
            limit: CHILDREN,
            ..List::default()
        };
        let mut asks = vec![
            self.ask(Detail::Data, read(ReadKind::Data, path)),
            self.ask(Detail::Acl, read(ReadKind::Acl, path)),
            self.ask(Detail::Explain, explain),
            self.ask(Detail::Children, Request::List(children)),
        ];
        asks.extend(self.look_up(&Lookup::new(path)));
        asks
    }

    /// Reads what no watch reports.
    pub(super) fn poll(&self) -> Vec<Ask> {
        let mut asks = vec![self.ask(Detail::AclAgain, read(ReadKind::Acl, &self.path))];
        asks.extend(self.look_up(&Lookup::new(&self.path)));
        asks
    }

    fn look_up(&self, lookup: &Lookup) -> Option<Ask> {
        let request = lookup.request()?;
        Some(self.ask(Detail::Quota(lookup.clone()), request))
    }

    /// The quotas, if they are known.
    pub fn lookup(&self) -> Option<&Lookup> {
        self.quotas.as_ref()?.as_ref().ok()
    }

    fn take_children(&mut self, znodes: &[Listed], more: bool) {
        let names = Vec::from_iter(znodes.iter().map(|znode| znode.name.clone()));
        let all = contenders(&names);
        (self.contender_count, self.has_too_many) = (all.len(), more && !all.is_empty());
        let shown = all.into_iter().take(if more { 0 } else { CONTENDERS });
        let shown = shown.filter_map(|name| znodes.iter().find(|znode| znode.name == *name));
        self.contenders = Vec::from_iter(shown.map(|znode| Contender {
            name: znode.name.clone(),
            session: znode.stat.ephemeral_owner,
            holds: holds(&names, &znode.name),
        }));
    }

    fn ask(&self, detail: Detail, request: Request) -> Ask {
        (Purpose::Detail(self.path.clone(), detail), request)
    }

    /// Handles a reply, and returns the follow-up requests.
    pub(super) fn answered(&mut self, of: Detail, result: Result<Response, Error>) -> Vec<Ask> {
        match (of, result) {
            (Detail::Quota(mut lookup), result) => {
                let result = result.and_then(|response| lookup.answered(response));
                if let Some(ask) = self.look_up(&lookup).filter(|_| result.is_ok()) {
                    return vec![ask];
                }
                self.quotas = Some(result.map(|()| lookup));
            }
            (Detail::AclAgain, result) => {
                let version = match result {
                    Ok(Response::Acl { stat, .. }) => Some(stat.aversion),
                    _ => None,
                };
                if version != self.acl.as_ref().map(|(_, stat)| stat.aversion) {
                    return self.read();
                }
            }
            (_, Ok(Response::Page { znodes, more, .. })) => self.take_children(&znodes, more),
            (Detail::Children, Err(_)) => self.take_children(&[], false),
            (_, Ok(Response::Data { data, stat })) => {
                self.error = None;
                match &mut self.editor {
                    Some(editor) => editor.store(Value { data, stat }),
                    None => self.editor = Some(Editor::new(Value { data, stat })),
                }
                let owner = Request::Explain(Subject::Session(stat.ephemeral_owner));
                if stat.ephemeral_owner.0 != 0 {
                    return vec![self.ask(Detail::Explain, owner)];
                }
            }
            (_, Ok(Response::Acl { acl, stat })) => self.acl = Some((acl, stat)),
            (_, Ok(Response::Explained(Explained::Znode { mode, last, .. }))) => {
                (self.mode, self.last) = (mode, last);
            }
            (_, Ok(Response::Explained(Explained::Session { status, .. }))) => {
                self.owner = Some(status)
            }
            (Detail::Data, Err(error)) => self.error = Some(error),
            (Detail::Acl, Err(_)) => self.acl = None,
            _ => {}
        }
        Vec::new()
    }
}
