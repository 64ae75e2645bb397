//! What is known of the znode that the browser shows.

use otterkeeper_sim::request::{
    Acl, ChangeRecord, CreateMode, Error, Explained, ReadKind, Request, Response, SessionStatus,
    Stat, Subject,
};

use super::ask::{Ask, Detail, Purpose, read};
use super::editor::{Editor, Value};
use super::quota::{self, Quota};

#[derive(Default)]
pub struct Chosen {
    pub path: String,
    /// Its value. A draft stays here even while the znode cannot be read.
    pub(super) editor: Option<Editor>,
    /// Why it cannot be read.
    pub error: Option<Error>,
    /// A Stat does not tell a container or a time to live, so the server is asked for the kind too.
    pub mode: Option<CreateMode>,
    /// Known if it is younger than the server's start.
    pub last: Option<ChangeRecord>,
    /// The list, and the Stat that came with it. An administrator of the znode gets both without the right to read.
    pub acl: Option<(Vec<Acl>, Stat)>,
    pub quota: Quota,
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
        let own = [
            (Detail::Data, read(ReadKind::Data, path)),
            (Detail::Acl, read(ReadKind::Acl, path)),
            (Detail::Explain, explain),
        ];
        let quota = quota::look(path).into_iter();
        let quota = quota.map(|(part, request)| (Detail::Quota(part), request));
        let all = own.into_iter().chain(quota);
        all.map(|(detail, request)| self.ask(detail, request))
            .collect()
    }

    fn ask(&self, detail: Detail, request: Request) -> Ask {
        (Purpose::Detail(self.path.clone(), detail), request)
    }

    /// Takes an answer, and gives what has to be asked next.
    pub(super) fn answered(&mut self, of: &Detail, result: Result<Response, Error>) -> Option<Ask> {
        match (of, result) {
            (Detail::Quota(part), result) => self.quota.take(part, result),
            (_, Ok(Response::Data { data, stat })) => {
                self.error = None;
                match &mut self.editor {
                    Some(editor) => editor.store(Value { data, stat }),
                    None => self.editor = Some(Editor::new(Value { data, stat })),
                }
                let owner = Request::Explain(Subject::Session(stat.ephemeral_owner));
                return (stat.ephemeral_owner.0 != 0).then(|| self.ask(Detail::Explain, owner));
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
        None
    }
}
