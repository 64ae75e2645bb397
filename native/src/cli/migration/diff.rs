//! `diff`: compares two subtrees, or one with an export or a backup.

use core::hash::BuildHasher;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::RandomState;
use std::io::{BufWriter, Write};
use std::path::Path;

use otterkeeper_node::service::acl;
use otterkeeper_server::os::quoting::without_line_ends;
use otterkeeper_server::storage::export_format::{Line, ZnodeLine};
use serde_json::json;
use similar::TextDiff;

use super::export::lines_of;
use super::export_file::{ExportFile, below, unwritable};
use crate::cli::args::payload::StandardInput;
use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::remote::Session;

/// Compare the data, ACLs and types of the znodes in two subtrees. The exit code is 1 if they
/// differ.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Root of a subtree.
    #[arg(value_parser = present_znode)]
    path: String,
    /// What to compare it with: the root of another subtree (starting with a slash), an export, a
    /// backup that has the same path, or `-` for standard input.
    #[arg(value_name = "PATH|FILE")]
    other: String,
    /// `other`, if it is a file.
    #[arg(skip)]
    in_file: Option<ExportFile>,
}

impl Args {
    pub(crate) fn read_input(&mut self, input: StandardInput) -> Result<(), Failure> {
        if !self.other.starts_with('/') {
            let mut file = ExportFile::open(Path::new(&self.other), input)?;
            if file.is_backup() {
                file = file.subtree(&self.path, false)?;
            }
            file.check(false)?;
            self.in_file = Some(file);
        }
        Ok(())
    }
}

/// Znodes by their paths below the root.
type Znodes = BTreeMap<String, ZnodeLine>;

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let Args {
        path,
        other,
        in_file,
    } = args;
    let old = of_cluster(session, &path).await?;
    let new = match in_file {
        None => of_cluster(session, &present_znode(&other).map_err(Failure::Usage)?)
            .await
            .inspect_err(|_| {
                if Path::new(&other).is_file() {
                    errln!("a path with a leading slash names a znode: pass a file as `- < FILE`");
                }
            })?,
        Some(file) => file,
    };
    let (old, new) = differing(&old, &new)?;
    let mut differ = false;
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    for name in names {
        let (one, two) = (below(&path, name), below(&other, name));
        let (what, text) = match (old.get(name), new.get(name)) {
            (Some(_), None) => ("removed", format!("only in {path}: {one}")),
            (None, Some(_)) => ("added", format!("only in {other}: {two}")),
            (Some(old), Some(new)) => match difference((&one, old), (&two, new)) {
                Some(text) => ("changed", text),
                None => continue,
            },
            (None, None) => continue,
        };
        differ = true;
        session.print_or_json(text, &json!({ "path": name, "what": what }))?;
    }
    if differ {
        Err(Failure::Reported(1))
    } else {
        Ok(())
    }
}

async fn of_cluster(session: &Session<'_>, root: &str) -> Result<ExportFile, Failure> {
    let file = tempfile::tempfile().map_err(unwritable)?;
    let mut out = BufWriter::new(&file);
    match lines_of(session, root, &mut out).await {
        Err(Failure::Output(error)) => return Err(unwritable(error)),
        outcome => outcome?,
    };
    out.flush().map_err(unwritable)?;
    drop(out);
    Ok(ExportFile::of(format!("the export of {root}"), file))
}

/// The znodes of each side that the other lacks, or has differently. Of all the others, only a path
/// and a hash are ever in memory.
fn differing(old: &ExportFile, new: &ExportFile) -> Result<(Znodes, Znodes), Failure> {
    let keys = RandomState::new();
    let hash = |znode: &ZnodeLine| {
        let kind = (znode.kind as u8, znode.ttl_ms);
        keys.hash_one((&znode.text, &znode.base64, kind, acl::text(&znode.acl)))
    };
    let mut unmatched = BTreeMap::new();
    for_each_znode(old, |znode| {
        unmatched.insert(znode.path.clone(), hash(&znode));
    })?;
    let (mut of_old, mut of_new) = (Znodes::new(), Znodes::new());
    for_each_znode(new, |znode| {
        if unmatched.get(&znode.path) == Some(&hash(&znode)) {
            unmatched.remove(&znode.path);
        } else {
            of_new.insert(znode.path.clone(), znode);
        }
    })?;
    if !unmatched.is_empty() {
        for_each_znode(old, |znode| {
            if unmatched.contains_key(&znode.path) {
                of_old.insert(znode.path.clone(), znode);
            }
        })?;
    }
    Ok((of_old, of_new))
}

fn for_each_znode(file: &ExportFile, mut each: impl FnMut(ZnodeLine)) -> Result<(), Failure> {
    for line in file.lines()? {
        if let Line::Znode(znode) = line? {
            each(*znode);
        }
    }
    Ok(())
}

/// How two znodes differ; `None` if they do not.
fn difference(old: (&str, &ZnodeLine), new: (&str, &ZnodeLine)) -> Option<String> {
    let ((old_name, old), (new_name, new)) = (old, new);
    let mut lines = Vec::new();
    if (&old.text, &old.base64) != (&new.text, &new.base64) {
        lines.push(match (&old.text, &new.text) {
            (Some(old), Some(new)) => {
                let diff = TextDiff::from_lines(old, new);
                let text = diff.unified_diff().header(old_name, new_name).to_string();
                text.trim_end().to_owned()
            }
            _ => format!("{old_name} and {new_name} have different data"),
        });
    }
    if (old.kind, old.ttl_ms) != (new.kind, new.ttl_ms) {
        lines.push(format!(
            "{old_name} is {:?}, and {new_name} is {:?}",
            old.kind, new.kind
        ));
    }
    if old.acl != new.acl {
        lines.push(format!(
            "the ACL of {old_name} is {}, and that of {new_name} is {}",
            without_line_ends(&acl::text(&old.acl)),
            without_line_ends(&acl::text(&new.acl))
        ));
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::request::{Acl, CreateMode, Stat};

    use super::*;

    #[test]
    fn only_what_differs_is_shown() {
        let znode = |data: &[u8], mode| {
            ZnodeLine::new("a", Some(data), vec![Acl::open()], mode, &Stat::default())
        };
        let check = |old: &ZnodeLine, new: &ZnodeLine, expected: Option<&str>| {
            let text = difference(("/x/a", old), ("/y/a", new));
            assert_eq!(text.as_deref(), expected);
        };
        let (one, two) = (b"otter\nseal\n", b"otter\nwalrus\n");
        let plain = znode(one, CreateMode::Persistent);
        check(&plain, &plain, None);
        check(
            &plain,
            &znode(two, CreateMode::Persistent),
            Some("--- /x/a\n+++ /y/a\n@@ -1,2 +1,2 @@\n otter\n-seal\n+walrus"),
        );
        check(
            &plain,
            &znode(b"\xFF", CreateMode::Persistent),
            Some("/x/a and /y/a have different data"),
        );
        check(
            &plain,
            &znode(one, CreateMode::Container),
            Some("/x/a is Persistent, and /y/a is Container"),
        );
    }
}
