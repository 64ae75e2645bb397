//! The plan that `serve --check` prints: where the data comes from, and who can reach it.

use core::time::Duration;

use anyhow::bail;
use otterkeeper_node::lifecycle::Report;
use otterkeeper_node::request::Acl;
use otterkeeper_node::service::acl;

use crate::member::start::{Start, wants_local_token};
use crate::migration::probe::{ClientPort, Served};
use crate::os::address::port_of;
use crate::security::ClientCertificates;
use crate::settings::{Running, Setup};
use crate::storage::identity::Identity;

/// The maximum difference between two znode counts of the same tree, because versions have
/// different system znodes.
const SYSTEM_ZNODES: u64 = 4;

/// How long the server gets to finish the writes that are in flight.
const PAUSE: Duration = Duration::from_millis(500);

const LONGER_SESSIONS: &str = "a dead client's session and ephemeral znodes last a third longer \
    than its timeout; if that matters, as for BookKeeper, set session-max-ms to 70 % of it";

const WAY_BACK_FROM_3_4: &str = "the way back needs ZooKeeper 3.5 or later: `otterkeeper export` \
    does not support 3.4";

#[derive(Default)]
pub(super) struct Preview {
    pub(super) plan: Vec<String>,
    pub(super) differences: Vec<String>,
    /// What does not affect this deployment.
    pub(super) details: Vec<String>,
    /// ZooKeeper's answer to `srvr`, if the files match it.
    pub(super) confirmed: Option<Served>,
    /// The last zxid in the files.
    pub(super) zxid: u64,
    config_acl: Option<Vec<Acl>>,
    has_hard_quotas: bool,
}

impl Preview {
    pub(super) fn new(
        server: &Setup,
        mut start: Start,
        port: Option<&ClientPort>,
        running: Option<&Running>,
    ) -> anyhow::Result<Self> {
        let is_swap = start.is_swap();
        let mut preview = Self::default();
        preview.plan = data(server, &mut start, port, &mut preview)?;
        preview.plan.extend([
            format!(
                "listens on {}",
                Vec::from_iter(addresses(server)).join("; on ")
            ),
            clients(server),
            administrators(server, preview.config_acl.take()),
        ]);
        let old = start.predecessor;
        let (mut major, mut minor) = (old.differences, old.minor_differences);
        if is_swap {
            major.insert(0, LONGER_SESSIONS.into());
            major.extend(running.and_then(|running| closing_ports(server, running)));
            if let Some([3, ..5, _]) = port.and_then(ClientPort::version) {
                preview.plan.push(WAY_BACK_FROM_3_4.into());
            }
        }
        if old.ignores_quotas {
            let list = if preview.has_hard_quotas {
                &mut major
            } else {
                &mut minor
            };
            list.push("hard quotas are enforced".into());
        }
        let announce = |how: String| format!("will differ: {how}");
        preview.differences.extend(major.into_iter().map(announce));
        preview.details.extend(minor.into_iter().map(announce));
        Ok(preview)
    }
}

