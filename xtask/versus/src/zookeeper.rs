//! Starts ZooKeeper.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Result;
use otterkeeper_rig::member::Member;
use otterkeeper_rig::zookeeper::java;
use xtask::install::zookeeper::jars;

/// The command that runs a member among these `server.N` lines. Settings are ZooKeeper's defaults,
/// except for the limit on connections, `mntr`, and the admin server, which is not measured.
/// `tls` is the folder of the certificates, and the secure port.
pub(super) fn command(
    member: &Member,
    servers: &str,
    tls: Option<(&Path, u16)>,
    heap_gib: u32,
) -> Result<Command> {
    let mut config =
        format!("tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\n{servers}");
    config += "4lw.commands.whitelist=isro,mntr,srvr\n";
    if let Some((certificates, port)) = tls {
        let read = |name| fs::read_to_string(certificates.join(name));
        let store = member.data.with_extension("pem");
        fs::write(&store, read("server-key.pem")? + &read("server.pem")?)?;
        config += &format!(
            "secureClientPort={port}\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location={}\nssl.clientAuth=none\n\
             serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n",
            store.display()
        );
    }
    let java = java(&format!("{}/*", jars().display()), &format!("{heap_gib}g"));
    Ok(member.zookeeper(java, &config))
}
