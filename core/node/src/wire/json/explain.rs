//! The history of a znode or a session as JSON.

use super::shape::{Decimal, LastChange, Mode, Status, Success};
use crate::base::id::NodeId;
use crate::request::{ChangeRecord, Explained, Moment, SessionStatus};

/// The JSON form of a history.
pub(super) fn success(explained: &Explained) -> Success {
    match explained {
        Explained::Znode { mode, last, since } => Success::ZnodeExplained {
            mode: mode.map(|mode| Mode::of(mode).0),
            ttl_ms: mode.and_then(|mode| Mode::of(mode).1),
            last: last.as_ref().map(last_change),
            since: Decimal(since.0),
        },
        Explained::Session { status, since } => session(*status, Decimal(since.0)),
    }
}

fn last_change(record: &ChangeRecord) -> LastChange {
    LastChange {
        what: record.what,
        zxid: Decimal(record.zxid.0),
        at_ms: record.at_ms,
        session: Decimal(record.session.0),
        ids: record.ids.clone(),
    }
}

fn session(status: SessionStatus, since: Decimal) -> Success {
    let mut details = Details::default();
    let mut at =
        |Moment { zxid, ms }| (details.zxid, details.at_ms) = (Some(Decimal(zxid.0)), Some(ms));
    let name = match status {
        SessionStatus::Alive {
            member,
            timeout_ms,
            ephemerals,
            silent_ms,
        } => {
            // No member serves an imported session until its client resumes it.
            details.member = member.is_valid().then(|| member.server_id());
            details.timeout_ms = Some(timeout_ms);
            details.ephemerals = Some(ephemerals);
            details.silent_ms = silent_ms;
            Status::Alive
        }
        SessionStatus::Closed(moment) => {
            at(moment);
            Status::Closed
        }
        SessionStatus::Replaced(moment, by) => {
            at(moment);
            details.by = Some(Decimal(by.0));
            Status::Replaced
        }
        SessionStatus::Expired {
            at: moment,
            leader,
            silent_ms,
        } => {
            at(moment);
            details.leader = Some(leader.server_id());
            details.silent_ms = Some(silent_ms);
            Status::Expired
        }
        SessionStatus::Unknown => Status::Unknown,
    };
    Success::SessionExplained {
        status: name,
        zxid: details.zxid,
        at_ms: details.at_ms,
        by: details.by,
        member: details.member,
        leader: details.leader,
        timeout_ms: details.timeout_ms,
        ephemerals: details.ephemerals,
        silent_ms: details.silent_ms,
        since,
    }
}

/// The fields that only some statuses have.
#[derive(Default)]
struct Details {
    zxid: Option<Decimal>,
    at_ms: Option<u64>,
    by: Option<Decimal>,
    member: Option<u64>,
    leader: Option<u64>,
    timeout_ms: Option<u32>,
    ephemerals: Option<u32>,
    silent_ms: Option<u64>,
}

/// The history that a client reads from JSON; `None` if a field is missing.
pub(super) fn read(good: Success) -> Option<Explained> {
    Some(match good {
        Success::ZnodeExplained {
            mode,
            mut ttl_ms,
            last,
            since,
        } => Explained::Znode {
            mode: match mode {
                None => None,
                Some(mode) => Some(mode.read(&mut ttl_ms)?),
            },
            last: last.map(|last_change| ChangeRecord {
                zxid: last_change.zxid.into(),
                at_ms: last_change.at_ms,
                what: last_change.what,
                session: last_change.session.into(),
                ids: last_change.ids,
            }),
            since: since.into(),
        },
        Success::SessionExplained {
            status,
            zxid,
            at_ms,
            by,
            member,
            leader,
            timeout_ms,
            ephemerals,
            silent_ms,
            since,
        } => {
            let at = || {
                Some(Moment {
                    zxid: zxid?.into(),
                    ms: at_ms?,
                })
            };
            let status = match status {
                Status::Alive => SessionStatus::Alive {
                    member: member.map_or(NodeId(0), NodeId::of_server),
                    timeout_ms: timeout_ms?,
                    ephemerals: ephemerals?,
                    silent_ms,
                },
                Status::Closed => SessionStatus::Closed(at()?),
                Status::Replaced => SessionStatus::Replaced(at()?, by?.into()),
                Status::Expired => SessionStatus::Expired {
                    at: at()?,
                    leader: NodeId::of_server(leader?),
                    silent_ms: silent_ms?,
                },
                Status::Unknown => SessionStatus::Unknown,
            };
            Explained::Session {
                status,
                since: since.into(),
            }
        }
        _ => return None,
    })
}
