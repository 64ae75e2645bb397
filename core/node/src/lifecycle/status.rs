//! Describes a server's state: its name, what it waits for, and the command that unblocks it.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use strum::IntoStaticStr;

use super::greeting::NoReply;
use super::record::{Origin, State};
use super::rivals::list;
use super::{Lifecycle, Output};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::View;

/// How often to log what the server waits for: while that is unchanged, and after it has changed.
const REPEAT_AFTER: Span = Span::from_ms(60_000);
const NEWS_AFTER: Span = Span::from_ms(1_000);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Phase {
    Listening,
    Forming,
    Comparing,
    Waiting,
    Filling,
    Provisional,
    Joining,
    Mirroring,
    Switching,
    Member,
    Removed,
    Yielded,
    OldCopy,
}

/// What an operator does to unblock a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Remedy {
    StartOthers,
    /// Look for the cluster's data, and run `cluster init` only if it never had any.
    Init,
    Add,
    Replace(NodeId),
    /// Restart the server with an empty data directory.
    MoveAside,
    /// Run the command with this origin again.
    Repeat(Origin),
    SetClusterId,
    TakeOver,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    pub phase: Phase,
    /// A sentence that includes the remedy.
    pub waits_for: Option<String>,
    /// Absent if the server proceeds by itself.
    pub remedy: Option<Remedy>,
}

impl Phase {
    #[must_use]
    pub fn name(self) -> &'static str {
        self.into()
    }

    fn until(self, message: impl Into<String>, remedy: impl Into<Option<Remedy>>) -> Status {
        Status {
            phase: self,
            waits_for: Some(message.into()),
            remedy: remedy.into(),
        }
    }
}

impl Remedy {
    /// The command without its flags, if one command does it.
    #[must_use]
    pub fn command(self) -> Option<String> {
        let command = match self {
            Self::Add => "cluster add",
            Self::Replace(id) => &format!("cluster replace {id}"),
            Self::TakeOver => "cluster take-over",
            Self::Repeat(Origin::Restore) => "restore",
            Self::Repeat(Origin::Recovery) => "recover",
            Self::Repeat(Origin::Import) => "import-zookeeper",
            Self::Repeat(Origin::Mirror) => "mirror",
            Self::Repeat(Origin::Swap) => "serve",
            Self::Repeat(_)
            | Self::StartOthers
            | Self::Init
            | Self::MoveAside
            | Self::SetClusterId => {
                return None;
            }
        };
        Some(format!("otterkeeper {command}"))
    }
}

/// The command that adds a server, without `--server`. `address` is empty if it is unknown.
#[must_use]
pub fn add_command(id: NodeId, address: &str, is_learner: bool) -> String {
    let address = if address.is_empty() {
        "HOST:PORT"
    } else {
        address
    };
    let role = if is_learner { " --learner" } else { "" };
    format!("otterkeeper cluster add {id} ws://{address}{role}")
}

fn filling(origin: Origin) -> Status {
    let remedy = Remedy::Repeat(origin);
    let command = remedy
        .command()
        .map_or("a restore or an import".into(), |command| {
            format!("`{command}`")
        });
    Phase::Filling.until(
        format!("{command} was interrupted in it: run that command again"),
        remedy,
    )
}

impl Lifecycle {
    #[must_use]
    pub fn status(&self, node: Option<View<'_>>) -> Status {
        match &self.record.state {
            State::Empty if self.is_swapping() || self.is_observer() => self.comparing(),
            State::Empty if !self.is_joining() => self.forming(),
            State::Empty | State::Waiting(_) => self.waiting(),
            State::Filling(_) if !self.has_stopped => Phase::Filling.until("this server is writing its first snapshot", None),
            State::Filling(origin) => filling(*origin),
            State::Recovering(_) => filling(Origin::Recovery),
            State::Yielded { own, to } => Phase::Yielded.until(format!(
                "this server's cluster has yielded to cluster {to}, which is older or supersedes it. \
                 Nothing was deleted. Stop the server, save any writes that you need with \
                 `otterkeeper recover --export`, move its data directory aside, and start it with \
                 cluster-id = \"{to}\". To keep this cluster instead, stop the other one, and \
                 restart each member with cluster-id = \"{}\"", own.cluster.id), Remedy::MoveAside),
            State::Member(_) => self.of_member(node),
        }
    }

    /// Why a server does not start in a directory that was being filled.
    pub(super) fn interrupted(&self) -> String {
        let origin = match self.record.state {
            State::Filling(origin) => origin,
            _ => Origin::Recovery,
        };
        filling(origin).waits_for.unwrap_or_default()
    }

