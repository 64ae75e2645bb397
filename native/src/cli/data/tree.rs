//! `tree`: draws a subtree.

use otterkeeper_client::internal::{Found, Walk};
use otterkeeper_node::base::id::SessionId;
use otterkeeper_node::service::path;
use serde_json::json;

use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::listing::{subtree, whole};
use crate::cli::remote::{Freshness, Session};

/// Show a subtree as a tree diagram, with data sizes.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Show at most this many levels below the znode.
    #[arg(short = 'L', long, value_name = "LEVELS", default_value_t = u32::MAX, hide_default_value = true)]
    depth: u32,
    #[command(flatten)]
    freshness: Freshness,
    /// Root of the subtree.
    #[arg(value_parser = present_znode, default_value = "/")]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let walk = Walk {
        depth: args.depth as usize,
        ..whole(session, args.freshness)
    };
    let found = subtree(session, &args.path, walk).await?;
    let drawn = branches(&found.iter().map(|znode| znode.depth).collect::<Vec<_>>());
    let line = |(znode, branch): (&Found, String)| {
        let name = match znode.depth {
            0 => &znode.path,
            _ => path::name(&znode.path),
        };
        format!("{branch}{name}{}", about(znode))
    };
    session.print_each(found.iter().zip(drawn), line, |(znode, _)| in_json(znode))?;
    let bytes: i64 = found
        .iter()
        .map(|znode| i64::from(znode.stat.data_length))
        .sum();
    let what = if found.len() == 1 { "znode" } else { "znodes" };
    session.print(format_args!(
        "{} {what}, {bytes} bytes of data",
        found.len()
    ))
}

fn in_json(znode: &Found) -> serde_json::Value {
    let owner = znode.stat.ephemeral_owner;
    json!({
        "path": znode.path,
        "data_length": znode.stat.data_length,
        "num_children": znode.stat.num_children,
        "ephemeral_owner": owner.0.to_string(),
    })
}

/// The details shown after a name.
fn about(znode: &Found) -> String {
    let mut text = format!("  {} B", znode.stat.data_length);
    if znode.stat.ephemeral_owner != SessionId(0) {
        text.push_str(", ephemeral");
    }
    if znode.is_closed {
        text.push_str(", no permission to list its children");
    }
    text
}

/// The tree-drawing prefix of each line, given the lines' levels.
fn branches(levels: &[usize]) -> Vec<String> {
    const LINE: &str = "\u{2502}   ";
    const FORK: &str = "\u{251C}\u{2500}\u{2500} ";
    const CORNER: &str = "\u{2514}\u{2500}\u{2500} ";
    // Whether another znode of each level follows, as seen from the last line upwards.
    let mut follows: Vec<bool> = Vec::new();
    let mut lines: Vec<String> = Vec::with_capacity(levels.len());
    for level in levels.iter().rev() {
        follows.resize(level + 1, false);
        let mut line = String::new();
        for outer in follows.iter().take(*level).skip(1) {
            line.push_str(if *outer { LINE } else { "    " });
        }
        if 0 < *level {
            line.push_str(if follows[*level] { FORK } else { CORNER });
        }
        follows[*level] = true;
        lines.push(line);
    }
    lines.reverse();
    lines
}

#[cfg(test)]
mod tests {
    use super::branches;

    #[test]
    fn lines_join_what_belongs_together() {
        let drawn = branches(&[0, 1, 2, 3, 1, 2]);
        let expected = [
            "",
            "\u{251C}\u{2500}\u{2500} ",
            "\u{2502}   \u{2514}\u{2500}\u{2500} ",
            "\u{2502}       \u{2514}\u{2500}\u{2500} ",
            "\u{2514}\u{2500}\u{2500} ",
            "    \u{2514}\u{2500}\u{2500} ",
        ];
        assert_eq!(drawn, expected);
    }
}
