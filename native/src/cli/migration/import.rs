//! `import`: creates the znodes of an export or a backup, parents first, in atomic batches.
//!
//! A znode appears together with its sequence counter, so that a running application gets no used
//! number. Versions are restored by writing the same values again. Zxids, times and ephemeral
//! znodes cannot be restored, which the final report says. A lost counter or TTL is a failure.

mod batch;
mod catch_up;
mod checks;
mod progress;
mod znode;

use std::path::PathBuf;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Condition, Error, Op, Request};
use otterkeeper_server::os::quoting::inline;
use otterkeeper_server::storage::export_format::{Kind, Line, ZnodeLine};
use serde_json::json;

use self::batch::Batch;
use self::catch_up::catch_up;
use self::progress::{Progress, Tally};
use self::znode::Znode;
use super::export_file::{Contents, ExportFile, below, is_of_system};
use crate::cli::access::quota;
use crate::cli::args::payload::StandardInput;
use crate::cli::args::values::{present_znode, znode};
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::progress::progress;
use crate::cli::console::signals::Signals;
use crate::cli::remote::Session;

/// Create znodes from an export, or bring a subtree back from a backup.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Path under which the znodes are created, instead of their original path.
    #[arg(long, value_name = "PATH", value_parser = znode)]
    to: Option<String>,
    /// Create only the znodes that are missing, and list those that exist. This undoes a deletion
    /// while applications keep running.
    #[arg(long, conflicts_with = "overwrite")]
    keep_existing: bool,
    /// Replace the data and ACLs of existing znodes instead of stopping. Their type, such as
    /// persistent or container, does not change.
    #[arg(long)]
    overwrite: bool,
    /// Import an export even if it is truncated or was modified.
    #[arg(long)]
    unverified: bool,
    /// Succeed even if a sequence counter or a TTL cannot be kept, so that names may repeat, or
    /// znodes may not expire.
    #[arg(long)]
    allow_incomplete: bool,
    /// Let versions start at 0. Restoring them repeats every write, which is slow for znodes that
    /// were changed often.
    #[arg(long)]
    reset_versions: bool,
    /// Check the file, and print how many znodes it would create, keep and replace.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// File written by `export` or `backup`, or `-` for standard input.
    file: PathBuf,
    /// Import only this subtree of the file. A backup needs it.
    #[arg(value_parser = present_znode)]
    path: Option<String>,
    #[arg(skip)]
    checked: Option<(ExportFile, Contents)>,
}

impl Args {
    pub(crate) fn read_input(&mut self, input: StandardInput) -> Result<(), Failure> {
        let mut file = ExportFile::open(&self.file, input)?;
        if let Some(path) = &self.path {
            file = file.subtree(path, self.unverified)?;
        } else if file.is_backup() {
            let why = "this is a backup of the whole tree: name the subtree to bring back, as in \
                       `otterkeeper import FILE /app`";
            return Err(Failure::Usage(why.into()));
        }
        let contents = file.check(self.unverified)?;
        self.checked = Some((file, contents));
        Ok(())
    }
}

/// What becomes of a znode that exists already.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Existing {
    Refuse,
    Keep,
    Overwrite,
}

/// A checked file, and where its znodes go.
struct Import {
    file: ExportFile,
    contents: Contents,
    root: String,
    existing: Existing,
    /// Whether the cluster has [`Op::RaiseCounter`].
    raises_counters: bool,
    allows_incomplete: bool,
    resets_versions: bool,
    /// Whether the data and the ACL of `/` stay as they are.
    keeps_root: bool,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    // Only a `Prepared` command can run.
    let (file, contents) = args.checked.expect("the input has been read");
    let root = args.to.unwrap_or_else(|| contents.root.clone());
    let mut import = Import {
        root,
        existing: match (args.keep_existing, args.overwrite) {
            (true, _) => Existing::Keep,
            (_, true) => Existing::Overwrite,
            _ => Existing::Refuse,
        },
        raises_counters: has_level_7(session).await?,
        allows_incomplete: args.allow_incomplete,
        resets_versions: args.reset_versions,
        keeps_root: false,
        file,
        contents,
    };
    let without_system = import.leaves_system();
    if without_system {
        import.contents.znodes -= import.contents.of_system;
    }
    import.check_file(session)?;
    let (present, ttls_lost) = import.check_cluster(session, args.dry_run).await?;
    import.contents.znodes -= u64::from(import.keeps_root);
    if args.dry_run {
        let new = import.contents.znodes - present;
        let what = if args.keep_existing {
            "kept"
        } else {
            "overwritten"
        };
        let text = format!("{new} znodes would be created, and {present} {what}");
        return session.print_or_json(text, &json!({ "made": new, what: present }));
    }
    let mut done = Progress::default();
    (done.tally.ephemeral, done.tally.ttls_lost) = (import.contents.ephemeral, ttls_lost);
    if without_system {
        done.tally.of_system = import.contents.of_system;
    }
    let outcome = if session.is_shell() {
        // A signal ends the shell.
        import.carry_out(session, &mut done).await
    } else {
        let mut signals = Signals::listen();
        tokio::select! {
            outcome = import.carry_out(session, &mut done) => outcome,
            _ = signals.next() => Err(signals.failure()),
        }
    };
    let tally = done.tally;
    if let Some((_, path)) = done.recreated {
        errln!(
            "warning: znodes such as {} were created again after the file was saved, and may have \
             given out sequence numbers a second time",
            inline(&path)
        );
    }
    let again = if args.overwrite {
        "--overwrite"
    } else {
        "--keep-existing"
    };
    let rest = match tally.made + tally.overwritten {
        0 => "nothing was imported".to_owned(),
        done => format!(
            "{done} of {} znodes were imported before the failure; repeat the command with {again} to continue, although their versions may stay too low",
            import.contents.znodes
        ),
    };
    match outcome {
        Ok(()) if tally.counters_lost > 0 && !args.allow_incomplete => {
            report(session, &tally)?;
            let why = "the znodes were imported, but not all sequence counters, so names may repeat: \
                       repeat this with --keep-existing, as a super user and with room under any \
                       quota, or accept it with --allow-incomplete";
            Err(session.refuse(Error::NoAuth, why))
        }
        Ok(()) if tally.counters_late > 0 && !args.allow_incomplete => {
            report(session, &tally)?;
            let why = "the znodes were imported, but another client may have got used sequence \
                       numbers meanwhile; from feature level 7, that cannot happen";
            Err(session.refuse(Error::NodeExists, why))
        }
        Ok(()) => report(session, &tally),
        Err(Failure::Refused { error, path }) => {
            let why = match error {
                Error::NoAuth => format!(
                    "permission denied by the ACL of {path} or of its parent: authenticate as a super user, for example with --auth token:@FILE"
                ),
                Error::NoNode => format!("another client has deleted {path} or its parent"),
                Error::NodeExists => format!(
                    "another client has just created {path}, which --keep-existing would allow for"
                ),
                error => session.explain(error, &path),
            };
            Err(session.refuse(error, &format!("{why}; {rest}")))
        }
        Err(failure) => {
            errln!(
                "the import stopped early, and its last transaction may have been applied too: {rest}"
            );
            Err(failure)
        }
    }
}

