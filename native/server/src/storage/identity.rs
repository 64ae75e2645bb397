//! Identity of a replica, created with the data directory and kept in its file `identity`. The
//! directory's lock keeps other processes out. `peer` forms a cluster from several replicas.

mod checksum;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::lifecycle::{Fingerprint, Import, Record, Uid};
use otterkeeper_node::raft::halt::REPLACE_MEMBER;
use serde::{Deserialize, Serialize};

use super::files::{create_directory, create_file};
use crate::os::quoting::shell_word;

/// Version of the file `identity`. It adds `refuses_strangers`.
pub(super) const VERSION: u32 = 4;
/// The version that 0.2.0 reads. Earlier ones may lack the checksum.
pub(super) const CHECKSUM_VERSION: u32 = 3;
/// The version that 0.1.3 reads.
pub(super) const PREVIOUS_VERSION: u32 = 2;
/// The version that releases up to 0.1.2 read. It is written for as long as they may start.
pub(super) const OLD_VERSION: u32 = 1;

const NOT_A_DIRECTORY: &str = "it is a file, not a directory";

/// Advice for a data directory that has lost data.
pub(crate) fn start_anew() -> String {
    format!(
        "{REPLACE_MEMBER}. If there is no other member, restore a backup, or save what is readable \
         with `otterkeeper recover --export FILE`"
    )
}

/// The file with which releases up to 0.1.2 mark a directory that they have not finished filling.
pub(super) const UNFINISHED: &str = "unfinished";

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

    pub(crate) fn uid(&self) -> Uid {
        Uid(self.number().0)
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
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(bytes)
}

/// A member at the time when the cluster was formed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Member {
    /// ID of the member.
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

/// Name of a file that shows that another program uses the directory, ZooKeeper for example. Hidden
/// files, `lost+found` and the files of an interrupted first start do not count.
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

/// Refuses a new directory above or below that of a member. One of the two paths is probably a
/// mistake, and a server would start empty beside its data.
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

/// Names the file in an error of the operating system.
pub(super) fn of_file(name: &str) -> impl Fn(io::Error) -> io::Error {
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

pub(super) fn check_stopped(path: &Path) -> io::Result<()> {
    File::open(path.join("lock")).map_or(Ok(()), |lock| lock.try_lock_shared().map_err(in_use))
}

/// Contents of the file `identity`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// Version of the file's format.
    pub(super) format: u32,
    /// ID of the member.
    pub node: NodeId,
    /// Replica id, drawn when the data directory was created.
    pub replica: RandomId,
    /// The cluster that the replica belongs to; `None` until one has been formed.
    pub cluster: Option<Cluster>,
    /// Addresses of the members when this replica joined them. Its log may not contain them yet.
    #[serde(default)]
    pub contacts: BTreeMap<NodeId, String>,
    /// The member's client address that the configuration has adopted. A different current address
    /// is still to be adopted.
    #[serde(default)]
    pub clients: Option<String>,
    /// Present if the cluster began by swapping ZooKeeper's servers for these.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) swap: Option<Swap>,
    /// The server's state, from which the other fields are derived. Older releases do not write it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) record: Option<Record>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Swap {
    pub(super) import: Import,
    pub(super) files: Fingerprint,
}

impl Identity {
    /// Reads the identity with which member `node` would start in a directory, and changes nothing
    /// there. `None` if the directory has none yet.
    pub(crate) fn for_start(path: &Path, node: NodeId) -> io::Result<Option<Self>> {
        match Self::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                refuse_nested(path).map(|()| None)
            }
            Err(_) if path.is_file() => Err(io::Error::other(NOT_A_DIRECTORY)),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Err(io::Error::new(
                error.kind(),
                format!(
                    "{error}; make the server's user the owner of all its files, with chown -R"
                ),
            )),
            // A server without a cluster has promised nothing, so its ID can still be corrected.
            Ok(empty)
                if empty.cluster.is_none()
                    && empty.record.as_ref().is_some_and(Record::is_empty) =>
            {
                Ok(Some(Self { node, ..empty }))
            }
            Ok(Self { node: other, .. }) if other != node => Err(io::Error::other(format!(
                "it belongs to member {other}, but this is member {node}"
            ))),
            read => read.map(Some),
        }
    }

    /// Reads the identity in the directory of a stopped member, and changes nothing there.
    pub fn of_stopped(path: &Path) -> io::Result<Self> {
        if !path.join("identity").try_exists()? {
            refuse_nested(path)?;
            return Err(io::Error::other("no member has used it"));
        }
        check_stopped(path)?;
        Self::read(path)
    }

    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        Self::parse(&fs::read(path.join("identity")).map_err(of_file("identity"))?)
    }

    fn parse(bytes: &[u8]) -> io::Result<Self> {
        let damaged = |why: &dyn core::fmt::Display| {
            io::Error::other(format!(
                "its identity file is damaged ({why}): {}",
                start_anew()
            ))
        };
        // The checksum comes first, so that a damaged version is not mistaken for a later one.
        let is_intact = checksum::matches(bytes);
        if is_intact == Some(false) {
            return Err(damaged(&"it does not match its checksum"));
        }
        let Version { format } = serde_json::from_slice(bytes).map_err(|why| damaged(&why))?;
        if !(OLD_VERSION..=VERSION).contains(&format) {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                format!(
                    "its identity file has format version {format}, but this program reads version \
                 {VERSION}"
                ),
            ));
        }
        if is_intact.is_none() && format >= CHECKSUM_VERSION {
            return Err(damaged(&"its checksum is missing"));
        }
        serde_json::from_slice(bytes).map_err(|why| damaged(&why))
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
    inode: u64,
    /// Holds the lock.
    _lock: File,
}

