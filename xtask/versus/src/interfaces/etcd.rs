//! Three members of etcd on loopback. They die with this process.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};
use base64::prelude::{BASE64_STANDARD, Engine};
use otterkeeper_rig::member::Member;
use otterkeeper_rig::relay::Relay;
use otterkeeper_rig::wait::wait_until;
use serde_json::Value;
use xtask::install::conda;

use super::connection::Connection;
use crate::ensemble::{Setup, launch, members};

const PUTS_PER_TRANSACTION: usize = 1_000;

pub(super) struct Etcd {
    pub(super) etcdctl: PathBuf,
    /// The clients' port of a follower.
    pub(super) follower: String,
    _members: Vec<Member>,
    _relays: Vec<Relay>,
}

impl Etcd {
    /// Each member serves clients at its `http` address, and the other members at `zk`.
    pub(super) fn start(setup: &Setup) -> Result<Self> {
        let program = conda::program(conda::ETCD)?;
        let mut members = members(&setup.folder.join("etcd"))?;
        let (mut relays, mut urls, mut cluster) = (Vec::new(), Vec::new(), Vec::new());
        for member in &members {
            let open = |distance| Relay::open("127.0.0.1:0", &member.zk, distance / 2);
            let relay = setup.distance.map(open).transpose()?;
            let address = relay.as_ref().map_or(&member.zk, |relay| &relay.address);
            urls.push(format!("http://{address}"));
            cluster.push(format!("{}=http://{address}", member.id));
            relays.extend(relay);
        }
        for (member, url) in members.iter_mut().zip(urls) {
            let mut command = Command::new(&program);
            command.args([
                format!("--name={}", member.id),
                format!("--data-dir={}", member.data.display()),
                format!("--listen-client-urls=http://{}", member.http),
                format!("--advertise-client-urls=http://{}", member.http),
                format!("--listen-peer-urls=http://{}", member.zk),
                format!("--initial-advertise-peer-urls={url}"),
                format!("--initial-cluster={}", cluster.join(",")),
                format!("--max-txn-ops={PUTS_PER_TRANSACTION}"),
            ]);
            launch(member, command)?;
        }
        let roles = || Result::from_iter(members.iter().map(is_follower));
        let roles: Result<Vec<_>> = wait_until("etcd has a leader", roles, Result::is_ok);
        let follower = roles?.iter().position(|is_follower| *is_follower);
        Ok(Self {
            etcdctl: program.with_file_name("etcdctl"),
            follower: members[follower.context("etcd has no follower")?]
                .http
                .clone(),
            _members: members,
            _relays: relays,
        })
    }

    /// Stores a value under the path of each znode.
    pub(super) fn put(&self, znodes: &[(String, i32)], value: &str) -> Result<()> {
        let mut connection = Connection::open(&self.follower)?;
        let value = BASE64_STANDARD.encode(value);
        for batch in znodes.chunks(PUTS_PER_TRANSACTION) {
            let puts = Vec::from_iter(batch.iter().map(|(path, _)| {
                let key = BASE64_STANDARD.encode(path);
                format!(r#"{{"requestPut":{{"key":"{key}","value":"{value}"}}}}"#)
            }));
            let body = format!(r#"{{"success":[{}]}}"#, puts.join(","));
            connection.ask("POST /v3/kv/txn", &body)?;
        }
        Ok(())
    }
}

fn is_follower(member: &Member) -> Result<bool> {
    let status = Connection::open(&member.http)?.ask("POST /v3/maintenance/status", "{}")?;
    let status: Value = serde_json::from_slice(&status)?;
    let leader = status.get("leader").context("there is no leader")?;
    Ok(*leader != status["header"]["member_id"])
}
