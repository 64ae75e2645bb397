//! Keeps the lifecycle's record in the file `identity`, and carries out the outputs that change the
//! data directory.
// See docs/design-rules.md#identity.

use std::path::Path;
use std::{fs, io};

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::base::time::Span;
use otterkeeper_node::lifecycle::{
    self, Founder, History, Intent, Lifecycle, Origin, Output, Record, Settings, Stage, State,
};

use super::identity::{
    CHECKSUM_VERSION, Cluster, DataDir, Identity, Member, OLD_VERSION, PREVIOUS_VERSION, Swap,
    VERSION, random,
};
use super::markers;
use crate::os::clock::Clock;

/// The newest feature level of the releases that read only [`OLD_VERSION`].
const OLD_LEVEL: u32 = 3;
/// The newest feature level of the release that reads up to [`PREVIOUS_VERSION`].
const PREVIOUS_LEVEL: u32 = 4;

/// Whether an older release would do the right thing in this state. If not, it must not start.
fn suits_old_releases(record: &Record) -> bool {
    let is_switching = record
        .mirror()
        .is_some_and(|mirror| matches!(mirror.stage, Stage::Switching(_)));
    match &record.state {
        State::Empty | State::Waiting(_) => true,
        State::Member(history) => history.level <= OLD_LEVEL && !is_switching,
        State::Filling(_) | State::Recovering(_) | State::Yielded { .. } => false,
    }
}

impl Identity {
    /// The record, together with the fields in which older releases look for the same facts.
    fn of(node: NodeId, record: &Record, clients: Option<String>) -> Self {
        let member = |founder: &Founder| Member {
            node: founder.node,
            replica: founder.replica.number().into(),
            clients: founder.clients.clone(),
        };
        let history = record.history();
        // `Identity::record` keeps a stored record only if this reproduces the whole file, so a
        // different choice of version would discard existing records.
        Self {
            format: if suits_old_releases(record) {
                OLD_VERSION
            } else if history.is_none_or(|history| history.level <= PREVIOUS_LEVEL) {
                PREVIOUS_VERSION
            } else if history.is_some_and(|history| history.refuses_strangers) {
                VERSION
            } else {
                CHECKSUM_VERSION
            },
            node,
            replica: record.replica.number().into(),
            cluster: history.map(|history| Cluster {
                id: history.cluster.id.number().into(),
                members: history.cluster.members.iter().map(member).collect(),
            }),
            contacts: record.contacts(),
            clients: history.and(clients),
            swap: history.and_then(|history| {
                Some(Swap {
                    import: history.import.clone()?,
                    files: history.files.clone()?,
                })
            }),
            record: Some(record.clone()),
        }
    }

    /// The state of the directory at `path`, with whatever an older release has changed there.
    ///
    /// # Errors
    /// If a marker file cannot be read.
    #[doc(hidden)]
    pub fn record(&self, path: &Path) -> io::Result<Record> {
        // An older release drops the record when it rewrites the file. A program that uses this
        // type keeps it, but may have changed the other fields.
        let is_current =
            |record: &Record| Self::of(self.node, record, self.clients.clone()) == *self;
        let stored = self.record.clone().filter(is_current);
        let has_markers = stored.is_none() || self.format == OLD_VERSION;
        let mut record = stored.unwrap_or_else(|| self.record_of_fields());
        match (&mut record.state, markers::unfinished(path)) {
            (State::Filling(_), _) => {}
            (state, Some(origin)) => *state = State::Filling(origin),
            (State::Member(history), None) if has_markers => markers::read_into(path, history)?,
            _ => {}
        }
        Ok(record)
    }

    fn record_of_fields(&self) -> Record {
        let founder = |member: &Member| Founder {
            node: member.node,
            replica: member.replica.uid(),
            clients: member.clients.clone(),
        };
        let state = match &self.cluster {
            None if self.contacts.is_empty() => State::Empty,
            None => State::Waiting(self.contacts.clone()),
            Some(cluster) => State::Member(History {
                cluster: lifecycle::Cluster {
                    id: cluster.id.uid(),
                    members: cluster.members.iter().map(founder).collect(),
                },
                origin: match self.swap {
                    Some(_) => Origin::Swap,
                    None if cluster.members.is_empty() => Origin::Unknown,
                    None => Origin::Empty,
                },
                is_inherited: true,
                contacts: self.contacts.clone(),
                import: self.swap.clone().map(|swap| swap.import),
                files: self.swap.clone().map(|swap| swap.files),
                ..History::default()
            }),
        };
        Record {
            replica: self.replica.uid(),
            state,
            promise: Span(0),
        }
    }
}

