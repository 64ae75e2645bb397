//! `cargo xtask play`: builds the page and opens it, then builds the server and starts three nodes
//! on loopback. It uses the cluster only as its users do, through the ports and the command line.

mod preview;

use core::net::{IpAddr, Ipv4Addr, SocketAddr};
use core::time::Duration;
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, ExitCode, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, anyhow, bail, ensure};
use nix::sys::signal::Signal;
use otterkeeper_rig::ports::free_ports;

use crate::files::{files, fingerprint};
use crate::http::{fetch, get};
use crate::screen::say;
use crate::step::{self, Step, stopped};
use crate::toolchain::{self, Toolchain};
use crate::{install, page, server};

/// How many nodes `otterkeeper dev` starts by itself.
const NODES: u16 = 3;
/// The default port of the first node, and that of the page beside it.
const HTTP_PORT: u16 = 8080;
const PAGE_PORT: u16 = 8079;
const WASM: &str = "/otterkeeper_bg.wasm";
/// How long the cluster may take to elect its first leader.
const START_LIMIT: Duration = Duration::from_secs(60);
/// How long the servers may take to stop by themselves.
const STOP_LIMIT: Duration = Duration::from_secs(15);
/// How many lines of a failed cluster's output are shown.
const LAST_LINES: usize = 30;
const POLL: Duration = Duration::from_millis(100);
/// How often the sources of the page are checked for edits.
const EDIT_POLL: Duration = Duration::from_millis(500);

/// Where the cluster listens, and what happens once it serves.
#[derive(clap::Args)]
pub(crate) struct Options {
    /// Builds the optimised page and server instead of the quick draft; takes more than twice as
    /// long
    #[arg(long)]
    release: bool,
    /// Does not open a browser
    #[arg(long)]
    no_open: bool,
    /// The first node's address for HTTP and WebSocket clients; the other nodes use the next ports
    #[arg(long, value_name = "ADDR", default_value_t = loopback(HTTP_PORT))]
    http: SocketAddr,
    /// The first node's address for ZooKeeper clients; the other nodes use the next ports
    #[arg(long, value_name = "ADDR", default_value_t = loopback(2181))]
    zk: SocketAddr,
    /// The port of the page; 8079 if that is free and --http has port 8080, and any free port
    /// otherwise
    #[arg(long, value_name = "PORT")]
    page_port: Option<u16>,
    /// Writes through each node, reads it back, fetches the page, prints how long the page and the
    /// nodes took, then stops
    #[arg(long)]
    check: bool,
}

/// `cargo xtask play`.
pub(crate) fn play(options: &Options) -> Result<ExitCode> {
    let started = Instant::now();
    let say_ready = |what| {
        say(&format!(
            "ok   {what} ready after {} s",
            started.elapsed().as_secs()
        ))
    };
    check_node_ports(options)?;
    let listener = page_listener(options)?;
    let address = listener.local_addr()?;
    Toolchain::find(toolchain::PAGE)?;
    let built = std::thread::scope(|scope| {
        // A release build embeds the page, so only the draft server can start before that is done.
        let draft = (!options.release).then(|| scope.spawn(|| step::in_background(server::draft)));
        let folder = if options.release {
            page::optimised()
        } else {
            page::draft()
        }?;
        preview::serve_during(listener, &folder, || {
            check_page(address)?;
            say_ready("the playground is");
            say(&format!(
                "     Open http://{address}/ and play. The real nodes follow."
            ));
            if !options.no_open && !options.check {
                open(&format!("http://{address}/"));
            }
            let built = match draft {
                Some(build) => build.join().map_err(|_| anyhow!("the build panicked"))?,
                None => server::release(),
            };
            // Both builds end up in one folder, which the README puts on the PATH.
            server::copy_to(&built?, &crate::target("play"))
        })?
    })?;
    run(options, &built, address, || say_ready("the nodes are"))?;
    Ok(ExitCode::SUCCESS)
}

/// Starts a cluster, writes through each node, reads it back, fetches the page, and stops it. A
/// `release` must also serve the page compressed.
pub(crate) fn check_all(server: &Path, release: bool) -> Result<()> {
    // Two ports for each node, and one for the page.
    let first = free_ports((2 * NODES + 1).into())[0];
    let options = Options {
        release,
        no_open: true,
        http: loopback(first),
        zk: loopback(first + NODES),
        page_port: None,
        check: true,
    };
    run(&options, server, loopback(first + 2 * NODES), || {})
}

/// Fails if a node could not listen, so that nobody learns of it after minutes of building.
fn check_node_ports(options: &Options) -> Result<()> {
    // The listeners stay open until the end, which also detects overlapping port ranges.
    let mut listeners = Vec::new();
    for (flag, first) in [("--http", options.http), ("--zk", options.zk)] {
        ensure!(
            (1..=u16::MAX - (NODES - 1)).contains(&first.port()),
            "{flag} {first} is not the first of {NODES} valid ports"
        );
        for node in 0..NODES {
            listeners.push(listen(after(first, node), flag)?);
        }
    }
    if let Some(port) = options.page_port {
        listen(loopback(port), "--page-port")?;
    }
    Ok(())
}

