//! The options of commands that read all of a cluster: its servers, and the proof that the user is
//! an administrator.

use super::Servers;

#[derive(clap::Args)]
pub(crate) struct Administrator {
    /// Administrator credentials, as digest:USER:PASSWORD.
    #[arg(
        long,
        env = "OTTERKEEPER_AUTH",
        hide_env_values = true,
        value_name = "SCHEME:CREDENTIALS",
        value_parser = digest_user
    )]
    auth: Vec<String>,
    #[command(flatten)]
    pub(crate) servers: Servers,
}

impl Administrator {
    /// Each as `USER:PASSWORD`.
    pub(crate) fn users(&self) -> impl Iterator<Item = &str> {
        self.auth.iter().map(String::as_str)
    }
}

/// Parses `digest:USER:PASSWORD` to `USER:PASSWORD`.
fn digest_user(text: &str) -> Result<String, String> {
    let user = text
        .strip_prefix("digest:")
        .filter(|user| user.contains(':'));
    let user = user.map(str::to_owned);
    user.ok_or_else(|| "expected digest:USER:PASSWORD, or a token in --admin-token".into())
}
