//! How members recognise each other: by a secret that all of them know, or by certificates that
//! only they have.
//!
//! Each end proves the secret without sending it, by a checksum over values that are unique to this
//! connection. So a proof that was overheard on one connection is useless on another.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use hmac::{Hmac, Mac};
use sha2::Sha256;

use super::handshake::{Hello, Proofs, VERSION};
use crate::net::stream::{Binding, Proof};
use crate::net::transport::Endpoint;
use crate::peer::Peers;
use crate::security::{Secret, Security};
use otterkeeper_node::lifecycle::Lifecycle;

/// The header in which the accepting end sends its nonce.
pub(crate) const NONCE: &str = "x-otterkeeper-nonce";

/// The parts of a connection by which two servers authenticate each other.
#[derive(Default)]
pub(crate) struct Channel {
    /// The values unique to this connection: both ends' nonces, and the TLS channel binding.
    transcript: Vec<u8>,
    is_encrypted: bool,
    /// Whether the other end has shown the certificate of a member.
    has_certificate: bool,
}

/// An end of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::peer) enum End {
    Dials,
    Answers,
}

impl Channel {
    /// A connection that another server has dialled.
    pub(crate) fn accepted(key: &[u8], nonce: &str, proof: &Proof) -> Self {
        Self {
            has_certificate: proof.is_member,
            ..Self::new(key, nonce.as_bytes(), proof.binding)
        }
    }

    /// A connection that this server has dialled.
    pub(in crate::peer) fn dialled(key: &[u8], nonce: &[u8], binding: Option<Binding>) -> Self {
        Self {
            // If certificates are required, the TLS handshake has already verified it.
            has_certificate: binding.is_some(),
            ..Self::new(key, nonce, binding)
        }
    }

    fn new(key: &[u8], nonce: &[u8], binding: Option<Binding>) -> Self {
        let binding = binding.as_ref().map_or(&[][..], |binding| &binding[..]);
        Self {
            transcript: [key, b" ", nonce, b" ", binding].concat(),
            is_encrypted: !binding.is_empty(),
            has_certificate: false,
        }
    }

    fn checksum(&self, secret: &Secret, end: End) -> Hmac<Sha256> {
        let mut checksum = Hmac::<Sha256>::new_from_slice(secret.text().as_bytes())
            .expect("a key may have any length");
        checksum.update(match end {
            End::Dials => b"dials ",
            End::Answers => b"answers ",
        });
        checksum.update(&self.transcript);
        checksum
    }

    fn proof(&self, secret: &Secret, end: End) -> String {
        BASE64.encode(self.checksum(secret, end).finalize().into_bytes())
    }

    /// Proves each secret that this server has. `end` is this server's.
    pub(in crate::peer) fn prove(&self, security: &Security, end: End) -> Proofs {
        let prove = |secret: &Secret| self.proof(secret, end);
        Proofs {
            proof: security.secrets.read().member_secret.as_ref().map(prove),
            local_proof: security.local_token.as_ref().map(prove),
        }
    }

    /// Whether the other end has proved the secret.
    fn is_proved(&self, secret: &Secret, end: End, proof: &str) -> bool {
        let proof = BASE64.decode(proof).unwrap_or_default();
        self.checksum(secret, end).verify_slice(&proof).is_ok()
    }
}

impl Peers {
    /// Checks that the server that sent `hello` has a member's credentials. `end` is that server's
    /// end.
    pub(in crate::peer) fn recognise(
        &self,
        endpoint: &Endpoint,
        hello: &Hello,
        channel: &Channel,
        end: End,
    ) -> Result<(), String> {
        let security = endpoint.security();
        let refuse = |message: &str| Err(message.to_owned());
        if hello.version != VERSION {
            let (from, theirs, own) = (hello.from, hello.version, self.own_id());
            return refuse(&format!(
                "member {from} speaks version {theirs} of the peer protocol, member {own} version {VERSION}"
            ));
        }
        // Its state may be ahead of its disk.
        if self.lifecycle().is_stopping() {
            return refuse("the server is stopping");
        }
        self.lifecycle().look(Lifecycle::check_takes_peers)?;
        // A proxy lets strangers dial this server, but does not change whom it dials.
        if end == End::Dials && self.lifecycle().look(|own, _| own.demands_local_token()) {
            let both = security
                .local_token
                .as_ref()
                .zip(hello.proofs.local_proof.as_ref());
            if !both.is_some_and(|(token, proof)| channel.is_proved(token, end, proof)) {
                return refuse(
                    "a server without --member-secret admits only those that have its user's local \
                     token: give all servers the same --member-secret",
                );
            }
        }
        let own = security.secrets.read();
        let mut secrets = own.member_secret.iter().chain(&own.other_member_secrets);
        let mut lacks_secret = false;
        match (&own.member_secret, &hello.proofs.proof) {
            (None, _) => {}
            (Some(_), None) if security.allows_plain_members => lacks_secret = true,
            (Some(_), None) => return refuse("it was started without --member-secret"),
            (Some(_), Some(proof))
                if secrets.any(|secret| channel.is_proved(secret, end, proof)) => {}
            (Some(_), Some(_)) => return refuse("it has a different --member-secret"),
        }
        let outcome = if security.member_authorities.is_some() && !channel.has_certificate {
            refuse(
                if security.verifies_member_hosts && !security.skips_incoming_hosts {
                    "it has no certificate for its host from an authority in --member-ca; behind NAT, set \
                 --member-verify-incoming=false"
                } else {
                    "it has no certificate from an authority in --member-ca"
                },
            )
        } else if security.certificate.is_some() && !channel.is_encrypted {
            refuse("it connected without TLS: see --allow-plain")
        } else {
            Ok(())
        };
        if !security.is_member_tls_optional() {
            return outcome;
        }
        let is_protected = outcome.is_ok() && !lacks_secret;
        endpoint.plain().note_handshake(hello.from, is_protected);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_counts_for_one_end_of_one_connection() {
        let secret = |text| Secret::read(text).unwrap();
        let channel = |key: &[u8]| Channel::dialled(key, b"nonce", Some([7; 32]));
        let proof = channel(b"key").proof(&secret("otter"), End::Dials);
        let proved = |key: &[u8], text, end| channel(key).is_proved(&secret(text), end, &proof);
        assert!(proved(b"key", "otter", End::Dials));
        assert!(!proved(b"key", "otter", End::Answers));
        assert!(!proved(b"key", "raft", End::Dials));
        assert!(!proved(b"other", "otter", End::Dials));
        let plain = Channel::dialled(b"key", b"nonce", None);
        assert!(!plain.is_proved(&secret("otter"), End::Dials, &proof));
        assert!(!plain.is_proved(&secret("otter"), End::Dials, ""));
    }

    #[test]
    fn blanks_around_a_secret_separate_no_members() {
        let channel = Channel::dialled(b"key", b"nonce", None);
        let secrets =
            ["otter", "otter \n", "\u{FEFF}otter"].map(|text| Secret::read(text).unwrap());
        for own in &secrets {
            let proof = channel.proof(own, End::Dials);
            assert!(
                secrets
                    .iter()
                    .all(|other| channel.is_proved(other, End::Dials, &proof))
            );
        }
    }
}
