//! Identity of a replica, created with the data directory and kept in its file `identity`. The directory's
//! lock keeps other processes out. `peer` forms a cluster from several replicas.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use otterkeeper_core::base::id::{NodeId, ReplicaId};
use serde::{Deserialize, Serialize};

use crate::files::{create_directory, create_file};

/// Version of the file `identity`.
const VERSION: u32 = 1;

/// What to do about a data directory that has lost something.
pub(crate) const START_ANEW: &str =
    "remove this member from the cluster and add it again with an empty directory";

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
        Ok(Self(
            bytes.iter().map(|byte| format!("{byte:02x}")).collect(),
        ))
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
            "identity" => return Ok(None),
            "identity.tmp" | "lock" | "lost+found" => {}
            hidden if hidden.starts_with('.') => {}
            _ => found = Some(name),
        }
    }
    Ok(found)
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
    pub(crate) clients: Option<String>,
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
            return Err(io::Error::other("it is a file, and must be a directory"));
        }
        create_directory(path)?;
        if let Some(name @ ("log" | "snapshots")) = foreign(path)?.as_deref() {
            return Err(io::Error::other(format!(
                "its file identity is missing, and without it the {name} of this member cannot be read: {START_ANEW}"
            )));
        }
        if let Some(name) = foreign(path)? {
            return Err(io::Error::other(format!(
                "it is not empty ({name}): name an empty directory, or one that a member has used"
            )));
        }
        let lock = create_file(&path.join("lock"))?;
        if let Err(error) = lock.try_lock() {
            return Err(match error {
                fs::TryLockError::WouldBlock => {
                    io::Error::other("another process uses it; stop that server first")
                }
                fs::TryLockError::Error(error) => error,
            });
        }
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
        let text = match fs::read_to_string(self.path.join("identity")) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let identity = Identity {
                    format: VERSION,
                    node,
                    replica: RandomId::draw()?,
                    cluster: None,
                    contacts: BTreeMap::new(),
                    clients: None,
                };
                self.store(&identity)?;
                return Ok(identity);
            }
            Err(error) => return Err(error),
        };
        let damaged = |error: serde_json::Error| {
            io::Error::other(format!(
                "its file identity is damaged ({error}): {START_ANEW}"
            ))
        };
        // The version comes first, because another version may have other fields.
        let Version { format } = serde_json::from_str(&text).map_err(damaged)?;
        if format != VERSION {
            return Err(io::Error::other(format!(
                "its file identity has format version {format}, and this program reads version {VERSION}"
            )));
        }
        let identity: Identity = serde_json::from_str(&text).map_err(damaged)?;
        if identity.node != node {
            let sentence = format!(
                "it belongs to member {}, but this is member {node}",
                identity.node
            );
            return Err(io::Error::other(sentence));
        }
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
        let temporary = self.path.join("identity.tmp");
        let mut file = create_file(&temporary)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, self.path.join("identity"))?;
        File::open(&self.path)?.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::files::{Dir, Files};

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
    fn a_directory_says_why_it_cannot_be_used() {
        let temporary = tempfile::tempdir().unwrap();
        let refusal = |file: &str| {
            let path = temporary.path().join(file);
            fs::create_dir_all(path.join(file)).unwrap();
            DataDir::lock(&path).map(drop).unwrap_err().to_string()
        };
        assert!(refusal("log").starts_with("its file identity is missing"));
        assert!(refusal("snapshots").contains("add it again with an empty directory"));
        assert!(refusal("version-2").starts_with("it is not empty (version-2)"));
    }
}
