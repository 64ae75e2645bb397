//! The actions of a stream's clients, in a form that suits both servers: where a request names a
//! zxid or a session, each server gets its own.

use core::fmt;

use crate::zookeeper::answer::op;

#[derive(Clone)]
pub(super) enum Action {
    Connect {
        slot: usize,
        /// The member to connect to; counted modulo the number of members.
        server: usize,
        hello: Hello,
    },
    Ask {
        slot: usize,
        xid: i32,
        op: i32,
        body: Vec<Piece>,
        /// How many bytes are missing at the end of the frame.
        cut: usize,
    },
    /// Bytes that are no request.
    Raw { slot: usize, bytes: Vec<u8> },
    /// The client closes the connection without a request.
    Drop { slot: usize },
    /// Waits until a znode is gone because its session expired or the leader removed it.
    Until {
        action: Box<Self>,
        path: Vec<u8>,
        /// The connection that looks for the znode.
        by: usize,
    },
}

/// The connect request of a connection.
#[derive(Clone, Default)]
pub(super) struct Hello {
    pub(super) timeout_ms: i32,
    /// The slot whose last session this connection takes over.
    pub(super) of: Option<usize>,
    pub(super) wrong_password: bool,
    /// Whether the client claims to have seen a later zxid than there is.
    pub(super) ahead: bool,
    /// Whether the request has the byte that asks for read-only mode.
    pub(super) long: bool,
}

#[derive(Clone)]
pub(super) enum Piece {
    Bytes(Vec<u8>),
    /// The zxid of an earlier reply, counted back from the last.
    Zxid {
        back: usize,
    },
    /// The response to the challenge that this server sent last.
    Proof {
        user: &'static str,
        password: &'static str,
    },
    /// Members as this kind of server reaches them: `@3` stands for the address of the third, `%3`
    /// for its client address.
    Members(String),
    /// The version of the configuration that this server named last.
    Version,
}

impl Action {
    /// Whether other connections may get an event from this action, or this connection may be
    /// closed.
    pub(super) fn may_echo(&self) -> bool {
        match self {
            Self::Ask { op, .. } => !matches!(
                *op,
                op::EXISTS
                    | op::GET_DATA
                    | op::GET_ACL
                    | op::GET_CHILDREN
                    | op::GET_CHILDREN2
                    | op::GET_EPHEMERALS
                    | op::GET_ALL_CHILDREN_NUMBER
                    | op::MULTI_READ
                    | op::PING
                    | op::SYNC
            ),
            _ => true,
        }
    }

    /// Whether ephemeral znodes may be deleted by this action.
    pub(super) fn ends_session(&self) -> bool {
        matches!(self, Self::Ask { op: op::CLOSE, .. } | Self::Until { .. })
    }

    /// Whether the action reads or watches the empty path, or watches a path that no znode can
    /// have.
    pub(super) fn names_no_path(&self) -> bool {
        let Self::Ask { op, body, .. } = self else {
            return false;
        };
        let Some(Piece::Bytes(bytes)) = body.first() else {
            return false;
        };
        match *op {
            op::MULTI_READ => bytes
                .windows(9)
                .any(|window| window == [0, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0]),
            op::ADD_WATCH | op::CHECK_WATCHES | op::REMOVE_WATCHES
                if bytes[4..bytes.len().saturating_sub(4)].contains(&0) =>
            {
                true
            }
            op::EXISTS
            | op::GET_DATA
            | op::GET_ACL
            | op::GET_CHILDREN
            | op::GET_CHILDREN2
            | op::GET_ALL_CHILDREN_NUMBER
            | op::ADD_WATCH
            | op::CHECK_WATCHES
            | op::REMOVE_WATCHES => bytes.starts_with(&[0; 4]),
            _ => false,
        }
    }

    /// The connection that takes over another one's session.
    pub(super) fn takes_over(&self) -> Option<(usize, &Hello)> {
        match self {
            Self::Connect { slot, hello, .. } if hello.of.is_some() => Some((*slot, hello)),
            _ => None,
        }
    }

    pub(super) fn is_request(&self) -> bool {
        !matches!(self, Self::Drop { .. })
    }

    pub(super) fn slot(&self) -> usize {
        match *self {
            Self::Connect { slot, .. }
            | Self::Ask { slot, .. }
            | Self::Raw { slot, .. }
            | Self::Drop { slot } => slot,
            Self::Until { ref action, .. } => action.slot(),
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connect {
                slot,
                server,
                hello,
            } => {
                let Hello {
                    timeout_ms,
                    of,
                    wrong_password,
                    ahead,
                    long,
                } = hello;
                write!(
                    f,
                    "{slot}: connect to {server}, {timeout_ms} ms, session of {of:?}, wrong password {wrong_password}, \
                     ahead {ahead}, read-only byte {long}"
                )
            }
            Self::Ask {
                slot,
                xid,
                op,
                body,
                cut,
            } => {
                write!(f, "{slot}: op {op}, xid {xid},")?;
                for piece in body {
                    match piece {
                        Piece::Bytes(bytes) => write!(f, " \"{}\"", bytes.escape_ascii())?,
                        Piece::Zxid { back } => write!(f, " (zxid {back} back)")?,
                        Piece::Proof { user, password } => {
                            write!(f, " (proof of {user} with {password})")?;
                        }
                        Piece::Members(text) => write!(f, " \"{text}\"")?,
                        Piece::Version => write!(f, " (version of the configuration)")?,
                    }
                }
                write!(f, ", without the last {cut} bytes")
            }
            Self::Raw { slot, bytes } => write!(f, "{slot}: bytes {bytes:02x?}"),
            Self::Drop { slot } => write!(f, "{slot}: drop"),
            Self::Until { action, path, by } => {
                write!(f, "{action}, until {by} sees no {}", path.escape_ascii())
            }
        }
    }
}