    /// Names the listed servers that are not connected and empty, if there are any.
    pub(super) fn missing_founders(&self) -> Option<String> {
        let missing = self
            .settings
            .others()
            .filter(|(id, _)| !self.empty_peers.contains_key(id));
        let missing = Vec::from_iter(missing.map(|(id, address)| match self.reply_of(*id) {
            None => format!("member {id} at {address}"),
            Some(Ok(_)) => format!("member {id} at {address} (it is reachable: check its log)"),
            Some(Err(NoReply::Silent(why) | NoReply::Refused(why))) => {
                format!("member {id} at {address} ({why})")
            }
        }));
        (!missing.is_empty()).then(|| {
            let missing = missing.join(" and ");
            format!("all members must be running to form the cluster: waiting for {missing}")
        })
    }

    fn forming(&self) -> Status {
        let missing = self.missing_founders();
        if self.needs_init() {
            let missing = missing.map_or_else(String::new, |missing| format!("; {missing}"));
            return Phase::Forming.until(format!(
                "the data directory {} is empty. If this cluster has ever had data, check that path \
                 and its mount, or bring a backup back with `otterkeeper restore`. Only for a new \
                 cluster, run `otterkeeper cluster init`{missing}", self.settings.directory), Remedy::Init);
        }
        match missing {
            Some(missing) => Phase::Forming.until(missing, Remedy::StartOthers),
            None => Phase::Listening.until(
                "a new cluster is founded in a moment, unless an existing one makes contact",
                None,
            ),
        }
    }

    fn comparing(&self) -> Status {
        let phase = Phase::Comparing;
        match (self.inviter(), self.importer()) {
            _ if self.is_observer() => phase.until(
                "this observer waits until the voters have imported ZooKeeper's data and add it. In \
                 any other cluster, run `otterkeeper cluster add --learner`", None),
            (Some(id), _) => phase.until(format!(
                "ZooKeeper's data has been imported, and this server waits until the cluster of \
                 member {id} adds it. If it was removed from that cluster, run `otterkeeper cluster \
                 add`"), Remedy::Add),
            (None, Ok((id, _))) => phase.until(format!("member {id} is importing ZooKeeper's data"), None),
            (None, Err(why)) => phase.until(why, Remedy::StartOthers),
        }
    }

    fn waiting(&self) -> Status {
        let (phase, settings, own) = (Phase::Waiting, &self.settings, self.settings.id);
        let all_disks_lost = "If all have, use `otterkeeper restore`, or start afresh: stop every \
            server, empty the data directories, and remove `cluster-id` and `join`";
        let check_path = format!("check the path {} and its mount", settings.directory);
        let Some((peer, _)) = &self.met else {
            return match self.stray_data() {
                Some(advice) if self.record.state == State::Empty => phase.until(advice, None),
                _ => phase.until(
                    format!(
                        "waiting to be added to a cluster by `otterkeeper cluster add`, or by \
                     `otterkeeper cluster replace {own}` after a lost disk. If this server has had \
                     data, first {check_path}. If a majority of the members have lost their disks, \
                     see `otterkeeper recover`. {all_disks_lost}"
                    ),
                    Remedy::Add,
                ),
            };
        };
        if let Some((wanted, theirs)) = settings.cluster_id.zip(peer.belongs_to())
            && wanted != theirs
        {
            return phase.until(format!(
                "this server joins only cluster {wanted}, but member {} belongs to {theirs}: correct \
                 `cluster-id`, which a restore, a recovery or an import changes", peer.from), Remedy::SetClusterId);
        }
        if peer.members.contains_key(&own) {
            return phase.until(format!(
                "this server is empty and its cluster exists, so {check_path}. After a lost disk, \
                 it waits for `otterkeeper cluster replace {own}`. If a majority of the members \
                 have lost their disks, see `otterkeeper recover`. {all_disks_lost}"), Remedy::Replace(own));
        }
        let command = add_command(own, &settings.address, settings.is_learner);
        let mut known = [&peer.admin, &peer.address]
            .into_iter()
            .chain(peer.members.get(&peer.from));
        let server = known
            .find(|address| !address.is_empty())
            .map_or("HOST:PORT", String::as_str);
        phase.until(format!(
            "the cluster is running, and server {own} is not a member yet: add it with `{command} \
             --server {server}`, or with ZooKeeper's reconfig"), Remedy::Add)
    }

