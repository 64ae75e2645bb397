//! Identity of a replica, created with the data directory and kept in its file `identity`. The directory's
//! lock keeps other processes out. `peer` forms a cluster from several replicas.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use otterkeeper_node::base::id::{NodeId, ReplicaId};
use serde::{Deserialize, Serialize};

use super::files::{create_directory, create_file};
use super::import_rules::Record;

/// Version of the file `identity`.
const VERSION: u32 = 1;

/// What to do about a data directory that has lost something.
pub(crate) const START_ANEW: &str = otterkeeper_node::raft::halt::REPLACE_MEMBER;

/// The file that marks a directory which `restore` or an import has not finished writing. It is empty unless a
/// server was importing by itself, and becomes the file `provisional`.
const UNFINISHED: &str = "unfinished";

/// The file that marks a provisional cluster. It lists the members of which a majority must join; if it is empty, the
/// settings do.
const PROVISIONAL: &str = "provisional";

/// A random number that identifies a replica or a cluster. It is never used twice.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RandomId(String);

impl RandomId {
    /// Draws a new id of 128 random bits.
    ///
    /// # Errors
    /// If the operating system supplies no random bytes.
    pub fn draw() -> io::Result<Self> {
        let bytes: [u8; 16] = random()?;
        Ok(Self(hex::encode(bytes)))
    }

    /// The id as the core represents it.
    #[must_use]
    pub fn number(&self) -> ReplicaId {
        ReplicaId(u128::from_str_radix(&self.0, 16).unwrap_or(0))
    }

    /// A salt for checksums, derived from the id.
    #[must_use]
    pub fn salt(&self) -> u64 {
        u64::from_str_radix(self.0.get(..16).unwrap_or("0"), 16).unwrap_or(0)
    }
}

impl From<ReplicaId> for RandomId {
    fn from(id: ReplicaId) -> Self {
        Self(format!("{:032x}", id.0))
    }
}

impl core::fmt::Display for RandomId {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(&self.0)
    }
}

/// Random bytes from the operating system.
///
/// # Errors
/// If the operating system supplies none.
pub fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// A member at the time when the cluster was formed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Member {
    /// Number of the member.
    pub node: NodeId,
    /// Replica id of the member's data directory.
    pub replica: RandomId,
    /// HOST:PORT for ZooKeeper's clients; empty if that port is off.
    #[serde(default)]
    pub clients: String,
}

/// A cluster that has been formed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cluster {
    /// Random id of the cluster.
    pub id: RandomId,
    /// The first members, in ascending order. Empty in the identity of a member that joined later.
    pub members: Vec<Member>,
}

/// Name of a file that shows that another program uses the directory, ZooKeeper for example. Hidden files,
/// `lost+found` and the files of an interrupted first start do not count.
fn foreign(path: &Path) -> io::Result<Option<String>> {
    let mut found = None;
    for entry in fs::read_dir(path)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        match &*name {
            "identity" | UNFINISHED => return Ok(None),
            "identity.tmp" | "lock" | "lost+found" => {}
            hidden if hidden.starts_with('.') => {}
            _ => found = Some(name),
        }
    }
    Ok(found)
}

/// Refuses a new directory above or below that of a member. One of the two paths is probably a mistake, and a server
/// would start empty beside its data.
fn refuse_nested(path: &Path) -> io::Result<()> {
    if path.join("identity").exists() {
        return Ok(());
    }
    let whole = std::path::absolute(path)?;
    let above = whole.ancestors().skip(1).map(Path::to_owned);
    let below = fs::read_dir(path).into_iter().flatten().flatten();
    let mut near = above.chain(below.map(|entry| entry.path()));
    match near.find_map(|other| Some((Identity::read(&other).ok()?.node, other))) {
        None => Ok(()),
        Some((node, other)) => Err(io::Error::other(format!(
            "{} holds the data of member {node}: use that directory, or move it elsewhere",
            other.display()
        ))),
    }
}