fn data(
    server: &Setup,
    start: &mut Start,
    port: Option<&ClientPort>,
    preview: &mut Preview,
) -> anyhow::Result<Vec<String>> {
    let ask = || port.and_then(ClientPort::served);
    if start.has_cluster {
        let mut lines = vec![format!(
            "will use its own data in {}",
            server.data.display()
        )];
        lines.extend(ask().map(|answer| {
            format!(
                "warning: another server on its client port has {}, which will not be imported \
         unless you move that directory aside",
                describe(answer)
            )
        }));
        return Ok(lines);
    }
    if server.joins && !server.is_learner || server.cluster_id.is_some() {
        return Ok(vec![
            "will start empty, and wait to be added to a cluster".into(),
        ]);
    }
    let mut retries = 3;
    loop {
        // The server's own files cannot be behind its first answer, or ahead of a later one.
        let before = ask();
        let Some(survey) = start.survey(server)? else {
            return match &start.settings.stray_data {
                None if start.settings.needs_init => Ok(vec![
                    "will start empty, and wait to be added, or for `otterkeeper cluster init`"
                        .into(),
                ]),
                None => Ok(vec!["will start empty".into()]),
                Some(advice) if server.members.len() == 1 && !server.joins => bail!("{advice}"),
                Some(advice) => Ok(vec![format!("will wait to be added: {advice}")]),
            };
        };
        if let Report::Unknown(why) = &survey.report {
            bail!("ZooKeeper's data cannot be imported: {why}");
        }
        if let Some(excess) = &survey.excess {
            bail!("{excess}");
        }
        let is_observer = start.predecessor.observers.contains_key(&server.node.id);
        let mut after = ask().or(before);
        if after.is_some_and(|after| after.zxid < survey.state.zxid) {
            // A busy server logs a write before it is committed.
            std::thread::sleep(PAUSE);
            after = ask().or(after);
        }
        match before.or(after).zip(after) {
            None => {}
            Some((first, last)) if agrees(survey.state, first, last) => {
                preview.confirmed = Some(first);
            }
            // With syncEnabled=false, an observer logs nothing.
            Some((_, it)) if is_observer && survey.state.zxid <= it.zxid => {
                return Ok(vec![format!(
                    "will get its data from the voters: this observer has {}, but its files have {}",
                    describe(it),
                    describe(survey.state)
                )]);
            }
            Some((_, it)) if retries == 0 => bail!(
                "the running ZooKeeper has {}, but the files have {}: check dataDir and \
                 dataLogDir, or repeat this when fewer znodes are changing",
                describe(it),
                describe(survey.state)
            ),
            // A follower can apply a write just before it logs it, and a multi can change the count
            // a lot.
            Some(_) => {
                retries -= 1;
                std::thread::sleep(PAUSE);
                continue;
            }
        }
        // A transaction that is only logged may still be dropped.
        preview.zxid = survey
            .state
            .zxid
            .min(before.map_or(u64::MAX, |before| before.zxid));
        (preview.config_acl, preview.has_hard_quotas) = (survey.config_acl, survey.has_hard_quotas);
        if server.members.len() > 1 {
            preview.details.push(
                "if any voter has data, all get the newest, provided that a majority has sound \
                 files"
                    .into(),
            );
        }
        return Ok([vec![survey.summary], survey.notes].concat());
    }
}

/// The port to ask, unless this member itself is running there.
pub(super) fn client_port(server: &Setup, start: &Start) -> Option<ClientPort> {
    let is_running = start.has_cluster && Identity::of_stopped(&server.data).is_err();
    let address = server.predecessor.clients.as_ref().filter(|_| !is_running);
    address.map(|address| ClientPort::new(address, &server.security))
}

pub(super) fn describe(Served { zxid, znodes }: Served) -> String {
    format!("{znodes} znodes as of zxid {zxid:#x}")
}

/// Whether the files are consistent with what the server answered before and after they were read.
fn agrees(files: Served, before: Served, after: Served) -> bool {
    // A new epoch has a zxid before it has a transaction.
    let is_behind = files.zxid < before.zxid && before.zxid as u32 != 0;
    // Later transactions change the count, and one of them can change many znodes.
    let later = u64::from(files.zxid.saturating_sub(before.zxid) as u32);
    let drift = if later > 0 {
        later + before.znodes / 10
    } else {
        0
    };
    let has_count = files.znodes.abs_diff(before.znodes) <= SYSTEM_ZNODES + drift;
    !is_behind && files.zxid <= after.zxid && has_count
}

/// Every fixed port of the process that the plan does not open.
fn closing_ports(server: &Setup, running: &Running) -> Option<String> {
    let mut closing = running.fixed_ports();
    for port in ports(server).filter_map(|(_, address, _)| port_of(address)) {
        closing.remove(&port);
    }
    let names = Vec::from_iter(closing.iter().map(|(port, purpose)| match purpose {
        Some(purpose) => format!("{port} ({purpose})"),
        None => port.to_string(),
    }));
    (!names.is_empty()).then(|| format!("these ports will close: {}", names.join(", ")))
}

