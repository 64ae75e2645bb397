//! The client's error texts with advice for the command line: the flags and commands that help.

use otterkeeper_client::{Client, ClientError};
use otterkeeper_sim::request::Error;

/// The text of a server's error about the znode at `path`, with advice.
pub(crate) fn explain(error: Error, path: &str) -> String {
    advise(otterkeeper_client::explain(error, path), error, path)
}

fn advise(text: String, error: Error, path: &str) -> String {
    let advice = match error {
        Error::BadVersion => "read it again, or leave out -v",
        Error::NotEmpty => &format!("or delete all with `deleteall {path}`"),
        Error::InvalidAcl => {
            "write SCHEME:ID:cdrwa, with commas between entries; auth stands for the identities of --auth"
        }
        Error::NoAuth => &format!("see `acl get {path}`, and --auth"),
        Error::SessionExpired => "run the command again",
        Error::ReconfigDisabled => {
            "start the servers with --reconfig, or use `otterkeeper cluster`"
        }
        Error::QuotaExceeded if text.contains("hard quota") => {
            "see `otterkeeper quota get` of the znodes above it, and `otterkeeper doctor`"
        }
        Error::MarshallingError => "see --request-bytes of `otterkeeper serve`",
        Error::SessionClosedRequireSaslAuth => "the servers have --enforce-auth: see --auth",
        _ => return text,
    };
    format!("{text}; {advice}")
}

/// As `explain`, with the cause that the server has given to this client, if any.
pub(crate) fn explain_for(client: &Client, error: Error, path: &str) -> String {
    match client.cause(error) {
        Some(cause) => advise(format!("{path}: {cause}"), error, path),
        None => explain(error, path),
    }
}

/// The text of a client's error, with advice.
pub(crate) fn explain_client(error: &ClientError) -> String {
    match error {
        ClientError::Unreachable(_) if error.is_answered() => error.to_string(),
        ClientError::Unreachable(_) => format!(
            "{error}: start one with `otterkeeper dev`, or name one with --server HOST:PORT"
        ),
        ClientError::Leaderless(_) => format!("{error}; see `otterkeeper cluster status`"),
        _ => error.to_string(),
    }
}
