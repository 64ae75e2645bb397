//! The identities of a client connection: the address of its socket, identities that the driver has
//! verified, and those that the client proves by auth requests. `service::acl` decides what an
//! identity may do.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::SocketAddr;

use sha1::{Digest, Sha1};

use crate::config::NodeConfig;
use crate::request::{Error, Identity, Response};
use crate::service::acl::{self, SUPER};
use crate::wire;

/// The identities of one connection without duplicates. Clones share the list.
#[derive(Clone)]
pub(super) struct Identities(Arc<List>);

struct List {
    all: Vec<Identity>,
    /// The same list, encoded as it is attached to every write.
    encoded: Vec<u8>,
}

impl Identities {
    /// The identity of a new connection: its IP address, if `address` has the form `IP:PORT`.
    pub(super) fn of_address(address: &str) -> Self {
        let address = address.parse().map(|address: SocketAddr| Identity {
            scheme: "ip".into(),
            id: format!("{}", address.ip()),
        });
        Self::new(address.into_iter().collect())
    }

    fn new(all: Vec<Identity>) -> Self {
        let encoded = wire::encode_identities(&all);
        Self(Arc::new(List { all, encoded }))
    }

    pub(super) fn all(&self) -> &[Identity] {
        &self.0.all
    }

    /// The identities as bytes, for a command.
    pub(super) fn encoded(&self) -> &[u8] {
        &self.0.encoded
    }

    /// The reply to `whoAmI`, which names digest users without their hash.
    pub(super) fn named(&self) -> Response {
        Response::Identities(self.all().iter().map(acl::named).collect())
    }

    /// Adds what an auth request proves. A wrong password is not an error, because it makes another
    /// identity.
    ///
    /// # Errors
    /// `AuthFailed` for a scheme that an auth request cannot prove, and beyond the limit.
    pub(super) fn prove(
        &mut self,
        scheme: &str,
        proof: &[u8],
        config: &NodeConfig,
    ) -> Result<(), Error> {
        match scheme {
            "digest" => {
                let id = digest_id(&String::from_utf8_lossy(proof));
                if config.super_digest.as_ref() == Some(&id) {
                    self.add(SUPER, String::new(), config)?;
                }
                self.add("digest", id, config)
            }
            // Every connection has its IP address already.
            "ip" => Ok(()),
            // The TLS handshake has proved it already. ZooKeeper also reports success here.
            "x509" if self.all().iter().any(|identity| identity.scheme == scheme) => Ok(()),
            _ => Err(Error::AuthFailed),
        }
    }

    /// Adds an identity.
    ///
    /// # Errors
    /// `AuthFailed` beyond the limit, because all identities travel with every write.
    pub(super) fn add(
        &mut self,
        scheme: &str,
        id: String,
        config: &NodeConfig,
    ) -> Result<(), Error> {
        let new = Identity {
            scheme: scheme.into(),
            id,
        };
        if self.all().contains(&new) {
            return Ok(());
        }
        let bytes = |id: &Identity| id.scheme.len() + id.id.len();
        let all: usize = self.all().iter().map(bytes).sum();
        if (config.identity_bytes as usize) < all + bytes(&new) {
            return Err(Error::AuthFailed);
        }
        *self = Self::new(self.all().iter().cloned().chain([new]).collect());
        Ok(())
    }

    /// Whether the client is an administrator, or has an identity that the settings require. As in
    /// ZooKeeper, the password of the super user is not enough.
    pub(super) fn suffice(&self, config: &NodeConfig) -> bool {
        let is_super_user = |id: &Identity| config.super_digest.as_ref() == Some(&id.id);
        let enough = |id: &Identity| {
            config.enforce_auth.contains(&id.scheme)
                || id.scheme == SUPER && !self.all().iter().any(is_super_user)
        };
        config.enforce_auth.is_empty() || self.all().iter().any(enough)
    }
}

/// The id of a digest user in access control lists: `user:` and the hash of `user:password`.
#[must_use]
pub fn digest_id(user_and_password: &str) -> String {
    let user = user_and_password.split(':').next().unwrap_or_default();
    let hash = wire::to_text(&Sha1::digest(user_and_password.as_bytes()));
    format!("{user}:{hash}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeId;
    use alloc::vec;

    fn config() -> NodeConfig {
        NodeConfig {
            super_digest: Some("super:D/InIHSb7yEEbrWz8b9l71RjZJU=".into()),
            ..NodeConfig::new(NodeId(1), vec![NodeId(1)])
        }
    }

    fn shown(ids: &Identities) -> Vec<String> {
        let show = |id: &Identity| format!("{}:{}", id.scheme, id.id);
        ids.all().iter().map(show).collect()
    }

    #[test]
    fn a_socket_has_an_address() {
        let check = |address: &str, expected: &[&str]| {
            assert_eq!(shown(&Identities::of_address(address)), expected);
        };
        check("127.0.0.1:5000", &["ip:127.0.0.1"]);
        check("[::1]:5000", &["ip:::1"]);
        check("client 3", &[]);
    }

    #[test]
    fn proofs_add_up_and_the_superuser_is_a_digest_too() {
        let mut ids = Identities::of_address("");
        let mut prove = |scheme: &str, proof: &str| ids.prove(scheme, proof.as_bytes(), &config());
        assert_eq!(prove("digest", "otter:raft"), Ok(()));
        assert_eq!(prove("digest", "otter:raft"), Ok(()));
        assert_eq!(prove("ip", ""), Ok(()));
        assert_eq!(prove("digest", "super:test"), Ok(()));
        for scheme in ["world", "auth", "super", "x509", "sasl", "no", ""] {
            assert_eq!(prove(scheme, "anyone"), Err(Error::AuthFailed), "{scheme}");
        }
        let digests = ["super:", "digest:super:D/InIHSb7yEEbrWz8b9l71RjZJU="];
        assert_eq!(shown(&ids)[1..], digests);
    }

    #[test]
    fn what_travels_with_every_write_has_a_limit() {
        let mut ids = Identities::of_address("");
        let long = "x".repeat(config().identity_bytes as usize);
        assert_eq!(
            ids.prove("digest", long.as_bytes(), &config()),
            Err(Error::AuthFailed)
        );
        assert!(ids.all().is_empty());
    }

    #[test]
    fn the_limit_counts_the_scheme_and_the_id() {
        let room = config().identity_bytes as usize - "sasl".len();
        let add = |length| Identities::of_address("").add("sasl", "x".repeat(length), &config());
        assert_eq!([add(room), add(room + 1)], [Ok(()), Err(Error::AuthFailed)]);
    }

    #[test]
    fn auth_can_be_enforced() {
        let mut config = config();
        let mut ids = Identities::of_address("127.0.0.1:1");
        assert!(ids.suffice(&config));
        config.enforce_auth = vec!["sasl".into(), "digest".into()];
        assert!(!ids.suffice(&config));
        ids.prove("digest", b"a:b", &config).unwrap();
        assert!(ids.suffice(&config));
    }
}
