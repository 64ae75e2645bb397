//! The files of certificates and keys that the settings name, and their content as plain PEM.

use std::io;
use std::path::{Path, PathBuf};

use otterkeeper_client::pem;
use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::{inspect, stores};
use crate::security::{ClientCertificates, Secret, Security};
use crate::telemetry::certificate_expiry::{self, Validity};

/// Turns the content of a file into plain PEM, with its password.
type Decode = fn(&[u8], &Path, Option<&str>) -> io::Result<Vec<u8>>;

/// One value for each of the files.
#[derive(PartialEq, Eq)]
pub(super) struct Each<T> {
    pub(super) certificate: T,
    pub(super) key: T,
    pub(super) zk_key_store: Option<T>,
    pub(super) authorities: Option<T>,
    pub(super) member_authorities: Option<T>,
}

#[derive(Clone)]
pub(super) struct Source {
    setting: &'static str,
    path: PathBuf,
    password: Option<Secret>,
    decode: Decode,
}

/// A file as it was read.
pub(super) struct Content {
    source: Source,
    bytes: Vec<u8>,
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

/// A file as plain PEM.
pub(super) struct Pem {
    setting: &'static str,
    pub(super) path: PathBuf,
    text: Vec<u8>,
}

impl<T> Each<T> {
    fn map<U>(&self, change: impl Fn(&T) -> io::Result<U>) -> io::Result<Each<U>> {
        let optional = |one: &Option<T>| one.as_ref().map(&change).transpose();
        Ok(Each {
            certificate: change(&self.certificate)?,
            key: change(&self.key)?,
            zk_key_store: optional(&self.zk_key_store)?,
            authorities: optional(&self.authorities)?,
            member_authorities: optional(&self.member_authorities)?,
        })
    }
}

impl Each<Source> {
    /// `None` if the settings name no certificate.
    pub(super) fn of(security: &Security) -> Option<Self> {
        let source =
            |setting, path: &Option<PathBuf>, password: &Option<Secret>, decode: Decode| {
                Some(Source {
                    setting,
                    path: path.clone()?,
                    password: password.clone(),
                    decode,
                })
            };
        let own = |setting, path, password| source(setting, path, password, stores::identity);
        let trusted = |setting, path, password| source(setting, path, password, stores::trusted);
        let passwords = &security.passwords;
        let asks = security.client_certificates != ClientCertificates::None;
        Some(Self {
            certificate: own(
                certificate_expiry::OWN,
                &security.certificate,
                &passwords.key,
            )?,
            key: own("tls-key", &security.key, &passwords.key)?,
            zk_key_store: own(
                certificate_expiry::ZK_OWN,
                &security.zk_key_store,
                &passwords.zk_key_store,
            ),
            authorities: trusted("tls-ca", &security.authorities, &passwords.authorities)
                .filter(|_| asks),
            member_authorities: trusted(
                "member-ca",
                &security.member_authorities,
                &passwords.member_authorities,
            ),
        })
    }

    pub(super) fn read(&self) -> io::Result<Each<Content>> {
        self.map(|source| {
            Ok(Content {
                bytes: pem::read(&source.path)?,
                source: source.clone(),
            })
        })
    }
}

impl Each<Content> {
    /// Deriving keys from passwords is slow on purpose, so this is only for files that have
    /// changed.
    pub(super) fn decode(&self) -> io::Result<Each<Pem>> {
        self.map(|Content { source, bytes }| {
            let password = source.password.as_ref().map(Secret::text);
            Ok(Pem {
                setting: source.setting,
                path: source.path.clone(),
                text: (source.decode)(bytes, &source.path, password)?,
            })
        })
    }
}

impl Each<Pem> {
    pub(super) fn validities(&self) -> io::Result<Vec<Validity>> {
        let others = [
            &self.zk_key_store,
            &self.authorities,
            &self.member_authorities,
        ];
        let mut all = Vec::new();
        for file in [&self.certificate]
            .into_iter()
            .chain(others.into_iter().flatten())
        {
            all.extend(inspect::validities(file.setting, &file.text, &file.path)?);
        }
        Ok(all)
    }

    pub(super) fn flaw(&self) -> Option<String> {
        let stores = self.authorities.iter().chain(&self.member_authorities);
        let own = inspect::flaw(&self.certificate.text, &self.certificate.path);
        let all =
            Vec::from_iter(own.into_iter().chain(
                stores.flat_map(|store| inspect::unusable_entries(&store.text, &store.path)),
            ));
        (!all.is_empty()).then(|| all.join("; "))
    }
}

impl Pem {
    pub(super) fn chain(&self) -> io::Result<Vec<CertificateDer<'static>>> {
        pem::certificates(&self.text, &self.path)
    }

    pub(super) fn key(&self) -> io::Result<PrivateKeyDer<'static>> {
        pem::private_key(&self.text, &self.path)
    }

    pub(super) fn authorities(&self) -> io::Result<RootCertStore> {
        pem::authorities(&self.text, &self.path)
    }
}
