//! Prepares the znodes of a load.

use core::time::Duration;

use anyhow::{Context, bail};

use super::Args;
use super::link::Link;
use super::paths::Paths;
use super::server::Server;
use super::wire::{Session, Template};

/// The longest wait for a reply.
const SILENCE: Duration = Duration::from_secs(10);
/// The number of outstanding requests.
const WINDOW: u32 = 100;
const BAD_ARGUMENTS: i32 = -8;
const NO_NODE: i32 = -101;
const NODE_EXISTS: i32 = -110;

/// Creates the znodes, then waits until every server has them, so that no read fails.
pub(super) fn run(args: &Args, servers: &[Server], value: &[u8]) -> anyhow::Result<()> {
    if args.paths.is_none() {
        create(args, &servers[0], value)?;
    }
    catch_up(servers)
}

/// Waits until every server has all earlier writes.
pub(super) fn catch_up(servers: &[Server]) -> anyhow::Result<()> {
    for server in servers {
        let mut link = open(server)?;
        let code = link.call(&Template::sync(), b"/", 0)?;
        link.close();
        if code != 0 {
            bail!(
                "{} did not catch up with its leader: error {code}",
                server.name
            );
        }
    }
    Ok(())
}

/// Fails if none of the paths exists, because the load would then measure only errors.
pub(super) fn find_any(paths: &mut Paths, server: &Server) -> anyhow::Result<()> {
    let mut link = open(server)?;
    let read = Template::get_data();
    let count = paths.count();
    let mut is_found = false;
    for first in (0..count).step_by(WINDOW as usize) {
        let window = first..count.min(first + WINDOW);
        for key in window.clone() {
            link.queue(&read, paths.next(key), 0);
        }
        for _ in window {
            is_found |= !matches!(link.answer()?, NO_NODE | BAD_ARGUMENTS);
        }
        if is_found {
            break;
        }
    }
    link.close();
    paths.rewind();
    if !is_found {
        // The quotes show trailing spaces.
        let first = String::from_utf8_lossy(paths.next(0));
        bail!(
            "none of the paths exists on {}: the first is {first:?}",
            server.name
        );
    }
    Ok(())
}

pub(super) fn check_root(root: &str) -> anyhow::Result<()> {
    if !root.starts_with('/') || root.ends_with('/') {
        bail!("--root {root} must start with a slash and must not end with one");
    }
    Ok(())
}

fn create(args: &Args, server: &Server, value: &[u8]) -> anyhow::Result<()> {
    check_root(&args.root)?;
    let (mut link, mut keys) = (open(server)?, args.keys());
    let churn_root = args.churn.then(|| keys.churn_root(std::process::id()));
    for parent in [&args.root].into_iter().chain(&churn_root) {
        let parent = parent.as_bytes();
        check(parent, link.call(&args.create(b""), parent, 0)?)?;
    }
    let (create, write) = (args.create(value), args.write(value));
    let missing = if args.reuse { 0 } else { args.keys };
    for first in (0..missing).step_by(WINDOW as usize) {
        let window = first..args.keys.min(first + WINDOW);
        for key in window.clone() {
            link.queue(&create, keys.path(key), 0);
        }
        // An earlier run may have left values of another size.
        let mut earlier = Vec::new();
        for key in window {
            match link.answer()? {
                NODE_EXISTS if args.reads > 0 => earlier.push(key),
                code => check(keys.path(key), code)?,
            }
        }
        for &key in &earlier {
            link.queue(&write, keys.path(key), 0);
        }
        for key in earlier {
            check(keys.path(key), link.answer()?)?;
        }
    }
    link.close();
    Ok(())
}

pub(super) fn check(path: &[u8], code: i32) -> anyhow::Result<()> {
    if !matches!(code, 0 | NODE_EXISTS) {
        let path = String::from_utf8_lossy(path);
        bail!("the server refused to write {path}: error {code}");
    }
    Ok(())
}

pub(super) fn open(server: &Server) -> anyhow::Result<Link> {
    Link::open(server, Session::default(), SILENCE).with_context(|| {
        format!(
            "cannot open a session at {}: check that a server is listening there for ZooKeeper \
             clients and has a leader, or specify one with --zk",
            server.name
        )
    })
}
