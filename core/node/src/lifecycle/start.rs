//! What each command does with a data directory in each state.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::contacts::Contacts;
use super::import_rules::AFTER_A_RERUN;
use super::old_copies::{Acknowledged, Served};
use super::record::{Cluster, History, Origin, Record, Stage, State, Uid};
use super::settings::{Intent, Settings};
use super::successor::Asking;
use super::take_over::TakeOver;
use super::{Lifecycle, Output};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, Flaw};

/// What a command does first.
enum Plan {
    /// Continue from the stored state.
    Resume,
    /// Discard an interrupted swap.
    Reset,
    Fill(Origin),
    Recover(Box<History>),
}

impl Lifecycle {
    /// Starts a command in a directory with this record, if it has one. `entropy` must be newly
    /// drawn. If the command is refused, the only output is [`Output::Stop`].
    #[must_use]
    pub fn start(
        settings: Settings,
        intent: Intent,
        stored: Option<Record>,
        entropy: [u8; 32],
        now: Time,
    ) -> Self {
        let (halves, _) = entropy.as_chunks();
        let [spare_replica, spare_cluster] = [0, 1].map(|at| Uid(u128::from_be_bytes(halves[at])));
        let is_new = stored.is_none();
        let mut this = Self {
            settings,
            intent,
            record: stored.unwrap_or(Record {
                replica: spare_replica,
                state: State::Empty,
                promise: Span(0),
            }),
            spare_replica,
            spare_cluster,
            started: now,
            now,
            has_stopped: false,
            served: Served::Never,
            has_been_ready: false,
            asking: Asking::No,
            has_moved: None,
            twins: BTreeMap::new(),
            contacts: Contacts::default(),
            acknowledged: Acknowledged::default(),
            empty_peers: BTreeMap::new(),
            weaker_members: BTreeMap::new(),
            met: None,
            chosen: None,
            applicants: Vec::new(),
            rivals: BTreeMap::new(),
            is_named_by_peer: false,
            take_over: TakeOver::default(),
            logged: None,
            out: VecDeque::new(),
        };
        match this.check() {
            Err(message) => this.stop(message),
            Ok(Plan::Resume) if is_new => this.enter(State::Empty),
            Ok(Plan::Resume) => this.resume(),
            Ok(Plan::Reset) => {
                this.emit(Output::Clear);
                this.enter(State::Empty);
            }
            Ok(Plan::Fill(Origin::Mirror))
                if !is_new && this.has_planted_bug(Flaw::MirrorSkipsCopy) => {}
            Ok(Plan::Fill(origin)) => this.fill(origin, FEATURE_LEVEL),
            Ok(Plan::Recover(history)) => {
                this.enter(State::Recovering(*history));
                this.emit(Output::Fill {
                    level: FEATURE_LEVEL,
                });
            }
        }
        this
    }

    fn check(&self) -> Result<Plan, String> {
        let history = self.record.history();
        if history.is_none() {
            self.settings.check_new_member()?;
        }
        match (&self.intent, &self.record.state) {
            (Intent::Recover, _) => history.map(|history| Plan::Recover(Box::new(history.clone()))).ok_or_else(|| "it is empty and never belonged to a cluster".into()),
            (Intent::Restore | Intent::Import, _) if history.is_some() => {
                Err("it already belongs to a member: move it aside, or specify an empty directory".into())
            }
            (Intent::Restore, _) => Ok(Plan::Fill(Origin::Restore)),
            (Intent::Import, _) => Ok(Plan::Fill(Origin::Import)),
            // It serves nothing, but stays up to report why.
            (_, State::Yielded { own, .. }) if !self.is_named() => {
                self.check_mirror(own).map(|()| Plan::Resume)
            }
            (_, State::Member(own) | State::Yielded { own, .. }) => {
                self.check_cluster_id(own)?;
                self.check_zookeeper_files(own)?;
                self.check_mirror(own).map(|()| Plan::Resume)
            }
            (Intent::Serve, State::Filling(Origin::Swap)) => Ok(Plan::Reset),
            (Intent::Serve, State::Filling(_)) | (_, State::Recovering(_)) => Err(self.interrupted()),
            (Intent::Serve, _) => match self.stray_data() {
                Some(advice) if self.settings.listed.len() == 1 => Err(advice.clone()),
                _ => Ok(Plan::Resume),
            },
            (Intent::Mirror(_), State::Filling(_)) if self.has_planted_bug(Flaw::CopyNotResumed) => Err(self.interrupted()),
            (Intent::Mirror(_), _) if self.settings.cluster_id.is_some() => Err(
                "a mirror would found a new cluster in it, which `cluster-id` forbids: remove that \
                 setting, or join the existing cluster with `otterkeeper serve` first".into()),
            (Intent::Mirror(_), _) => Ok(Plan::Fill(Origin::Mirror)),
        }
    }