/// Opens the page's port, which it chooses as `otterkeeper dev` would.
fn page_listener(options: &Options) -> Result<TcpListener> {
    if options.page_port.is_none()
        && options.http.port() == HTTP_PORT
        && let Ok(listener) = TcpListener::bind(loopback(PAGE_PORT))
    {
        return Ok(listener);
    }
    listen(loopback(options.page_port.unwrap_or(0)), "--page-port")
}

fn listen(address: SocketAddr, flag: &str) -> Result<TcpListener> {
    TcpListener::bind(address).map_err(|error| {
        anyhow!(
            "cannot listen on {address}: {error}. Free that port, or choose another with {flag}"
        )
    })
}

fn run(options: &Options, server: &Path, page: SocketAddr, on_ready: impl FnOnce()) -> Result<()> {
    let mut command = Command::new(server);
    command.arg("dev").stdin(Stdio::null());
    command.args([
        "--http",
        &options.http.to_string(),
        "--zk",
        &options.zk.to_string(),
        "--page-port",
        &page.port().to_string(),
    ]);
    let log = crate::target("xtask/three-nodes.log");
    if options.check {
        let file = File::create(&log).context("cannot write a log file")?;
        command.stdout(file.try_clone()?).stderr(file);
    }
    let mut cluster = step::spawn(&mut command)?;
    let outcome = wait_for_leader(options, &mut cluster).and_then(|()| {
        on_ready();
        if options.check {
            check(options, server, page)
        } else {
            show(options, server, page, &mut cluster)
        }
    });
    let end = end(&mut cluster);
    step::reaped(step::pid(&cluster));
    if stopped() && !options.check {
        return Ok(());
    }
    let outcome = outcome.and(end);
    if !options.check {
        return outcome;
    }
    outcome.with_context(|| {
        let output = fs::read_to_string(&log).unwrap_or_default();
        let lines: Vec<&str> = output.lines().collect();
        let last = &lines[lines.len().saturating_sub(LAST_LINES)..];
        format!(
            "the nodes failed; the end of their log:\n{}",
            last.join("\n")
        )
    })
}

/// Prints the addresses, and waits until the cluster is stopped.
fn show(options: &Options, server: &Path, page: SocketAddr, cluster: &mut Child) -> Result<()> {
    let page = format!("http://{page}/");
    say(&format!("\nThe page:                           {page}"));
    for node in 0..NODES {
        say(&format!(
            "Node {}:                             http://{}/",
            node + 1,
            after(options.http, node)
        ));
    }
    let doors: Vec<String> = (0..NODES)
        .map(|node| after(options.zk, node).to_string())
        .collect();
    say(&format!(
        "ZooKeeper clients:                  {}",
        doors.join(",")
    ));
    let folder = server.parent().expect("a file has a folder").display();
    let folder = folder.to_string().replace('\'', r"'\''");
    say(&format!(
        "To use the command line in any terminal:  export PATH='{folder}':\"$PATH\""
    ));
    if !options.release {
        say(
            "\nThis is a quick, unoptimised build, not for benchmarks: use `cargo xtask versus` for those.",
        );
        say("The page is rebuilt when a file in www/ or web/ changes.");
    }
    say("Ctrl-C stops all.");
    if !options.release {
        rebuild_on_edits(cluster)?;
    }
    let status = cluster
        .wait()
        .context("cannot wait for the cluster's process")?;
    ensure!(
        status.success() || stopped(),
        "the cluster exited unexpectedly ({status})"
    );
    Ok(())
}

/// Keeps the draft page up to date until the cluster stops. The servers read it from disk, so they
/// keep running.
fn rebuild_on_edits(cluster: &mut Child) -> Result<()> {
    let sources = || {
        let folders = ["www", "web"].map(|name| files(&crate::root().join(name)));
        fingerprint(&folders.map(Result::unwrap_or_default).concat())
    };
    let mut built = sources();
    while !stopped() && cluster.try_wait()?.is_none() {
        std::thread::sleep(EDIT_POLL);
        let current = sources();
        if current != built {
            built = current;
            match page::draft() {
                Ok(_) => say("The page has been rebuilt. Reload it in the browser."),
                Err(error) => say(&format!("The page is unchanged: {error:#}")),
            }
        }
    }
    Ok(())
}

