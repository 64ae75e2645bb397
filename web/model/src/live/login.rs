//! Who the visitor is, and the form that changes it.

use super::ApiError;

/// What the visitor has signed in with. Any part may be empty.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Credentials {
    /// A user of the scheme `digest`.
    pub user: String,
    pub password: String,
    /// The token of the servers' administrators.
    pub token: String,
}

/// The state of the open form.
#[derive(Clone, PartialEq, Eq)]
pub enum SignIn {
    Open,
    /// The server is being asked about the token.
    Checking,
    /// There is a password, but no user.
    NoUser,
    WrongToken,
    Failed(ApiError),
}

#[derive(Default)]
pub struct Login {
    pub credentials: Credentials,
    /// Until the visitor signs in, the page only reads, so that no stray click does harm.
    pub is_unlocked: bool,
    /// Whether the server lets this visitor manage the cluster.
    pub is_administrator: bool,
    pub form: Option<SignIn>,
}
