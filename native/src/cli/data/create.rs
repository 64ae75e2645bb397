//! `create` and `put`: create a znode. On the command line, `create` keeps an ephemeral znode until
//! it is stopped.

use std::env;

use otterkeeper_client::ClientError;
use otterkeeper_node::recipe::Parents;
use otterkeeper_node::request::{
    Acl, CreateMode, Error, MAX_TTL_MS, Op, ReadKind, Reply, Request, Response,
};
use otterkeeper_node::service::path;

use crate::cli::access::set_acl::{AclList, list};
use crate::cli::args::payload::{Source, StandardInput};
use crate::cli::args::time_spans::or_milliseconds;
use crate::cli::args::values::{new_znode, znode};
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::signals::stopped;
use crate::cli::remote::Session;

/// Create a znode.
#[derive(clap::Args, Default)]
pub(crate) struct Args {
    /// Create parent znodes as needed.
    #[arg(short = 'p', long)]
    parents: bool,
    /// If the znode already exists, replace its data.
    #[arg(long, conflicts_with_all = ["sequential", "ephemeral", "container", "ttl"])]
    or_set: bool,
    /// Print only the new znode's path.
    #[arg(short = 'q', long)]
    quiet: bool,
    /// Append a sequence number to the name. Each parent znode has its own counter.
    #[arg(short = 's', long)]
    sequential: bool,
    /// Create an ephemeral znode. It is deleted when the session ends, so this command keeps
    /// running until Ctrl-C. In the shell, it lasts as long as the shell's session.
    #[arg(short = 'e', long)]
    ephemeral: bool,
    /// Create a container znode. It is deleted once its last child is deleted.
    #[arg(short = 'c', long, conflicts_with_all = ["sequential", "ephemeral"])]
    container: bool,
    /// Create a TTL znode. It is deleted once it has no children and has not been modified for this
    /// long, such as 10m. A plain number is in milliseconds.
    #[arg(short = 't', long, value_name = "TIME", conflicts_with_all = ["container", "ephemeral"], value_parser = ttl)]
    ttl: Option<u64>,
    #[command(flatten)]
    pub(crate) source: Source,
    #[arg(value_parser = new_znode)]
    path: String,
    /// Data to store in the znode.
    #[arg(conflicts_with = "file")]
    data: Option<String>,
    /// ACL of the znode, such as `world:anyone:r,auth::cdrwa`. By default it is OTTERKEEPER_ACL, or
    /// else the parent's ACL plus all permissions for you.
    #[arg(value_parser = list)]
    acl: Option<AclList>,
    /// Same as the ACL argument, for use with --file.
    #[arg(long = "acl", value_name = "ACL", value_parser = list, conflicts_with = "acl")]
    named_acl: Option<AclList>,
}

/// Set a znode's data, creating the znode if needed.
#[derive(clap::Args)]
pub(crate) struct PutArgs {
    /// Create parent znodes as needed.
    #[arg(short = 'p', long)]
    parents: bool,
    #[command(flatten)]
    pub(crate) source: Source,
    #[arg(value_parser = znode)]
    path: String,
    /// The new data.
    #[arg(required_unless_present = "file", conflicts_with = "file")]
    data: Option<String>,
    /// ACL of the znodes that this creates. The default is as for `create`.
    #[arg(long, value_name = "ACL", value_parser = list)]
    acl: Option<AclList>,
}

fn default_acl() -> Result<Vec<Acl>, Failure> {
    let Some(text) = env::var_os("OTTERKEEPER_ACL").filter(|text| !text.is_empty()) else {
        return Ok(Acl::inherited());
    };
    let invalid = |why| Failure::Usage(format!("OTTERKEEPER_ACL is not valid: {why}"));
    Ok(list(&text.to_string_lossy()).map_err(invalid)?.0)
}

/// Parses the time to live of a znode.
fn ttl(text: &str) -> Result<u64, String> {
    let ms = u64::try_from(or_milliseconds(text)?.as_millis()).unwrap_or(u64::MAX);
    match ms {
        1..=MAX_TTL_MS => Ok(ms),
        _ => Err(format!("expected 1 to {MAX_TTL_MS} ms")),
    }
}

impl Args {
    /// The operation for a multi, in which each line is one change.
    pub(crate) fn single(mut self) -> Result<Op, Failure> {
        if self.parents || self.or_set {
            let why = "-p and --or-set cannot be used in a multi, where each line must be a single operation";
            return Err(Failure::Usage(why.into()));
        }
        self.source.read(StandardInput::Commands)?;
        self.op()
    }