/// The setting, the address and the purpose of each port of the plan.
fn ports(server: &Setup) -> impl Iterator<Item = (&'static str, &String, &'static str)> {
    let ports = [
        (
            "zk-listen",
            server.zk_listen.as_ref(),
            "ZooKeeper's clients",
        ),
        (
            "zk-tls-listen",
            server.zk_tls_listen.as_ref(),
            "ZooKeeper's clients with TLS",
        ),
        ("listen", Some(&server.listen), "members and the HTTP API"),
        (
            "commands-listen",
            server.commands_listen.as_ref(),
            "the AdminServer's commands",
        ),
        ("metrics-listen", server.metrics_listen.as_ref(), "metrics"),
        (
            "admin-listen",
            server.security.admin_listen.as_ref(),
            "administrators",
        ),
    ];
    let ports = ports.into_iter();
    ports.filter_map(|(setting, address, purpose)| Some((setting, address?, purpose)))
}

fn addresses(server: &Setup) -> impl Iterator<Item = String> {
    ports(server).map(|(setting, address, purpose)| {
        let families = if server.predecessor.dual_stack.contains(&setting) {
            " (IPv4 and IPv6)"
        } else {
            ""
        };
        format!("{address}{families} for {purpose}")
    })
}

fn clients(server: &Setup) -> String {
    let mut who = match &server.node.enforce_auth[..] {
        [] => "any client, without a login".to_owned(),
        schemes if schemes.iter().any(|scheme| scheme == "ip") => {
            "anyone, because every client has an ip identity".to_owned()
        }
        schemes if schemes.iter().any(|scheme| scheme == "digest") => {
            "anyone who makes up a name and a password, because digest checks none".to_owned()
        }
        schemes => format!("clients that authenticate with {}", schemes.join(" or ")),
    };
    if server.security.certificate.is_some()
        && matches!(
            server.security.client_certificates,
            ClientCertificates::Need
        )
    {
        who += "; over TLS, only with a trusted certificate";
    }
    format!("who may connect: {who}")
}

/// The identities that the ACL of `/zookeeper/config` allows to write it, or to grant themselves
/// that permission.
fn config_writers(list: Option<Vec<Acl>>) -> String {
    let Some(mut list) = list else {
        return "any user who may write /zookeeper/config".into();
    };
    list.retain(|entry| entry.perms & (Acl::WRITE | Acl::ADMIN) != 0);
    if list.is_empty() {
        return String::new();
    }
    format!(
        "by the ACL of /zookeeper/config, {}",
        acl::text(&acl::masked(&list))
    )
}

fn administrators(server: &Setup, config_acl: Option<Vec<Acl>>) -> String {
    let writers = config_writers(config_acl);
    let security = &server.security;
    let ways = [
        (wants_local_token(server), "this user, with the local token"),
        (
            security.secrets.read().admin_token.is_some(),
            "holders of --admin-token",
        ),
        (
            !security.admin_certificates.is_empty(),
            "holders of an --admin-cert",
        ),
        (
            server.node.super_digest.is_some(),
            "the --super-digest user",
        ),
        (
            !security.logins.super_users.is_empty(),
            "each --sasl-super-user",
        ),
        (!writers.is_empty(), &writers),
    ];
    let ways = Vec::from_iter(
        ways.into_iter()
            .filter_map(|(applies, who)| applies.then_some(who)),
    );
    match &ways[..] {
        [] => "who administers: nobody, until you set --admin-token".into(),
        ways => format!("who administers: {}", ways.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_must_lie_between_the_answers_and_have_about_their_count() {
        let state = |zxid, znodes| Served { zxid, znodes };
        let files = state(0x1_0000_0064, 44);
        for (answer, expected) in [
            (files, true),
            (state(0x1_0000_0065, 44), false),
            (state(0x1_0000_0064, 64), false),
            (state(0x1_0000_0050, 64), true),
            (state(0x3_0000_0000, 44), true),
            (state(0x3_0000_0000, 64), false),
            (state(0x3_0000_0001, 44), false),
        ] {
            let after = state(answer.zxid.max(files.zxid), 44);
            assert_eq!(
                agrees(files, answer, after),
                expected,
                "{}",
                describe(answer)
            );
        }
        let idle = state(0x1_0000_0050, 44);
        assert!(!agrees(files, idle, idle));
    }
}