/// The record of member `node` in a directory, if it has one. Changes nothing there.
pub(crate) fn read(path: &Path, node: NodeId) -> io::Result<Option<Record>> {
    match Identity::for_start(path, node)? {
        Some(identity) => identity.record(path).map(Some),
        None => {
            let replica = lifecycle::Uid(u128::from_be_bytes(random()?));
            Ok(markers::unfinished(path).map(|origin| Record {
                replica,
                state: State::Filling(origin),
                promise: Span(0),
            }))
        }
    }
}

/// Whether a command would fill a directory that has this record.
///
/// # Errors
/// Why it would be refused.
pub(crate) fn would_fill(
    settings: &Settings,
    intent: &Intent,
    record: Option<Record>,
) -> io::Result<bool> {
    let mut lifecycle = Lifecycle::start(
        settings.clone(),
        intent.clone(),
        record,
        [0; 32],
        Clock::start().now(),
    );
    while let Some(output) = lifecycle.next_output() {
        match output {
            Output::Stop(why) => return Err(io::Error::other(why)),
            Output::Fill { .. } => return Ok(true),
            _ => {}
        }
    }
    Ok(false)
}

/// A command that has started in a data directory.
pub(crate) struct Started {
    pub(crate) lifecycle: Lifecycle,
    pub(crate) identity: Identity,
    /// The feature level at which to fill the directory, if that is the next step.
    pub(crate) fill: Option<u32>,
}

impl DataDir {
    /// Reads the identity. Draws a new one at the very first start.
    ///
    /// # Errors
    /// If the file cannot be read or written, or if the directory belongs to another member.
    pub fn identity(&self, node: NodeId) -> io::Result<Identity> {
        Ok(self.start(Settings::offline(node), Intent::Serve)?.identity)
    }

    pub(crate) fn start(&self, settings: Settings, intent: Intent) -> io::Result<Started> {
        let (path, node) = (self.path(), settings.id);
        // The last server may have ended between renaming the file and syncing the directory.
        if path.join("identity").try_exists()? {
            fs::File::open(path)?.sync_all()?;
        }
        // A directory without a cluster may be filled for any member.
        let owner = Identity::read(path)
            .ok()
            .filter(|_| matches!(intent, Intent::Restore | Intent::Import));
        let owner = owner.map_or(node, |owner| owner.node);
        let lifecycle = Lifecycle::start(
            settings,
            intent,
            read(path, owner)?,
            random()?,
            Clock::start().now(),
        );
        let stored = Identity::for_start(path, owner)?.filter(|_| owner == node);
        let identity = stored.unwrap_or_else(|| Identity::of(node, lifecycle.record(), None));
        let mut started = Started {
            lifecycle,
            identity,
            fill: None,
        };
        self.carry_out(&mut started)?;
        Ok(started)
    }

    /// Carries out the outputs of a lifecycle that has neither peers nor a node.
    pub(crate) fn carry_out(&self, started: &mut Started) -> io::Result<()> {
        while let Some(output) = started.lifecycle.next_output() {
            match output {
                Output::Store(record) | Output::Remember(record) => {
                    self.save(&mut started.identity, &record)?
                }
                Output::Clear => self.clear()?,
                Output::Fill { level } => started.fill = Some(level),
                Output::Stop(why) => return Err(io::Error::other(why)),
                _ => {}
            }
        }
        Ok(())
    }

    /// Stores a record. Markers are written before the file relies on them, and removed only
    /// afterwards.
    pub(crate) fn save(&self, identity: &mut Identity, record: &Record) -> io::Result<()> {
        let new = Identity::of(identity.node, record, identity.clients.clone());
        if new.format == OLD_VERSION {
            markers::write(self.path(), record.history())?;
        }
        self.store(&new)?;
        *identity = new;
        if identity.format != OLD_VERSION {
            markers::write(self.path(), None)?;
        }
        markers::remove_unfinished(self.path())
    }

    /// Deletes the log and the snapshots.
    pub(crate) fn clear(&self) -> io::Result<()> {
        let folders = ["log", "snapshots"].map(|name| self.path().join(name));
        folders
            .iter()
            .filter(|folder| folder.exists())
            .try_for_each(fs::remove_dir_all)
    }

