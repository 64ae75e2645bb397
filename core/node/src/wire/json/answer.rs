//! Results of requests as JSON.

use alloc::string::ToString;
use alloc::vec::Vec;

use super::explain;
use super::shape::{Child, Data, Decimal, Facts, Outcome, Secret, Success};
use crate::request::{Error, Listed, Response, Stat};

/// The JSON form of a result.
pub(super) fn outcome(result: &Result<Response, Error>) -> Outcome {
    let good = match result {
        Err(error) => return failed(*error),
        Ok(Response::Expired) => return failed(Error::SessionExpired),
        Ok(Response::Connected {
            session,
            password,
            timeout_ms,
            read_only,
        }) => Success::Connected {
            session: Decimal(session.0),
            password: Secret(*password),
            timeout_ms: *timeout_ms,
            read_only: *read_only,
        },
        Ok(Response::Created { path, stat }) => Success::Created {
            path: path.clone(),
            stat: stat.as_ref().map(Facts::from),
        },
        Ok(Response::Deleted) => Success::Deleted,
        Ok(Response::Stat(stat)) => Success::Stat { stat: stat.into() },
        Ok(Response::Checked) => Success::Checked,
        Ok(Response::Data { data, stat }) => Success::Data {
            data: data.clone().map(Data),
            stat: stat.into(),
        },
        Ok(Response::Acl { acl, stat }) => Success::Acl {
            acl: acl.clone(),
            stat: stat.into(),
        },
        Ok(Response::Children { names, stat }) => Success::Children {
            names: names.clone(),
            stat: stat.into(),
        },
        Ok(Response::Multi(results)) => Success::Multi {
            results: results.iter().map(outcome).collect(),
        },
        Ok(Response::Count(count)) => Success::Count { count: *count },
        Ok(Response::Paths(paths)) => Success::Paths {
            paths: paths.clone(),
        },
        Ok(Response::Page { znodes, stat, more }) => Success::Page {
            znodes: znodes
                .iter()
                .map(|child| Child {
                    name: child.name.clone(),
                    stat: (&child.stat).into(),
                    data: child.data.clone().map(Data),
                })
                .collect(),
            stat: stat.into(),
            more: *more,
        },
        Ok(Response::Watching { complete }) => Success::Watching {
            overflow: !complete,
        },
        Ok(Response::WatchesSet { complete }) => Success::WatchesSet {
            overflow: !complete,
        },
        Ok(Response::WatchesFound) => Success::WatchesFound,
        Ok(Response::WatchesRemoved) => Success::WatchesRemoved,
        Ok(Response::Synced { path }) => Success::Synced { path: path.clone() },
        Ok(Response::Authenticated) => Success::Authenticated,
        Ok(Response::Identities(ids)) => Success::Identities { ids: ids.clone() },
        Ok(Response::Pong) => Success::Pong,
        Ok(Response::Closed) => Success::Closed,
        Ok(Response::Explained(explained)) => explain::success(explained),
    };
    Outcome {
        ok: Some(good),
        ..Outcome::default()
    }
}

/// Like [`outcome`], but without a copy of a list's names.
pub(super) fn owned_outcome(result: Result<Response, Error>) -> Outcome {
    let good = match result {
        Ok(Response::Children { names, stat }) => Success::Children {
            names,
            stat: (&stat).into(),
        },
        Ok(Response::Paths(paths)) => Success::Paths { paths },
        Ok(Response::Multi(results)) => Success::Multi {
            results: results.into_iter().map(owned_outcome).collect(),
        },
        result => return outcome(&result),
    };
    Outcome {
        ok: Some(good),
        ..Outcome::default()
    }
}

fn failed(error: Error) -> Outcome {
    let message = Some(error.to_string());
    Outcome {
        error: Some(error.name().into()),
        message,
        ..Outcome::default()
    }
}

/// The result that a client reads from JSON; `None` if no server sends this.
pub(super) fn read_outcome(outcome: Outcome) -> Option<Result<Response, Error>> {
    let good = match (outcome.ok, outcome.error) {
        (Some(good), None) => good,
        (None, Some(name)) if name == "BAD_REQUEST" => return Some(Err(Error::MarshallingError)),
        (None, Some(name)) => {
            let error = Error::ALL.iter().find(|error| error.name() == name)?;
            return Some(Err(*error));
        }
        _ => return None,
    };
    Some(Ok(match good {
        Success::Connected {
            session,
            password,
            timeout_ms,
            read_only,
        } => Response::Connected {
            session: session.into(),
            password: password.0,
            timeout_ms,
            read_only,
        },
        Success::Created { path, stat } => Response::Created {
            path,
            stat: stat.map(Stat::from),
        },
        Success::Deleted => Response::Deleted,
        Success::Stat { stat } => Response::Stat(stat.into()),
        Success::Checked => Response::Checked,
        Success::Data { data, stat } => Response::Data {
            data: data.map(|data| data.0),
            stat: stat.into(),
        },
        Success::Acl { acl, stat } => Response::Acl {
            acl,
            stat: stat.into(),
        },
        Success::Children { names, stat } => Response::Children {
            names,
            stat: stat.into(),
        },
        Success::Multi { results } => {
            // No server sends a multi in a multi. serde_json limits the depth of the text itself.
            let single = |outcome: Outcome| match &outcome.ok {
                Some(Success::Multi { .. }) => None,
                _ => read_outcome(outcome),
            };
            Response::Multi(
                results
                    .into_iter()
                    .map(single)
                    .collect::<Option<Vec<_>>>()?,
            )
        }
        Success::Count { count } => Response::Count(count),
        Success::Paths { paths } => Response::Paths(paths),
        Success::Page { znodes, stat, more } => Response::Page {
            znodes: znodes
                .into_iter()
                .map(|child| Listed {
                    name: child.name,
                    stat: child.stat.into(),
                    data: child.data.map(|data| data.0),
                })
                .collect(),
            stat: stat.into(),
            more,
        },
        Success::Watching { overflow } => Response::Watching {
            complete: !overflow,
        },
        Success::WatchesSet { overflow } => Response::WatchesSet {
            complete: !overflow,
        },
        Success::WatchesFound => Response::WatchesFound,
        Success::WatchesRemoved => Response::WatchesRemoved,
        Success::Synced { path } => Response::Synced { path },
        Success::Authenticated => Response::Authenticated,
        Success::Identities { ids } => Response::Identities(ids),
        Success::Pong => Response::Pong,
        Success::Closed => Response::Closed,
        explained @ (Success::ZnodeExplained { .. } | Success::SessionExplained { .. }) => {
            Response::Explained(explain::read(explained)?)
        }
    }))
}
