//! Asks a server for its mode with the four-letter word `srvr`.

use core::time::Duration;
use std::io;

use anyhow::Context;
use otterkeeper_client::{Tls, dial};
use otterkeeper_server::settings::control::StatusPort;
use otterkeeper_server::settings::{Settings, ZooCfg};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;

use super::layout::{Layout, surroundings};
use crate::cli::console::print::{errln, outln};
use crate::cli::remote::protection::Access;

const LIMIT: Duration = Duration::from_secs(10);
/// The read limit, which is more than any reply to `srvr`.
const ANSWER_BYTES: u64 = 16 << 10;

/// Returns whether the server is serving.
pub(super) fn show(layout: &Layout, access: Access) -> anyhow::Result<bool> {
    let around = surroundings();
    let saved = layout.saved().map(|(_, settings)| settings);
    let at = match &saved {
        Some(settings) => StatusPort::of(settings),
        None => StatusPort::read(&layout.zoo_cfg, &around)?,
    };
    let Some(at) = at else {
        outln!("Unable to find either secure or unsecure client port in any configs. Terminating.");
        return Ok(false);
    };
    let address = at.address();
    let StatusPort {
        host,
        port,
        is_secure,
    } = at;
    outln!("Client port found: {port}. Client address: {host}. Client SSL: {is_secure}.");
    let mut tls = None;
    if is_secure {
        let own = match saved {
            Some(settings) => settings,
            None => Settings::default().over_zoo_cfg(&ZooCfg::place(&layout.zoo_cfg, &around)?),
        };
        tls = Some(access.or_those_of(&own).tls().unwrap_or_default());
    }
    let asked = async { timeout(LIMIT, mode(&address, tls.as_ref())).await };
    let answer = tokio::runtime::LocalRuntime::new()?.block_on(asked);
    match answer
        .context("timed out waiting for a reply")
        .and_then(|mode| Ok(mode?))
    {
        Ok(mode) => {
            outln!("{mode}");
            Ok(true)
        }
        Err(cause) => {
            errln!("{address}: {cause}");
            outln!("Error contacting service. It is probably not running.");
            Ok(false)
        }
    }
}

/// The line with the mode. Any other answer is the error.
async fn mode(address: &str, tls: Option<&Tls>) -> io::Result<String> {
    let mut stream = dial(address, tls).await?;
    stream.write_all(b"srvr").await?;
    stream.flush().await?;
    let mut lines = BufReader::new(stream.take(ANSWER_BYTES)).lines();
    let mut last = "the connection was closed without a reply".to_owned();
    while let Some(line) = lines.next_line().await? {
        if line.starts_with("Mode: ") {
            return Ok(line);
        }
        last = line;
    }
    Err(io::Error::other(last))
}