    fn check_cluster_id(&self, own: &History) -> Result<(), String> {
        let id = own.cluster.id;
        match self.settings.cluster_id {
            Some(wanted) if wanted != id => Err(format!(
                "it belongs to cluster {id}, but `cluster-id` is {wanted}. After a restore, a \
                 recovery or an import, set cluster-id = \"{id}\" on every server. Otherwise, check \
                 the setting and the directory"
            )),
            _ => Ok(()),
        }
    }

    /// Checks that ZooKeeper has not run again on a member's machine, which would create two
    /// histories.
    fn check_zookeeper_files(&self, own: &History) -> Result<(), String> {
        let earlier = own.files.as_ref().filter(|_| self.minds_zookeeper_files());
        let both = self.settings.zookeeper.as_ref().zip(earlier);
        match both.and_then(|(now, earlier)| now.fingerprint.change_since(earlier)) {
            None => Ok(()),
            Some(change) => Err(format!(
                "ZooKeeper's files changed after it was set up ({change}), so ZooKeeper has run \
                 again. {AFTER_A_RERUN}"
            )),
        }
    }

    pub(super) fn minds_zookeeper_files(&self) -> bool {
        self.settings
            .minds_zookeeper_files(&self.intent, self.record.history())
    }

    fn check_mirror(&self, own: &History) -> Result<(), String> {
        let Intent::Mirror(ensemble) = &self.intent else {
            return Ok(());
        };
        match &own.mirror {
            None if !matches!(own.origin, Origin::Mirror | Origin::Unknown) => Err(
                "its cluster has never mirrored ZooKeeper: specify an empty directory, or start \
                 this member with `otterkeeper serve`"
                    .into(),
            ),
            Some(it)
                if !matches!(it.stage, Stage::TakenOver { .. })
                    && !it.ensemble.is_empty()
                    && it.ensemble.is_disjoint(ensemble) =>
            {
                Err(format!(
                    "it mirrors another ensemble ({}): correct --from, or specify an empty directory",
                    Vec::from_iter(it.ensemble.iter().cloned()).join(", ")
                ))
            }
            _ => Ok(()),
        }
    }

    fn resume(&mut self) {
        if let State::Yielded { own, .. } = &self.record.state
            && self.is_named()
        {
            self.enter(State::Member(own.clone()));
        }
        if self.forgotten() == self.settings.forget_old_copy {
            self.amend(Output::Store, |own| own.forgotten = None);
        }
        if self.record.history().is_some() {
            self.begin_asking();
            self.emit(Output::Boot);
        }
    }

    pub(super) fn fill(&mut self, origin: Origin, level: u32) {
        self.record.replica = self.spare_replica;
        self.enter(State::Filling(origin));
        self.emit(Output::Clear);
        self.emit(Output::Fill { level });
    }

    /// The same data may have been restored elsewhere too, so the new cluster is provisional.
    pub(super) fn filled(&mut self, is_mirror: bool) {
        let mut new = History {
            cluster: Cluster {
                id: self.spare_cluster,
                members: Vec::new(),
            },
            founded_at: Some(self.now),
            level: FEATURE_LEVEL,
            awaited: Some(Vec::new()),
            ..History::default()
        };
        match &self.record.state {
            State::Filling(_) if is_mirror => new.origin = Origin::Mirror,
            State::Filling(origin) => new.origin = *origin,
            State::Recovering(old) => {
                let History {
                    import,
                    files,
                    mirror,
                    ..
                } = old.clone();
                new = History {
                    origin: Origin::Recovery,
                    is_inherited: old.is_inherited,
                    supersedes: [&old.supersedes[..], &[old.cluster.id]].concat(),
                    import,
                    files,
                    mirror,
                    ..new
                };
            }
            _ => return,
        }
        new.refuses_strangers = new.origin != Origin::Swap;
        if let Some(import) = self.chosen.take() {
            new.level = self.level_of_swap();
            new.awaited = Some(import.voters.keys().copied().collect());
            new.import = Some(import);
        }
        self.become_member(new);
    }
}