/// Writes through each node, reads back through the next one, and fetches the page.
fn check(options: &Options, server: &Path, page: SocketAddr) -> Result<()> {
    for node in 0..NODES {
        let (writer, reader) = (
            after(options.http, node),
            after(options.http, (node + 1) % NODES),
        );
        let path = format!("/check-{}", node + 1);
        let ask = |address: SocketAddr, words: &[&str]| {
            let what = format!("{} at {address}", words.join(" "));
            Step::new(&what, server)
                .args(words)
                .args(&["--server", &address.to_string()])
                .quiet()
                .run()
        };
        ask(writer, &["create", &path, "otter"])?;
        // Reads are local; after a sync they see all acknowledged writes.
        ask(reader, &["sync", &path])?;
        let answer = ask(reader, &["get", &path])?;
        ensure!(
            answer.output.contains("otter"),
            "{path} was written through {writer} but is not visible on {reader}"
        );
    }
    let state = fetch(page, "/api/v1/dev").with_context(|| format!("no controls at {page}"))?;
    ensure!(
        state.matches(r#""state":"running""#).count() == usize::from(NODES),
        "the supervisor does not report {NODES} running nodes:\n{state}"
    );
    for node in 0..NODES {
        check_page(after(options.http, node))?;
    }
    let whole = check_page(page)?;
    // The draft is not compressed.
    for encoding in ["gzip", "br"].into_iter().filter(|_| options.release) {
        let accept = ("Accept-Encoding", encoding);
        let (head, packed) = get(page, WASM, &[accept])?.into_parts();
        let header = |name| head.headers.get(name)?.to_str().ok();
        ensure!(
            header("content-encoding") == Some(encoding) && packed.len() < whole / 2,
            "the wasm is not compressed for a client that accepts {encoding}: {head:?}"
        );
        let tag = header("etag").context("the wasm has no ETag")?;
        let status = get(page, WASM, &[accept, ("If-None-Match", tag)])?.status();
        ensure!(
            status == 304,
            "a file that the browser has cached was sent again: HTTP {status}"
        );
    }
    say(
        "ok   every node accepted a write that another one read back; the nodes and their supervisor serve the page",
    );
    Ok(())
}

/// Fetches the page and its module, and returns the module's length.
fn check_page(address: SocketAddr) -> Result<usize> {
    let page = fetch(address, "/").with_context(|| format!("no page at {address}"))?;
    ensure!(
        page.contains("<html"),
        "{address} did not serve the page:\n{page}"
    );
    let module = get(address, WASM, &[])
        .context("the page has no wasm")?
        .into_body();
    ensure!(module.starts_with(b"\0asm"), "{WASM} is not a wasm module");
    Ok(module.len())
}

fn wait_for_leader(options: &Options, cluster: &mut Child) -> Result<()> {
    let started = Instant::now();
    let is_ready = |node| fetch(after(options.http, node), "/readyz").is_ok();
    while !(0..NODES).all(is_ready) {
        if let Some(status) = cluster.try_wait()? {
            bail!(
                "the cluster exited during startup ({status}); is another one using these ports?"
            );
        }
        ensure!(!stopped(), "stopped");
        ensure!(
            started.elapsed() < START_LIMIT,
            "no leader after {} s",
            START_LIMIT.as_secs()
        );
        std::thread::sleep(POLL);
    }
    Ok(())
}

/// Asks the cluster to stop, and kills it after a while.
fn end(cluster: &mut Child) -> Result<()> {
    let started = Instant::now();
    if cluster.try_wait()?.is_none() {
        step::stop(cluster, Signal::SIGTERM);
    }
    while cluster.try_wait()?.is_none() {
        if STOP_LIMIT < started.elapsed() {
            step::stop(cluster, Signal::SIGKILL);
            cluster.wait()?;
            bail!(
                "the cluster did not stop within {} s of SIGTERM",
                STOP_LIMIT.as_secs()
            );
        }
        std::thread::sleep(POLL);
    }
    Ok(())
}

/// Opens `page` if there is a screen and a program that opens pages.
fn open(page: &str) {
    let has_screen = ["DISPLAY", "WAYLAND_DISPLAY"]
        .iter()
        .any(|name| std::env::var_os(name).is_some());
    let program = if cfg!(target_os = "macos") {
        "open"
    } else {
        "xdg-open"
    };
    if (has_screen || cfg!(target_os = "macos")) && install::has(program) {
        // If this fails, the address is still on the screen.
        let _ = Command::new(program)
            .arg(page)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
}

const fn loopback(port: u16) -> SocketAddr {
    SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port)
}

/// The address of the node at offset `nodes` from the first.
fn after(mut first: SocketAddr, nodes: u16) -> SocketAddr {
    first.set_port(first.port() + nodes);
    first
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_taken_port_is_reported_before_anything_is_built() {
        let first = free_ports((2 * NODES).into())[0];
        let options = Options {
            release: false,
            no_open: true,
            http: loopback(first),
            zk: loopback(first + NODES),
            page_port: None,
            check: true,
        };
        let taken = after(options.zk, NODES - 1);
        let _listener = TcpListener::bind(taken).unwrap();
        let error = play(&options).unwrap_err().to_string();
        assert!(
            error.contains(&taken.to_string()) && error.ends_with("--zk"),
            "{error}"
        );
    }
}
