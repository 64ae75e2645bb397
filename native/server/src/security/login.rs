//! Logins that the server checks outside the node: Kerberos, other digest algorithms, and the
//! `ensemble` scheme.

mod gssapi;
pub(crate) mod kerberos;
pub(crate) mod names;
pub mod schemes;

use std::path::PathBuf;
use std::sync::Arc;

use otterkeeper_node::request::Identity;
use otterkeeper_node::service::acl::SUPER;

use self::kerberos::Acceptor;
use self::names::Naming;
use self::schemes::Schemes;
use super::identity;

/// The settings for logins.
#[derive(Clone, Default, Debug)]
pub(crate) struct Logins {
    pub(crate) keytab: Option<PathBuf>,
    pub(crate) principal: Option<String>,
    pub(crate) krb5_conf: Option<PathBuf>,
    pub(crate) naming: Naming,
    /// Set by [`Self::load`] if there is a keytab.
    pub(crate) acceptor: Option<Arc<Acceptor>>,
    /// The SASL identities that no ACL restricts.
    pub(crate) super_users: Vec<String>,
    /// Whether a client whose SASL login fails stays connected.
    pub(crate) keeps_failed: bool,
    pub(crate) schemes: Schemes,
}

impl Logins {
    /// Adds an error to `wrong` for each conflict between the settings.
    pub(crate) fn check(&self, wrong: &mut Vec<String>) {
        if self.keytab.is_some() != self.principal.is_some() {
            let why = "--kerberos-keytab and --kerberos-principal must be set together";
            wrong.push(why.into());
        }
    }

    /// Loads the Kerberos library if there is a keytab, and checks that it has the server's key.
    /// This may set a variable of the environment, so call it before starting threads.
    pub(crate) fn load(&mut self) -> anyhow::Result<()> {
        let (Some(keytab), Some(principal)) = (&self.keytab, &self.principal) else {
            return Ok(());
        };
        if let Some(file) = &self.krb5_conf {
            kerberos::use_config(file)?;
        }
        let acceptor = Acceptor::load(keytab, principal, self.naming.clone())?;
        self.acceptor = Some(Arc::new(acceptor));
        Ok(())
    }

    /// The identities of a client that has logged in by SASL.
    pub(crate) fn sasl_identities(&self, user: String) -> Vec<Identity> {
        let is_super = self.super_users.contains(&user);
        let mut ids = vec![identity("sasl", user)];
        ids.extend(is_super.then(|| identity(SUPER, "")));
        ids
    }
}
