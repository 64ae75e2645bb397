//! The transactions of ZooKeeper 3.4 to 3.9, as its log holds them and its leader sends them.

use std::io;

use otterkeeper_node::request::Acl;

use super::jute_stream::{Input, malformed};
use crate::net::jute::Decode as _;

/// A change that ZooKeeper has made.
pub(super) struct Transaction {
    pub(super) session: u64,
    pub(super) zxid: u64,
    pub(super) time_ms: u64,
    pub(super) change: Change,
}

pub(super) enum Change {
    Create(Create),
    Delete {
        path: String,
    },
    SetData {
        path: String,
        data: Option<Box<[u8]>>,
        version: i32,
    },
    SetAcl {
        path: String,
        acl: Vec<Acl>,
        version: i32,
    },
    OpenSession {
        timeout_ms: u32,
    },
    /// The session ends, and these of its znodes with it. Earlier versions do not name them.
    CloseSession {
        paths: Vec<String>,
    },
    All(Vec<Self>),
    /// A request that failed has a zxid too.
    Nothing,
}

pub(super) struct Create {
    pub(super) path: String,
    pub(super) data: Option<Box<[u8]>>,
    pub(super) acl: Vec<Acl>,
    /// 0, a session, or the mark of a container or of a time to live.
    pub(super) owner: u64,
    /// The number of children that the parent ever had, with this one; -1 for one more than before.
    pub(super) cversion: i32,
}

pub(super) const CONTAINER: u64 = 1 << 63;
/// The marker of a TTL znode. The TTL itself is in the lower 40 bits.
pub(super) const TTL: u64 = 0xFF << 56;

impl Transaction {
    /// Whether ZooKeeper does this without any client: it ends sessions, and then deletes the
    /// containers that they leave empty, as well as znodes whose TTL is over.
    pub(super) const fn is_housekeeping(&self) -> bool {
        match self.change {
            Change::CloseSession { .. } => true,
            Change::Delete { .. } | Change::Nothing => self.session == 0,
            _ => false,
        }
    }

    pub(super) fn read(bytes: &[u8]) -> io::Result<Self> {
        let mut input = Input::new(bytes);
        let session = input.number()?;
        let _request = input.int()?;
        let zxid = input.number()?;
        let time_ms = input.number()?;
        let kind = input.int()?;
        // A digest may follow, which ZooKeeper compares among its own servers.
        Ok(Self {
            session,
            zxid,
            time_ms,
            change: Change::read(kind, &mut input, session)?,
        })
    }
}

impl Change {
    /// Reads a change of this kind, a number of ZooKeeper's `OpCode`.
    fn read(kind: i32, input: &mut Input<&[u8]>, session: u64) -> io::Result<Self> {
        Ok(match kind {
            // create, create2
            1 | 15 => {
                let (path, data, acl) = (input.text()?, input.buffer()?, input.acl()?);
                let is_ephemeral = input.byte()? != 0;
                Self::Create(Create {
                    path,
                    data,
                    acl,
                    owner: if is_ephemeral { session } else { 0 },
                    // ZooKeeper 3.3 has none.
                    cversion: input.int().unwrap_or(-1),
                })
            }
            // createContainer, createTTL
            19 | 21 => {
                let (path, data, acl) = (input.text()?, input.buffer()?, input.acl()?);
                let cversion = input.int()?;
                let owner = match kind {
                    19 => CONTAINER,
                    _ => TTL | input.number()?,
                };
                Self::Create(Create {
                    path,
                    data,
                    acl,
                    owner,
                    cversion,
                })
            }
            // delete, deleteContainer
            2 | 20 => Self::Delete {
                path: input.text()?,
            },
            // setData, reconfig
            5 | 16 => Self::SetData {
                path: input.text()?,
                data: input.buffer()?,
                version: input.int()?,
            },
            // setACL
            7 => Self::SetAcl {
                path: input.text()?,
                acl: input.acl()?,
                version: input.int()?,
            },
            // createSession
            -10 => Self::OpenSession {
                timeout_ms: input.int()?.unsigned_abs(),
            },
            // closeSession
            -11 => Self::CloseSession {
                paths: input.texts().unwrap_or_default(),
            },
            // multi
            14 => Self::read_all(input, session)?,
            // error, check
            -1 | 13 => Self::Nothing,
            _ => return Err(malformed(&format!("a transaction of unknown type {kind}"))),
        })
    }

    fn read_all(input: &mut Input<&[u8]>, session: u64) -> io::Result<Self> {
        let (mut all, mut has_failed) = (Vec::new(), false);
        for _ in 0..input.count()? {
            let kind = input.int()?;
            // Each level of nesting would copy the rest, and use more of the stack.
            if kind == 14 {
                return Err(malformed("a multi inside a multi"));
            }
            let bytes = input.buffer()?.unwrap_or_default();
            has_failed |= kind == -1;
            all.push(Self::read(kind, &mut Input::new(&bytes[..]), session)?);
        }
        Ok(if has_failed {
            Self::Nothing
        } else {
            Self::All(all)
        })
    }
}