impl DataDir {
    /// Opens and locks the directory. Creates it if it is absent.
    ///
    /// # Errors
    /// If the directory cannot be created, holds files of another program, or is used by another
    /// process.
    pub fn lock(path: &Path) -> io::Result<Self> {
        if path.exists() && !path.is_dir() {
            return Err(io::Error::other(NOT_A_DIRECTORY));
        }
        refuse_nested(path)?;
        create_directory(path)?;
        if let Some(name) = foreign(path)? {
            return Err(io::Error::other(match &*name {
                "log" | "snapshots" => format!(
                    "its identity file is missing, and this member's {name} cannot be read without \
                     it: {}",
                    start_anew()
                ),
                _ if path.join("version-2").is_dir() => format!(
                    "it is not empty (version-2): specify an empty directory. To keep ZooKeeper's \
                     data, use `otterkeeper serve --zoo-cfg` or `otterkeeper import-zookeeper {}`",
                    shell_word(path.display())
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
            inode: path.metadata()?.ino(),
            _lock: lock,
        })
    }

    /// Path of the directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Replaces the file `identity` durably.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn store(&self, identity: &Identity) -> io::Result<()> {
        put(&self.path, "identity", &checksum::sealed(identity)?)
    }

    /// Whether the path still leads to this directory, which may have been deleted or moved aside.
    ///
    /// # Errors
    /// If the path cannot be followed for another reason, such as a missing permission.
    pub(crate) fn is_in_place(&self) -> io::Result<bool> {
        let has = |name| self.path.join(name).try_exists();
        Ok((has("lock")? || has("identity")?) && self.path.metadata()?.ino() == self.inode)
    }

    /// Whether the file `identity` has these contents, and whether it has a checksum.
    pub(crate) fn compare(&self, identity: &Identity) -> io::Result<(bool, bool)> {
        let bytes = crate::os::uncached::read(&self.path.join("identity"))?;
        let is_equal = Identity::parse(&bytes).is_ok_and(|stored| stored == *identity);
        Ok((is_equal, checksum::matches(&bytes).is_some()))
    }
}

/// Replaces a small file durably.
pub(super) fn put(path: &Path, name: &str, text: &str) -> io::Result<()> {
    let temporary = path.join("identity.tmp");
    let mut file = create_file(&temporary).map_err(of_file("identity.tmp"))?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&temporary, path.join(name))?;
    File::open(path)?.sync_all()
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
    fn every_flipped_bit_is_reported_as_damage() {
        let temporary = tempfile::tempdir().unwrap();
        let mut identity = DataDir::lock(temporary.path())
            .unwrap()
            .identity(NodeId(1))
            .unwrap();
        identity.format = VERSION;
        let sound = checksum::sealed(&identity).unwrap().into_bytes();
        assert_eq!(Identity::parse(&sound).unwrap(), identity);
        for bit in 0..8 * sound.len() {
            let mut bytes = sound.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            let error = Identity::parse(&bytes).unwrap_err().to_string();
            assert!(error.contains("is damaged"), "{error}");
        }
    }

    #[test]
    fn only_an_empty_directory_can_change_its_id() {
        let temporary = tempfile::tempdir().unwrap();
        let data = DataDir::lock(temporary.path()).unwrap();
        data.identity(NodeId(1)).unwrap();
        let mut identity = data.identity(NodeId(2)).unwrap();
        identity.cluster = Some(Cluster {
            id: RandomId::draw().unwrap(),
            members: Vec::new(),
        });
        data.store(&identity).unwrap();
        let refusal = data.identity(NodeId(1)).unwrap_err().to_string();
        assert!(refusal.contains("belongs to member 2"), "{refusal}");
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
        assert!(refusal("version-2").contains("otterkeeper import-zookeeper"));
        assert!(refusal("notes").starts_with("it is not empty (notes): specify"));
    }
}