    /// Sets the servers that a provisional cluster waits for: an empty list means the peer list,
    /// and `None` establishes the cluster.
    #[doc(hidden)]
    pub fn set_awaited(&self, awaited: Option<&[NodeId]>) -> io::Result<()> {
        if let Ok(mut identity) = Identity::read(self.path()) {
            let mut record = identity.record(self.path())?;
            if let State::Member(history) = &mut record.state {
                history.awaited = awaited.map(<[_]>::to_vec);
                return self.save(&mut identity, &record);
            }
        }
        markers::set_awaited(self.path(), awaited)
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::lifecycle::{Input, Uid};

    use super::*;

    const ONE: NodeId = NodeId(1);

    fn provisional(level: u32) -> Record {
        let history = History {
            level,
            origin: Origin::Restore,
            awaited: Some(vec![ONE]),
            ..History::default()
        };
        Record {
            replica: Uid(7),
            state: State::Member(history),
            promise: Span(5),
        }
    }

    #[test]
    fn an_interrupted_restore_serves_nothing_and_can_be_repeated() {
        let folder = tempfile::tempdir().unwrap();
        let data = DataDir::lock(folder.path()).unwrap();
        let restore = || data.start(Settings::offline(ONE), Intent::Restore);
        restore().unwrap();
        fs::create_dir(folder.path().join("log")).unwrap();
        let refusal = data.identity(ONE).unwrap_err().to_string();
        assert!(
            refusal.contains("`otterkeeper restore` was interrupted"),
            "{refusal}"
        );

        let mut started = restore().unwrap();
        assert!(!folder.path().join("log").exists());
        started.lifecycle.handle(
            Clock::start().now(),
            Input::Filled { is_mirror: false },
            None,
        );
        data.carry_out(&mut started).unwrap();
        assert!(
            data.start(Settings::offline(ONE), Intent::Serve)
                .unwrap()
                .lifecycle
                .is_provisional()
        );
        let refusal = restore().map(drop).unwrap_err().to_string();
        assert!(refusal.contains("already belongs to a member"), "{refusal}");
    }

    #[test]
    fn markers_count_until_the_level_is_raised() {
        let folder = tempfile::tempdir().unwrap();
        let (data, marker) = (
            DataDir::lock(folder.path()).unwrap(),
            folder.path().join("provisional"),
        );
        let stored = || read(folder.path(), ONE).unwrap().unwrap();
        let mut identity = data.identity(ONE).unwrap();
        data.save(&mut identity, &provisional(3)).unwrap();
        assert_eq!((stored(), identity.format), (provisional(3), 1));

        // An older release establishes the cluster.
        fs::remove_file(&marker).unwrap();
        let history = stored().history().cloned().unwrap();
        assert_eq!((history.awaited, history.origin), (None, Origin::Restore));

        data.save(&mut identity, &provisional(3)).unwrap();
        data.save(&mut identity, &provisional(4)).unwrap();
        assert_eq!(
            (stored(), identity.format, marker.exists()),
            (provisional(4), 2, false)
        );
    }

    #[test]
    fn old_releases_are_shut_out_of_states_that_they_would_misread() {
        let own = History {
            level: 3,
            ..History::default()
        };
        let mirror = |stage| {
            State::Member(History {
                mirror: Some(lifecycle::Mirror {
                    stage,
                    ..Default::default()
                }),
                ..own.clone()
            })
        };
        for (state, format) in [
            (mirror(Stage::Following), 1),
            (mirror(Stage::Switching(1)), 2),
            (State::Filling(Origin::Swap), 2),
            (State::Recovering(own.clone()), 2),
            (
                State::Yielded {
                    own: own.clone(),
                    to: Uid(1),
                },
                2,
            ),
        ] {
            let record = Record {
                state,
                ..provisional(3)
            };
            assert_eq!(
                Identity::of(ONE, &record, None).format,
                format,
                "{record:?}"
            );
        }
    }

    #[test]
    fn a_record_that_the_other_fields_contradict_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let data = DataDir::lock(folder.path()).unwrap();
        let mut identity = data.identity(ONE).unwrap();
        identity.cluster = Some(Cluster {
            id: Uid(9).number().into(),
            members: Vec::new(),
        });
        data.store(&identity).unwrap();
        let record = read(folder.path(), ONE).unwrap().unwrap();
        assert_eq!(record.history().unwrap().cluster.id, Uid(9));
    }
}