async fn has_level_7(session: &Session<'_>) -> Result<bool, Failure> {
    let probe = Request::Multi(vec![Op::require("/", Condition::Czxid(Index(0)))]);
    let reply = session.call_with_retries(probe).await?;
    Ok(reply.result != Err(Error::Unimplemented))
}

impl Import {
    /// Whether the znodes below `/zookeeper` of a whole tree are skipped, because the tree becomes
    /// part of another one.
    fn leaves_system(&self) -> bool {
        self.contents.root == "/" && self.root != "/"
    }

    async fn carry_out(
        &self,
        session: &mut Session<'_>,
        done: &mut Progress,
    ) -> Result<(), Failure> {
        self.create(session, done).await?;
        catch_up(session, self, done).await?;
        self.set_quotas(session, &mut done.tally).await
    }

    /// Creates the znodes, and replaces data and ACLs of existing ones. Each batch is one
    /// transaction.
    async fn create(&self, session: &Session<'_>, done: &mut Progress) -> Result<(), Failure> {
        let bar = progress(Some(self.contents.znodes), "znodes imported");
        let mut batch = Batch::default();
        for znode in self.znodes()? {
            batch.add(znode?);
            if batch.is_full() {
                bar.inc(batch.len());
                batch.send(session, self, done).await?;
            }
        }
        batch.send(session, self, done).await?;
        bar.finish_and_clear();
        Ok(())
    }

    /// Sets the quotas. If they were set earlier, they would refuse znodes that the other cluster
    /// had.
    async fn set_quotas(
        &self,
        session: &mut Session<'_>,
        tally: &mut Tally,
    ) -> Result<(), Failure> {
        for line in self.file.lines()? {
            if let Line::Quota(line) = line? {
                let path = below(&self.root, &line.quota);
                if self.existing == Existing::Keep && quota::limits(session, &path).await?.is_some()
                {
                    continue;
                }
                quota::replace(session, &path, &line.limits()).await?;
                tally.quotas += 1;
            }
        }
        Ok(())
    }

    /// The znodes of the file at their new paths, except ephemeral ones.
    fn znodes(&self) -> Result<impl Iterator<Item = Result<Znode, Failure>>, Failure> {
        let leaves_system = self.leaves_system();
        let is_kept = move |line: &ZnodeLine| {
            line.kind != Kind::Ephemeral && !(leaves_system && is_of_system(&line.path))
        };
        let znode = move |line: Result<Line, Failure>| match line {
            Ok(Line::Znode(mut line)) if is_kept(&line) => {
                if self.resets_versions {
                    (line.version, line.acl_version) = (0, 0);
                }
                let path = below(&self.root, &line.path);
                Some(Ok(Znode { path, line }))
            }
            Ok(_) => None,
            Err(failure) => Some(Err(failure)),
        };
        Ok(self.file.lines()?.filter_map(znode))
    }
}

fn report(session: &Session<'_>, tally: &Tally) -> Result<(), Failure> {
    let json = serde_json::to_value(tally).map_err(|error| Failure::Output(error.into()))?;
    let mut text = format!(
        "{} znodes created, {} overwritten, {} sequence counters and the versions of {} znodes restored\n\
         not restored: zxids and times, which now reflect this import",
        tally.made, tally.overwritten, tally.counters, tally.versions
    );
    if tally.kept != 0 {
        text.push_str(&format!("\nexisting znodes kept: {}", tally.kept));
    }
    if tally.quotas != 0 {
        text.push_str(&format!("\nquotas set: {}", tally.quotas));
    }
    let lost = [
        (
            tally.ephemeral,
            "ephemeral znodes, which belong to their sessions",
        ),
        (
            tally.of_system,
            "znodes below /zookeeper, which belong only in an import of the whole tree",
        ),
        (
            tally.counters_lost,
            "sequence counters that are too far ahead, or whose znode's ACL or quota allows no further child",
        ),
        (tally.ttls_lost, "TTLs of znodes that existed already"),
        (
            tally.versions_lost,
            "znode versions that are lower than the current ones or too far ahead, or whose znode's ACL does not allow changes",
        ),
    ];
    for (number, what) in lost.into_iter().filter(|(number, _)| *number != 0) {
        text.push_str(&format!("\nnot restored: {number} {what}"));
    }
    session.print_or_json(text, &json)
}