/// Whether a server stopped during its own import. No other server has heard of that cluster, so it can begin again.
fn has_interrupted_swap(path: &Path) -> bool {
    fs::metadata(path.join(UNFINISHED)).is_ok_and(|file| 0 < file.len())
}

/// Whether a restore, an import or a mirror's first copy into this directory was interrupted.
pub(crate) fn is_unfinished(path: &Path) -> bool {
    path.join(UNFINISHED).exists()
}

/// Names the file in an error of the operating system.
fn of_file(name: &str) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("its {name} file: {error}"))
}

fn in_use(error: fs::TryLockError) -> io::Error {
    match error {
        fs::TryLockError::WouldBlock => {
            io::Error::other("another process is using it; stop that server first")
        }
        fs::TryLockError::Error(error) => error,
    }
}

/// Contents of the file `identity`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// Version of the file's format.
    format: u32,
    /// Number of the member.
    pub node: NodeId,
    /// Replica id, drawn when the data directory was created.
    pub replica: RandomId,
    /// The cluster that the replica belongs to; `None` until one has been formed.
    pub cluster: Option<Cluster>,
    /// Addresses of the members when this replica joined them. Its log may not contain them yet.
    #[serde(default)]
    pub contacts: BTreeMap<NodeId, String>,
    /// The member's address for clients that the configuration has taken over. Another one has yet to be.
    #[serde(default)]
    #[doc(hidden)]
    pub clients: Option<String>,
    /// Present if the cluster began by swapping ZooKeeper's servers for these.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) swap: Option<Record>,
}

impl Identity {
    /// Reads the identity with which member `node` would start in a directory, and changes nothing there. `None` if the
    /// directory has none yet.
    pub(crate) fn for_start(path: &Path, node: NodeId) -> io::Result<Option<Self>> {
        if has_interrupted_swap(path) {
            return Ok(None);
        }
        if is_unfinished(path) {
            let sentence = "a restore or an import into it was interrupted: run that command again";
            return Err(io::Error::other(sentence));
        }
        match Self::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                refuse_nested(path).map(|()| None)
            }
            Ok(Self { node: other, .. }) if other != node => Err(io::Error::other(format!(
                "it belongs to member {other}, but this is member {node}"
            ))),
            read => read.map(Some),
        }
    }

    /// Reads the identity in the directory of a stopped member, and changes nothing there.
    #[doc(hidden)]
    pub fn of_stopped(path: &Path) -> io::Result<Self> {
        if !path.join("identity").try_exists()? {
            refuse_nested(path)?;
            return Err(io::Error::other("no member has used it"));
        }
        if let Ok(lock) = File::open(path.join("lock")) {
            lock.try_lock_shared().map_err(in_use)?;
        }
        Self::read(path)
    }

    fn read(path: &Path) -> io::Result<Self> {
        let text = fs::read_to_string(path.join("identity")).map_err(of_file("identity"))?;
        let damaged = |error: serde_json::Error| {
            io::Error::other(format!(
                "its identity file is damaged ({error}): {START_ANEW}"
            ))
        };
        // The version comes first, because another version may have other fields.
        let Version { format } = serde_json::from_str(&text).map_err(damaged)?;
        if format != VERSION {
            return Err(io::Error::other(format!(
                "its identity file has format version {format}, but this program reads version \
                 {VERSION}"
            )));
        }
        serde_json::from_str(&text).map_err(damaged)
    }
}

/// The part of the file that every version has.
#[derive(Deserialize)]
struct Version {
    format: u32,
}

/// A data directory that is locked for this process as long as the value exists.
pub struct DataDir {
    path: PathBuf,
    /// Holds the lock.
    _lock: File,
}

