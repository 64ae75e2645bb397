//! The server's side of the SASL mechanism GSSAPI (RFC 4752). It needs the keytab alone, and never
//! talks to a KDC.

use core::fmt;
use std::ffi::CString;
use std::fs::File;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, absolute};
use std::sync::Arc;

use anyhow::Context as _;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use super::gssapi::{self, Accepted, Context, KERBEROS, LIBRARY, Library};
use super::names::Naming;

/// The bit for a connection whose later packets are not wrapped.
const NO_SECURITY_LAYER: u8 = 1;
/// ZooKeeper's offer: no security layer, and a buffer of 65,536 bytes.
const OFFER: [u8; 4] = [NO_SECURITY_LAYER, 1, 0, 0];
/// How many threads logins may take from the pool that the rest of the server shares.
const THREADS: usize = 4;

/// Whether a client's first token is Kerberos': a tag, a length of up to five bytes, and the
/// mechanism (RFC 2743, 3.1).
pub(crate) fn begins_login(token: &[u8]) -> bool {
    let mut starts = token.windows(KERBEROS.len()).take(9);
    token.first() == Some(&0x60) && starts.any(|bytes| bytes == KERBEROS)
}

/// Makes the library read this `krb5.conf`. It offers no other way than the environment.
pub(super) fn use_config(file: &Path) -> anyhow::Result<()> {
    // The library would skip a missing file silently.
    File::open(file).with_context(|| format!("--kerberos-config {}", file.display()))?;
    // SAFETY: the server has not started its threads yet.
    unsafe { std::env::set_var("KRB5_CONFIG", file) };
    Ok(())
}

/// Checks the tickets of clients.
pub(crate) struct Acceptor {
    library: Arc<Library>,
    keytab: CString,
    principal: String,
    default_realm: Option<String>,
    naming: Naming,
    threads: Arc<Semaphore>,
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Acceptor({})", self.principal)
    }
}

/// A login whose ticket is valid.
pub(crate) struct Login {
    context: Context,
    client: String,
    has_offered: bool,
}

pub(crate) enum Step {
    /// The client must answer this token.
    Challenge(Vec<u8>, Login),
    /// The client has this SASL identity.
    Done(String),
}

#[derive(Debug)]
pub(crate) enum Failure {
    Library(gssapi::Error),
    Anonymous,
    SecurityLayer,
    Interrupted,
}

impl From<gssapi::Error> for Failure {
    fn from(error: gssapi::Error) -> Self {
        Self::Library(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // The text may quote names that the client chose.
            Self::Library(error) => write!(f, "Kerberos reported {:?}", error.to_string()),
            Self::Anonymous => f.write_str("its Kerberos ticket is anonymous"),
            Self::SecurityLayer => {
                f.write_str("it requires a SASL security layer: use TLS instead")
            }
            Self::Interrupted => f.write_str("verification of its Kerberos ticket was interrupted"),
        }
    }
}

impl Acceptor {
    pub(super) fn load(keytab: &Path, principal: &str, naming: Naming) -> anyhow::Result<Self> {
        let library = Library::load().with_context(|| {
            format!("--kerberos-keytab needs MIT's {LIBRARY} (libgssapi-krb5-2 on Debian, krb5-libs on Red Hat)")
        })?;
        let flag = format!("--kerberos-keytab {}", keytab.display());
        File::open(keytab).with_context(|| flag.clone())?;
        let keytab = CString::new([b"FILE:", absolute(keytab)?.as_os_str().as_bytes()].concat())?;
        let unusable = || format!("{flag} cannot be used for {principal}");
        drop(
            library
                .credential(&keytab, principal)
                .with_context(unusable)?,
        );
        let qualified = library.qualified("anyone").unwrap_or_default();
        Ok(Self {
            library,
            keytab,
            principal: principal.to_owned(),
            default_realm: qualified.split_once('@').map(|(_, realm)| realm.to_owned()),
            naming,
            threads: Arc::new(Semaphore::new(THREADS)),
        })
    }

    /// Handles a client's next token on another thread. There is no `login` before the first token.
    pub(crate) async fn take(
        self: Arc<Self>,
        login: Option<Login>,
        token: Vec<u8>,
    ) -> Result<Step, Failure> {
        let turn = Arc::clone(&self.threads).acquire_owned().await;
        let step = spawn_blocking(move || {
            let _turn = turn;
            match login {
                None => self.accept(&token),
                Some(login) if login.has_offered => self.finish(login, &token),
                Some(login) => offer(login),
            }
        });
        step.await.unwrap_or(Err(Failure::Interrupted))
    }

    fn accept(&self, token: &[u8]) -> Result<Step, Failure> {
        // Each login reads the keytab, so new keys need no restart.
        let credential = self.library.credential(&self.keytab, &self.principal)?;
        let Accepted {
            context,
            client,
            reply,
        } = self.library.accept(&credential, token).or_else(|error| {
            self.library
                .accept_any_version(&self.keytab, &self.principal, token)
                .ok_or(error)
        })?;
        if client.starts_with("WELLKNOWN/ANONYMOUS@") {
            return Err(Failure::Anonymous);
        }
        let login = Login {
            context,
            client,
            has_offered: false,
        };
        if reply.is_empty() {
            offer(login)
        } else {
            Ok(Step::Challenge(reply, login))
        }
    }

    /// The client's choice is followed by a name that it would like to have. Only the one in its
    /// ticket counts.
    fn finish(&self, mut login: Login, token: &[u8]) -> Result<Step, Failure> {
        let [NO_SECURITY_LAYER, _, _, _, ..] = login.context.unwrap(token)?[..] else {
            return Err(Failure::SecurityLayer);
        };
        let realm = self.default_realm.as_deref();
        Ok(Step::Done(self.naming.identity(&login.client, realm)))
    }
}

fn offer(mut login: Login) -> Result<Step, Failure> {
    login.has_offered = true;
    Ok(Step::Challenge(login.context.wrap(&OFFER)?, login))
}