    fn provisional(&self, node: Option<View<'_>>) -> Status {
        let is_automatic = self.record.history().is_some_and(|history| {
            matches!(history.origin, Origin::Swap | Origin::Mirror)
                || history.origin == Origin::Unknown && history.mirror.is_some()
        });
        let (advice, remedy) = if !self.rivals.is_empty() {
            let rivals = list(self.rivals.keys());
            let advice = self.advice_on_rivals();
            let is_successor = self.succession().map(|[new, _]| new) == self.cluster();
            (
                format!("Some servers ({rivals}) belong to another cluster: {advice}"),
                if is_successor {
                    Remedy::Add
                } else {
                    Remedy::MoveAside
                },
            )
        } else if is_automatic {
            (
                "They are added automatically once they are running".into(),
                Remedy::StartOthers,
            )
        } else {
            let advice = "Start the others with empty data directories, and run `otterkeeper \
                          cluster add`";
            (advice.into(), Remedy::Add)
        };
        let awaited = self.awaited();
        let (majority, all) = (awaited.len() / 2 + 1, list(&awaited));
        let stale = node.and_then(|node| self.stale_peer_list(node));
        let stale = stale.map_or_else(String::new, |stale| format!(". But {stale}"));
        Phase::Provisional.until(format!(
            "this new cluster serves no clients until {majority} of the servers {all} have joined \
             it. {advice}{stale}"), remedy)
    }

    fn of_member(&self, node: Option<View<'_>>) -> Status {
        let own = self.settings.id;
        let is_joining = |node: View<'_>| {
            let is_to_vote = node
                .machine()
                .members()
                .wanted()
                .voters()
                .any(|id| id == own);
            let listed = node.configuration().member(own);
            listed.is_none_or(|member| member.replica != node.replica())
                || is_to_vote && !node.is_voter()
        };
        if let Some(entry) = self.forgotten() {
            let message = format!(
                "member {own} acknowledged entry {entry} but no longer has it, so its data \
                 directory is an old copy, and it does not vote. Stop it, move the directory \
                 aside, start it again, and run `otterkeeper cluster replace {own}`. If that \
                 leaves no majority, run `otterkeeper recover` on a member that is up to date. To \
                 use this data anyway, stop the servers that have that entry, and restart with \
                 --forget-old-copy {entry}"
            );
            Phase::OldCopy.until(message, Remedy::MoveAside)
        } else if node.is_some_and(|view| self.is_removed(view)) {
            Phase::Removed.until(
                "this server was removed from its cluster: stop it, or move its data directory aside \
                 to add it again", Remedy::MoveAside)
        } else if self.is_provisional() {
            self.provisional(node)
        } else if node.is_some_and(is_joining) {
            Phase::Joining.until(
                "this server has been added, and is copying the cluster's data",
                None,
            )
        } else if self.is_switching() {
            Phase::Switching.until(
                "the take-over has begun, and `otterkeeper mirror` completes it on this member: keep \
                 ZooKeeper's ports closed", Remedy::Repeat(Origin::Mirror))
        } else if node.is_some_and(|view| view.machine().is_mirror()) {
            Phase::Mirroring.until(
                "the cluster serves only reads until `otterkeeper cluster take-over`, for which one \
                 member must run `otterkeeper mirror`", Remedy::TakeOver)
        } else {
            Status {
                phase: Phase::Member,
                waits_for: None,
                remedy: None,
            }
        }
    }

    pub(super) fn log_status(&mut self, node: Option<View<'_>>) {
        for alarm in [self.rival_alarm(), self.late_write_alarm()]
            .into_iter()
            .flatten()
        {
            self.emit(Output::Warn(alarm));
        }
        let status = self.status(node);
        let is_due = self.logged.as_ref().is_none_or(|(last, at)| {
            let pause = if *last == status {
                REPEAT_AFTER
            } else {
                NEWS_AFTER
            };
            last.phase != status.phase || status.waits_for.is_some() && self.now >= *at + pause
        });
        // Until the node has started, a member's phase is a guess.
        if !is_due || node.is_none() && self.cluster().is_some() {
            return;
        }
        let detail = status
            .waits_for
            .as_ref()
            .map_or_else(String::new, |reason| format!(": {reason}"));
        let line = format!("state {}{detail}", status.phase.name());
        let is_trouble = matches!(
            status.remedy,
            Some(Remedy::Replace(_) | Remedy::MoveAside | Remedy::SetClusterId)
        );
        self.emit(if is_trouble {
            Output::Warn(line)
        } else {
            Output::Info(line)
        });
        self.logged = Some((status, self.now));
    }
}