impl DataDir {
    /// Opens and locks the directory. Creates it if it is absent.
    ///
    /// # Errors
    /// If the directory cannot be created, holds files of another program, or is used by another process.
    pub fn lock(path: &Path) -> io::Result<Self> {
        if path.exists() && !path.is_dir() {
            return Err(io::Error::other("it is a file, not a directory"));
        }
        refuse_nested(path)?;
        create_directory(path)?;
        if let Some(name) = foreign(path)? {
            return Err(io::Error::other(match &*name {
                "log" | "snapshots" => format!(
                    "its identity file is missing, and this member's {name} cannot be read without \
                     it: {START_ANEW}"
                ),
                _ => format!(
                    "it is not empty ({name}): specify an empty directory or an existing data \
                     directory"
                ),
            }));
        }
        let lock = create_file(&path.join("lock")).map_err(of_file("lock"))?;
        lock.try_lock().map_err(in_use)?;
        Ok(Self {
            path: path.to_owned(),
            _lock: lock,
        })
    }

    /// Path of the directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Reads the identity. Draws a new one at the very first start.
    ///
    /// # Errors
    /// If the file cannot be read or written, or if the directory belongs to another member.
    pub fn identity(&self, node: NodeId) -> io::Result<Identity> {
        if has_interrupted_swap(&self.path) {
            self.clear(node)?;
            fs::remove_file(self.path.join(UNFINISHED))?;
        }
        let Some(identity) = Identity::for_start(&self.path, node)? else {
            return self.draw_identity(node);
        };
        // The last server may have ended between the change of the name and its sync.
        File::open(&self.path)?.sync_all()?;
        Ok(identity)
    }

