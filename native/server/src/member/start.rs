//! Gathers what the lifecycle needs to start: the settings, and the files of a ZooKeeper server
//! that this one replaces.

use std::collections::BTreeMap;
use std::path::{PathBuf, absolute};
use std::time::SystemTime;

use anyhow::{Context, bail, ensure};
use otterkeeper_node::base::time::Span;
use otterkeeper_node::lifecycle::{
    Intent, Logins, PeerTrust, Record, Report, Settings, ZooKeeperFiles,
};
use otterkeeper_node::node::Inheritance;

use super::preflight::check;
use super::{import_once, stray_data};
use crate::lifecycle::Importer;
use crate::migration::local_files::{Directories, Survey};
use crate::os::unreadable;
use crate::peer::own_address;
use crate::security::{is_loopback, local_token};
use crate::settings::{Predecessor, Setup};
use crate::storage::record;

pub(super) fn unusable(server: &Setup) -> String {
    format!(
        "the data directory {} cannot be used",
        server.data.display()
    )
}

/// The lifecycle's settings, except for those that need open ports or ZooKeeper's files.
pub(super) fn settings(server: &Setup) -> Settings {
    let (id, security) = (server.node.id, &server.security);
    let directory = absolute(&server.data).unwrap_or_else(|_| server.data.clone());
    Settings {
        listed: server.members.clone(),
        is_alone: server.is_alone,
        address: own_address(id, &server.members),
        admin: security.admin_listen.clone().unwrap_or_default(),
        joins: server.joins,
        is_learner: server.is_learner,
        cluster_id: server.cluster_id,
        needs_init: needs_init(server),
        directory: directory.display().to_string(),
        discovery: server.discovery,
        auto_join: server
            .auto_join
            .then_some(Span(server.replace_after.as_micros() as u64)),
        promise: server.node.promise(),
        peer_trust: peer_trust(server),
        demands: server.demands(),
        logins: logins(server),
        forget_old_copy: server.forget_old_copy,
        ..Settings::offline(id)
    }
}

/// Whether an empty server waits for `cluster init`. One that is being tried out does not, and nor
/// does one that stands in for ZooKeeper, which founds an ensemble by itself.
pub(super) fn needs_init(server: &Setup) -> bool {
    let founds_by_itself =
        server.predecessor.is_from_zoo_cfg || server.is_alone || is_loopback(&server.listen);
    (server.has_settings_file || !founds_by_itself) && !server.security.is_for_tests
}

/// Whether the local token makes an administrator.
pub(super) fn wants_local_token(server: &Setup) -> bool {
    let security = &server.security;
    let port = security.admin_listen.as_ref().unwrap_or(&server.listen);
    !security.has_admin_credentials() && (is_loopback(port) || security.is_for_tests)
}

/// Gives the server the local token, if it stands in for the admin token or the member secret.
pub(super) fn load_local_token(server: &mut Setup) {
    let security = &server.security;
    // A member that is getting a secret must still be recognised by those that have none yet.
    let lacks_secret = !security.guards_members() || security.allows_plain_members;
    let is_for_administrators = wants_local_token(server);
    if is_for_administrators || lacks_secret && is_loopback(&server.listen) {
        match local_token::load(&server.data) {
            Ok(token) => {
                server.security.local_token = Some(token);
                server.security.accepts_local_token = is_for_administrators;
            }
            Err(error) => {
                tracing::warn!("{error:#}");
                server.security.lacks_local_token = true;
            }
        }
    }
}

fn peer_trust(server: &Setup) -> PeerTrust {
    let security = &server.security;
    // Only a standalone ZooKeeper has no quorum port.
    let replaces_quorum_port = server.predecessor.data_dir.is_some() && server.members.len() > 1;
    if security.allows_plain_members {
        PeerTrust::Open
    } else if security.guards_members() {
        PeerTrust::Authenticated
    } else if !security.lacks_local_token && is_loopback(&server.listen) {
        PeerTrust::Local
    } else if replaces_quorum_port {
        PeerTrust::Open
    } else {
        PeerTrust::Exposed
    }
}

/// Fails if the settings are unsafe for a new member. That is not the data directory's fault, and
/// no restart helps.
pub(super) fn check_new_member(server: &Setup) -> anyhow::Result<()> {
    // The start explains a directory that cannot be read.
    let stored = record::read(&server.data, server.node.id);
    if !stored.is_ok_and(|stored| stored.as_ref().and_then(Record::history).is_none()) {
        return Ok(());
    }
    // A server that joins a cluster needs that cluster's secrets, however weak they are.
    let is_existing =
        server.joins || server.cluster_id.is_some() || server.predecessor.data_dir.is_some();
    if !is_existing && let Some(mistake) = &server.security.secrets.read().mistake {
        bail!("{mistake}. To join a cluster that already has this secret, set --join");
    }
    settings(server)
        .check_new_member()
        .map_err(anyhow::Error::msg)
}

fn logins(server: &Setup) -> Logins {
    let security = &server.security;
    let has_sasl = !security.secrets.read().users.is_empty() || security.logins.keytab.is_some();
    let mut schemes = server.node.enforce_auth.iter();
    Logins {
        is_required: schemes.any(|scheme| scheme != "sasl" || has_sasl),
        has_sasl,
    }
}

