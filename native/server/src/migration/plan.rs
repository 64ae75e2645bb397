//! Assesses ZooKeeper's files. `serve --check`, the swap and `import-zookeeper` all act on this one
//! verdict.

use anyhow::{anyhow, bail};
use indicatif::ProgressBar;
use otterkeeper_node::lifecycle::Position;

use super::directory::{Found, Server};

pub struct Plan<'a> {
    /// The last position in the newest files.
    pub(crate) position: Position,
    /// The newest state that can be read, and whose it is.
    pub source: anyhow::Result<(&'a Server, Found)>,
    /// Why that state may lack acknowledged writes. An import then needs consent.
    pub doubts: Vec<String>,
    pub notes: Vec<String>,
}

/// Reads the server with the newest state. If its files are damaged, the next newest is used.
///
/// # Errors
/// If damage hides how far each of the servers got.
pub fn plan<'a>(servers: &'a [Server], bar: &ProgressBar) -> anyhow::Result<Plan<'a>> {
    let (mut known, mut doubts, mut notes) = (Vec::new(), Vec::new(), Vec::new());
    for server in servers {
        match server.position(bar, &mut doubts) {
            Ok(position) => known.push((position, server)),
            Err(error) if servers.len() > 1 => doubts.push(format!("{error:#}")),
            Err(error) => return Err(error),
        }
    }
    known.sort_by_key(|(position, _)| core::cmp::Reverse(*position));
    let Some(&(position, _)) = known.first() else {
        bail!("no server can be imported: {}", doubts.join("; "))
    };
    if known.len() > 1 {
        notes.extend(known.iter().map(|(at, server)| {
            format!("{} ends at zxid {:#x}", server.directory.display(), at.zxid)
        }));
    }
    let mut damage = Vec::new();
    let source = known.into_iter().find_map(|(_, server)| {
        let note = |error| {
            damage.push(format!(
                "{} is damaged: {error:#}",
                server.directory.display()
            ))
        };
        Some((server, server.read(bar).map_err(note).ok()?))
    });
    let source = source.ok_or_else(|| anyhow!(damage.join("; ")));
    if let Ok((_, found)) = &source {
        notes.extend(damage.into_iter().chain(found.remarks.clone()));
        doubts.extend(found.doubt.clone());
        let (end, read) = (position.zxid, found.tree.zxid());
        if read < end {
            doubts.push(format!(
                "the files end at zxid {end:#x}, but can be read only up to {read:#x}"
            ));
        }
    }
    Ok(Plan {
        position,
        source,
        doubts,
        notes,
    })
}

/// The refusal of an import that needs consent.
#[must_use]
pub fn needs_consent(doubts: &[String]) -> String {
    format!(
        "acknowledged writes may be missing: {}. Pass --allow-incomplete to go ahead anyway",
        doubts.join("; ")
    )
}
