//! `otterkeeper cluster top`: the busiest clients and paths of all members.

use std::process::ExitCode;

use comfy_table::{Table, presets};
use otterkeeper_api::top::{LONGEST_TOP, Order, Rates, Top};
use otterkeeper_server::diagnosis::clients::{bytes, identities};
use otterkeeper_server::os::quoting::inline;

use super::operator::{Failed, Operator, ask_json};
use crate::cli::console::print::errln;
use crate::cli::console::print::outln;
use crate::cli::remote::Servers;

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    operator: Operator,
    /// What to sort by. By default, a large share of either comes first.
    #[arg(long, value_name = "RATE")]
    by: Option<Rate>,
    /// How many clients and paths to show.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=LONGEST_TOP as i64))]
    limit: u16,
}

#[derive(clap::ValueEnum, Clone, Copy)]
enum Rate {
    Requests,
    Bytes,
}

pub(super) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let order = match args.by {
        None => Order::Either,
        Some(Rate::Requests) => Order::Requests,
        Some(Rate::Bytes) => Order::Bytes,
    };
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let top = match runtime.block_on(fetch(&args.operator.servers, args.limit.into(), order)) {
        Ok(top) => top,
        Err(Failed(code, why)) => return Ok(args.operator.failed(code, &why)),
    };
    let text = if args.operator.json {
        serde_json::to_string(&top)?
    } else {
        tables(&top)
    };
    outln!("{text}");
    for id in &top.missing {
        errln!("warning: member {id} is left out, because it is not responding");
    }
    Ok(ExitCode::SUCCESS)
}

pub(in crate::cli::cluster) async fn fetch(
    servers: &Servers,
    limit: usize,
    order: Order,
) -> Result<Top, Failed> {
    let path = format!("/api/v1/top?limit={limit}&by={}", order.as_str());
    ask_json(servers, "GET", &path).await
}

fn tables(top: &Top) -> String {
    let clients = top.clients.iter().map(|client| {
        let cells = vec![
            client
                .session
                .map_or("-".into(), |session| format!("{:#x}", session.0)),
            client.address.clone(),
            identities(client).unwrap_or_else(|| "-".into()),
            client.member.to_string(),
        ];
        (cells, client.load)
    });
    let paths = top
        .paths
        .iter()
        .map(|busy| (vec![inline(&busy.path)], busy.load));
    let members = top.members.iter().map(|member| {
        (
            vec![member.id.to_string(), member.connections.to_string()],
            member.load,
        )
    });
    let tables = [
        table(&["SESSION", "ADDRESS", "IDENTITY", "MEMBER"], clients),
        table(&["PATH"], paths),
        table(&["MEMBER", "CONNECTIONS"], members),
    ];
    tables.join("\n\n")
}

fn table(heads: &[&str], rows: impl Iterator<Item = (Vec<String>, Rates)>) -> String {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING);
    table.set_header([heads, &["REQUESTS/S", "BYTES/S"]].concat());
    for (mut cells, load) in rows {
        let requests = load.requests_per_second;
        let decimals = usize::from(requests < 10.0);
        cells.extend([format!("{requests:.decimals$}"), bytes(load).to_string()]);
        table.add_row(cells);
    }
    table.trim_fmt()
}
