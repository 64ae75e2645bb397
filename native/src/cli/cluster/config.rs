//! `config`: shows the members in ZooKeeper's format.

use otterkeeper_node::request::{ReadKind, Response};
use otterkeeper_node::service::path;

use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Print the members of the cluster in the format of /zookeeper/config.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Print only the version and the client addresses.
    #[arg(short = 'c', long)]
    clients: bool,
    /// Wait for the next change, print it and exit. In the shell: report the next change.
    #[arg(short = 'w', long)]
    watch: bool,
    /// Also print the Stat of /zookeeper/config.
    #[arg(short = 's', long)]
    stat: bool,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let read = session.read(ReadKind::Data, path::CONFIG, args.watch);
    if let Response::Data { data, stat } = read.await? {
        let data = data.unwrap_or_default();
        let text = String::from_utf8_lossy(&data);
        if args.clients {
            session.print(clients(&text))?
        } else {
            session.print(&text)?
        }
        if args.stat {
            session.print_stat(&stat)?;
        }
    }
    session.await_watch(args.watch).await
}

/// `100000000 host:2181,other:2181` for lines such as `server.1=host:2888:3888:participant;2181`.
fn clients(text: &str) -> String {
    let mut version = "0";
    let mut addresses = Vec::new();
    for (key, value) in text.lines().filter_map(|line| line.split_once('=')) {
        if key == "version" {
            version = value;
        } else if key.starts_with("server.")
            && let Some((peers, client)) = value.split_once(';')
        {
            let host = match peers.find(']') {
                Some(end) => &peers[..=end],
                None => peers.split(':').next().unwrap_or_default(),
            };
            addresses.push(if client.contains(':') {
                client.to_owned()
            } else {
                format!("{host}:{client}")
            });
        }
    }
    format!("{version} {}", addresses.join(","))
}

#[cfg(test)]
mod tests {
    use super::clients;

    #[test]
    fn addresses_for_clients() {
        let text = "server.1=a:1:2:participant;2181\nserver.2=b:1:2:observer;0.0.0.0:2182\n\
                    server.3=[::1]:1:2:participant;2183\nserver.4=d:1:2:participant\nversion=7";
        assert_eq!(clients(text), "7 a:2181,0.0.0.0:2182,[::1]:2183");
    }
}
