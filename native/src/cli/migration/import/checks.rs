//! What an import finds out before it writes anything.

use futures_util::future::try_join_all;
use otterkeeper_node::request::{Acl, Error, Explained, ReadKind, Request, Response, Subject};
use otterkeeper_node::service::path;
use otterkeeper_server::storage::export_format::Line;
use otterkeeper_server::storage::export_format::writer::is_hidden;

use super::catch_up::MOST_MADE;
use super::znode::{LOOKUPS, Znode, existing};
use super::{Existing, Import};
use crate::cli::access::quota;
use crate::cli::console::failure::Failure;
use crate::cli::migration::export_file::below;
use crate::cli::remote::Session;

const ACCEPT_LOSS: &str = "nothing was imported; --allow-incomplete accepts that";

impl Import {
    /// Refuses a file that no cluster can import completely.
    pub(super) fn check_file(&self, session: &Session<'_>) -> Result<(), Failure> {
        let most = if self.raises_counters {
            u32::MAX
        } else {
            MOST_MADE
        };
        if !self.contents.may_hide_hashes && self.contents.highest_counter <= most {
            return Ok(());
        }
        for znode in self.znodes()? {
            let Znode { path, line } = znode?;
            if self.contents.may_hide_hashes && line.acl.iter().any(is_hidden) {
                let why = format!(
                    "the ACL of {path} lacks its password hashes, and would lock its users out, so \
                     nothing was imported: export again with the --auth of a super user, or of one \
                     who may change that ACL"
                );
                return Err(session.refuse(Error::InvalidAcl, &why));
            }
            if line.children_made > most && !self.allows_incomplete {
                let why = format!(
                    "the sequence counter of {path} is above {MOST_MADE}, which needs feature \
                     level 7, so names would repeat and {ACCEPT_LOSS}"
                );
                return Err(session.refuse(Error::BadArguments, &why));
            }
        }
        Ok(())
    }

    /// Counts the znodes that exist, and the TTLs that are lost by overwriting them. By default,
    /// anything that someone has set is an error.
    pub(super) async fn check_cluster(
        &mut self,
        session: &mut Session<'_>,
        is_dry_run: bool,
    ) -> Result<(u64, u64), Failure> {
        // The server may lag behind the leader.
        let path = self.root.clone();
        session.call(&self.root, Request::Sync { path }).await?;
        let parent = path::parent(&self.root);
        if existing(session, &[parent]).await?.is_empty() {
            let why = format!(
                "{parent} does not exist, so nothing was imported: create it, or import it too"
            );
            return Err(session.refuse(Error::NoNode, &why));
        }
        if self.existing == Existing::Keep && !is_dry_run {
            return Ok((0, 0));
        }
        if self.existing == Existing::Refuse {
            self.keeps_root = self.root == "/" && self.must_keep_root(session).await?;
            self.check_quotas(session).await?;
        }
        // Nothing can exist below a missing znode.
        if self.root != "/" && existing(session, &[&self.root]).await?.is_empty() {
            return Ok((0, 0));
        }
        let mut znodes = self.znodes()?;
        let (mut count, mut ttls_lost) = (0, 0);
        loop {
            let some: Vec<Znode> = znodes.by_ref().take(LOOKUPS).collect::<Result<_, _>>()?;
            if some.is_empty() {
                return Ok((count, ttls_lost));
            }
            let paths = some.iter().map(|znode| &*znode.path);
            let paths = Vec::from_iter(paths.filter(|path| *path != "/" || !self.keeps_root));
            let present = existing(session, &paths).await?;
            let taken = some
                .iter()
                .filter(|znode| present.contains_key(&*znode.path));
            count += present.len() as u64;
            if self.existing == Existing::Keep {
                for znode in taken {
                    znode.report_kept(session, &present[&*znode.path])?;
                }
                continue;
            }
            if self.existing == Existing::Refuse
                && let Some(znode) = taken.clone().find(|znode| znode.path != "/")
            {
                return Err(refuse_taken(
                    session,
                    &format!("{} already exists", znode.path),
                ));
            }
            let with_ttl = taken.filter(|znode| znode.line.ttl_ms.is_some());
            let lost = try_join_all(with_ttl.map(|znode| lost_ttl(session, znode))).await?;
            for path in lost.into_iter().flatten() {
                if !self.allows_incomplete {
                    let why = format!(
                        "{path} exists with another type or TTL, which it would keep, so \
                         {ACCEPT_LOSS}"
                    );
                    return Err(session.refuse(Error::NodeExists, &why));
                }
                ttls_lost += 1;
            }
        }
    }

    /// Whether `/` is to stay as it is. It fails if both the file and the cluster have their own.
    async fn must_keep_root(&self, session: &Session<'_>) -> Result<bool, Failure> {
        let root = self.znodes()?.next().transpose()?;
        let Some(root) = root.filter(|znode| znode.path == "/") else {
            return Ok(false);
        };
        let (data, acl) = (root.data().unwrap_or_default(), &root.line.acl);
        if data.is_empty() && *acl == [Acl::open()] {
            return Ok(true);
        }
        let present = session.look_up(ReadKind::Data, "/").await?;
        match (present, session.look_up(ReadKind::Acl, "/").await?) {
            (Response::Data { stat, .. }, _) if (stat.version, stat.aversion) == (0, 0) => {
                Ok(false)
            }
            (Response::Data { data: own_data, .. }, Response::Acl { acl: own_acl, .. })
                if own_data.as_deref().unwrap_or_default() == data && own_acl == *acl =>
            {
                Ok(true)
            }
            _ => Err(refuse_taken(session, "/ has other data or another ACL")),
        }
    }

    async fn check_quotas(&self, session: &mut Session<'_>) -> Result<(), Failure> {
        if self.contents.quotas == 0 {
            return Ok(());
        }
        for line in self.file.lines()? {
            if let Line::Quota(line) = line? {
                let path = below(&self.root, &line.quota);
                let present = quota::limits(session, &path).await?;
                if present.is_some_and(|(limits, _)| limits != line.limits()) {
                    return Err(refuse_taken(session, &format!("{path} has another quota")));
                }
            }
        }
        Ok(())
    }
}

/// The path of a TTL znode, if it exists as something else.
async fn lost_ttl<'a>(session: &Session<'_>, znode: &'a Znode) -> Result<Option<&'a str>, Failure> {
    let explain = Request::Explain(Subject::Znode(znode.path.clone()));
    let is_lost = matches!(
        session.call(&znode.path, explain).await?,
        Response::Explained(Explained::Znode { mode: Some(mode), .. }) if mode != znode.line.mode()
    );
    Ok(is_lost.then_some(&znode.path))
}

fn refuse_taken(session: &Session<'_>, what: &str) -> Failure {
    let why = format!(
        "{what}, so nothing was imported; --keep-existing creates only what is missing, --to \
         selects another path, and --overwrite replaces existing znodes, even newer ones"
    );
    session.refuse(Error::NodeExists, &why)
}
