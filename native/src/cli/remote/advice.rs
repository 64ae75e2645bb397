//! The client's error texts with advice for the command line: the flags and commands that help.

use otterkeeper_client::{Client, ClientError};
use otterkeeper_node::request::Error;

/// The text of a server's error about the znode at `path`, with advice.
pub(crate) fn explain(error: Error, path: &str) -> String {
    advise(otterkeeper_client::explain(error, path), error, path)
}

fn advise(text: String, error: Error, path: &str) -> String {
    let advice = match error {
        Error::BadVersion => "read it again, or omit -v",
        Error::NotEmpty => &format!("or use `deleteall {path}` to delete the whole subtree"),
        Error::InvalidAcl => {
            "use comma-separated SCHEME:ID:cdrwa entries; the auth scheme means the identities given with --auth"
        }
        Error::NoAuth => {
            &format!("check the ACL with `acl get {path}`, or authenticate with --auth")
        }
        Error::SessionExpired => "run the command again",
        Error::ReconfigDisabled => {
            "start the servers with --reconfig, or use `otterkeeper cluster`"
        }
        Error::QuotaExceeded if text.contains("hard quota") => {
            "run `otterkeeper quota get` on its ancestors, or `otterkeeper doctor`"
        }
        Error::MarshallingError => "see `otterkeeper serve --request-bytes`",
        Error::SessionClosedRequireSaslAuth => {
            "the servers run with --enforce-auth, so pass credentials with --auth"
        }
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
            "{error}; start one with `otterkeeper dev`, or specify one with --server HOST:PORT"
        ),
        ClientError::Leaderless(_) => format!("{error}; see `otterkeeper cluster status`"),
        _ => error.to_string(),
    }
}
