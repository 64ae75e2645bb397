//! The client's error texts with advice for the command line: the flags and commands that help.

use otterkeeper_client::ClientError;
use otterkeeper_node::request::Error;

/// The text of a server's error about the znode at `path`, with advice. Suggested commands have
/// `word` for the path.
pub(crate) fn explain(error: Error, path: &str, word: &str) -> String {
    let text = otterkeeper_client::explain(error, path);
    let advice = match error {
        Error::BadVersion => "read it again, or omit -v",
        Error::NotEmpty => &format!("or use `deleteall {word}` to delete the whole subtree"),
        Error::InvalidAcl => {
            "use comma-separated SCHEME:ID:cdrwa entries; the auth scheme means the identities given with --auth, and an inherited ACL must let you read the znode"
        }
        Error::NoAuth => {
            &format!("check the ACL with `acl get {word}`, or authenticate with --auth")
        }
        Error::SessionExpired => "run the command again",
        Error::ReconfigDisabled => {
            "start the servers with --reconfig, or use `otterkeeper cluster`"
        }
        Error::QuotaExceeded => {
            "run `otterkeeper quota get` on its ancestors, or `otterkeeper doctor`"
        }
        Error::MarshallingError => "see `otterkeeper serve --request-bytes`",
        Error::SessionClosedRequireSaslAuth => {
            "the servers run with --enforce-auth, so pass credentials with --auth; if they \
             accept only SASL, use a ZooKeeper client"
        }
        _ => return text,
    };
    format!("{text}; {advice}")
}

/// The text of a failure to connect, with advice.
pub(crate) fn explain_connect(error: &ClientError) -> String {
    match error {
        ClientError::Unreachable(_) => format!(
            "{error}; start one with `otterkeeper dev`, or specify one with --server HOST:PORT"
        ),
        ClientError::Leaderless(_) => format!("{error}; see `otterkeeper cluster status`"),
        _ => error.to_string(),
    }
}
