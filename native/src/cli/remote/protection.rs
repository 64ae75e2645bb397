//! How commands reach protected servers: TLS, and the token of an administrator.

use std::path::PathBuf;
use std::process::Command;

use otterkeeper_client::Tls;
use otterkeeper_server::security::Secret;
use otterkeeper_server::settings::Settings;

const HEADING: &str = "Security options";

/// Options of all commands that talk to servers. On the machine of a server they have the same
/// variables as its settings.
#[derive(clap::Args, Clone, Default, Debug)]
pub(crate) struct Access {
    /// Connect with TLS, verifying servers against the system's trusted CAs.
    #[arg(long, env = "OTTERKEEPER_TLS", help_heading = HEADING)]
    tls: bool,
    /// Connect with TLS, verifying servers against the CA certificates in this PEM file.
    #[arg(long, env = "OTTERKEEPER_TLS_CA", value_name = "FILE", help_heading = HEADING)]
    tls_ca: Option<PathBuf>,
    /// Connect with TLS, and present the client certificate in this PEM file.
    #[arg(
        long,
        env = "OTTERKEEPER_TLS_CERT",
        value_name = "FILE",
        requires = "tls_key",
        help_heading = HEADING
    )]
    tls_cert: Option<PathBuf>,
    /// Private key for --tls-cert.
    #[arg(
        long,
        env = "OTTERKEEPER_TLS_KEY",
        value_name = "FILE",
        requires = "tls_cert",
        help_heading = HEADING
    )]
    tls_key: Option<PathBuf>,
    /// Admin token configured on the servers: either the token itself, or @FILE to read it from a
    /// file. Your own servers on loopback need none.
    #[arg(
        long,
        env = "OTTERKEEPER_ADMIN_TOKEN",
        hide_env_values = true,
        value_name = "@FILE",
        help_heading = HEADING
    )]
    pub(super) admin_token: Option<String>,
    /// The only cluster that may carry out requests.
    #[arg(skip)]
    pub(crate) cluster: Option<String>,
}

impl Access {
    /// Fills in what the flags leave open from the settings of a server on this machine.
    pub(crate) fn or_those_of(self, settings: &Settings) -> Self {
        let file = |name| settings.given(name).map(PathBuf::from);
        let token = settings.given("admin-token").map(str::to_owned);
        let (tls_cert, tls_key) = match self.tls_cert {
            Some(own) => (Some(own), self.tls_key),
            None => (file("tls-cert"), file("tls-key")),
        };
        Self {
            tls: self.tls,
            tls_ca: self.tls_ca.or(file("member-ca")).or(file("tls-ca")),
            tls_cert,
            tls_key,
            admin_token: self.admin_token.or(token),
            cluster: self.cluster,
        }
    }

    /// Gives these options to another process of this program.
    pub(super) fn pass_to(&self, command: &mut Command) {
        let files = [
            ("OTTERKEEPER_TLS_CA", &self.tls_ca),
            ("OTTERKEEPER_TLS_CERT", &self.tls_cert),
            ("OTTERKEEPER_TLS_KEY", &self.tls_key),
        ];
        for (name, file) in files {
            command.envs(file.iter().map(|file| (name, file)));
        }
        command.envs(self.tls.then_some(("OTTERKEEPER_TLS", "true")));
        if let Some(token) = &self.admin_token {
            command.env("OTTERKEEPER_ADMIN_TOKEN", token);
        }
    }

    /// How to connect with TLS; `None` for connections without.
    pub(crate) fn tls(&self) -> Option<Tls> {
        let wants = self.tls || self.tls_ca.is_some() || self.tls_cert.is_some();
        let mut tls = wants.then(Tls::new)?;
        if let Some(file) = &self.tls_ca {
            tls = tls.authorities(file);
        }
        if let (Some(chain), Some(key)) = (&self.tls_cert, &self.tls_key) {
            tls = tls.certificate(chain, key);
        }
        Some(tls)
    }

    /// The value of `Authorization` that makes the sender of a request an administrator.
    ///
    /// # Errors
    /// If the file of the token cannot be read, or a header cannot carry the token.
    pub(crate) fn token(&self) -> Result<Option<String>, String> {
        let Some(token) = &self.admin_token else {
            return Ok(None);
        };
        let header = Secret::read(token).and_then(|token| Ok(format!("Bearer {}", token.token()?)));
        header
            .map(Some)
            .map_err(|why| format!("--admin-token {why}"))
    }
}