/// A start that the lifecycle does not refuse, as far as that can be determined without changing
/// anything.
pub(super) struct Start {
    pub(super) settings: Settings,
    pub(super) has_cluster: bool,
    pub(super) predecessor: Predecessor,
    /// The dates of ZooKeeper's files before they were read for a swap.
    dates: Option<BTreeMap<PathBuf, SystemTime>>,
    data: Option<(Inheritance, u64)>,
}

impl Start {
    pub(super) fn check(server: &Setup, intent: &Intent) -> anyhow::Result<Self> {
        let (mut settings, mut predecessor) = (settings(server), server.predecessor.clone());
        let stored = record::read(&server.data, settings.id).with_context(|| unusable(server))?;
        let history = stored.as_ref().and_then(|record| record.history());
        let has_cluster = history.is_some();
        settings.stray_data = import_once::refusal(server).filter(|_| !has_cluster);
        if settings.stray_data.is_some() {
            predecessor.data_dir = None;
        }
        if let Some(directories) = directories(&predecessor)
            && has_cluster
            && settings.minds_zookeeper_files(intent, history)
        {
            let fingerprint = match directories.fingerprint() {
                // The service depends on nothing of ZooKeeper's after the import.
                Err(_) if server.import_once.is_some() => None,
                read => Some(read?),
            };
            settings.zookeeper = fingerprint.map(|fingerprint| ZooKeeperFiles {
                fingerprint,
                ..ZooKeeperFiles::default()
            });
        }
        if let Some((cause, data)) = predecessor
            .needs_directory
            .as_ref()
            .zip(predecessor.data_dir.as_ref())
        {
            let files = data.join("version-2");
            ensure!(
                has_cluster
                    || server.allows_incomplete
                    || files.try_exists().with_context(|| unreadable(&files))?,
                "{} holds no data, and {cause}: mount its volume, or pass --allow-incomplete \
                 to start empty",
                data.display()
            );
        }
        record::would_fill(&settings, intent, stored).with_context(|| unusable(server))?;
        if !has_cluster {
            let spent = settings.stray_data.take();
            settings.stray_data = spent.or_else(|| stray_data::advice(&server.data));
            settings.is_in_data_dir = server.data.parent().is_some_and(stray_data::is_data_dir);
        }
        Ok(Self {
            settings,
            has_cluster,
            predecessor,
            dates: None,
            data: None,
        })
    }

    fn takes_part(&self) -> bool {
        let is_observer = self.predecessor.observers.contains_key(&self.settings.id);
        !self.has_cluster && (!self.settings.joins || is_observer)
    }

    /// Whether this start takes the place of a ZooKeeper server.
    pub(super) fn is_swap(&self) -> bool {
        let settings = &self.settings;
        let waits = settings.joins && !settings.is_learner || settings.cluster_id.is_some();
        self.takes_part() && !waits && self.predecessor.data_dir.is_some()
    }

    /// Reads ZooKeeper's files if the server has no cluster. That can take long, so it comes before
    /// the ports are opened: clients are then refused at once, and try another server.
    pub(super) fn survey(&mut self, server: &Setup) -> anyhow::Result<Option<Survey>> {
        let Some(directories) = directories(&self.predecessor).filter(|_| self.takes_part()) else {
            return Ok(None);
        };
        check::member_certificate(server)?;
        self.dates = Some(directories.dates());
        let survey = directories.survey(server)?;
        ensure!(
            !self.predecessor.lacks_client_port || matches!(survey.report, Report::Empty),
            "the settings have no client port, so no ZooKeeper client could connect: add \
             clientPort, or set --zk-listen to an address or to `off`"
        );
        // In an ensemble, the other voters may make up for these files.
        if let Report::Unknown(why)
        | Report::Data {
            damage: Some(why), ..
        } = &survey.report
            && server.members.len() == 1
            && server.cluster_id.is_none()
        {
            bail!("ZooKeeper's data cannot be imported: {why}");
        }
        Ok(Some(survey))
    }

    /// Logs the plan, and offers these files for the swap.
    pub(super) fn take_part(&mut self, survey: Survey) {
        for note in survey.notes.iter().chain(&survey.excess) {
            tracing::warn!("{note}");
        }
        tracing::info!("{}", survey.summary);
        for difference in &self.predecessor.differences {
            tracing::info!("unlike in ZooKeeper, {difference}");
        }
        self.data = survey.data.map(|data| (data, survey.state.zxid));
        self.settings.zookeeper = Some(ZooKeeperFiles {
            fingerprint: survey.files,
            report: Some(survey.report),
            observers: self.predecessor.observers.clone(),
        });
    }

    /// Call it once the ports are open, which shows that ZooKeeper has stopped.
    pub(super) fn check_stopped(&self) -> anyhow::Result<()> {
        let both = directories(&self.predecessor).zip(self.dates.as_ref());
        ensure!(
            both.is_none_or(|(now, then)| now.dates() == *then),
            "ZooKeeper's files changed after this server read them: stop ZooKeeper, then start this \
             server again. To join a mirror beside a running ZooKeeper, set --join"
        );
        Ok(())
    }

    pub(super) fn into_importer(mut self) -> Option<Importer> {
        let data = self.data.take()?;
        Some(Box::new(move || self.check_stopped().map(|()| data)))
    }
}

fn directories(predecessor: &Predecessor) -> Option<Directories<'_>> {
    predecessor
        .data_dir
        .as_ref()
        .map(|_| Directories(predecessor))
}
