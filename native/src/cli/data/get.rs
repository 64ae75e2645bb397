//! `get`: prints the data of a znode.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use core::fmt::Write;

use otterkeeper_node::request::{Read, ReadKind, Request, Response};

use crate::cli::args::payload::is_text;
use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::console::terminal::print_error;
use crate::cli::remote::{Freshness, Session};

/// Print the data of a znode.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also print the znode's metadata (Stat).
    #[arg(short = 's', long)]
    stat: bool,
    /// Wait for the data to change, print the event and exit. In the shell, set a one-time watch
    /// instead.
    #[arg(short = 'w', long)]
    watch: bool,
    /// Fail instead of reading stale data if there is no leader.
    #[arg(long, conflicts_with_all = ["watch", "local"])]
    latest: bool,
    #[command(flatten)]
    freshness: Freshness,
    /// Print the data in base64.
    #[arg(short = 'b', long, conflicts_with_all = ["hex", "raw"])]
    base64: bool,
    /// Print the data as a hex dump.
    #[arg(short = 'x', long, conflicts_with = "raw")]
    hex: bool,
    /// Print the data without a trailing newline.
    #[arg(long, conflicts_with = "stat")]
    raw: bool,
    #[arg(value_parser = present_znode)]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let response = if args.latest {
        let read = Read::new(ReadKind::Data, &args.path);
        session.request(&args.path, Request::Latest(read)).await?
    } else {
        session
            .read_as(ReadKind::Data, &args.path, args.watch, args.freshness)
            .await?
    };
    if let Response::Data { data, stat } = response {
        let data = data.as_deref().unwrap_or_default();
        if args.base64 {
            session.print(BASE64.encode(data))?;
        } else if args.hex {
            session.print_bytes(dump(data).as_bytes())?;
        } else if args.raw {
            session.print_raw(data)?;
        } else {
            print_data(session, data, "use -x, -b or --raw")?;
        }
        if args.stat {
            session.print_stat(&stat)?;
        }
    }
    session.await_watch(args.watch).await
}

/// Prints data and a line end. A terminal gets this advice instead of binary data.
pub(crate) fn print_data(session: &Session<'_>, data: &[u8], advice: &str) -> Result<(), Failure> {
    if session.shows_text() && !is_text(data) {
        print_error(&format!(
            "the data is binary and could garble your terminal; {advice}"
        ));
        return Err(Failure::Reported(1));
    }
    session.print_bytes(data)?;
    session.print("")
}

/// A hex dump with sixteen bytes per line: offset, bytes and printable characters.
fn dump(data: &[u8]) -> String {
    let mut text = String::new();
    for (number, line) in data.chunks(16).enumerate() {
        let hex: Vec<String> = line.iter().map(|byte| format!("{byte:02x}")).collect();
        let letter = |byte: &u8| match byte {
            b' '..=b'~' => char::from(*byte),
            _ => '.',
        };
        let letters: String = line.iter().map(letter).collect();
        // Writing to a String cannot fail.
        let _ = writeln!(
            text,
            "{:08x}  {:<47}  {letters}",
            number * 16,
            hex.join(" ")
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::dump;

    #[test]
    fn a_dump_shows_bytes_and_letters() {
        let lines = dump(b"otters sleep in rafts\n");
        let expected = "00000000  6f 74 74 65 72 73 20 73 6c 65 65 70 20 69 6e 20  otters sleep in \n\
                        00000010  72 61 66 74 73 0a                                rafts.\n";
        assert_eq!(lines, expected);
    }
}
