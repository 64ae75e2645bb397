//! `setAcl` and `acl set`: replace the ACL of a znode, or of a whole subtree.

use otterkeeper_client::internal::Edit;
use otterkeeper_node::request::{Acl, Op, Reply, Request, Response};
use otterkeeper_node::service::acl;
use otterkeeper_server::security::login::schemes::Algorithm;

use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::remote::Session;
use crate::cli::remote::listing::edit_subtree;

/// Replace the ACL of a znode.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Print the znode's metadata (Stat) after the change.
    #[arg(short = 's', long)]
    stat: bool,
    /// Replace the ACL only if its version (aclVersion) matches.
    #[arg(short = 'v', long, value_name = "VERSION", default_value_t = -1, allow_negative_numbers = true)]
    version: i32,
    /// Also replace the ACLs of all descendants, in several transactions.
    #[arg(short = 'R', long, conflicts_with_all = ["stat", "version"])]
    recursive: bool,
    #[arg(value_parser = znode)]
    path: String,
    /// New ACL, as comma-separated SCHEME:ID:PERMISSIONS entries, such as
    /// `world:anyone:r,auth::cdrwa`. The permissions are create, delete, read, write and admin. The
    /// auth scheme means the users given with --auth.
    #[arg(value_parser = list)]
    acl: AclList,
}

/// An ACL in one argument.
#[derive(Clone)]
pub(crate) struct AclList(pub(crate) Vec<Acl>);

/// Parses an ACL in the format of zkCli.
pub(crate) fn list(text: &str) -> Result<AclList, String> {
    let parsed = acl::parse(text).ok_or("expected SCHEME:ID:cdrwa entries, separated by commas")?;
    for entry in parsed.iter().filter(|entry| !may_match(entry)) {
        errln!(
            "no client will match digest:{}, because an ACL needs the password's digest, not the password; \
             `otterkeeper acl digest USER:PASSWORD` prints it",
            entry.id
        );
    }
    Ok(AclList(parsed))
}

/// Whether the id of the digest scheme has the form USER:DIGEST. As ZooKeeper does, the servers
/// accept any string.
fn may_match(entry: &Acl) -> bool {
    entry.scheme != "digest" || Algorithm::all().any(|algorithm| algorithm.fits(&entry.id))
}

impl Args {
    /// The operation, also for use in a multi.
    pub(crate) fn op(self) -> Op {
        let AclList(acl) = self.acl;
        Op::SetAcl {
            path: self.path,
            acl,
            version: self.version,
        }
    }
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    if args.recursive {
        let AclList(acl) = args.acl;
        let print = |session: &mut Session<'_>, Reply { zxid, result }| {
            let Ok(Response::Multi(results)) = result else {
                return Ok(());
            };
            let mut replies = results.into_iter().map(|result| Reply { zxid, result });
            replies.try_for_each(|reply| session.answered(&args.path, &reply).map(drop))
        };
        return edit_subtree(session, &args.path, Edit::SetAcl(acl), print).await;
    }
    let (path, with_stat) = (args.path.clone(), args.stat);
    match session.request(&path, Request::Write(args.op())).await? {
        Response::Stat(stat) if with_stat => session.print_stat(&stat),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_password_is_no_digest() {
        let matches = |text| acl::parse(text).expect("an ACL").iter().all(may_match);
        assert!(matches(
            "world:anyone:r,digest:op:nKUq6BFZ4qf1nrH4TLzqgPRt8ag=:cdrwa"
        ));
        assert!(!matches("world:anyone:r,digest:op:secret:cdrwa"));
        assert!(!matches("digest:op:cdrwa"));
    }
}