    /// Replaces the file `identity` durably.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn store(&self, identity: &Identity) -> io::Result<()> {
        let text = serde_json::to_string(identity).map_err(io::Error::other)?;
        self.put("identity", &text)
    }

    fn draw_identity(&self, node: NodeId) -> io::Result<Identity> {
        let identity = Identity {
            format: VERSION,
            node,
            replica: RandomId::draw()?,
            cluster: None,
            contacts: BTreeMap::new(),
            clients: None,
            swap: None,
        };
        self.store(&identity)?;
        Ok(identity)
    }

    /// Begins to fill the directory with existing data, and returns a new identity for it. No server starts from it until
    /// `finish`. What an interrupted attempt has left is deleted, and so are the files of a server that never joined a cluster.
    pub(crate) fn begin(&self, node: NodeId) -> io::Result<Identity> {
        self.begin_with(node, "")
    }

    /// As `begin`, for a server that imports by itself and then waits for these voters. If it is interrupted, the next start
    /// finds an empty directory.
    pub(crate) fn begin_swap(&self, node: NodeId, voters: &[NodeId]) -> io::Result<Identity> {
        self.begin_with(node, &serde_json::to_string(voters)?)
    }

    fn begin_with(&self, node: NodeId, awaited: &str) -> io::Result<Identity> {
        let is_used = !is_unfinished(&self.path) && self.path.join("identity").exists();
        if is_used && Identity::read(&self.path)?.cluster.is_some() {
            let sentence =
                "it already belongs to a member: move it aside, or specify an empty directory";
            return Err(io::Error::other(sentence));
        }
        self.put(UNFINISHED, awaited)?;
        self.clear(node)
    }

    /// Deletes the log and the snapshots, and draws a new identity.
    fn clear(&self, node: NodeId) -> io::Result<Identity> {
        for name in ["log", "snapshots"] {
            if self.path.join(name).exists() {
                fs::remove_dir_all(self.path.join(name))?;
            }
        }
        self.draw_identity(node)
    }

    /// Ends what `begin` began. The directory then holds a provisional cluster.
    pub(crate) fn finish(&self) -> io::Result<()> {
        fs::rename(self.path.join(UNFINISHED), self.path.join(PROVISIONAL))?;
        File::open(&self.path)?.sync_all()
    }

    /// The members that a provisional cluster waits for, which is an empty list if the settings name them. `None` if the
    /// cluster is established.
    pub(crate) fn awaited(&self) -> Option<Vec<NodeId>> {
        match fs::read(self.path.join(PROVISIONAL)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            read => Some(serde_json::from_slice(&read.unwrap_or_default()).unwrap_or_default()),
        }
    }

    /// Stores what `awaited` returns.
    #[doc(hidden)]
    pub fn set_awaited(&self, awaited: Option<&[NodeId]>) -> io::Result<()> {
        if let Some(awaited) = awaited {
            return self.put(PROVISIONAL, &serde_json::to_string(awaited)?);
        }
        match fs::remove_file(self.path.join(PROVISIONAL)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => File::open(&self.path)?.sync_all(),
        }
    }

    /// Replaces a small file durably.
    fn put(&self, name: &str, text: &str) -> io::Result<()> {
        let temporary = self.path.join("identity.tmp");
        let mut file = create_file(&temporary).map_err(of_file("identity.tmp"))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, self.path.join(name))?;
        File::open(&self.path)?.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::storage::files::{Dir, Files};

    #[test]
    fn only_the_owner_may_read_the_data() {
        let temporary = tempfile::tempdir().unwrap();
        let data = DataDir::lock(&temporary.path().join("new")).unwrap();
        data.identity(NodeId(1)).unwrap();
        let log = data.path().join("log");
        Dir::new(&log).unwrap().create("1.wal").unwrap();
        let mode = |path: PathBuf| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode(data.path().into()), 0o700);
        assert_eq!(mode(data.path().join("identity")), 0o600);
        assert_eq!(mode(log.clone()), 0o700);
        assert_eq!(mode(log.join("1.wal")), 0o600);
    }

    #[test]
    fn data_above_or_below_a_new_directory_is_noticed() {
        let temporary = tempfile::tempdir().unwrap();
        let used = temporary.path().join("data");
        DataDir::lock(&used).unwrap().identity(NodeId(2)).unwrap();
        for path in [temporary.path(), &used.join("inner/data")] {
            let refusal = DataDir::lock(path).map(drop).unwrap_err().to_string();
            assert!(
                refusal.contains("data holds the data of member 2"),
                "{refusal}"
            );
        }
        assert!(!used.join("inner").exists());
        assert!(DataDir::lock(&temporary.path().join("beside")).is_ok());
    }

    #[test]
    fn an_interrupted_restore_serves_nothing_and_can_be_repeated() {
        let temporary = tempfile::tempdir().unwrap();
        let open = || DataDir::lock(temporary.path()).unwrap();
        let begin = || {
            let data = open();
            let mut identity = data.begin(NodeId(1))?;
            let (id, members) = (RandomId::draw()?, Vec::new());
            identity.cluster = Some(Cluster { id, members });
            data.store(&identity)?;
            fs::create_dir(temporary.path().join("log"))
        };
        begin().unwrap();
        let refusal = open().identity(NodeId(1)).unwrap_err().to_string();
        assert!(refusal.contains("interrupted"), "{refusal}");
        begin().unwrap();
        open().finish().unwrap();
        assert!(open().identity(NodeId(1)).is_ok());
        assert_eq!(open().awaited(), Some(Vec::new()));
        assert!(
            begin()
                .unwrap_err()
                .to_string()
                .contains("already belongs to a member")
        );
    }

    #[test]
    fn a_directory_says_why_it_cannot_be_used() {
        let temporary = tempfile::tempdir().unwrap();
        let refusal = |file: &str| {
            let path = temporary.path().join(file);
            fs::create_dir_all(path.join(file)).unwrap();
            DataDir::lock(&path).map(drop).unwrap_err().to_string()
        };
        assert!(refusal("log").starts_with("its identity file is missing"));
        assert!(refusal("snapshots").contains("otterkeeper cluster replace"));
        assert!(refusal("version-2").starts_with("it is not empty (version-2)"));
    }
}
