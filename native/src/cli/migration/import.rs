//! `import`: creates the znodes in a file of `export`, parents first, in atomic batches. Existing
//! znodes stop the import unless `--overwrite` is given.
//!
//! The import restores versions by writing the same values again, and sequence counters by creating
//! and deleting children. Zxids, times and ephemeral znodes cannot be restored, which the final
//! report says. A counter or a TTL that cannot be restored is a failure.

mod batch;
mod catch_up;
mod checks;

use std::path::PathBuf;

use otterkeeper_node::request::Error;
use otterkeeper_server::storage::export_format::{Kind, Line, ZnodeLine};
use serde_json::json;

use self::batch::{Batch, Tally, Znode};
use self::catch_up::catch_up;
use super::export_file::{Contents, ExportFile, below, is_of_system};
use crate::cli::access::quota;
use crate::cli::args::payload::StandardInput;
use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::progress::progress;
use crate::cli::console::signals::Signals;
use crate::cli::remote::Session;

/// Create znodes from a file written by `export`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Path under which the znodes are created, instead of their original path.
    #[arg(long, value_name = "PATH", value_parser = znode)]
    to: Option<String>,
    /// Replace the data and ACLs of existing znodes instead of stopping. Their type, such as
    /// persistent or container, does not change.
    #[arg(long)]
    overwrite: bool,
    /// Import the file even if it is truncated or was modified after the export.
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
    /// Check the file, and print how many znodes it would create and replace.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// File written by `export`, or `-` for standard input.
    file: PathBuf,
    #[arg(skip)]
    checked: Option<(ExportFile, Contents)>,
}

impl Args {
    pub(crate) fn read_input(&mut self, input: StandardInput) -> Result<(), Failure> {
        let file = ExportFile::open(&self.file, input)?;
        let contents = file.check(self.unverified)?;
        self.checked = Some((file, contents));
        Ok(())
    }
}

/// A checked file, and where its znodes go.
struct Import {
    file: ExportFile,
    contents: Contents,
    root: String,
    overwrite: bool,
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
        overwrite: args.overwrite,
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
    let (present, ttls_lost) = import.check_cluster(session).await?;
    import.contents.znodes -= u64::from(import.keeps_root);
    if args.dry_run {
        let new = import.contents.znodes - present;
        let text = format!("{new} znodes would be created, and {present} overwritten");
        return session.print_or_json(text, &json!({ "made": new, "overwritten": present }));
    }
    let mut tally = Tally {
        ephemeral: import.contents.ephemeral,
        ttls_lost,
        of_system: if without_system {
            import.contents.of_system
        } else {
            0
        },
        ..Tally::default()
    };
    let outcome = if session.is_shell() {
        // A signal ends the shell.
        import.carry_out(session, &mut tally).await
    } else {
        let mut signals = Signals::listen();
        tokio::select! {
            outcome = import.carry_out(session, &mut tally) => outcome,
            _ = signals.next() => Err(signals.failure()),
        }
    };
    let done = tally.made + tally.overwritten;
    let rest = match done {
        0 => "nothing was imported".to_owned(),
        _ => format!(
            "{done} of {} znodes were imported before the failure; repeat the command with --overwrite to continue",
            import.contents.znodes
        ),
    };
    match outcome {
        Ok(()) if tally.counters_lost > 0 && !args.allow_incomplete => {
            report(session, &tally)?;
            let why = "the znodes were imported, but not all sequence counters, so names may repeat: \
                       repeat this with --overwrite, as a super user and with room under any \
                       quota, or accept it with --allow-incomplete";
            Err(session.refuse(Error::NoAuth, why))
        }
        Ok(()) => report(session, &tally),
        Err(Failure::Refused { error, path }) => {
            let why = match error {
                Error::NoAuth => format!(
                    "permission denied by the ACL of {path} or of its parent: authenticate as a super user with --auth"
                ),
                Error::NoNode => format!("the parent of {path} does not exist"),
                error => session.explain(error, &path),
            };
            Err(session.refuse(error, &format!("{why}; {rest}")))
        }
        Err(failure) => {
            errln!("the import stopped early: {rest}");
            Err(failure)
        }
    }
}

impl Import {
    /// Whether the znodes below `/zookeeper` of a whole tree are skipped, because the tree becomes
    /// part of another one.
    fn leaves_system(&self) -> bool {
        self.contents.root == "/" && self.root != "/"
    }

    async fn carry_out(&self, session: &mut Session<'_>, tally: &mut Tally) -> Result<(), Failure> {
        self.create(session, tally).await?;
        catch_up(session, self, tally).await?;
        self.set_quotas(session, tally).await
    }

    /// Creates the znodes, and replaces data and ACLs of existing ones. Each batch is one
    /// transaction.
    async fn create(&self, session: &Session<'_>, tally: &mut Tally) -> Result<(), Failure> {
        let bar = progress(Some(self.contents.znodes), "znodes imported");
        let mut batch = Batch::default();
        for znode in self.znodes()? {
            let znode = znode?;
            if znode.path != "/" || !self.keeps_root {
                batch.add(znode);
            }
            if batch.is_full() {
                bar.inc(batch.len());
                batch.send(session, self.overwrite, tally).await?;
            }
        }
        batch.send(session, self.overwrite, tally).await?;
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
    if tally.quotas != 0 {
        text.push_str(&format!("\nquotas set: {}", tally.quotas));
    }
    let lost = [
        (
            tally.ephemeral,
            "ephemeral znodes, which belong to sessions of the other cluster",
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