    fn op(self) -> Result<Op, Failure> {
        let mode = match (self.ephemeral, self.sequential, self.ttl) {
            _ if self.container => CreateMode::Container,
            (_, false, Some(ms)) => CreateMode::Ttl { ms },
            (_, true, Some(ms)) => CreateMode::TtlSequential { ms },
            (false, false, None) => CreateMode::Persistent,
            (true, false, None) => CreateMode::Ephemeral,
            (false, true, None) => CreateMode::PersistentSequential,
            (true, true, None) => CreateMode::EphemeralSequential,
        };
        let acl = self.acl.or(self.named_acl);
        Ok(Op::Create {
            path: self.path,
            data: self.source.data(self.data)?,
            acl: acl.map_or_else(default_acl, |AclList(acl)| Ok(acl))?,
            mode,
            stat: false,
        })
    }
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let Args {
        ephemeral,
        parents,
        or_set,
        quiet,
        ..
    } = args;
    let op = args.op()?;
    if parents {
        create_parents(session, &op).await?;
    }
    let (op, reply) = if or_set {
        create_or_set(session, op).await?
    } else {
        let reply = session.client.call(Request::Write(op.clone())).await?;
        (op, reply)
    };
    match session.changed(&op, &reply) {
        Ok(Response::Created { path, .. }) if quiet => session.print(path)?,
        Ok(Response::Created { path, .. }) => session.print(format_args!("Created {path}"))?,
        Ok(_) if quiet => session.print(op.path())?,
        Ok(_) => session.print(format_args!("Set {}", op.path()))?,
        Err(Failure::Refused {
            error: Error::NoNode,
            path,
        }) => {
            let why = format!("{path} does not exist; create it first, or add -p");
            return Err(session.refuse(Error::NoNode, &why));
        }
        Err(failure) => return Err(failure),
    }
    if ephemeral && !session.is_shell() {
        errln!("the znode will be deleted when this command exits; press Ctrl-C to exit");
        tokio::select! {
            () = stopped() => {}
            ended = session.expired() => {
                ended?;
                return Err(ClientError::SessionExpired.into());
            }
        }
    }
    Ok(())
}

pub(crate) async fn put(args: PutArgs, session: &mut Session<'_>) -> Result<(), Failure> {
    let args = Args {
        parents: args.parents,
        or_set: true,
        source: args.source,
        path: args.path,
        data: args.data,
        acl: args.acl,
        ..Args::default()
    };
    run(args, session).await
}

/// Creates the missing parents of a new znode, with its ACL.
async fn create_parents(session: &Session<'_>, op: &Op) -> Result<(), Failure> {
    let Op::Create { path, acl, .. } = op else {
        return Ok(());
    };
    let parent = path::parent(path);
    let found = session.look_up(ReadKind::Exists, parent).await;
    let mut exists = !found.is_err_and(|failure| failure.is(Error::NoNode));
    let mut parents = Parents::new(parent);
    while !exists {
        let error = match session.create_if_missing(parents.path(), acl.clone()).await {
            Ok(()) => None,
            Err(Failure::Refused { error, .. }) => Some(error),
            Err(failure) => return Err(failure),
        };
        exists = parents.advance(error).map_err(|error| Failure::Refused {
            error,
            path: parents.path().to_owned(),
        })?;
    }
    Ok(())
}

/// Creates a znode, or replaces its data if it exists. Returns the operation that was made, with
/// its reply.
async fn create_or_set(session: &Session<'_>, create: Op) -> Result<(Op, Reply), Failure> {
    let Op::Create { path, data, .. } = &create else {
        unreachable!("the caller makes no other operation")
    };
    let set = Op::set_data(path.clone(), data.clone(), -1);
    // A create that fails is logged with all its data, which costs more than a round trip.
    let mut exists =
        create.data_len() > 4 << 10 && session.look_up(ReadKind::Exists, path).await.is_ok();
    loop {
        if !core::mem::take(&mut exists) {
            let reply = session.client.call(Request::Write(create.clone())).await?;
            if !matches!(reply.result, Err(Error::NodeExists)) {
                return Ok((create, reply));
            }
        }
        let reply = session.client.call(Request::Write(set.clone())).await?;
        // Another client may have deleted the znode in between.
        if !matches!(reply.result, Err(Error::NoNode)) {
            return Ok((set, reply));
        }
    }
}
